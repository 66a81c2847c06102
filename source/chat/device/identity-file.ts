import {createHash} from 'node:crypto';
import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {messageOf, UsageError, UserError} from '../../common/errors.ts';
import {isPresent, pathExists} from '../../common/files/regular-file.ts';
import {followLinks, writeUserFile} from '../../common/files/user-file.ts';
import {readKey, systemDisk} from '../../replication/index.ts';
import type {ClusterSecret} from '../model/configuration/cluster-secret.ts';
import {createIdentity, type Identity, newWord} from '../model/protocol/identity.ts';
import {isWord} from '../model/protocol/nonce.ts';
import {refuseNewerFormat} from './device-file.ts';

export const identityPath = (directory: string): string => join(directory, 'identity');

/** Whether a directory holds a key. Throws like `isPresent`. */
export const hasIdentity = (directory: string): boolean => isPresent(identityPath(directory));

/**
 * Stores another identity in a directory, and keeps the previous one beside it. Throws the system's error.
 */
export function replaceIdentity(directory: string, {word}: Identity): void {
	const path = identityPath(directory);
	if (pathExists(path)) writeUserFile(`${path}.${Date.now()}.old`, readFileSync(path));
	writeUserFile(path, `${word}\n`);
}

/**
 * Reads the user's identity, creating the file if necessary. If it cannot be created, as in a container
 * without a home directory, the identity is derived from the cluster secret or, failing that, is new on every
 * run, and `warn` is told so. Rejects if the file exists but is unusable, or if that is unknown, unless
 * `isAnyKeyFine`.
 */
export async function readIdentity(
	secret: ClusterSecret | undefined,
	directory: string,
	warn = (line: string) => process.emitWarning(line),
	isAnyKeyFine = false,
): Promise<Identity> {
	try {
		return await readStoredIdentity(directory);
	} catch (error) {
		if (error instanceof UserError || (!isAnyKeyFine && hasIdentity(directory))) throw error;
		const result = secret
			? 'it is derived from the cluster secret'
			: 'you will be somebody else at the next start';
		warn(
			`cannot store your identity (${messageOf(error)}), so ${result}; set XDG_DATA_HOME to a writable directory`,
		);
		return createIdentity(secret && newWord(createHash('sha256').update('identity').update(secret).digest()));
	}
}

/** Like `readIdentity`, but rejects if the identity cannot be stored. */
export async function readStoredIdentity(directory: string): Promise<Identity> {
	if (!hasIdentity(directory)) writeUserFile(identityPath(directory), `${newWord()}\n`, {keepExisting: true});
	return readIdentityIn(directory);
}

/** Reads the identity that a directory holds. Rejects with a UserError if it is damaged. */
export async function readIdentityIn(directory: string): Promise<Identity> {
	const path = identityPath(directory);
	const word = (await readKey(followLinks(path), systemDisk))?.trim() ?? '';
	if (isWord(word)) return createIdentity(word);
	refuseNewerFormat(path, word);
	throw new UsageError(
		`${path} is damaged: restore it from a copy, or remove it; without it you cannot use your old names until an operator runs \`paxos-chat invite NAME --recover\``,
	);
}
