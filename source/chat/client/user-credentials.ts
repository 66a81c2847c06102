import type {ClusterConfig} from '../cluster.ts';
import {chatFolderOf} from '../directory/chat-folder.ts';
import {identityDirectoryOf, readIdentity} from '../directory/identity-file.ts';
import type {Credentials} from './credentials.ts';
import {identityOfInvitation} from './invitation.ts';

/**
 * Loads the current user's credentials. The identity is the one that the `paxos-chat` command uses, so the
 * user keeps their names across runs. For `secret`, see `Credentials`.
 */
export async function readCredentials(
	cluster: ClusterConfig,
	secret?: Credentials['secret'],
): Promise<Credentials> {
	const {invitation} = cluster;
	const identity = invitation?.isUsedInIrc
		? identityOfInvitation(invitation.word)
		: await readIdentity(secret, identityDirectoryOf(chatFolderOf(cluster).path));
	return {identity, invitation: invitation?.word, secret};
}
