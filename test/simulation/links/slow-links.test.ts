import {describe, expect, test} from '@jest/globals';
import type {RunningNode} from '../../../source/node/running-node.ts';
import {defaultSettings, type Settings} from '../../../source/replication/settings.ts';
import {addressOf, SimulatedNodes} from '../../node/simulated-nodes.ts';
import {msPerUnit} from '../time-units.ts';

/** Takes 20 s at 64 kbit/s, which is longer than the keep-alive and the longest suspicion timeout. */
const largeCommand = 'x'.repeat(160_000);
const copyMs = 20_000;
const {electionTimeoutMs} = defaultSettings;

/** Nodes with the timeouts of production, led by machine 0. Their state is the list of their commands. */
class Cluster extends SimulatedNodes {
	override patienceMs = 120_000;
	nodes: RunningNode[] = [];
	readonly states = this.ids.map((): unknown[] => []);
	/** The number of packets with a `prepare` that have arrived since the cluster was founded. */
	prepares = 0;

	static async start(size = 3, settings: Partial<Settings> = {}, snapshotBytes = 1e9): Promise<Cluster> {
		const cluster = new Cluster(size, {...defaultSettings, tickMs: 20, segmentBytes: 65_536, ...settings});
		const {links, states} = cluster;
		cluster.nodes = await cluster.startCluster(size, id => ({
			snapshotBytes,
			apply: command => states[id]!.push(command),
			snapshot: () => states[id],
			restore(state) {
				states[id] = state as unknown[];
			},
		}));
		// The backoff of the first elections has to decay.
		await cluster.runFor(10_000);
		expect(cluster.nodes[1]!.status().leader).toBe(addressOf(0));
		links.onArrival = (_from, _to, packet) => {
			if (packet.includes('["prepare"')) cluster.prepares++;
		};
		return cluster;
	}

	narrow(from: readonly number[], to: readonly number[], kbitPerSecond: number): void {
		this.links.narrow(from, to, (kbitPerSecond / 8) * msPerUnit);
	}

	async msUntil(condition: () => boolean): Promise<number> {
		const startMs = this.timeMs;
		await this.until(condition);
		return this.timeMs - startMs;
	}

	/** Submits commands one after the other, and returns the time until the last result. */
	async msToDecide(id: number, ...commands: readonly string[]): Promise<number> {
		const startMs = this.timeMs;
		for (const command of commands) await this.result(this.nodes[id]!.submit(command));
		return this.timeMs - startMs;
	}

	msToReplaceLeader(): Promise<number> {
		return this.msUntil(() => ![undefined, addressOf(0)].includes(this.nodes[1]!.status().leader));
	}
}

describe.each([
	['three replicas', 3, []],
	['three replicas, one of them down', 3, [2]],
	['five replicas, one of them down', 5, [4]],
])('%s, on links of 64 kbit/s', (_, size, down) => {
	async function start(): Promise<Cluster> {
		const cluster = await Cluster.start(size);
		for (const id of down) cluster.machines[id]!.crash();
		cluster.narrow(cluster.ids, cluster.ids, 64);
		return cluster;
	}

	test('decide large commands in the time of one copy each', async () => {
		const cluster = await start();
		expect(await cluster.msToDecide(0, largeCommand, largeCommand)).toBeLessThan(1.3 * 2 * copyMs);
		expect(cluster.prepares).toBe(0);
	});

	test('decide a large command that a follower forwards', async () => {
		const cluster = await start();
		expect(await cluster.msToDecide(1, largeCommand)).toBeLessThan(1.3 * 2 * copyMs);
		expect(cluster.prepares).toBe(0);
	});

	test.each([3000, 8000])('are not swamped by retransmissions of commands of %d bytes', async bytes => {
		const cluster = await start();
		const commands = Array.from({length: 20}, () => 'x'.repeat(bytes));
		expect(await cluster.msToDecide(0, ...commands)).toBeLessThan((2 * 20 * bytes) / 8);
		expect(cluster.prepares).toBe(0);
	});
});

