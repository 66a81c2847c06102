import {describe, expect, test} from '@jest/globals';
import type {RunningNode} from '../../../source/node/running-node.ts';
import type {NodeError} from '../../../source/node/types.ts';
import {SimulatedNodes} from '../simulated-nodes.ts';

/** An application that fails the test if it applies a name twice. Twenty `large` results exceed 16 MiB. */
function createChecker(repeated: string[]) {
	let names = new Set<unknown>();
	return {
		snapshotBytes: 1000,
		apply(name: unknown) {
			if (names.has(name)) repeated.push(`${name}`);
			names.add(name);
			return `${name}`.startsWith('large') ? 'x'.repeat(900_000) : names.size;
		},
		snapshot: () => names,
		restore(state: unknown) {
			names = state as Set<unknown>;
		},
	};
}

describe('a retry of a command whose result has been displaced', () => {
	test('is not applied for two minutes, on any node, after restarts, and after a recovery', async () => {
		const world = new SimulatedNodes(3);
		const repeated: string[] = [];
		const submit = (node: RunningNode, id: string, command = id) =>
			world.result(node.submit(command, {id}).catch(({code, outcome}: NodeError) => `${code}, ${outcome}`));
		const [first] = await world.startCluster(3, () => createChecker(repeated));
		world.machines[2]!.crash();
		expect(await submit(first!, 'payment')).toBe(1);
		for (let index = 0; index < 20; index++) await submit(first!, `large ${index}`);
		await world.result(first!.backup('/backup'));

		const nodes: RunningNode[] = [];
		for (const id of [0, 1, 2]) nodes.push(await world.start(id, createChecker(repeated)));
		const skip = (ms: number) => {
			for (const machine of world.machines) machine.clockSkewMs += ms;
			return world.runFor(2000);
		};
		await skip(90_000);
		const answers: unknown[] = [];
		for (const node of nodes) answers.push(await submit(node, 'payment'));
		expect(repeated).toEqual([]);
		expect(answers).toEqual(new Array(3).fill('RESULT_LOST, applied'));
		expect(await submit(nodes[2]!, 'payment', 'other')).toBe('ID_CONFLICT, not applied');

		await world.recover(0, '/backup', createChecker(repeated));
		const recovered = await world.start(0, {...createChecker(repeated), directory: '/recovered', join: []});
		expect(await submit(recovered, 'payment')).toBe('RESULT_LOST, applied');

		await skip(30_000);
		expect(await submit(recovered, 'payment', 'other')).toBe(22);
		expect([repeated, world.stops.size]).toEqual([[], 0]);
	});
});
