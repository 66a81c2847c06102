import {describe, expect, test} from '@jest/globals';
import {Correspondents} from '../../../source/chat/client/correspondents.ts';
import {Renames} from '../../../source/chat/client/names.ts';
import {messageAt} from './fixtures.ts';

/** A private message. Each party is written as `PERSON/NICK`. */
function whisper(from: string, to: string, more = {}) {
	const [[author = '', nick = ''], [recipient = '', name]] = [from.split('/'), to.split('/')];
	return messageAt(1, {author, nick, target: {room: `@${name}`, readers: [author, recipient], ...more}});
}

const renamed = (person: string) =>
	new Renames({slot: 1, people: [{person, nick: 'robert', formerNicks: ['bob']}]});

describe('Correspondents', () => {
	test('keeps a name with its person until the user writes a new message to its next owner', () => {
		const people = new Correspondents(() => new Renames());
		people.add(messageAt(1, {target: {room: '#ops'}}), true);
		people.add(whisper('first/bob', 'ann/ann'), true);
		people.add(whisper('next/bob', 'ann/ann'), true);
		people.add(whisper('ann/ann', 'next/bob'), false);
		people.add(whisper('ann/ann', 'next/bob', {reference: {kind: 'reply', position: 1}}), true);
		expect([people.get('ann', '@Bob'), people.get('eve', '@bob')]).toEqual(['first', undefined]);
		people.add(whisper('ann/ann', 'next/bob'), true);
		expect(people.get('ann', '@bob')).toBe('next');
	});

	test('follows a rename, and keeps the person when both nicks pass to somebody else', () => {
		let renames = renamed('first');
		const people = new Correspondents(() => renames);
		people.add(whisper('ann/ann', 'first/bob'), true);
		expect(people.get('ann', '@robert')).toBe('first');
		renames = new Renames();
		people.onRenamesChanged(renamed('first'));
		expect(people.get('ann', '@robert')).toBe('first');
		people.forget('ann', '@robert');
		expect(people.get('ann', '@robert')).toBeUndefined();
	});

	test('names the earlier person if a conversation has two', () => {
		const people = new Correspondents(() => renamed('next'));
		people.add(whisper('next/bob', 'ann/ann'), true);
		people.add(whisper('first/robert', 'ann/ann'), true);
		expect(people.get('ann', '@robert')).toBe('first');
	});

	test('carries private conversations over to the next run', () => {
		const [earlier, later] = [
			new Correspondents(() => new Renames()),
			new Correspondents(() => new Renames()),
		];
		earlier.add(whisper('ann/ann', 'first/bob'), true);
		expect(earlier.save(['@bob'])).toBeUndefined();
		earlier.user = 'ann';
		later.restore(earlier.save(['#bob', '@bob', '@eve'])!);
		later.add(whisper('next/bob', 'ann/ann'), true);
		expect(later.save(['#bob', '@bob', '@eve'])).toEqual({
			user: 'ann',
			people: [{room: '@bob', person: 'first'}],
		});
	});
});
