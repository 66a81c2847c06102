import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import {encodeLogLine} from '../../../source/chat/state/log-lines.ts';
import {encodeChatMessage} from '../../../source/chat/state/message-codec.ts';
import {
	createPattern,
	createTest,
	decodeCandidates,
	type ResolvedFilter,
} from '../../../source/chat/state/message-filter.ts';
import type {ChatMessage, Target} from '../../../source/chat/state/types.ts';
import {searchable, simpleCharacters} from '../../../source/common/searchable.ts';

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
function find(filter: ResolvedFilter, ...messages: readonly ChatMessage[]) {
	const lines = [
		encodeLogLine({position: 6, slot: 8, noOp: true}),
		...messages.map(encodeChatMessage),
		encodeLogLine({position: 7, slot: 10, endSession: client}),
	];
	const passes = createTest(filter);
	return [decodeCandidates(lines.join(''), createPattern(filter)!)!.some(passes), messages.some(passes)];
}

test('searching the raw bytes agrees with searching decoded messages', () => {
	const pieces = [
		'a',
		'A',
		'B',
		'k',
		'\u212a',
		'e',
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
		'ж',
		'И',
		'\u0306',
		'й',
		'İ',
		'ı',
		'i',
		'か',
		'\u3099',
		'が',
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
	[{text: 'cafe'}, 'at the CAFÉ', true],
	[{text: 'café'}, 'at the cafe', true],
	[{text: 'viet οδος'}, 'Việt οδός', true],
	[{text: 'мои'}, 'мой', false],
	[{text: 'か'}, 'é が', false],
	[{text: 'x.z'}, 'xyz', false],
	[{text: 'review PR'}, 'the PR is up, please review', true],
	[{text: 'review PR'}, 'please review', false],
	[{text: 'istanbul'}, 'İstanbul is big', true],
	[{text: 'İSTANBUL'}, 'istanbul is big', true],
	[{text: 'ОБЕД иду'}, 'Иду обедать', true],
] as const)('%j in %j: %j', (filter, text, isFound) => {
	expect(find(filter, messageOf(text))).toEqual([isFound, isFound]);
});

test('the prefilter finds every character by its searchable form', () => {
	const missed = [];
	const isCandidate = createPattern({text: 'no such words'})!;
	for (let code = 0x21; code < 0x1fc00; code = code === 0x33ff ? 0x1f000 : code + 1) {
		const character = String.fromCodePoint(code);
		const line = encodeChatMessage(messageOf(character));
		// Only simple characters are compared with the query; the others always make a candidate.
		if (line.search(isCandidate) !== -1) continue;
		if (!createPattern({text: character})!.test(line)) missed.push(character);
	}

	expect(missed).toEqual([]);
});

test('simple characters are normalized as all others are', () => {
	const all = Array.from({length: 0xd800}, (_, code) => String.fromCharCode(code)).join('');
	const simple = all.match(new RegExp(`[${simpleCharacters}]`, 'g'))!.join('');
	// The invisible character keeps the second text off the fast path.
	expect(searchable(simple) === searchable(`${simple}\u200b`)).toBe(true);
});

test('a line in a common script is decoded only if it contains the words', () => {
	const texts = [
		'Иду обедать — скоро',
		'déjà vu 🎉👍🤔',
		'昼ご飯に行きます。',
		'점심 먹으러 가요',
		'שלום',
		'مرحبا',
	];
	const lines = texts.map(text => encodeChatMessage(messageOf(text))).join('');
	expect(decodeCandidates(lines, createPattern({text: 'зебра'})!)).toEqual([]);
	expect(decodeCandidates(lines, createPattern({text: 'СКОРО иду'})!)).toHaveLength(1);
});

test.each([
	[{from: 'robert', author: readers[0]}, true],
	[{from: 'robert', author: readers[0], room: '#ops', text: 'hello'}, true],
	[{from: 'bob', author: readers[1]}, false],
	[{from: 'BOB'}, true],
	[{from: 'robert'}, false],
])('%j selects by the owner of the nick, or else by the nick: %j', (filter, isFound) => {
	const message = {...messageOf('hello', {room: '#ops'}), author: readers[0]!};
	expect(find(filter, message)).toEqual([isFound, isFound]);
});

test('load-test messages are found only in their own room', () => {
	const load = messageOf('hello', {room: '#load'});
	expect(find({text: 'hello'}, load)).toEqual([false, false]);
	expect(find({text: 'hello', room: '#load'}, load)).toEqual([true, true]);
});

test('a damaged or truncated line is reported, so that a verified read reveals the damage', () => {
	const line = encodeChatMessage(messageOf('hello'));
	for (const lines of [line.slice(0, -1), line.replace('"at":', '"at"-')])
		expect(decodeCandidates(lines, createPattern({text: 'hello'})!)).toBeUndefined();
	expect(decodeCandidates(line, createPattern({text: 'hello'})!)).toHaveLength(1);
});
