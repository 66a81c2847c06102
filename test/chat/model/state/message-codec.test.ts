import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import {decodeChatMessage, encodeChatMessage} from '../../../../source/chat/model/state/message-codec.ts';
import type {ChatMessage} from '../../../../source/chat/model/state/types.ts';

const count = fc.nat(Number.MAX_SAFE_INTEGER - 1);
const anyMessage = (text: fc.Arbitrary<string>): fc.Arbitrary<ChatMessage> =>
	fc.record({
		position: count,
		slot: count,
		client: text,
		sequence: count,
		author: text,
		nick: text,
		text,
		at: count,
	});
const messageOf = (text: string): ChatMessage => ({
	position: 1,
	slot: 2,
	client: 'c',
	sequence: 3,
	author: 'p',
	nick: 'n',
	text,
	at: 4,
});

test('encodes printable text like JSON.stringify', () => {
	const printable = fc.string({unit: fc.constantFrom(...' aZ09~!"\\/\'éß世界𝄞😀؋क\u0301\u00a0')});
	fc.assert(
		fc.property(fc.oneof(anyMessage(printable), anyMessage(fc.string())), each => {
			expect(encodeChatMessage(each)).toBe(`${JSON.stringify(each)}\n`);
		}),
		{numRuns: 500},
	);
});

test('decodes any text unchanged, and keeps it on one line', () => {
	const anything = fc.oneof(
		fc.string({unit: 'binary'}),
		fc.array(fc.nat(0xff_ff)).map(units => String.fromCharCode(...units)),
	);
	fc.assert(
		fc.property(anyMessage(anything), each => {
			const text = encodeChatMessage(each);
			const line = JSON.parse(text);
			expect(decodeChatMessage(line)).toEqual(each);
			expect(Object.keys(line)).toEqual(Object.keys(each));
			expect(text.indexOf('\n')).toBe(text.length - 1);
			expect(Buffer.from(text).toString()).toBe(text);
		}),
		{numRuns: 500},
	);
});

test('escapes exactly the characters that are not printable', () => {
	/** Matches invisible, bidi, control, private-use and surrogate characters, using Node's Unicode tables. */
	const unprintable =
		/[\p{Cc}\p{Cs}\p{Co}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\p{Bidi_Control}\u202f\u205f\ufff9-\ufffb\ufffe\uffff\u{ffffe}\u{fffff}\u{10fffe}\u{10ffff}]/u;
	const codes = Array.from({length: 0x11_00_00}, (_, code) => code);
	for (let from = 0; from < codes.length; from += 0x1000) {
		// Separated by spaces, so that two surrogates do not become a pair.
		const characters = codes.slice(from, from + 0x1000).map(code => String.fromCodePoint(code));
		const expected = characters.map(character => {
			if (character === '"' || character === '\\') return `\\${character}`;
			if (!unprintable.test(character)) return character;
			return character
				.split('')
				.map(unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
				.join('');
		});
		expect(encodeChatMessage(messageOf(characters.join(' ')))).toBe(
			`{"position":1,"slot":2,"client":"c","sequence":3,"author":"p","nick":"n","text":"${expected.join(' ')}","at":4}\n`,
		);
	}
});

const valid = {position: 1, slot: 2, client: 'c', sequence: 3, author: 'p', nick: 'n', text: 't', at: 4};
test.each([
	{},
	{position: 1},
	{...valid, position: -1},
	{...valid, slot: 2.5},
	{...valid, client: 7},
	{...valid, author: null},
	{...valid, sequence: '3'},
	{...valid, at: Number.POSITIVE_INFINITY},
	{...valid, unknown: 1},
])('refuses an invalid line: %j', line => {
	expect(decodeChatMessage(line)).toBeUndefined();
});
