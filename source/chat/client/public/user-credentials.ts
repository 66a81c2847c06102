import {UsageError} from '../../../common/errors.ts';
import {programName} from '../../../program/program-name.ts';
import {type ChatContext, hasLostKey} from '../../device/chat-folder.ts';
import {identityPath, readIdentity} from '../../device/identity-file.ts';
import type {Credentials} from '../../model/people/credentials.ts';

/**
 * Loads the current user's credentials. The identity is the one that the `paxos-chat` command uses, so the
 * user keeps their names across runs. For `secret`, see `Credentials`. For `warn`, see `readIdentity`.
 * Rejects with a UserError if the key is damaged, or if the folder has lost it.
 */
export async function readCredentials(
	context: ChatContext,
	secret?: Credentials['secret'],
	warn?: (line: string) => void,
): Promise<Credentials> {
	const {cluster, folder, identityDirectory} = context;
	if (hasLostKey(context))
		throw new UsageError(
			`${identityPath(folder.path)} is missing: restore it from a copy, or run \`${programName} join --chat ${folder.name}\` and paste a line from \`paxos-chat invite ${cluster.invitation?.nick ?? 'NAME'} --recover\` (a reader pastes their invitation again)`,
		);
	const identity = await readIdentity(secret, identityDirectory, warn, context.isStandIn);
	return {identity, invitation: cluster.invitation?.word, secret};
}
