import {afterEach, beforeEach, describe, expect, jest, test} from '@jest/globals';
import {type ClientSnapshot, ClientStore} from '../../../../source/chat/client/store/client-store.ts';
import {isUnloaded, type Omission} from '../../../../source/chat/client/store/message-history.ts';
import {isLoad, loadRoom, mainRoom} from '../../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../../source/chat/model/state/types.ts';
import {rangeOf} from '../../../support/message-range.ts';
import {readFrom} from '../../../support/message-reader.ts';
import {messagesFrom} from '../fixtures.ts';

describe('Store', () => {
	beforeEach(() => {
		jest.useFakeTimers();
	});
	afterEach(() => {
		jest.useRealTimers();
	});

	test('returns the same snapshot until the listeners are called', () => {
		const store = new ClientStore();
		let callCount = 0;
		store.subscribe(() => callCount++);
		const before = store.getSnapshot();
		store.append(rangeOf(messagesFrom(1, 3)));
		expect(store.getSnapshot()).toBe(before);
		jest.runAllTimers();
		expect(callCount).toBe(1);
		expect(store.getSnapshot()).not.toBe(before);
		expect(store.getSnapshot()).toBe(store.getSnapshot());
		expect(before.messages).toEqual([]);
	});

	test('calls the listeners at most ten times a second, and after the last change', () => {
		const store = new ClientStore();
		const times: number[] = [];
		store.subscribe(() => times.push(performance.now()));
		for (let position = 1; position <= 450; position++) {
			store.append(rangeOf(messagesFrom(position, 1)));
			jest.advanceTimersByTime(1);
		}

		jest.runAllTimers();
		expect(times).toEqual([0, 100, 200, 300, 400, 500]);
		expect(store.getSnapshot().lastPosition).toBe(450);
	});

	test('notifies listeners of user actions once, at the end of the event loop turn', () => {
		const store = new ClientStore();
		let callCount = 0;
		store.subscribe(() => callCount++);
		store.append(rangeOf(messagesFrom(1, 1)));
		const key = store.pending.add('a'.repeat(32), 'alice', 'hi');
		store.pending.markSent(key, {client: 'a'.repeat(32), sequence: 1}, 0);
		store.pending.complete(key, {state: 'decided', position: 1, slot: 1});
		expect(callCount).toBe(0);
		jest.runAllTicks();
		expect(callCount).toBe(1);
		expect(store.getSnapshot()).toMatchObject({pending: [{state: 'decided', position: 1}], lastPosition: 1});
		// The first notification already covered the appended message, so no second one follows.
		jest.runAllTimers();
		expect(callCount).toBe(1);
	});

	test('returns the latest state without listeners', () => {
		const store = new ClientStore();
		store.append(rangeOf(messagesFrom(1, 2)));
		expect(store.getSnapshot().messages).toHaveLength(2);
		const unsubscribe = store.subscribe(() => {});
		unsubscribe();
		store.append(rangeOf(messagesFrom(3, 2)));
		expect(store.getSnapshot().messages).toHaveLength(4);
	});
});

