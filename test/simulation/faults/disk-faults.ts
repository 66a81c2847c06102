import type {ReplicaMachine} from '../replica-machine.ts';
import type {Simulation} from '../simulation.ts';
import {type Corruption, flippedBit, misdirectedWrite} from './disk-corruption.ts';
import {
	canLoseStorage,
	isAnyStorageLost,
	replaceStorage,
	scheduleFault,
	startLater,
} from './fault-schedule.ts';

type DiskFault = {
	readonly description: string;
	/** Probability per event in the fault profiles of `run.ts`. */
	readonly chances: {readonly crashes: number; readonly all: number};
	/** Injects the fault. Returns false if it does not apply in the current state. */
	readonly inject: (simulation: Simulation, machine: ReplicaMachine) => boolean | undefined;
};

/**
 * Faults that alter the files of a replica. The replica restarts from whatever is left, and the checker
 * detects lost votes.
 */
const diskFaults = {
	'power cut': {
		description: 'power fails during a write; any of its sectors survive, and the last may hold random bytes',
		chances: {crashes: 0.0006, all: 0.0004},
		inject(simulation) {
			const writing = simulation.machines.filter(({currentRun, isWriting}) => currentRun && isWriting);
			if (writing.length === 0) return false;
			const machine = simulation.random.pick(writing);
			machine.crash({isNoticed: simulation.random.chance(0.5), isPowerCut: true});
			return startLater(simulation, machine);
		},
	},

	'power cut amid deletions': {
		description:
			'power fails while deletions are being recorded, which is too brief for other faults to meet',
		chances: {crashes: 0.2, all: 0.2},
		inject(simulation) {
			const machine = simulation.machines.find(({paths, syncing}) => syncing.includes(paths.redactions));
			if (machine) cutPower(simulation, machine);
			return machine !== undefined;
		},
	},

	'short write': {
		description: 'the disk accepts only part of each write, and then power fails',
		chances: {crashes: 0.0003, all: 0.0002},
		inject(simulation, machine) {
			if (!machine.currentRun) return false;
			const {random} = simulation;
			machine.disk.planFaults({maxWriteBytes: random.between(20, 200), maxReadBytes: 100});
			return scheduleFault(simulation, random.between(10, 500), () => cutPower(simulation, machine));
		},
	},

	'failed sync masked by the cache': {
		description: 'a sync fails, the next start reads the data from the cache, and then power fails',
		chances: {crashes: 0.0003, all: 0.0002},
		inject(simulation, machine) {
			if (!machine.currentRun) return false;
			const {random} = simulation;
			machine.failDisk({syncsUntilError: 0}, () => {
				startLater(simulation, machine);
				// The power cut loses data that was only in the page cache. It may come before or after the restart.
				scheduleFault(simulation, random.between(1, 1500), () => {
					if (!machine.currentRun) simulation.cover('power failed while a write was only in the page cache');
					cutPower(simulation, machine);
				});
			});
			return undefined;
		},
	},

	'flipped bit': {
		description: 'a replica crashes, and a bit of its journal flips; this must be detected or harmless',
		chances: {crashes: 0.0003, all: 0.0002},
		inject: (simulation, machine) => corruptStoredData(simulation, machine, flippedBit, 'a flipped bit'),
	},

	'misdirected write': {
		description:
			'a replica crashes, and a sector of its journal is overwritten; this must be detected or harmless',
		chances: {crashes: 0.0003, all: 0.0002},
		inject: (simulation, machine) =>
			corruptStoredData(simulation, machine, misdirectedWrite, 'a misdirected write'),
	},

	'old copy': {
		description: 'a directory is replaced with an older copy; peers that know the replica refuse it',
		chances: {crashes: 0.001, all: 0.0005},
		inject(simulation, machine) {
			const {random} = simulation;
			if (machine.isStorageUnusable || machine.isOlderCopy) return false;
			if (!machine.hasOlderCopy) {
				if (random.chance(0.2)) machine.copyDirectory();
				return false;
			}

			// Skip the fault if any replica is about to get new storage. Even on a non-voter, new storage has no
			// record of its peers and would accept the older copy.
			if (simulation.machines.some(each => each.isStorageUnusable)) return false;
			if (isAnyStorageLost(simulation) || !canLoseStorage(simulation, machine)) return false;
			machine.restoreCopy();
			startLater(simulation, machine, 100);
			scheduleFault(simulation, random.between(500, 2500), () => replaceStorage(simulation, machine));
			return undefined;
		},
	},
} as const satisfies Readonly<Record<string, DiskFault>>;

type DiskFaultName = keyof typeof diskFaults;
const valuesOf = <Value>(select: (fault: DiskFault) => Value) =>
	Object.fromEntries(Object.entries(diskFaults).map(([name, fault]) => [name, select(fault)])) as Readonly<
		Record<DiskFaultName, Value>
	>;

export const diskFaultDescriptions = valuesOf(({description}) => description);
export const diskFaultActions = valuesOf(({inject}) => inject);
export const diskFaultChances = (profile: keyof DiskFault['chances']) =>
	valuesOf(({chances}) => chances[profile]);

function cutPower(simulation: Simulation, machine: ReplicaMachine): void {
	if (machine.isStorageUnusable) return;
	machine.crash({isNoticed: false, isPowerCut: true});
	startLater(simulation, machine);
}

/** Corrupts synced data. Either the restart must refuse the storage, or the corruption must be harmless. */
function corruptStoredData(
	simulation: Simulation,
	machine: ReplicaMachine,
	corruption: Corruption,
	what: NonNullable<ReplicaMachine['damage']>,
) {
	const {random} = simulation;
	if (!machine.currentRun || !canLoseStorage(simulation, machine)) return false;
	machine.crash({
		isNoticed: random.chance(0.5),
		isPowerCut: true,
		damage: image => corruption(image, random),
	});
	machine.damage = what;
	// Restart immediately, so that this loss of storage is detected before another replica can lose its own.
	machine.start();
	return undefined;
}
