import type {ReplicaMachine} from '../replica-machine.ts';
import type {Simulation} from '../simulation.ts';

/** Schedules `run` after a delay, unless the fault phase has ended by then. */
export function scheduleFault(simulation: Simulation, delay: number, run: () => void): undefined {
	const {faults} = simulation;
	simulation.eventQueue.schedule(delay, () => {
		if (simulation.faults === faults) run();
	});
}

export function startLater(simulation: Simulation, machine: ReplicaMachine, latest = 600): undefined {
	return scheduleFault(simulation, simulation.random.between(20, latest), () => machine.start());
}

/** Deletes the storage of a replica, which then cannot start. In most cases a replacement is scheduled. */
export function loseStorage(simulation: Simulation, machine: ReplicaMachine): undefined {
	machine.loseStorage();
	startLater(simulation, machine);
	if (simulation.random.chance(0.8))
		scheduleFault(simulation, simulation.random.between(100, 1500), () =>
			replaceStorage(simulation, machine),
		);
}

/** Gives a machine new storage and requests a vote for it, like `paxos-chat replace`. */
export function replaceStorage({candidates}: Simulation, machine: ReplicaMachine): void {
	machine.replaceStorage();
	candidates.add(machine.id);
}

/** Returns true if any voter's storage is missing, unusable or rolled back to an older copy. */
export const isAnyStorageLost = ({checker, machines}: Simulation): boolean =>
	checker.openConfigurations.some(({voters}) =>
		voters.some(({id, storageId}) => !machines[id]!.hasStorage(storageId)),
	);

/**
 * Returns true if this machine may lose its storage. At most a minority of the voters of any open epoch may
 * be without storage. No storage may be lost while an undetected older copy is in use, because new storage
 * has no record of its peers and would accept that copy.
 */
export const canLoseStorage = ({checker, machines}: Simulation, machine: ReplicaMachine): boolean =>
	!machines.some(each => each !== machine && each.isOlderCopy) &&
	checker.openConfigurations.every(({voters}) => {
		const lost = voters.filter(
			({id, storageId}) => id === machine.id || !machines[id]!.hasStorage(storageId),
		);
		return 2 * lost.length < voters.length;
	});
