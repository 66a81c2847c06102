/** Preloaded into a replica with `node --import`. Patches the sync functions of node:fs to add a delay. */
import fs from 'node:fs';
import {syncBuiltinESMExports} from 'node:module';
import {syncDelayPath, syncDelaySignal} from './slow-disk.ts';

const path = syncDelayPath(process.pid);
const {existsSync, fdatasync, fdatasyncSync, fsync, readFileSync, unlinkSync} = fs;
let delayMs = 0;
/** One function per delayed sync, which starts that sync immediately. */
const pending = new Set<() => void>();

process.on(syncDelaySignal, () => {
	delayMs = Number(readFileSync(path, 'utf8'));
	for (const begin of pending) begin();
	// Deleting the file tells the sender of the signal that the new delay is in effect.
	unlinkSync(path);
});

const delayed = (sync: typeof fsync) => (fd: number, done: (error: Error | null) => void) => {
	// Skip the timer when there is no delay, or the replica would never classify its disk as fast.
	if (delayMs === 0) return sync(fd, done);
	const begin = () => {
		clearTimeout(timer);
		pending.delete(begin);
		sync(fd, done);
	};
	const timer = setTimeout(begin, delayMs);
	pending.add(begin);
};

/**
 * A delayed `fdatasyncSync`. Signals are not handled while it blocks, so it ends early if a new delay file
 * appears.
 */
function blocking(fd: number): void {
	const end = performance.now() + delayMs;
	while (performance.now() < end && !existsSync(path))
		Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
	fdatasyncSync(fd);
}

Object.assign(fs, {fdatasync: delayed(fdatasync), fdatasyncSync: blocking, fsync: delayed(fsync)});
// Makes named imports of node:fs see the new functions.
syncBuiltinESMExports();
