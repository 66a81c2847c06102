import {expect, jest, test} from '@jest/globals';
import {DiskSpace, type DiskSpaceChange} from '../../../source/chat/server/disk-space.ts';
import {createDisk, LoneReplica} from '../storage/log/lone-replica.ts';

/** Creates the `DiskSpace` of replica 0 in a cluster of 2f + 1. `disk.bytes` controls its free space. */
function createDiskSpace(f: number, reserveBytes = 1000) {
	const disk = {bytes: 5000, measurements: 0};
	const events: DiskSpaceChange[] = [];
	const changes: number[] = [];
	const diskSpace: DiskSpace = new DiskSpace({
		id: 0,
		reserveBytes,
		f: () => f,
		now: () => performance.now(),
		freeBytes: async () => {
			disk.measurements++;
			return disk.bytes;
		},
		onChange: () => changes.push(diskSpace.freeReserves),
		report: event => events.push(event),
	});
	return {diskSpace, disk, events, changes};
}

test('reports when the free space falls below a reserve and when it recovers', async () => {
	const {diskSpace, disk, events, changes} = createDiskSpace(1);
	for (const bytes of [2000, 1999, 999, 998, 1000, 5000]) {
		disk.bytes = bytes;
		await diskSpace.measure();
	}

	expect(changes).toEqual([1, 0, 1, 2]);
	expect(events).toEqual([
		...[1999, 999, 1000].map(freeBytes => ({type: 'diskSpaceLow', freeBytes, reserveBytes: 1000})),
		{type: 'diskSpaceFreed', freeBytes: 5000},
	]);
	expect(diskSpace.fullDisks).toEqual([]);
});

test('does not measure without a reserve', async () => {
	const {diskSpace, disk} = createDiskSpace(0, 0);
	disk.bytes = 0;
	await diskSpace.measure();
	expect([disk.measurements, diskSpace.freeReserves]).toEqual([0, 2]);
});

test('measures less often while nothing is written, unless the disk is nearly full', async () => {
	jest.useFakeTimers();
	const {diskSpace, disk} = createDiskSpace(1);
	const measureForFiveSeconds = async (isWriting: boolean) => {
		const before = disk.measurements;
		for (let ms = 0; ms < 5000; ms += 10) {
			await diskSpace.measureWhenDue(isWriting);
			jest.advanceTimersByTime(10);
		}

		return disk.measurements - before;
	};
	expect(await measureForFiveSeconds(true)).toBe(25);
	expect(await measureForFiveSeconds(false)).toBe(1);
	disk.bytes = 1999;
	await diskSpace.measure();
	jest.advanceTimersByTime(200);
	expect(await measureForFiveSeconds(false)).toBe(25);
	jest.useRealTimers();
});

test('a replica knows that its disk is full as soon as it has started', async () => {
	const disk = await createDisk();
	let measurements = 0;
	// Only the first measurement ever completes.
	disk.freeBytes = async () => (measurements++ === 0 ? 0 : new Promise(() => {}));
	const lone = await LoneReplica.start(disk);
	const {diskSpace, replica} = lone.chat;
	expect([diskSpace.freeReserves, diskSpace.isLow]).toEqual([0, true]);
	await replica.stop();
});

test('uses the initial free space immediately, and reports it with the first measurement', async () => {
	const events: DiskSpaceChange[] = [];
	const diskSpace = new DiskSpace({
		id: 0,
		reserveBytes: 1000,
		f: () => 0,
		now: () => 0,
		initialFreeBytes: 10,
		freeBytes: async () => 10,
		onChange: () => {},
		report: event => events.push(event),
	});
	expect([diskSpace.freeReserves, events]).toEqual([0, []]);
	await diskSpace.measure();
	expect(events).toEqual([{type: 'diskSpaceLow', freeBytes: 10, reserveBytes: 1000}]);
});

