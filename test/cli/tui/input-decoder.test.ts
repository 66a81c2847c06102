import {describe, expect, test} from '@jest/globals';
import {InputDecoder} from '../../../cli/tui/terminal/input-decoder.ts';
import {maxPasteLength} from '../../../source/screen/line-editor.ts';
import {bindings} from '../../../source/screen/update/overlay-keys.ts';

const esc = '\u001b';
const csi = `${esc}[`;

/**
 * Decodes the reads, in which null stands for a timeout. Named keys and other events are shown as `<name>`.
 */
function decoded(...reads: ReadonlyArray<string | null>): string {
	const decoder = new InputDecoder();
	return [...reads, null]
		.flatMap(read => (read === null ? decoder.flush() : decoder.decode(read)))
		.map(event => {
			if (event.type === 'key') return 'text' in event.key ? event.key.text : `<${event.key.name}>`;
			if (event.type === 'background') return `<${event.background}>`;
			return event.type === 'paste' ? `<paste ${event.text}>` : `<${event.type}>`;
		})
		.join('');
}

/** Expects the same result from one read, from every division into two, and from one read per character. */
function expectDecoded(bytes: string, expected: string): void {
	const halves = Array.from(bytes, (_, at) => [bytes.slice(0, at), bytes.slice(at)]);
	for (const reads of [...halves, [...bytes]]) expect([reads, decoded(...reads)]).toEqual([reads, expected]);
}

const finalBytes: Readonly<Record<string, string>> = {
	up: 'A',
	down: 'B',
	right: 'C',
	left: 'D',
	home: 'H',
	end: 'F',
};
const tildeCodes: Readonly<Record<string, readonly number[]>> = {
	home: [1, 7],
	end: [4, 8],
	delete: [3],
	pageup: [5],
	pagedown: [6],
};
const asciiCodes: Readonly<Record<string, number>> = {tab: 9, enter: 13, escape: 27, backspace: 127};
/** The keys of the keypad: their code in the kitty protocol, and their final byte in application mode. */
const keypad: Readonly<Record<string, readonly [code: number, final?: string]>> = {
	...Object.fromEntries(Array.from('pqrstuvwxy', (final, digit) => [digit, [57_399 + digit, final]])),
	'.': [57_409, 'n'],
	'/': [57_410, 'o'],
	'*': [57_411, 'j'],
	'-': [57_412, 'm'],
	'+': [57_413, 'k'],
	enter: [57_414, 'M'],
	'=': [57_415, 'X'],
	',': [57_416, 'l'],
	left: [57_417],
	right: [57_418],
	up: [57_419],
	down: [57_420],
	pageup: [57_421],
	pagedown: [57_422],
	home: [57_423],
	end: [57_424],
	delete: [57_426],
};
const irregular: Readonly<Record<string, readonly string[]>> = {
	'ctrl+_': ['\u001f', `${csi}45:95;6u`, `${csi}27;6;95~`],
	// Only the extended protocols tell Ctrl+H and Ctrl+Backspace from Backspace.
	'ctrl+backspace': [`${csi}127;5u`, `${csi}27;5;127~`],
	'ctrl+h': [`${csi}104;5u`, `${csi}27;5;104~`],
	'shift+tab': [`${csi}Z`, `${csi}9;2u`, `${csi}27;2;9~`],
	wheelup: [`${csi}<64;1;1M`],
	wheeldown: [`${csi}<65;120;36M`],
};

