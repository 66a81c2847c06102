/**
 * The log finds a name by its key, which look-alikes share, and former nicks count too. That keeps a thief
 * from escaping by a new spelling, but lets a command hit somebody whom the operator did not mean. So
 * commands look first.
 */
import {includesName, nicksOf} from '../../source/chat/model/people/names.ts';
import type {MemberList, OpenInvitation} from '../../source/chat/model/protocol/events.ts';
import {nameKeyOf} from '../../source/chat/model/protocol/names.ts';
import type {PersonNames} from '../../source/chat/model/state/members.ts';
import {UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {joinWithAnd} from '../../source/common/text/join-with-and.ts';
import {log} from '../output.ts';
import {openAdminClient} from './administration.ts';
import {pollUntilClear, withClient} from './cluster-access.ts';
import type {Context} from './context.ts';
import {credentialsOf} from './credentials.ts';

/** A person, by their current nick. `owned` is the one of their names that has the key. */
export type NameOwner = {
	readonly nick: string;
	readonly owned: string;
	readonly isMember: boolean;
	/** For each of the person's other names that has open invitations, the ways in which those spell it. */
	readonly alsoInvited: ReadonlyArray<readonly string[]>;
};

/** The holders of a name's key. */
export type NameHolders = {
	/** A member, an operator or a guest. */
	readonly owner: NameOwner | 'nobody';
	/** The open invitations, other than links. */
	readonly invitations: readonly OpenInvitation[];
};

/**
 * Finds the holders of a name. If no replica can list them, it rejects, or with --force resolves with
 * undefined.
 */
export async function findHolders(context: Context, name: string): Promise<NameHolders | undefined> {
	const {flags} = context;
	return withClient(context, await credentialsOf(context), async (client, withTimeout) => {
		await withTimeout(client.untilProfile(), 'nothing was changed: no answer arrived');
		let holders: NameHolders | undefined;
		const obstacle = await pollUntilClear(flags, async () => {
			const {replica} = client.store.getSnapshot().connection;
			if (replica === null) return 'no replica answers';
			const admin = await openAdminClient({...context, cluster: client.cluster}, 'members');
			const answer = await admin.execute(replica, {kind: 'listMembers', name});
			if (answer.ok && answer.list) holders = holdersIn(answer.list, answer.owner ?? null, name);
			return answer.ok || flags.force ? undefined : answer.reason;
		});
		if (holders || flags.force) return holders;
		throw new UserError(
			`cannot tell whom ${name} stands for (${obstacle ?? 'the replica sent no list'}); nothing was changed: try again, or repeat the command with --force`,
			exitCodes.unavailable,
		);
	});
}

/** Interprets a replica's answer. `person` is the name's owner. */
export function holdersIn(
	{members, invitations}: MemberList,
	person: PersonNames | null,
	name: string,
): NameHolders {
	const key = nameKeyOf(name);
	const hasKey = (other: string) => nameKeyOf(other) === key;
	const named = invitations.filter(({kind}) => kind !== 'link' && kind !== 'recovery');
	const matching = named.filter(each => hasKey(each.name!));
	if (!person?.nick) return {owner: 'nobody', invitations: matching};
	const spellings = Map.groupBy(new Set(named.map(each => each.name!)), nameKeyOf);
	const alsoInvited = nicksOf(person)
		.filter(each => !hasKey(each))
		.map(each => spellings.get(nameKeyOf(each)))
		.filter(each => each !== undefined);
	const owned = nicksOf(person).find(hasKey) ?? person.nick;
	return {
		owner: {
			nick: person.nick,
			owned,
			isMember: members.some(each => nicksOf(each).some(hasKey)),
			alsoInvited,
		},
		invitations: matching,
	};
}

export const ownerIn = (holders: Partial<NameHolders> | undefined): NameOwner | undefined =>
	typeof holders?.owner === 'object' ? holders.owner : undefined;

export const describeOwner = ({nick, owned}: NameOwner): string =>
	owned === nick ? nick : `${nick} (formerly ${owned})`;

/** Applies `requireForce` if any of `affected` is not called `name`. */
export function refuseOthers(context: Context, name: string, affected: Partial<NameHolders>): void {
	const {invitations = []} = affected;
	const owner = ownerIn(affected);
	const isOther = (other: string) => !includesName([other], name);
	const others = new Set([
		...(owner && isOther(owner.nick) ? [describeOwner(owner)] : []),
		...invitations.filter(each => isOther(each.name!)).map(each => `the invitation for ${each.name}`),
	]);
	if (others.size > 0)
		requireForce(
			context,
			`this affects ${joinWithAnd([...others])}, because look-alikes and former nicks count as the same name`,
			'correct the name',
		);
}

/**
 * Throws a UserError that states the problem, and offers `remedy` or --force. With --force, it only warns.
 */
export function requireForce({flags}: Context, problem: string, remedy: string): void {
	if (!flags.force)
		throw new UserError(`${problem}; nothing was changed: ${remedy}, or repeat the command with --force`);
	log(`warning: ${problem}`);
}
