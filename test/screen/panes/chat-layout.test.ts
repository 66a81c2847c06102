import {describe, expect, test} from '@jest/globals';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {drawScreen} from '../../../source/screen/screen-content.ts';
import {type Conversation, newConversation, type UiState} from '../../../source/screen/state.ts';
import {textOf} from '../../../source/screen/text/text-rows.ts';
import {
	chatMessageOf,
	expectWholeScreen,
	noon,
	paneText,
	pendingOf,
	pictureOf,
	press,
	screenInputOf,
	uiStateOf,
} from '../fixtures.ts';

const own = {client: 'a'.repeat(32), nick: 'alice'};
const chat = uiStateOf({view: 'chat'});
const inputOf = (messages: readonly Partial<ChatMessage>[], columns = 80, isMember = true) =>
	screenInputOf({
		info: {isMember},
		client: {messages: messages.map((message, index) => chatMessageOf(index + 1, message))},
		columns,
		rows: 24,
	});
/** Returns the rows below the date. */
const rowsOf = (input: ReturnType<typeof inputOf>, state = chat) =>
	paneText('chat', state, input).split('─\n').at(-1)!.trimEnd().split('\n');
const withRooms = (...names: readonly string[]): UiState => ({
	...chat,
	conversations: [...chat.conversations, ...names.map(name => ({...newConversation(name), unreadCount: 3}))],
});

describe('a long nick', () => {
	test.each([
		['christopher', 80, [21, 21, 21, 21]],
		['maria_gonzalez_2', 80, [26, 26, 26, 26]],
		['maria_gonzalez_2', 56, [24, 24, 26, 24]],
	])('such as %s widens the column of all texts at %i columns, up to a quarter', (long, columns, starts) => {
		const text = 'word '.repeat(columns / 6);
		const rows = rowsOf(
			inputOf(
				['jo', long].map(nick => ({nick, text})),
				columns,
			),
		);
		expect(rows.map(row => row.indexOf('word'))).toEqual(starts);
	});

	test('moves the texts that were already drawn, also while it is out of view, but not those of other rooms', () => {
		const earlier = Array.from({length: 60}, (_, index) => chatMessageOf(index + 1, {text: 'word'}));
		const startWith = (last: Partial<ChatMessage>) => {
			const input = screenInputOf({
				client: {messages: [...earlier, chatMessageOf(61, last)]},
				columns: 80,
				rows: 24,
			});
			return rowsOf(input, press(chat, 'pageup', input).state)[0]!.indexOf('word');
		};
		expect(startWith({nick: 'christopher', target: {room: '#ops'}})).toBe(18);
		expect(startWith({nick: 'christopher'})).toBe(21);
		expect(startWith({nick: '語'.repeat(16)})).toBe(26);
	});

	test.each([
		[96, '#release-planning christopher> '],
		[80, '#relea…nning chris…pher> '],
	])('is cut in the prompt only beyond a third of %i columns', (columns, prompt) => {
		const state = {...withRooms('#release-planning'), conversation: '#release-planning', nick: 'christopher'};
		expect(pictureOf(state, inputOf([], columns))).toContain(prompt);
	});

	test.each(['maria_gonzalez_2', '語'.repeat(16)])('such as %s cuts neither itself nor the text', nick => {
		const text = 'z'.repeat(50);
		for (const columns of [40, 44, 48, 60, 80, 110])
			for (const view of ['chat', 'split'] as const)
				for (const written of [text, `\`\`\`\n${text}\n\`\`\``, `https://example.com/${text}`]) {
					const [, after] = paneText(
						'chat',
						{...chat, view},
						inputOf([{nick, text: written}], columns, false),
					).split(nick);
					expect([columns, view, after?.replace(/[^z]/g, '')]).toEqual([columns, view, text]);
				}
	});

	test('keeps its end where a list cuts it, and shows the cut', () => {
		const nicks = ['maria_gonzalez', 'maria_gonzalez2', 'maria_gonzalez3'];
		const people = nicks.map(nick => ({nick, rooms: ['#main'], away: null}));
		const input = screenInputOf({info: {isMember: true}, client: {people}, columns: 94, rows: 24});
		const state = withRooms(...nicks.map(nick => `@${nick}`));
		expect(paneText('people', state, input)).toMatch(/maria_gonzalez\n.*….*lez2\n.*….*lez3\n/);
		expect(paneText('rooms', state, input)).toMatch(/….*lez 3\n.*….*lez2 3\n.*….*lez3 3\n/);
	});
});

