import {encodeLogLine} from '../../source/chat/model/state/log-lines.ts';
import {type NodeError, startNode} from '../../source/node/index.ts';

/**
 * A node process for the linearizability tests. Its state is a message log, which can be checked against the
 * clients' histories, and the sum of some payments. Version 2 lowers their limit, and counts them in cents.
 * It takes its options as a JSON argument, and requests from its parent over IPC.
 */
type Command = {readonly client: string; readonly sequence: number; readonly text: string};
type State = {readonly length: number; readonly lines: string; readonly paid: number};
type Request = {
	id: number;
	append?: Command;
	pay?: number;
	remove?: string;
	backup?: string;
	read?: 'fresh' | 'lines' | 'status';
};

let state: State = {length: 0, lines: '', paid: 0};
const exitWith = (error: NodeError) =>
	process.send!({stopped: error.code ?? error.message}, () => process.exit());
const node = await startNode<Command | number, unknown, State>({
	snapshotBytes: 50_000,
	...JSON.parse(process.argv[2]!),
	apply(command, {slot, time, version}) {
		if (typeof command === 'number') return applyPayment(command, version);
		const position = state.length + 1;
		const line = encodeLogLine({position, slot, ...command, author: '', nick: 'a', at: time});
		state = {...state, length: position, lines: state.lines + line};
		return {position, slot};
	},
	upgrade() {
		state = {...state, paid: 100 * state.paid};
	},
	snapshot: () => state,
	restore(snapshot) {
		state = snapshot;
	},
	log() {},
	onStop: exitWith,
}).catch(error => new Promise<never>(() => exitWith(error)));

function applyPayment(amount: number, version: number): object {
	if (amount > (version < 2 ? 1000 : 100)) return {isRefused: true};
	state = {...state, paid: state.paid + (version < 2 ? amount : 100 * amount)};
	return version < 2 ? {paid: state.paid} : {cents: state.paid};
}

async function answer({append, backup, pay, remove, read}: Request): Promise<unknown> {
	if (pay !== undefined) return node.submit(pay);
	if (append) return node.submit(append, {id: `${append.client}/${append.sequence}`});
	if (backup) return node.backup(backup);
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
