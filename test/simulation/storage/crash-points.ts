import {expect, jest, test} from '@jest/globals';
import {RunningReplica} from '../../../source/replication/replica/running-replica.ts';
import {type CrashPoint, CrashScenes} from '../reconfiguration/crash-scenes.ts';

type Scene = 'fetch' | 'hidden' | 'move';

/**
 * The majorities that remain after each scene. During the move, each is a majority of both sets of voters.
 */
const majorities: Record<Scene, ReadonlyArray<readonly number[]>> = {
	fetch: [
		[1, 0],
		[1, 3],
	],
	hidden: [[1, 2, 3]],
	move: [
		[0, 1],
		[0, 2, 3],
		[1, 2, 3],
	],
};

/** Resolves with whether the disk reached the crash point. Rejects if the survivors do not answer. */
async function play(scene: Scene, point: CrashPoint): Promise<boolean> {
	// A node offers no way to request a checkpoint, so find the replica inside it.
	const connect = jest.spyOn(RunningReplica.prototype, 'connect');
	const requestCheckpoint = () => {
		const replicas = connect.mock.contexts as Array<typeof RunningReplica.prototype>;
		replicas.findLast(({core}) => core.options.id === 0)!.requestCheckpoint();
	};
	const scenes = new CrashScenes(point);
	try {
		await scenes[scene](requestCheckpoint);
		await scenes.requireAnswer();
		return scenes.hasCrashed;
	} catch (error) {
		throw new Error(`${JSON.stringify(point)}: ${(error as Error).message}`, {cause: error});
	} finally {
		connect.mockRestore();
	}
}

/** Defines tests that kill a machine, and cut its power, at every `stride`th step of its disk. */
export function testCrashPoints(scene: Scene, stride: number): void {
	const choices = majorities[scene];
	for (const application of ['chat', 'node'] as const)
		for (const victim of scene === 'move' ? [0, 1, 2, 3] : [1])
			test(`${application}, ${scene}: a bare majority answers after a crash of n${victim}`, async () => {
				let count = 0;
				for (let isReached = true; isReached; count++) {
					const step = 1 + count * stride;
					// The majorities take turns, because neighboring steps leave similar disks.
					for (const isPowerCut of [false, true]) {
						const survivors = choices[(count + Number(isPowerCut)) % choices.length]!;
						isReached = await play(scene, {application, victim, step, isPowerCut, survivors});
					}
				}

				expect(count).toBeGreaterThan(1);
			}, 900_000);
}
