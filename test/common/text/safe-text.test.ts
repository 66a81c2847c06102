import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {safeNick} from '../../../source/chat/model/text/safe-nick.ts';
import {escapeUnprintable, safeLine, safeText, toSafeJson} from '../../../source/common/text/safe-text.ts';
import {anyCharacter} from '../../support/unicode.ts';
import {hostile} from './hostile-text.ts';

test.each(hostile)('safeText handles %s', (_, text, shown) => {
	expect(safeText(text)).toBe(shown);
	expect(safeLine(text)).toBe(shown.replaceAll('\n', '⏎'));
	expect(safeLine(`\t${text}`, {keepsTabs: true})).toMatch(/^\t/);
});

test.each(hostile)('escaping keeps the JSON value and the sanitized form of %s', (_, text, shown) => {
	const json = toSafeJson(text);
	expect(JSON.parse(json)).toBe(text);
	expect(json).not.toMatch(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}\u200b\u{e0041}]/u);
	expect(escapeUnprintable(shown)).toBe(shown);
});

// This is not among the shared samples, because the fixed format of the chat log leaves these characters
// unescaped.
test('the invisible controls for hieroglyphs are dropped or escaped', () => {
	expect(safeText('a\u{13430}b\u{1343f}c')).toBe('abc');
	expect(escapeUnprintable('\u{13430}')).toBe('\\ud80d\\udc30');
});

/** Characters and sequences that are dangerous alone or together. */
const dangerous = [
	...Array.from({length: 0x21}, (_, code) => String.fromCharCode(code)),
	...Array.from({length: 0x21}, (_, code) => String.fromCharCode(0x7f + code)),
	...hostile.flatMap(([, text]) => Array.from(text)),
	...[
		'\x1b[',
		'\x1b]',
		'\x1bP',
		'\x1b\\',
		'\r\n',
		'\u0958',
		'\ufb2c',
		'\u0340',
		'\u1100',
		'\u1161',
		'\u0bc6',
		'\u0bd7',
		...'\u0647\u064e\u0651\u0915\u094d\u200c\u200d',
	],
];
const unit = fc.oneof(
	{weight: 4, arbitrary: fc.constantFrom(...dangerous)},
	{weight: 2, arbitrary: anyCharacter},
);
const codeUnits = fc.array(fc.nat(0xff_ff)).map(units => String.fromCharCode(...units));
const anyText = fc.oneof(fc.string({unit, maxLength: 60}), fc.string({unit: 'binary'}), codeUnits);

const forbidden =
	/[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u2028\u2029\u061c\u200b\u200e\u200f\u202a-\u202e\u2060-\u206f\ufeff\u00ad\u180e\ufff9-\ufffb\u{e0000}-\u{e0fff}]/u;

describe('any text', () => {
	const forms = [(text: string) => safeText(text), (text: string) => safeLine(text), safeNick];

	test.each(forms.map((form, index) => [index, form] as const))(
		'is free of control characters and unchanged by a second call, form %i',
		(_, form) => {
			fc.assert(
				fc.property(anyText, text => {
					const shown = form(text);
					expect(shown).not.toMatch(forbidden);
					expect(shown.isWellFormed()).toBe(true);
					expect(shown).not.toMatch(/(?:\p{M}\u200c?){5}|^\p{M}|(?<![\p{L}\p{M}])\u200c/mu);
					expect(shown).not.toMatch(
						/(?<!\p{Extended_Pictographic}\ufe0f?|\p{Emoji_Modifier})\u200d|\u200d(?!\p{Extended_Pictographic})/u,
					);
					expect(form(shown)).toBe(shown);
				}),
				{numRuns: 1000},
			);
		},
	);

	test('has no newline after safeLine or safeNick', () => {
		fc.assert(fc.property(anyText, text => !safeLine(text).includes('\n') && !safeNick(text).includes('\n')));
	});
});

