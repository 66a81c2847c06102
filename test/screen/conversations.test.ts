import {mkdir, readFile, rename, rm, writeFile} from 'node:fs/promises';
import {describe, expect, test} from '@jest/globals';
import {ConversationFile} from '../../cli/saved/conversation-file.ts';
import type {ClientSnapshot} from '../../source/chat/client/store/client-store.ts';
import {ClientStore} from '../../source/chat/client/store/client-store.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {safeLine} from '../../source/common/text/safe-text.ts';
import {emptyLine} from '../../source/screen/line-editor.ts';
import {
	current,
	initialUiState,
	newConversation,
	type UiState,
	withCurrent,
} from '../../source/screen/state.ts';
import {readMarksOf} from '../../source/screen/update/read-marks.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {
	applyEvents,
	chatMessageOf,
	news,
	noon,
	paneText,
	pendingOf,
	pictureOf,
	press,
	screenInputOf,
	shownIn,
	uiStateOf,
} from './fixtures.ts';

const person = 'c'.repeat(32);
const main = (position: number, text = `main ${position}`) => chatMessageOf(position, {text});
const ops = (position: number, text = `ops ${position}`) =>
	chatMessageOf(position, {text, target: {room: '#ops'}});
const from = (nick: string, position: number, recipient = 'alice', change: Partial<ChatMessage> = {}) =>
	chatMessageOf(position, {
		nick,
		text: `${nick} to ${recipient}`,
		target: {room: `@${recipient}`, readers: [person]},
		...change,
	});

const inputOf = (messages: readonly ChatMessage[], client: Partial<ClientSnapshot> = {}) =>
	screenInputOf({client: {messages, ...client}, columns: 80, rows: 24});
const open = (...names: readonly string[]) => ['#main', ...names].map(newConversation);
const alice = uiStateOf({view: 'chat', lastPosition: 1, conversations: open('#ops')});
const receive = (state: UiState, messages: readonly ChatMessage[]) =>
	applyEvents(state, [news], inputOf(messages));
const rowsOf = (state: UiState, input = inputOf([])) => pictureOf(state, input).split('\n');
/** Returns the list of conversations that a narrow window shows as the title of the chat. */
const listOf = (state: UiState, input = inputOf([])) =>
	rowsOf(state, {...input, columns: 70})[1]!.replaceAll(/^╭─ | ─.*$/g, '');

