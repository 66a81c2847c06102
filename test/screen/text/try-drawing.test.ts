import {afterEach, beforeEach, describe, expect, jest, test} from '@jest/globals';
import {drawScreen} from '../../../source/screen/screen-content.ts';
import {withNotice} from '../../../source/screen/update/results.ts';
import {
	applyEvents,
	chatMessageOf,
	expectWholeScreen,
	news,
	paneText,
	pendingOf,
	press,
	screenInputOf,
	uiStateOf,
} from '../fixtures.ts';

/** A character that these tests make impossible to measure. */
const poison = '☠';
const messages = ['before', `word ${poison}`, 'after'].map((text, index) => chatMessageOf(index + 1, {text}));
const input = screenInputOf({client: {messages}});
const chat = uiStateOf({view: 'chat'});

beforeEach(() => {
	const {segment} = Intl.Segmenter.prototype;
	jest.spyOn(Intl.Segmenter.prototype, 'segment').mockImplementation(function (this: Intl.Segmenter, text) {
		if (text.includes(poison)) throw new Error(`cannot measure ${text}`);
		return segment.call(this, text);
	});
});
afterEach(() => void jest.restoreAllMocks());

test('an error in drawing is fatal in tests, and with PAXOS_CHAT_DEBUG=1', () => {
	expect(() => drawScreen(chat, input)).toThrow('cannot measure');
	jest.replaceProperty(process, 'env', {PAXOS_CHAT_DEBUG: '1'});
	expect(() => drawScreen(chat, input)).toThrow('cannot measure');
});

describe('for a user, an error in drawing', () => {
	beforeEach(() => void jest.replaceProperty(process, 'env', {}));

	test('a message costs one row, which has its number', () => {
		const {state} = press(applyEvents(chat, [news], input).state, 'pageup pagedown alt+m', input);
		expect(paneText('chat', state, input)).toMatch(/before\n +message #2 cannot be shown\n.*after\n/);
		expectWholeScreen(drawScreen(state, input));
	});

	test('a message adds a warning to its copy', () => {
		expect(press(chat, 'shift+up up ctrl+y', input).effects).toContainEqual({
			type: 'copy',
			text: `word ${poison}`,
			description: '1 line (not all on screen)',
		});
	});

	test('a pending message or a notice costs one row', () => {
		const sending = screenInputOf({client: {messages, pending: [pendingOf({text: poison})]}});
		const {state} = press(withNotice(chat, poison, sending), 'pageup', sending);
		expect(paneText('chat', state, sending)).toMatch(
			/after\n +a notice cannot be shown\n +your message cannot be shown\n$/,
		);
	});

	test('the chat pane leaves the input and the other panes', () => {
		const titled = screenInputOf({connection: {state: 'offline'}, info: {startAdvice: poison}});
		const {state, effects} = press(uiStateOf(), "'sent' enter 'draft'", titled);
		expect(effects).toContainEqual(expect.objectContaining({type: 'say', text: 'sent'}));
		expect(paneText('chat', state, titled).trim()).toBe('this conversation cannot be shown');
		expect(expectWholeScreen(drawScreen(state, titled))).toMatch(/leader.*> draft/s);
	});

	test('the search lets the user change the query', () => {
		const dialogAfter = (keys: string) => paneText('dialog', press(chat, keys, input).state, input).trim();
		expect(dialogAfter("ctrl+s 'or'")).toBe('this search cannot be shown');
		expect(dialogAfter("ctrl+s 'or' 'e'")).toContain('before');
	});
});
