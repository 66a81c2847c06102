import {expect, test} from '@jest/globals';
import {holdersIn} from '../../../cli/cluster/name-holders.ts';
import type {MemberList} from '../../../source/chat/model/protocol/events.ts';

const list: MemberList = {
	members: [{person: '1'.repeat(32), nick: 'bob', formerNicks: ['rob'], isGateway: false, devices: []}],
	invitations: [
		{name: 'zed', kind: 'write', expiresAt: 1},
		{name: 'guests', kind: 'read', expiresAt: 1},
	],
};

test.each([
	['r0b', list.members[0], {nick: 'bob', owned: 'rob', isMember: true, alsoInvited: []}],
	['lan', {nick: 'lan', formerNicks: []}, {nick: 'lan', owned: 'lan', isMember: false, alsoInvited: []}],
	['zed', null, 'nobody'],
])('holdersIn describes the owner of %s', (name, person, owner) => {
	expect(holdersIn(list, person, name).owner).toEqual(owner);
});
