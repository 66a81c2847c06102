import {describe, expect, test} from '@jest/globals';
import type {ClientSnapshot} from '../../source/chat/client/store/client-store.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import type {Effect} from '../../source/screen/effects.ts';
import {emptyLine, withText} from '../../source/screen/line-editor.ts';
import {completionsFor} from '../../source/screen/slash-commands/completion.ts';
import {current, newConversation, type UiState, withCurrent} from '../../source/screen/state.ts';
import {until} from '../chat/server/test-cluster.ts';
import {applyEvents, chatMessageOf, enterLine, news, screenInputOf, uiStateOf} from './fixtures.ts';
import {LineModeInChat} from './line-mode-in-chat.ts';
import {ScreenInChat} from './screen-in-chat.ts';

const inRoom = (room: string, text: string, change: Partial<ChatMessage> = {}) =>
	chatMessageOf(2, {text, ...(room !== '#main' && {target: {room}}), ...change});

function inputOf(message: ChatMessage, client: Partial<ClientSnapshot> = {}) {
	const messages = [chatMessageOf(1), message];
	return screenInputOf({client: {messages, entries: messages, lastPosition: 2, ...client}});
}

const alice = uiStateOf({
	view: 'chat',
	lastPosition: 1,
	conversations: [
		...['#main', '#ops', '#load'].map(newConversation),
		{...newConversation('#seen'), isJoined: false},
	],
});
const marksOf = ({conversations}: UiState) =>
	conversations.map(
		({name, unreadCount, mentions}) => `${name} ${unreadCount}${mentions.length > 0 ? '!' : ''}`,
	);

describe('@all', () => {
	test.each([
		['#main', '@all lunch', true],
		['#ops', 'lunch, @ALL!', true],
		['#ops', 'all done', false],
		['#ops', 'all: done', false],
		['#ops', '`@all`', false],
		['#ops', '```\n@all\n```', false],
		['#ops', 'https://example.org/@all', false],
		['#ops', 'www.blog.example/@all', false],
		['#ops', 'look: ```\n@all\n``` there', false],
		['#ops', '> @all lunch\nno, thanks', false],
		['#ops', '> lunch?\n@all yes', true],
		['#ops', '>5% errors, @all', true],
		['#ops', 'ann@all.org', false],
		['#ops', '@allan @all-hands', false],
		['#load', '@all', false],
		['#seen', '@all', false],
		['#other', '@all', false],
	])('in %s, %j notifies: %s', (room, text, notifies) => {
		const {state, effects} = applyEvents(alice, [news], inputOf(inRoom(room, text)));
		expect(effects.some(({type}) => type === 'bell')).toBe(notifies);
		expect(marksOf(state).join().includes('!')).toBe(notifies);
		expect(state.conversations).toHaveLength(alice.conversations.length);
	});

	test('that was missed counts for a returning user and a new device, but not for a newcomer', () => {
		const message = inRoom('#main', '@all lunch');
		const counts = (isReturningUser: boolean, readMarks: ClientSnapshot['readMarks']) => {
			const missed = {type: 'missed', messages: [message], position: 2, isLast: true} as const;
			const firstLoad = {missedThrough: 0, isReturningUser};
			return current(applyEvents({...alice, firstLoad}, [missed], inputOf(message, {readMarks})).state)
				.mentions.length;
		};
		expect([counts(true, []), counts(false, [['#main', 1]]), counts(false, [])]).toEqual([1, 1, 0]);
	});

	test('is completed after people, in rooms, and only after an @', () => {
		const input = inputOf(inRoom('#main', 'hi', {nick: 'alan'}));
		const offers = (text: string, conversation = '#main') => {
			const state = {...alice, conversation, conversations: [newConversation(conversation)]};
			const typed = withCurrent(state, {line: withText(emptyLine, text)});
			return completionsFor(typed, input, true)?.choices.map(({label}) => label);
		};
		expect(offers('@al')).toEqual(['@alan', '@all']);
		expect(offers('al')).toEqual(['@alan']);
		expect(offers('@al', '@bob')).toEqual(['@alan']);
	});

	test('is not reported as an unknown name', () => {
		const input = screenInputOf({client: {people: []}});
		expect(enterLine('@all and @zed look', input).state.notices.map(({text}) => text)).toEqual([
			expect.stringContaining('nobody named zed'),
		]);
	});
});

