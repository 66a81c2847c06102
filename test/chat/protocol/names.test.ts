import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import unhomoglyph from 'unhomoglyph';
import {nickPattern} from '../../../source/chat/protocol/limits.ts';
import {nameKeyOf} from '../../../source/chat/protocol/names.ts';
import {validateNick} from '../../../source/chat/protocol/nick-validation.ts';
import {validateTarget} from '../../../source/chat/protocol/target-validation.ts';
import {Members} from '../../../source/chat/state/members.ts';
import {decodeRequest, maxNameKeyLength, normalizeRequest} from '../../../source/chat/state/requests.ts';

test.each([
	['Alice', 'ALICE', 'аlice', 'alіce', 'al1ce', 'aIice', 'ＡＬＩＣＥ', 'Αlice', 'ᴀlice', 'ᴀʟɪᴄᴇ', 'ꭺlice'],
	['frank', 'ſrank', 'ꜰʀᴀɴᴋ'],
	['bob', 'b0b', 'BOB', 'ВОВ', 'ｂob'],
	['henry', 'Henry', 'Ηenry', 'Неnrу'],
	['system', 'ѕystem', 'SYSTEM'],
	['Zoë', 'ZOË'],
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
	const names = ['alice', 'alice2', 'alicia', 'bob', 'rob', 'Zoe', '日本', '日光', 'иван', 'a-b', 'a_b'];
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
