import {afterEach, describe, expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import {backgroundOfEnvironment} from '../../../cli/tui/terminal/background.ts';
import {TerminalInput} from '../../../cli/tui/terminal/terminal-input.ts';
import {normalMode} from '../../../source/screen/modes.ts';
import {drawScreen} from '../../../source/screen/screen-content.ts';
import type {ScreenControllerOptions} from '../../../source/screen/screen-controller.ts';
import {current} from '../../../source/screen/state.ts';
import {
	chatMessageOf,
	createScreen,
	noon,
	pictureOf,
	screenInputOf,
	shownIn,
	uiStateOf,
} from '../../screen/fixtures.ts';
import {FakeTerminal} from './fake-terminal.ts';

const [up, right, left, home, selectKey, escapeKey] = ['A', 'C', 'D', 'H', '1;2A', '27u'].map(
	end => `\u001b[${end}`,
) as [string, string, string, string, string, string];
const statusReply = '\u001b[0n';
const pasteOf = (text: string) => `\u001b[200~${text}\u001b[201~`;

const messages = [
	chatMessageOf(1, {text: 'ok then', target: {room: '#ops'}}),
	chatMessageOf(2, {text: 'lunch?'}),
	chatMessageOf(3, {nick: 'alice', text: 'at nono'}),
];
const input = screenInputOf({client: {messages}, info: {isMember: true}, columns: 80, rows: 24});
const content = {} as ReturnType<NonNullable<ScreenControllerOptions['draw']>>;
const {keys: keyboard, streams} = new FakeTerminal(80, 24);

afterEach(() => {
	jest.useRealTimers();
});

/** Connects the keyboard to a new screen. Time stands still until a test advances it. */
function open(options: Partial<ScreenControllerOptions> = {}, typedBefore?: string) {
	jest.useFakeTimers();
	const sent: string[] = [];
	const screen = createScreen(input, {
		initialState: uiStateOf({view: 'chat'}),
		now: () => noon,
		draw: () => content,
		runEffect(effect) {
			if (effect.type !== 'say') return;
			const {room = '#main', reference} = effect.target ?? {};
			sent.push(`${room}${reference ? JSON.stringify(reference) : ''}: ${effect.text}`);
		},
		...options,
	});
	keyboard.removeAllListeners('data');
	const terminalInput = new TerminalInput(streams.stdin);
	const read = (...reads: readonly string[]) => {
		for (const data of reads) keyboard.emit('data', data);
	};
	if (typedBefore !== undefined) read(typedBefore);
	jest.advanceTimersByTime(1);
	terminalInput.connect(screen);
	return {screen, sent, read};
}

describe('several lines in one read', () => {
	const stalled = () => {
		const opened = open({readTypedAhead: () => {}});
		opened.read('ok\r/msg bob secret\r');
		return opened;
	};

	test('are deferred behind a question, together with what is typed next', () => {
		const {screen, sent, read} = stalled();
		read(statusReply, ...'lunh', left, 'c', right, '?', '\r', '\r');
		expect(pictureOf(screen.state, input)).toMatch(
			/Were these 3 lines typed or pasted\?[\s\S]*\/msg bob secret/,
		);
		expect(sent).toEqual([]);
		read(right, '\r');
		expect(sent).toEqual(['#main: ok', '@bob: secret', '@bob: lunch?']);
	});

	test('go into the draft if they were pasted', () => {
		const {screen, sent, read} = stalled();
		read(statusReply, 'more\r', right, right, '\r');
		expect([current(screen.state).line.text, sent]).toEqual(['ok\n/msg bob secret\nmore\n', []]);
	});

	test('are discarded by Esc', () => {
		const {screen, sent, read} = stalled();
		read(statusReply, escapeKey, 'hi\r');
		expect([screen.state.mode, sent]).toEqual([normalMode, ['#main: hi']]);
	});

	test('cannot be answered by keys that were typed before the question appeared', () => {
		const {screen, sent, read} = stalled();
		read(right, right, '\r', escapeKey, statusReply);
		expect([screen.state.mode, sent]).toMatchObject([{type: 'ambiguous', choice: null}, []]);
	});

	test('do not confirm a dialog that one of them opens', () => {
		const {screen, sent, read} = open({readTypedAhead: () => {}});
		read('ok\r/delete 3\r', right, '\r', statusReply, right, '\r');
		expect([screen.state.mode.type, sent]).toEqual(['dialog', ['#main: ok']]);
	});
});

test('splitting or joining reads never changes who gets which text', () => {
	const keystrokes = fc.array(
		fc.oneof(
			{weight: 4, arbitrary: fc.constantFrom('ok', 'lunch', ' ', 'ü👍', '@b', ':tada:', 'r', 'e', '1', '/')},
			{weight: 4, arbitrary: fc.constant('\r')},
			{weight: 2, arbitrary: fc.constantFrom('/msg bob ', '/join ops\r', '/edit\r', '/reply 2\r', '/part\r')},
			{
				weight: 2,
				arbitrary: fc.constantFrom(up, right, left, home, selectKey, escapeKey, '\u001b1', '\u001b\r'),
			},
			{weight: 1, arbitrary: fc.constantFrom(...'\t\n\u007f\u0005\u0015\u0013\u0012\u001f')},
			{weight: 1, arbitrary: fc.constantFrom(pasteOf('/quit\rnow'), pasteOf('a\rb'), '\u001b[I')},
		),
		{minLength: 5, maxLength: 40, size: 'max'},
	);
	let questions = 0;
	let messagesSent = 0;
	/** Returns what the reads send, for a user who answers truthfully when asked about ambiguous input. */
	const outcomeOf = (reads: readonly string[]) => {
		const {screen, sent, read} = open();
		for (const data of reads) {
			read(data);
			if (screen.state.mode.type !== 'ambiguous') continue;
			questions++;
			for (const name of ['right', 'enter']) screen.dispatch({type: 'key', key: {name}});
		}

		screen.close();
		messagesSent += sent.length;
		const {conversation, line} = shownIn(screen.state);
		return {sent, conversation, draft: line.text, reference: line.reference};
	};
	fc.assert(
		fc.property(keystrokes, fc.array(fc.integer({min: 1, max: 24})), (typed, lengths) => {
			const characters = Array.from(typed.join(''));
			const expected = outcomeOf(characters);
			expect(outcomeOf([typed.join('')])).toEqual(expected);
			const reads = [...lengths, characters.length].map(length => characters.splice(0, length).join(''));
			expect(outcomeOf(reads)).toEqual(expected);
		}),
		{
			numRuns: 500,
			examples: [
				[['ok', ' ', '\u001f', '\r'], []],
				// Editing another person's message is refused; the text that follows is not.
				[[selectKey, up, '\u0005', 'r', 'ok', '\r'], []],
			],
		},
	);
	expect(questions).toBeGreaterThan(10);
	expect(messagesSent).toBeGreaterThan(500);
});

test.each([30, 80, 120])('an arrow key survives gaps of %d ms between its bytes', gapMs => {
	const {screen, read} = open();
	for (const part of ['ab', ...left, 'X']) {
		read(part);
		jest.advanceTimersByTime(gapMs);
	}

	expect(current(screen.state).line.text).toBe('aXb');
});

test('a lone Esc arrives after its timeout', () => {
	const {screen, read} = open();
	read(selectKey, '\u001b');
	expect(screen.state.mode).toEqual({type: 'message', position: 3});
	jest.advanceTimersByTime(200);
	expect(screen.state.mode).toEqual(normalMode);
});

test('Enter is recognised if it was typed before raw mode, when the terminal driver made it a newline', () => {
	const {screen, sent, read} = open({}, 'hello\n');
	read('line\nfeed');
	expect([sent, current(screen.state).line.text]).toEqual([['#main: hello'], 'line\nfeed']);
});

describe('the background of the terminal', () => {
	const white = '\u001b]11;rgb:ffff/ffff/ffff\u0007';

	test.each([
		['auto', 'light'],
		['dark', 'dark'],
		['mono', 'mono'],
	] as const)('is white: the setting %s draws the theme %s, and is not changed', (theme, drawn) => {
		const {screen, read} = open({initialState: uiStateOf({view: 'chat', theme})});
		read('a', white.slice(0, 12));
		jest.advanceTimersByTime(5000);
		read(white.slice(12), 'b');
		expect(drawScreen(screen.state, input).theme).toBe(drawn);
		expect(shownIn(screen.state)).toMatchObject({theme, mode: normalMode, line: {text: 'ab'}});
	});

	test('is noticed among lines that were typed before the first frame', () => {
		expect(open({}, `one\rtwo\r${white}`).screen.state.background).toBe('light');
	});

	test.each([
		['0;15', 'light'],
		['0;default;7', 'light'],
		['15;0', 'dark'],
		['7;8', 'dark'],
		['15;default', 'dark'],
		[undefined, 'dark'],
	])('is guessed from COLORFGBG=%s', (value, expected) => {
		expect(backgroundOfEnvironment({COLORFGBG: value})).toBe(expected);
	});
});