describe('the sidebar', () => {
	const long = `#${'long'.repeat(7)}`;

	test('leaves at least 55 columns for text in every window of 80 columns or more', () => {
		const text = 'x'.repeat(55);
		for (let columns = 80; columns <= 130; columns++)
			for (const view of ['chat', 'split'] as const) {
				const input = inputOf([{...own, text}], columns);
				const content = drawScreen({...withRooms(long), view}, input);
				expect(content.panes.chat!.rows.map(textOf).join('\n')).toContain(text);
				if (columns % 10 === 2) expectWholeScreen(content);
			}
	});

	test('is as wide as its names need, up to a limit at which unread counts stay visible', () => {
		const input = inputOf([], 120);
		const widthWith = (name: string) => drawScreen(withRooms(name), input).panes.rooms?.width;
		expect(['#ops', '#release-notes', long].map(widthWith)).toEqual([18, 22, 26]);
		expect(paneText('rooms', withRooms(long), input)).toMatch(/#long\w+…\w*long 3\n/);
	});

	test('grows its room list, and counts the unread rooms that still do not fit', () => {
		const input = inputOf([], 120);
		const withCount = (length: number) => withRooms(...Array.from({length}, (_, index) => `#room${index}`));
		expect(paneText('rooms', withCount(11), input)).toContain('#room10 3');
		expect(pictureOf(withCount(15), input)).toMatch(/5 more below[\s\S]*\+5 unread /);
	});

	test('is replaced by a list in the title if the window is narrow, or after /set sidebar off', () => {
		const wide = inputOf([], 120);
		const hidden = press(withRooms('#ops'), "'/set sidebar off' enter", wide).state;
		for (const text of [pictureOf(withRooms('#ops'), inputOf([])), pictureOf(hidden, wide)]) {
			expect(text).toContain('╭─ [#main]  2:#ops 3 ');
			expect(text).not.toContain('Rooms');
		}
	});

	test('gives mentions priority in a title that cannot list all unread rooms', () => {
		const {conversations} = withRooms(...Array.from({length: 12}, (_, index) => `#room${index}`));
		const mentioned = {
			...newConversation('#late'),
			unreadCount: 1,
			mentions: [{position: 1, author: 'bob', since: 1}],
		};
		expect(pictureOf({...chat, conversations: [...conversations, mentioned]}, inputOf([]))).toContain(
			'#late 1!',
		);
	});

	test('counts the unread rooms that do not fit in the title, and marks a mention among them', () => {
		const names = Array.from({length: 12}, (_, index) => `#room${index}`);
		const titleOf = (change: Partial<Conversation>, columns = 80) => {
			const rooms = names.map(name => ({...newConversation(name), ...change}));
			const state = {...chat, conversations: [...chat.conversations, ...rooms]};
			return pictureOf(state, inputOf([], columns)).split('\n')[1]!;
		};
		const mentions = [{position: 1, author: 'bob', since: 1}];
		expect(titleOf({unreadCount: 3})).toContain('5:#room3 3  +8 unread ');
		expect(titleOf({})).toMatch(/#room\d {2}… /);
		for (let columns = 40; columns <= 90; columns++) {
			const title = titleOf({unreadCount: 1, mentions}, columns);
			const listed = title.match(/#room\d+ 1!/g)?.length ?? 0;
			expect(title).toContain(`  +${names.length - listed} unread! `);
		}
	});

	test.each([
		['chat', 120, 'sidebar: on'],
		['chat', 80, 'sidebar: on, but this window has no room for it'],
		['split', 200, 'sidebar: on; it appears with a second conversation, if there is room'],
	] as const)('in the %s view at %d columns, is confirmed with %j', (view, columns, text) => {
		const hidden = {...chat, view, hasSidebar: false};
		const {state} = press(hidden, "'/set sidebar on' enter", inputOf([], columns, false));
		expect(state).toMatchObject({hasSidebar: true, toast: {text}});
	});
});

describe('the label of a message', () => {
	const full = 'x'.repeat(59);

	test('takes no width from the text', () => {
		expect(rowsOf(inputOf([{...own, text: `${full} end`}], 80, false))).toEqual([
			` 11:58    alice ✓ ${full}`,
			expect.stringMatching(/^ {18}end +#1$/),
		]);
	});

	test('gets a row of its own after a full one, once the message has waited', () => {
		const rowsAt = (now: number) =>
			rowsOf(screenInputOf({client: {pending: [pendingOf({text: full})]}, columns: 80, now})).slice(-2);
		expect(rowsAt(noon + 10)).toEqual(['', ` 12:00    alice … ${full}`]);
		expect(rowsAt(noon + 3000)).toEqual([` 12:00    alice … ${full}`, 'queued, 3s'.padStart(77)]);
	});
});

describe('the columns under time and nick', () => {
	const code = 'const total = items.filter(item => item.visible).map(({price}) => price);';
	const link = 'https://git.example.com/shop/backend/pull/1482/files#diff-0123456789';

	test('are used by a whole code block if one of its lines needs them', () => {
		expect(rowsOf(inputOf([{text: `\`\`\`\n${code}\n  more\n\`\`\`\nor\n\`\`\`\nshort\n\`\`\``}]))).toEqual([
			' 11:58      bob',
			` │ ${code}`,
			' │   more',
			'                  ┊ or',
			'                  │ short',
		]);
	});

	test('are used by a link that would otherwise be split, behind a gutter', () => {
		const input = inputOf([{text: `PR is up: ${link} please review`}]);
		expect(rowsOf(input)).toEqual([
			' 11:58      bob   PR is up:',
			` ┊ ${link}`,
			'                  please review',
		]);
		const spans = drawScreen(chat, input).panes.chat!.rows.flat();
		expect(spans.flatMap(each => each.link?.href ?? [])).toEqual([link]);
	});
});

test('quotes a code block without its fences', () => {
	const reference = {kind: 'reply', position: 1, nick: 'bob'} as const;
	const input = inputOf([{text: '```js\nlet a;\nlet b;\n```'}, {text: 'why?', target: {reference}}]);
	const text = pictureOf(press(chat, 'shift+up up enter', input).state, input);
	expect(text).toContain('↱ bob: let a; let b; ');
	expect(text).toContain('replying to bob: let a; let b; ─');
});

test('the title hides read rooms to show the topic, but keeps unread ones', () => {
	const names = ['#design-reviews', '#customer-support', '#infrastructure', '#random'];
	const rooms = [{name: '#main', topic: 'release on Friday', topicBy: 'bob', topicAt: noon}];
	const input = screenInputOf({info: {isMember: true}, client: {rooms}, columns: 80, rows: 24});
	const titleOf = (state: UiState) => textOf(drawScreen(state, input).panes.chat!.title).trim();
	expect(titleOf({...chat, conversations: ['#main', ...names].map(newConversation)})).toBe(
		'[#main]  2:#design-reviews  …  topic: release on Friday',
	);
	expect(titleOf(withRooms(...names.slice(0, 3)))).toBe(
		'[#main]  2:#design-reviews 3  3:#customer-support 3  4:#infrastructure 3',
	);
});

test('/list shows eleven rooms at 80×24, and its advice leads to those beyond its limit', () => {
	const pictureWith = (length: number, script: string) => {
		const people = [{nick: 'bob', rooms: Array.from({length}, (_, index) => `#room${index}`), away: null}];
		const input = screenInputOf({client: {people}, columns: 80, rows: 24});
		return pictureOf(press(chat, script, input).state, input);
	};
	expect(pictureWith(10, "'/list' enter").match(/#\w+: /g)).toHaveLength(11);
	expect(pictureWith(30, "'/list' enter")).toContain('and 11 more: type /join and a space');
	expect(pictureWith(30, "'/join '")).toContain('1 of 31');
});

test('no jump to unread messages is offered before any have been loaded', () => {
	expect(pictureOf(uiStateOf({firstUnread: 3}), inputOf([]))).not.toContain('new above');
});

describe('the notices before the first message', () => {
	const dayMs = 86_400_000;

	test.each([0, dayMs])(
		'stand below the date if they are of that day, with a clock set back by %i ms',
		setBackMs => {
			const noticeOf = (text: string, at: number) => ({
				text,
				at: at + setBackMs,
				afterPosition: 0,
				conversation: '#main',
				isError: false,
			});
			const notices = [noticeOf('yesterday', noon - dayMs), noticeOf('today', noon - 1000)];
			const input = {...inputOf([{text: 'hello', at: noon}]), setBackMs};
			const text = paneText('chat', {...chat, notices}, input);
			expect(text.match(/yesterday|2026|today|hello/g)).toEqual(['yesterday', '2026', 'today', 'hello']);
		},
	);
});
