import type {ClusterConfig} from '../cluster.ts';
import {chatFolderOf} from '../directory/chat-folder.ts';
import {identityDirectoryOf, readIdentity} from '../directory/identity-file.ts';
import type {Credentials} from './credentials.ts';

/**
 * Loads the current user's credentials. The identity is the one that the `paxos-chat` command uses, so the
 * user keeps their names across runs. For `secret`, see `Credentials`.
 */
export async function readCredentials(
	cluster: ClusterConfig,
	secret?: Credentials['secret'],
): Promise<Credentials> {
	const identity = await readIdentity(secret, identityDirectoryOf(chatFolderOf(cluster).path));
	return {identity, invitation: cluster.invitation?.word, secret};
}