describe('ClientStore', () => {
	test('keeps about the last 5,000 messages, and marks the omitted range', () => {
		const store = new ClientStore();
		for (let page = 0; page < 130; page++) store.append(rangeOf(messagesFrom(1 + page * 100, 100)));
		const {messages, entries} = store.getSnapshot();
		const [gap] = entries as [Omission];
		expect(messages.length).toBeGreaterThan(4990);
		expect(messages.length).toBeLessThanOrEqual(6000);
		expect(gap).toMatchObject({omitted: 'unloaded', first: 1, position: messages[0]!.position - 1});
		expect(messages.every(({position}, index) => position === gap.position + 1 + index)).toBe(true);
		expect(messages.at(-1)!.position).toBe(13_000);
	});

	test('loads the history on request, and drops it when it is released', async () => {
		const all = messagesFrom(1, 30_500);
		const store = new ClientStore(async request => readFrom(all, request));
		store.append(rangeOf(messagesFrom(30_001, 500)));
		const loading = store.loadHistory(30_001, -1);
		expect(store.getSnapshot().isLoading).toBe(true);
		await loading;
		expect(store.getSnapshot()).toMatchObject({isLoading: false, messages: {length: 1000}});
		// Jumping far back leaves the messages in between unloaded.
		expect(await store.reveal(1000)).toBe(true);
		const gapsIn = ({entries}: ClientSnapshot) =>
			entries.filter(isUnloaded).map(({first, position}) => [first, position]);
		expect(gapsIn(store.getSnapshot())).toEqual([
			[1, 750],
			[1250, 29_500],
		]);
		await store.loadHistory(1249, 1);
		expect(gapsIn(store.getSnapshot())[1]).toEqual([1750, 29_500]);
		for (let page = 0; page < 60; page++) {
			const [, gap] = store.getSnapshot().entries.filter(isUnloaded);
			if (gap !== undefined) await store.loadHistory(gap.first - 1, 1);
		}

		expect(store.getSnapshot().entries.length).toBeLessThanOrEqual(20_000);
		expect(store.getSnapshot().messages.at(-1)!.position).toBe(30_500);
		store.releaseHistory();
		expect(store.getSnapshot().entries).toHaveLength(5000);
	});

	test('loads a single old message once, and keeps it current', async () => {
		const all = messagesFrom(1, 1005);
		// Position 8 holds a message that this user may not read.
		const read = jest.fn<ClientStore['read']>(async request =>
			request.after === 7 ? {after: 7, end: 8, messages: []} : readFrom(all, request),
		);
		const store = new ClientStore(read);
		store.append(rangeOf(messagesFrom(1001, 5)));
		const amend = (position: number, kind: 'edit' | 'delete', text: string) =>
			store.append(
				rangeOf([{...messagesFrom(position, 1)[0]!, text, target: {reference: {kind, position: 7}}}]),
			);
		const textAfterLoading = async (position: number) => {
			await store.loadOriginal(position);
			return store.getSnapshot().originals.get(7)?.text;
		};
		// The edit overtakes the answer to the read.
		const loading = store.loadOriginal(7);
		amend(1006, 'edit', 'corrected');
		expect(await textAfterLoading(7)).toBe('corrected');
		await loading;
		expect(read).toHaveBeenCalledTimes(1);
		amend(1007, 'delete', '');
		await store.loadOriginal(9);
		store.onServerEvent({name: 'redacted', data: [[9, 'root']]});
		expect(await textAfterLoading(8)).toBe('');
		const {messages, originals} = store.getSnapshot();
		expect([originals.get(8), originals.get(9)?.text, messages.length]).toEqual([null, '', 5]);
	});

	test('applies the latest of very many edits to a message from a lagging replica', async () => {
		const store = new ClientStore(async request => readFrom(messagesFrom(1, 10), request));
		const target = {reference: {kind: 'edit', position: 7}} as const;
		const edits = messagesFrom(11, 2500).map(each => ({...each, text: `edit ${each.position}`, target}));
		store.append(rangeOf(edits));
		await store.loadOriginal(7);
		expect(store.getSnapshot().originals.get(7)?.text).toBe('edit 2510');
	});

	test('applies a redaction to messages that arrive after it', async () => {
		const stale = messagesFrom(1, 12);
		const store = new ClientStore(async request => readFrom(stale, request));
		store.append(rangeOf(stale.slice(9, 10)));
		store.onServerEvent({name: 'redacted', data: [3, 12].map(position => [position, 'root'])});
		await store.loadOriginal(3);
		store.append(rangeOf(stale.slice(10)));
		await store.reveal(3);
		const {messages, originals} = store.getSnapshot();
		expect(messages.filter(({text}) => text === '').map(({position}) => position)).toEqual([3, 12]);
		expect(originals.get(3)?.text).toBe('');
	});

	test('does not show a topic that arrives after its redaction', () => {
		const store = new ClientStore();
		store.onServerEvent({name: 'redacted', data: [[1, 'root']]});
		store.append(rangeOf([{...messagesFrom(1, 1)[0]!, target: {room: '#ops', isTopic: true}}]));
		expect(store.getSnapshot().rooms).toMatchObject([{name: '#ops', topic: ''}]);
	});

	test('stops loading when a read fails', async () => {
		const store = new ClientStore(() => Promise.reject(new Error('no answer')));
		store.append(rangeOf(messagesFrom(1001, 5)));
		await expect(store.loadHistory(1001, -1)).rejects.toThrow('no answer');
		expect(store.getSnapshot().isLoading).toBe(false);
	});

	test('loads the history of one room without loading other rooms', async () => {
		// One message in a hundred is in #ops.
		const all = messagesFrom(1, 30_000).map(message =>
			message.position % 100 === 0 ? {...message, target: {room: '#ops'}} : message,
		);
		const store = new ClientStore(async request => readFrom(all, request));
		store.append(rangeOf(all.slice(-500)));
		const ops = {name: '#ops', room: '#ops', includes: ({target}: ChatMessage) => target?.room === '#ops'};
		const positionsOf = (part: typeof ops) =>
			store
				.getSnapshot()
				.messages.filter(part.includes)
				.map(({position}) => position);
		await store.loadHistory(29_501, -1, ops);
		expect(positionsOf(ops)).toHaveLength(5 + 50);
		await store.loadHistory(positionsOf(ops)[0]!, -1, ops);
		expect(positionsOf(ops)).toEqual(Array.from({length: 105}, (_, index) => 19_600 + 100 * index));
		expect(store.getSnapshot().messages).toHaveLength(500 + 100);
		// Loading the skipped #main messages keeps the #ops messages.
		const main = {name: '#main', room: '#main', includes: (message: ChatMessage) => !ops.includes(message)};
		await store.loadHistory(29_501, -1, main);
		expect(positionsOf(main)).toHaveLength(2 * 495);
		expect(positionsOf(ops)).toHaveLength(105);
	});

	test('loads load-test messages only when their room is read', async () => {
		const load = messagesFrom(3, 12_998).map(message => ({...message, target: {room: loadRoom}}));
		const all = [...messagesFrom(1, 2), ...load, ...messagesFrom(13_001, 1)];
		const store = new ClientStore(async request => readFrom(all, request));
		store.append({...rangeOf(all), messages: all.filter(message => !isLoad(message))});
		const unsent = {omitted: 'unsent', first: 3, position: 13_000};
		expect(store.getSnapshot().entries).toMatchObject([
			{position: 1},
			{position: 2},
			unsent,
			{position: 13_001},
		]);
		const main = {name: mainRoom, room: mainRoom, includes: (message: ChatMessage) => !isLoad(message)};
		await store.loadHistory(13_001, -1, main);
		expect(store.getSnapshot().messages).toHaveLength(3);
		await store.loadHistory(13_002, -1, {name: loadRoom, room: loadRoom, includes: isLoad});
		expect(store.getSnapshot().messages).toHaveLength(3 + 500);
		expect(await store.reveal(9000)).toBe(true);
		expect(store.getSnapshot().messages).toHaveLength(3 + 500 + 499);
	});

	test('keeps all unresolved messages, and the last 200 each of decided and failed ones', () => {
		const store = new ClientStore();
		const waiting = store.pending.add('a'.repeat(32), 'alice', 'waits');
		for (let count = 0; count < 500; count++) {
			const key = store.pending.add('a'.repeat(32), 'alice', `m${count}`);
			store.pending.complete(key, {state: 'failed', reason: 'x'});
		}

		const {pending} = store.getSnapshot();
		expect(pending).toHaveLength(201);
		expect(pending[0]!.key).toBe(waiting);
		expect(pending[1]!.text).toBe('m300');
		store.pending.forget(waiting);
		expect(store.getSnapshot().pending).toHaveLength(201);
		for (let count = 0; count < 300; count++)
			store.pending.complete(store.pending.add('a'.repeat(32), 'alice', 'later'), {
				state: 'decided',
				position: count,
			});
		expect(store.getSnapshot().pending).toHaveLength(401);
		expect(store.getSnapshot().pending[1]!.text).toBe('m300');
	});

	test('shows the result of a message that has waited for 200 later ones', () => {
		const store = new ClientStore();
		const waiting = store.pending.add('a'.repeat(32), 'alice', 'waits');
		for (let count = 0; count < 200; count++)
			store.pending.complete(store.pending.add('b'.repeat(32), 'bob', 'later'), {
				state: 'failed',
				reason: 'x',
			});
		store.pending.complete(waiting, {state: 'failed', reason: 'x'});
		const {pending} = store.getSnapshot();
		expect(pending).toHaveLength(200);
		expect(pending[0]).toMatchObject({key: waiting, state: 'failed'});
	});

	test('shows the results of several such messages that fail in one step', () => {
		const store = new ClientStore();
		const failed = {state: 'failed', reason: 'x'} as const;
		const waiting = ['one', 'two'].map(text => store.pending.add('a'.repeat(32), 'alice', text));
		for (let count = 0; count < 200; count++)
			store.pending.complete(store.pending.add('b'.repeat(32), 'bob', 'later'), failed);
		for (const key of waiting) store.pending.complete(key, failed);
		const {pending} = store.getSnapshot();
		expect(pending).toHaveLength(200);
		expect(pending.slice(0, 2)).toMatchObject(waiting.map(key => ({key, state: 'failed'})));
	});

	test('keeps known users that are missing from an incomplete presence list', () => {
		const store = new ClientStore();
		const nicksAfter = (nicks: string, isComplete: boolean) => {
			const people = Array.from(nicks, nick => ({nick, rooms: [], away: null}));
			store.setPeople({people, isComplete});
			const snapshot = store.getSnapshot();
			return [snapshot.people?.map(({nick}) => nick).join(''), snapshot.hasAllPeople];
		};
		expect(store.getSnapshot().people).toBeNull();
		expect(nicksAfter('b', false)).toEqual(['b', false]);
		expect(nicksAfter('abd', true)).toEqual(['abd', true]);
		expect(nicksAfter('c', false)).toEqual(['abcd', true]);
		expect(nicksAfter('bc', true)).toEqual(['bc', true]);
	});
});

test('ClientStore does not show the new owner of a name under the nick of its previous owner', () => {
	const store = new ClientStore();
	store.setRoster({slot: 1, members: [], people: [{person: 'b0b', nick: 'robert', formerNicks: ['bob']}]});
	store.setPeople({people: [{nick: 'bob', rooms: [], away: null}], isComplete: true});
	store.setRoster({slot: 2, members: [], people: []});
	expect(store.getSnapshot().people).toMatchObject([{nick: 'bob'}]);
});
