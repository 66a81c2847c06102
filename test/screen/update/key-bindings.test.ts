import {readFileSync} from 'node:fs';
import {describe, expect, test} from '@jest/globals';
import {keyReference} from '../../../docs/tools/key-reference.ts';
import {formatKey} from '../../../source/screen/key-names.ts';
import {normalMode} from '../../../source/screen/modes.ts';
import {isTiny, shownView} from '../../../source/screen/screen-size.ts';
import type {KeyScope} from '../../../source/screen/slash-commands/command.ts';
import {entriesOf} from '../../../source/screen/slash-commands/menu.ts';
import {
	commandOf,
	exampleOf,
	nameOf,
	parseInput,
	slashNames,
	usageOf,
} from '../../../source/screen/slash-commands/slash-commands.ts';
import {bindings} from '../../../source/screen/update/overlay-keys.ts';
import {
	downReplica,
	enterLine,
	pictureOf,
	press,
	replicasOf,
	screenInputOf,
	shownIn,
	uiStateOf,
} from '../fixtures.ts';

describe('key bindings', () => {
	test('bind each key at most once among scopes that are active together', () => {
		const scopes: readonly (readonly KeyScope[])[] = [
			['line', 'anywhere'],
			...(['monitor', 'log', 'events'] as const).map(view => [view, 'panes', 'anywhere'] as const),
			['popup'],
			['dialog'],
			['menu'],
			['search'],
		];
		for (const together of scopes) {
			const keys = bindings.filter(({scope}) => together.includes(scope)).flatMap(each => each.keys);
			expect(keys.filter((key, index) => keys.indexOf(key) !== index)).toEqual([]);
		}
	});

	test('use only keys that terminals can send', () => {
		for (const {keys} of bindings) for (const key of keys) expect(key).not.toMatch(/^f\d|insert|ctrl\+[im]$/);
	});

	test.each([
		['ctrl+g', 'Ctrl+G'],
		['alt+enter', 'Alt+Enter'],
		['up', '↑'],
		['K', 'K'],
		['?', '?'],
		[' ', 'Space'],
	])('show %s as %s', (key, expected) => {
		expect(formatKey(key)).toBe(expected);
	});
});

test('no command that docs/keys.md marks with "asks first" acts without asking', () => {
	const rows = readFileSync('docs/keys.md', 'utf8').matchAll(/\(asks first\).* \| `(.+)` \|$/gm);
	const examples = [...rows].map(([, example]) => example!);
	expect(examples).toContain('/skip');
	const inputs = [replicasOf(5), replicasOf(5, downReplica(1))].map(replicas =>
		screenInputOf({monitor: {replicas}}),
	);
	const acts = (line: string) => inputs.some(input => enterLine(line, input).effects.length > 0);
	expect(examples.filter(acts)).toEqual([]);
});

test('docs/keys.md matches the tables of keys and commands', () => {
	expect(readFileSync('docs/keys.md', 'utf8')).toBe(keyReference());
});

describe('parseInput', () => {
	const command = (name: string, values: object = {}) => ({
		type: 'command',
		name,
		values: {numbers: {}, texts: {}, isTyped: true, ...values},
	});
	test.each([
		['hello', {type: 'text', text: 'hello'}],
		['//usr', {type: 'text', text: '/usr'}],
		['/kill r1', command('kill', {ids: [1]})],
		['/KILL 2 0, r2!', command('kill', {ids: [2, 0], skipConfirmation: true})],
		['/restart all', command('restart', {ids: 'all'})],
		['/loss 10% r0', command('loss', {numbers: {share: 0.1}, ids: [0]})],
		['/skip', command('skip')],
		['/j dev', command('join', {texts: {room: 'dev'}})],
		['/K r1', command('kill', {ids: [1]})],
		['/lea', command('part')],
		['/events view 3', command('events', {texts: {filter: 'view 3'}})],
		['/query bob', command('msg', {texts: {nick: 'bob'}})],
	])('parses %j', (line, expected) => {
		expect(parseInput(line, 3)).toEqual(expected);
	});

	test.each([
		['/kll r1', 'did you mean /kill'],
		['/re r1', '/re is ambiguous: /restart, '],
		['/goto', 'number is missing'],
		['/kill r3', 'r0 to r2'],
		['/skip 1 2', 'unexpected argument: 2'],
		['/loss 2', 'from 0 to 1'],
		['/skip 0', 'a whole number from 1'],
		['/', '/help lists them'],
		['/__proto__', 'unknown command /__proto__'],
	])('refuses %j and gives the reason', (line, why) => {
		const parsed = parseInput(line, 3);
		expect(parsed.type === 'wrong' && parsed.reason).toContain(why);
	});

	test('accepts the example of every command', () => {
		for (const name of slashNames) {
			const parsed = parseInput(exampleOf(name), 3);
			expect([usageOf(name), parsed.type === 'command' && parsed.name]).toEqual([usageOf(name), name]);
		}
	});
});

