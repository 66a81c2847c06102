import type {MemberList} from '../protocol/member-list.ts';
import type {Members} from '../state/members.ts';

/** Lists the members, and the invitations that can be used at `time`, in Unix milliseconds. */
export function listMembers(members: Members, time: number): MemberList {
	const state = members.state();
	const invitations = state.invitations.map(([, kind, madeAt, validForMs, name, usedBy]) => ({
		name,
		kind,
		madeAt,
		validForMs,
		usedBy,
	}));
	const links = state.devices.people.flatMap(({person, links}) =>
		links.map(
			link =>
				({
					...link,
					name: members.namesOf(person).nick,
					kind: link.madeBy === '' ? 'recovery' : 'link',
				}) as const,
		),
	);
	return {
		members: state.members.map(([person]) => ({
			person,
			nick: members.namesOf(person).nick,
			isGateway: members.isGateway(person),
			devices: members.devicesOf(person),
		})),
		invitations: [...invitations, ...links]
			.filter(({usedBy, madeAt, validForMs}) => usedBy === null && time <= madeAt + validForMs)
			.map(({name, kind, madeAt, validForMs}) => ({name, kind, expiresAt: madeAt + validForMs})),
	};
}
