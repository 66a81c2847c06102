import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {escapeUnprintable, safeLine, safeNick, safeText} from '../../source/common/safe-text.ts';
import {hostile} from './hostile-text.ts';

test.each(hostile)('safeText handles %s', (_, text, shown) => {
	expect(safeText(text)).toBe(shown);
	expect(safeLine(text)).toBe(shown.replaceAll('\n', '⏎'));
	expect(safeLine(`\t${text}`, {keepsTabs: true})).toMatch(/^\t/);
});

test.each(hostile)(
	'escapeUnprintable keeps the JSON value and the sanitized form of %s',
	(_, text, shown) => {
		const json = escapeUnprintable(JSON.stringify(text));
		expect(JSON.parse(json)).toBe(text);
		expect(json).not.toMatch(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}\u200b\u{e0041}]/u);
		expect(escapeUnprintable(shown)).toBe(shown);
	},
);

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
	],
];
const unit = fc.oneof(
	{weight: 4, arbitrary: fc.constantFrom(...dangerous)},
	fc.string({unit: 'binary', maxLength: 1}),
);
const codeUnits = fc.array(fc.nat(0xff_ff)).map(units => String.fromCharCode(...units));
const anyText = fc.oneof(fc.string({unit, maxLength: 60}), fc.string({unit: 'binary'}), codeUnits);

const forbidden =
	/[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u2028\u2029\u061c\u200b\u200c\u200e\u200f\u202a-\u202e\u2060-\u206f\ufeff\u00ad\u180e\ufff9-\ufffb\u{e0000}-\u{e0fff}]/u;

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
					expect(shown).not.toMatch(/\p{M}{5}|^\p{M}/mu);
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

describe('limits of safeText', () => {
	test('shows the longest message that replicas accept in full', () => {
		for (const text of ['x'.repeat(4096), 'ü'.repeat(2048), '世'.repeat(1365), '😀'.repeat(1024)])
			expect(safeText(text)).toBe(text);
	});

	test('ends a text that is too long with an ellipsis, and never inside an emoji', () => {
		expect(safeText('x'.repeat(5000))).toBe(`${'x'.repeat(4095)}…`);
		const family = '👨\u200d👩\u200d👧';
		expect(safeText(`${'x'.repeat(4093)}${family}`)).toBe(`${'x'.repeat(4093)}👨…`);
		const long = safeText('\t'.repeat(100_000));
		expect(Array.from(long)).toHaveLength(4096);
		expect(safeText(long)).toBe(long);
	});

	test('keeps any number of lines', () => {
		const lines = (count: number) => Array.from({length: count}, (_, index) => `line ${index}`).join('\n');
		expect(safeText(lines(300))).toBe(lines(300));
		expect(safeLine(lines(30))).toBe(lines(30).replaceAll('\n', '⏎'));
	});

	test('handles a megabyte of control sequences', () => {
		for (const sequence of ['\x1b[', '\x1b]', '\x1b[1', '\u0301', '👩\u200d', '\x9d\x1b', '[', ';\x1b[?'])
			expect(Array.from(safeText(sequence.repeat(300_000))).length).toBeLessThanOrEqual(4096);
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
