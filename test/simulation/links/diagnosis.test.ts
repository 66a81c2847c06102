import {describe, expect, test} from '@jest/globals';
import {diagnoseCluster, healthOf} from '../../../source/chat/admin/monitor/cluster-health.ts';
import {MonitorStore} from '../../../source/chat/admin/monitor/monitor-store.ts';
import {notRunning} from '../../../source/chat/client/connection/connection-failure.ts';
import {describeConnection} from '../../../source/chat/client/connection/connection-state.ts';
import type {Outage, Warning} from '../../../source/chat/model/protocol/diagnosis.ts';
import type {StatusReporter} from '../../../source/chat/server/monitoring/status.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {SimulatedClient} from '../simulated-client.ts';
import {Simulation, type SimulationOptions} from '../simulation.ts';
import {msPerUnit, tickMs} from '../time-units.ts';

/** The timeouts of production, in ticks of the simulator. */
const timeouts = {heartbeatTicks: 2, suspicionTimeoutTicks: 20, staggerTicks: 6, holeTimeoutTicks: 60};

/**
 * Three simulated replicas with a user who keeps writing, as seen by a monitor, a client and the replicas.
 */
class ObservedCluster {
	readonly simulation: Simulation;
	readonly monitor: MonitorStore;
	/** The lines of all replicas' logs. */
	readonly log: string[] = [];

	constructor(options: SimulationOptions = {}) {
		const faults = {...noFaults, messageDelay: [2, 2], controlDelay: [2, 2], writeDelay: [1, 1]} as const;
		this.simulation = new Simulation(1, 3, faults, {...timeouts, skipHoldTicks: 1200, ...options});
		this.simulation.onLogLine = (id, line, level) => this.log.push(`${level} r${id} ${line}`);
		this.monitor = new MonitorStore(this.simulation.cluster.replicas, 0);
	}

	/** Starts all replicas and the user, and waits until the first election is long over. */
	static async running(): Promise<ObservedCluster> {
		const cluster = new ObservedCluster();
		cluster.simulation.start();
		new SimulatedClient(cluster.simulation, 'ada', [0]).chat(10_000, 20);
		await cluster.run(2000);
		return cluster;
	}

	/** Advances the simulation, and calls `check` after every tick. */
	async run(ms: number, check = () => {}): Promise<void> {
		const {simulation, monitor} = this;
		for (let passedMs = 0; passedMs < ms; passedMs += tickMs) {
			await simulation.advance(tickMs / msPerUnit);
			const now = simulation.eventQueue.now * msPerUnit;
			for (const id of simulation.ids) {
				const status = this.replica(id)?.status();
				if (status) monitor.onStatus(status, now);
				else monitor.onDisconnected(id, notRunning, now);
			}

			check();
		}
	}

	replica(id: ReplicaId): StatusReporter | undefined {
		const run = this.simulation.machines[id]!.currentRun;
		return run?.isStarted ? run.status : undefined;
	}

	get health() {
		return healthOf(diagnoseCluster(this.simulation.ids.map(id => this.monitor.replica(id)!)));
	}

	/**
	 * The status of a client that is connected to this replica, has tried the others, and has waited a while.
	 */
	client(connectedTo: ReplicaId, hasWaited = true) {
		const {cluster, ids} = this.simulation;
		const stateOf = (id: ReplicaId) => this.replica(id)?.serviceState();
		const facts = {
			cluster,
			connectedTo,
			isSilent: false,
			roundTripMs: null,
			serviceState: stateOf(connectedTo)!,
			isStallPersistent: hasWaited,
			isDelayed: hasWaited,
			dialing: null,
			attempts: new Map(ids.map(id => [id, stateOf(id) ?? notRunning])),
			hasTriedAll: true,
			denial: null,
			retryAt: null,
		};
		return describeConnection(facts, 0);
	}

	get warnings(): readonly string[] {
		return this.log.filter(line => line.startsWith('warn'));
	}

	/** Makes every sync of these replicas take `ms` milliseconds. */
	slowDown(ids: readonly ReplicaId[], ms: number): void {
		for (const id of ids) this.simulation.machines[id]!.writeSlowdown = ms / msPerUnit;
	}

	skipNextSlot(): void {
		this.simulation.machines[0]!.currentRun!.handle(replica =>
			replica.skip(replica.core.proposer.nextFreeSlot),
		);
		// The first user waits for the skipped slot, so it takes another one to decide a later slot.
		new SimulatedClient(this.simulation, 'bob', [0]).chat(10, 20);
	}
}

