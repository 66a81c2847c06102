import {expect, test} from '@jest/globals';
import {Members} from '../../../source/chat/model/state/members.ts';
import {listMembers} from '../../../source/chat/server/list-members.ts';

test('listMembers lists an invitation until it expires', () => {
	const members = new Members();
	members.invite(
		{
			type: 'invite',
			invitation: 'c0de',
			access: 'write',
			validForMs: 1000,
			device: 'd',
			nick: 'bob',
			nameKey: 'bob',
		},
		5000,
	);
	expect(listMembers(members, 6000).invitations).toEqual([{name: 'bob', kind: 'write', expiresAt: 6000}]);
	expect(listMembers(members, 6001).invitations).toEqual([]);
});
