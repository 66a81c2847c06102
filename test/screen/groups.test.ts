import {setImmediate} from 'node:timers/promises';
import {beforeEach, describe, expect, jest, test} from '@jest/globals';
import {groupKey} from '../../source/chat/model/state/group-names.ts';
import type {Effect} from '../../source/screen/effects.ts';
import {drawScreen} from '../../source/screen/screen-content.ts';
import {resultsOf} from '../../source/screen/search-results.ts';
import {current} from '../../source/screen/state.ts';
import {readMarksOf} from '../../source/screen/update/read-marks.ts';
import {onCleanup} from '../support/cleanup.ts';
import {personOf} from '../support/person-of.ts';
import {expectWholeScreen, noon, paneText, parseKeyScript, press} from './fixtures.ts';
import {LineModeInChat} from './line-mode-in-chat.ts';
import {ScreenInChat} from './screen-in-chat.ts';

const longNicks = Array.from('cdefghi', letter => `${letter.repeat(4)}_with_a_tail`);

beforeEach(() => {
	jest.useFakeTimers({now: noon, doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate']});
	onCleanup(() => void jest.useRealTimers());
});

function setUp<Chat extends ScreenInChat | LineModeInChat>(
	Window: new (onEffect: (effect: Effect) => void) => Chat,
) {
	const effects: Effect[] = [];
	const chat = new Window(effect => effects.push(effect));
	onCleanup(() => chat.close());
	for (const nick of ['Ann', 'bob', 'eve', ...longNicks]) chat.open(nick, nick);
	async function settle() {
		await setImmediate();
		chat.applyRequests('alice');
		chat.publishMessages();
		await setImmediate();
		jest.advanceTimersByTime(400);
	}

	async function enter(...lines: readonly string[]) {
		for (const line of lines) {
			for (const key of parseKeyScript(`'${line}' enter`)) chat.dispatch({type: 'key', key});
			await settle();
		}
	}

	async function post(person: string, room: string, text: string) {
		chat.post(person, room, text);
		await settle();
	}

	return {chat, effects, settle, enter, post};
}

const wide = {columns: 200, rows: 30};
const shownIn = ({screen}: ScreenInChat, pane: 'chat' | 'input' | 'people', size = wide) =>
	paneText(pane, screen.state, {...screen.input, ...size});

describe.each([
	['the TUI', ScreenInChat],
	['line mode', LineModeInChat],
])('a group in %s', (_, Window) => {
	const open = () => setUp<ScreenInChat | LineModeInChat>(Window);

	test('is one conversation, however its names are written, and follows renames', async () => {
		const {chat, enter, post, settle} = open();
		await enter('/msg bob,ann one', '/msg @Ann,alice,@bob,bob two');
		await post('bob', '@ann,alice', 'three');
		chat.rename('Ann', 'zoe');
		await settle();
		await enter('four', '/reply 3 five', '/edit #1 six', '/react 3 +1', '/delete 2!');
		expect(chat.screen.state.conversations.map(({label}) => label)).toEqual(['#main', '@bob,zoe']);
		const readers = ['Ann', 'alice', 'bob'].map(personOf).sort();
		expect(chat.log.map(({target}) => target?.readers?.toSorted())).toEqual(Array(8).fill(readers));
		await enter('/part');
		expect(chat.screen.state.conversations).toHaveLength(1);
	});

	test.each([
		'ann, bob',
		'ann ,bob',
		'ann , bob',
		'ann,',
		',ann',
		'ann,,bob',
		'alice,',
		'ann，bob',
		`${longNicks},ann`,
	])('is not opened by /msg %s, and nothing is sent', async names => {
		const {chat, effects, enter} = open();
		await enter(`/msg ${names} hello`);
		expect(chat.screen.state.conversation).toBe('#main');
		expect(effects.filter(({type}) => type === 'say')).toEqual([]);
	});

	test('rings the bell, unless its level is never or the author is ignored', async () => {
		const {chat, effects, enter, post, settle} = open();
		await post('eve', '#main', 'hello');
		await enter('/msg ann,bob', '/set notify never', '/join #main', '/ignore eve');
		await chat.answerReads();
		await settle();
		await post('bob', '@alice,ann', 'muted');
		await post('eve', '@alice,bob', 'ignored');
		expect(effects.filter(({type}) => type === 'bell')).toEqual([]);
		await post('Ann', '@alice,eve', 'heard');
		expect(effects.filter(({type}) => type === 'bell')).toHaveLength(1);
	});
});

describe('the TUI', () => {
	test('names all readers in every window in which Enter sends', async () => {
		const {chat, enter} = setUp(ScreenInChat);
		await enter(`/msg ${longNicks}`);
		const outcomes = new Set<boolean>();
		for (const view of ['chat', 'split'] as const)
			for (const columns of [1, 39, 40, 60, 80, 500])
				for (const rows of [9, 10, 11, 12, 13, 24]) {
					const input = {...chat.screen.input, columns, rows};
					const {state} = press({...chat.screen.state, view}, `'${'word '.repeat(60)}'`, input);
					const picture = expectWholeScreen(drawScreen(state, input));
					const result = press(state, 'enter', input);
					const isSent = result.effects.some(({type}) => type === 'say');
					expect(isSent).toBe(longNicks.every(nick => picture.includes(nick)));
					expect(current(result.state).line.text).toBe(isSent ? '' : current(state).line.text);
					outcomes.add(isSent);
				}

		expect(outcomes.size).toBe(2);
		expect(shownIn(chat, 'input', {columns: 40, rows: 24})).toMatch(
			/^ to cccc_with_a_tail,\n dddd_with_a_tail, eeee.* 8 people alice>\n$/s,
		);
		await enter('/msg bob,ann');
		expect(shownIn(chat, 'input', {columns: 80, rows: 24})).toMatch(/^ @ann, bob alice>\n$/i);
	});

	test('names the person for whom a message has failed, with advice that works', async () => {
		const {chat, enter, post} = setUp(ScreenInChat);
		await enter('/msg ann,nobody hello');
		expect(shownIn(chat, 'chat')).toMatch(/nobody.*\/resend/);
		await post('bob', '@alice,ann', 'hello');
		chat.replace('bob', 'newcomer');
		await enter('/msg ann,bob secret');
		const [, step = '', resend = ''] = /\((\/msg .*), (\/resend \d+),/.exec(shownIn(chat, 'chat')) ?? [];
		expect([step, chat.log.length]).toEqual(['/msg bob !new', 1]);
		await enter(step, resend);
		expect(chat.log.at(-1)).toMatchObject({text: 'secret', target: {room: '@ann,bob'}});
	});

	test('searches and saves exactly one group', async () => {
		const {chat, effects, enter, post} = setUp(ScreenInChat);
		for (const room of ['@alice', '@alice,bob', '@alice,bob,eve']) await post('Ann', room, `to ${room}`);
		const {state, input} = chat.screen;
		const found = (query: string) => {
			const {mode} = press(state, `ctrl+s '${query}'`, input).state;
			return mode.type === 'search' && resultsOf(mode, state, input).map(({position}) => position);
		};
		expect(['in:@ann', 'in:@bob,ann', 'in:@Ann,alice,bob', 'in:@ann,eve'].map(found)).toEqual([
			[1],
			[2],
			[2],
			[],
		]);
		await enter('/msg ann,bob', '/save file');
		expect(effects.at(-1)).toMatchObject({
			type: 'save',
			text: expect.stringMatching(/^#2 .* to @alice,bob\n$/),
		});
	});

	test('shares the read mark of a group under its key', async () => {
		const {chat, enter, post} = setUp(ScreenInChat);
		await post('eve', '#main', 'hello');
		for (const room of ['@alice,bob', '@alice,eve']) await post('Ann', room, 'hello');
		const keys = chat.log.slice(1).map(({target}) => groupKey(target!.readers!));
		const unread = () => chat.screen.state.conversations.map(({unreadCount}) => unreadCount);
		expect(unread()).toEqual([0, 1, 1]);
		chat.store.setReadMarks([[keys[0]!, 4]]);
		await post('bob', '@alice,ann', 'read elsewhere before it arrives');
		expect(unread()).toEqual([0, 0, 1]);
		await enter('/msg eve,ann', '/join #main');
		expect(readMarksOf(chat.screen.state, chat.screen.input)).toContainEqual([keys[1], 3]);
	});

	test('lists who of a group is here, and completes a name after a comma', async () => {
		const {chat, enter} = setUp(ScreenInChat);
		await enter('/msg bob,eve', '/msg bob,ann');
		const {state, input} = chat.screen;
		const people = ['bob', 'eve'].map(nick => ({nick, rooms: ['#main'], away: null}));
		const online = {...input, ...wide, client: {...input.client, people, hasAllPeople: true}};
		expect(paneText('people', state, online)).toMatch(/^ +bob\n offline\n +ann\n/i);
		expect(press(state, "'/who' enter", online).state.notices.at(-1)?.text).toMatch(
			/^ann is not here; bob is here$/i,
		);
		expect(current(press(state, "'/msg bob,e' tab", online).state).line.text).toBe('/msg bob,eve');
	});
});

test('line mode names a whole group, and replies from elsewhere only to one that it has printed', async () => {
	const {chat, enter, post} = setUp(LineModeInChat);
	await enter(`/msg ${longNicks}`, '/join #main');
	expect(chat.output).toContain(`writing to ${longNicks.join(', ')}, privately; showing #main`);
	await post('eve', '#main', 'hello');
	await enter('/ignore eve');
	await chat.answerReads();
	await post('eve', '@alice,bob', 'not printed');
	await post('Ann', '@alice,bob', 'printed');
	await enter('/reply 2 one', '/reply 3 two');
	expect(chat.output).toContain('not sent: #2 is in another conversation; /msg bob,eve opens it');
	expect(chat.log.slice(3).map(({text}) => text)).toEqual(['two']);
});
