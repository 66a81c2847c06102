import {expect, test} from '@jest/globals';
import {TerminalInput} from '../../../cli/tui/terminal/terminal-input.ts';
import {until} from '../../chat/client/fake-replica.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {FakeTerminal} from './fake-terminal.ts';

/** Opens a `TerminalInput` on a fake terminal, and records the keys and reports that it emits. */
async function open(typedBefore = '') {
	const {streams, keys} = new FakeTerminal(80, 24);
	const received = {keys: '', reports: [] as string[]};
	keys.write(typedBefore);
	const input = new TerminalInput(streams.stdin);
	onCleanup(() => input.stream.setRawMode(false));
	input.stream.on('data', data => {
		received.keys += data;
	});
	input.onReport = ({name}) => received.reports.push(name);
	const write = async (data: string) => {
		keys.write(data);
		await turn();
	};
	await turn();
	return {received, write, input};
}

const turn = async (): Promise<void> => {
	for (let count = 0; count < 3; count++) await new Promise(resolve => setImmediate(resolve));
};

test.each([
	['background colour, BEL', '\u001b]11;rgb:1e1e/1e1e/1e1e\u0007'],
	['palette colour, ST', '\u001b]4;1;rgb:cdcd/0000/0000\u001b\\'],
	['clipboard', '\u001b]52;c;aGVsbG8K\u0007'],
	['window title', '\u001b]lwork: vim\u001b\\'],
	['setting (DECRQSS)', '\u001bP1$r0;4m\u001b\\'],
	['name and version', '\u001bP>|tmux 3.3a\u001b\\'],
	['capability', '\u001bP1+r544e=787465726d\u001b\\'],
	['graphics', '\u001b_Gi=31;OK\u001b\\'],
	['mouse, X10', '\u001b[M !!'],
	['mouse, SGR', '\u001b[<0;10;5M\u001b[<0;10;5m'],
])('swallows a terminal reply, however it is split: %s', async (_, answer) => {
	const {received, write} = await open();
	for (let at = 1; at < answer.length; at++) {
		await write(`a${answer.slice(0, at)}`);
		await write(`${answer.slice(at)}b`);
	}

	expect(received).toEqual({keys: 'ab'.repeat(answer.length - 1), reports: []});
});

test.each([
	['cursor key', '\u001b[1;5A'],
	['application cursor key', '\u001bOA'],
	['keyboard protocol', '\u001b[?1u'],
	['device attributes', '\u001b[?62;22c'],
	['paste', '\u001b[200~one\r\n\u001b]0;two\u0007\u001b[201~'],
	['letter with Alt', '\u001bx'],
	['Enter with Alt', '\u001b\r'],
	['cursor key with Alt', '\u001b\u001b[A'],
	['function key of rxvt', '\u001b[2$'],
])('forwards a sequence in one piece, however it is split: %s', async (_, sequence) => {
	const {received, write} = await open();
	for (let at = 1; at < sequence.length; at++) {
		await write(sequence.slice(0, at));
		await write(sequence.slice(at));
	}

	expect(received).toEqual({keys: sequence.repeat(sequence.length - 1), reports: []});
});

test('treats several lines in one read as a paste, even without bracketed paste', async () => {
	const {received, write} = await open();
	await write('typed\rand\u0015again\ror\r');
	expect(received.keys).toBe('typed\rand\u0015again\ror\r');
	received.keys = '';
	// A long paste arrives in several reads.
	await write('one\rtwo\r');
	await write('three\r');
	await until('the paste', () => received.keys !== '');
	expect(received.keys).toBe('\u001b[200~one\rtwo\rthree\r\u001b[201~');
	await write('\r');
	expect(received.keys.endsWith('~\r')).toBe(true);
});

test.each([
	['Russian Ctrl+C', '\u001b[1089::99;5u', '\u001b[99;5u'],
	['Greek Ctrl+Shift+C', '\u001b[968:936:99;6u', '\u001b[99;6u'],
	['Hebrew Alt+E', '\u001b[1511::101;3u', '\u001b[101;3u'],
	// Latin layouts may swap keys, such as Z and Y; there the shortcut follows the letter.
	['German Ctrl+Z', '\u001b[122::121;5u', '\u001b[122::121;5u'],
])('maps a shortcut to the base layout only if its letter is not Latin: %s', async (_, sent, expected) => {
	const {received, write} = await open();
	await write(sent);
	expect(received.keys).toBe(expected);
});

test('reports the wheel, the focus and Esc', async () => {
	const {received, write} = await open();
	await write('x\u001b[I\u001b[Oy\u001b[<64;10;5M\u001b[<65;120;36M');
	await write('\u001b');
	await until('Esc', () => received.reports.length === 5);
	expect(received).toEqual({
		keys: 'xy',
		reports: ['focus', 'blur', 'wheelup', 'wheeldown', 'escape'],
	});
});

test('delivers a status reply in order with the surrounding keys', async () => {
	const {received, write, input} = await open();
	input.onReport = ({name}) => {
		received.keys += `<${name}>`;
	};
	await write('K\u001b[C\r\u001b[0nä\u001b[0n\u001b[0n');
	await write('b');
	await until('the rest', () => received.keys.endsWith('b'));
	expect(received.keys).toBe('K\u001b[C\r<status>ä<status><status>b');
});

test('recovers from an unterminated reply', async () => {
	const {received, write} = await open();
	await write('\u001b]');
	await write('\u001b[Ahello\u001b[31');
	await write('\r');
	expect(received).toEqual({keys: '\u001b[Ahello\r', reports: []});
});

test('recognises Enter typed before raw mode was enabled', async () => {
	// The terminal driver has already translated Enter to a newline.
	const {received, write, input} = await open('hello\n');
	await write('line\nfeed');
	// Ink enables raw mode when it starts reading.
	input.stream.setRawMode(true);
	await write('\n');
	expect(received.keys).toBe('hello\rline\nfeed\n');
});
