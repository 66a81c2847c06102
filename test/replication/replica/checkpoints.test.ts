import {describe, expect, test} from '@jest/globals';
import {noVoters} from '../../../source/consensus/index.ts';
import {logStart} from '../../../source/replication/index.ts';
import {Checkpoints} from '../../../source/replication/replica/checkpoints.ts';

/** Takes a checkpoint, and resolves with its steps. The replica stops during the step `stopsAt`. */
async function takeCheckpoint(stopsAt?: string): Promise<readonly string[]> {
	const steps: string[] = [];
	const lifecycle = {isStopped: false, fail: (error: unknown) => void steps.push(String(error))};
	const step = async (name: string) => {
		await Promise.resolve();
		steps.push(name);
		lifecycle.isStopped ||= name === stopsAt;
	};
	const checkpoints = new Checkpoints({
		machine: {
			appliedSlot: 1,
			configuration: noVoters,
			isCheckpointDue: () => false,
			checkpoint: () => ({
				persist: () => step('persist').then(() => logStart),
				release: () => step('release'),
			}),
		},
		journal: {bytesSinceRotation: 0, readyToRotate: () => step('prepare'), rotate: () => step('rotate')},
		files: {check: () => step('check')},
		compact(_point, rotate) {
			steps.push('collect votes');
			return rotate([]);
		},
		lifecycle,
	});
	checkpoints.request();
	await checkpoints.close();
	return steps;
}

describe('Checkpoints', () => {
	test('collects the votes just before the journal is rotated, and releases older data last', async () => {
		expect(await takeCheckpoint()).toEqual([
			'persist',
			'prepare',
			'check',
			'collect votes',
			'rotate',
			'release',
		]);
	});

	test('keeps the old journal if the replica stops because one of its files is gone', async () => {
		expect(await takeCheckpoint('check')).toEqual(['persist', 'prepare', 'check']);
	});
});
