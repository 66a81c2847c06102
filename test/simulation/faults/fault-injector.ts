import type {ReplicaId} from '../../../source/consensus/index.ts';
import {majorityOf, type Voter} from '../../../source/consensus/index.ts';
import type {ReplicaMachine} from '../replica-machine.ts';
import type {Simulation} from '../simulation.ts';
import {diskFaultActions} from './disk-faults.ts';
import {startElectionStorm} from './election-storm.ts';
import {noFaults, type SuddenFault} from './fault-kinds.ts';
import {canLoseStorage, loseStorage, replaceStorage, scheduleFault, startLater} from './fault-schedule.ts';

const dayMs = 86_400_000;

/**
 * Injects the sudden faults of a simulation. It draws the number of events until the next fault instead of
 * drawing at every event; the distribution is the same.
 */
export class FaultInjector {
	readonly #simulation: Simulation;
	/** Each fault with its cumulative probability. */
	readonly #cumulativeChances: (readonly [SuddenFault, number])[] = [];
	/** Probability of any fault, per event. */
	#totalChance = 0;
	#eventsUntilFault: number;

	constructor(simulation: Simulation) {
		this.#simulation = simulation;
		const {suddenFaults, drift, writeDelay} = simulation.faults;
		// These faults are continuous, so record their coverage up front.
		if (drift > 0) simulation.cover('fault: drift');
		if (writeDelay[1] > noFaults.writeDelay[1]) simulation.cover('fault: slow writes');
		for (const [fault, chance] of Object.entries(suddenFaults)) {
			this.#totalChance += chance;
			this.#cumulativeChances.push([fault as SuddenFault, this.#totalChance]);
		}

		this.#eventsUntilFault = this.#drawEventsUntilFault();
	}

