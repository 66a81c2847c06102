import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import {encodeLogLine} from '../../../../source/chat/model/state/log-lines.ts';
import {encodeChatMessage} from '../../../../source/chat/model/state/message-codec.ts';
import {
	createPrefilter,
	createTest,
	decodeCandidates,
	type ResolvedFilter,
} from '../../../../source/chat/model/state/message-filter.ts';
import type {ChatMessage, Target} from '../../../../source/chat/model/state/types.ts';
import {searchable, simpleCharacters} from '../../../../source/chat/model/text/searchable.ts';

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
	return [
		decodeCandidates(Buffer.from(lines.join('')), createPrefilter(filter)!)!.some(passes),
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
		'@',
		'＠',
		':',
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
			const messages = all.map((each, index) => ({...messageOf(...each), position: 7 + index}));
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

/** The assigned characters, without most of the ideographs and Hangul syllables. */
const characters = Array.from({length: 0x2fa1e}, (_, code) => String.fromCodePoint(code)).filter(
	(character, code) =>
		!/[\p{Cn}\p{Co}]/u.test(character) &&
		(code % 50 === 0 || !/[\p{Unified_Ideograph}가-힣]/u.test(character)),
);

const candidatesOf = (query: string, ...texts: readonly string[]) =>
	decodeCandidates(
		Buffer.from(texts.map(text => encodeChatMessage(messageOf(text))).join('')),
		createPrefilter({text: query})!,
	)!.map(({text}) => text);

test('the prefilter finds every character by its searchable form', () => {
	const isMissed = (text: string) => candidatesOf(searchable(text), text).length === 0;
	expect(characters.map(character => `a${character}b`).filter(isMissed)).toEqual([]);
});

test('the prefilter never hides a text from a search for a part of it', () => {
	const among = (pattern: RegExp) => {
		const some = characters.filter(character => pattern.test(character));
		return fc.nat(some.length - 1).map(index => some[index]!);
	};
	const character = fc.oneof(
		...[
			/./su,
			/[ -~]/,
			/\p{M}/u,
			/[\u0300-\u0345]/,
			/\p{Changes_When_NFKC_Casefolded}/u,
			/\p{Script=Greek}/u,
			/\p{Script=Hangul}/u,
			/[\u0900-\u0fff]/,
			/[\s\u00ad\u200b-\u200d\ud83d\udc4d]/u,
		].map(among),
	);
	const form = fc.constantFrom<(text: string) => string>(
		text => text,
		text => text.normalize('NFD'),
		text => text.toUpperCase(),
	);
	const texts = fc.tuple(fc.array(character, {maxLength: 40, size: 'max'}), form);
	let matches = 0;
	fc.assert(
		fc.property(texts, fc.nat(20), fc.integer({min: 1, max: 50}), ([parts, spell], start, length) => {
			const text = spell(parts.join(''));
			const query = searchable(text).slice(start, start + length);
			if (query === '' || !createTest({text: query})(messageOf(text))) return;
			matches++;
			expect(candidatesOf(query, text)).toEqual([text]);
		}),
		{numRuns: 5000, seed: 1},
	);
	expect(matches).toBeGreaterThan(2500);
});

test('lone surrogates around an invisible character are found as the character that they form', () => {
	expect(find({text: '👍'}, messageOf('\ud83d\u200b\udc4d'))).toEqual([true, true]);
});

test('simple characters are normalized as all others are', () => {
	const all = Array.from({length: 0xd800}, (_, code) => String.fromCharCode(code)).join('');
	const simple = all.match(new RegExp(`[${simpleCharacters}]`, 'g'))!.join('');
	// The invisible character keeps the second text off the fast path.
	expect(searchable(simple) === searchable(`${simple}\u200b`)).toBe(true);
});

test('in every script, a line is decoded only if it contains the words', () => {
	const samples = [
		['СКОРО иду', 'Иду обедать — скоро'],
		['deja 👍', 'déjà vu 🎉👍🤔 ❤️'],
		['GĘŚLĄ', 'zażółć "gęślą" jaźń'],
		['strasse', 'Die Straße\nist groß'],
		['ΟΔΟΣ', 'η οδός είναι κλειστή'],
		['viet', 'Tiếng Việt rất đẹp'],
		['ご飯', '昼ご飯に行きます。'],
		['午饭', '我们去吃午饭，好吗？'],
		['점심', '점심 먹으러 가요 ㅋㅋ'],
		['שָׁלוֹם', 'שָׁלוֹם לכולם'],
		['بكم', 'مَرْحَبًا بكم'],
		['दुनिया', 'नमस्ते दुनिया'],
		['வணக்கம்', 'வணக்கம் உலகம்'],
		['น้ำ', 'ขอน้ำหน่อย'],
	] as const;
	const texts = samples.map(([, text]) => text);
	expect(candidatesOf('zebra', ...texts)).toEqual([]);
	for (const [query, text] of samples) expect(candidatesOf(query, ...texts)).toEqual([text]);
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
		expect(decodeCandidates(Buffer.from(lines), createPrefilter({text: 'hello'})!)).toBeUndefined();
	expect(decodeCandidates(Buffer.from(line), createPrefilter({text: 'hello'})!)).toHaveLength(1);
});
