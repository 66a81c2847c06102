import {encodeLogLine} from '../../source/chat/state/log-lines.ts';
import {startNode} from '../../source/node/index.ts';

/**
 * A node whose state is a log of messages, in a process of its own, so that the log can be compared with what its clients saw. It
 * gets its options as JSON, and requests from its parent.
 */
type Command = {readonly client: string; readonly sequence: number; readonly text: string};
type State = {readonly length: number; readonly lines: string};

let state: State = {length: 0, lines: ''};
const node = await startNode<Command, {position: number; slot: number}, State>({
	...JSON.parse(process.argv[2]!),
	snapshotBytes: 50_000,
	apply(command, {slot, time}) {
		const position = state.length + 1;
		const line = encodeLogLine({position, slot, ...command, nick: 'a', at: time});
		state = {length: position, lines: state.lines + line};
		return {position, slot};
	},
	snapshot: () => state,
	restore(snapshot) {
		state = snapshot;
	},
	log: line => process.send!({line}),
});

process.on('disconnect', () => process.exit());
process.on(
	'message',
	async ({id, append, read}: {id: number; append?: Command; read?: 'fresh' | 'lines'}) => {
		const answer = append
			? await node.submit(append)
			: read === 'fresh'
				? await node.read(() => state.length).catch(() => undefined)
				: {...state, status: node.status()};
		process.send!({id, answer});
	},
);
process.send!({line: 'started'});