test.each([
	[120, 36, 'split', 'usable', 'split'],
	[110, 28, 'split', 'usable', 'split'],
	[59, 28, 'split', 'usable', 'chat'],
	[80, 24, 'monitor', 'usable', 'monitor'],
	[60, 20, 'split', 'usable', 'split'],
	[40, 10, 'chat', 'usable', 'chat'],
	[39, 40, 'chat', 'tiny', 'chat'],
	[120, 9, 'chat', 'tiny', 'chat'],
] as const)('%dx%d: %s is %s, and shown as %s', (columns, rows, view, size, shown) => {
	expect([isTiny({columns, rows}), shownView(view, {columns, rows})]).toEqual([size === 'tiny', shown]);
});

test('command names and aliases are unique', () => {
	for (const name of slashNames) expect(nameOf(`/${name}`)).toBe(name);
	const aliases = slashNames.flatMap(name => commandOf(name).aliases ?? []);
	expect(new Set([...aliases, ...slashNames]).size).toBe(aliases.length + slashNames.length);
});

describe('command menu', () => {
	const size = screenInputOf({columns: 80, rows: 24});
	const shown = (script: string, view: 'chat' | 'monitor' = 'chat') =>
		pictureOf(press(uiStateOf({view}), script, size).state, size).split('\n');
	const chosen = (filter: string) => shown(`ctrl+g '${filter}'`).find(row => row.includes('▸'));

	test('groups the commands, starting with those specific to the current view', () => {
		const input = screenInputOf({columns: 80, rows: 24, client: {hasFaultInjection: false}});
		const rows = pictureOf(press(uiStateOf({view: 'chat'}), "'/help' enter", input).state, input);
		expect(rows).toMatch(/│ Chat +│\n│▸ \/nick [\s\S]*│ Messages +│\n│ {2}\/reply /);
		expect(shown('?', 'monitor').join('\n')).toMatch(/On this screen.*\n│▸ \/kill .* K │\n.*\/skip .* S │/);
	});

	test('starts with the faults and the load where they are enabled, but runs none on a second Enter', () => {
		expect(shown("'/help' enter").join('\n')).toMatch(
			/▸ \/kill [\s\S]* \/batch [\s\S]*│ Chat +│\n│ {2}\/nick /,
		);
		expect(press(uiStateOf(), "'/help' enter enter", size)).toMatchObject({
			state: {mode: {type: 'menu'}},
			effects: [],
		});
	});

	test.each([
		['quit', '/quit'],
		['batch', '/batch'],
		['los', '/loss'],
		['mon', '/monitor'],
		['leave', '/part'],
		['rstrt', '/restart'],
		['side by side', '/split'],
		['kill 0 1', '/kill'],
		['cut the word', 'Ctrl+W'],
	])('ranks the best match for "%s" first: %s', (filter, expected) => {
		expect(chosen(filter)).toContain(`▸ ${expected}`);
	});

	test('runs the typed command with its arguments, and always asks for confirmation', () => {
		expect(press(uiStateOf(), "ctrl+g 'kill 0 2!' enter", size).state.mode).toMatchObject({
			title: 'Kill replicas r0 r2?',
		});
		expect(press(uiStateOf({view: 'monitor'}), "/ 'log 12' enter", size).state).toMatchObject({
			view: 'log',
			log: {slot: 12},
		});
		const {state} = press(uiStateOf(), "ctrl+g 'goto' enter", size);
		expect([state.mode, state.toast?.text]).toMatchObject([
			{query: 'goto '},
			'type the rest, as in /goto 12',
		]);
	});

	test('does not start a fault command that was neither named nor selected', () => {
		for (const view of ['monitor', 'log', 'events'] as const) {
			const pressed = (script: string) => press(uiStateOf({view}), script, size).state;
			for (const script of ['/ enter', "/ 'leader' enter"])
				expect(pressed(script)).toMatchObject({
					mode: {type: 'menu'},
					toast: {text: 'type kill to do that'},
				});
			expect(pressed("/ 'replicas' enter")).toMatchObject({mode: normalMode, view: 'monitor'});
			expect(pressed("/ 'leader' down up down enter").mode).toMatchObject({type: 'dialog'});
		}

		const {state} = enterLine('/', size);
		expect(shownIn(state)).toMatchObject({mode: normalMode, line: {text: '/'}, toast: {isError: true}});
	});

	test('explains why a command is unavailable, both in the list and when it is run', () => {
		expect(chosen('load')).toContain('(no load has run: /batch starts one)');
		const {state} = press(uiStateOf(), "ctrl+g 'load' enter", size);
		expect([state.mode.type, state.toast?.text]).toEqual(['menu', 'no load has run: /batch starts one']);
		expect(enterLine('/load', size).state.toast?.text).toBe('no load has run: /batch starts one');
	});

	test.each([0, 5, 80, 200])('shows the full description of entry %d when it is selected', count => {
		const {state} = press(uiStateOf(), `ctrl+g ${'down '.repeat(count)}`, size);
		const {mode} = state;
		if (mode.type !== 'menu') throw new Error('no menu');
		const {description} = entriesOf(mode.query, state, size)[mode.index]!;
		const rows = pictureOf(state, size).split('\n');
		const at = rows.findIndex(row => row.includes('▸'));
		const words = rows
			.slice(at, at + 4)
			.join(' ')
			.split(/[\s│]+/);
		for (const word of description.split(' ')) expect(words).toContain(word);
	});
});
