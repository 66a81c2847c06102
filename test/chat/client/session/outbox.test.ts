import {setImmediate} from 'node:timers/promises';
import {describe, expect, test} from '@jest/globals';
import {ClientError} from '../../../../source/chat/client/client-error.ts';
import {defaultClientLimits} from '../../../../source/chat/client/limits.ts';
import {mergeOutboxes, Outbox, type OutboxEntry} from '../../../../source/chat/client/session/outbox.ts';
import {ClientStore} from '../../../../source/chat/client/store/client-store.ts';
import {newNonce, sessionIdOf} from '../../../../source/chat/model/protocol/nonce.ts';
import type {ChatMessage} from '../../../../source/chat/model/state/types.ts';
import {messageAt, messagesFrom} from '../fixtures.ts';

const secret = newNonce();
const queued: OutboxEntry = {
	id: 'a',
	nick: 'amy',
	text: 'hi',
	sinceMs: 0,
	cluster: 'own',
	delivery: {state: 'queued'},
};
const sent: OutboxEntry = {...queued, delivery: {state: 'sent', secret, sequence: 2, after: 0}};
const own = (position: number, sequence = 2) => messageAt(position, {client: sessionIdOf(secret), sequence});

type Situation = {
	readonly entry?: Partial<OutboxEntry>;
	readonly log?: readonly ChatMessage[];
	/** The last sequence number of the reopened session, or null if it cannot be reopened. */
	readonly sequence?: number | null;
	readonly replica?: 'behind' | 'failing';
};

const fileOf = (...entries: readonly OutboxEntry[]) => ({
	entries,
	write(written: readonly OutboxEntry[]) {
		this.entries = written;
	},
});

/** Adopts a message, by default one that was in flight. The outbox searches at most three messages. */
function adopt({entry, log = [], sequence = 2, replica}: Situation) {
	const store = new ClientStore(async ({after, before = Number.POSITIVE_INFINITY, slot}) => {
		if (replica === 'failing') throw new ClientError('unanswered', 'no answer');
		const end = Math.max(after, Math.min(log.length, before - 1));
		const kinds = replica === 'behind' ? [] : (['openSession'] as const);
		return {
			after,
			end,
			messages: log.slice(after, end),
			...(slot && {slot: {slot, kinds, from: 0, through: 0, noOps: []}}),
		};
	});
	const file = fileOf({...sent, ...entry});
	const outbox = new Outbox(file, {
		store,
		limits: {...defaultClientLimits, searchedMessages: 3},
		newNonce,
		time: () => 0,
		reopen: async () => (sequence === null ? undefined : {slot: 9, sequence}),
	});
	return {file, outbox, pending: () => store.getSnapshot().pending};
}

describe('Outbox', () => {
	const [unsent, unknown] = ['not sent', 'unknown'];
	const first = {delivery: {state: 'sent', secret, sequence: 1, after: 0}} as const;
	const reply = {reference: {kind: 'reply', position: 1}} as const;

	test.each<[string, string, Situation]>([
		['posted', 'it is the last message searched', {log: [...messagesFrom(1, 2), own(3)]}],
		[unknown, 'it lies beyond the messages searched', {log: [...messagesFrom(1, 3), own(4)]}],
		[unsent, 'the log has only its neighbours', {log: [own(1, 1), messageAt(2)]}],
		[unsent, 'its session stops just before it', {sequence: 1, replica: 'failing'}],
		[unsent, 'it was still queued', {entry: queued}],
		[unknown, 'its session has started over', {sequence: 0}],
		[unknown, 'the chat was restored', {sequence: 1, entry: {cluster: 'earlier'}}],
		[
			unknown,
			'it is a first one, whose session may have been evicted',
			{entry: first, sequence: 0, replica: 'behind'},
		],
		[unknown, 'its session cannot be reopened', {sequence: null}],
		[unknown, 'the replica is behind', {replica: 'behind'}],
		[unknown, 'the search fails', {replica: 'failing'}],
		[unknown, 'the replica may be withholding it', {entry: {target: {room: '@bob'}}}],
	])('shows a message as %s if %s', async (expected, _, situation) => {
		const {outbox, pending} = adopt(situation);
		outbox.onConnected('own');
		await setImmediate();
		const shown = pending().map(({isUnknown}) => (isUnknown ? unknown : unsent));
		expect(shown).toEqual(expected === 'posted' ? [] : [expected]);
	});

	test('does not call a message unsent before it has looked', () => {
		expect(adopt({}).pending()).toMatchObject([{isUnknown: true}]);
	});

	test('keeps a reply until the cluster is known, and detaches it from its position after a restore', () => {
		const {file, outbox, pending} = adopt({entry: {...queued, target: {room: '@bob', ...reply}}});
		outbox.add(9, {nick: 'amy', text: 'next'});
		outbox.save();
		expect([pending(), file.entries.map(({text}) => text)]).toEqual([[], ['next', 'hi']]);
		outbox.onConnected('restored');
		expect(pending().map(({isUnknown, target}) => [isUnknown, target])).toEqual([[true, {room: '@bob'}]]);
	});

	test('saves a request before it is sent, and forgets it once it is acknowledged', () => {
		const {file, outbox} = adopt({entry: queued});
		outbox.onConnected('own');
		outbox.add(9, {nick: 'amy', text: 'next'});
		outbox.onSending(9, secret, 2);
		expect(file.entries[1]).toMatchObject({text: 'next', cluster: 'own', delivery: sent.delivery});
		outbox.remove(9);
		outbox.close();
		expect(file.entries).toEqual([queued]);
	});

	test('ties a reply that was written offline to the first cluster that it reaches, and saves it automatically', async () => {
		const {file, outbox} = adopt({entry: queued});
		outbox.add(9, {nick: 'amy', text: 'next', target: reply});
		outbox.onConnected('other');
		await setImmediate();
		expect(file.entries.map(({cluster}) => cluster)).toEqual(['own', 'other']);
	});

	test('leaves its own request in flight alone when it reconnects', async () => {
		const {file, outbox} = adopt({entry: queued});
		outbox.onConnected('own');
		outbox.add(9, {nick: 'amy', text: 'next'});
		outbox.onSending(9, secret, 2);
		outbox.onConnected('own');
		await setImmediate();
		expect(file.entries[1]?.delivery).toEqual(sent.delivery);
	});

	test('takes over each message of abandoned files once', () => {
		const files = [fileOf(queued), fileOf(queued, {...queued, id: 'b'})] as const;
		mergeOutboxes(files[0], [files[1]]);
		expect(files.map(({entries}) => entries.map(({id}) => id))).toEqual([['a', 'b'], []]);
	});
});
