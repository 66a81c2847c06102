import {expect, test} from '@jest/globals';
import {createShortSyncs} from '../../source/storage/short-syncs.ts';

/** `sync` resolves with how the disk was synced, or with the error. */
function createDisk() {
	const disk = {syncMs: 0.2, error: null as Error | null};
	let nowMs = 0;
	let way = '';
	const fdatasync = createShortSyncs({
		now: () => nowMs,
		inThread(_fd, done) {
			way = 'thread';
			nowMs += disk.syncMs;
			setImmediate(done, disk.error);
		},
		blocking() {
			way = 'blocking';
			nowMs += disk.syncMs;
			if (disk.error) throw disk.error;
		},
	});
	const sync = (bytes = 200) =>
		new Promise(resolve => {
			let hasReturned = false;
			fdatasync(3, error => resolve(hasReturned ? (error ?? way) : 'called back before it returned'), bytes);
			hasReturned = true;
		});
	const syncOften = async () => {
		const ways = [];
		for (let count = 0; count < 200; count++) ways.push(await sync());
		return ways;
	};
	return {disk, sync, syncOften};
}

test('only short records are synced without a thread, once the disk has been fast', async () => {
	const {sync, syncOften} = createDisk();
	expect([...new Set(await syncOften())]).toEqual(['thread', 'blocking']);
	expect(await sync(5000)).toBe('thread');
	expect(await sync()).toBe('blocking');
});

test('a disk that becomes slow blocks the process once, and again only after it has been fast', async () => {
	const {disk, syncOften} = createDisk();
	await syncOften();
	disk.syncMs = 20;
	expect((await syncOften()).lastIndexOf('blocking')).toBe(0);
	disk.syncMs = 0.2;
	expect((await syncOften()).indexOf('blocking')).toBeGreaterThan(30);
});

test('a sync that fails is reported, with a thread and without', async () => {
	const {disk, sync, syncOften} = createDisk();
	await syncOften();
	disk.error = new Error('EIO');
	expect([await sync(), await sync(5000)]).toEqual([disk.error, disk.error]);
});
