import {type MembersState, maxGuests} from '../../../../source/chat/model/state/members.ts';

const areDistinct = (items: readonly string[]): boolean => new Set(items).size === items.length;

function isSubset(items: readonly string[], of: readonly string[]): boolean {
	const all = new Set(of);
	return items.every(item => all.has(item));
}

/** Returns the invariants in the comment of `Members` that a state violates. */
export function violationsIn({devices, gateways, members, names, strangers: guests}: MembersState): string[] {
	const memberIds = members.map(([person]) => person);
	const people = [...memberIds, ...guests.map(([person]) => person)];
	const owners = names.owned.flatMap(([person, owned]) => (owned.length > 0 ? person : []));
	const keys = [...names.owned.flatMap(([, owned]) => owned), ...names.retired].map(({key}) => key);
	const linked = devices.people.flatMap(person => person.devices.map(({id}) => id));
	return Object.entries({
		'nobody is both a member and a guest': areDistinct(people),
		'exactly the members and the guests own names': isSubset(people, owners) && isSubset(owners, people),
		'all gateways are members': isSubset(gateways, memberIds),
		'a name has at most one owner, and a retired name has none': areDistinct(keys),
		'a device acts as at most one person, and a removed one as nobody': areDistinct([
			...linked,
			...new Set([...devices.retired, ...devices.unlinked]),
		]),
		'the guests are bounded': guests.length <= maxGuests,
	}).flatMap(([invariant, holds]) => (holds ? [] : invariant));
}
