import {fdatasyncSync} from 'node:fs';
import {type FileOperations, realFiles} from './file-system.ts';

/** A few short messages. With more, the replica has other work to do while it waits. */
const shortBytes = 1024;
/** The average time of a sync up to which a disk is fast. With a slower one, a thread adds nothing that matters. */
const fastMs = 1;
/** Weight of the latest sync in the moving average. After a stall of a second, some seventy fast ones must follow. */
const latestWeight = 1 / 16;

/**
 * Syncs short records on the event loop instead of in the thread pool, if a vote waits for them and the disk is fast. That saves two
 * wake-ups at each replica, which are up to a tenth of the time that a single client waits.
 *
 * If such a disk stalls, the process hangs for that one sync; peers and clients treat it like any replica that hangs. So this is for
 * a process that is nothing but a replica.
 */
export function createShortSyncs({
	inThread = realFiles.fdatasync,
	blocking = fdatasyncSync,
	now = () => performance.now(),
} = {}): FileOperations['fdatasync'] {
	// A disk that is not known yet may be slow.
	let averageMs = 2 * fastMs;
	const inThisThread: FileOperations['fdatasync'] = (fd, done) => {
		try {
			blocking(fd);
		} catch (error) {
			return done(error as Error);
		}

		done(null);
	};
	const measured = (sync: FileOperations['fdatasync'], fd: number, done: (error: Error | null) => void) => {
		const startMs = now();
		sync(fd, error => {
			averageMs += latestWeight * (now() - startMs - averageMs);
			done(error);
		});
	};
	return (fd, done, awaitedBytes = Number.POSITIVE_INFINITY) => {
		if (awaitedBytes > shortBytes || averageMs > fastMs) measured(inThread, fd, done);
		// After the packets that wait for an earlier write to their socket, so that all replicas sync at the same time.
		else process.nextTick(measured, inThisThread, fd, done);
	};
}