test("does not start a measurement while one is pending, and rejects with the disk's error", async () => {
	const measurements: Array<PromiseWithResolvers<number>> = [];
	const diskSpace = new DiskSpace({
		id: 0,
		reserveBytes: 1,
		f: () => 0,
		now: () => performance.now(),
		freeBytes: () => {
			measurements.push(Promise.withResolvers());
			return measurements.at(-1)!.promise;
		},
		onChange: () => {},
		report: () => {},
	});
	const first = diskSpace.measure();
	await diskSpace.measure();
	expect(measurements).toHaveLength(1);
	measurements[0]!.reject(new Error('EIO'));
	await expect(first).rejects.toThrow('EIO');
	const again = diskSpace.measure();
	expect(measurements).toHaveLength(2);
	measurements[1]!.resolve(0);
	await again;
	expect(diskSpace.freeReserves).toBe(0);
});

// Each replica's last report: `+` enough space, `m` enough for members only, `-` nearly full, `.` no report.
test.each([
	// Messages are accepted while no voter has reported a full disk, even if only a few have reported.
	['+++', [0, 1, 2], []],
	['+++', [0], []],
	['+..', [0, 1, 2], []],
	['+--', [0], []],
	// One full disk is tolerated if f + 1 others have space.
	['++-', [0, 1, 2], []],
	['-++', [0, 1, 2], []],
	['++---', [0, 1, 2, 3, 4], [2, 3, 4]],
	['+++--', [0, 1, 2, 3, 4], []],
	// Two full disks block messages. So does one, if another replica is not a voter or has not reported.
	['+--', [0, 1, 2], [1, 2]],
	['-+-', [2, 1, 0], [0, 2]],
	['---', [0, 1, 2], [0, 1, 2]],
	['++-', [0, 2], [2]],
	['-++', [0, 1], [0]],
	['+.-', [0, 1, 2], [2]],
	// This replica is not a voter, so only the other two count.
	['-++', [1, 2], []],
	['++-', [1, 2], [2]],
	['-', [0], [0]],
	['+', [0], []],
	// As the disks fill up, messages from non-members are refused first.
	['mm+', [0, 1, 2], [], [0, 1]],
	['m-+', [0, 1, 2], [], [0, 1]],
	['--m', [0, 1, 2], [0, 1], [0, 1]],
	['m++', [0, 1, 2], [], []],
])(
	'with disks %s and voters %j, refuses messages because of %j',
	async (reports, voters, full, scarce = full) => {
		const {diskSpace, disk} = createDiskSpace((reports.length - 1) / 2);
		const reservesOf = (sign: string) => '-m+'.indexOf(sign);
		disk.bytes = 1000 * reservesOf(reports[0]!);
		await diskSpace.measure();
		for (const [peer, sign] of [...reports].entries())
			if (peer > 0 && sign !== '.') diskSpace.updatePeer(peer, reservesOf(sign));
		diskSpace.evaluate(voters);
		expect(diskSpace.fullDisks).toEqual(full);
		expect(diskSpace.refusalReason(false) !== undefined).toBe(full.length > 0);
		expect(diskSpace.refusalReason(true) !== undefined).toBe(scarce.length > 0);
	},
);

test('reports each change once', () => {
	const {diskSpace, events} = createDiskSpace(1);
	const evaluate = (one: number, two: number, voters = [0, 1, 2]) => {
		diskSpace.updatePeer(1, one);
		diskSpace.updatePeer(2, two);
		for (let time = 0; time < 3; time++) diskSpace.evaluate(voters);
	};
	evaluate(2, 0);
	evaluate(1, 1);
	evaluate(0, 0);
	evaluate(2, 0, [0, 2]);
	evaluate(2, 2, [0, 2]);
	expect(events).toEqual([
		{type: 'messagesRefused', fullDisks: [1, 2], f: 1, isForStrangers: true},
		{type: 'messagesRefused', fullDisks: [1, 2], f: 1, isForStrangers: false},
		{type: 'messagesRefused', fullDisks: [2], f: 1, isForStrangers: false},
		{type: 'messagesAccepted'},
	]);
});
