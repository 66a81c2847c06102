/** Loaded before a replica by `node --import`. Replaces the functions of node:fs with which it syncs. */
import fs from 'node:fs';
import {syncBuiltinESMExports} from 'node:module';
import {syncDelayPath, syncDelaySignal} from './slow-disk.ts';

const path = syncDelayPath(process.pid);
const {existsSync, fdatasync, fdatasyncSync, fsync, readFileSync, unlinkSync} = fs;
let delayMs = 0;
/** Begin the syncs that are delayed. */
const pending = new Set<() => void>();

process.on(syncDelaySignal, () => {
	delayMs = Number(readFileSync(path, 'utf8'));
	for (const begin of pending) begin();
	// Tells the sender that the delay is active.
	unlinkSync(path);
});

const delayed = (sync: typeof fsync) => (fd: number, done: (error: Error | null) => void) => {
	// With a timer, the replica would never take its disk for a fast one.
	if (delayMs === 0) return sync(fd, done);
	const begin = () => {
		clearTimeout(timer);
		pending.delete(begin);
		sync(fd, done);
	};
	const timer = setTimeout(begin, delayMs);
	pending.add(begin);
};

/** The signal cannot be handled meanwhile, so the file with the next delay ends this one. */
function blocking(fd: number): void {
	const end = performance.now() + delayMs;
	while (performance.now() < end && !existsSync(path))
		Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
	fdatasyncSync(fd);
}

Object.assign(fs, {fdatasync: delayed(fdatasync), fdatasyncSync: blocking, fsync: delayed(fsync)});
// Makes named imports of node:fs see the new functions.
syncBuiltinESMExports();