/** Returns every sequence that xterm or kitty sends for a key, in any of their modes. */
function encodingsOf(name: string): readonly string[] {
	if (irregular[name]) return irregular[name];
	const key = name.replace(/^(?:(?:ctrl|alt|shift)\+)+/, '');
	const [isShift, isAlt, isCtrl] = ['shift+', 'alt+', 'ctrl+'].map(each => name.includes(each));
	const pressed = 1 + (isShift ? 1 : 0) + (isAlt ? 2 : 0) + (isCtrl ? 4 : 0);
	// The kitty protocol also reports Caps Lock, Num Lock and repeats.
	const modifiers = [pressed, pressed + 64, pressed + 128, `${pressed}:2`];
	const [keypadCode, keypadFinal] = keypad[key] ?? [];
	const final = finalBytes[key];
	const code = asciiCodes[key] ?? (key.length === 1 ? key.charCodeAt(0) : undefined);
	const sequences: string[] = [];
	const add = (start: string, end: string) =>
		sequences.push(...modifiers.map(each => `${start};${each}${end}`));
	if (keypadCode) add(csi + keypadCode, 'u');
	if (keypadFinal) sequences.push(`${esc}O${pressed === 1 ? '' : pressed}${keypadFinal}`);
	if (final) add(`${csi}1`, final);
	if (final && pressed === 1) sequences.push(csi + final, `${esc}O${final}`);
	for (const number of tildeCodes[key] ?? []) {
		add(csi + number, '~');
		if (pressed === 1) sequences.push(`${csi}${number}~`);
	}

	if (code === undefined) return sequences;
	add(csi + code, 'u');
	sequences.push(`${csi}27;${pressed};${code}~`);
	if (!isShift) sequences.push((isAlt ? esc : '') + String.fromCharCode(isCtrl ? code & 0x1f : code));
	return sequences;
}

