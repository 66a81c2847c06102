import {nick as nickType, parseValue} from '../../source/chat/argument-types.ts';
import {includesName, type Renames} from '../../source/chat/client/names.ts';
import type {MemberList} from '../../source/chat/protocol/events.ts';
import {nameKeyOf} from '../../source/chat/protocol/names.ts';
import {UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import type {Flags} from '../arguments/flags.ts';
import {withClient} from '../cluster/cluster-access.ts';
import {loadContext} from '../cluster/context.ts';
import {credentialsOf, requireSecret} from '../cluster/credentials.ts';
import {printLine} from '../output.ts';
import {openAdminClient} from './faults.ts';

/** `paxos-chat revoke NAME`: removes the person who has or had this name, and retires their names. */
export async function revoke([text = '']: readonly string[], flags: Flags): Promise<number> {
	const name = parseValue('NAME', nickType, text);
	const context = await loadContext(flags, {needsData: true});
	await requireSecret(context, 'revoke');
	return withClient(context, await credentialsOf(context), async (client, withTimeout) => {
		// The log does not report whom it removes, so ask beforehand, but revoke even if that fails.
		const connected = client.untilProfile().catch(() => {});
		await withTimeout(connected, 'nothing was revoked: no answer arrived');
		const {replica} = client.store.getSnapshot().connection;
		const admin = await openAdminClient({...context, cluster: client.cluster}, 'revoke');
		const answer = replica === null ? undefined : await admin.execute(replica, {kind: 'listMembers'});
		const {renames} = client.store;
		const failure = await withTimeout(client.administer({type: 'revoke'}, name));
		if (failure) throw new UserError(failure.reason);
		const list = answer?.ok && answer.list;
		const removal = list ? describeRemoval(name, list, renames) : `nobody is named ${name} now`;
		printLine(`${removal}, and any invitation for ${name} is void`);
		return exitCodes.success;
	});
}

/** Says who has lost `name` or its look-alike, given the members and the renames before the revocation. */
function describeRemoval(name: string, {members}: MemberList, renames: Renames): string {
	const names = members.flatMap(({nick}) => (nick === null ? [] : renames.nicksOf(nick)));
	const owned =
		names.find(each => nameKeyOf(each) === nameKeyOf(name)) ?? names.find(each => includesName([each], name));
	const known = owned ?? name;
	const nick = renames.nickOf(known);
	const person = includesName([nick], known) ? nick : `${nick} (formerly ${known})`;
	if (owned !== undefined) return `${person} is no longer a member`;
	if (renames.isKnown(name)) return `${person} was not a member, but has lost their names`;
	// Replicas do not list the other people who get in through the secret, or because the chat is open.
	return `no member was named ${name}; any guest with that name has lost it`;
}
