import {lutimes, rm} from 'node:fs/promises';
import {hostname} from 'node:os';
import {join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {UserError} from '../../common/errors.ts';
import {
	ignoreUnlessSpecial,
	openRegularDescriptor,
	readToEnd,
	withRegularFile,
} from '../../common/files/regular-file.ts';
import {readSmallFile} from '../../common/files/small-file.ts';
import type {Logger} from '../../common/logger.ts';
import {bootId} from '../../common/platform.ts';
import type {Lease} from './disk.ts';

/**
 * A lease expires unless it is renewed within this time. The machine that wants the lease measures the time,
 * so clocks need not be synchronized.
 */
const expiryMs = 4000;
const renewalMs = expiryMs / 3;
const pollMs = 250;

/**
 * Reserves a directory for this machine. Resolves with undefined if another machine holds the lease.
 *
 * Some shared disks enforce locks only within each machine, so `lockDirectory` is not enough. The file
 * `lease` names the holder, which keeps updating its modification time. Disk errors are ignored, because they
 * must not stop a replica that needs no lease. Rejects with a SpecialFileError if the file is not a regular
 * file.
 */
export async function takeLease(directory: string, log: Logger): Promise<Lease | undefined> {
	const path = join(directory, 'lease');
	// A host name may change, but then the next start merely waits for the lease to expire.
	const machine = bootId() ?? hostname();
	const holder = await readLease(path);
	if (holder && holder.machine !== machine) {
		log(
			`waiting ${expiryMs / 1000} s: ${directory} was not closed cleanly, and another machine may be using it if the disk is shared`,
			'warn',
		);
		if (await isRenewed(path, holder)) return undefined;
	}

	await withRegularFile(path, 'overwrite', file => file.writeFile(machine)).catch(ignoreUnlessSpecial);
	const lost = Promise.withResolvers<never>();
	lost.promise.catch(() => {});
	const renew = async () => {
		const current = await readMachine(path);
		if (current === machine || current === '') return lutimes(path, new Date(), new Date());
		clearInterval(timer);
		lost.reject(
			new UserError(
				`${directory} is in use by another machine, which started this replica while it was unresponsive here; this process stops`,
			),
		);
	};
	const timer = setInterval(() => renew().catch(() => {}), renewalMs).unref();
	const release = async () => {
		clearInterval(timer);
		if ((await readLease(path))?.machine === machine) await rm(path).catch(() => {});
	};
	return {lost: lost.promise, release};
}

/**
 * Resolves with whether a process on any machine keeps renewing the lease of a directory. Changes no file,
 * and waits for the expiry of a lease that a crash has left behind.
 */
export async function isLeased(directory: string): Promise<boolean> {
	const path = join(directory, 'lease');
	const holder = await readLease(path);
	return holder !== undefined && isRenewed(path, holder);
}

type LeaseFile = {readonly machine: string; readonly renewedAt: number};

async function isRenewed(path: string, holder: LeaseFile): Promise<boolean> {
	for (const end = performance.now() + expiryMs; performance.now() < end; await sleep(pollMs)) {
		const current = await readLease(path);
		if (!current) return false;
		if (current.machine !== holder.machine || current.renewedAt !== holder.renewedAt) return true;
	}

	return false;
}

/**
 * Reads the id of the lease holder. Only `open` is asynchronous, because it is the only call that may block
 * on a file server. Every further trip to the thread pool would wake an idle replica twice, which costs more
 * than the call itself.
 */
async function readMachine(path: string): Promise<string> {
	const descriptor = await openRegularDescriptor(path);
	return readSmallFile(path, undefined, () => descriptor).toString();
}

/** Opens the file rather than calling `stat`, because only then does NFS refresh its cached attributes. */
const readLease = (path: string): Promise<LeaseFile | undefined> =>
	withRegularFile(path, 'read', async file => ({
		machine: (await readToEnd(file)).toString(),
		renewedAt: (await file.stat()).mtimeMs,
	})).catch(() => undefined);
