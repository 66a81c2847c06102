import {afterAll, beforeAll, expect, test} from '@jest/globals';
import type {Instance} from 'ink';
import {renderScreen} from '../../../cli/tui/components/render-screen.tsx';
import {emptyScreen} from '../../../cli/tui/screen-content.ts';
import type {ScreenController} from '../../../cli/tui/screen-controller.ts';
import type {Key} from '../../../cli/tui/terminal/key-names.ts';
import {TerminalInput} from '../../../cli/tui/terminal/terminal-input.ts';
import {bindingOf, bindings} from '../../../cli/tui/update/overlay-keys.ts';
import {until} from '../../chat/client/fake-replica.ts';
import {FakeTerminal} from './fake-terminal.ts';
import {screenInputOf, uiStateOf} from './fixtures.ts';

/** Final letters of the escape sequences of cursor keys. Modifiers are a numeric parameter, as in xterm. */
const letters: Readonly<Record<string, string>> = {
	up: 'A',
	down: 'B',
	right: 'C',
	left: 'D',
	home: 'H',
	end: 'F',
};
const numbers: Readonly<Record<string, number>> = {delete: 3, pageup: 5, pagedown: 6};
const single: Readonly<Record<string, string>> = {
	enter: '\r',
	escape: '\u001b',
	tab: '\t',
	backspace: '\u007f',
	'ctrl+_': '\u001f',
	'shift+tab': '\u001b[Z',
	// Only terminals with the kitty keyboard protocol distinguish Shift+Enter from Enter.
	'shift+enter': '\u001b[13;2u',
	wheelup: '\u001b[<64;1;1M',
	wheeldown: '\u001b[<65;1;1M',
};

function bytesOf(name: string): string {
	if (single[name] !== undefined) return single[name];
	if (name.length === 1) return name;
	const parts = name.split('+');
	const last = parts.at(-1)!;
	const [isShift, isAlt, isCtrl] = ['shift', 'alt', 'ctrl'].map(held => parts.slice(0, -1).includes(held));
	const held = 1 + (isShift ? 1 : 0) + (isAlt ? 2 : 0) + (isCtrl ? 4 : 0);
	const parameter = held === 1 ? '' : `;${held}`;
	if (letters[last] !== undefined) return `\u001b[${held === 1 ? '' : '1'}${parameter}${letters[last]}`;
	if (numbers[last] !== undefined) return `\u001b[${numbers[last]}${parameter}~`;
	if (isAlt) return `\u001b${single[last] ?? last}`;
	if (isCtrl && last.length === 1) return String.fromCharCode(last.charCodeAt(0) & 0x1f);
	throw new Error(`no byte sequence is known for ${name}`);
}

const terminal = new FakeTerminal(20, 2);
const arrived: Key[] = [];
const content = emptyScreen(uiStateOf(), screenInputOf({columns: 20, rows: 2}));
const screen = {
	subscribe: () => () => {},
	getContent: () => content,
	dispatch: ({key}: {key: Key}) => arrived.push(key),
} as unknown as ScreenController;
let app: Instance;
beforeAll(() => {
	const {stdin, stdout} = terminal.streams;
	const input = new TerminalInput(stdin);
	input.onReport = key => arrived.push(key);
	app = renderScreen({stdin: input.stream, stdout}, {screen});
	// Reply to Ink's query for kitty keyboard protocol support.
	terminal.keys.write('\u001b[?0u');
});
afterAll(() => app.unmount());

test('maps the bytes of every bound key to its binding', async () => {
	for (const binding of bindings)
		for (const name of binding.keys) {
			arrived.length = 0;
			terminal.keys.write(bytesOf(name));
			await until(`${name} arrives`, () => arrived.length > 0);
			const [key] = arrived;
			const {scope} = binding;
			expect([scope, name, bindingOf('name' in key! ? key.name : key!.text, [scope])]).toEqual([
				scope,
				name,
				binding,
			]);
		}
});

test('enables alternate key reporting if the terminal supports it', async () => {
	await until('the answer of the terminal is used', () => terminal.rawOutput.includes('\u001b[>5u'));
});
