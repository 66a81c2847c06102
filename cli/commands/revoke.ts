import {nick as nickType, parseValue} from '../../source/chat/model/argument-types.ts';
import {includesName} from '../../source/chat/model/people/names.ts';
import {joinWithAnd} from '../../source/common/text/join-with-and.ts';
import {programName} from '../../source/program/program-name.ts';
import type {Flags} from '../arguments/flags.ts';
import {administer} from '../cluster/cluster-access.ts';
import {clusterFlags} from '../cluster/cluster-flags.ts';
import {probe} from '../cluster/cluster-probe.ts';
import {type Context, loadContext, secretOf} from '../cluster/context.ts';
import {requireSecret} from '../cluster/credentials.ts';
import {
	describeOwner,
	findHolders,
	type NameHolders,
	ownerIn,
	refuseOthers,
} from '../cluster/name-holders.ts';
import {readLink, removeLink, viewersName} from '../cluster/web-link.ts';
import {log, printLine} from '../output.ts';

/**
 * `paxos-chat revoke NAME`: removes the person who has or had this name, with their names and invitations.
 */
export async function revoke([text = '']: readonly string[], flags: Flags): Promise<void> {
	const name = parseValue('NAME', nickType, text);
	const context = await loadContext(flags, {needsData: true});
	const isViewers = includesName([viewersName], name);
	const hasLink = isViewers && readLink(context) !== undefined;
	// The link to a personal chat has no invitation, and that to a closed one must not return with an older
	// backup.
	if (hasLink) removeLink(context);
	const isLinkVoid = hasLink && context.cluster.isPersonal;
	if (isLinkVoid) printLine(`the link of ${programName} web is void`);
	else if (isViewers && context.cluster.isPersonal)
		log(
			`no link of ${programName} web is stored in ${context.folder.path}; one from another XDG_DATA_HOME stays valid until you run this command with that`,
		);

	if (isLinkVoid && !(await canAdminister(context))) {
		log(`if a person is named ${name} too, repeat this command in the folder of the running chat`);
		return;
	}

	await requireSecret(context, 'revoke');
	const holders = await findHolders(context, name);
	if (isLinkVoid && holders?.owner === 'nobody' && holders.invitations.length === 0) return;
	if (holders) refuseOthers(context, name, holders);
	else
		log('warning: invitations for former nicks stay open; `members` lists them, and `revoke` cancels them');
	const removal = holders ? describeRemoval(name, holders) : `nobody is named ${name} now`;
	// The log cancels the open invitations for one name only, so each of the person's other names takes a step.
	const steps = [
		{name, needsForce: flags.force, outcome: `${removal}, and any invitation for ${name} is void`},
		...(ownerIn(holders)?.alsoInvited ?? []).map(spellings => ({
			name: spellings[0]!,
			needsForce: spellings.length > 1,
			outcome: `also cancelled the invitations for ${joinWithAnd(spellings)}`,
		})),
	];
	const commands = steps.map(
		step => `${programName} revoke ${step.name}${step.needsForce ? ' --force' : ''}${clusterFlags(flags)}`,
	);
	for (const [index, step] of steps.entries()) {
		await administer(context, step.name, {type: 'revoke'}).catch((error: unknown) => {
			if (steps.length > 1) log(`to finish, run: ${commands.slice(index).join('; ')}`);
			throw error;
		});
		printLine(step.outcome);
	}
}

/** Whether the secret is at hand, and a replica answers. */
const canAdminister = async (context: Context): Promise<boolean> =>
	(await secretOf(context)) !== undefined &&
	(await Promise.all(context.cluster.replicas.map(probe))).some(({challenge}) => challenge);

function describeRemoval(name: string, {owner}: NameHolders): string {
	if (owner === 'nobody') return `nobody is named ${name}`;
	return `${describeOwner(owner)} ${owner.isMember ? 'is no longer a member' : 'was not a member, but has lost their names'}`;
}
