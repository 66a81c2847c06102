import type {SimulatedMachine} from './simulated-machine.ts';
import type {World} from './world.ts';

/**
 * When a run stops all but a bare majority: in the state that its faults leave, or during a state transfer.
 */
export const bareMajorityMoments = ['never', 'after the faults', 'during a transfer'] as const;
export type BareMajorityMoment = (typeof bareMajorityMoments)[number];

type Machine = SimulatedMachine & {start(): void};

/** The interface through which `withBareMajority` controls an application's cluster. */
type Cluster = {
	readonly machines: readonly Machine[];
	/** Whether a machine is in service, and has not lost its storage. */
	isUsable(id: number): boolean;
	/** Whether "Liveness" in docs/protocol.md promises progress while only these machines run. */
	suffices(ids: readonly number[]): boolean;
};

/** How often the running machines are compared with the voters, in time units. */
const reviewUnits = 20;

/**
 * Crashes machines until none of the others can be spared, and keeps them down during `requireProgress`,
 * which gets the ids of the survivors. A machine is started again only if newly proposed voters need it.
 */
export async function withBareMajority(
	world: World,
	cluster: Cluster,
	requireProgress: (ids: readonly number[]) => Promise<void>,
): Promise<void> {
	const {eventQueue, random, trace} = world;
	const transfers = [...world.transfers.underWay.values()];
	// Machines are spared in the order of their rank: usually the sources of transfers first, and the receivers
	// last.
	const ranks = world.ids.map(() => random.next());
	for (const {source, receiver} of transfers.filter(() => random.chance(0.8))) {
		ranks[source] = -1;
		ranks[receiver] = 1;
	}

	const order = world.ids.toSorted((one, other) => ranks[one]! - ranks[other]!);
	let running = smallestMajority(cluster, order, []);
	for (const machine of cluster.machines)
		if (!running.includes(machine.id) || random.chance(0.2)) crashAtRandom(world, machine);
	trace.add('replica', () => `only a bare majority runs: ${running.join(' ')}`);

	let hasEnded = false;
	const review = () => {
		if (hasEnded) return;
		running = smallestMajority(cluster, order, running);
		for (const id of running) cluster.machines[id]!.start();
		eventQueue.schedule(reviewUnits, review);
	};
	review();
	await world.settle();
	await requireProgress(running);
	hasEnded = true;

	if (order.some(id => cluster.isUsable(id) && !running.includes(id))) world.cover('a bare majority served');
	for (const {kind, source, receiver, crossesEpoch, hasLastPart} of transfers)
		if (crossesEpoch && !hasLastPart && running.includes(receiver) && !running.includes(source))
			world.cover(`a bare majority finished an interrupted ${kind} transfer across an epoch`);
}

/**
 * Starts a machine that has fallen behind, and returns at a random point of its state transfer, if it needs
 * one. Some of its peers crash first, so that they may lack their last decisions.
 */
export async function beginTransfer(
	world: World,
	machines: readonly Machine[],
	laggard: Machine,
): Promise<void> {
	const {random, transfers} = world;
	const peers = machines.filter(({process}) => process);
	const survivor = random.pick(peers);
	for (const peer of peers) if (peer !== survivor && random.chance(0.5)) crashAtRandom(world, peer);
	transfers.underWay.delete(laggard.id);
	laggard.start();
	await world.reaches(() => transfers.underWay.has(laggard.id));
	await world.advance(random.below(random.pick([1, 10, 40])));
}

function crashAtRandom({random}: World, machine: Machine): void {
	if (machine.process) machine.crash({isNoticed: random.chance(0.5), isPowerCut: random.chance(0.5)});
}

/** Returns the usable machines, without those that can be spared in this order. The `kept` ones never are. */
function smallestMajority(cluster: Cluster, order: readonly number[], kept: readonly number[]): number[] {
	let ids = order.filter(id => cluster.isUsable(id));
	for (const id of order) {
		const others = ids.filter(other => other !== id);
		if (!kept.includes(id) && cluster.suffices(others)) ids = others;
	}

	return ids;
}
