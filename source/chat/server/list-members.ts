import type {MemberList} from '../model/protocol/events.ts';
import {invitationDenial} from '../model/state/invitation-table.ts';
import type {Members} from '../model/state/members.ts';

/** Lists the members, and the invitations that can be used at `time`, in Unix milliseconds. */
export function listMembers(members: Members, time: number): MemberList {
	const state = members.state();
	return {
		members: state.members.map(([person]) => ({
			...members.namesOf(person),
			isGateway: members.isGateway(person),
			devices: members.devicesOf(person),
		})),
		invitations: state.invitations
			.filter(each => !invitationDenial(each, time))
			.map(each => {
				const expiresAt = each.madeAt + each.validForMs;
				if (each.access !== 'link') return {name: each.name.nick, kind: each.access, expiresAt};
				return {
					name: members.namesOf(each.person).nick,
					kind: each.madeBy === null ? 'recovery' : 'link',
					expiresAt,
				};
			}),
	};
}
