import {describe, expect, test} from '@jest/globals';
import {
	appendRedactions,
	readRedactions,
	recoverRedactions,
} from '../../../../source/chat/storage/log/redactions.ts';
import {Random} from '../../../../source/simulation/random.ts';
import {type Image, SimulatedDisk} from '../../../../source/simulation/simulated-disk.ts';

const path = '/replica/redactions';
const recordOf = (slot: number) => ({slot, texts: [], hash: 'a'.repeat(64), redactedHash: 'b'.repeat(64)});
const diskWith = (image: Image) => new SimulatedDisk(new Random(1), image);
const slotsIn = async (image: Image) => [...(await readRedactions(path, diskWith(image))).keys()];

/** Returns the disk of a process that was killed after the record of slot 2 had failed to sync. */
async function diskAfterFailedSync(): Promise<SimulatedDisk> {
	const disk = diskWith(new Map([['/replica/', Buffer.alloc(0)]]));
	await appendRedactions(path, [recordOf(1)], disk);
	disk.planFaults({logSyncsUntilError: 0});
	await expect(appendRedactions(path, [recordOf(2)], disk)).rejects.toThrow('EIO');
	return disk.killProcess();
}

describe('recoverRedactions', () => {
	// Recovery goes on to erase the texts, after which chat.jsonl cannot be verified without their records.
	test('returns only records that would survive a power cut', async () => {
		const disk = await diskAfterFailedSync();
		expect([...(await recoverRedactions(path, disk)).keys()]).toEqual([1, 2]);
		expect(await slotsIn(new Map([[path, disk.durableContentOf(path)!]]))).toEqual([1, 2]);
	});

	test('keeps a torn line from spoiling the next record', async () => {
		const whole = (await diskAfterFailedSync()).contentOf(path);
		const disk = diskWith(
			new Map([
				['/replica/', Buffer.alloc(0)],
				[path, whole.subarray(0, -10)],
			]),
		);
		await recoverRedactions(path, disk);
		await appendRedactions(path, [recordOf(3)], disk);
		expect(await slotsIn(disk.contents())).toEqual([1, 3]);
	});

	test('never endangers a record that is already durable', async () => {
		const disk = diskWith(new Map([['/replica/', Buffer.alloc(0)]]));
		await appendRedactions(path, [recordOf(1)], disk);
		const images: Image[] = [];
		disk.onStep = () => images.push(...Array.from({length: 20}, () => disk.crashImage()));
		await recoverRedactions(path, disk);
		expect(images).not.toEqual([]);
		for (const image of images) expect(await slotsIn(image)).toEqual([1]);
	});
});
