import {describe, expect, test} from '@jest/globals';
import type {ClientSnapshot} from '../../../source/chat/client/store/client-store.ts';
import {Renames} from '../../../source/chat/model/people/names.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {parseTypedLine} from '../../../source/screen/line-mode/commands.ts';
import type {TypedLine} from '../../../source/screen/line-mode/draft.ts';
import {drawScreen} from '../../../source/screen/screen-content.ts';
import {current, newConversation, type UiState} from '../../../source/screen/state.ts';
import {textOf} from '../../../source/screen/text/text-rows.ts';
import type {UiEvent} from '../../../source/screen/ui-events.ts';
import {readMarksOf} from '../../../source/screen/update/read-marks.ts';
import {applyEvents, chatMessageOf, news, press, screenInputOf, uiStateOf} from '../fixtures.ts';

const first = chatMessageOf(1);
const inRoom = (room: string, position: number, text: string, nick = 'bob') =>
	chatMessageOf(position, {nick, text, ...(room !== '#main' && {target: {room}})});
const toAlice = (nick: string, position: number) =>
	chatMessageOf(position, {nick, target: {room: '@alice', readers: ['c'.repeat(32)]}});

/** Returns the input after `messages`, and after amendments up to `lastPosition`. */
function inputOf(messages: readonly ChatMessage[], {lastPosition, ...client}: Partial<ClientSnapshot> = {}) {
	const amendments =
		lastPosition === undefined
			? []
			: [{omitted: 'unsent', first: lastPosition, position: lastPosition} as const];
	const entries = [first, ...messages, ...amendments];
	return screenInputOf({
		client: {...client, messages: [first, ...messages], entries, lastPosition: entries.at(-1)!.position},
	});
}

const alice = uiStateOf({
	view: 'chat',
	lastPosition: 1,
	conversations: ['#main', '#ops'].map(newConversation),
});
const receive = (state: UiState, ...given: Parameters<typeof inputOf>) =>
	applyEvents(state, [news], inputOf(...given));
const namesOf = ({conversations}: UiState) => conversations.map(({name}) => name);
const titleOf = (state: UiState) => drawScreen(state, inputOf([])).title;
const focus = (hasFocus: boolean): UiEvent => ({type: 'focusChange', hasFocus});

