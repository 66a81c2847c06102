import type {MembersState} from '../../state/members.ts';
import type {OldMembers} from './old-members.ts';

/** Converts the members to the current format. */
export function convertMembers(old: OldMembers, _invitedNames: ReadonlyMap<string, string>): MembersState {
	const rowsOf = (people: OldMembers['members']) =>
		Array.from(people, ([person, {messages, names}]) => [person, messages, ...names] as const);
	return {
		members: rowsOf(old.members),
		strangers: rowsOf(old.strangers),
		gateways: [...old.gateways],
		renamed: [...old.renamed],
		devices: {people: [...old.devices.values()], retired: [...old.retired], unlinked: [...old.unlinked]},
		denials: [],
		invitations: Array.from(
			old.invitations,
			([hash, {access, madeAt, validForMs, nameKey, usedBy}]) =>
				[hash, access, madeAt, validForMs, nameKey, usedBy] as const,
		),
	};
}
