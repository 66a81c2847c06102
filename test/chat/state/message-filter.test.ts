import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import {encodeLogLine} from '../../../source/chat/state/log-lines.ts';
import {encodeChatMessage} from '../../../source/chat/state/message-codec.ts';
import {
	createPattern,
	createTest,
	hasMatch,
	type MessageFilter,
} from '../../../source/chat/state/message-filter.ts';
import type {ChatMessage, Target} from '../../../source/chat/state/types.ts';

const client = 'abcdef0123456789'.repeat(2);
const readers = ['1'.repeat(32), '2'.repeat(32)];
const messageOf = (text: string, target?: Target): ChatMessage => ({
	position: 7,
	slot: 9,
	client,
	sequence: 3,
	author: readers[0]!,
	nick: 'bob',
	text,
	at: 1_790_000_000_000,
	...(target && {target}),
});

/** Returns whether the filter matches the encoded lines, and whether it matches the decoded messages. */
function find(filter: MessageFilter, ...messages: readonly ChatMessage[]) {
	const lines = [
		encodeLogLine({position: 6, slot: 8, noOp: true}),
		...messages.map(encodeChatMessage),
		encodeLogLine({position: 7, slot: 10, endSession: client}),
	];
	const passes = createTest(filter);
	return [
		hasMatch(Buffer.from(lines.join('')).toString('latin1'), createPattern(filter)!, passes),
		messages.some(passes),
	];
}

test('searching the raw bytes agrees with searching decoded messages', () => {
	const pieces = [
		'a',
		'A',
		'B',
		'k',
		'\u212a',
		'é',
		'E\u0301',
		'ß',
		'SS',
		'"',
		'\\',
		' ',
		'  ',
		'\n',
		'\u200b',
		'.',
		'*',
		'👍',
		'Ж',
		'ﬁ',
		'fi',
		'١',
		'text":"',
	];
	const text = fc.array(fc.constantFrom(...pieces), {maxLength: 6}).map(each => each.join(''));
	const room = fc.constantFrom('#main', '#ops', '#ÖPS', '#load', '@', undefined);
	const target = fc.constantFrom<Target | undefined>(
		undefined,
		{room: '#ops'},
		{room: '#load'},
		{room: '#ÖPS', isNotice: true},
		{isTopic: true},
		{room: '@eve', readers, salt: '3'.repeat(32)},
	);
	const found = {yes: 0, no: 0};
	fc.assert(
		fc.property(text, room, fc.array(fc.tuple(text, target), {maxLength: 4}), (query, place, all) => {
			const messages = all.map(each => messageOf(...each));
			for (const filter of [{text: query}, place && {room: place}, place && {room: place, text: query}]) {
				if (!filter) continue;
				const [inBytes, inMessages] = find(filter, ...messages);
				expect(inBytes).toBe(inMessages);
				found[inMessages ? 'yes' : 'no']++;
			}
		}),
		{numRuns: 3000},
	);
	expect(Math.min(found.yes, found.no)).toBeGreaterThan(500);
});

test.each([
	[{text: 'client'}, 'hello', false],
	[{text: '3'}, 'hello', false],
	[{text: 'HELLO  wor'}, 'say hello world', true],
	[{text: 'hello world'}, 'hello\n\tworld', true],
	[{text: 'x.z'}, 'xyz', false],
] as const)('%j in %j: %j', (filter, text, isFound) => {
	expect(find(filter, messageOf(text))).toEqual([isFound, isFound]);
});

test('load-test messages are found only in their own room', () => {
	const load = messageOf('hello', {room: '#load'});
	expect(find({text: 'hello'}, load)).toEqual([false, false]);
	expect(find({text: 'hello', room: '#load'}, load)).toEqual([true, true]);
});

test('a damaged or truncated line counts as a match, so that reading it reveals the damage', () => {
	const line = encodeChatMessage(messageOf('hello'));
	for (const lines of [line.slice(0, -1), line.replace('"at":', '"at"-')])
		expect(hasMatch(lines, createPattern({text: 'hello'})!, () => false)).toBe(true);
	expect(hasMatch(line, createPattern({text: 'hello'})!, () => false)).toBe(false);
});
