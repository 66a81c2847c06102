import type {ReplicaMachine} from '../replica-machine.ts';
import type {Simulation} from '../simulation.ts';
import {msPerUnit} from '../time-units.ts';
import {InvariantViolation} from './invariant-checker.ts';

const neededFiles = /\/(meta|chat\.jsonl|redactions|\d+\.segment)$/;
const repairMs = 30_000;

/** Deletes or replaces some files of running replicas, and waits until they have been written back. */
export async function displaceFiles(
	simulation: Simulation,
	machines: readonly ReplicaMachine[],
): Promise<void> {
	const {eventQueue, random} = simulation;
	const displaced = new Set<string>();
	simulation.onLogLine = (_id, line) => {
		if (line.includes('has been written back')) displaced.delete(line.split(' ')[0]!);
	};
	for (const {disk} of machines) {
		await simulation.advance(random.below(50));
		for (const path of disk.contents().keys()) {
			if (!neededFiles.test(path) || random.chance(0.3)) continue;
			disk.displace(path, random.pick(['deleted', 'replaced'] as const));
			displaced.add(path);
			simulation.cover('fault: displaced file');
		}
	}

	const end = eventQueue.now + repairMs / msPerUnit;
	while (displaced.size > 0 && eventQueue.now < end) await simulation.advance(random.between(1, 50));
	if (displaced.size > 0)
		throw new InvariantViolation('liveness', `not written back: ${[...displaced].join(', ')}`);
}
