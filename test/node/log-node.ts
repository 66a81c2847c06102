import {encodeLogLine} from '../../source/chat/state/log-lines.ts';
import {type NodeError, startNode} from '../../source/node/index.ts';

/**
 * A node process for the linearizability tests. Its state is a message log, which can be checked against the
 * clients' histories. It takes its options as a JSON argument, and requests from its parent over IPC.
 */
type Command = {readonly client: string; readonly sequence: number; readonly text: string};
type State = {readonly length: number; readonly lines: string};
type Request = {id: number; append?: Command; remove?: string; read?: 'fresh' | 'lines' | 'status'};

let state: State = {length: 0, lines: ''};
const exitWith = (error: NodeError) =>
	process.send!({stopped: error.code ?? error.message}, () => process.exit());
const node = await startNode<Command, {position: number; slot: number}, State>({
	snapshotBytes: 50_000,
	...JSON.parse(process.argv[2]!),
	apply(command, {slot, time}) {
		const position = state.length + 1;
		const line = encodeLogLine({position, slot, ...command, author: '', nick: 'a', at: time});
		state = {length: position, lines: state.lines + line};
		return {position, slot};
	},
	snapshot: () => state,
	restore(snapshot) {
		state = snapshot;
	},
	log() {},
	onStop: exitWith,
}).catch(error => new Promise<never>(() => exitWith(error)));

async function answer({append, remove, read}: Request): Promise<unknown> {
	if (append) return node.submit(append, {id: `${append.client}/${append.sequence}`});
	if (remove) return node.remove(remove).then(() => true);
	if (read === 'fresh') return node.read(() => state.length);
	return read === 'lines' ? state.lines : node.status();
}

process.on('disconnect', () => process.exit());
process.on('message', (request: Request) =>
	answer(request).then(
		result => process.send!({id: request.id, answer: result}),
		(error: Error) => process.send!({id: request.id, error: error.message}),
	),
);
process.send!({isStarted: true});
