import type {ClusterConfig} from '../cluster.ts';
import {readIdentity} from '../directory/identity-file.ts';
import type {Credentials} from './credentials.ts';
import {identityOfInvitation} from './invitation.ts';

/**
 * Loads the current user's credentials. The identity is the one that the `paxos-chat` command uses, so the
 * user keeps their names across runs. For `secret`, see `Credentials`.
 */
export const readCredentials = async (
	{invitation}: ClusterConfig,
	secret?: Credentials['secret'],
): Promise<Credentials> => ({
	identity: invitation?.isUsedInIrc ? identityOfInvitation(invitation.word) : await readIdentity(secret),
	invitation: invitation?.word,
	secret,
});
