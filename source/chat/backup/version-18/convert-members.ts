import type {StoredInvitation} from '../../state/invitation-table.ts';
import type {MembersState} from '../../state/members.ts';
import {NameTable} from '../../state/name-table.ts';
import type {OldMembers} from './old-members.ts';

/**
 * Converts the members to the current format, and retires their aliases. `invitedNames` maps name keys to
 * their spelling. If a trimmed log has lost the spelling, the key, which looks alike, takes its place.
 */
export function convertMembers(old: OldMembers, invitedNames: ReadonlyMap<string, string>): MembersState {
	const names = convertNames(old);
	const isNamed = (person: string) => names.namesOf(person).length > 0;
	const invitations: StoredInvitation[] = [];
	for (const [hash, {access, madeAt, nameKey: key, usedBy, validForMs}] of old.invitations) {
		const name = {key, nick: invitedNames.get(key) ?? key};
		invitations.push({hash, madeAt, validForMs, usedBy, access, name});
		// A load session could redeem an invitation without claiming a name.
		if (usedBy && old.members.has(usedBy) && !isNamed(usedBy) && !names.ownerOf(key))
			names.setNick(usedBy, name);
	}

	// A member who still has no name is dropped, because they could never be revoked.
	const rowsOf = (people: OldMembers['members']) =>
		[...people]
			.filter(([person]) => isNamed(person))
			.map(([person, {messages}]) => [person, messages, 0] as const);
	const linked = [...old.devices.values()].filter(({person}) => isNamed(person));
	for (const {person, links} of linked)
		for (const {madeBy, ...link} of links)
			invitations.push({...link, access: 'link', person, madeBy: madeBy || null});
	return {
		members: rowsOf(old.members),
		strangers: rowsOf(old.strangers),
		gateways: [...old.gateways].filter(isNamed),
		renamed: [...old.renamed],
		devices: {
			people: linked.map(({person, devices}) => ({person, devices})),
			retired: [...old.retired],
			unlinked: [...old.unlinked],
		},
		denials: [],
		names: names.state(),
		invitations,
	};
}

function convertNames({members, strangers}: OldMembers): NameTable {
	const all = [...members, ...strangers].flatMap(([person, {names}]) =>
		names.map(([key, nick, kind]) => ({person, kind, name: {key, nick}})),
	);
	const ofKind = (wanted: string) => all.filter(({kind}) => kind === wanted);
	const table = new NameTable({owned: [], retired: ofKind('alias').map(({name}) => name)});
	for (const {person, name} of [...ofKind('former'), ...ofKind('nick')]) table.setNick(person, name);
	return table;
}