describe('conversations', () => {
	test('keep their draft, scroll position and unread line', () => {
		const messages = Array.from({length: 60}, (_, index) => main(index + 1));
		const input = inputOf(messages);
		const scrolled = press(
			withCurrent({...alice, lastPosition: 60}, {firstUnread: 55}),
			"'for main' pageup",
			input,
		).state;
		expect(current(scrolled).anchor).not.toBeNull();
		const inOps = press(scrolled, "alt+down 'for ops'", input).state;
		expect([inOps.conversation, current(inOps).line.text, current(inOps).anchor]).toEqual([
			'#ops',
			'for ops',
			null,
		]);
		expect(rowsOf(inOps, input)[1]).toContain('[#ops]');
		expect(rowsOf(inOps, input).join()).not.toContain('main 60');
		const back = press(inOps, 'alt+up', input).state;
		expect([current(back).line.text, current(back).anchor, current(back).firstUnread]).toEqual([
			'for main',
			current(scrolled).anchor,
			55,
		]);
		expect(current(press(back, 'alt+up', input).state).line.text).toBe('for ops');
	});

	test('count unread messages in the background, and flag mentions and private messages', () => {
		const messages = [main(1), ops(2), ops(3), main(4)];
		const {state, effects} = receive(alice, messages);
		expect(effects).toEqual([]);
		expect(listOf(state)).toBe('[#main]  2:#ops 2');
		const mentioned = receive(state, [...messages, ops(5, 'alice: look'), from('bob', 6)]);
		expect(mentioned.effects).toMatchObject([{type: 'bell', message: {position: 5}}]);
		expect(listOf(mentioned.state)).toBe('[#main]  2:#ops 3!  3:@bob 1!');
		expect(rowsOf(mentioned.state).at(-1)).toMatch(/^ Ctrl\+O unread .*\/help$/);
		const input = inputOf([...messages, ops(5, 'alice: look'), from('bob', 6)]);
		const shown = press(mentioned.state, 'ctrl+o', input).state;
		expect(listOf(shown)).toBe('1:#main  [#ops]  3:@bob 1!');
		expect(rowsOf(shown, input).join('\n')).toMatch(/unread [^\n]*\n[^\n]* ops 2 /);
		expect(press(shown, 'ctrl+o', input).state.conversation).toBe('@bob');
	});

	test('show the unread hint in every view', () => {
		for (const view of ['', 'shift+tab', 'shift+tab shift+tab']) {
			const {state} = receive(press(alice, view, inputOf([])).state, [main(1), from('bob', 2)]);
			expect([view, rowsOf(state).at(-1)]).toEqual([view, expect.stringMatching(/^ Ctrl\+O unread /)]);
			expect(press(state, 'ctrl+o', inputOf([])).state).toMatchObject({conversation: '@bob', view: 'chat'});
		}
	});

	test('show the unread hint for the current conversation while another view hides it', () => {
		const read = withCurrent({...alice, lastPosition: 1}, {firstUnread: 1});
		const monitor = press(read, 'shift+tab', inputOf([main(1)])).state;
		expect(rowsOf(monitor).at(-1)).not.toContain('unread');
		const {state} = receive(monitor, [main(1), main(2)]);
		expect(rowsOf(state).at(-1)).toMatch(/^ Ctrl\+O unread /);
		expect(shownIn(press(state, 'ctrl+o', inputOf([main(1), main(2)])).state)).toMatchObject({
			view: 'chat',
			foundPosition: 2,
		});
	});

	test('can be muted individually', () => {
		const input = inputOf([main(1)]);
		const muted = press(alice, "alt+down '/set notify never' enter alt+up", input).state;
		const ring = (state: UiState, message: ChatMessage) => receive(state, [main(1), message]).effects;
		expect(ring(muted, ops(2, 'alice!'))).toEqual([]);
		expect(ring(muted, main(2, 'alice!'))).toHaveLength(1);
		expect(ring(muted, from('bob', 2))).toHaveLength(1);
		// Mentions in rooms that the user has not joined do not ring the bell.
		expect(ring({...alice, conversations: open()}, ops(2, 'alice!'))).toEqual([]);
	});

	test('are marked read when the user posts from another client', () => {
		const messages = [main(1), ops(2), from('bob', 3)];
		const own = {nick: 'alice', position: 4};
		const {state} = receive(alice, [...messages, {...ops(4), ...own}]);
		expect(listOf(state)).toBe('[#main]  2:#ops  3:@bob 1!');
	});

	test("do not treat the user's own message from another client as a mention", () => {
		const own = {...main(2, 'alice is back'), nick: 'alice'};
		const input = inputOf([main(1), own]);
		expect(rowsOf(alice, input).join('\n')).toContain(' alice   alice is back');
		expect(current(press(alice, "'/mention' enter", input).state).foundPosition).toBeNull();
	});

	test('are marked read when the user reads them on another device', () => {
		const messages = [main(1), ops(2), ops(3, 'alice: look'), ops(4), main(5)];
		const {state} = receive(alice, messages);
		expect(readMarksOf(state, inputOf(messages))).toEqual([
			['#main', 5],
			['#ops', 0, 1],
		]);
		const readMarks = [
			['#main', 1],
			['#ops', 3],
		] as const;
		const half = applyEvents(state, [news], inputOf(messages, {readMarks})).state;
		// The mention is among the messages that were read.
		expect(listOf(half)).toBe('[#main]  2:#ops 1');
		expect(readMarksOf(half, inputOf(messages))).toEqual([
			['#main', 5],
			['#ops', 3, 1],
		]);
		const all = applyEvents(half, [news], inputOf(messages, {readMarks: [['#ops', 4]]})).state;
		expect(listOf(all)).toBe('[#main]  2:#ops');
		// Later messages are unread again.
		expect(listOf(receive(all, [...messages, ops(6)]).state)).toBe('[#main]  2:#ops 1');
	});

	test('are not marked read if there has been no input since the messages arrived', () => {
		const messages = [main(1), main(2)];
		const used = press(receive(alice, messages).state, 'left', inputOf(messages)).state;
		const more = [...messages, main(3), main(4)];
		const {state} = receive(used, more);
		expect([readMarksOf(state, inputOf(more)), current(state).firstUnread]).toEqual([
			[
				['#main', 2],
				['#ops', 0, 1],
			],
			null,
		]);
		expect(readMarksOf(press(state, 'left', inputOf(more)).state, inputOf(more))).toEqual([
			['#main', 4],
			['#ops', 0, 1],
		]);
		// Once the user has gone idle, the unread marker appears where they stopped reading.
		const later = {...inputOf([...more, main(5, 'alice?')]), now: noon + 6 * 60_000};
		const unattended = applyEvents({...state, hasTerminalFocus: true}, [news], later);
		expect(current(unattended.state).firstUnread).toBe(3);
		expect(unattended.effects).toMatchObject([{type: 'bell', message: {position: 5}}]);
	});

	test('show the number of unread messages above the viewport, and the key that jumps there', () => {
		const messages = Array.from({length: 60}, (_, index) => main(index + 1));
		const input = inputOf(messages);
		const state = withCurrent({...alice, lastPosition: 60}, {firstUnread: 11});
		expect(rowsOf(state, input).join('\n')).toMatch(/ Ctrl\+O: 50 new above /);
		expect(rowsOf(withCurrent(state, {firstUnread: 59}), input).join('\n')).not.toContain('new above');
	});

	test('hide private messages addressed to other nicks of the same identity', () => {
		const messages = [main(1), from('bob', 2, 'carol'), from('carol', 3, 'dave')];
		const {state, effects} = receive(alice, messages);
		expect([listOf(state), effects]).toEqual(['[#main]  2:#ops', []]);
		const jump = press(state, "'/goto 2' enter", inputOf(messages)).state;
		expect(jump.toast?.text).toBe(
			'#2 is not shown: it is an edit or a reaction, private, or no longer stored',
		);
	});

	test('show a notice above the messages that arrived after it', () => {
		const inOps = press(receive(alice, [main(1), main(2)]).state, 'alt+down', inputOf([])).state;
		const notice = {type: 'notice', text: safeLine('r1 leads')} as const;
		const happened = applyEvents(inOps, [notice], inputOf([main(1), main(2)])).state;
		const rows = rowsOf(happened, inputOf([main(1), main(2), {...ops(3), at: noon + 1000}])).join('\n');
		expect(rows).toMatch(/r1 leads[\s\S]*ops 3/);
		expect(rowsOf(press(happened, 'alt+up', inputOf([])).state).join()).not.toContain('r1 leads');
	});

	test('show pending and failed messages in the conversation they were sent to', () => {
		const target = {room: '#ops'};
		const pending = [pendingOf({text: 'to ops', target, state: 'failed', reason: 'no'})];
		const input = inputOf([main(1)], {pending});
		expect(rowsOf(alice, input).join()).not.toContain('to ops');
		expect(listOf(alice, input)).toBe('[#main]  2:#ops failed');
		expect(rowsOf(press(alice, 'alt+down', input).state, input).join()).toContain('to ops');
		const left = press(alice, "alt+down '/part' enter", input).state;
		expect([left.conversation, left.toast?.text]).toEqual([
			'#ops',
			'a message failed here: /resend or /cancel it first',
		]);
		for (const command of ['/resend', '/cancel'])
			expect(press(alice, `'${command}' enter`, input).effects).toEqual([]);
		expect(press(alice, "alt+down '/resend' enter", input).effects).toContainEqual({
			type: 'say',
			text: 'to ops',
			target,
		});
	});

	test('ask for the id before resending a message that may have been sent', () => {
		const input = inputOf([], {pending: [pendingOf({key: 3, state: 'failed', isUnknown: true})]});
		expect(press(alice, "'/resend' enter", input).state.toast?.text).toContain('/resend 3');
	});

	test("are searched together, and /goto switches to the message's conversation", () => {
		const messages = [ops(1, 'needle 1'), main(2, 'needle 2'), ops(3, 'needle 3'), main(4)];
		const input = inputOf(messages);
		const found = press(alice, "'/search needle' enter enter", input).state;
		expect([found.conversation, current(found).foundPosition]).toEqual(['#ops', 3]);
		const next = press(found, 'ctrl+s ctrl+s down enter', input).state;
		expect([next.conversation, current(next).foundPosition]).toEqual(['#main', 2]);
		const moved = press(next, "'/goto 3' enter", input).state;
		expect([moved.conversation, current(moved).foundPosition]).toEqual(['#ops', 3]);
		expect(press(moved, "'/copy' enter", input).effects).toContainEqual(
			expect.objectContaining({text: 'needle 3'}),
		);
	});

	test('are listed beside a wide chat, above the people in the current one', () => {
		const people = [
			{nick: 'alice', rooms: ['#main'], away: null},
			{nick: 'bob', rooms: ['#main', '#ops'], away: 'lunch'},
		];
		const input = screenInputOf({client: {people}, columns: 120, rows: 30});
		const state = {...alice, conversation: '#ops'};
		expect(paneText('rooms', state, input).trimEnd()).toBe('1 #main\n▸ #ops');
		expect(paneText('people', state, input).trimEnd()).toBe('  bob (away)');
	});

	test('are listed in the title of a narrow window as far as they fit, unread ones first', () => {
		const conversations = open('#engineering', '#operations', '#random').map(each =>
			each.name === '#random' ? {...each, unreadCount: 12} : each,
		);
		const input = screenInputOf({columns: 40, rows: 12});
		const text = rowsOf({...alice, conversations}, input).find(row => row.includes('[#main]'));
		expect(text).toMatch(/^╭─ \[#main\] {2}4:#random 12 {2}… ─+╮$/);
	});
});

describe('room commands', () => {
	const rooms = [{name: '#ops', topic: 'release on Friday', topicBy: 'bob', topicAt: noon}];
	const people = [
		{nick: 'alice', rooms: ['#main'], away: null},
		{nick: 'bob', rooms: ['#main', '#ops'], away: null},
	];
	const input = inputOf([main(1)], {rooms, people});
	const enter = (text: string, state: UiState = uiStateOf({view: 'chat', lastPosition: 1})) =>
		press(state, `'${text}' enter`, input);
	const saying = (text: string, target: object) => ({type: 'say', text, target});
	const lastNotices = ({state}: ReturnType<typeof enter>) => state.notices.map(({text}) => text);

	test('/join and /part open and close a room', () => {
		const joined = enter('/join Ops');
		expect(joined.state.conversation).toBe('#ops');
		expect(joined.effects).toContainEqual({type: 'presence'});
		expect(listOf(joined.state, input)).toContain('#main  [#ops]  topic: release on Friday');
		expect(enter('hello', joined.state).effects).toContainEqual(saying('hello', {room: '#ops'}));
		const parted = enter('/part', joined.state);
		expect(parted.state.conversations.map(({name}) => name)).toEqual(['#main']);
		expect(parted.effects).toContainEqual({type: 'presence'});
		expect(enter('/part').state.toast?.isError).toBe(true);
		expect(enter('/query bob').state.conversation).toBe('@bob');
		expect(enter('/join a,b').state.toast?.text).toMatch(/^a room name is #/);
		expect(rowsOf(press(uiStateOf({view: 'chat'}), "'/join '", input).state, input).join('\n')).toMatch(
			/#ops +bob - release on Friday/,
		);
	});

	test('/msg sends a private message, and explains who can read it', () => {
		const {state, effects} = enter('/msg Bob hello you');
		expect(state.conversation).toBe('@bob');
		expect(effects).toContainEqual(saying('hello you', {room: '@bob'}));
		const opened = enter('/msg bob');
		expect(opened.effects.some(({type}) => type === 'say')).toBe(false);
		expect(paneText('chat', opened.state, input).replace(/\s+/g, ' ')).toContain(
			'They are stored on the servers',
		);
		expect(enter('/msg b;b x').state.toast?.text).toMatch(/^a nick is .*, without ";"$/);
	});

	test('/topic shows, changes and removes the topic', () => {
		const joined = enter('/join #ops').state;
		expect(lastNotices(enter('/topic', joined))).toEqual([
			'the topic of #ops is: release on Friday (set by bob)',
		]);
		const target = {room: '#ops', isTopic: true} as const;
		expect(enter('/topic all green', joined).effects).toContainEqual(saying('all green', target));
		expect(enter('/topic -', joined).effects).toContainEqual(saying(' ', target));
		expect(enter('/topic hello').effects).toContainEqual(saying('hello', {isTopic: true}));
		expect(enter(`/topic ${'x'.repeat(401)}`).state.toast?.text).toBe('the topic is longer than 400 bytes');
		const changed = ops(2, 'all green');
		const withTopic = inputOf([main(1), {...changed, target}]);
		expect(rowsOf(joined, withTopic).join()).toContain(' --   bob set the topic: all green');
	});

	test('a redacted message shows who redacted it, if known', () => {
		const input = inputOf([{...main(1), nick: 'bob', text: ''}]);
		const {client} = input;
		const rows = (redacted: ReadonlyMap<number, string>) =>
			rowsOf(alice, {...input, columns: 120, client: {...client, redacted}}).join();
		expect(rows(new Map([[1, 'ann']]))).toContain(' --   ann removed a message from bob');
		expect(rows(new Map())).toContain('an administrator removed a message from bob');
	});

	test('/list and /who show who is in which room', () => {
		expect(lastNotices(enter('/list'))).toEqual(['#main: alice, bob', '#ops: bob - release on Friday']);
		expect(lastNotices(enter('/who', enter('/join ops').state))).toEqual(['1 person is in #ops: bob']);
		expect(lastNotices(enter('/who', enter('/msg zoe').state))).toEqual(['zoe is not here']);
	});
});

describe('after a restart', () => {
	const before = {conversations: open('#ops'), countedPosition: 10};
	const started = initialUiState({...alice, ...before});

	/** Returns the state after startup, once the missed messages have been read and counted. */
	function restart(state: UiState, all: readonly ChatMessage[]): UiState {
		const first = applyEvents(state, [news], inputOf(all));
		const [effect] = first.effects;
		if (effect?.type !== 'readMissed') return first.state;
		const messages = all.filter(({position}) => position > effect.after && position <= effect.through);
		const missed = {type: 'missed', messages, position: effect.through, isLast: true} as const;
		return applyEvents(first.state, [missed], inputOf(all)).state;
	}

	test('missed messages are unread, and counted once', () => {
		const all = [ops(9), ops(11, 'alice?'), main(12), from('bob', 13)];
		const state = restart(started, all);
		expect(listOf(state)).toBe('[#main]  2:#ops 1!  3:@bob 1!');
		expect([state.countedPosition, current(state).firstUnread]).toEqual([null, 12]);
		// On the first start, existing messages in #main do not count as unread.
		const first = restart(uiStateOf({view: 'chat'}), all);
		expect([listOf(first), current(first).firstUnread]).toEqual(['[#main]  2:@bob 1!', null]);
	});

	test('messages in #main that were read on another device are not unread', () => {
		const all = [main(9), main(11), main(12), main(13)];
		const input = inputOf(all, {readMarks: [['#main', 12]]});
		const missed = {type: 'missed', messages: all.slice(1), position: 13, isLast: true} as const;
		expect(current(applyEvents(started, [news, missed], input).state).firstUnread).toBe(13);
	});

	test('missed messages arrive in pages, and do not ring the bell', () => {
		const page = inputOf([ops(9), ops(11)], {lastPosition: 12});
		const {state, effects} = applyEvents(started, [news], page);
		expect(effects).toEqual([{type: 'readMissed', after: 10, through: 12}]);
		const rest = receive(state, [ops(9), ops(11), from('bob', 12)]);
		expect([listOf(rest.state), rest.effects]).toEqual(['[#main]  2:#ops', []]);
		expect(rest.state.countedPosition).toBe(10);
		const half = {type: 'missed', messages: [main(10), ops(11)], position: 11, isLast: false} as const;
		const counted = applyEvents(rest.state, [half], page).state;
		expect([listOf(counted), counted.countedPosition]).toEqual(['[#main]  2:#ops 1', 11]);
		// Old messages in #main stay read even if the user switches rooms while they are being counted.
		const inOps = press(rest.state, 'alt+down', page).state;
		expect(listOf(applyEvents(inOps, [half], page).state)).toBe('1:#main  [#ops]');
		expect(receive(rest.state, [from('bob', 12), from('bob', 13)]).effects).toHaveLength(1);
	});

	test('a restore discards the saved positions, and keeps rooms and drafts', () => {
		const line = {...emptyLine, text: 'draft', reference: {kind: 'edit', position: 2}} as const;
		const conversations = before.conversations.map(each => ({...each, unreadCount: 7, line}));
		const saved = initialUiState({...alice, ...before, conversations});
		const restored = applyEvents(saved, [{type: 'restored'}], inputOf([])).state;
		const state = restart(restored, [main(1), ops(2), main(12)]);
		expect(listOf(state)).toBe('[#main]  2:#ops 1');
		expect(state.conversations[1]!.line).toMatchObject({text: 'draft', reference: null});
	});

	test('after a restore, the messages in #main after its read mark are unread', () => {
		const all = [main(11), main(12), main(13)];
		const input = inputOf(all, {readMarks: [['#main', 11]]});
		const missed = {type: 'missed', messages: all, position: 13, isLast: true} as const;
		const {state} = applyEvents(started, [{type: 'restored'}, news, missed], input);
		expect(current(state).firstUnread).toBe(12);
	});

	test('ConversationFile keeps what another window has typed, until that window clears it', () => {
		const path = `${temporaryDirectory()}/state.json`;
		const openFile = () => new ConversationFile(path, new ClientStore().correspondents);
		const [busy, idle] = [openFile(), openFile()];
		const drafts = () =>
			openFile()
				.read()!
				.conversations.flatMap(({name, line}) => (line.text ? `${name} ${line.text}` : []));
		const typed = press(alice, "'sent' enter '/join dev' enter 'two' alt+1 'one'", inputOf([])).state;
		busy.write(typed);
		idle.write(alice);
		idle.write(alice);
		expect(drafts()).toEqual(['#main one', '#dev two']);
		expect(openFile().read()!.conversations[0]!.inputHistory).toEqual(['sent', '/join dev']);
		busy.write(press(typed, 'enter', inputOf([])).state);
		idle.write(alice);
		expect(drafts()).toEqual(['#dev two']);
	});

	test('ConversationFile moves the groups of groups.json into its own file, but only once that is written', async () => {
		const directory = temporaryDirectory();
		const openFile = () => new ConversationFile(`${directory}/state.json`, new ClientStore().correspondents);
		const drafts = () =>
			openFile()
				.read()!
				.conversations.map(({name, line}) => `${name} ${line.text}`);
		const group = {...newConversation('@ann,bob'), line: {...emptyLine, text: 'secret'}};
		openFile().write({...alice, conversations: [group]});
		await rename(`${directory}/state.json`, `${directory}/groups.json`);
		await mkdir(`${directory}/state.json`);
		openFile().write(alice);
		expect(drafts()).toEqual(['#main ', '@ann,bob secret']);
		await rm(`${directory}/state.json`, {recursive: true});
		openFile().write(alice);
		expect(drafts()).toEqual(['#main ', '#ops ', '@ann,bob secret']);
		expect(await readFile(`${directory}/groups.json`, 'utf8')).not.toContain('secret');
	});

	test('ConversationFile restores the rooms, unless the file is corrupt', async () => {
		const directory = temporaryDirectory();
		const fileOf = (nick: string) =>
			new ConversationFile(`${directory}/${nick}`, new ClientStore().correspondents);
		const file = fileOf('alice');
		expect(file.read()).toBeUndefined();
		const line = {...emptyLine, text: 'half a\nsentence', cursor: 15};
		const conversations = [
			...open('#ops'),
			{
				...newConversation('@bob'),
				unreadCount: 2,
				firstUnread: 5,
				mentions: [{position: 5, since: 7, author: person}],
				inputHistory: ['one', 'two\nlines'],
			},
			{...newConversation('#team'), line},
		];
		expect(file.changeCluster('first')).toBe(false);
		const saved = {
			conversations,
			savedMentions: [7],
			devices: null,
			notifyLevels: new Map([['#left', 'never' as const]]),
		};
		file.write({...saved, countedPosition: null, renames: uiStateOf().renames, lastPosition: 12});
		expect(fileOf('alice').read()).toEqual({...saved, countedPosition: 12});
		expect(initialUiState({...alice, ...file.read()})).toMatchObject(saved);
		const reopened = fileOf('alice');
		reopened.read();
		expect([reopened.changeCluster('second'), reopened.changeCluster('second')]).toEqual([true, false]);
		for (const text of ['{', '{"position":-1,"conversations":[]}']) {
			await writeFile(`${directory}/alice`, text);
			expect(file.read()).toBeUndefined();
		}
		expect(await readFile(`${directory}/alice`, 'utf8')).not.toContain('alice');
	});
});