describe('InputDecoder', () => {
	test.each([...new Set([...bindings.flatMap(({keys}) => keys), ...Object.keys(keypad)])])(
		'decodes %j in every encoding of xterm and kitty, however it is split',
		name => {
			expect(encodingsOf(name).length).toBeGreaterThan(0);
			for (const bytes of encodingsOf(name)) expectDecoded(bytes, name.length === 1 ? name : `<${name}>`);
		},
	);

	test.each([
		['Russian Ctrl+C', `${csi}1089::99;5u`, '<ctrl+c>'],
		['Greek Ctrl+Shift+C', `${csi}968:936:99;6u`, '<ctrl+c>'],
		// Latin layouts may swap keys, such as Z and Y; there the shortcut follows the letter.
		['German Ctrl+Z', `${csi}122::121;5u`, '<ctrl+z>'],
		['French Alt+1', `${csi}38:49:49;4u`, '<alt+1>'],
		["xterm's Shift+Enter", `${csi}27;2;13~`, '<shift+enter>'],
		['Shift+Backspace', `${csi}127;2u`, '<backspace>'],
		[
			"rxvt's Alt+Up, Shift+Up and Ctrl+Home",
			`${esc}${csi}A${csi}a${csi}7^`,
			'<alt+up><shift+up><ctrl+home>',
		],
		['Enter as CR LF', 'a\r\nb\n', 'a<enter>b<ctrl+j>'],
		['Esc before a key', `${esc}${csi}3~`, '<escape><delete>'],
		['Esc before a word', `${esc}Please`, '<alt+P>lease'],
		['a paste', `${csi}200~/a\r${esc}]0;b\u0007${csi}201~c`, `<paste /a\r${esc}]0;b\u0007>c`],
		[
			'focus changes and replies',
			`${csi}I${csi}O${csi}0n${csi}?1u`,
			'<focusChange><focusChange><reply><reply>',
		],
	])('decodes %s', (_, bytes, expected) => {
		expectDecoded(bytes, expected);
	});

	test.each([
		['foreground colour, BEL', `${esc}]10;rgb:1e1e/1e1e/1e1e\u0007`],
		['palette colour, ST', `${esc}]4;1;rgb:cdcd/0000/0000${esc}\\`],
		['window title', `${esc}]lwork: vim${esc}\\`],
		['setting (DECRQSS)', `${esc}P1$r0;4m${esc}\\`],
		['name and version', `${esc}P>|tmux 3.3a${esc}\\`],
		['graphics', `${esc}_Gi=31;OK${esc}\\`],
		['device attributes', `${csi}?62;22c`],
		['mode report', `${csi}?2004;1$y`],
		['cursor position', `${csi}12;40R`],
		['mouse, X10', `${csi}M !!`],
		['mouse, SGR', `${csi}<0;10;5M${csi}<0;10;5m`],
		['function keys', `${esc}OP${csi}15~${csi}[A${csi}2$${csi}57376u`],
		['a released key', `${csi}97;1:3u`],
		['Super+A', `${csi}97;9u`],
		['a code point out of range', `${csi}9999999u`],
		['a stray end of a paste', `${csi}201~`],
	])('ignores %s', (_, bytes) => {
		expectDecoded(`a${bytes}b`, 'ab');
	});

	test.each([csi, `${csi}1;`, `${esc}O2`, `${esc}]11;rgb`])('drops the truncated sequence %j', start => {
		expect(decoded(start, null, 'hello')).toBe('hello');
		expectDecoded(`${start}\r`, '<enter>');
		expectDecoded(`${start}${csi}A`, '<up>');
	});

	test.each([
		['rgb:ffff/ffff/ffff\u0007', '<light>'],
		[`rgb:FD/F6/E3${esc}\\`, '<light>'],
		[`rgb:0000/2b2b/3636${esc}\\`, '<dark>'],
		['rgba:0000/0000/ffff/ffff\u0007', '<dark>'],
	])('decodes the background %j, even if the link stalls in the middle of it', (colour, expected) => {
		const reply = `${esc}]11;${colour}`;
		expectDecoded(`a${reply}b`, `a${expected}b`);
		for (let at = 1; at < reply.length; at++)
			expect(decoded(reply.slice(0, at), null, `${reply.slice(at)}b`)).toBe(
				`${at === 1 ? '<escape>' : ''}${expected}b`,
			);
	});

	test('decodes a background reply that stalls after its first byte, and then arrives byte by byte', () => {
		expect(decoded(esc, null, ...']11;rgb:ff/ff/ff\u0007b')).toBe('<escape><light>b');
	});

	test('does not take a bracket that is typed after Esc for the start of a reply', () => {
		expect(decoded(esc, null, ']', null)).toBe('<escape>]');
		expect(decoded(esc, null, ']', null, '1')).toBe('<escape>]1');
		expect(decoded(esc, null, ']', 'a')).toBe('<escape>]a');
	});

	test('does not take the slash of a command for the rest of a truncated sequence', () => {
		expectDecoded(`${csi}/msg bob`, '/msg bob');
	});

	test('keeps a paste open while the link stalls, until its end or Ctrl+C', () => {
		expect(decoded(`${csi}200~a\r`, null, `/quit\r${csi}201~`)).toBe('<paste a\r/quit\r>');
		expect(decoded(`${csi}200~a`, null, '\u0003', 'b')).toBe('<paste a>b');
	});

	test.each([
		['the kitty protocol', '99;5u'],
		['Num Lock', '99;133u'],
		['Caps Lock', '99;69u'],
		['both locks and an event type', '99;197:1u'],
		['a Russian layout', '1089::99;5u'],
		["xterm's modifyOtherKeys", '27;5;99~'],
	])('ends a stalled paste at Ctrl+C with %s', (_, sequence) => {
		expect(decoded(`${csi}200~a`, null, csi + sequence, 'b')).toBe('<paste a>b');
	});

	test('keeps a stalled paste open if more text follows a Ctrl+C in the same read', () => {
		expect(decoded(`${csi}200~a`, null, '\u0003b', `\r${csi}201~`)).toBe('<paste a\u0003b\r>');
	});
});

describe('oversized input', () => {
	test('keeps only the start of a paste, and finds an end that is split between reads', () => {
		const reads = Array.from({length: 2500}, (_, index) => String(index).padEnd(4096, '.'));
		const result = decoded(`${csi}200~`, ...reads, `${csi}20`, '1~x');
		expect(result.length).toBe(maxPasteLength + '<paste >x'.length);
		expect(result).toBe(`<paste ${reads.join('').slice(0, maxPasteLength)}>x`);
	});

	test.each([
		[`${esc}]1`, 'a', `${esc}\\`],
		[csi, '1', 'z'],
	])('skips an endless sequence that starts with %j', (start, filler, end) => {
		const reads = Array.from({length: 100}, () => filler.repeat(4096));
		expect(decoded(start, ...reads, ...end, 'x')).toBe('x');
	});
});
