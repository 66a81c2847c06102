import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {initialUiState, newConversation} from '../../../source/screen/state.ts';
import type {UiEvent} from '../../../source/screen/ui-events.ts';
import {update} from '../../../source/screen/update/update.ts';
import {personOf} from '../../support/person-of.ts';
import {chatMessageOf, screenInputOf} from '../fixtures.ts';

const whisper = (nick: string, to: string) => ({
	nick,
	target: {room: `@${to}`, readers: [nick, to].map(personOf)},
});

/** The user is alice, whose messages here come from another device. */
const message = fc.constantFrom<Partial<ChatMessage>>(
	whisper('bob', 'alice'),
	whisper('alice', 'bob'),
	{target: {room: '#ops'}},
	{target: {room: '#ops'}, text: '@alice?'},
	{target: {room: '#ops'}, nick: 'alice'},
);
const batches = fc.array(fc.array(message, {minLength: 1, maxLength: 3}), {minLength: 1, maxLength: 4});
type Batches = ReadonlyArray<ReadonlyArray<Partial<ChatMessage>>>;

/**
 * Returns what is unread after a restart. `isLiveNext` says for each turn which of the two sources delivers a
 * batch.
 */
function unreadAfter(missed: Batches, live: Batches, isLiveNext: readonly boolean[]) {
	let position = 0;
	const numbered = (all: Batches) => all.map(batch => batch.map(each => chatMessageOf(++position, each)));
	const [pages, arrivals] = [numbered(missed), numbered(live)];
	const conversations = ['#main', '#ops', '@bob'].map(newConversation);
	let state = initialUiState({nick: 'alice', view: 'chat', theme: 'dark', conversations, countedPosition: 0});
	let loaded = pages.flat();
	const dispatch = (event: UiEvent) => {
		state = update(
			state,
			event,
			screenInputOf({client: {messages: loaded, lastPosition: loaded.length}}),
		).state;
	};
	dispatch({type: 'storeUpdate'});
	for (let turn = 0; pages.length + arrivals.length > 0; turn++) {
		if (pages.length === 0 || (isLiveNext[turn] && arrivals.length > 0)) {
			loaded = [...loaded, ...arrivals.shift()!];
			dispatch({type: 'storeUpdate'});
		} else {
			const messages = pages.shift()!;
			dispatch({type: 'missed', messages, position: messages.at(-1)!.position, isLast: pages.length === 0});
		}
	}

	return state.conversations.map(({name, unreadCount, firstUnread, mentions}) => ({
		name,
		unreadCount,
		firstUnread,
		mentions: new Set(mentions.map(each => each.position)),
	}));
}

test('unread counts do not depend on how live messages and missed pages interleave', () => {
	const turns = fc.array(fc.boolean(), {minLength: 8, maxLength: 8});
	fc.assert(
		fc.property(batches, batches, turns, (missed, live, isLiveNext) => {
			expect(unreadAfter(missed, live, isLiveNext)).toEqual(unreadAfter(missed, live, []));
		}),
		{numRuns: 200},
	);
});

test('a live private message stays unread when an older answer is counted after it', () => {
	const [, , conversation] = unreadAfter([[whisper('alice', 'bob')]], [[whisper('bob', 'alice')]], [true]);
	expect(conversation).toMatchObject({name: '@bob', unreadCount: 1});
});
