/** What a team needs in an incident: calling people, following answers, and going on without somebody. */
import {describe, expect, test} from '@jest/globals';
import type {ClientSnapshot} from '../../../source/chat/client/store/client-store.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import type {SearchState} from '../../../source/screen/modes.ts';
import {participantsText} from '../../../source/screen/panes/participants.ts';
import {resultsOf} from '../../../source/screen/search-results.ts';
import {current, newConversation, type UiState} from '../../../source/screen/state.ts';
import {withIgnored} from '../../../source/screen/update/ignoring.ts';
import {mentionedByEdit} from '../../../source/screen/update/unread.ts';
import {type applyEvents, chatMessageOf, press, screenInputOf, uiStateOf} from '../fixtures.ts';

const inputOf = (messages: readonly ChatMessage[] = [], client: Partial<ClientSnapshot> = {}) =>
	screenInputOf({
		client: {
			messages,
			entries: messages,
			lastPosition: messages.length,
			members: ['alice', 'bob', 'eve'],
			people: [{nick: 'alice', rooms: ['#main', '#sev1'], away: null}],
			...client,
		},
	});
const aliceIn = (conversation: string): UiState =>
	uiStateOf({view: 'chat', conversation, conversations: ['#main', conversation].map(newConversation)});
const said = ({effects}: ReturnType<typeof applyEvents>) => effects.filter(({type}) => type === 'say');

describe('/invite', () => {
	test.each(['bob,@eve', '@bob @eve', 'bob, eve', 'bob  eve '])('mentions %j in a room', names => {
		expect(said(press(aliceIn('#sev1'), `'/invite ${names}' enter`, inputOf()))).toEqual([
			{type: 'say', text: '@bob @eve please join #sev1', target: {room: '#sev1'}},
		]);
	});

	test.each(['bob please come', 'bob #ops', 'bob,'])('refuses %j, which is no list of people', names => {
		const result = press(aliceIn('#sev1'), `'/invite ${names}' enter`, inputOf([], {hasAllNicks: true}));
		expect(said(result)).toEqual([]);
		expect(result.state.toast?.isError).toBe(true);
	});

	test.each([
		['@bob @e', '@bob @eve'],
		['bob e', 'bob eve'],
		['bob,e', 'bob,eve'],
	])('completes %j', (typed, completed) => {
		const {state} = press(aliceIn('#sev1'), `'/invite ${typed}' tab`, inputOf());
		expect(current(state).line.text.trim()).toBe(`/invite ${completed}`);
	});

	test('only opens a larger private conversation', () => {
		const result = press(aliceIn('@bob'), "'/invite eve,bob,alice' enter", inputOf());
		expect(said(result)).toEqual([]);
		expect(current(result.state)).toMatchObject({name: '@bob,eve', line: {text: '', reference: null}});
	});
});

test.each([
	['#sev1', '@all down', '0 others are in it'],
	['#sev1', '@here down', '@all reaches those'],
	['@bob', 'ask @eve', 'eve is not in this conversation'],
	['@bob', 'thanks, @bob', undefined],
	['#main', '@all lunch', undefined],
])('in %s, %j warns: %s', (conversation, text, warning) => {
	const {notices} = press(aliceIn(conversation), `'${text}' enter`, inputOf()).state;
	expect(notices.map(each => each.text)).toEqual(warning ? [expect.stringContaining(warning)] : []);
});

test.each([2, 5, 6])(
	'/thread %d lists the whole thread from its root, even behind a deleted answer',
	number => {
		const reply = (position: number, to: number, text = 'answer') =>
			chatMessageOf(position, {text, target: {reference: {kind: 'reply', position: to, nick: 'bob'}}});
		const input = inputOf([
			chatMessageOf(1),
			chatMessageOf(2),
			reply(3, 2, ''),
			reply(4, 1),
			reply(5, 3),
			reply(6, 2),
		]);
		const {state, effects} = press(aliceIn('#main'), `'/thread ${number}' enter`, input);
		expect(effects).toContainEqual(
			expect.objectContaining({request: expect.objectContaining({thread: number})}),
		);
		expect(resultsOf(state.mode as SearchState, state, input).map(({position}) => position)).toEqual([
			2, 5, 6,
		]);
	},
);

test('a group says who has left, but only if the replicas list everybody', () => {
	const message = chatMessageOf(1, {nick: 'bob', target: {room: '@alice,dee', readers: ['a', 'b', 'd']}});
	const textIf = (hasAllNicks: boolean) =>
		participantsText(inputOf([message], {hasAllNicks}).client, '@bob,dee');
	expect(textIf(true)).toBe('dee has left the chat; /msg bob goes on without them; bob is not here');
	expect(textIf(false)).toBe('bob is not here; dee is not here');
});

test('/ignore takes back the unread messages of that person', () => {
	const messages = ['noisy', 'noisy', 'bob'].map((author, index) =>
		chatMessageOf(index + 1, {author, target: {room: '#ci'}}),
	);
	const conversations = [
		newConversation('#main'),
		{...newConversation('#ci'), unreadCount: 3, firstUnread: 1},
	];
	const state = withIgnored(uiStateOf({conversations, messages}), new Map([['noisy', 'noisy']]));
	expect(withIgnored(state, new Map(state.ignored)).conversations[1]).toMatchObject({unreadCount: 1});
});

test.each([
	['@bob', {room: '@alice', readers: ['bob', 'alice']}, false],
	['@bob,eve', {room: '@alice,eve', readers: ['bob', 'alice', 'eve']}, true],
	['#ci', {room: '#ci'}, true],
] as const)('/ignore closes a read tab only if it is with that person alone: %s', (name, target, isKept) => {
	const messages = [chatMessageOf(1, {author: 'bob', nick: 'bob', target})];
	const conversations = [newConversation('#main'), {...newConversation(name), isJoined: false}];
	const state = withIgnored(uiStateOf({conversations, messages}), new Map([['bob', 'bob']]));
	expect(state.conversations.some(each => each.name === name)).toBe(isKept);
});

test('a mention that was corrected while the window was closed is no news', () => {
	const input = inputOf([1, 2].map(position => chatMessageOf(position, {text: '@alice look', lastEdit: 5})));
	expect(mentionedByEdit(uiStateOf({savedMentions: [1]}), 2, input)).toMatchObject([{position: 2}]);
});
