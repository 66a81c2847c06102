import type {ClusterConfig} from '../cluster.ts';
import {readIdentity} from '../directory/identity-file.ts';
import {Client} from './client.ts';
import type {ClientOptions} from './client-options.ts';
import type {Credentials} from './credentials.ts';
import {identityOfInvitation} from './invitation.ts';

/**
 * The user who runs this program, as the command `paxos-chat` knows the same user: one person, to whom names belong, at
 * each start. `secret`: see `Credentials`.
 */
export const readCredentials = async (
	{invitation}: ClusterConfig,
	secret?: Credentials['secret'],
): Promise<Credentials> => ({
	identity: invitation?.isUsedInIrc ? identityOfInvitation(invitation.word) : await readIdentity(secret),
	invitation: invitation?.word,
	secret,
});

/** Creates a client, by default of the user who runs this program. */
export const connect = async (options: ClientOptions): Promise<Client> =>
	new Client({...options, credentials: options.credentials ?? (await readCredentials(options.cluster))});
