import type {Credentials} from '../../source/chat/client/credentials.ts';
import {readCredentials} from '../../source/chat/client/user-credentials.ts';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {readConfig} from '../../source/chat/config.ts';
import {type ClusterSecret, readSecret, secretPath} from '../../source/chat/directory/cluster-secret.ts';
import {clusterIdOf} from '../../source/chat/protocol/authentication.ts';
import {UserError} from '../../source/common/errors.ts';
import {attempt} from '../../source/common/system-errors.ts';
import {createUserDirectory} from '../../source/common/user-file.ts';
import type {Flags} from '../arguments/flags.ts';
import type {Context} from './cluster-flags.ts';
import {dataAdvice} from './cluster-probe.ts';

/**
 * Returns the cluster secret, or undefined if it is unreadable or does not belong to the cluster that the
 * user joined. With the wrong secret, the client would fail to authenticate the replicas.
 */
export async function optionalSecret(
	{invitation, replicas}: ClusterConfig,
	flags: Flags,
): Promise<ClusterSecret | undefined> {
	const secret = await readSecret(flags).catch(() => undefined);
	// With TLS, the certificate identifies the cluster. Do not compare cluster ids: a restore changes the id,
	// but invitations remain valid.
	if (!secret || !invitation || replicas[0]!.certificate !== undefined) return secret;
	return invitation.cluster === clusterIdOf(secret) ? secret : undefined;
}

/** Returns the user's identity, along with the cluster secret if this machine has it. */
export const credentialsOf = async (context: Context): Promise<Credentials> =>
	readCredentials(context, await optionalSecret(context.cluster, context.flags));

/** Like `credentialsOf`, for a command that may claim a nick. Creates the chat's folder, so that a later `join` keeps the key. */
export function lastingCredentialsOf(context: Context): Promise<Credentials> {
	attempt(() => createUserDirectory(context.folder.path));
	return credentialsOf(context);
}

/**
 * Reads the cluster secret for an operator-only command. Throws a UserError prefixed with `what` if it is
 * missing.
 */
export async function requireSecret(flags: Flags, what: string): Promise<ClusterSecret> {
	const secret = await readSecret(flags);
	if (secret !== undefined) return secret;
	const advice =
		flags.secretFile === undefined ? await dataAdvice(readConfig(flags.config)) : 'check the path';
	throw new UserError(`${what}: there is no ${secretPath(flags)}; ${advice}`, 2);
}
