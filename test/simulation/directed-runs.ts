import type {ReplicaId} from '../../source/consensus/index.ts';
import {unitsPerTick} from '../../source/simulation/event-queue.ts';
import {type FaultProfile, noFaults} from './faults/fault-kinds.ts';
import {obsoleteRequestOf, requireObsoleteDropped} from './faults/obsolete-requests.ts';
import {endEpoch} from './faults/void-decisions.ts';
import {SimulatedClient} from './simulated-client.ts';
import {Simulation, type SimulationOptions} from './simulation.ts';

/**
 * A short simulation of one specific fault. It fails if a client waits too long for a result, or if the view
 * changes more often than necessary. Crashes and isolation are covered by `test/consensus/scripts`.
 */
export type DirectedRun = {
	readonly name: string;
	readonly n: number;
	/** For each client, the replica that it connects to. */
	readonly at?: readonly ReplicaId[];
	readonly options?: SimulationOptions;
	readonly faults?: Partial<FaultProfile>;
	/** Slots that replica 0 skips. */
	readonly skip?: readonly number[];
	/** Upper bounds: the longest wait of a client in ticks, and the final view. */
	readonly wait?: number;
	readonly views?: number;
	/** Whether the run repeats another with more replicas or other ids, and is left to the nightly suite. */
	readonly isVariation?: boolean;
	/** Injects the fault and drives the simulation. Throws if the outcome is not as expected. */
	readonly run: (simulation: Simulation) => void | Promise<void>;
};
type Bounds = Omit<DirectedRun, 'name' | 'n' | 'run'>;

/**
 * Time units per 100 ticks. The heartbeat interval is 3 ticks, the suspicion timeout 12 and the stagger 8.
 */
const unitsPerSecond = 1000;

const chat = async (simulation: Simulation, time: number, pause = 300) => {
	for (const client of simulation.clients) client.chat(Number.POSITIVE_INFINITY, pause);
	await simulation.advance(time);
};
const answerCount = (simulation: Simulation) =>
	simulation.clients.reduce((sum, {answeredCount}) => sum + answeredCount, 0);
const expectThat = (condition: boolean, otherwise: string) => {
	if (!condition) throw new Error(otherwise);
};
const expectView = ({highestView}: Simulation, view: number) =>
	expectThat(highestView === view, `view ${highestView}, not ${view}`);
const expectSameLogs = ({machines}: Simulation, ids: readonly ReplicaId[]) =>
	expectThat(new Set(ids.map(id => machines[id]!.currentRun?.log)).size === 1, 'logs differ');
const expectSameLogsWhenQuiet = async (simulation: Simulation) => {
	for (const client of simulation.clients) client.stopChatting();
	await simulation.advance(2 * unitsPerSecond);
	expectSameLogs(simulation, simulation.ids);
};
const reportDisconnected = ({machines}: Simulation, id: ReplicaId, peer: ReplicaId) =>
	machines[id]!.currentRun!.handle(({faults}) => faults.disconnected(peer));
const allIds = (n: number) => Array.from({length: n}, (_, id) => id);

export const directedRuns: readonly DirectedRun[] = [
	...[3, 5].flatMap(n => [
		...[0, 1, n - 1].flatMap(at => unresponsiveLeader(n, at)),
		...suspicions(n),
		...returningReplicas(n),
		...pendingWork(n),
	]),
	// The next replica in line to lead, and the last one.
	...[1, 2].flatMap(id => weakFollower(3, id)),
	...brokenLinks(3),
	...[...weakFollower(5, 4), ...brokenLinks(5)].map(run => ({...run, isVariation: true})),
	...partiallyConnected(),
	obsoleteRequest(),
	interruptedEpochChange(),
	fetchAheadOfSurvivor(),
	fragmentedJournal(),
];

function directedRun(name: string, n: number, bounds: Bounds, run: DirectedRun['run']): DirectedRun {
	return {name, n, run, ...bounds};
}

