import {describe, expect, test} from '@jest/globals';
import {current} from '../../../source/screen/state.ts';
import {chatMessageOf, paneText, pictureOf, press, screenInputOf, uiStateOf} from '../fixtures.ts';
import {inLineMode} from '../line-mode-answer.ts';

const start = uiStateOf({view: 'chat'});
const inputOf = (info = {}, text = 'lunch?') =>
	screenInputOf({
		client: {messages: [chatMessageOf(1, {text}), chatMessageOf(2, {nick: 'alice'})]},
		info: {isMember: true, ...info},
		columns: 100,
	});
const input = inputOf();
const lastRowOf = (script: string, info = {}) =>
	pictureOf(press(start, script, inputOf(info)).state, inputOf(info))
		.split('\n')
		.at(-1)!
		.trim();

describe('/select', () => {
	test('selects the message that Shift+↑ selects', () => {
		const {state} = press(start, "'/select' enter", input);
		expect(state.mode).toEqual(press(start, 'shift+up', input).state.mode);
		expect(state.mode).toEqual({type: 'message', position: 2});
	});

	test.each([
		["up enter 'yes' enter", {kind: 'reply', position: 1}],
		['up right 1', {kind: 'react', position: 1}],
		['ctrl+d right enter', {kind: 'delete', position: 2}],
	])('lets a member continue with %s', (script, reference) => {
		const {effects} = press(start, `'/select' enter ${script}`, input);
		expect(effects.filter(({type}) => type === 'say')).toMatchObject([{target: {reference}}]);
	});

	test('keeps the draft if it is chosen from the menu', () => {
		const {state} = press(start, "'yes' ctrl+g 'select' enter enter", input);
		expect(current(state).line).toMatchObject({text: 'yes', reference: {kind: 'reply', position: 2}});
	});

	test.each(['monitor', 'log', 'events'] as const)('gives an error in the %s view', view => {
		const operator = inputOf({isMember: false});
		const {state} = press(uiStateOf({view}), "ctrl+g 'select' enter", operator);
		expect(state).toMatchObject({view, toast: {isError: true, text: 'no message is on the screen'}});
	});

	test('leaves /se to /search', () => {
		for (const each of [input, inputOf({isMember: false})])
			expect(current(press(start, "'/se' tab", each).state).line.text).toBe('/search ');
	});

	test.each(['/reply ', '/reply sure', '/react ', '/react tada', '/delete ', '/delete 0'])(
		'is named by the error of "%s" in the TUI, but not in line mode',
		line => {
			expect(press(start, `'${line}' enter`, input).state.toast).toMatchObject({
				isError: true,
				text: expect.stringContaining('/select'),
			});
			const {output} = inLineMode(line, input);
			expect(output).toEqual([expect.stringMatching(/(as in .* 12.*|whole number from 1)$/)]);
			expect(output[0]).not.toContain('/select');
		},
	);

	test('is named by the menu when that asks for the number of a message', () => {
		expect(press(start, "ctrl+g 'reply' enter", input).state.toast?.text).toContain('/select');
		expect(press(start, "ctrl+g 'goto' enter", input).state.toast?.text).not.toContain('/select');
	});

	test.each(['/goto x', '/react 1 '])('is not named by the error of "%s"', line => {
		const {toast} = press(start, `'${line}' escape enter`, input).state;
		expect(toast).toMatchObject({isError: true, text: expect.not.stringContaining('/select')});
	});
});

describe("Apple's Terminal", () => {
	const apple = {isAppleTerminal: true};

	test('gets hints for the keys that it sends', () => {
		expect(lastRowOf('', apple)).toBe('Enter send  Ctrl+J newline  /select  Ctrl+G commands  /help');
		expect(lastRowOf('')).toBe('Enter send  Alt+Enter newline  Shift+↑ select  Ctrl+G commands  /help');
		expect(lastRowOf("'/select' enter", apple)).toContain('  Ctrl+D delete  ');
		expect(lastRowOf("'/select' enter")).toContain('  Del delete  ');
	});

	test.each([
		[apple, '/more'],
		[{}, 'Alt+M'],
	])('with %j, a long message is folded and unfolded with %s', (info, hint) => {
		const long = inputOf(info, 'line\n'.repeat(15));
		expect(paneText('chat', start, long)).toContain(`5 more lines (${hint})`);
		expect(paneText('chat', press(start, "'/more' enter", long).state, long)).toContain(`fold (${hint})`);
	});

	test.each([
		['a draft', "'draft'"],
		['a blank', "' '"],
		['a draft whose cursor is at its start', "'draft' home"],
		['an edit', "'/edit' enter"],
	])('is not offered /select during %s, unlike the keys of other terminals', (_, script) => {
		expect(lastRowOf(script, apple)).toMatch(/^Enter send .*Ctrl\+J newline {2}Ctrl\+G commands {2}\/help$/);
		expect(lastRowOf(script)).toContain('  Shift+↑ select  ');
		expect(lastRowOf(`${script} end ctrl+u`, apple)).toContain('  /select  ');
	});

	test('keeps all bindings', () => {
		expect(press(start, 'shift+up delete', inputOf(apple)).state.mode.type).toBe('dialog');
	});
});

describe('the toast about switching conversations', () => {
	test.each([{}, {isAppleTerminal: true}])('names commands instead of keys with %j', info => {
		expect(lastRowOf("'/join #dev' enter", info)).toBe(
			'/join #ROOM and /msg NICK switch conversations; /help lists the keys',
		);
	});

	test('names commands that return to an open conversation', () => {
		const stateAfter = (script: string) =>
			press(start, `'/msg bob' enter '/join #main' enter ${script}`, input);
		expect(stateAfter('').state.conversation).toBe('#main');
		expect(stateAfter("'/msg bob' enter").state.conversation).toBe('@bob');
	});
});
