import {describe, expect, test} from '@jest/globals';
import type {ChatMessage, MessageRequest} from '../../../source/chat/model/state/types.ts';
import {ReferenceLookups} from '../../../source/chat/server/reference-lookups.ts';

const sender = {client: 'c', sequence: 1, nick: 'ann', text: 'hi'};
const messageAt = (position: number): ChatMessage => ({...sender, position, slot: 1, author: 'a11', at: 1});
const replyTo = (position: number, sequence = 1): MessageRequest => ({
	...sender,
	type: 'message',
	session: 1,
	sequence,
	target: {reference: {kind: 'reply', position}},
});
const original = {author: 'a11', nick: 'ann', room: '#main', readers: null};
/** The fake log uses only promises, so all its work is done before the next turn of the event loop. */
const untilIdle = () => new Promise(setImmediate);

type Circumstances = {readonly isDecided?: boolean; readonly damage?: Error};

/** Creates lookups in a log whose applied messages become readable only when `written` is awaited. */
function createLookups(applied: readonly ChatMessage[], {isDecided = false, damage}: Circumstances = {}) {
	let readable: readonly ChatMessage[] = [];
	const stamped: MessageRequest[] = [];
	const errors: unknown[] = [];
	const lookups = new ReferenceLookups({
		state: {position: applied.at(-1)!.position, isObsolete: () => isDecided},
		log: {
			async read(after, limit) {
				if (damage) throw damage;
				return {
					after,
					end: after,
					messages: readable.filter(({position}) => position > after).slice(0, limit),
				};
			},
			async written() {
				readable = applied;
			},
		},
		onStamped: request => stamped.push(request),
		onError: error => errors.push(error),
	});
	return {lookups, stamped, errors};
}

describe('ReferenceLookups', () => {
	test('stamps a request once, however often it is retried during the lookup', async () => {
		const {lookups, stamped} = createLookups([messageAt(1)]);
		for (const _ of [1, 2, 3]) expect(lookups.add(replyTo(1))).toBe(true);
		expect(lookups.size).toBe(1);
		await untilIdle();
		expect(stamped).toEqual([{...replyTo(1), original}]);
		expect(lookups.size).toBe(0);
	});

	test('looks up neither a position beyond the log nor a decided request', () => {
		expect(createLookups([messageAt(1)]).lookups.add(replyTo(2))).toBe(false);
		expect(createLookups([messageAt(1)], {isDecided: true}).lookups.add(replyTo(1))).toBe(false);
	});

	test('leaves a request without a reference alone', () => {
		const {target: _, ...plain} = replyTo(1);
		const {lookups} = createLookups([messageAt(1)]);
		expect([lookups.add(plain), lookups.add({type: 'raiseLogVersion', version: 1})]).toEqual([false, false]);
	});

	test('finds no original at a position that was dropped', async () => {
		const {lookups, stamped} = createLookups([messageAt(5)]);
		lookups.add(replyTo(4));
		await untilIdle();
		expect(stamped).toEqual([{...replyTo(4), original: null}]);
	});

	test('reports a damaged log instead of calling the message unknown', async () => {
		const damage = new Error('damaged');
		const {lookups, stamped, errors} = createLookups([messageAt(1)], {damage});
		lookups.add(replyTo(1));
		await untilIdle();
		expect(errors).toEqual([damage]);
		expect(stamped).toEqual([]);
	});
});