describe.each([
	['the TUI', ScreenInChat],
	['line mode', LineModeInChat],
])('in %s', (_, Window) => {
	function start() {
		const effects: Effect[] = [];
		const chat = new Window(effect => effects.push(effect));
		/** Returns whether a message rings the bell. */
		const rings = async (person: string, room: string, text: string) => {
			effects.length = 0;
			chat.post(person, room, text);
			chat.publishMessages();
			await until(() => chat.store.getSnapshot().lastPosition === chat.log.length, 'the message');
			await chat.answerReads();
			chat.dispatch({type: 'storeUpdate'});
			return effects.some(({type}) => type === 'bell');
		};
		/** Enters a line, and returns the last answer. */
		const enter = async (text: string) => {
			chat.dispatch({type: 'key', key: {name: 'ctrl+u'}});
			chat.dispatch({type: 'key', key: {text}});
			chat.dispatch({type: 'key', key: {name: 'enter'}});
			await Promise.resolve();
			await chat.answerReads();
			if (chat instanceof LineModeInChat) return chat.output.at(-1);
			return (chat.screen.state.toast ?? chat.screen.state.notices.at(-1))?.text;
		};
		return {chat, rings, enter, marks: () => marksOf(chat.screen.state)};
	}

	test('@all rings only while the room is joined', async () => {
		const {chat, rings, enter} = start();
		expect(await rings('bob', '#ops', '@all one')).toBe(false);
		await enter('/join ops');
		expect(await rings('bob', '#ops', '@all two')).toBe(true);
		await enter('/part');
		expect(await rings('bob', '#ops', '@all three')).toBe(false);
		chat.close();
	});

	test('a muted room stays closed', async () => {
		const {chat, rings, enter, marks} = start();
		await rings('bob', '#main', 'hello');
		for (const line of ['/join ops', '/set notify never', '/part']) await enter(line);
		expect(await rings('bob', '#ops', '@alice look')).toBe(false);
		expect(marks()).toEqual(['#main 0']);
		expect(await rings('bob', '#dev', '@alice look')).toBe(true);
		chat.close();
	});

	test('an ignored person rings, counts and opens nothing, until /unignore', async () => {
		const {chat, rings, enter, marks} = start();
		await rings('eve', '#main', 'hello');
		for (const line of ['/join ops', '/set notify all', '/join main']) await enter(line);
		expect(await rings('eve', '@alice', 'psst')).toBe(true);
		expect(await enter('/ignore @Eve')).toMatch(
			/^ignoring eve on this device: .*\/unignore eve undoes this$/,
		);
		for (const room of ['#main', '#ops', '#other', '@alice'])
			expect(await rings('eve', room, '@alice @all')).toBe(false);
		expect(marks()).toEqual(['#main 0', '#ops 0']);
		expect(await rings('bob', '#ops', 'hello')).toBe(true);
		expect(await enter('/unignore eve')).toBe('no longer ignoring eve');
		expect(await rings('eve', '@alice', 'psst')).toBe(true);
		chat.close();
	});

	test('/ignore follows a rename', async () => {
		const {chat, rings, enter} = start();
		await rings('eve', '#main', 'hello');
		await enter('/ignore eve');
		chat.rename('eve', 'mallory');
		expect(await rings('eve', '@alice', 'psst')).toBe(false);
		expect(await enter('/ignore')).toContain('ignored on this device: mallory;');
		expect(await enter('/unignore mallory')).toBe('no longer ignoring mallory');
		expect(await enter('/ignore')).toContain('nobody is ignored');
		chat.close();
	});

	test('/ignore spares the next owner of a name', async () => {
		const {chat, rings, enter} = start();
		await rings('eve', '#main', 'hello');
		await enter('/ignore eve');
		chat.replace('eve', 'successor');
		expect(await rings('successor', '#main', '@alice hello')).toBe(true);
		chat.close();
	});

	test('explains a nick that it cannot use', async () => {
		const {chat, rings, enter} = start();
		await rings('eve', '#main', 'hello');
		expect(await enter('/ignore zed')).toContain('cannot ignore zed: nobody of that name');
		expect(await enter('/ignore Alice')).toBe('you cannot ignore yourself');
		expect(await enter('/unignore eve')).toContain('eve is not ignored');
		chat.close();
	});
});
