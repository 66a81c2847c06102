import {describe, expect, test} from '@jest/globals';
import {noDevices} from '../../../../source/chat/model/state/device-table.ts';
import {type MembersState, maxGuests, noMembers} from '../../../../source/chat/model/state/members.ts';
import {testSeed} from '../../../support/seed.ts';
import {violationsIn} from './members-invariants.ts';
import {RandomChat} from './random-chat.ts';

describe('the invariants of Members', () => {
	test('hold after every slot of random chats', () => {
		for (let run = 0; run < 20; run++) {
			const chat = new RandomChat(testSeed + run, 50);
			for (let slot = 1; slot <= 300; slot++) {
				chat.applyRandom();
				const violations = violationsIn(chat.state.members.state());
				if (violations.length > 0) expect({run, slot, violations}).toEqual({run, slot, violations: []});
			}
		}
	});

	const nameOf = (key: string) => ({key, nick: key});
	const withGuests = (people: readonly string[]): MembersState => ({
		...noMembers,
		strangers: people.map(person => [person, 0, 0]),
		names: {owned: people.map(person => [person, [nameOf(person)]]), retired: []},
	});
	const ann = withGuests(['ann']);
	const phoneOf = (person: string) => ({person, devices: [{id: 'phone', name: '', addedAt: 0}]});

	test.each<[string, Partial<MembersState>]>([
		['both a member and a guest', {members: ann.strangers}],
		['own names', {strangers: []}],
		['own names', {names: noMembers.names}],
		['gateways are members', {gateways: ['ann']}],
		['a retired name has none', {names: {...ann.names, retired: [nameOf('ann')]}}],
		['at most one person', {devices: {...noDevices, people: [phoneOf('ann'), phoneOf('bob')]}}],
		['a removed one as nobody', {devices: {...noDevices, people: [phoneOf('ann')], unlinked: ['phone']}}],
		['bounded', withGuests(Array.from({length: maxGuests + 1}, (_, index) => `${index}`))],
	])('are found violated: %s', (invariant, change) => {
		expect(violationsIn({...ann, ...change})).toEqual([expect.stringContaining(invariant)]);
	});
});
