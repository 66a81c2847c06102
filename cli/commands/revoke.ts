import {nick as nickType, parseValue} from '../../source/chat/argument-types.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import type {Flags} from '../arguments/flags.ts';
import {administer} from '../cluster/cluster-access.ts';
import {loadContext} from '../cluster/context.ts';
import {requireSecret} from '../cluster/credentials.ts';
import {printLine} from '../output.ts';
import {describeOwner, findHolders, type NameHolders, refuseOthers} from './helpers/name-holders.ts';

/** `paxos-chat revoke NAME`: removes the person who has or had this name, and retires their names. */
export async function revoke([text = '']: readonly string[], flags: Flags): Promise<number> {
	const name = parseValue('NAME', nickType, text);
	const context = await loadContext(flags, {needsData: true});
	await requireSecret(context, 'revoke');
	const holders = await findHolders(context, name);
	if (holders) refuseOthers(context, name, holders);
	await administer(context, name, {type: 'revoke'});
	const removal = holders ? describeRemoval(name, holders) : `nobody is named ${name} now`;
	printLine(`${removal}, and any invitation for ${name} is void`);
	return exitCodes.success;
}

function describeRemoval(name: string, {owner}: NameHolders): string {
	if (!owner) return `no member was named ${name}; any guest with that name has lost it`;
	return `${describeOwner(owner)} ${owner.isMember ? 'is no longer a member' : 'was not a member, but has lost their names'}`;
}
