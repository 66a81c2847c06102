/**
 * Random keys in files that only this account can read, so that its programs can recognize each other by
 * them.
 */

import {createHmac, randomBytes} from 'node:crypto';
import {closeSync, constants, fstatSync, openSync, type Stats} from 'node:fs';
import {hostname} from 'node:os';
import {bootId, hasFileModes} from '../platform.ts';
import {isMissing} from '../system-errors.ts';
import {maxSettingsBytes, readSmallFile} from './small-file.ts';
import {writeUserFile} from './user-file.ts';

const keyPattern = /^paxos-chat account ([0-9a-f]{64})\n$/;

/**
 * Reads a key. The path may be untrusted, so this throws unless it leads to a key file that belongs to this
 * account, and that no other can read.
 */
export function readKeyFile(path: string): Buffer {
	const hex = keyPattern.exec(readSmallFile(path, maxSettingsBytes, openPrivate).toString())?.[1];
	if (!hex) throw new Error(`${path} is damaged`);
	return Buffer.from(hex, 'hex');
}

function openPrivate(path: string): number {
	if (!hasFileModes) throw new Error(`this system cannot tell who may read ${path}`);
	const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
	const stats = fstatSync(file);
	if (stats.isFile() && isPrivate(stats)) return file;
	closeSync(file);
	throw new Error(`${path} is not a private file of this account`);
}

/** Under `sudo`, the files of the account that ran it count too. */
function isPrivate({mode, uid}: Stats): boolean {
	const own = process.getuid!();
	return (mode & 0o077) === 0 && (uid === own || (own === 0 && String(uid) === process.env.SUDO_UID));
}

/**
 * Like `readKeyFile`, but creates a missing key, and replaces one that is damaged or may have leaked.
 * Processes that find it missing at the same time get the same key.
 */
export function ensureKeyFile(path: string): Buffer {
	try {
		return readKeyFile(path);
	} catch (error) {
		const text = `paxos-chat account ${randomBytes(32).toString('hex')}\n`;
		writeUserFile(path, text, {keepExisting: isMissing(error), replaceLink: true});
		return readKeyFile(path);
	}
}

let machine: string | undefined;

/**
 * Derives the key for the listener at one IP address and port of this machine. A proof that uses it is
 * worthless through a forwarder, even between machines that share the key file.
 */
export function keyForListener(key: Buffer, address: string, port: number): Buffer {
	machine ??= bootId() ?? hostname();
	return createHmac('sha256', key)
		.update(JSON.stringify(['listener', machine, address, port]))
		.digest();
}
