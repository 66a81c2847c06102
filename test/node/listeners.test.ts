import {describe, expect, test} from '@jest/globals';
import type {AppliedEvent, NodeStatus} from '../../source/node/index.ts';
import {addressOf, SimulatedNodes} from './simulated-nodes.ts';

type Event = AppliedEvent<unknown, unknown>;

function recordEvents() {
	const events: Event[] = [];
	return {events, onApplied: (event: Event) => void events.push(event)};
}

describe('onApplied', () => {
	test('reports the commands of all nodes in order, with their results or errors, but not retries', async () => {
		const world = new SimulatedNodes(3);
		const {events, onApplied} = recordEvents();
		const apply = (command: unknown) => {
			if (command === 'bad') throw new Error('refused');
			return `${command}!`;
		};
		const [first, second] = await world.startCluster(3, id => ({apply, ...(id === 0 && {onApplied})}));
		for (const node of [first, second]) await world.result(node!.submit('a', {id: 'once'}));
		await expect(world.result(second!.submit('bad'))).rejects.toThrow('refused');
		await world.result(first!.submit('b'));
		await world.until(() => events.length >= 4);
		expect(events).toMatchObject([
			{type: 'snapshot', slot: 1},
			{type: 'command', command: 'a', result: 'a!', isReplayed: false},
			{type: 'command', command: 'bad', error: {code: 'COMMAND_FAILED', message: 'refused'}},
			{type: 'command', command: 'b', result: 'b!', slot: first!.status().slot},
		]);
	});

	test('says which commands a restart has replayed, once the start has succeeded', async () => {
		const world = new SimulatedNodes(1);
		const [node] = await world.startCluster(1);
		await world.result(node!.submit('old'));
		await world.result(node!.stop());
		const {events, onApplied} = recordEvents();
		await expect(world.start(0, {onApplied, address: addressOf(7)})).rejects.toThrow('knows this node as');
		await world.runFor(1000);
		expect(events).toEqual([]);

		await world.result((await world.start(0, {onApplied})).submit('new'));
		await world.until(() => events.length >= 3);
		expect(events).toMatchObject([
			{type: 'snapshot'},
			{command: 'old', result: 1, isReplayed: true},
			{command: 'new', result: 2, isReplayed: false},
		]);
	});

	test("says when a peer's snapshot has skipped commands", async () => {
		const world = new SimulatedNodes(3);
		const {events, onApplied} = recordEvents();
		const [first] = await world.startCluster(3, id => ({snapshotBytes: 2000, ...(id === 2 && {onApplied})}));
		await world.runFor(1000);
		events.length = 0;
		world.links.isolate(2);
		for (let count = 0; count < 3; count++) await world.result(first!.submit('x'.repeat(3000)));
		const {slot} = first!.status();
		await world.runFor(20_000);
		world.links.heal();
		await world.result(first!.submit('next'));
		await world.until(() => events.at(-1)?.type === 'command');
		expect(events).toMatchObject([
			{type: 'snapshot', slot},
			{command: 'next', result: 4, isReplayed: false},
		]);
	});

	test('can change its arguments, throw, reject and submit without harm', async () => {
		const world = new SimulatedNodes(1);
		const state: unknown[] = [];
		const onApplied = (event: Event) => {
			if (event.type !== 'command') return Promise.reject(new Error('rejected'));
			if (!Array.isArray(event.command)) return;
			event.command.length = 0;
			(event.result as unknown[]).length = 0;
			void node.submit('from the listener');
			throw new Error('thrown');
		};
		const apply = (command: unknown) => {
			state.push(command);
			return state;
		};
		const node = await world.start(0, {found: true, apply, onApplied});
		expect(await world.result(node.submit(['list']))).toEqual([['list']]);
		await world.until(() => state.length === 2);
		expect(state).toEqual([['list'], 'from the listener']);
		expect(world.lines[0]).toEqual(
			['rejected', 'thrown'].map(text => `\`onApplied\` failed: ${text}; the node continues`),
		);
	});
});

describe('onStatus', () => {
	test('reports changes of the members, the leader and the quorum, and nothing else', async () => {
		const world = new SimulatedNodes(3);
		const reports: NodeStatus[] = [];
		const onStatus = (status: NodeStatus) => void reports.push(status);
		const [, node] = await world.startCluster(3, id => (id === 1 ? {onStatus} : {}));
		await world.runFor(1000);
		const members = [0, 1, 2].map(id => ({address: addressOf(id), isVoting: true, isLeaving: false}));
		expect(reports.at(-1)).toMatchObject({leader: addressOf(0), hasQuorum: true, members});

		reports.length = 0;
		await world.result(node!.submit('command'));
		await world.runFor(10_000);
		expect(reports).toEqual([]);

		await world.result(node!.remove(addressOf(2)));
		await world.until(() => reports.at(-1)?.members[2]?.isLeaving === true);
		world.machines[0]!.crash();
		await world.until(() => [1, 2].map(addressOf).includes(reports.at(-1)!.leader!));
		// No event marks this loss: the heartbeats merely stop.
		world.machines[2]!.pause();
		await world.until(() => !reports.at(-1)!.hasQuorum);
		expect(reports.at(-1)!.leader).toBeUndefined();
		world.machines[2]!.unpause();
		await world.until(() => reports.at(-1)!.leader !== undefined);
	});

	test('reports that a node that has stopped leads no more', async () => {
		const world = new SimulatedNodes(1);
		const leaders: unknown[] = [];
		const [node] = await world.startCluster(1, () => ({onStatus: ({leader}) => void leaders.push(leader)}));
		await world.until(() => leaders.at(-1) === addressOf(0));
		await world.runFor(1000);
		await world.result(node!.stop());
		await world.until(() => leaders.at(-1) === undefined);
	});
});
