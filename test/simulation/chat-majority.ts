import type {ReplicaId} from '../../source/consensus/index.ts';
import {type BareMajorityMoment, beginTransfer, withBareMajority} from './bare-majority.ts';
import {heal} from './faults/fault-injector.ts';
import {endEpoch} from './faults/void-decisions.ts';
import type {Simulation} from './simulation.ts';

/** How the clients of a run use the chat. */
type Workload = {
	/** Submits a message, with this padding in its text. */
	write(padding: string): void;
	/** Rejects unless these replicas decide and answer new requests. */
	requireService(ids: readonly ReplicaId[]): Promise<void>;
};

/** Returns true if these replicas form a majority in every epoch that may still decide a slot. */
export function canDecide({checker, machines}: Simulation, ids: readonly ReplicaId[]): boolean {
	return checker.openConfigurations.every(({voters}) => {
		const present = voters.filter(
			({id, storageId}) => ids.includes(id) && machines[id]!.hasStorage(storageId),
		);
		return 2 * present.length > voters.length;
	});
}

/**
 * Ends the faults of a chat, and requires service from a bare majority. The caller must heal the other
 * replicas.
 */
export async function requireBareMajority(
	simulation: Simulation,
	moment: BareMajorityMoment,
	workload: Workload,
): Promise<void> {
	const {checker, cluster, machines} = simulation;
	const isUsable = (id: ReplicaId) => machines[id]!.hasStorage(machines[id]!.storageId);
	// A chat with fewer than 2f voters is still starting, and needs enough running replicas to reach that
	// number.
	const reachesEnoughVoters = (ids: readonly ReplicaId[]) =>
		checker.openConfigurations.every(
			({voters}) => new Set([...ids, ...voters.map(({id}) => id)]).size >= 2 * cluster.f,
		);
	const suffices = (ids: readonly ReplicaId[]) => canDecide(simulation, ids) && reachesEnoughVoters(ids);
	if (moment === 'never' || !suffices(simulation.ids.filter(isUsable))) return;
	heal(simulation, simulation.ids);
	await simulation.settle();
	if (moment === 'during a transfer' && machines.length > 1) await fallBehindAndFetch(simulation, workload);
	await withBareMajority(simulation, {machines, isUsable, suffices}, workload.requireService);
}

/** Lets a replica miss some messages, usually a change of epoch, and a checkpoint, and then fetch the log. */
async function fallBehindAndFetch(simulation: Simulation, {write}: Workload): Promise<void> {
	const {checker, machines, random} = simulation;
	const writeSome = async () => {
		for (let count = random.between(1, 2); count > 0; count--) {
			const {length} = checker.messageTexts;
			write('x'.repeat(random.pick([10, 1000, 3000])));
			await simulation.reaches(() => checker.messageTexts.length > length);
		}
	};
	const laggard = random.pick(machines);
	simulation.crash(laggard.id);
	await writeSome();
	const {leader} = simulation;
	if (leader !== undefined && random.chance(0.8)) endEpoch(machines[leader]!, machines[leader]!);
	await writeSome();
	for (const {currentRun} of machines) currentRun?.handle(replica => replica.requestCheckpoint());
	await simulation.advance(100);
	await writeSome();
	await beginTransfer(simulation, machines, laggard);
}
