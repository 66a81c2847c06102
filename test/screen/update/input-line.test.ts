import {describe, expect, test} from '@jest/globals';
import {ConversationFile} from '../../../cli/saved/conversation-file.ts';
import {ClientStore} from '../../../source/chat/client/store/client-store.ts';
import {current, initialUiState, type UiState, type UpdateResult} from '../../../source/screen/state.ts';
import {conversationsAfterLeaving} from '../../../source/screen/update/conversations.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {applyEvents, chatMessageOf, pictureOf, press, screenInputOf, uiStateOf} from '../fixtures.ts';
import {inLineMode} from '../line-mode-answer.ts';

const inputWith = (ownText: string) =>
	screenInputOf({
		client: {
			messages: [chatMessageOf(1, {text: 'lunch?'}), chatMessageOf(2, {nick: 'alice', text: ownText})],
		},
		columns: 80,
		rows: 24,
	});
const input = inputWith('at nono');
const start = uiStateOf({view: 'chat'});
const sent = ({effects}: UpdateResult) =>
	effects.flatMap(effect => (effect.type === 'say' ? [{text: effect.text, ...effect.target}] : []));
const typed = (script: string, state = start) => sent(press(state, script, input));
const pasted = (text: string): UiState => applyEvents(start, [{type: 'paste', text}], input).state;
const edit = {reference: {kind: 'edit', position: 2}};
const reply = {reference: {kind: 'reply', position: 1}};

test.each([
	["'one two' ctrl+backspace 'more' enter", 'one more'],
	["'one two' home ctrl+delete 'just' enter", 'just two'],
	["'one two' ctrl+h enter", 'one tw'],
])('Ctrl with Backspace or Delete cuts a word, but Ctrl+H one character: %s', (script, text) => {
	expect(typed(script)).toEqual([{text}]);
});

describe('Up and Down', () => {
	/** Returns the input line after the keys. `|` marks the cursor, and a row has 69 columns. */
	function lineAfter(before: string, script: string, inputHistory: readonly string[] = []): string {
		const line = {...current(start).line, text: before.replace('|', ''), cursor: before.indexOf('|')};
		const {text, cursor} = current(
			press(uiStateOf({view: 'chat', line, inputHistory}), script, input).state,
		).line;
		return `${text.slice(0, cursor)}|${text.slice(cursor)}`;
	}
	const row = 'x'.repeat(69);

	test.each([
		['to a shorter line below', 'one\nlonger|\nx', 'down', 'one\nlonger\nx|'],
		['to a shorter line above', 'one\nlonger|\nx', 'up', 'one|\nlonger\nx'],
		['not above the first row', 'on|e\ntwo', 'up', 'on|e\ntwo'],
		['not below the last row', 'one\ntw|o', 'down', 'one\ntw|o'],
		['across an empty line', '|\n\nx', 'down down', '\n\n|x'],
		['up a wrapped row', `${row}ab|`, 'up', `xx|${row.slice(2)}ab`],
		['down from the first column', `|${row}ab`, 'down', `${row}a|b`],
		['from the end of a full row', `${row}${row}|`, 'up', `${row}|${row}`],
		['to rows that are out of view', `${row.repeat(7)}a|`, 'up '.repeat(7), `x|${row.repeat(7).slice(1)}a`],
		['by the columns of wide characters', `${'語'.repeat(34)}xabcd|`, 'up', `語語|${'語'.repeat(32)}xabcd`],
		['by the columns of a tab', '\t|a\nabcdef', 'down', '\ta\nabcd|ef'],
	])('move %s', (_, before, script, after) => {
		expect(lineAfter(before, script)).toBe(after);
	});

	test('browse the history from the first row, and pass each entry with one key', () => {
		const history = [`${row}a, older`, `${row}a, newer`];
		expect(lineAfter(`${row}a|`, 'up up', history)).toBe(`${history[1]}|`);
		expect(lineAfter('|', 'up up', history)).toBe(`${history[0]}|`);
		expect(lineAfter('|', 'up up down down', history)).toBe('|');
	});
});