/** Runs in which the leader is alive but makes no progress, with all clients on one replica. */
function unresponsiveLeader(n: number, at: ReplicaId): DirectedRun[] {
	const f = (n - 1) / 2;
	const bounds = {at: [at], ...(at === 0 ? {} : {wait: 50, views: 1})};
	const withFault = (name: string, inject: (simulation: Simulation) => void) =>
		directedRun(`${name}, clients at ${at}`, n, bounds, async simulation => {
			inject(simulation);
			await chat(simulation, 5 * unitsPerSecond);
			expectThat(at === 0 || answerCount(simulation) >= 10, 'too few answers');
		});
	return [
		withFault('leader sends only heartbeats', ({links}) => links.heartbeatsOnly.add(0)),
		withFault('leader with a stalled disk', ({machines}) => machines[0]!.stallDisk()),
		withFault('leader receives from only f-1 peers', ({links, ids}) => links.cut(ids.slice(f), [0])),
	];
}

/** Runs in which a faulty or returning follower must not disturb a healthy leader. */
function weakFollower(n: number, id: ReplicaId): DirectedRun[] {
	const elsewhere: [string, ReplicaId[]] = ['clients elsewhere', [0, n === 3 ? 3 - id : 2]];
	const clientLocations: [string, ReplicaId[]][] = [
		['no clients', []],
		['clients connected to it', [id]],
		elsewhere,
	];
	return clientLocations.flatMap(([name, at]) => {
		const quiet = {at, views: 0};
		const unaffected = {...quiet, ...(at.includes(id) ? {} : {wait: 13})};
		return [
			directedRun(`${id} receives nothing, ${name}`, n, unaffected, async simulation => {
				simulation.links.cut(simulation.ids, [id]);
				await chat(simulation, 15 * unitsPerSecond);
				const said = simulation.clients.reduce((sum, client) => sum + client.submittedCount, 0);
				const slots = simulation.checker.decided.size;
				expectThat(slots <= said + 5, `${slots} slots for ${said} messages`);
			}),
			directedRun(`${id} sends nothing, ${name}`, n, unaffected, async simulation => {
				simulation.links.cut([id], simulation.ids);
				await chat(simulation, 15 * unitsPerSecond);
			}),
			directedRun(`${id} restarts ten times, ${name}`, n, quiet, async simulation => {
				for (let round = 0; round < 10; round++) {
					simulation.crash(id);
					await chat(simulation, simulation.random.below(2 * unitsPerSecond));
					simulation.machines[id]!.start();
					await chat(simulation, simulation.random.below(2 * unitsPerSecond));
				}

				await expectSameLogsWhenQuiet(simulation);
			}),
			directedRun(`${id} loses its connections, ${name}`, n, {at, views: 0, wait: 13}, async simulation => {
				for (let round = 0; round < 10; round++) {
					for (const peer of simulation.ids) if (peer !== id) reportDisconnected(simulation, id, peer);
					await chat(simulation, unitsPerSecond);
				}

				await expectSameLogsWhenQuiet(simulation);
			}),
		];
	});
}

function suspicions(n: number): DirectedRun[] {
	const undisturbed = {at: [0], views: 0, wait: 13};
	const slowDisks = {at: allIds(n), faults: {writeDelay: [250, 251]}, wait: 600} as const;
	return [
		directedRun('suspicions of crashed replicas do not count', n, undisturbed, async simulation => {
			for (const id of simulation.ids.slice((n + 1) / 2)) {
				reportDisconnected(simulation, id, 0);
				await simulation.advance(8);
				simulation.crash(id, {isNoticed: false});
			}

			await chat(simulation, 5 * unitsPerSecond);
			reportDisconnected(simulation, 1, 0);
			await chat(simulation, 5 * unitsPerSecond);
		}),
		directedRun('withdrawn suspicions do not count', n, undisturbed, async simulation => {
			// Wait two heartbeats: every peer then knows that the suspicion was withdrawn, although it would not
			// expire for another two ticks.
			for (let round = 0; round < 10; round++) {
				for (const id of simulation.ids.slice(1)) {
					reportDisconnected(simulation, id, 0);
					await simulation.advance(6 * unitsPerTick);
				}
			}
		}),
		directedRun('disks slower than the suspicion timeout', n, slowDisks, async simulation => {
			await chat(simulation, 60 * unitsPerSecond);
			expectThat(answerCount(simulation) >= 100, 'too few answers');
		}),
	];
}

