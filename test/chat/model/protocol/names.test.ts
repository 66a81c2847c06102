import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import unhomoglyph from 'unhomoglyph';
import {toConversationName} from '../../../../source/chat/model/people/names.ts';
import {nickPattern} from '../../../../source/chat/model/protocol/limits.ts';
import {nameKeyOf} from '../../../../source/chat/model/protocol/names.ts';
import {validateNick} from '../../../../source/chat/model/protocol/nick-validation.ts';
import {validateTarget} from '../../../../source/chat/model/protocol/target-validation.ts';
import {Members} from '../../../../source/chat/model/state/members.ts';
import {decodeRequest, normalizeRequest} from '../../../../source/chat/model/state/request-codec.ts';
import {maxNameKeyLength} from '../../../../source/chat/model/state/request-schemas.ts';
import {nicksAfterAt} from '../../../../source/chat/model/text/addressing.ts';
import {safeNick} from '../../../../source/chat/model/text/safe-nick.ts';

test.each([
	['Alice', 'ALICE', 'аlice', 'alіce', 'al1ce', 'aIice', 'ＡＬＩＣＥ', 'Αlice', 'ᴀlice', 'ᴀʟɪᴄᴇ', 'ꭺlice'],
	['frank', 'ſrank', 'ꜰʀᴀɴᴋ'],
	['bob', 'b0b', 'BOB', 'ВОВ', 'ｂob'],
	['henry', 'Henry', 'Ηenry', 'Неnrу'],
	['system', 'ѕystem', 'SYSTEM'],
	['Zoë', 'ZOË'],
	['ที่', '\u0e17\u0e48\u0e35'],
	['น้ำ', '\u0e19\u0e4d\u0e49\u0e32'],
	['आम', '\u0905\u093eम'],
	['आंख', '\u0905\u093e\u0902ख', '\u0905\u0902\u093eख'],
	['\u095b', '\u091c\u093c', '\u095b\u093c'],
	['\u0b95\u0bca', '\u0b95\u0bc6\u0bbe'],
])('%s has the same key as its lookalikes', (name, ...others) => {
	for (const other of others) expect([other, nameKeyOf(other)]).toEqual([other, nameKeyOf(name)]);
});

test('every name has a key that replicas accept', () => {
	const letter = fc
		.string({unit: 'binary', minLength: 1, maxLength: 1})
		.filter(each => nickPattern.test(each));
	fc.assert(
		fc.property(fc.array(letter, {minLength: 1, maxLength: 16}), letters => {
			expect(nameKeyOf(letters.join('')).length).toBeLessThanOrEqual(maxNameKeyLength);
		}),
	);
	// The worst case: the ligature U+FDFA expands to eighteen characters.
	const nameKey = nameKeyOf('\ufdfa'.repeat(16));
	const opener = {
		standing: 'open' as const,
		invitation: null,
		nameKey,
		device: 'ab'.repeat(16),
		claimsName: true,
	};
	const given = {type: 'openSession', client: 'c', nick: 'n', nonce: 'n', opener} as const;
	const request = normalizeRequest(given);
	const decoded = decodeRequest(JSON.parse(JSON.stringify(request)));
	expect(JSON.stringify(decoded)).toBe(JSON.stringify(request));
	expect(JSON.stringify(given)).not.toBe(JSON.stringify(request));
});

test('distinct names have distinct keys', () => {
	const names = [
		'alice',
		'alice2',
		'alicia',
		'bob',
		'rob',
		'Zoe',
		'日本',
		'日光',
		'иван',
		'a-b',
		'a_b',
		'राम',
		'रमा',
		'रम',
		'ที่',
		'ที',
	];
	expect(new Set(names.map(nameKeyOf)).size).toBe(names.length);
});

test('a homoglyph of an ASCII letter or digit has the same key', () => {
	const skeletonOf = (text: string) => unhomoglyph(text.normalize('NFD')).normalize('NFD');
	const plain = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
	const letters = new Map(Array.from(plain, letter => [skeletonOf(letter), letter]));
	const wrong: string[] = [];
	for (let code = 0x80; code < 0x3_0000; code++) {
		const character = String.fromCodePoint(code);
		const like = nickPattern.test(character) && letters.get(skeletonOf(character));
		if (like && nameKeyOf(character) !== nameKeyOf(like)) wrong.push(`${character} looks like ${like}`);
	}

	expect(wrong).toEqual([]);
});