describe('replying and editing', () => {
	test.each(["'/edit' enter ctrl+u", "'/edit 2 '"])(
		'keep an edit that is too long in the line after %s',
		script => {
			const text = 'ü'.repeat(2048);
			const refused = press(start, `${script} '${text}!' enter`, input);
			expect(sent(refused)).toEqual([]);
			expect(pictureOf(refused.state, input)).toContain('this edit has 4097 bytes');
			expect(typed('backspace enter', refused.state)).toEqual([{text, ...edit}]);
		},
	);

	test('do not let the next character replace an edit that is too long', () => {
		const text = 'x'.repeat(4097);
		const {state} = press(start, `'/edit' enter ctrl+u '${text}' enter 'y'`, input);
		expect(current(state).line).toMatchObject({text: `${text}y`, ...edit});
	});

	test.each([
		["'/edit' enter home 'FYI ' enter", {text: 'FYI at nono', ...edit}],
		["'/edit' enter ctrl+u 'at noon' enter", {text: 'at noon', ...edit}],
		["'/reply 1' enter 'good' home 'very ' enter", {text: 'very good', ...reply}],
		["'/reply 1' enter 'no' ctrl+u 'yes' enter", {text: 'yes', ...reply}],
	])('survive any editing of the text: %s', (script, expected) => {
		expect(typed(script)).toEqual([expected]);
	});

	test.each(["'/reply 1' enter", "'/edit' enter ctrl+u"])('do not publish a command after %s', script => {
		expect(typed(`${script} '/msg bob secret' enter alt+1 'hi' enter right enter`)).toEqual([
			{text: 'secret', room: '@bob'},
			{text: 'hi'},
		]);
	});

	test.each(['escape', 'ctrl+c', 'ctrl+u ctrl+c'])('end with %s', keys => {
		expect(typed(`'/edit' enter ${keys} 'hi' enter`)).toEqual([{text: 'hi'}]);
	});

	test('belong to their conversation', () => {
		const script = "'/join ops' enter alt+1 '/edit' enter alt+2 'hi' enter alt+1 '!' enter";
		expect(typed(script)).toEqual([
			{text: 'hi', room: '#ops'},
			{text: 'at nono!', ...edit},
		]);
	});

	test('are restored with the draft after a restart', async () => {
		const file = new ConversationFile(`${temporaryDirectory()}/state.json`, new ClientStore().correspondents);
		const {state} = press(start, "'/edit' enter", input);
		file.write({...state, conversations: conversationsAfterLeaving(state, input)});
		const restored = initialUiState({
			...file.read(),
			nick: 'alice',
			view: 'chat',
			theme: 'dark',
		});
		expect(typed("'!' enter", restored)).toEqual([{text: 'at nono!', ...edit}]);
	});

	test('refuse an empty edit', () => {
		const result = press(start, "'/edit' enter ctrl+u enter", input);
		expect([sent(result), result.state.toast?.text]).toEqual([[], expect.stringContaining('/delete 2')]);
	});

	test.each(['    return s[ :-1:]', '12 monkeys', '// a comment'])('leave the rest of %j as it is', text => {
		expect(sent(press(start, "'/edit' enter '!' enter", inputWith(text)))).toEqual([
			{text: `${text}!`, ...edit},
		]);
	});
});

describe('a slash that may not mean a command', () => {
	test.each([
		['after a blank', press(start, "' /msg bob the password'", input).state, ' /msg bob the password'],
		['in a paste', pasted('/msg bob the password'), '/msg bob the password'],
	])('is a question %s', (_, state, text) => {
		expect(pictureOf(press(state, 'enter', input).state, input)).toContain('Is this a command or a message?');
		expect(typed('enter enter enter', state)).toEqual([]);
		expect(typed('enter right enter', state)).toEqual([{text: 'the password', room: '@bob'}]);
		expect(typed('enter right right enter', state)).toEqual([{text}]);
	});

	test('stays text when the message is recalled from the history', () => {
		const script = 'enter right right enter up enter';
		expect(typed(script, pasted('/quit'))).toEqual([{text: '/quit'}, {text: '/quit'}]);
	});

	test.each(['// a comment', '/* a comment */'])('is no question in the paste %j', text => {
		expect(typed('enter', pasted(text))).toEqual([{text}]);
	});

	test('is not sent in line mode after a blank', () => {
		expect(inLineMode(' /msg bob the password', input)).toMatchObject({
			output: [expect.stringMatching(/^not sent/)],
			effects: [],
		});
	});
});

describe('the text of a message', () => {
	test.each([
		["':smile: :tada::white_check_mark:!'", '😄 🎉✅!'],
		["'`a :smile:` :smile:'", '`a :smile:` 😄'],
		["':smile:' ctrl+_", ':smile:'],
		["'/me :wave:'", '* alice 👋'],
	])('gets an emoji for a shortcode while %s is typed', (script, text) => {
		expect(typed(`${script} enter`)).toEqual([{text}]);
	});

	test.each(['s[:-1:]', '1:100:2 std::x::y', 'https://a.example/?:smile:', ':no_such_name: :constructor:'])(
		'stays %j if it is typed',
		text => {
			expect(typed(`'${text}' enter`)).toEqual([{text}]);
		},
	);

	test('is never changed if it is pasted', () => {
		expect(typed('enter', pasted('a :smile: b'))).toEqual([{text: 'a :smile: b'}]);
	});

	test('keeps its indentation after a command', () => {
		expect(typed("'/msg bob' ctrl+j '    code' enter")).toEqual([{text: '    code', room: '@bob'}]);
	});
});

test.each(['right 1', 'ctrl+y', 'up ctrl+e'])(
	'text arrives as typed after the action %s on a selected message',
	keys => {
		const {state} = press(start, `shift+up ${keys}`, input);
		for (const text of ['exactly', 'yes please', 'really?', 'ok then', '12:30 is fine'])
			expect(typed(`'${text}' enter`, state)).toEqual([{text}]);
	},
);