function returningReplicas(n: number): DirectedRun[] {
	return [
		directedRun('an isolated candidate returns', n, {at: [0], views: 1, wait: 20}, async simulation => {
			// All others suspect the leader, and replica 1 makes view 1 durable, but its messages are lost.
			const {links, ids, machines} = simulation;
			links.cut([1], ids);
			for (const id of ids) if (id > 0) reportDisconnected(simulation, id, 0);
			await simulation.advance(30);
			links.isolate(1);
			expectThat(machines[1]!.core?.view === 1, 'no campaign');
			await chat(simulation, 15 * unitsPerSecond);
			expectThat(machines[0]!.core?.view === 0, 'view 0 was left without a reason');
			links.restoreAll();
			await chat(simulation, 2 * unitsPerSecond);
			await expectSameLogsWhenQuiet(simulation);
			expectView(simulation, 1);
		}),
		directedRun('a lagging follower receives a reply', n, {at: [0, n - 1], views: 0}, async simulation => {
			const {clients, ids, links} = simulation;
			links.cut(ids, [n - 1]);
			clients[0]!.submit('lunch?', {room: '#ops'});
			await simulation.advance(unitsPerSecond);
			clients[1]!.submit('yes', {reference: {kind: 'reply', position: 1}});
			await simulation.advance(unitsPerSecond);
			links.restoreAll();
			await expectSameLogsWhenQuiet(simulation);
			expectThat(clients[1]!.answeredCount === 1, 'the reply was not accepted');
		}),
	];
}

function pendingWork(n: number): DirectedRun[] {
	const f = (n - 1) / 2;
	const withLastingHole = {skip: [4], options: {holeTimeoutTicks: Number.POSITIVE_INFINITY}, at: [0, 1]};
	const manyClients = Array.from({length: 20}, (_, index) => index % f);
	const overloaded = {at: manyClients, options: {queueRequests: 8}, views: 1};
	return [
		directedRun('a hole persists until the leader crashes', n, withLastingHole, async simulation => {
			await chat(simulation, 20 * unitsPerSecond);
			expectView(simulation, 0);
			simulation.crash(0);
			await simulation.advance(2 * unitsPerSecond);
			// Let the most recent decisions reach every replica.
			for (const client of simulation.clients) client.stopChatting();
			await simulation.advance(unitsPerSecond);
			expectSameLogs(simulation, simulation.ids.slice(1));
			expectThat(simulation.clients[1]!.answeredCount >= 3, 'the hole was not filled');
		}),
		directedRun(
			'a follower lags while the leader receives nothing',
			n,
			{at: [0], views: 0},
			async simulation => {
				const {links, ids} = simulation;
				links.cut(ids, [n - 1]);
				await chat(simulation, 5 * unitsPerSecond);
				for (const client of simulation.clients) client.stopChatting();
				await simulation.advance(2 * unitsPerSecond);
				links.restoreAll();
				links.cut(ids, [0]);
				await simulation.advance(10 * unitsPerSecond);
				expectSameLogs(simulation, ids);
			},
		),
		directedRun(
			'followers lack a decision known only to a leader that receives nothing',
			n,
			{at: [0], views: 1},
			async simulation => {
				// The followers do not receive each other's votes, so they vote but never learn the decision.
				const {links, ids, machines} = simulation;
				const others = ids.slice(1);
				for (const id of others) links.cut([id], others);
				links.cut([0], [n - 1]);
				simulation.clients[0]!.submit();
				await simulation.advance(25);
				links.restoreAll();
				links.cut(ids, [0]);
				expectThat(machines[0]!.currentRun!.state.position === 1, 'the leader has not applied the message');
				await simulation.advance(10 * unitsPerSecond);
				expectThat(
					machines[1]!.currentRun!.state.position === 1,
					'the followers have not applied the message',
				);
				expectSameLogs(simulation, others);
			},
		),
		directedRun('no majority, many clients', n, overloaded, async simulation => {
			const {links, ids} = simulation;
			for (const id of ids.slice(f)) if (id > 0) links.isolate(id);
			await chat(simulation, 20 * unitsPerSecond);
			expectThat(simulation.rejectedCount > 0, 'no request was rejected');
			links.restoreAll();
			await simulation.advance(10 * unitsPerSecond);
			expectThat(!simulation.clients.some(({answeredCount}) => answeredCount < 5), 'no recovery');
		}),
	];
}

