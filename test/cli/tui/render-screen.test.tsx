import {setTimeout as sleep} from 'node:timers/promises';
import {expect, test} from '@jest/globals';
import {renderScreen} from '../../../cli/tui/components/render-screen.tsx';
import {TerminalInput} from '../../../cli/tui/terminal/terminal-input.ts';
import type {ClientSnapshot} from '../../../source/chat/client/store/client-store.ts';
import type {Effect} from '../../../source/screen/effects.ts';
import {chatMessageOf, createScreen, screenInputOf} from '../../screen/fixtures.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {FakeTerminal} from './fake-terminal.ts';

function start(columns: number, rows: number, change: Parameters<typeof screenInputOf>[0] = {}) {
	const terminal = new FakeTerminal(columns, rows);
	const input = screenInputOf(change);
	const effects: Effect[] = [];
	const listeners = new Set<() => void>();
	let client = input.client;
	const screen = createScreen(input, {
		client: {
			getSnapshot: () => client,
			subscribe: listener => {
				listeners.add(listener);
				return () => listeners.delete(listener);
			},
		},
		size: () => ({columns: terminal.columns, rows: terminal.rows}),
		runEffect: effect => effects.push(effect),
		// The header's clock would otherwise change the frame once a minute.
		now: () => input.now,
	});
	terminal.on('resize', () => screen.refresh());
	const keyboard = new TerminalInput(terminal.streams.stdin);
	const app = renderScreen(
		{...terminal.streams, stdin: keyboard.stream, kittyReply: keyboard.kittyReply},
		{screen},
	);
	keyboard.connect(screen);
	onCleanup(() => app.unmount());
	const updateClient = (change: Partial<ClientSnapshot>) => {
		client = {...client, ...change};
		for (const listener of listeners) listener();
	};
	return {terminal, effects, updateClient};
}

test.each([
	[120, 36, /^╭─ #main .*╭─ Replicas/m],
	[80, 24, /^╭─ Replicas[\s\S]*^╭─ #main/m],
	[60, 20, /^╭─ Replicas[\s\S]*^╭─ #main/m],
	[40, 10, /^╭─ #main/m],
	[39, 9, /^Window 39x9, needs 40x10\./m],
])('draws the whole frame at %dx%d without scrolling', async (columns, rows, sign) => {
	const messages = Array.from({length: 50}, (_, index) => chatMessageOf(index + 1));
	const {terminal} = start(columns, rows, {client: {messages}});
	await terminal.waitFor(text => sign.test(text));
	expect(terminal.scrollback).toBe(0);
	expect(terminal.rawOutput.startsWith('\u001b[?1049h')).toBe(true);
});

test('handles typed keys, a chunk with Enter, and a paste, and moves the cursor', async () => {
	const {terminal, effects} = start(80, 24);
	await terminal.waitFor(text => text.includes('alice>'));
	terminal.keys.write('漢字 hi');
	await terminal.waitFor(text => text.includes('alice> 漢字 hi'));
	expect(terminal.cursor).toEqual({x: '│ alice> '.length + 7, y: 21});
	terminal.keys.write(' there\r');
	await terminal.waitFor(text => /alice> +│/.test(text));
	terminal.keys.write('second');
	await terminal.waitFor(text => text.includes('alice> second'));
	expect(effects).toContainEqual({type: 'say', text: '漢字 hi there'});
	terminal.keys.write('\u001b[200~ pasted\r\ntext\u001b[201~');
	await terminal.waitFor(text => /second pasted +│\n│ +text/.test(text));
	terminal.keys.write('\r');
	await terminal.waitFor(text => /alice> +│/.test(text));
	expect(effects).toContainEqual({type: 'say', text: 'second pasted\ntext'});
});

test("shows no trace of Ink's erase sequences after a redraw", async () => {
	const {terminal} = start(80, 24);
	await terminal.waitFor(text => text.includes('alice>'));
	terminal.keys.write('x');
	await terminal.waitFor(text => text.includes('alice> x'));
	// A sequence that `screenOutput` does not recognize would appear as text before the header.
	expect(terminal.lines[0]).toMatch(/^ Chat +Monitor/);
});

test('enables the kitty keyboard protocol with alternate keys if the terminal supports it', async () => {
	const {terminal} = start(80, 24);
	await terminal.waitFor(() => terminal.rawOutput.includes('\u001b[?u'));
	// The answer may take any time, as over a distant link.
	await sleep(300);
	expect(terminal.rawOutput).not.toContain('\u001b[>5u');
	terminal.keys.write('\u001b[?0u');
	await terminal.waitFor(() => terminal.rawOutput.includes('\u001b[>5u'));
});

test('redraws the whole screen after each of seven resizes', async () => {
	const {terminal} = start(120, 36, {client: {messages: [chatMessageOf(1, {text: 'here'})]}});
	await terminal.waitFor(text => text.includes('─ #main'));
	terminal.keys.write('draft');
	for (const [columns, rows] of [
		[80, 24],
		[60, 20],
		[40, 10],
		[39, 9],
		[60, 20],
		[110, 28],
		[120, 36],
	] as const) {
		terminal.resize(columns, rows);
		const bottom = `╰${'─'.repeat(columns - 2)}╯`;
		const isWhole = (text: string) =>
			columns === 39 ? !/^.{0,38}[╭╮╰╯]/m.test(text) : text.split('\n').at(-2) === bottom;
		await terminal.waitFor(
			text =>
				isWhole(text) && (columns === 39 ? text.startsWith('Window 39x9') : text.includes('alice> draft')),
		);
		expect(terminal.scrollback).toBe(0);
		expect(terminal.lines.join('\n').match(/draft/g)).toHaveLength(1);
	}
});

test('shows each of 10,000 messages while paging up', async () => {
	const messages = Array.from({length: 10_000}, (_, index) => chatMessageOf(index + 1));
	const {terminal} = start(80, 24, {client: {messages}});
	const numbers = (text: string) => [...text.matchAll(/message (\d+)/g)].map(([, number]) => Number(number));
	let seen = numbers(await terminal.waitFor(text => text.includes('message 10000')));
	for (let page = 0; page < 30; page++) {
		const oldest = seen[0]!;
		terminal.keys.write('\u001b[5~');
		seen = numbers(await terminal.waitFor(text => numbers(text)[0]! < oldest));
		// Pages overlap by one row.
		expect(seen.at(-1)).toBe(oldest);
		expect(seen).toEqual(seen.map((_, index) => seen[0]! + index));
	}

	terminal.keys.write('\u001b[1;5H');
	await terminal.waitFor(text => /message 1 /.test(text));
});

test('writes nothing if the frame has not changed', async () => {
	const {terminal, updateClient} = start(120, 36);
	await terminal.waitFor(text => text.includes('alice>'));
	updateClient({});
	await terminal.waitFor(text => text.includes('loading 19 messages'));
	const before = terminal.rawOutput.length;
	for (let count = 0; count < 5; count++) {
		updateClient({});
		await new Promise(resolve => setTimeout(resolve, 60));
	}

	expect(terminal.rawOutput.length).toBe(before);
});

test('leaves auto-wrap on between frames, since a killed process cannot restore it', async () => {
	const {terminal} = start(80, 24);
	await terminal.waitFor(text => text.includes('─ #main'));
	expect(terminal.rawOutput.match(/\u001b\[\?7[hl]/g)!.at(-1)).toBe('\u001b[?7h');
});