test('a nick needs a letter or digit, has no invisible characters, and is not the system nick', () => {
	for (const nick of ['alice', '_a_', '-1', 'иван', '日本', 'systems', 'Zoë'])
		expect([nick, validateNick(nick)]).toEqual([nick, undefined]);
	for (const nick of ['-', '--', '__', 'alice\u3164', '\u115f', 'a\u1160b', 'a\u200db', '\uffa0', 'a b', ''])
		expect([nick, validateNick(nick)]).toEqual([nick, expect.stringContaining('a nick is')]);
	for (const nick of ['system', 'SYSTEM'])
		expect([nick, validateNick(nick)]).toEqual([nick, expect.stringContaining('taken')]);
	for (const nick of ['system', 'ѕystem', 'ｓｙｓｔｅｍ', 'systern', 'ꜱʏꜱᴛᴇᴍ', 'syﬆem'])
		expect([nick, new Members().isTaken(nameKeyOf(nick), 'eve')]).toEqual([nick, true]);
	expect(validateTarget({room: '#ops\u3164'}, 'x')).toContain('a room name is');
});

test.each(['हिन्दी', 'தமிழ்', 'রাহুল', 'ਗੁਰੂ', 'සිංහල', 'ދިވެހި', 'สมศักดิ์', 'ສົມສັກ', 'ខ្មែរ', 'ကျော်', 'राम_2'])(
	'%s is valid as a nick and as a room, and is shown as it is',
	name => {
		expect([validateNick(name), validateTarget({room: `#${name}`}, 'x')]).toEqual([undefined, undefined]);
		expect(safeNick(name)).toBe(name);
	},
);

test.each([
	['no letter', '\u093e'],
	['a digit', '१\u093e'],
	['a Latin letter', 'a\u093e'],
	['a letter of another script', 'ก\u093e'],
	['a Latin accent', 'e\u0301'],
	['an Arabic vowel', 'ب\u064e'],
	['a Hebrew vowel', 'ב\u05b8'],
	['Tibetan', 'ཀ\u0f72'],
	['the same mark', 'ท\u0e35\u0e48\u0e35'],
	['four others', 'ကျော်\u1038'],
	['an invisible one', 'ក\u17b4'],
	['a joiner', 'क्\u200dष'],
	['sixteen other code points', `${'रा'.repeat(8)}\u0902`],
])('a mark with %s is refused', (_, name) => {
	expect(validateNick(name)).toMatch(/without (?:the mark )?U\+|counting marks/);
});

test.each([
	['j.smith', ', without "."'],
	['राम.2', ', without "."'],
	['j smith', ', without spaces'],
	['o’neil', ', without "’" (U+2019)'],
	['a\u001b[2J', ', without U+001B'],
	['a\u202eb', ', without U+202E'],
	['a'.repeat(32), ''],
])('the error for the name %j names the character at fault, and no marks', (name, fault) => {
	expect(validateNick(name)).toBe(`a nick is 1 to 16 letters, digits, _ or -${fault}`);
	expect(validateTarget({room: `#${name.toLowerCase()}`}, 'x')).toBe(
		`a room name is # followed by 1 to 31 letters, digits, _ or -${fault}`,
	);
});

test.each([
	['คำ', 'ค\u030aา'],
	['\u095b', '\u091c\u0323'],
	['\u102a', '\u101e\u103c\u1031\u102c\u103a'],
])('%s, which was valid without marks, keeps its key and its conversation', (nick, key) => {
	expect([nameKeyOf(nick), toConversationName(`@${nick}`)]).toEqual([key, `@${nick}`]);
});

test('a name with marks is mentioned as a whole', () => {
	const [hindi, thai] = nicksAfterAt('@राम, @สมศักดิ์ครับ');
	expect(hindi).toEqual(['राम']);
	expect(thai).toContain('สมศักดิ์');
	expect(thai).not.toContain('สมศักด');
});