/** A run in which a majority has to do without the only replica that has stored the end of an epoch. */
function interruptedEpochChange(): DirectedRun {
	const bounds = {at: [2], faults: {writeDelay: [5, 6]}} as const;
	return directedRun(
		'a follower crashes as a fetched log takes it into a new epoch',
		3,
		bounds,
		async simulation => {
			const {clients, links, machines} = simulation;
			const [leader, follower] = [machines[0]!, machines[1]!];
			const hideDecisionsFrom = (...ids: ReplicaId[]) => {
				links.effectOf = ([type], _from, to) =>
					ids.includes(to) && ['accepted', 'logEntries', 'compacted'].includes(type) ? 'lost' : undefined;
			};
			hideDecisionsFrom(1, 2);
			endEpoch(leader, leader);
			await simulation.until(() => leader.core!.voters.epoch === 1);
			links.isolate(2);
			leader.currentRun!.handle(replica => replica.requestCheckpoint());
			await simulation.advance(unitsPerSecond);
			hideDecisionsFrom(2);
			await simulation.until(() => follower.core!.voters.epoch === 1);
			for (const machine of [leader, follower]) machine.crash();
			links.heal();
			follower.start();
			clients[0]!.submit();
			await simulation.advance(5 * unitsPerSecond);
			expectThat(answerCount(simulation) === 1, 'the remaining majority does not answer');
		},
	);
}

/** A run in which the source of a fetch dies for good, after it has sent bytes that the other peer lacks. */
function fetchAheadOfSurvivor(): DirectedRun {
	const name = 'a follower has fetched more of the log than its surviving peer has';
	return directedRun(name, 3, {at: [0, 2]}, async simulation => {
		const {clients, links, machines, transfers} = simulation;
		const [source, laggard, survivor] = [machines[0]!, machines[1]!, machines[2]!];
		const [early, late] = [clients[0]!, clients[1]!];
		laggard.crash();
		endEpoch(source, source);
		early.submit('missed', {room: '#ops'});
		await simulation.until(() => !early.isWaiting);
		for (const {currentRun} of [source, survivor]) currentRun!.handle(replica => replica.requestCheckpoint());
		await simulation.advance(unitsPerSecond);

		// The survivor votes for a long message, and crashes before it has stored the decision.
		early.submit('x'.repeat(3000), {room: '#ops'});
		await simulation.until(() => source.currentRun!.state.position === 2);
		survivor.crash();
		const hasPart = () => transfers.underWay.has(laggard.id);
		links.effectOf = ([type]) => (hasPart() && type === 'logBytesRequest' ? 'lost' : undefined);
		laggard.start();
		await simulation.until(hasPart);
		source.crash();
		links.heal();
		survivor.start();
		late.submit('anybody?', {room: '#ops'});
		await simulation.advance(5 * unitsPerSecond);
		expectThat(late.answeredCount === 1, 'the remaining majority does not answer');
	});
}

