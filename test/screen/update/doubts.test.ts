import {describe, expect, test} from '@jest/globals';
import {emptyLine, maxDraftLength, withText} from '../../../source/screen/line-editor.ts';
import {current, type UpdateResult} from '../../../source/screen/state.ts';
import {applyEvents, chatMessageOf, pictureOf, press, screenInputOf, uiStateOf} from '../fixtures.ts';

const own = ['see you at noon', 'two people are comming'];
const input = screenInputOf({
	client: {people: [], messages: own.map((text, index) => chatMessageOf(index + 1, {nick: 'alice', text}))},
});
const start = uiStateOf({view: 'chat'});
const sent = ({effects}: UpdateResult) =>
	effects.flatMap(effect =>
		effect.type === 'say' ? `${effect.target?.room ?? '#main'} ${effect.text}` : [],
	);
const typed = (script: string, state = start) => press(state, script, input);

/** Checks that a script ends in a question, at which Enter keeps the line and confirming sends it. */
function expectQuestion(script: string, reason: string, confirmed: string): void {
	const asked = typed(script);
	expect(sent(asked)).toEqual([]);
	expect(pictureOf(asked.state, input)).toContain(reason);
	const cancelled = typed('enter', asked.state);
	expect(sent(cancelled)).toEqual([]);
	expect(current(cancelled.state).line.text).not.toBe('');
	expect(sent(typed("right enter 'next' enter", asked.state))).toEqual([
		confirmed,
		`${confirmed.split(' ')[0]} next`,
	]);
}

describe('the first message after Alt and a digit', () => {
	const opened = "'/join #ops' enter '/msg eve' enter '/msg ann' enter";

	test.each([
		["alt+1 '234 is the code' enter", 'You left @ann', '#main 234 is the code'],
		["'it is ' alt+1 alt+2 '34' enter", 'You left @ann', '#ops 34'],
		["'it is ' alt+3 '4' enter", 'You left @ann', '@eve 4'],
		["alt+3 alt+4 '5 is the code' enter", 'You left @eve', '@ann 5 is the code'],
		["alt+3 'it is ' alt+4 '5' enter", 'You left @eve', '@ann 5'],
		["alt+1 '//2 of it' enter", 'You left @ann', '#main /2 of it'],
		["alt+1 '/topic 2' enter", 'You left @ann', '#main 2'],
		["'/join #main' enter '/msg ann it is ' alt+2 '34' enter", 'You left a private message', '#ops 34'],
	])('asks if a private conversation was left: %s', (script, reason, confirmed) => {
		expectQuestion(`${opened} ${script}`, reason, confirmed);
	});

	test.each([
		["alt+1 alt+4 'hi' enter", '@ann hi'],
		["alt+4 'hi' enter", '@ann hi'],
		["alt+1 '/msg eve hi' enter", '@eve hi'],
		["alt+1 '/join #main' enter 'hi' enter", '#main hi'],
		["'/join #main' enter alt+2 'hi' enter", '#ops hi'],
		["'/join #main' enter alt+4 'hi' enter", '@ann hi'],
	])('does not ask otherwise: %s', (script, message) => {
		expect(sent(typed(`${opened} ${script}`))).toEqual([message]);
	});
});

describe('a pause after Alt and a digit', () => {
	const inPrivate = typed("'/join #ops' enter '/msg ann' enter").state;
	const sentAfter = (before: string, pauseMs: number) =>
		sent(press(typed(before, inPrivate).state, "'hi' enter", {...input, now: input.now + pauseMs}));

	test.each([
		['alt+1', 999, []],
		['alt+1', 1000, ['#main hi']],
		['alt+1 alt+2', 1000, ['#ops hi']],
		["'it is' alt+1", 60_000, []],
		["'it is' alt+1 alt+2", 60_000, []],
		["'it is ' alt+1 alt+3", 0, ['@ann it is hi']],
	])('after %s and %d ms sends %j', (before, pauseMs, messages) => {
		expect(sentAfter(before, pauseMs)).toEqual(messages);
	});
});

