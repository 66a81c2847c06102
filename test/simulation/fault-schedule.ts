import type {ReplicaMachine} from './replica-machine.ts';
import type {Simulation} from './simulation.ts';

/** Runs something after a delay, unless the fault phase has ended by then. */
export function scheduleFault(simulation: Simulation, delay: number, run: () => void): undefined {
	const {faults} = simulation;
	simulation.eventQueue.schedule(delay, () => {
		if (simulation.faults === faults) run();
	});
}

export function startLater(simulation: Simulation, machine: ReplicaMachine, latest = 600): undefined {
	return scheduleFault(simulation, simulation.random.between(20, latest), () => machine.start());
}

/** Deletes the storage of a replica. A start fails until the storage is replaced, which usually follows. */
export function loseStorage(simulation: Simulation, machine: ReplicaMachine): undefined {
	machine.loseStorage();
	startLater(simulation, machine);
	if (simulation.random.chance(0.8))
		scheduleFault(simulation, simulation.random.between(100, 1500), () =>
			replaceStorage(simulation, machine),
		);
}

/** What an administrator does with `replace`. */
export function replaceStorage({candidates}: Simulation, machine: ReplicaMachine): void {
	machine.replaceStorage();
	candidates.add(machine.id);
}

/** Whether the storage of a voter is not in use, or lacks something that it knew. */
export const isAnyStorageLost = ({checker, machines}: Simulation): boolean =>
	checker.openConfigurations.some(({voters}) =>
		voters.some(({id, storageId}) => !machines[id]!.hasStorage(storageId)),
	);

/**
 * Only a minority may lose its storage at a time, in each epoch that may still decide something. None may while an older
 * copy is in use and not refused yet: new storage has no records of peers, and would accept the copy.
 */
export const canLoseStorage = ({checker, machines}: Simulation, machine: ReplicaMachine): boolean =>
	!machines.some(each => each !== machine && each.isOlderCopy) &&
	checker.openConfigurations.every(({voters}) => {
		const lost = voters.filter(
			({id, storageId}) => id === machine.id || !machines[id]!.hasStorage(storageId),
		);
		return 2 * lost.length < voters.length;
	});
