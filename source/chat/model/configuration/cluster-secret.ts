import {join} from 'node:path';
import {UsageError} from '../../../common/errors.ts';
import {programName} from '../../../program/program-name.ts';
import type {Disk, Host} from '../../../replication/index.ts';
import {readKey, readMountedFile, systemDisk, writeAtomically} from '../../../replication/index.ts';

/**
 * The key with which replicas and administrators authenticate each other. Never displayed, logged or sent.
 */
export type ClusterSecret = Buffer;

/** The location of the secret: `secretFile` if set, otherwise the file `secret` in the data directory. */
export type SecretLocation = {readonly data: string; readonly secretFile?: string | undefined};

/**
 * The content of the secret file: one line of hex digits, optionally followed by the private key of the
 * cluster's certificate in PEM. Without one, that key is derived from the secret.
 */
export type SecretFile = {readonly secret: ClusterSecret; readonly privateKey?: string | undefined};

export const secretBytes = 32;

/** The advice for a secret or a certificate that is missing or wrong on this machine only. */
export const enrollAdvice = `run \`${programName} enroll\` with a ticket from another machine of the cluster`;

/** The advice for a missing secret. The secret of a backup does not help, since each backup has its own. */
export const lostSecretAdvice = `${enrollAdvice}; if none has the secret, stop the replicas, and run \`${programName} restore DATA --replace\` with your usual --data and --config`;

export const secretPath = ({data, secretFile}: SecretLocation): string => secretFile ?? join(data, 'secret');
export const newSecret = ({randomBytes}: Host): ClusterSecret => randomBytes(secretBytes);

/**
 * Reads the secret file, or resolves with undefined if it does not exist. Rejects with a UserError if it is
 * malformed, or if it is in the data directory and readable by other users. An explicit `secretFile` may be a
 * symlink and have any mode, since container platforms mount secrets that way.
 */
export async function readSecretFile(
	location: SecretLocation,
	disk: Disk = systemDisk,
): Promise<SecretFile | undefined> {
	const path = secretPath(location);
	const text = location.secretFile === undefined ? await readKey(path, disk) : await readMountedFile(path);
	if (text === undefined) return undefined;
	const [, hex, privateKey] = /^([0-9a-f]{64})(?:\s+(-----BEGIN .*-----))?$/s.exec(text.trim()) ?? [];
	if (hex === undefined)
		throw new UsageError(
			`${path} does not contain a secret (64 hex digits): ${enrollAdvice}; if none has the secret, move the file aside, and try again`,
		);
	return {secret: Buffer.from(hex, 'hex'), privateKey};
}

/** Like `readSecretFile`, but resolves with the secret alone. */
export const readSecret = async (location: SecretLocation, disk?: Disk): Promise<ClusterSecret | undefined> =>
	(await readSecretFile(location, disk))?.secret;

export const writeSecretFile = (
	location: SecretLocation,
	{secret, privateKey = ''}: SecretFile,
	disk: Disk = systemDisk,
): Promise<void> => writeAtomically(secretPath(location), `${secret.toString('hex')}\n${privateKey}`, disk);
