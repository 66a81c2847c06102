import {createHash} from 'node:crypto';
import {existsSync} from 'node:fs';
import {join} from 'node:path';
import {UserError} from '../../common/errors.ts';
import {userDirectory} from '../../common/user-directory.ts';
import {createPrivateDirectory, createPrivateFile, readKey, systemDisk} from '../../replication/index.ts';
import {createIdentity, type Identity, newWord} from '../protocol/identity.ts';
import {isWord} from '../protocol/nonce.ts';
import type {ClusterSecret} from './cluster-secret.ts';

const pathIn = (directory: string) => join(directory, 'identity');

/**
 * Reads who the user is, and creates the file if there is none. Where that is impossible, as in containers without a home
 * directory, whoever has the cluster secret is one person, and others are somebody new in every run. Rejects if
 * there is a file that cannot be used.
 */
export async function readIdentity(
	secret?: ClusterSecret,
	directory = userDirectory('DATA'),
): Promise<Identity> {
	try {
		return await readStoredIdentity(directory);
	} catch (error) {
		if (error instanceof UserError || existsSync(pathIn(directory))) throw error;
		return createIdentity(secret && newWord(createHash('sha256').update('identity').update(secret).digest()));
	}
}

/** The same for an identity that has to last: rejects if it cannot be stored. */
export async function readStoredIdentity(directory = userDirectory('DATA')): Promise<Identity> {
	const path = pathIn(directory);
	if (!existsSync(path)) {
		await createPrivateDirectory(directory);
		await createPrivateFile(path, `${newWord()}\n`);
	}

	const word = (await readKey(path, systemDisk))?.trim() ?? '';
	if (isWord(word)) return createIdentity(word);
	throw new UserError(
		`${path} is damaged: put a copy of it back, or remove it; without it you are somebody new, and your names in the chats are taken`,
		2,
	);
}