describe('a mention', () => {
	test.each([
		['```\n@alice\n```', false],
		['```\nalice: 3', false],
		['run `npm i @alice/tool`', false],
		['https://example.org/@alice', false],
		['https://example.org/alice', false],
		['`x` alice: is no address here, but her name', true],
		['```\ncode\n```\n@alice', true],
		['`code`@alice https://example.org', true],
		['a lone ` and **@alice**', true],
	])('counts only outside code and links: %j', (text, counts) => {
		expect(receive(alice, [inRoom('#ops', 2, text)]).effects).toHaveLength(Number(counts));
		const opens = namesOf(receive(alice, [inRoom('#new', 2, text)]).state).includes('#new');
		expect(opens).toBe(counts && text.includes('@'));
	});

	test.each([
		['alice', 'こんにちは@alice', 2],
		['alice', '＠aliceさん', 2],
		['alice', '你好@alice你好', 2],
		['alice', 'alice：你好', 2],
		['alice', '@alice님', 2],
		['田中', '@田中さん', 2],
		['alice', 'aliceさん', 1],
		['alice', '田中@alice.org', 1],
		['alice', '@alicette @alice-b @alicé', 0],
		['田', '田中さん', 0],
	])('of %s in %j rings in %i of a joined and another room', (nick, text, count) => {
		const rings = (room: string) =>
			receive({...alice, ownNicks: [nick]}, [inRoom(room, 2, text)]).effects.length > 0;
		expect([rings('#ops'), rings('#new')]).toEqual([count > 0, count > 1]);
	});

	test.each(['#main', '#ops', '#new'])('that an edit adds in %s rings once', room => {
		const {state} = receive(alice, [inRoom(room, 2, '@alce look')]);
		const edited = receive(state, [{...inRoom(room, 2, '@alice look'), lastEdit: 3}], {lastPosition: 3});
		expect(edited.effects).toMatchObject([{type: 'bell', message: {position: 2}}]);
		expect(edited.state.conversations.find(({name}) => name === room)?.unreadCount).toBe(
			Number(room !== '#main'),
		);
		const again = receive(edited.state, [{...inRoom(room, 2, '@alice look!'), lastEdit: 4}], {
			lastPosition: 4,
		});
		expect([again.effects, titleOf(again.state)]).toEqual([[], '(1) paxos-chat']);
	});

	test('that an edit adds is unread even if the earlier text was read on another device', () => {
		const {state} = receive(alice, [inRoom('#ops', 2, '@alce look')]);
		const edited = {...inRoom('#ops', 2, '@alice look'), lastEdit: 3};
		const unread = receive(state, [edited], {lastPosition: 3, readMarks: [['#ops', 2]]}).state;
		expect([titleOf(unread), unread.conversations[1]?.unreadCount]).toEqual(['(1) paxos-chat', 1]);
		const read = receive(unread, [edited, inRoom('#ops', 4, 'later')], {readMarks: [['#ops', 4]]}).state;
		expect([titleOf(read), read.conversations[1]?.unreadCount]).toEqual(['paxos-chat', 0]);
	});

	test('that an edit added while the chat was closed is unread at the next start', () => {
		const returning = {...alice, lastPosition: 0, countedPosition: 2};
		const edited = {...inRoom('#new', 2, '@alice look'), lastEdit: 3};
		const {state} = receive(returning, [edited], {lastPosition: 3});
		expect([titleOf(state), namesOf(state)]).toEqual(['(1) paxos-chat', ['#main', '#ops', '#new']]);
	});

	test.each([
		{text: '@carol look', lastEdit: 4},
		{text: '', isDeleted: true},
	] as const)('is withdrawn with its text, and so is the room that it opened: %j', change => {
		const messages = [inRoom('#ops', 2, '@alice look'), inRoom('#new', 3, '@alice look')];
		const {state} = receive(alice, messages);
		const after = receive(
			state,
			messages.map(each => ({...each, ...change})),
			{lastPosition: 5},
		).state;
		expect([titleOf(after), namesOf(after)]).toEqual(['paxos-chat', ['#main', '#ops']]);
		expect(after.conversations[1]?.unreadCount).toBe(change.text === '' ? 0 : 1);
	});

	test('rings if it is the very first message of the chat', () => {
		const empty = screenInputOf({client: {messages: [], lastPosition: 0}});
		const {state} = applyEvents(uiStateOf(), [news], empty);
		const input = screenInputOf({client: {messages: [inRoom('#main', 1, '@alice')], lastPosition: 1}});
		expect(applyEvents(state, [news], input).effects).toMatchObject([{type: 'bell'}]);
	});

	test.each(['#main', '#ops'])('in %s stays unread until it has been on the screen', room => {
		const input = inputOf(
			Array.from({length: 80}, (_, index) => inRoom(room, index + 2, index === 20 ? '@alice' : 'chatter')),
		);
		const {state} = press(applyEvents(alice, [focus(true), news], input).state, 'alt+2 alt+1', input);
		expect(titleOf(state)).toBe('(1) paxos-chat');
		expect(readMarksOf(state, input).find(([name]) => name === room)?.[1]).toBe(21);
		expect(titleOf(press(state, "'/mention' enter", input).state)).toBe('paxos-chat');
	});
});

describe.each(['#main', '#ops'])('after a reconnect, a mention in %s', room => {
	const seen = inRoom(room, 2, '@alice seen at the desk');
	const urgent = inRoom('#dev', 4, '@alice urgent');
	const onlyUrgent = [[{type: 'bell', message: urgent}], '(1) paxos-chat'];

	test('that was answered on another device gives way to an unread one', () => {
		const {state, effects} = receive(alice, [seen, inRoom(room, 3, 'answered', 'alice'), urgent]);
		expect([effects, titleOf(state)]).toEqual(onlyUrgent);
	});

	test.each(['before', 'with'])('whose read mark arrives %s it gives way to an unread one', order => {
		const client = {readMarks: [[room, 2]]} as const;
		const before = order === 'before' ? receive(alice, [], client).state : alice;
		const {state, effects} = receive(before, [seen, urgent], client);
		expect([effects, titleOf(state)]).toEqual(onlyUrgent);
		expect(state.conversations.map(({unreadCount}) => unreadCount)).toEqual([0, 0, 1]);
	});
});

