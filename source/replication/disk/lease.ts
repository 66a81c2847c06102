import {lutimes, readFile, rm} from 'node:fs/promises';
import {hostname} from 'node:os';
import {join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {UserError} from '../../common/errors.ts';
import type {Logger} from '../../common/logger.ts';
import {
	ignoreUnlessSpecial,
	openRegularDescriptor,
	readAndClose,
	withRegularFile,
} from '../../common/regular-file.ts';
import type {Lease} from './disk.ts';

/** Without a renewal for this time a lease has ended. Whoever waits measures it, so that clocks may differ. */
const expiryMs = 4000;
const renewalMs = expiryMs / 3;
const pollMs = 250;

/**
 * Reserves a directory for this machine; undefined if another machine holds the lease. This is for shared disks that
 * keep locks within each machine (see `lockDirectory`, which decides between the processes of one). The file `lease`
 * names the machine, and its time changes as long as the directory is in use. Errors of the disk are ignored, as they
 * must not stop a replica that needs no lease. Rejects with a SpecialFileError if the file is not regular.
 */
export async function takeLease(directory: string, log: Logger): Promise<Lease | undefined> {
	const path = join(directory, 'lease');
	const machine = await bootId();
	const holder = await readLease(path);
	if (holder && holder.machine !== machine) {
		log(
			`waits ${expiryMs / 1000} s: ${directory} was not closed, and another machine could use it if the disk is shared`,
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
				`${directory} is in use by another machine, which has started this replica while it did not respond here; this one stops`,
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
 * Only the opening may have to wait for a server. Each further call to the threads of Node would wake an idle replica twice,
 * and that costs more than the call.
 */
const readMachine = async (path: string): Promise<string> => readAndClose(await openRegularDescriptor(path));

/** Opens the file, because only then NFS asks the server for its present time. */
const readLease = (path: string): Promise<LeaseFile | undefined> =>
	withRegularFile(path, 'read', async file => ({
		machine: await file.readFile('utf8'),
		renewedAt: (await file.stat()).mtimeMs,
	})).catch(() => undefined);

/** Differs for each kernel and each of its starts. Containers of one machine share it. */
export const bootId = (): Promise<string> =>
	readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => `${hostname()}\n`);
