import type {ChatContext} from '../directory/chat-folder.ts';
import {readIdentity} from '../directory/identity-file.ts';
import type {Credentials} from './credentials.ts';

/**
 * Loads the current user's credentials. The identity is the one that the `paxos-chat` command uses, so the
 * user keeps their names across runs. For `secret`, see `Credentials`.
 */
export async function readCredentials(
	{cluster, identityDirectory}: ChatContext,
	secret?: Credentials['secret'],
): Promise<Credentials> {
	const identity = await readIdentity(secret, identityDirectory);
	return {identity, invitation: cluster.invitation?.word, secret};
}
