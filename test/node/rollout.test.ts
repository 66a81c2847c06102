import {describe, expect, test} from '@jest/globals';
import {type AppliedEvent, type ApplyContext, byType} from '../../source/node/index.ts';
import {refusedWith} from './refusal.ts';
import {addressOf, SimulatedNodes} from './simulated-nodes.ts';

/** Returns a program with these commands, each of which returns its type. */
function release(version: number, ...types: readonly string[]) {
	const apply = byType(Object.fromEntries(types.map(type => [type, () => type])));
	return {version, apply: apply as (command: unknown, context: ApplyContext) => unknown};
}

const unknownCommand = {code: 'UNKNOWN_COMMAND', outcome: 'not applied'};

describe('the command types of `byType`', () => {
	test('a new type fails until the last node is upgraded, and then its retry succeeds', async () => {
		const world = new SimulatedNodes(3);
		const nodes = await world.startCluster(3, () => release(1, 'old'));
		const submit = () => world.result(nodes[2]!.submit({type: 'new'}, {id: 'once'}));
		for (const id of [2, 1, 0]) {
			await expect(submit()).rejects.toMatchObject(unknownCommand);
			await world.runFor(4000);
			nodes[id] = await world.start(id, release(2, 'old', 'new'));
		}

		await world.until(() => nodes[2]!.status().version === 2);
		expect(await submit()).toBe('new');
		await world.runFor(4000);
		expect([...world.stops]).toEqual([]);
		await expect(world.start(1, release(2, 'old'))).rejects.toMatchObject(
			refusedWith('INCOMPATIBLE_CODE', 'no handler for "new"'),
		);
	});

	test.each([
		['has grown without a new version', release(1, 'old', 'new'), /"new".* needs a higher `version`/],
		['lacks a listed type', release(2, 'new'), /no handler for "old"/],
	])('a table that %s neither joins nor starts', async (_, changed, refusal) => {
		const world = new SimulatedNodes(2);
		const [node] = await world.startCluster(1, () => release(1, 'old'));
		await expect(world.start(1, changed)).rejects.toMatchObject(refusedWith('INCOMPATIBLE_CODE', refusal));
		expect(node!.status().members).toHaveLength(1);
		await expect(world.start(0, changed)).rejects.toMatchObject(refusedWith('INCOMPATIBLE_CODE', refusal));
	});

	test('a leader does not list its own types for an earlier version', async () => {
		const world = new SimulatedNodes(2);
		await world.startCluster(2, () => release(1, 'a'));
		await world.start(1, release(2, 'a', 'b'));
		const leader = await world.start(0, release(3, 'a', 'b', 'c'));
		await world.runFor(10_000);
		expect(leader.status()).toMatchObject({version: 1, upgradeWaitsFor: [addressOf(1)]});
		await world.start(1, release(3, 'a', 'b', 'c'));
		await world.until(() => leader.status().version === 3);
	});

	test('a node that lacks a type of the new version stops before it can diverge', async () => {
		const world = new SimulatedNodes(2);
		await world.startCluster(2, () => release(1, 'a'));
		await world.start(1, release(2, 'a'));
		await world.start(0, release(2, 'a', 'b'));
		await world.until(() => world.stops.has(1));
		expect(world.stops.get(1)!.message).toContain('no handler for "b"');
		const node = await world.start(1, release(2, 'a', 'b'));
		expect(await world.result(node.submit({type: 'b'}))).toBe('b');
	});

	test('a command without a usable type fails', async () => {
		const world = new SimulatedNodes(1);
		const [node] = await world.startCluster(1, () => release(1, 'a'));
		for (const command of [null, 'a', {type: ['a']}, {type: Object.create(null)}])
			await expect(world.result(node!.submit(command))).rejects.toMatchObject(unknownCommand);
	});
});

describe('an upgrade', () => {
	test('gets the time of its slot, and is reported to both listeners', async () => {
		const world = new SimulatedNodes(1);
		await world.startCluster(1);
		const contexts: ApplyContext[] = [];
		const events: AppliedEvent<unknown, unknown>[] = [];
		const versions: number[] = [];
		await world.start(0, {
			version: 2,
			upgrade: (_from, _to, context) => void contexts.push(context),
			onApplied: event => events.push(event),
			onStatus: ({version}) => versions.push(version),
		});
		await world.until(() => versions.includes(2));
		expect(contexts[0]!.time).toBeGreaterThan(0);
		expect(events.at(-1)).toEqual({...contexts[0], type: 'upgrade', from: 1, version: 2, isReplayed: false});
	});

	test('keeps the state from just before it, across a power cut and snapshots, until the next one', async () => {
		const world = new SimulatedNodes(1);
		const machine = world.machines[0]!;
		let [node] = await world.startCluster(1);
		for (const version of [2, 3]) {
			const before = await world.result(node!.submit('before'));
			node = await world.start(0, {version});
			await world.until(() => node!.status().version === version);
			machine.crash({isPowerCut: true});
			node = await world.start(0, {version, snapshotBytes: 1000});
			await world.until(() => node!.status().version === version);
			await world.result(node.submit('after'.repeat(1000)));
			await world.runFor(3000);

			const from = `/node/node/before-version-${version}`;
			expect([...machine.disk.contents().keys()].filter(path => path.includes('before-'))).toEqual([from]);
			const restored: unknown[] = [];
			await world.recover(0, from, {version, restore: (...args) => void restored.push(...args)});
			expect(restored).toEqual([before, {version: version - 1}]);
			await world.result(machine.disk.removeAll('/recovered'));
			node = await world.start(0, {version});
		}
	});
});
