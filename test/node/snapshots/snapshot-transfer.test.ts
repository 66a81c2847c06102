import {readdirSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import type {SnapshotRequest} from '../../../source/node/snapshots/snapshot-fetcher.ts';
import {SnapshotFetcher} from '../../../source/node/snapshots/snapshot-fetcher.ts';
import {SnapshotFiles} from '../../../source/node/snapshots/snapshot-files.ts';
import {systemDisk} from '../../../source/replication/index.ts';
import {ManualClock} from '../../replication/manual-clock.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {SimulatedNodes} from '../simulated-nodes.ts';

const partBytes = 10;

/** Creates a fetcher, and two peers that each have their own snapshots. */
function createTransfer(appliedSlot = 0) {
	const clock = new ManualClock();
	const host = {clock, disk: systemDisk};
	const directories = [temporaryDirectory(), temporaryDirectory()] as const;
	const peers = directories.map(directory => new SnapshotFiles(host, directory));
	const requests: Array<readonly [peer: number, SnapshotRequest]> = [];
	const installed: string[] = [];
	const lines: string[] = [];
	const fetcher = new SnapshotFetcher({
		transfers: {send: (to, message) => requests.push([to, message as SnapshotRequest]), onProgress() {}},
		appliedSlot: () => appliedSlot,
		onSnapshot: content => installed.push(content.toString()),
		nameOf: peer => `n${peer}`,
		now: () => clock.now(),
		log: line => lines.push(line),
	});
	const takeSnapshot = async (peer: number, slot: number) =>
		peers[peer]!.setLatest(await peers[peer]!.write(slot, Buffer.from(`${slot}`.repeat(5 * partBytes))));
	/** Answers the oldest request after a second. */
	const answer = async (damage = (data: string) => data) => {
		const [peer, request] = requests.shift()!;
		const part = await peers[peer]!.readPart(peers[peer]!.locate(request)!, partBytes, line =>
			lines.push(line),
		);
		clock.advance(1000);
		if (part) fetcher.onPart(peer, {...part, data: damage(part.data)});
	};
	return {answer, clock, directories, fetcher, installed, lines, peers, requests, takeSnapshot};
}

describe('a snapshot transfer', () => {
	test('completes even if the sender takes a new snapshot after every part, and logs its progress', async () => {
		const {answer, clock, directories, fetcher, installed, lines, takeSnapshot} = createTransfer();
		await takeSnapshot(0, 1);
		fetcher.requestFrom(0);
		for (let slot = 2; slot <= 6; slot++) {
			await answer();
			await takeSnapshot(0, slot);
		}

		expect(installed).toEqual(['1'.repeat(50)]);
		expect(lines).toEqual([80, 100].map(percent => `fetching a snapshot of 0.0 MB from n0: ${percent} %`));
		clock.advance(61_000);
		await takeSnapshot(0, 7);
		expect(readdirSync(directories[0])).toEqual(['snapshot-7']);
	});

	test('uses one peer at a time, and resumes with a peer that was silent', async () => {
		const {answer, clock, fetcher, requests, takeSnapshot} = createTransfer();
		await Promise.all([takeSnapshot(0, 1), takeSnapshot(1, 2)]);
		const askedAfterHeartbeats = (...peers: readonly number[]) => {
			requests.length = 0;
			for (const peer of peers) fetcher.requestFrom(peer);
			return requests.map(([peer, {fromByte}]) => [peer, fromByte]);
		};
		fetcher.requestFrom(0);
		await answer();
		expect(askedAfterHeartbeats(0, 1)).toEqual([]);
		clock.advance(4000);
		expect(askedAfterHeartbeats(1)).toEqual([[1, 0]]);
		await answer();
		clock.advance(30_001);
		expect(askedAfterHeartbeats(0)).toEqual([[0, partBytes]]);
	});

	test('starts over if the sender has replaced its snapshot with another one of the same slot', async () => {
		const {answer, clock, directories, fetcher, installed, peers, requests, takeSnapshot} = createTransfer();
		const owner = peers[0]!;
		await takeSnapshot(0, 1);
		writeFileSync(join(directories[0], 'snapshot-1'), `7${'1'.repeat(5 * partBytes - 1)}`);
		fetcher.requestFrom(0);
		while (requests.length > 0) await answer();
		expect([owner.isLatestDamaged, installed]).toEqual([true, []]);

		const rewritten = 'r'.repeat(5 * partBytes);
		await owner.setLatest(await owner.write(1, Buffer.from(rewritten)));
		for (let heartbeat = 0; heartbeat < 2; heartbeat++) {
			clock.advance(4000);
			fetcher.requestFrom(0);
			while (requests.length > 0) await answer();
		}

		expect([owner.isLatestDamaged, installed]).toEqual([false, [rewritten]]);
	});

	test('never installs a snapshot that is not ahead of the state', async () => {
		const {answer, fetcher, installed, requests, takeSnapshot} = createTransfer(1);
		await takeSnapshot(0, 1);
		fetcher.requestFrom(0);
		while (requests.length > 0) await answer();
		expect(installed).toEqual([]);
	});

	test('ignores a repeated part', async () => {
		const {answer, fetcher, installed, requests, takeSnapshot} = createTransfer();
		await takeSnapshot(0, 1);
		fetcher.requestFrom(0);
		requests.push(requests[0]!);
		for (let count = 0; count < 3; count++) await answer();
		expect(requests).toEqual([[0, {type: 'snapshotRequest', slot: 1, fromByte: 2 * partBytes}]]);
		while (requests.length > 0) await answer();
		expect(installed).toEqual(['1'.repeat(50)]);
	});

	test('fetches a snapshot from its start again if it has arrived damaged from the only peer', async () => {
		const {answer, clock, fetcher, installed, requests, takeSnapshot} = createTransfer();
		await takeSnapshot(0, 1);
		fetcher.requestFrom(0);
		while (requests.length > 0) await answer(data => data.replace('1', '7'));
		clock.advance(6000);
		fetcher.requestFrom(0);
		expect(requests).toMatchObject([[0, {fromByte: 0}]]);
		while (requests.length > 0) await answer();
		expect(installed).toEqual(['1'.repeat(50)]);
	});

	test('switches to another peer if a snapshot is damaged', async () => {
		const {answer, fetcher, installed, lines, requests, takeSnapshot} = createTransfer();
		await Promise.all([takeSnapshot(0, 1), takeSnapshot(1, 2)]);
		fetcher.requestFrom(0);
		while (requests.length > 0) await answer(data => data.replace('1', '7'));
		expect(lines.at(-1)).toContain('the snapshot of n0 is damaged');
		for (const peer of [0, 1]) fetcher.requestFrom(peer);
		while (requests.length > 0) await answer();
		expect(installed).toEqual(['2'.repeat(50)]);
	});
});

test('a node never starts from a snapshot that is damaged or missing', async () => {
	const {directories, peers, takeSnapshot} = createTransfer();
	const read = () => peers[0]!.readLatest();
	const path = join(directories[0], 'snapshot-1');
	expect(await read()).toBeUndefined();
	await takeSnapshot(0, 1);
	expect(`${await read()}`).toBe('1'.repeat(50));
	writeFileSync(path, '7'.repeat(50));
	await expect(read()).rejects.toThrow('is damaged');
	rmSync(path);
	await expect(read()).rejects.toThrow('is missing');
});

test('every overlapping call returns on a node that catches up by a snapshot', async () => {
	const world = new SimulatedNodes(3);
	const applied: unknown[] = [];
	const nodes = await world.startCluster(3, id => ({
		snapshotBytes: 1000,
		apply(command) {
			if (id === 2) applied.push(command);
			return command;
		},
	}));
	// The node's requests still reach the leader, but it learns of no decision.
	world.links.cut([0, 1], [2]);
	const calls = ['first', 'second', 'third'];
	const results: unknown[] = [];
	for (const command of calls) {
		void nodes[2]!.submit(command).then(result => results.push(result));
		await world.runFor(10);
	}

	for (let count = 0; count < 100; count++) await world.result(nodes[0]!.submit('x'.repeat(200)));
	world.machines[2]!.resetConnections();
	world.links.restoreAll();
	await world.result(nodes[2]!.submit('afterwards'));
	expect(calls.filter(command => applied.includes(command))).toEqual([]);
	expect(results).toEqual(calls);
});
