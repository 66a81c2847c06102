import {readCredentials} from '../../source/chat/client/public/user-credentials.ts';
import {
	type ClusterSecret,
	readSecret,
	secretPath,
} from '../../source/chat/model/configuration/cluster-secret.ts';
import type {Credentials} from '../../source/chat/model/people/credentials.ts';
import {UsageError} from '../../source/common/errors.ts';
import {dataAdvice} from './cluster-probe.ts';
import {type Context, secretOf} from './context.ts';

/**
 * Returns the user's identity, along with the cluster secret if this machine has it.
 * `warn` is told if the identity cannot be stored, which matters only to commands that act as a person.
 */
export const credentialsOf = async (context: Context, warn = (_line: string) => {}): Promise<Credentials> =>
	readCredentials(context, await secretOf(context), warn);

/**
 * Reads the cluster secret for an operator's command. Throws a UserError prefixed with `what` if there is
 * none.
 */
export async function requireSecret(context: Context, what: string): Promise<ClusterSecret> {
	const {cluster, flags, isDataForeign} = context;
	if (isDataForeign || (cluster.invitation && !(await secretOf(context))))
		throw new UsageError(`${what}: only operators of the chat can do that, on a machine of its cluster`);
	const secret = await readSecret(flags);
	if (secret !== undefined) return secret;
	const advice = flags.secretFile === undefined ? await dataAdvice(cluster) : 'check the path';
	throw new UsageError(`${what}: there is no ${secretPath(flags)}; ${advice}`);
}