test('nobody diagnoses anything during a healthy run', async () => {
	const cluster = await ObservedCluster.running();
	const {appliedSlot} = cluster.monitor;
	const check = () => {
		expect(cluster.health).toEqual({state: 'ok', why: null, outage: null, warnings: []});
		for (const id of cluster.simulation.ids) {
			expect(cluster.replica(id)!.diagnosis()).toEqual({outage: null, warnings: []});
			expect(cluster.client(id).state).toBe('online');
		}
	};
	await cluster.run(5000, check);
	expect(cluster.monitor.appliedSlot).toBeGreaterThan(appliedSlot + 20);
	cluster.simulation.clients[0]!.stopChatting();
	await cluster.run(10_000, check);
	expect(cluster.warnings).toEqual([]);
});

type Fault = {
	readonly name: string;
	inject(cluster: ObservedCluster): void;
	/** When the diagnosis is taken, in milliseconds after the injection. */
	readonly afterMs: number;
	readonly code: Outage['code'];
	/** The diagnosis of r1 alone, if it lacks the facts for `code`. */
	readonly ownCode?: Outage['code'];
	readonly why: string | RegExp;
};

describe('monitor, client and replica name the cause of an outage', () => {
	test.each<Fault>([
		{
			name: 'two replicas are stopped',
			inject({simulation}) {
				for (const id of [0, 2]) simulation.crash(id);
			},
			afterMs: 3000,
			code: 'tooFewRunning',
			ownCode: 'noQuorum',
			why: 'no quorum: r0 and r2 are not running, which leaves 1 of 3 voters (2 needed)',
		},
		{
			name: 'all links are cut',
			inject: ({simulation}) => simulation.links.connectOnly(),
			afterMs: 3000,
			code: 'cutOff',
			ownCode: 'noQuorum',
			why: 'no quorum: r0, r1 and r2 are running, but cut off from the other replicas',
		},
		{
			name: 'two replicas have lost their storage',
			inject({simulation}) {
				for (const id of [0, 2]) {
					simulation.crash(id);
					simulation.machines[id]!.loseStorage();
					simulation.machines[id]!.replaceStorage();
				}
			},
			afterMs: 3000,
			code: 'tooFewVoting',
			why: 'no quorum: r0 and r2 have no vote, which leaves 1 of 3 voters (2 needed)',
		},
		{
			name: 'the leader has crashed, and the promises are on their way',
			inject({simulation}) {
				simulation.crash(0);
				simulation.links.messageFaults.push({type: 'promise', from: 2, to: 1, effect: 'always lost'});
			},
			afterMs: 1500,
			code: 'electing',
			why: 'electing: view 1 has no leader yet',
		},
		{
			name: 'two disks hang',
			inject({simulation}) {
				for (const id of [0, 2]) simulation.machines[id]!.stallDisk();
			},
			afterMs: 4000,
			code: 'slowDisk',
			why: 'slow disk: the disks of r0 and r2 are slow, and one has been syncing for more than 2.5 s',
		},
		{
			name: 'two disks are full',
			inject({simulation}) {
				for (const id of [0, 2]) simulation.machines[id]!.disk.freeBytes = async () => 0;
			},
			afterMs: 1000,
			code: 'fullDisk',
			why: 'no space: the disks of r0 and r2 are nearly full; free some space or inodes there',
		},
		{
			name: 'the leader skips a slot',
			inject: cluster => cluster.skipNextSlot(),
			afterMs: 5000,
			code: 'hole',
			why: /^waiting: slot \d+ is a hole$/,
		},
	])('$name', async ({inject, afterMs, code, ownCode = code, why}) => {
		const cluster = await ObservedCluster.running();
		inject(cluster);
		await cluster.run(afterMs);
		expect(cluster.health).toMatchObject({state: 'unavailable', outage: {code}});
		expect(cluster.health.why).toMatch(why);
		expect(cluster.client(1).cause).toEqual(cluster.health.outage);
		expect(cluster.replica(1)!.diagnosis().outage?.code).toBe(ownCode);
	});

	test('a new cluster lacks replicas', async () => {
		const cluster = new ObservedCluster({founders: 1});
		cluster.simulation.machines[0]!.start();
		await cluster.run(3000);
		const outage = {code: 'founding', replicasToStart: 1, f: 1};
		expect([cluster.health.outage, cluster.client(0).cause]).toEqual([outage, outage]);
	});

	test('the first election is nothing but an election', async () => {
		const cluster = new ObservedCluster();
		cluster.simulation.start();
		const codes = new Set<string | undefined>();
		await cluster.run(2000, () => codes.add(cluster.health.outage?.code).add(cluster.client(1).cause?.code));
		expect([...codes]).toEqual(['electing', undefined]);
	});

	test('disks that take two seconds to sync are never mistaken for something else', async () => {
		const cluster = await ObservedCluster.running();
		cluster.slowDown([0, 1, 2], 2000);
		const codes = new Set<string | undefined>();
		await cluster.run(30_000, () => {
			codes.add(cluster.health.outage?.code).add(cluster.client(1).cause?.code);
			expect(cluster.health.warnings.map(({code}) => code)).not.toContain('cutOff');
		});
		expect(codes).toEqual(new Set([undefined, 'slowDisk']));
		expect(cluster.warnings.filter(line => line.includes('r1 view') && line.includes('disk'))).toEqual([
			expect.stringContaining('its disk has been syncing for more than 0.5 s'),
			expect.stringContaining('its disk took 2.0 s to sync'),
		]);
		cluster.slowDown([0, 1, 2], 5);
		await cluster.run(20_000);
		expect(cluster.health.state).toBe('ok');
	});
});

