import {describe, expect, test} from '@jest/globals';
import {defaultClientLimits} from '../../../../source/chat/client/limits.ts';
import {OwnMessages} from '../../../../source/chat/client/session/own-messages.ts';
import {Session} from '../../../../source/chat/client/session/session.ts';
import {ClientStore} from '../../../../source/chat/client/store/client-store.ts';

const nonce = 'ab'.repeat(16);

/** Opens a session that has two messages to send. `first` resolves with the result of the first. */
function openSession() {
	const session = new Session(
		{store: new ClientStore(), newNonce: () => nonce, sendRequest() {}, onSessionIdChanged() {}},
		'ada',
	);
	const first = session.submit('first', {room: '@bob'});
	void session.submit('second');
	session.onSent(0);
	session.onResult({status: 'opened', sessionIndex: 0, nonce, session: 5, sequence: 0});
	return {first, session};
}

describe('Session', () => {
	test('gives the reason for closing only to the message in flight, and reports the others as not sent', async () => {
		const {first, session} = openSession();
		session.onSent(0);
		const queued = session.submit('queued');
		session.close('it may be in the chat');
		const unsent = {status: 'failed', code: 'closed', reason: expect.stringContaining('was not sent')};
		expect(await Promise.all([first, queued, session.submit('late')])).toMatchObject([
			{status: 'unknown', code: 'closed', reason: 'it may be in the chat'},
			unsent,
			unsent,
		]);
	});

	test('does not report a refused message as failed if a busy replica may still hold it', async () => {
		const {first, session} = openSession();
		const id = {sessionIndex: 0, session: 5, sequence: 1};
		session.onSent(0);
		session.onResult({...id, status: 'busy', reason: 'you are sending too fast: wait a moment'});
		session.onSent(1);
		session.onResult({...id, status: 'refused', reason: 'nameUnknown'});
		expect(await first).toMatchObject({status: 'unknown'});
		// With the same sequence number, the second message could be given the result of the first.
		expect(session.request).toMatchObject({type: 'openSession'});
	});

	test('reopens after the refusal of a retried message, so that the next one leaves no gap', async () => {
		const {first, session} = openSession();
		for (const replica of [0, 1]) session.onSent(replica);
		session.onResult({status: 'refused', sessionIndex: 0, session: 5, sequence: 1, reason: 'nameUnknown'});
		expect(await first).toMatchObject({status: 'unknown'});
		expect(session.request).toMatchObject({type: 'openSession'});
	});

	test('reopens after a result that it does not know', async () => {
		const {first, session} = openSession();
		session.onSent(0);
		session.onResult({status: 'unrecognized', sessionIndex: 0, session: 5, sequence: 1});
		expect(await first).toMatchObject({status: 'unknown'});
		expect(session.request).toMatchObject({type: 'openSession'});
	});

	test('has no request once its operations have failed, and reopens for the next', () => {
		const {session} = openSession();
		session.onSent(0);
		session.fail({code: 'denied', reason: 'no access'});
		expect(session.request).toBeNull();
		void session.submit('third');
		expect(session.request).toMatchObject({type: 'openSession'});
	});

	test('reopens after an administrative change', () => {
		const {session} = openSession();
		void session.change({type: 'revoke'});
		void session.submit('third');
		for (const sequence of [1, 2])
			session.onResult({status: 'ok', sessionIndex: 0, session: 5, sequence, position: sequence, slot: 6});
		expect(session.request).toMatchObject({type: 'revoke'});
		session.onResult({status: 'opened', sessionIndex: 0, nonce, session: 7, sequence: 0});
		expect(session.request).toMatchObject({type: 'openSession'});
	});
});

describe('OwnMessages', () => {
	test.each([
		['#ops', 1],
		['@bob', 0],
	])('counts a withheld message to %s as %d mismatches', (room, count) => {
		const mismatches: string[] = [];
		const own = new OwnMessages(reason => mismatches.push(reason), defaultClientLimits);
		own.onAcknowledged(
			{type: 'message', client: 'a', session: 1, sequence: 1, nick: 'ada', text: 'hi', target: {room}},
			1,
		);
		own.onMessages({after: 0, end: 1, messages: []});
		expect(mismatches).toHaveLength(count);
	});
});
