/**
 * The log finds a name by its key, which look-alikes share, and former nicks count too. That keeps a thief from
 * escaping by a new spelling, but lets a command hit somebody whom the operator did not mean. So commands look first.
 */
import {includesName, nicksOf, type Renames} from '../../../source/chat/client/names.ts';
import type {MemberList, OpenInvitation, Profile} from '../../../source/chat/protocol/events.ts';
import {nameKeyOf} from '../../../source/chat/protocol/names.ts';
import {UserError} from '../../../source/common/errors.ts';
import {exitCodes} from '../../../source/common/exit-codes.ts';
import {joinWithAnd} from '../../../source/common/join-with-and.ts';
import {pollUntilClear, withClient} from '../../cluster/cluster-access.ts';
import type {Context} from '../../cluster/context.ts';
import {credentialsOf} from '../../cluster/credentials.ts';
import {log} from '../../output.ts';
import {openAdminClient} from '../faults.ts';

/** A person, by their current nick. `owned` is the one of their names that has the key. */
export type NameOwner = {
	readonly nick: string;
	readonly owned: string;
	readonly isMember: boolean;
	/** For each of the person's other names that has open invitations, the ways in which those spell it. */
	readonly alsoInvited: ReadonlyArray<readonly string[]>;
};

/** The holders of a name's key. Replicas list only members; of the others, only this user and the renamed are known. */
export type NameHolders = {
	readonly owner: NameOwner | undefined;
	/** The open invitations, other than links. */
	readonly invitations: readonly OpenInvitation[];
};

/** Finds the holders of a name. If no replica can list them, it rejects, or with --force resolves with undefined. */
export async function findHolders(context: Context, name: string): Promise<NameHolders | undefined> {
	const {flags} = context;
	return withClient(context, await credentialsOf(context), async (client, withTimeout) => {
		const own = await withTimeout(client.untilProfile(), 'nothing was changed: no answer arrived');
		let list: MemberList | undefined;
		const obstacle = await pollUntilClear(flags, async () => {
			const {replica} = client.store.getSnapshot().connection;
			if (replica === null) return 'no replica answers';
			const admin = await openAdminClient({...context, cluster: client.cluster}, 'members');
			const answer = await admin.execute(replica, {kind: 'listMembers'});
			if (answer.ok) list = answer.list;
			return answer.ok || flags.force ? undefined : answer.reason;
		});
		if (list) return holdersIn(list, own, client.store.renames, name);
		if (flags.force) return undefined;
		throw new UserError(
			`cannot tell whom ${name} stands for (${obstacle ?? 'the replica sent no list'}); nothing was changed: try again, or repeat the command with --force`,
			exitCodes.unavailable,
		);
	});
}

function holdersIn(
	{members, invitations}: MemberList,
	own: Profile,
	renames: Renames,
	name: string,
): NameHolders {
	const key = nameKeyOf(name);
	const hasKey = (other: string | null) => other !== null && nameKeyOf(other) === key;
	const named = invitations.filter(({kind}) => kind !== 'link' && kind !== 'recovery');
	const spellings = Map.groupBy(new Set(named.map(each => each.name!)), nameKeyOf);
	const invitedAmong = (names: readonly string[]) =>
		names
			.filter(each => !hasKey(each))
			.map(each => spellings.get(nameKeyOf(each)))
			.filter(each => each !== undefined);
	const ownerAmong = (nick: string, names: readonly string[], isMember: boolean) =>
		names.filter(hasKey).map(owned => ({nick, owned, isMember, alsoInvited: invitedAmong(names)}));
	const [owner] = [
		...members.flatMap(({nick, formerNicks}) =>
			nick === null ? [] : ownerAmong(nick, [nick, ...formerNicks], true),
		),
		...(own.nick === null ? [] : ownerAmong(own.nick, nicksOf(own), false)),
		...(renames.isKnown(name) ? ownerAmong(renames.nickOf(name), renames.nicksOf(name), false) : []),
	];
	return {owner, invitations: named.filter(each => hasKey(each.name))};
}

export const describeOwner = ({nick, owned}: NameOwner): string =>
	owned === nick ? nick : `${nick} (formerly ${owned})`;

/** Throws a UserError that names those of `affected` who are not called `name`. With --force, it only warns. */
export function refuseOthers({flags}: Context, name: string, affected: Partial<NameHolders>): void {
	const {owner, invitations = []} = affected;
	const isOther = (other: string) => !includesName([other], name);
	const others = new Set([
		...(owner && isOther(owner.nick) ? [describeOwner(owner)] : []),
		...invitations.filter(each => isOther(each.name!)).map(each => `the invitation for ${each.name}`),
	]);
	if (others.size === 0) return;
	const problem = `this affects ${joinWithAnd([...others])}, because look-alikes and former nicks count as the same name`;
	if (!flags.force)
		throw new UserError(
			`${problem}; nothing was changed: correct the name, or repeat the command with --force`,
		);
	log(`warning: ${problem}`);
}