describe('joiners', () => {
	const [persian, sinhala, bengali] = ['نامه\u200cای', 'ශ්\u200dරී', 'র\u200d্যাব'];
	const exported = (text: string) => safeLine(text, {keepsJoiners: true});

	test.each([persian, sinhala, bengali])('that spell %s are kept, but on the screen only U+200C', word => {
		expect(escapeUnprintable(exported(word))).toBe(word);
		expect(safeText(word)).toBe(word.replace('\u200d', ''));
	});

	test.each([
		['after a Latin letter', 'ad\u200cmin\u200d', 'admin'],
		['after a space or a digit', 'ه \u200c۱\u200d', 'ه ۱'],
		['after a mark without a letter', '\u094d\u200d', ''],
		['after another joiner', 'ه\u200c\u200d\u200cا', 'ه\u200cا'],
		['among more than four marks', `क${'\u0902\u200d'.repeat(9)}`, `क${'\u0902\u200d'.repeat(4)}`],
	])('are dropped %s', (_, text, shown) => {
		expect(exported(text)).toBe(shown);
	});

	test('are escaped in JSON, and marked in names', () => {
		expect(toSafeJson(persian)).toBe('"نامه\\u200cای"');
		expect(safeNick(persian)).toBe('نامه?ای');
	});

	test('never let more than four marks through, and survive escaping and a second call', () => {
		const unit = fc.constantFrom(...'aهक\u0958\u064e\u0651\u094d\u093c\u0301\u200b\u200c\u200d');
		fc.assert(
			fc.property(fc.string({unit, maxLength: 20}), text => {
				const shown = exported(text);
				expect(shown.replaceAll(/\p{Join_Control}/gu, '')).not.toMatch(/\p{M}{5}/u);
				expect([exported(shown), escapeUnprintable(shown)]).toEqual([shown, shown]);
				expect(safeText(safeText(text))).toBe(safeText(text));
			}),
			{numRuns: 3000},
		);
	});
});

describe('limits of safeText', () => {
	test('shows the longest message that replicas accept in full', () => {
		for (const text of ['x'.repeat(4096), 'ü'.repeat(2048), '世'.repeat(1365), '😀'.repeat(1024)])
			expect(safeText(text)).toBe(text);
	});

	test('shows it in full with expanded tabs, and with a label', () => {
		for (const sanitize of [safeText, safeLine])
			expect(sanitize(`(reply) ${'\t'.repeat(4095)}x (edited)`)).toBe(
				`(reply) ${'    '.repeat(4095)}x (edited)`,
			);
	});

	test('ends a text that is too long with an ellipsis, and never inside an emoji', () => {
		expect(safeText('x'.repeat(70_000))).toBe(`${'x'.repeat(65_535)}…`);
		const family = '👨\u200d👩\u200d👧';
		expect(safeText(`${'x'.repeat(65_533)}${family}`)).toBe(`${'x'.repeat(65_533)}👨…`);
		const long = safeText('\t'.repeat(100_000));
		expect(Array.from(long)).toHaveLength(65_536);
		expect(safeText(long)).toBe(long);
	});

	test('keeps any number of lines', () => {
		const lines = (count: number) => Array.from({length: count}, (_, index) => `line ${index}`).join('\n');
		expect(safeText(lines(300))).toBe(lines(300));
		expect(safeLine(lines(30))).toBe(lines(30).replaceAll('\n', '⏎'));
	});

	test('handles a megabyte of control sequences', () => {
		for (const sequence of ['\x1b[', '\x1b]', '\x1b[1', '\u0301', '👩\u200d', '\x9d\x1b', '[', ';\x1b[?'])
			expect(Array.from(safeText(sequence.repeat(300_000))).length).toBeLessThanOrEqual(65_536);
	});
});

test.each([
	['alice', 'alice'],
	['Zoë_7-x', 'Zoë_7-x'],
	['李雷', '李雷'],
	['', '?'],
	['--', '??'],
	['_', '?'],
	['a b', 'a?b'],
	['a\nb', 'a?b'],
	['\x1b[31mroot', 'root'],
	['\u3164', '?'],
	['ad\u200bmin', 'ad?min'],
	['\u202eecila', '?ecila'],
	['x'.repeat(40), 'x'.repeat(16)],
	['😀', '?'],
])('safeNick shows %j as %j', (nick, shown) => {
	expect(safeNick(nick)).toBe(shown);
});

test('safeNick keeps only the brackets around the label of a load session', () => {
	expect(['[ann]', '[a\u001b]', '[[ann]]', 'a[n]'].map(safeNick)).toEqual([
		'[ann]',
		'[a?]',
		'??ann??',
		'a?n?',
	]);
});