describe('a leader on a slow link', () => {
	test('is replaced one timeout after it falls silent in the middle of a message', async () => {
		const cluster = await Cluster.start();
		cluster.narrow([0], cluster.ids, 64);
		void cluster.nodes[0]!.submit(largeCommand);
		await cluster.runFor(copyMs / 2);
		expect(cluster.prepares).toBe(0);
		cluster.links.isolate(0);
		expect(await cluster.msToReplaceLeader()).toBeLessThan(1.4 * electionTimeoutMs);
	});

	test('is replaced at once when it is killed', async () => {
		const cluster = await Cluster.start();
		cluster.narrow([0], cluster.ids, 256);
		await cluster.msToDecide(0, largeCommand, 'small');
		expect(cluster.prepares).toBe(0);
		cluster.machines[0]!.crash({isNoticed: true, isPowerCut: false});
		expect(await cluster.msToReplaceLeader()).toBeLessThan(electionTimeoutMs / 2);
	});

	test('is replaced if the link stays below the minimum rate', async () => {
		const cluster = await Cluster.start();
		// A busy leader's heartbeat is recent, so the followers see the first segments in time.
		await cluster.msToDecide(0, 'small', 'small', 'small');
		cluster.narrow([0], cluster.ids, 28);
		void cluster.nodes[0]!.submit(largeCommand);
		expect(await cluster.msToReplaceLeader()).toBeLessThan(8 * electionTimeoutMs);
		expect(await cluster.msToDecide(1, 'small')).toBeLessThan(electionTimeoutMs);
	});

	test('is kept below the minimum rate if there is no majority without it', async () => {
		const cluster = await Cluster.start();
		cluster.machines[2]!.crash();
		cluster.narrow([0], cluster.ids, 28);
		await cluster.msToDecide(0, largeCommand);
		expect(cluster.prepares).toBe(0);
	});

	test('gains no time from retransmissions to the only follower that it reaches', async () => {
		const cluster = await Cluster.start(5);
		cluster.links.connectOnly([1, 0], [1, 2], [1, 3]);
		cluster.narrow([0], cluster.ids, 512);
		void cluster.nodes[0]!.submit(largeCommand);
		expect(await cluster.msToReplaceLeader()).toBeLessThan(copyMs);
	});
});

describe('a follower on a slow link', () => {
	test('does not delay the replacement of a silent leader by sending a large message', async () => {
		const cluster = await Cluster.start(5);
		cluster.narrow([4], cluster.ids, 64);
		void cluster.nodes[4]!.submit(largeCommand);
		await cluster.runFor(copyMs / 4);
		cluster.links.isolate(0);
		expect(await cluster.msToReplaceLeader()).toBeLessThan(1.4 * electionTimeoutMs);
	});

	test('completes an election that needs its large promise', async () => {
		const cluster = await Cluster.start();
		const {links, machines, nodes, states} = cluster;
		// Machine 2 accepts the command, but does not learn that it is decided.
		links.cut([0], [1]);
		links.messageFaults = [{type: 'accepted', from: 0, to: 2, effect: 'always lost'}];
		await cluster.result(nodes[0]!.submit(largeCommand));
		links.isolate(0);
		machines[0]!.crash();
		cluster.narrow([1, 2], [1, 2], 64);
		expect(await cluster.msUntil(() => states[1]!.length === 1)).toBeLessThan(1.3 * 2 * copyMs);
	});

	test.each([
		['the log', {}, 1e9],
		['a snapshot', {retainBytes: 0}, 100_000],
	])('catches up on large commands from %s', async (_, settings, snapshotBytes) => {
		const cluster = await Cluster.start(3, settings, snapshotBytes);
		cluster.links.isolate(2);
		await cluster.msToDecide(0, largeCommand, largeCommand, largeCommand);
		await cluster.runFor(2000);
		cluster.narrow(cluster.ids, [2], 64);
		cluster.links.rejoin(2);
		expect(await cluster.msUntil(() => cluster.states[2]!.length === 3)).toBeLessThan(1.3 * 3 * copyMs);
		expect(await cluster.msToDecide(2, 'small')).toBeLessThan(copyMs / 2);
		expect(cluster.prepares).toBe(0);
	});
});