test.each<[name: string, inject: (cluster: ObservedCluster) => void, Warning]>([
	['is stopped', ({simulation}) => simulation.crash(2), {code: 'down', replica: 2}],
	['is cut off', ({simulation}) => simulation.links.isolate(2), {code: 'cutOff', replica: 2}],
	[
		'has a slow disk',
		cluster => cluster.slowDown([2], 800),
		{code: 'slowDisk', disks: [{replica: 2, ms: 800, isRunning: false}]},
	],
])('a follower that %s causes a warning, but no outage', async (_, inject, warning) => {
	const cluster = await ObservedCluster.running();
	inject(cluster);
	await cluster.run(1800, () => expect(cluster.health.outage).toBeNull());
	expect(cluster.health.warnings).toEqual([warning]);
});

test('a replica that fetches slots is catching up, and reports no hole', async () => {
	const cluster = await ObservedCluster.running();
	const {links} = cluster.simulation;
	links.isolate(2);
	await cluster.run(500);
	links.rejoin(2);
	for (const from of [0, 1])
		links.messageFaults.push({type: 'logEntries', from, to: 2, effect: 'always lost'});
	await cluster.run(700);
	expect(cluster.simulation.machines[2]!.core!.hole).not.toBeNull();
	expect(cluster.client(2).description).toBe('waiting: r2 is catching up');
	links.messageFaults = [];
	await cluster.run(1000);
	expect(cluster.client(2).state).toBe('online');
	expect(cluster.log.filter(line => /blocked on|hole is filled/.test(line))).toEqual([]);
});

test('a client knows that a skipped slot holds it before the hole has lasted', async () => {
	const cluster = await ObservedCluster.running();
	const core = cluster.simulation.machines[0]!.core!;
	cluster.skipNextSlot();
	while (!core.learner.hasHole) await cluster.simulation.advance(1);
	expect(core.hole).toBeNull();
	expect(cluster.client(0, false).isHeldBySkip).toBe(true);
});

test('a suspended process does not blame its disk', async () => {
	const cluster = await ObservedCluster.running();
	const machine = cluster.simulation.machines[2]!;
	while (!machine.isWriting) await cluster.simulation.advance(1);
	machine.pause();
	await cluster.run(3000);
	machine.unpause();
	await cluster.run(1000);
	expect(cluster.log.filter(line => line.includes('its disk') && line.includes('sync'))).toEqual([]);
});

test('an isolated leader logs that it has lost its quorum, and that it has one again', async () => {
	const cluster = await ObservedCluster.running();
	cluster.simulation.links.isolate(0);
	await cluster.run(6000);
	cluster.simulation.links.rejoin(0);
	await cluster.run(3000);
	expect(cluster.log.filter(line => /quorum|majority of/.test(line))).toEqual([
		'warn r0 no quorum: r1 and r2 do not answer, which leaves 1 of 3 voters (2 needed)',
		'info r0 hears a majority of the voters again',
	]);
});

test('the first leader does not report that it suspects itself while it waits for the others', async () => {
	const cluster = new ObservedCluster();
	cluster.simulation.machines[0]!.start();
	await cluster.run(5000);
	expect(cluster.simulation.machines[0]!.core!.failureDetector.isSuspecting).toBe(true);
	expect(cluster.warnings).toEqual([]);
});

test('a replica measures its syncs, its decisions and the round trips to its peers', async () => {
	const cluster = await ObservedCluster.running();
	await cluster.run(3000);
	const {syncs, decisions, roundTripsMs} = cluster.simulation.machines[0]!.currentRun!.replica.latency;
	// A sync takes 5 ms and a packet 10 ms. A decision takes a round trip and the sync of a follower.
	expect(syncs.buckets.slice(4, 6)).toEqual([
		{upToMs: 4, count: expect.any(Number)},
		{upToMs: 8, count: syncs.count},
	]);
	expect(syncs.sumMs / syncs.count).toBeCloseTo(5, 0);
	expect(roundTripsMs).toEqual(
		new Map([
			[1, 20],
			[2, 20],
		]),
	);
	expect(decisions.count).toBeGreaterThan(20);
	expect(decisions.buckets.find(({count}) => count > 0)?.upToMs).toBe(32);
	expect(decisions.sumMs / decisions.count).toBeLessThan(35);
});