describe('a mention that arrives while the messages are covered', () => {
	const logo = inRoom('#ops', 2, 'the new logo');
	const before = applyEvents(alice, [news, focus(true)], inputOf([logo])).state;
	const input = inputOf([logo, inRoom('#main', 3, '@alice the site is down')]);
	const arriveBehind = (script: string) =>
		applyEvents(press(before, script, inputOf([logo])).state, [news], input);

	test.each(["ctrl+s 'logo'", 'ctrl+g'])('rings after %s, and is unread until the overlay closes', script => {
		const {state, effects} = arriveBehind(script);
		expect(effects).toContainEqual(expect.objectContaining({type: 'bell'}));
		expect(titleOf(press(state, "'x'", input).state)).toBe('(1) paxos-chat');
		expect(titleOf(press(state, 'escape', input).state)).toBe('paxos-chat');
	});

	test('stays unread if a search result leads to another room', () => {
		const {state} = press(arriveBehind("ctrl+s 'logo'").state, 'enter', input);
		expect([state.conversation, titleOf(state)]).toEqual(['#ops', '(1) paxos-chat']);
		expect(state.conversations[0]).toMatchObject({unreadCount: 1, firstUnread: 3});
	});

	test('rings if the window is too small to show it', () => {
		const {effects} = applyEvents(before, [news], {...input, columns: 30});
		expect(effects).toContainEqual(expect.objectContaining({type: 'bell'}));
	});
});

describe('a flood of conversations', () => {
	const withCarol = press(receive(alice, [toAlice('carol', 2)]).state, "alt+3 'a draft' alt+1").state;
	const flood = (messageOf: (position: number) => ChatMessage) =>
		Array.from({length: 300}, (_, index) => messageOf(index + 10));

	test.each([
		['one person', (position: number) => inRoom(`#spam${position}`, position, '@alice buy', 'mal')],
		[
			'many people in rooms',
			(position: number) => inRoom(`#spam${position}`, position, '@alice buy', `m${position}`),
		],
	])('from %s displaces neither drafts, nor what came before or after it', (_, messageOf) => {
		const messages = [toAlice('dave', 3), ...flood(messageOf), toAlice('erin', 400)];
		const {state} = receive(withCarol, messages);
		expect(namesOf(state)).toEqual(expect.arrayContaining(['#main', '#ops', '@carol', '@dave', '@erin']));
		expect(state.conversations[2]?.line.text).toBe('a draft');
		expect(state.conversations).toHaveLength(105);
	});

	test('closes no private conversation', () => {
		const messages = Array.from({length: 1000}, (_, index) => toAlice(`m${index}`, index + 10));
		expect(receive(alice, messages).state.conversations.filter(each => each.unreadCount > 0)).toHaveLength(
			1000,
		);
	});

	test('from one person does not displace a room in which somebody else needs the user', () => {
		const spam = flood(position => inRoom(`#spam${position}`, position, '@alice buy', 'mal'));
		const calls = [inRoom('#spam60', 400, '@alice fire'), inRoom('#incident', 401, '@alice fire')];
		const more = spam.map(each => inRoom(`#more${each.position}`, each.position + 500, each.text, 'mal'));
		const {state} = receive(alice, [...spam, ...calls, ...more]);
		expect(namesOf(state)).toEqual(expect.arrayContaining(['#spam60', '#incident']));
	});
});

describe('the window title', () => {
	test('counts unread mentions and private messages until their conversations are opened', () => {
		const messages = [
			inRoom('#ops', 2, 'alice?'),
			inRoom('#ops', 3, 'other'),
			toAlice('bob', 4),
			toAlice('bob', 5),
		];
		const {state} = receive(alice, messages);
		expect(titleOf(state)).toBe('(3) paxos-chat');
		expect(titleOf(press(state, 'alt+2', inputOf(messages)).state)).toBe('(2) paxos-chat');
		expect(titleOf(press(state, 'alt+2 alt+3', inputOf(messages)).state)).toBe('paxos-chat');
	});

	test('counts a mention in the current conversation until the user is back', () => {
		const input = inputOf([inRoom('#main', 2, '@alice')]);
		const titleAfter = (...events: readonly UiEvent[]) => titleOf(applyEvents(alice, events, input).state);
		expect(titleAfter(focus(true), news)).toBe('paxos-chat');
		expect(titleAfter(focus(false), news, news)).toBe('(1) paxos-chat');
		expect(titleAfter(focus(false), news, focus(true))).toBe('paxos-chat');
		// Without focus reports, only a key shows that the user is there.
		expect(titleAfter(news)).toBe('(1) paxos-chat');
		expect(titleAfter(news, {type: 'key', key: {text: 'a'}})).toBe('paxos-chat');
	});

	test('does not claim an exact number of very many mentions', () => {
		const messages = Array.from({length: 150}, (_, index) => toAlice('bob', index + 2));
		expect(titleOf(receive(alice, messages).state)).toBe('(99+) paxos-chat');
	});
});