describe('the message after a refused command', () => {
	test.each(['/mgs ann 1234', '/msg ann, bob 1234', '/reply 99 1234', '/join @ann'])(
		'asks after %s',
		line => {
			expectQuestion(`'${line}' enter 'more' enter`, 'An earlier line may have named', '#main more');
		},
	);

	test.each([
		"'/hlep' enter",
		"'/jion #ops' enter",
		"'/kill r9' enter",
		"'/mgs ann 1234' enter ctrl+c",
		"'/mgs ann 1234' enter '/join #main' enter",
	])('does not ask after %s', script => {
		expect(sent(typed(`${script} 'hi' enter`))).toEqual(['#main hi']);
	});
});

describe('text that is typed into a question', () => {
	const asked = "'/msg ann' enter alt+1 'one' enter";

	test('continues the message, which asks again', () => {
		expectQuestion(`${asked} 'two' enter`, 'You left @ann', '#main one\ntwo');
	});

	test('runs as a command, and leaves the message in the history', () => {
		const result = typed(`${asked} '/msg eve two' enter alt+1 up up`);
		expect(sent(result)).toEqual(['@eve two']);
		expect(current(result.state).line.text).toBe('one');
	});

	test('neither confirms a deletion nor is sent unasked', () => {
		expectQuestion("'/delete 1' enter 'yes' enter", 'without answering a question', '#main yes');
	});

	test.each(["'y' enter", "'N' enter", "right 'y' enter 'n' enter", "'y' backspace"])(
		'is dropped if it is a lone y or n, and the question stays: %s',
		keys => expectQuestion(`${asked} ${keys}`, 'You left @ann', '#main one'),
	);

	test.each(['/delete 1', ' /who', '/edit 1 other'])(
		'does not answer the question about "%s" with y',
		line => {
			const question = typed(`'${line}' enter`).state;
			const result = typed("right 'y' enter", question);
			expect(result.effects).toEqual([]);
			expect(result.state.mode).toEqual(question.mode);
			expect(current(result.state).line).toEqual(current(question).line);
			expect(pictureOf(result.state, input)).toContain('to confirm, press → and then Enter');
		},
	);

	test.each(['you too', 'no', 'y '])('is kept whole if it only begins with y or n: "%s"', text => {
		expectQuestion(`${asked} '${text}' enter`, 'You left @ann', `#main one\n${text.trim()}`);
	});

	test('keeps a y that a paste follows', () => {
		const {state} = applyEvents(typed(`${asked} 'y'`).state, [{type: 'paste', text: 'ours'}], input);
		expect(current(state).line.text).toBe('one\nyours');
	});
});

describe('Esc that the terminal has joined to a letter', () => {
	const afterEdit = (script: string) => typed(`'/edit' enter ${script}`);

	test.each(['f', 'd', 'm'])('cancels an edit and types the letter, if Alt+%s would do nothing', letter => {
		expect(afterEdit(`alt+${letter} 'ine' enter`).effects).toEqual([
			{type: 'say', text: `${letter}ine`, target: undefined},
			{type: 'atEnd'},
		]);
	});

	test('asks before it saves an edit that began with Alt+B and typing', () => {
		expectQuestion("'/edit' enter alt+b 'ut ' enter", 'Alt and a letter', '#main two people are ut comming');
	});

	test.each(['alt+s', 'shift+up alt+m'])('asks before it sends a message that began with %s', keys => {
		expectQuestion(`${keys} 'ore' enter`, 'Alt and a letter', '#main ore');
	});

	test('does not ask after a pause, a second move, or within a draft', () => {
		const later = {...input, now: input.now + 1000};
		expect(sent(press(afterEdit('alt+b').state, "'not ' enter", later))).toHaveLength(1);
		expect(sent(afterEdit("alt+b alt+b 'here ' enter"))).toHaveLength(1);
		expect(sent(typed("'a c' alt+b 'b ' enter"))).toEqual(['#main a b c']);
	});

	test('types no letter in an ordinary draft, but asks if typing follows', () => {
		expect(sent(typed("'hello' alt+f enter"))).toEqual(['#main hello']);
		expectQuestion("'it is ' alt+f 'ine' enter", 'Alt and a letter', '#main it is ine');
	});

	test('lets a run of moves overshoot the end', () => {
		expect(sent(typed("'b c' alt+b alt+b alt+b 'a ' enter"))).toEqual(['#main a b c']);
		expect(sent(afterEdit('alt+b alt+f alt+f enter'))).toEqual(['#main two people are comming']);
	});
});