/** A run in which a session expires while a replica that cannot send holds its request. */
function obsoleteRequest(): DirectedRun {
	const bounds = {at: [2], options: {sessions: 1}};
	return directedRun('a request becomes obsolete without being decided', 3, bounds, async simulation => {
		simulation.links.cut([2], simulation.ids);
		simulation.clients[0]!.submit();
		await simulation.until(() => simulation.machines[2]!.core!.requests.size > 0);
		new SimulatedClient(simulation, 'next', [0]).openSession();
		await simulation.until(() => obsoleteRequestOf(simulation, 2) !== undefined);
		await requireObsoleteDropped(simulation, simulation.ids);
	});
}

/**
 * Runs in which one link is broken in one or both directions. All clients must be served in a stable view.
 */
function brokenLinks(n: number): DirectedRun[] {
	const pairs: [ReplicaId, ReplicaId][] = [
		[0, 1],
		[1, 2],
		[0, 2],
	];
	const served = {at: allIds(n), views: 1, wait: 60};
	return pairs.flatMap(([a, b]) => [
		directedRun(`no link ${a}-${b}`, n, served, async simulation => {
			simulation.links.disconnect(a, b);
			await chat(simulation, 20 * unitsPerSecond);
			expectView(simulation, 0);
		}),
		...[[a, b] as const, [b, a] as const].map(([from, to]) =>
			directedRun(`no link ${from}>${to}`, n, served, async simulation => {
				simulation.links.cut([from], [to]);
				await chat(simulation, 20 * unitsPerSecond);
			}),
		),
		directedRun(`no link ${a}-${b}, one client at ${b}`, n, {...served, at: [b]}, async simulation => {
			simulation.links.disconnect(a, b);
			await simulation.advance(20 * unitsPerSecond);
			await chat(simulation, 10 * unitsPerSecond, 3 * unitsPerSecond);
		}),
		directedRun(`link ${a}-${b} flaps`, n, {at: allIds(n), views: 8, wait: 60}, async simulation => {
			for (let round = 0; round < 15; round++) {
				simulation.links.disconnect(a, b);
				await chat(simulation, 0.3 * unitsPerSecond);
				simulation.links.restoreAll();
				await chat(simulation, 0.7 * unitsPerSecond);
			}
		}),
	]);
}

/** Partially connected networks (Ng et al., Omni-Paxos, section 2 and figure 1). */
function partiallyConnected(): DirectedRun[] {
	type Links = readonly (readonly [ReplicaId, ReplicaId])[];
	const five = allIds(5);
	const linked = (name: string, n: number, bounds: Bounds, links: Links) =>
		directedRun(name, n, bounds, async simulation => {
			simulation.links.connectOnly(...links);
			await chat(simulation, 40 * unitsPerSecond);
		});
	const star = (hub: ReplicaId, ids: readonly ReplicaId[]): Links => ids.map(id => [hub, id]);
	const chain = (ids: readonly ReplicaId[]): Links => ids.slice(1).map((id, index) => [ids[index]!, id]);
	const chained = (order: string, bounds: Bounds) => {
		const ids = order.split('-').map(Number);
		return linked(`chained: ${order}`, ids.length, {at: ids, ...bounds}, chain(ids));
	};
	return [
		...[0, 1, 2, 4].map(hub => {
			const bounds = {at: five, views: 4, wait: 120, isVariation: hub !== 4};
			return linked(`quorum loss: every replica reaches only ${hub}`, 5, bounds, star(hub, five));
		}),
		...[1, 2, 4].map(hub => {
			const at = five.filter(id => id !== hub && id > 0);
			const name = `constrained election: 0 is unreachable, and the others reach only ${hub}, which is behind`;
			return directedRun(name, 5, {at, views: 4, wait: 120, isVariation: hub !== 4}, async simulation => {
				simulation.links.isolate(hub);
				await chat(simulation, 5 * unitsPerSecond);
				simulation.links.connectOnly(...star(hub, at));
				await chat(simulation, 40 * unitsPerSecond);
			});
		}),
		...['0-1-2-3-4', '2-1-0-3-4', '4-3-2-1-0', '1-2-0-4-3', '3-0-4-1-2'].map((order, index) =>
			chained(order, {views: 3, wait: 150, isVariation: index > 0}),
		),
		...['0-1-2', '1-0-2', '0-2-1'].map(order => chained(order, {views: 1, wait: 60})),
		linked('ring', 5, {at: five, views: 3, wait: 150}, chain([0, 1, 2, 3, 4, 0])),
		directedRun('one-way ring with a hub', 5, {at: five, views: 3, wait: 150}, async simulation => {
			simulation.links.connectOnly(...star(2, five));
			for (const [from, to] of chain([0, 1, 3, 4, 0])) simulation.links.restore([from], [to]);
			await chat(simulation, 40 * unitsPerSecond);
		}),
	];
}