describe('/set notify', () => {
	test.each([
		['all', 1, 1, '(1) paxos-chat'],
		['mentions', 0, 1, '(1) paxos-chat'],
		['never', 0, 0, 'paxos-chat'],
	])('%s applies to its own room only', (level, forOthers, forMentions, title) => {
		const {state} = press(alice, `alt+2 '/set notify ${level}' enter alt+1`, inputOf([]));
		expect(receive(state, [inRoom('#ops', 2, 'hello')]).effects).toHaveLength(forOthers);
		const mentioned = receive(state, [inRoom('#ops', 2, '@alice')]);
		expect([mentioned.effects.length, titleOf(mentioned.state)]).toEqual([forMentions, title]);
		expect(receive(state, [inRoom('#ops', 2, 'hello', 'alice')]).effects).toEqual([]);
		expect(receive(state, [inRoom('#main', 2, 'hello')]).effects).toEqual([]);
		expect(receive(state, [inRoom('#main', 2, '@alice')]).effects).toHaveLength(1);
	});

	test('all announces a mention rather than the chatter that arrives with it', () => {
		const {state} = press(alice, "'/set notify all' enter", inputOf([]));
		const {effects} = receive(state, [inRoom('#main', 2, 'hello'), toAlice('bob', 3)]);
		expect(effects).toMatchObject([{message: {position: 3}}]);
	});
});

test('/set notifier names a program, whose path may contain spaces', () => {
	const {state} = press(alice, "'/set notifier /My Tools/notify' enter");
	expect(state.notifier).toBe('/My Tools/notify');
	expect(press(state, "'/set notifier off' enter").state.notifier).toBeNull();
});

describe('members who are offline', () => {
	const people = ['alice', 'bob'].map(nick => ({nick, rooms: ['#main', '#ops'], away: null}));
	const input = inputOf([], {people, members: ['alice', 'Bob', 'carol', 'dave']});
	const listed = (state: UiState, given = input) =>
		drawScreen(state, given)
			.panes.people?.rows.map(row => textOf(row).trim())
			.filter(text => text !== '');

	test('are listed in #main, below those who are online', () => {
		expect(listed(alice)).toEqual(['alice', 'bob', 'offline', 'carol', 'dave']);
		expect(listed(press(alice, 'alt+2', input).state)).toEqual(['alice', 'bob']);
		expect(press(alice, "'/who' enter", input).state.notices.at(-1)?.text).toBe(
			'2 people are here: alice, bob; offline: carol, dave',
		);
	});

	test('are listed by /members in any room and in line mode, with those who only have a nick', () => {
		const withGuest = {...input, client: {...input.client, guests: ['admin']}};
		const answer = '2 online: alice, bob; 3 offline: admin, carol, dave';
		expect(press(alice, "alt+2 '/members' enter", withGuest).state.notices.at(-1)?.text).toBe(answer);
		expect(parseTypedLine({text: '/members'} as TypedLine, input)).toMatchObject({type: 'command'});
		const early = {...input, client: {...input.client, hasAllPeople: false}};
		expect(press(alice, "'/members' enter", early).state.notices.at(-1)?.text).toBe(
			'presence is not known yet',
		);
	});

	test('are not listed while it is unknown who is online', () => {
		expect(listed(alice, inputOf([], {members: ['carol']}))).toEqual(['not known']);
		expect(listed(alice, {...input, client: {...input.client, hasAllPeople: false}})).toEqual([
			'alice',
			'bob',
		]);
	});

	test('are completed with Tab', () => {
		expect(current(press(alice, "'ca' tab", input).state).line.text).toBe('@carol ');
	});
});

describe('a message with @ before a name', () => {
	const renames = new Renames({
		slot: 1,
		people: [{person: 'd', nick: 'david', formerNicks: ['dave']}],
	});
	const input = inputOf([], {people: [{nick: 'erin', rooms: [], away: null}], members: ['Cy'], renames});

	test.each([
		['@cyy look', ['nobody named cyy is known here; did you mean Cy?']],
		['/me greets @zed', ['nobody named zed is known here']],
		['@alice @bob @cy @dave @david @ERIN', []],
		['note: `@zed` zed@example.org https://example.org/@zed', []],
		['@cyさん 你好@zed你好', ['nobody named zed is known here']],
		['/msg bob @zed', []],
	])('is sent, with a warning if the name is unknown: %s', (text, warnings) => {
		const {state, effects} = applyEvents(
			alice,
			[
				{type: 'key', key: {text}},
				{type: 'key', key: {name: 'enter'}},
			],
			input,
		);
		expect(effects.map(({type}) => type)).toContain('say');
		expect(state.notices.map(notice => notice.text)).toEqual(warnings);
	});
});
