import {expect, test} from '@jest/globals';
import {TerminalInput} from '../../../cli/tui/terminal/terminal-input.ts';
import {until} from '../../chat/client/fake-replica.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {FakeTerminal} from './fake-terminal.ts';

/** A terminal, the keys and pastes that Ink receives from it, and the reports. */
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
])('swallows an answer of the terminal, wherever it is split: %s', async (_, answer) => {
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
])('passes on in one piece, wherever it is split: %s', async (_, sequence) => {
	const {received, write} = await open();
	for (let at = 1; at < sequence.length; at++) {
		await write(sequence.slice(0, at));
		await write(sequence.slice(at));
	}

	expect(received).toEqual({keys: sequence.repeat(sequence.length - 1), reports: []});
});

test('several lines in one read are a paste, also without its marks', async () => {
	const {received, write} = await open();
	await write('typed\rand\u0015again\ror\r');
	expect(received.keys).toBe('typed\rand\u0015again\ror\r');
	received.keys = '';
	// A long paste comes in several reads.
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
	// Z and Y change their places between Latin keyboards, and their names go with them.
	['German Ctrl+Z', '\u001b[122::121;5u', '\u001b[122::121;5u'],
])('takes shortcuts by the place of the key if its letter is not Latin: %s', async (_, sent, expected) => {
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

test('reports the status between the keys before it and those behind it', async () => {
	const {received, write, input} = await open();
	input.onReport = ({name}) => {
		received.keys += `<${name}>`;
	};
	await write('K\u001b[C\r\u001b[0nä\u001b[0n\u001b[0n');
	await write('b');
	await until('the rest', () => received.keys.endsWith('b'));
	expect(received.keys).toBe('K\u001b[C\r<status>ä<status><status>b');
});

test('goes on after an answer that never ends', async () => {
	const {received, write} = await open();
	await write('\u001b]');
	await write('\u001b[Ahello\u001b[31');
	await write('\r');
	expect(received).toEqual({keys: '\u001b[Ahello\r', reports: []});
});

test('Enter is Enter also before the program reads the keyboard', async () => {
	// The driver has made a newline of Enter.
	const {received, write, input} = await open('hello\n');
	await write('line\nfeed');
	// Ink does this when it begins to read.
	input.stream.setRawMode(true);
	await write('\n');
	expect(received.keys).toBe('hello\rline\nfeed\n');
});
