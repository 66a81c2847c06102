import {join} from 'node:path';
import {UserError} from '../../common/errors.ts';
import type {Host} from '../../replication/index.ts';
import {readKey, systemDisk, writeAtomically} from '../../replication/index.ts';

/** The key by which replicas and administrators authenticate each other. Never shown, logged or sent. */
export type ClusterSecret = Buffer;

const secretBytes = 32;

export const secretPath = (data: string): string => join(data, 'secret');
export const newSecret = ({randomBytes}: Host): ClusterSecret => randomBytes(secretBytes);

/** Undefined if there is none. Rejects with a UserError if other users can read it, or if it is malformed. */
export async function readSecret(data: string, disk = systemDisk): Promise<ClusterSecret | undefined> {
	const path = secretPath(data);
	const text = (await readKey(path, disk))?.trim();
	if (text === undefined) return undefined;
	if (!/^[0-9a-f]{64}$/.test(text))
		throw new UserError(
			`${path} holds no secret (64 hex digits): copy it again from another machine of the cluster`,
			2,
		);
	return Buffer.from(text, 'hex');
}

export const writeSecret = (data: string, secret: ClusterSecret, disk = systemDisk): Promise<void> =>
	writeAtomically(secretPath(data), `${secret.toString('hex')}\n`, disk);
