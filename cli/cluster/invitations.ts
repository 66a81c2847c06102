/** Registers invitations, and explains them to the operator. */

import {keepFolder} from '../../source/chat/device/chat-folder.ts';
import type {ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import type {OpenInvitation} from '../../source/chat/model/protocol/events.ts';
import {invitationHashOf, newWord} from '../../source/chat/model/protocol/identity.ts';
import type {Invite} from '../../source/chat/model/state/types.ts';
import {UserError} from '../../source/common/errors.ts';
import {log} from '../output.ts';
import {withClient} from './cluster-access.ts';
import {type Context, isOnOneMachine, nickOf} from './context.ts';
import {credentialsOf} from './credentials.ts';
import {requireForce} from './name-holders.ts';
import {warnIfStillOpen} from './open-chat.ts';

export const defaultDays = 7;
export const secondPeopleAdvice =
	'a removed device keeps the people that it has made with --nick or its own IRC gateway: if it is lost, each of them needs `paxos-chat invite NAME --recover`';
export const dayMs = 86_400_000;

export const kindLabels: Readonly<Record<OpenInvitation['kind'], string>> = {
	write: 'person',
	read: 'read-only',
	gateway: 'gateway',
	link: 'next device',
	recovery: 'recovery',
	unrecognized: 'other',
};

/** Says what to do with an invitation. */
export function explainJoining(cluster: ClusterConfig): void {
	log('to use it, run `paxos-chat join` in a terminal and paste the line; it then says how to open the chat');
	if (isOnOneMachine(cluster))
		log('it works on this machine only, because all hosts in cluster.json are loopback addresses');
}

/** Registers an invitation for `nick`, valid for --expires days, and returns the invitation's secret. */
export async function newInvitation(
	context: Context,
	nick: string,
	access: Invite['access'],
	word = newWord(),
): Promise<string> {
	const {cluster, flags} = context;
	const validForMs = (flags.expires ?? defaultDays) * dayMs;
	const invitation = invitationHashOf(word);
	const change: Invite = {
		type: 'invite',
		invitation,
		access,
		validForMs,
		...(access !== 'read' && {inviter: nickOf(flags, cluster)}),
	};
	keepFolder(context);
	const credentials = await credentialsOf(context);
	await withClient(context, credentials, async (client, withTimeout) => {
		let failure = await withTimeout(client.administer(change, nick));
		if (failure?.denial === 'nameRetired') {
			requireForce(
				context,
				`${nick}, or a name that looks like it, belonged to a revoked person, so whoever uses the invitation may get messages meant for them`,
				'choose another name',
			);
			failure = await withTimeout(client.administer({...change, reissues: true}, nick));
		}

		if (failure) throw new UserError(failure.reason);
		await warnIfStillOpen(client.cluster.replicas, credentials, context);
	});
	return word;
}
