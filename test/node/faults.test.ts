import {describe, expect, test} from '@jest/globals';
import type {ApplyContext} from '../../source/node/index.ts';
import {writeAt} from '../../source/replication/index.ts';
import {refusedWith} from './refusal.ts';
import {addressOf, SimulatedNodes} from './simulated-nodes.ts';

const hourMs = 3_600_000;

describe('a node whose results differ', () => {
	const wrongOn =
		(...wrong: readonly number[]) =>
		(id: number) => ({apply: () => (wrong.includes(id) ? 'wrong' : 'right')});

	test('stops although a member without a vote is switched off', async () => {
		const world = new SimulatedNodes(4);
		const [first] = await world.startCluster(4, wrongOn(2));
		world.machines[3]!.crash();
		await world.result(first!.submit('command'));
		await world.until(() => world.stops.has(2));
		expect(world.stops.get(2)!.message).toContain('different results from 2 voters');
		expect(await world.result(first!.submit('command'))).toBe('right');
	});

	test('stays stopped after a power cut, even if too few voters are left to contradict it', async () => {
		const world = new SimulatedNodes(3);
		const [first] = await world.startCluster(3, wrongOn(2));
		await world.result(first!.submit('command'));
		await world.until(() => world.stops.has(2));
		for (const id of [1, 2]) world.machines[id]!.crash({isPowerCut: true});
		const refusal = /stays stopped: it ran different code.* an empty directory and `join`/;
		await expect(world.start(2, wrongOn(2)(2))).rejects.toMatchObject(refusedWith('DIVERGED', refusal));
		await expect(world.recover(2, '/node', wrongOn(2)(2))).rejects.toMatchObject(
			refusedWith('DIVERGED', refusal),
		);

		await world.start(1, wrongOn(2)(1));
		const replaced = await world.start(2, {...wrongOn()(2), directory: '/empty'});
		expect(await world.result(replaced.submit('command'))).toBe('right');
	});

	test('does not stop the only voter if it has no vote itself', async () => {
		const world = new SimulatedNodes(2);
		const [voter] = await world.startCluster(2, wrongOn(1));
		await world.result(voter!.submit('command'));
		await world.until(() => world.stops.has(1));
		await world.runFor(10_000);
		expect([...world.stops.keys()]).toEqual([1]);
	});
});

test('a replayed request to join neither revives its sender nor evicts the successor', async () => {
	const world = new SimulatedNodes(2);
	const [first] = await world.startCluster(2);
	const [replay] = world.joinNetwork.recorded;
	const successor = await world.start(1, {directory: '/empty'});
	await world.until(() => first!.description.members.length === 2);
	const {members} = first!.description;
	replay!();
	await world.runFor(1000);
	expect(first!.description.members).toEqual(members);
	expect(await world.result(successor.submit('command'))).toBe(1);
});

describe('the time of a command', () => {
	const apply = (_command: unknown, {time}: ApplyContext) => time;

	test("follows the other nodes if the leader's clock is an hour ahead, and the leader says so", async () => {
		const world = new SimulatedNodes(3);
		const [leader] = await world.startCluster(3, () => ({apply}));
		expect(leader!.status().leader).toBe(addressOf(0));
		const before = (await world.result(leader!.submit('command'))) as number;
		world.machines[0]!.clockSkewMs = hourMs;
		const after = (await world.result(leader!.submit('command'))) as number;
		expect(after - before).toBeLessThan(1000);
		await world.until(() => world.lines[0]!.some(line => line.includes('clock is 3600 s ahead of')));
	});

	test('does not depend on the clocks of members that have left', async () => {
		const world = new SimulatedNodes(3);
		for (const id of [1, 2]) world.machines[id]!.clockSkewMs = hourMs;
		const [node] = await world.startCluster(3, () => ({apply}));
		for (const id of [1, 2]) await world.result(node!.remove(addressOf(id)));
		await world.until(() => node!.status().members.length === 1);
		const time = (await world.result(node!.submit('command'))) as number;
		expect(Math.abs(time - world.machines[0]!.process!.environment.clock.time())).toBeLessThan(1000);
	});
});

describe('an aborted start', () => {
	test('has an unknown outcome once the node has asked to join', async () => {
		const world = new SimulatedNodes(2);
		const [founder] = await world.startCluster(1);
		const controller = new AbortController();
		world.joinNetwork.onJoin = () => {
			queueMicrotask(() => controller.abort());
			return true;
		};
		await expect(world.start(1, {signal: controller.signal})).rejects.toMatchObject({
			code: 'ABORTED',
			outcome: 'unknown',
			message: expect.stringContaining(`${addressOf(1)} may have become a member`),
		});
		await world.until(() => founder!.status().members.length === 2);
	});

	test('is applied once the node has founded its cluster, and the next start continues there', async () => {
		const world = new SimulatedNodes(1);
		const controller = new AbortController();
		const {signal} = controller;
		const restore = () => controller.abort();
		await expect(world.start(0, {found: true, signal, restore})).rejects.toMatchObject({
			code: 'ABORTED',
			outcome: 'applied',
		});
		expect((await world.start(0)).status().members).toHaveLength(1);
	});
});

describe('a snapshot that is damaged while its node runs', () => {
	type Damage = (content: Buffer) => Buffer | undefined;
	const damages: ReadonlyArray<readonly [string, Damage]> = [
		['truncated', content => content.subarray(0, 100)],
		['empty', () => Buffer.alloc(0)],
		['overwritten', content => Buffer.from(content).fill('?', 10, 20)],
		['deleted', () => undefined],
	];

	test.each(damages)('is reported and replaced when a peer needs it: %s', async (_name, damage) => {
		const world = new SimulatedNodes(3);
		const [owner] = await world.startCluster(3, () => ({snapshotBytes: 2000}));
		world.machines[2]!.crash();
		for (let count = 0; count < 3; count++) await world.result(owner!.submit('x'.repeat(3000)));
		await world.runFor(1000);
		world.machines[1]!.crash();
		const {disk} = world.machines[0]!;
		const [path, content] = [...disk.contents()].findLast(([name]) => /snapshot-\d+$/.test(name))!;
		const damaged = damage(content);
		if (damaged) {
			const file = await disk.openLog(path);
			await file.truncate(0);
			writeAt(file, damaged, 0);
		} else disk.displace(path, 'deleted');

		// The two running nodes are a majority, and the one that is behind has no other source.
		const behind = await world.start(2);
		expect(await world.result(behind.submit('command'))).toBe(4);
		expect(world.lines[0]!.filter(line => /snapshot-\d+ (is damaged|was deleted)/.test(line))).toHaveLength(
			1,
		);
		await world.start(0);
	});
});

describe('a node with an empty directory', () => {
	test('refuses to join if the addresses answer for two clusters, and joins neither', async () => {
		const world = new SimulatedNodes(3);
		const founders = [await world.start(0, {found: true}), await world.start(1, {found: true, join: []})];
		await expect(world.start(2, {join: [0, 1, 2].map(addressOf)})).rejects.toMatchObject(
			refusedWith(
				'OTHER_CLUSTER',
				`the addresses in \`join\` belong to 2 clusters (${addressOf(0)}; ${addressOf(1)})`,
			),
		);
		await world.runFor(1000);
		expect(founders.map(node => node.status().members.length)).toEqual([1, 1]);
	});
});
