/**
 * The programs of one account recognize each other by a random key, in a file that only this account can read.
 * Without that proof, a client talks to a loopback replica only if it has the secret, a certificate, an invitation, or
 * `"open": true` in its own cluster.json.
 */

import {createHmac, randomBytes} from 'node:crypto';
import {closeSync, constants, fstatSync, openSync, readFileSync, type Stats} from 'node:fs';
import {hostname} from 'node:os';
import {bootId, hasFileModes} from './platform.ts';
import {isMissing} from './system-errors.ts';
import {writeUserFile} from './user-file.ts';

const keyPattern = /^paxos-chat account ([0-9a-f]{64})\n$/;
const maxFileBytes = 100;

/**
 * Reads a key. The path may be untrusted, so this throws unless it leads to a key file that belongs to this account,
 * and that no other can read.
 */
export function readAccountKey(path: string): Buffer {
	if (!hasFileModes) throw new Error(`this system cannot tell who may read ${path}`);
	const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
	try {
		const stats = fstatSync(file);
		if (!stats.isFile() || !isPrivate(stats))
			throw new Error(`${path} is not a private file of this account`);
		const hex = stats.size <= maxFileBytes && keyPattern.exec(readFileSync(file, 'utf8'))?.[1];
		if (!hex) throw new Error(`${path} is damaged`);
		return Buffer.from(hex, 'hex');
	} finally {
		closeSync(file);
	}
}

/** Under `sudo`, the files of the account that ran it count too. */
function isPrivate({mode, uid}: Stats): boolean {
	const own = process.getuid!();
	return (mode & 0o077) === 0 && (uid === own || (own === 0 && String(uid) === process.env.SUDO_UID));
}

/**
 * Like `readAccountKey`, but creates a missing key, and replaces one that is damaged or may have leaked. Processes that
 * find it missing at the same time get the same key.
 */
export function ensureAccountKey(path: string): Buffer {
	try {
		return readAccountKey(path);
	} catch (error) {
		const text = `paxos-chat account ${randomBytes(32).toString('hex')}\n`;
		writeUserFile(path, text, {keepExisting: isMissing(error), replaceLink: true});
		return readAccountKey(path);
	}
}

let machine: string | undefined;

/**
 * Derives the key for the listener at one IP address and port of this machine. A proof that uses it is worthless
 * through a forwarder, even between machines that share the key file.
 */
export function keyForListener(key: Buffer, address: string, port: number): Buffer {
	machine ??= bootId() ?? hostname();
	return createHmac('sha256', key)
		.update(JSON.stringify(['listener', machine, address, port]))
		.digest();
}