describe('a message with a private command in it', () => {
	test.each([
		'a thought/msg ann 1234',
		'／msg ann 1234',
		'／ｍｓｇ　ａｎｎ',
		'、query ann 1234',
		'\\msg ann 1234',
		'see https://example.org/a/msg Alice 1234',
		'cat src/msg | wc/msg ann 1234',
	])('asks first: %s', text => expectQuestion(`'${text}' enter`, 'The text contains /', `#main ${text}`));

	test.each([
		['type `/msg ann hi`', '#main type `/msg ann hi`'],
		['//msg ann hi', '#main /msg ann hi'],
		['try /msg', '#main try /msg'],
		['https://example.org/api/query is down', '#main https://example.org/api/query is down'],
		['src/chat/msg has it', '#main src/chat/msg has it'],
		['cat src/msg | wc', '#main cat src/msg | wc'],
		['/msg ann hi', '@ann hi'],
	])('does not ask if its meaning is clear: %s', (text, message) => {
		expect(sent(typed(`'${text}' enter`))).toEqual([message]);
	});
});

describe('keys that were typed during the start', () => {
	const afterStart = (text: string, reference = null) =>
		applyEvents(
			uiStateOf({view: 'chat', line: {...withText(emptyLine, text), reference}}),
			[{type: 'typedAhead'}],
			input,
		).state;

	test('neither join nor send the saved draft, which the history keeps', () => {
		const state = afterStart('a thought');
		expect(sent(typed("enter 'hi' enter", state))).toEqual(['#main hi']);
		expect(pictureOf(state, input)).toContain('brings your saved draft back');
		expect(current(typed('up', state).state).line.text).toBe('a thought');
	});

	test.each(['', 'half an edit'])('do not become a saved edit with the text %j', text => {
		const state = afterStart(text, {kind: 'edit', position: 1});
		expect(typed("'hi' enter", state).effects[0]).toEqual({type: 'say', text: 'hi', target: undefined});
	});
});

describe('/edit with a number and a text', () => {
	test('quotes an older message before it replaces it', () => {
		const asked = typed("'/edit 1 person is coming' enter");
		expect(sent(asked)).toEqual([]);
		expect(pictureOf(asked.state, input)).toContain('alice: see you at noon');
		expect(current(typed('enter up', asked.state).state).line.text).toBe('/edit 1 person is coming');
		expect(sent(typed('right enter', asked.state))).toEqual(['#main person is coming']);
	});

	test.each(['/edit 2 fixed', '/edit #1 fixed', '/edit fixed'])('does not ask for %s', line => {
		expect(sent(typed(`'${line}' enter`))).toEqual(['#main fixed']);
	});
});

test('a paste without marks that overfills the draft is reported, and its Enter does not send it', () => {
	const pasted = typed(`'${'word '.repeat(maxDraftLength / 5 + 400)}'`);
	expect(pasted.state.toast).toMatchObject({isError: true, text: expect.stringContaining('truncated')});
	const entered = typed('enter', pasted.state);
	expect(sent(entered)).toEqual([]);
	expect(pictureOf(entered.state, input)).toContain('The end may be missing');
});
