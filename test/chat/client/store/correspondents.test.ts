import {describe, expect, test} from '@jest/globals';
import {Correspondents} from '../../../../source/chat/client/store/correspondents.ts';
import {Renames} from '../../../../source/chat/model/people/names.ts';
import {messageAt} from '../fixtures.ts';

/** A private message. Each party is written as `PERSON/NICK`. */
function whisper(from: string, to: string, position = 1, more = {}) {
	const [[author = '', nick = ''], [recipient = '', name]] = [from.split('/'), to.split('/')];
	return messageAt(position, {
		author,
		nick,
		target: {room: `@${name}`, readers: [author, recipient], ...more},
	});
}

const renamed = (person: string) =>
	new Renames({slot: 1, people: [{person, nick: 'robert', formerNicks: ['bob']}]});

describe('Correspondents', () => {
	test.each(['forward', 'backward'])(
		'keeps a name with its person until the user sends !new to its next owner, reading %s',
		direction => {
			const messages = [
				messageAt(1, {target: {room: '#ops'}}),
				whisper('first/bob', 'ann/ann', 2),
				whisper('next/bob', 'ann/ann', 3),
				{...whisper('ann/ann', 'next/bob', 4, {reference: {kind: 'reply', position: 3}}), text: '!new'},
				whisper('ann/ann', 'next/bob', 5),
				{...whisper('ann/ann', 'next/bob', 6), text: '!new'},
				{...whisper('ann/ann', 'third/bob', 7), text: '!new'},
			];
			const personAfter = (count: number, user = 'ann') => {
				const people = new Correspondents(() => new Renames());
				const read = messages.slice(0, count);
				for (const message of direction === 'forward' ? read : read.reverse()) people.add(message);
				return people.get(user, '@Bob');
			};
			expect([3, 5, 6, 7].map(count => personAfter(count))).toEqual(['first', 'first', 'next', 'third']);
			expect(personAfter(6, 'eve')).toBeUndefined();
		},
	);

	test('follows a rename, and keeps the person when both nicks pass to somebody else', () => {
		let renames = renamed('first');
		const people = new Correspondents(() => renames);
		people.add(whisper('ann/ann', 'first/bob'));
		expect(people.get('ann', '@robert')).toBe('first');
		renames = new Renames();
		people.onRenamesChanged(renamed('first'));
		expect(people.get('ann', '@robert')).toBe('first');
		people.forget('ann', '@robert', 2);
		expect(people.get('ann', '@robert')).toBeUndefined();
	});

	test("keeps the person when a conversation has followed the next owner's rename, and that nick is reissued too", () => {
		const people = new Correspondents(() => new Renames());
		people.add(whisper('ann/ann', 'first/bob'));
		people.onRenamesChanged(renamed('next'));
		expect(people.get('ann', '@robert')).toBe('first');
	});

	test('names the earlier person if a conversation has two', () => {
		const people = new Correspondents(() => renamed('next'));
		people.add(whisper('next/bob', 'ann/ann'));
		people.add(whisper('first/robert', 'ann/ann'));
		expect(people.get('ann', '@robert')).toBe('first');
	});

	test('carries private conversations over to the next run', () => {
		const [earlier, later] = [
			new Correspondents(() => new Renames()),
			new Correspondents(() => new Renames()),
		];
		earlier.add(whisper('ann/ann', 'first/bob'));
		expect(earlier.save(['@bob'])).toBeUndefined();
		earlier.user = 'ann';
		later.restore(earlier.save(['#bob', '@bob', '@eve'])!);
		later.add(whisper('next/bob', 'ann/ann'));
		expect(later.save(['#bob', '@bob', '@eve'])).toEqual({
			user: 'ann',
			people: [{room: '@bob', person: 'first'}],
		});
	});
});
