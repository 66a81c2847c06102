import {describe, expect, test} from '@jest/globals';
import {Members} from '../../../../source/chat/model/state/members.ts';
import {NameTable} from '../../../../source/chat/model/state/name-table.ts';
import {onlyOwnerOf, ownersOf} from '../../../../source/chat/server/endpoint/nicks.ts';
import {personOf} from '../../../support/person-of.ts';
import {ManualChat} from '../../client/manual-chat.ts';

describe('onlyOwnerOf', () => {
	test('follows renames, but not look-alikes', () => {
		const chat = new ManualChat();
		chat.open('bob', 'bob');
		chat.rename('bob', 'robert');
		const owners = ['BOB', 'robert', 'b0b', 'eve'].map(nick => onlyOwnerOf(nick, chat.members));
		expect(owners).toEqual([personOf('bob'), personOf('bob'), null, null]);
	});

	test('is unknown for every nick of the new owner of a name, also in a restored state', () => {
		const chat = new ManualChat();
		for (const nick of ['bob', 'cat']) chat.open(nick, nick);
		chat.replace('bob', 'newcomer');
		chat.rename('newcomer', 'robert');
		for (const members of [chat.members, new Members(chat.members.state())])
			expect(['bob', 'robert', 'cat'].map(nick => onlyOwnerOf(nick, members))).toEqual([
				undefined,
				undefined,
				personOf('cat'),
			]);
	});

	test.each(['open', 'rename'] as const)('is unknown for a spelling that another used, by %s', how => {
		const chat = new ManualChat();
		chat.open('first', 'fam');
		for (const nick of ['ſam', 'fam']) chat[how]('first', nick);
		chat.open('second', 'sam');
		expect(chat.members.namesOf(personOf('second')).nick).toBe('sam');
		expect(onlyOwnerOf('sam', chat.members)).toBeUndefined();
	});
});

describe('any name may have changed hands', () => {
	const name = {key: 'cat', nick: 'cat'};

	test('in the state of an older release', () => {
		expect(new NameTable({owned: [], retired: []}).mayHaveChangedHands(name)).toBe(true);
	});

	test('once too many were given up', () => {
		const givenUp = Array.from({length: 10_000}, (_, index) => `${index}`);
		const names = new NameTable({owned: [['bob', [{key: 'bob', nick: 'bob'}]]], retired: [], givenUp});
		expect(names.mayHaveChangedHands(name)).toBe(false);
		names.release('bob');
		expect(new NameTable(names.state()).mayHaveChangedHands(name)).toBe(true);
	});
});

test('ownersOf reveals dropped contacts only to their users', () => {
	const chat = new ManualChat();
	chat.open('bob', 'bob');
	chat.replace('bob', 'newcomer');
	const state = chat.members.state();
	const droppedContacts = [
		['ann', 'bob', personOf('bob'), -1],
		['ann', 'cat', personOf('cat'), -2],
		['cat', 'bob', personOf('bob'), -3],
	] as const;
	const members = new Members({...state, names: {...state.names, droppedContacts}});
	expect(ownersOf('Bob', members, user => user === 'ann').droppedContacts).toEqual([droppedContacts[0]]);
});
