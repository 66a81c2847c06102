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
	['r0b', {nick: 'bob', owned: 'rob', isMember: true, alsoInvited: []}],
	['zed', 'nobody'],
	['guests', 'unknown'],
	['lan', 'unknown'],
])('if the replica names no owner, the owner of %s is %j', (name, owner) => {
	expect(holdersIn(list, undefined, name).owner).toEqual(owner);
});