	/** Returns whether a fault occurred. */
	onEvent(): boolean {
		if (--this.#eventsUntilFault > 0) return false;
		this.#eventsUntilFault = this.#drawEventsUntilFault();
		const {random, machines} = this.#simulation;
		const draw = random.next() * this.#totalChance;
		const [fault] = this.#cumulativeChances.find(([, bound]) => draw < bound)!;
		if (faultActions[fault](this.#simulation, random.pick(machines)) === false) return false;
		this.#simulation.eventCount++;
		this.#simulation.cover(`fault: ${fault}`);
		this.#simulation.coverageTracker.onFault(fault);
		return true;
	}

	#drawEventsUntilFault(): number {
		if (this.#totalChance === 0) return Number.POSITIVE_INFINITY;
		return 1 + Math.floor(Math.log(1 - this.#simulation.random.next()) / Math.log(1 - this.#totalChance));
	}
}

/**
 * The action that injects each fault, usually on one machine. An action returns false if it does not apply.
 */
const faultActions: Readonly<
	Record<SuddenFault, (simulation: Simulation, machine: ReplicaMachine) => boolean | undefined>
> = {
	crash(simulation, machine) {
		if (!machine.currentRun) return false;
		machine.crash({isNoticed: simulation.random.chance(0.5), isPowerCut: simulation.random.chance(0.5)});
		return startLater(simulation, machine, 1500);
	},

	'crash during a write'(simulation, machine) {
		if (!machine.isWriting) return false;
		simulation.crash(machine.id);
		return startLater(simulation, machine);
	},

	'crash during compaction'(simulation) {
		const moments = simulation.machines.filter(({currentRun}) => currentRun?.checkpointPhase !== undefined);
		if (moments.length === 0) return false;
		const machine = simulation.random.pick(moments);
		machine.crash({isPowerCut: simulation.random.chance(0.5)});
		return startLater(simulation, machine);
	},

	blackout(simulation) {
		const {machines, random} = simulation;
		simulation.cover('all replicas crashed at once');
		for (const {id} of machines) simulation.crash(id, {isNoticed: false, isPowerCut: true});
		for (const each of machines) scheduleFault(simulation, random.below(100), () => each.start());
		return undefined;
	},

	'sync error'(simulation, machine) {
		if (!machine.currentRun) return false;
		machine.failDisk({syncsUntilError: simulation.random.below(3)}, () => {
			simulation.cover('a sync failed, and the replica stopped');
			startLater(simulation, machine);
		});
		return undefined;
	},

	'full disk'(simulation, machine) {
		if (!machine.currentRun) return false;
		machine.failDisk({freeBytes: simulation.random.below(500)}, () => {
			simulation.cover('the disk was full, and the replica stopped');
			machine.isDiskFull = true;
			// The first start fails, because the disk is still full.
			startLater(simulation, machine);
			scheduleFault(simulation, simulation.random.between(500, 1500), () => {
				machine.isDiskFull = false;
				machine.start();
			});
		});
		return undefined;
	},

	'stalled disk'(_simulation, machine) {
		if (machine.isDiskStalled) machine.resumeDisk();
		else machine.stallDisk();
		return undefined;
	},

	'slow disk'(simulation, machine) {
		machine.writeSlowdown = 30;
		return scheduleFault(simulation, simulation.random.between(200, 1500), () => {
			machine.writeSlowdown = 1;
		});
	},

	'lost directory'(simulation, machine) {
		if (machine.isStorageUnusable || !canLoseStorage(simulation, machine)) return false;
		simulation.crash(machine.id);
		return loseStorage(simulation, machine);
	},

	...diskFaultActions,

	'old directory': (simulation, machine) => swapStorage(simulation, machine),

	'lost promise'(simulation) {
		const {machines, links, random, highestView} = simulation;
		const before = machines.find(({core}) => core?.proposer.phase === 'leading' && core.view < highestView);
		const candidate = machines.find(({core}) => core?.view === highestView && core.proposer.phase !== 'idle');
		const promised = machines.filter(each => each !== candidate && each.core?.view === highestView);
		if (!before || !candidate || promised.length === 0) return false;
		const machine = random.pick(promised);
		if (machine.isStorageUnusable || !canLoseStorage(simulation, machine)) return false;
		simulation.crash(machine.id);
		machine.loseStorage();
		scheduleFault(simulation, random.between(1, 50), () => replaceStorage(simulation, machine));
		// The new storage can send to every replica, but receives only delayed messages from the previous leader.
		const others = simulation.ids.filter(id => id !== machine.id && id !== before.id);
		links.cut(others, [machine.id]);
		const link = `${before.id}>${machine.id}`;
		links.slowdowns.set(link, 30);
		return scheduleFault(simulation, random.between(100, 400), () => {
			links.restore(others, [machine.id]);
			links.slowdowns.delete(link);
		});
	},

	'voter change'(simulation) {
		const {leader, machines, random} = simulation;
		const run = leader === undefined ? undefined : machines[leader]!.currentRun;
		if (!run) return false;
		const {options, learner, voters} = run.core;
		const ready: Voter[] = [{id: options.id, storageId: options.storageId}];
		for (const [id, {storageId, deliveredSlot}] of run.replica.voters.livePeers)
			if (deliveredSlot >= learner.deliveredSlot - options.windowSlots) ready.push({id, storageId});
		while (ready.length > 1 && random.chance(0.4)) ready.splice(random.below(ready.length), 1);
		if (random.chance(0.5)) ready.reverse();
		run.handle(replica => replica.changeVoters({epoch: voters.epoch + 1, voters: ready}));
		return undefined;
	},

	'early storage restore'(simulation) {
		const missed = undecidedReplacement(simulation);
		if (!missed || swapStorage(simulation, missed.subject, 100) === false) return false;
		scheduleFault(simulation, simulation.random.between(50, 600), () =>
			swapStorage(simulation, missed.subject, 100),
		);
		return undefined;
	},

	'missed replacement'(simulation) {
		const missed = undecidedReplacement(simulation);
		if (!missed) return false;
		const {links, random, ids} = simulation;
		const {voter, subject} = missed;
		links.isolate(voter);
		return scheduleFault(simulation, random.between(50, 600), () => {
			swapStorage(simulation, subject, 100);
			// With more than three replicas, `voter` and `subject` alone are not a majority, so add others.
			const others = ids.filter(id => id !== voter && id !== subject.id);
			const missing = Math.max(0, majorityOf(simulation.replicas) - 2);
			while (others.length > missing) others.splice(random.below(others.length), 1);
			const group = [voter, subject.id, ...others];
			links.connectOnly(...group.flatMap(one => group.map(other => [one, other] as const)));
			restoreLinksLater(simulation);
		});
	},

	pause(simulation, machine) {
		machine.pause();
		return scheduleFault(simulation, simulation.random.between(20, 800), () => machine.unpause());
	},

	'clock jump'({random}, machine) {
		machine.clockSkewMs += random.between(-dayMs, dayMs);
		return undefined;
	},

	'false disconnect'({random, ids}, machine) {
		const peer = random.pick(ids);
		if (peer === machine.id) return false;
		machine.currentRun?.handle(({faults}) => faults.disconnected(peer));
		return undefined;
	},

	'election storm': startElectionStorm,

	reset(_simulation, machine) {
		machine.resetConnections();
		return undefined;
	},

	cut({random, links, ids}, {id}) {
		for (const peer of ids) if (random.chance(0.5)) links.disconnect(id, peer);
		return undefined;
	},

	'one-way cut'({random, links, ids}, {id}) {
		for (const peer of ids) {
			const isBoth = random.chance(0.5);
			const isOut = random.chance(0.5);
			if (isBoth || isOut) links.cut([id], [peer]);
			if (isBoth || !isOut) links.cut([peer], [id]);
		}

		return undefined;
	},

	reconnect({links}) {
		links.restoreAll();
		return undefined;
	},

	flap(simulation, {id}) {
		const {random, links, ids} = simulation;
		const peer = random.pick(ids);
		let rounds = random.between(3, 12);
		const turn = () => {
			links.disconnect(id, peer);
			scheduleFault(simulation, 30, () => {
				links.connect(id, peer);
				if (rounds-- > 0) scheduleFault(simulation, 70, turn);
			});
		};
		turn();
		return undefined;
	},

	'slow link'(simulation, {id}) {
		const {random, links, ids} = simulation;
		const peer = random.pick(ids);
		const both = [`${id}>${peer}`, `${peer}>${id}`].filter(() => random.chance(0.7));
		for (const link of both) links.slowdowns.set(link, 30);
		return scheduleFault(simulation, random.between(200, 1500), () => {
			for (const link of both) links.slowdowns.delete(link);
		});
	},

	'narrow link'(simulation, {id}) {
		const {random, links} = simulation;
		links.narrowAtRandom(id, 50);
		return scheduleFault(simulation, random.between(200, 1500), () => links.bandwidths.clear());
	},

	'inbound cut'(simulation, {id}) {
		const {links, ids, random} = simulation;
		links.cut(ids, [id]);
		return scheduleFault(simulation, random.between(100, 1000), () => links.restore(ids, [id]));
	},

	'outbound cut'(simulation, {id}) {
		const {links, ids, random} = simulation;
		links.cut([id], ids);
		return scheduleFault(simulation, random.between(100, 1000), () => links.restore([id], ids));
	},

	'quorum loss'(simulation, {id}) {
		simulation.links.connectOnly(...simulation.ids.map(peer => [id, peer] as const));
		return restoreLinksLater(simulation);
	},

	'constrained election'(simulation, {id}) {
		const {links, ids, leader, random} = simulation;
		if (leader === undefined || leader === id) return false;
		links.isolate(id);
		return scheduleFault(simulation, random.between(50, 300), () => {
			const others = ids.filter(peer => peer !== leader);
			links.connectOnly(...others.map(peer => [id, peer] as const));
			restoreLinksLater(simulation);
		});
	},

	chained(simulation) {
		const order = [...simulation.ids]
			.map(id => ({id, at: simulation.random.next()}))
			.sort((a, b) => a.at - b.at)
			.map(({id}) => id);
		simulation.links.connectOnly(...order.slice(1).map((id, index) => [order[index]!, id] as const));
		return restoreLinksLater(simulation);
	},

	'interrupted transfer'(simulation) {
		const {machines, links, random} = simulation;
		const fetching = machines.find(({currentRun}) => currentRun?.fetchingFrom !== undefined);
		if (!fetching) return false;
		const [from, to] = [[fetching.currentRun!.fetchingFrom!], [fetching.id]];
		links.cut(from, to);
		return scheduleFault(simulation, random.between(50, 1000), () => links.restore(from, to));
	},

	'compaction during an election'({machines}, {currentRun}) {
		const isCampaign = machines.some(({core}) => core?.proposer.phase === 'preparing');
		if (!isCampaign || !currentRun) return false;
		currentRun.handle(replica => replica.requestCheckpoint());
		return undefined;
	},

	skip({random}, {currentRun}) {
		if (!currentRun) return false;
		const slot = currentRun.core.proposer.nextFreeSlot + random.below(3);
		currentRun.handle(replica => replica.skip(slot));
		return undefined;
	},

	'client disconnect'({random, clients}) {
		random.pick(clients).host.breakConnections();
		return undefined;
	},

	'client cut'(simulation, {id}) {
		const {clients, random} = simulation;
		const {host} = random.pick(clients);
		const kind = random.pick(['cut', 'unread', 'uplink', 'downlink'] as const);
		if (kind === 'cut') host.cut([id]);
		else if (kind === 'unread') host.stopReading();
		else host[kind].kilobitsPerSecond = random.pick([4, 16, 64]);
		return scheduleFault(simulation, random.between(20, 800), () => host.heal());
	},

	'client restart'({random, clients}) {
		random.pick(clients).restart();
		return undefined;
	},
};

function restoreLinksLater(simulation: Simulation): undefined {
	return scheduleFault(simulation, simulation.random.between(200, 1500), () => simulation.links.restoreAll());
}

/**
 * Swaps a machine's current storage with its previous one, and schedules a restart. Returns false if it
 * cannot.
 */
function swapStorage(simulation: Simulation, machine: ReplicaMachine, latest?: number): boolean | undefined {
	// The storage that is set aside counts as lost.
	if (!canLoseStorage(simulation, machine) || !machine.restoreStorage()) return false;
	return startLater(simulation, machine, latest);
}

/** Finds a replica that has voted to replace another replica's storage but has not learned the outcome. */
function undecidedReplacement({
	machines,
}: Simulation): {voter: ReplicaId; subject: ReplicaMachine} | undefined {
	for (const {id, core} of machines) {
		if (!core) continue;
		const {acceptor, learner, voters} = core;
		const present = voters.configuration.voters;
		for (let slot = learner.deliveredSlot + 1; slot <= acceptor.highestAcceptedSlot; slot++) {
			const next = acceptor.accepted.get(slot)?.value.next?.voters ?? [];
			const subject = next.find(
				one => one.id !== id && present.some(each => each.id === one.id && each.storageId !== one.storageId),
			);
			if (subject) return {voter: id, subject: machines[subject.id]!};
		}
	}

	return undefined;
}

/**
 * Ends all faults, then injects a permanent fault into each replica that is not in `healthy`. Returns the
 * descriptions of those faults.
 */
export function heal(simulation: Simulation, healthy: readonly ReplicaId[]): string[] {
	simulation.faults = {...noFaults, checkpointBytes: simulation.faults.checkpointBytes};
	simulation.links.heal();
	for (const machine of simulation.machines) {
		machine.repair();
		if (machine.core) machine.currentRun!.handle(replica => replica.heal());
	}

	return simulation.ids
		.filter(id => !healthy.includes(id))
		.map(id => {
			const [fault, apply] = simulation.random.pick(Object.entries(permanentFaults));
			simulation.cover(`fault: permanent ${fault}`);
			apply(simulation, simulation.machines[id]!);
			return `r${id} ${fault}${simulation.machines[id]!.isStorageUnusable ? ', without storage' : ''}`;
		});
}

/**
 * Permanent faults for the replicas outside the healed majority. Seeds pick by index, so the order matters.
 */
const permanentFaults: Readonly<Record<string, (simulation: Simulation, machine: ReplicaMachine) => void>> = {
	dead: (simulation, {id}) => simulation.crash(id),
	'inbound cut': ({links, ids}, {id}) => links.cut(ids, [id]),
	'outbound cut': ({links, ids}, {id}) => links.cut([id], ids),
	'partially partitioned'({random, links, ids}, {id}) {
		for (const other of ids) {
			if (random.chance(0.5)) links.cut([id], [other]);
			if (random.chance(0.5)) links.cut([other], [id]);
		}
	},
	stalled: (_simulation, machine) => machine.stallDisk(),
	'heartbeats only': ({links}, {id}) => links.heartbeatsOnly.add(id),
	flapping: (simulation, machine) =>
		alternate(
			simulation,
			() => simulation.crash(machine.id),
			() => machine.start(),
		),
	lossy: ({links}, {id}) => links.lossRates.set(id, 0.6),
	'intermittently isolated': (simulation, {id}) =>
		alternate(
			simulation,
			() => simulation.links.isolate(id),
			() => simulation.links.rejoin(id),
		),
	slow({links, ids}, machine) {
		machine.writeSlowdown = 30;
		for (const peer of ids)
			for (const link of [`${machine.id}>${peer}`, `${peer}>${machine.id}`]) links.slowdowns.set(link, 30);
	},
	pausing: (simulation, machine) =>
		alternate(
			simulation,
			() => machine.pause(),
			() => machine.unpause(),
		),
	healthy: () => {},
};

/** Toggles a fault on and off at a fixed, randomly chosen interval. */
function alternate({eventQueue, random}: Simulation, begin: () => void, end: () => void) {
	const pace = random.between(100, 500);
	let isActive = false;
	const next = () => {
		isActive = !isActive;
		if (isActive) begin();
		else end();
		eventQueue.schedule(pace, next);
	};
	eventQueue.schedule(pace, next);
}