/** A follower restarts until its journal needs a checkpoint, which must wait until a peer has seen it. */
function fragmentedJournal(): DirectedRun {
	const bounds = {at: [0], views: 0, faults: {checkpointBytes: Number.POSITIVE_INFINITY}};
	return directedRun('a hundred restarts in a quiet chat', 3, bounds, async simulation => {
		const {clients, links, machines, random} = simulation;
		const machine = machines[2]!;
		const segmentCount = async () => (await machine.disk.list(machine.paths.journal)).length;
		const restart = () => {
			machine.crash({isPowerCut: random.chance(0.5)});
			machine.start();
		};
		for (let round = 0; round < 150 && (await segmentCount()) <= 100; round++) {
			restart();
			clients[0]!.chat(1, 0);
			await simulation.advance(0.3 * unitsPerSecond);
		}

		links.cut([0, 1], [2]);
		restart();
		await simulation.advance(unitsPerSecond);
		expectThat((await segmentCount()) > 100, 'a checkpoint was taken before any peer had seen the journal');
		links.restore([0, 1], [2]);
		await chat(simulation, 3 * unitsPerSecond);
		expectThat((await segmentCount()) < 10, 'no checkpoint has replaced the segments');
		restart();
		await expectSameLogsWhenQuiet(simulation);
	});
}

/** Executes a directed run. Resolves with the reason for its failure, or with undefined if it passes. */
export async function runDirected(
	{n, at = [], options = {}, faults = {}, skip = [], wait, views, run}: DirectedRun,
	seed: number,
): Promise<string | undefined> {
	const simulation = new Simulation(seed, n, {...noFaults, ...faults}, options).start(skip);
	const clients = at.map((id, index) => new SimulatedClient(simulation, `cliënt${index}`, [id]));
	try {
		await simulation.advance(100);
		if (!faults.writeDelay && simulation.leader !== 0)
			return `the run starts in view ${simulation.highestView}`;
		for (const client of clients) client.openSession();
		await simulation.advance(500);
		await run(simulation);
	} catch (error) {
		return (error as Error).message;
	}

	const slowest = Math.max(0, ...clients.map(client => client.longestWait)) / unitsPerTick;
	if (wait !== undefined && slowest > wait) return `a client waited ${slowest} ticks`;
	if (views !== undefined && simulation.highestView > views) return `view ${simulation.highestView}`;
	return undefined;
}

/** Set `RUN_SEEDS=10` to try more seeds, for example after a change to the core. */
export const seeds = Array.from({length: Number(process.env.RUN_SEEDS ?? 1)}, (_, index) => index + 1);

/** Executes a directed run with each of `seeds`, and resolves with its failures. */
export async function failuresOf(run: DirectedRun): Promise<string[]> {
	const failures: string[] = [];
	for (const seed of seeds) {
		const failure = await runDirected(run, seed);
		if (failure !== undefined) failures.push(`seed ${seed}: ${failure}`);
	}

	return failures;
}
