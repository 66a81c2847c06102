/** @stall-free-clock */
import {describe, expect, jest, test} from '@jest/globals';
import type {Client} from '../../../source/chat/client/client.ts';
import type {ClientOptions} from '../../../source/chat/client/client-options.ts';
import type {SubmitResult} from '../../../source/chat/client/session/session-results.ts';
import type {ClientMessage} from '../../../source/chat/model/state/types.ts';
import {
	type FakeBehavior,
	type FakeResult,
	okOf,
	refusedOf,
	startFakeCluster,
	until,
} from './fake-replica.ts';
import {createClient} from './fixtures.ts';

const down = {isDown: true} as const;
/** For tests that wait for a request or a probe to time out. */
const impatient = {requestTimeoutMs: 450};

/**
 * Starts fake replicas and a client with a session for alice, and records the client's status changes and
 * timeouts. The client does not connect until a later event loop turn.
 */
async function startClient(count: number, options: Partial<ClientOptions> = {}, behaviors?: FakeBehavior[]) {
	const fakes = await startFakeCluster(count, behaviors);
	const descriptions: string[] = [];
	const timeouts: string[] = [];
	const client = createClient({
		cluster: fakes.cluster,
		onConnectionStatus: ({description}) => descriptions.push(description),
		onTimeout: reason => timeouts.push(reason),
		...options,
	});
	return {...fakes, client, session: client.session('alice'), descriptions, timeouts};
}

describe('Session', () => {
	test('opens a session through the log, then numbers its messages from 1', async () => {
		const {replicas, r0, chat, session} = await startClient(3);
		const submitted = Promise.all([session.submit('one'), session.submit('two')]);
		void session.open('bob');
		const results = [...(await submitted), await session.submit('three')];
		expect(results).toMatchObject([
			{status: 'ok', sequence: 1, position: 1, retries: 0},
			{status: 'ok', sequence: 2, position: 2},
			{status: 'ok', sequence: 3, position: 3},
		]);
		expect(chat.messages.map(({nick, text}) => `${nick}: ${text}`)).toEqual([
			'alice: one',
			'alice: two',
			'bob: three',
		]);
		expect(r0.submissions[0]).toEqual([
			{
				client: session.id,
				type: 'openSession',
				nick: 'alice',
				nonce: expect.stringMatching(/^[0-9a-f]{32}$/),
				claimsName: true,
			},
		]);
		// Requests are sent one at a time: two that open a session (because the nick changes) and three messages.
		expect(replicas.map(({submissions}) => submissions.map(requests => requests.length))).toEqual([
			[1, 1, 1, 1, 1],
			[],
			[],
		]);
	});

	test('keeps a nick from a later slot when the result of its own rename arrives', async () => {
		const {chat, session} = await startClient(1);
		const renamed = session.rename('ally');
		session.adopt('alice', chat.slot + 10);
		expect(await renamed).toBeUndefined();
		expect(session.nick).toBe('alice');
	});

	test('adopts a nick that predates its opening, but not one that predates its rename', async () => {
		const {session} = await startClient(1);
		await session.open();
		session.adopt('ally', session.progress.slot - 1);
		expect(session.nick).toBe('ally');
		await session.rename('al');
		session.adopt('ally', session.progress.slot - 1);
		expect(session.nick).toBe('al');
	});

	test('can be opened in advance, so that the first message needs no extra request', async () => {
		const {r0, client, session, timeouts} = await startClient(1, {timeoutMs: 500});
		await Promise.all([session.open(), session.open()]);
		expect(r0.submissions.flat().map(({type}) => type)).toEqual(['openSession']);
		expect(await session.submit('one')).toMatchObject({status: 'ok', sequence: 1});
		await session.open();
		// A message sent while the session is opening does not trigger a second open request.
		const eager = client.session('bob');
		void eager.open();
		expect(await eager.submit('two')).toMatchObject({status: 'ok', sequence: 1});
		expect(r0.submissions.flat().map(({type}) => type)).toEqual([
			'openSession',
			'message',
			'openSession',
			'message',
		]);
		expect(timeouts).toEqual([]);
	});

	test('does not time out while only an advance opening is pending', async () => {
		const {r0, session, timeouts} = await startClient(1, {...impatient, timeoutMs: 50});
		r0.behavior.submit = () => {};
		void session.open();
		await until('three attempts', () => r0.submissions.length >= 3);
		expect(timeouts).toEqual([]);
		session.submitUntracked('hello', () => {});
		await until('the timeout', () => timeouts.length === 1);
	});

	test('batches the requests of all sessions in one event loop turn into one event', async () => {
		const {r0, client} = await startClient(1);
		const sessions = Array.from({length: 500}, (_, index) => client.session(`n${index}`));
		await new Promise<void>(resolve => {
			let left = sessions.length;
			for (const session of sessions)
				session.submitUntracked('hello', result => {
					expect(result.status).toBe('ok');
					if (--left === 0) resolve();
				});
		});
		// One batch of open requests, then one batch of messages, because all sessions were confirmed in a single
		// event.
		expect(r0.submissions.map(requests => requests.length)).toEqual([500, 500]);
	});

	test('splits a large batch into several events', async () => {
		const {r0, client} = await startClient(1);
		const results = Array.from({length: 300}, (_, index) =>
			client.session(`n${index}`).submit('x'.repeat(4096)),
		);
		expect((await Promise.all(results)).every(({status}) => status === 'ok')).toBe(true);
		const sizes = r0.submissions.map(requests => JSON.stringify(requests).length);
		expect(Math.max(...sizes)).toBeLessThan(500_000);
	});

	test('picks a similar nick if the initial one is taken, and keeps its nick if a requested one is taken', async () => {
		const {replicas, chat, client} = await startClient(1);
		const [replica] = replicas;
		replica!.behavior.submit = (requests, socket) => {
			const [request] = requests;
			const {client, nick} = request!;
			const isTaken = request?.type === 'openSession' && ['alice', 'alice2', 'bob'].includes(nick);
			if (!isTaken) replica!.applyRequests(requests, socket);
			else
				replica!.sendResults(socket, [
					{status: 'denied', client, nonce: request.nonce, session: 0, sequence: 0, denial: 'nameTaken'},
				]);
		};
		const renamed: unknown[] = [];
		const session = client.session('alice', {onRenamed: (...names) => renamed.push(names)});
		expect(await session.submit('one')).toMatchObject({status: 'ok'});
		expect(await session.open('bob')).toMatchObject({denial: 'nameTaken'});
		expect(await session.submit('two')).toMatchObject({status: 'ok'});
		expect(await session.open('carol')).toBeUndefined();
		expect(await session.submit('three')).toMatchObject({status: 'ok'});
		expect(chat.messages.map(({nick}) => nick)).toEqual(['alice3', 'alice3', 'carol']);
		expect(renamed).toEqual([
			['alice3', 'alice'],
			['carol', null],
		]);
		const strict = await client.session('alice').submit('four');
		expect(strict).toMatchObject({status: 'failed', sequence: null, denial: 'nameTaken'});
	});

	test('fails invalid messages without sending them or consuming a sequence number', async () => {
		const {r0, client, session} = await startClient(1);
		const [tooLong, noNick, fine] = await Promise.all([
			session.submit('é'.repeat(2049)),
			client.session('no such nick').submit('hi'),
			session.submit('hi'),
		]);
		expect(tooLong).toEqual({
			code: 'invalid',
			status: 'failed',
			sequence: null,
			retries: 0,
			reason: 'the text is longer than 4096 bytes',
		});
		expect(noNick).toMatchObject({status: 'failed', reason: expect.stringContaining('a nick is')});
		expect(fine).toMatchObject({status: 'ok', sequence: 1});
		expect(r0.messageRequests).toHaveLength(1);
	});

	test('resumes after the last sequence number when recreated with the same secret', async () => {
		const {cluster, client: first, session} = await startClient(1);
		await session.submit('one');
		await session.submit('two');
		first.close();
		const again = createClient({cluster}).session('alice', {secret: session.secret});
		expect(again.id).toBe(session.id);
		expect(await again.submit('three')).toMatchObject({status: 'ok', sequence: 3, position: 3});
	});
});

describe('Client, retries', () => {
	test('resends with the same sequence number to the next replica after a lost connection', async () => {
		const {r0, r1, chat, client, session} = await startClient(3);
		r0.onMessage(() => void r0.stop());
		const result = await session.submit('hello');
		expect(result).toMatchObject({status: 'ok', sequence: 1, retries: 1});
		expect(r1.messageRequests).toEqual(r0.messageRequests);
		expect(chat.messages).toHaveLength(1);
		expect(client.retries).toBe(1);
	});

	test('does not duplicate a message whose result was lost', async () => {
		const {r0, chat, session} = await startClient(3);
		r0.onMessage(request => {
			chat.apply(request);
			void r0.stop();
		});
		const results = [await session.submit('one'), await session.submit('two')];
		expect(results).toMatchObject([
			{status: 'ok', position: 1, retries: 1},
			{status: 'ok', position: 2, retries: 0},
		]);
		expect(chat.messages.map(({text}) => text)).toEqual(['one', 'two']);
	});

	test('skips a replica that is down, and reports it', async () => {
		const {r0, r1, session, descriptions} = await startClient(3, {}, [down]);
		expect(await session.submit('hello')).toMatchObject({status: 'ok', retries: 0});
		expect(r1.messageRequests).toHaveLength(1);
		const [p0, p1] = [r0, r1].map(({port}) => `127.0.0.1:${port}`);
		expect(descriptions).toContain(`cannot reach r0 (${p0}): is not running; trying r1 (${p1})`);
		expect(descriptions.at(-1)).toBe('online via r1');
	});

	test('skips a replica that sends no challenge', async () => {
		const {replicas, session} = await startClient(3, {}, [{sendsChallenge: false}]);
		const result = await session.submit('hello');
		expect(result).toMatchObject({status: 'ok', retries: 0});
		expect(replicas[1]!.messageRequests).toHaveLength(1);
	});

	test.each([
		['falls silent', false],
		['sends no result for a message', true],
	])('fails over from a replica that %s', async (_how, answersRequests) => {
		// With a timeout below the interval of the probes, even a replica that answers them would seem silent.
		const {r0, r1, session, descriptions} = await startClient(3, {requestTimeoutMs: 1500});
		r0.onMessage(() => {});
		r0.behavior.answersRequests = answersRequests;
		const result = session.submit('hello');
		await until('r1 has the request', () => r1.messageRequests.length > 0);
		expect(await result).toMatchObject({status: 'ok', sequence: 1, retries: 1});
		expect(r1.messageRequests).toEqual(r0.messageRequests);
		if (answersRequests) expect(descriptions.join()).not.toContain('not responding');
	});

	test('reports only the silent replica as not answering', async () => {
		const {descriptions} = await startClient(3, impatient, [{answersRequests: false}]);
		await until('it uses another one', () => /online via r[12]/.test(descriptions.at(-1) ?? ''));
		expect(descriptions.filter(text => text.includes('is not responding'))).toEqual([
			'waiting: r0 is not responding; trying others',
		]);
	});

	test('uses the same replica if no other one is available', async () => {
		const {r0, session} = await startClient(3, {requestTimeoutMs: 150}, [{}, down, down]);
		let times = 0;
		r0.onMessage((request, socket) => {
			if (++times === 2) r0.applyRequests([request], socket);
		});
		const result = await session.submit('hello');
		expect(result).toMatchObject({status: 'ok', sequence: 1, retries: 1});
		expect(r0.hellos).toHaveLength(1);
	});

	test('backs off and retries if no replica can be reached', async () => {
		const {replicas, client, session, descriptions} = await startClient(3, {}, [down, down, down]);
		const result = session.submit('hello');
		await until('the client is offline, and pauses', () => {
			const {state, retryAt} = client.store.getSnapshot().connection;
			return state === 'offline' && retryAt !== null;
		});
		expect(client.store.getSnapshot().connection.retryAt).toBeGreaterThan(0);
		expect(client.store.getSnapshot().pending).toMatchObject([
			{state: 'queued', text: 'hello', sequence: null},
		]);
		// The offline status is reported once, not after every round of attempts.
		const rounds = new Set<number | null>();
		await until(
			'more rounds have failed',
			() => rounds.add(client.store.getSnapshot().connection.retryAt).size > 3,
		);
		expect(descriptions.filter(text => text.startsWith('offline'))).toEqual([
			'offline: no replica can be reached (r0 is not running, r1 is not running, r2 is not running)',
		]);
		await replicas[2]!.start();
		expect(await result).toMatchObject({status: 'ok', retries: 0});
	});

	test('retries a request on the same connection after a busy response', async () => {
		// A client that ignored the response would resend only after this timeout, on another connection.
		const {r0, session} = await startClient(3, {requestTimeoutMs: 1000});
		let times = 0;
		r0.onMessage((request, socket) => {
			if (++times > 3) r0.applyRequests([request], socket);
			else r0.sendResults(socket, [{...refusedOf(request, 'full'), status: 'busy'}]);
		});
		const results = await Promise.all([session.submit('one'), session.submit('two')]);
		expect(results).toMatchObject([
			{status: 'ok', sequence: 1, retries: 3},
			{status: 'ok', sequence: 2, retries: 0},
		]);
		expect(r0.messageRequests.map(({sequence}) => sequence)).toEqual([1, 1, 1, 1, 2]);
		expect(r0.hellos).toHaveLength(1);
	});

	// The reasons are spelled out, because earlier releases send them too.
	test.each([
		['you are sending too fast: wait a moment', ['person']],
		['your network is sending too fast: wait a moment', ['network']],
		['too many requests are queued at this replica', []],
	])('calls onThrottled at most once for the busy response "%s"', async (reason, expected) => {
		const calls: string[] = [];
		const {r0, session} = await startClient(1, {onThrottled: share => calls.push(share)});
		let times = 0;
		r0.onMessage((request, socket) => {
			if (++times % 2 === 0) r0.applyRequests([request], socket);
			else r0.sendResults(socket, [{...refusedOf(request, reason), status: 'busy'}]);
		});
		await Promise.all([session.submit('one'), session.submit('two')]);
		expect(calls).toEqual(expected);
	});
});

describe('Session, results', () => {
	test('returns one result per message, even if results are duplicated or reordered', async () => {
		const {r0, session} = await startClient(1);
		const answers: FakeResult[] = [];
		r0.onMessage((request, socket) => {
			const {client, session, sequence} = request;
			answers.push(okOf(request, sequence));
			const unrelated: FakeResult[] = [
				okOf({...request, sequence: sequence + 1}, 900),
				okOf({...request, session: session + 1}, 901),
				okOf({...request, client: 'f'.repeat(32)}, 902),
				{status: 'expired', client, session: session + 1, sequence, unknownThrough: 0},
				{status: 'opened', client, nonce: '0'.repeat(32), session, sequence: 7},
			];
			// Send unrelated results first, then all results so far in both orders.
			r0.sendResults(socket, unrelated);
			r0.sendResults(socket, [...answers].reverse());
			r0.sendResults(socket, answers);
		});
		const counts = new Map<string, number>();
		const results = await Promise.all(
			Array.from({length: 20}, (_, index) => {
				const text = `m${index}`;
				return new Promise<SubmitResult>(resolve =>
					session.submitUntracked(text, result => {
						counts.set(text, (counts.get(text) ?? 0) + 1);
						resolve(result);
					}),
				);
			}),
		);
		expect(results.map(result => (result.status === 'ok' ? result.position : result.reason))).toEqual(
			Array.from({length: 20}, (_, index) => index + 1),
		);
		expect([...counts.values()].every(count => count === 1)).toBe(true);
		expect(r0.messageRequests.map(({sequence}) => sequence)).toEqual(
			Array.from({length: 20}, (_, index) => index + 1),
		);
	});

	test('resends a message after its session expired, if it cannot have been applied', async () => {
		const {r0, chat, client, session} = await startClient(1);
		await session.submit('one');
		chat.expire(session.id);
		chat.unknownThrough = chat.slot;
		await session.submit('two');
		chat.expire(session.id);
		chat.unknownThrough = 500;
		r0.setServiceState({appliedSlot: 500});
		await until('the client knows the slot', () => client.store.appliedSlot === 500);
		await session.submit('three');
		expect(chat.messages.map(({text}) => text)).toEqual(['one', 'two', 'three']);
		// Sequence numbers also restart if the session expired before a rename, so the session id must change.
		chat.expire(session.id);
		expect(await session.open('bob')).toBeUndefined();
		await session.submit('four');
		expect(new Set(chat.messages.map(({client}) => client)).size).toBe(4);
	});

	test('returns unknown after the session expires, and opens a new session for the next message', async () => {
		const {r0, chat, session} = await startClient(1);
		chat.unknownThrough = 1000;
		await session.submit('one');
		const client = session.id;
		chat.expire(client);
		const [two, three] = await Promise.all([session.submit('two'), session.submit('three')]);
		expect(two).toMatchObject({status: 'unknown', sequence: 2});
		expect(three).toMatchObject({status: 'ok', sequence: 1, position: 2});
		expect(r0.messageRequests.map(({text}) => text)).toEqual(['one', 'two', 'three']);
		expect(r0.messageRequests[2]!.session).toBeGreaterThan(r0.messageRequests[1]!.session);
		expect(chat.messages.map(({text}) => text)).toEqual(['one', 'three']);
		// Sequence numbers restart at 1, so the session id must change.
		expect(chat.messages.map(({sequence}) => sequence)).toEqual([1, 1]);
		expect(chat.messages[0]!.client).toBe(client);
		expect(chat.messages[1]!.client).toBe(session.id);
		expect(session.id).not.toBe(client);
		// The new id must be attached before the next write, because private messages require an attached
		// session.
		chat.expire(session.id);
		expect(await session.submit('four')).toMatchObject({status: 'unknown'});
		await until('the new id is attached', () => r0.hasClient(session.id));
	});

	test('does not resend after an expiry if an earlier attempt may have been applied', async () => {
		const {r0, chat, session} = await startClient(1);
		r0.onMessage((request, socket) => {
			if (chat.messages.length > 0) {
				r0.applyRequests([request], socket);
				return;
			}

			// The first attempt is applied, and the client learns of much later slots before it retries.
			chat.apply(request);
			chat.expire(request.client);
			chat.unknownThrough = 400;
			r0.setServiceState({appliedSlot: 500});
			r0.sendResults(socket, [{...refusedOf(request, 'wait'), status: 'busy'}]);
		});
		expect(await session.submit('one')).toMatchObject({status: 'unknown', retries: 1});
		expect(chat.messages.map(({text}) => text)).toEqual(['one']);
	});

	test('ignores a late opening result for an expired session', async () => {
		const {r0, chat, session} = await startClient(1);
		chat.unknownThrough = 1000;
		await session.submit('one');
		const old = r0.messageRequests[0]!.session;
		chat.expire(session.id);
		const client = session.id;
		r0.behavior.submit = (requests, socket) => {
			if (requests[0]!.type === 'openSession')
				r0.sendResults(socket, [
					{status: 'opened', client, nonce: '0'.repeat(32), session: old, sequence: 0},
				]);
			r0.applyRequests(requests, socket);
		};
		expect(await session.submit('two')).toMatchObject({status: 'unknown'});
		expect(await session.submit('three')).toMatchObject({status: 'ok', sequence: 1});
	});

	test('returns unknown after a gap, and does not reuse a sequence number under its session id', async () => {
		const {chat, session} = await startClient(1);
		await session.submit('one');
		await session.submit('two');
		chat.setSequence(session.id, 1);
		expect(await session.submit('three')).toMatchObject({
			status: 'unknown',
			reason: expect.stringContaining('out of order'),
		});
		expect(await session.submit('four')).toMatchObject({status: 'ok', sequence: 1});
		expect(chat.messages[2]!.client).not.toBe(chat.messages[0]!.client);
	});

	test('returns failed after a refusal, and reuses the sequence number', async () => {
		const {r0, session} = await startClient(1);
		r0.onMessage((request, socket) => {
			if (request.text === 'fine') r0.applyRequests([request], socket);
			else r0.sendResults(socket, [refusedOf(request, 'not\u001b[2J here')]);
		});
		expect(await session.submit('bad')).toMatchObject({status: 'failed', sequence: 1, reason: 'not here'});
		expect(await session.submit('fine')).toMatchObject({status: 'ok', sequence: 1});
	});

	test('returns unknown if a retry is refused, and does not reuse the sequence number', async () => {
		const {r0, r1, chat, session} = await startClient(3);
		r0.onMessage(request => {
			chat.apply(request);
			void r0.stop();
		});
		r1.onMessage((request, socket) => {
			if (request.text === 'two') r1.applyRequests([request], socket);
			else r1.sendResults(socket, [refusedOf(request, 'not entered')]);
		});
		expect(await session.submit('one')).toMatchObject({
			status: 'unknown',
			sequence: 1,
			reason: 'not entered',
		});
		expect(await session.submit('two')).toMatchObject({status: 'ok', sequence: 2, position: 2});
		expect(chat.messages.map(({text}) => text)).toEqual(['one', 'two']);
	});

	test('returns unknown for sent and failed for unsent messages when the client closes', async () => {
		const {r0, client, session} = await startClient(1);
		r0.onMessage(() => {});
		const results = Promise.all([session.submit('one'), session.submit('two')]);
		await until('the first is sent', () => r0.messageRequests.length === 1);
		client.close();
		expect(await results).toMatchObject([
			{status: 'unknown', sequence: 1},
			{status: 'failed', sequence: null},
		]);
		expect(await session.submit('three')).toMatchObject({
			status: 'failed',
			reason: 'the message was not sent, because its session was closed',
		});
		expect(await client.session('bob').submit('four')).toMatchObject({status: 'failed', sequence: null});
	});
});

describe('Client, validation', () => {
	test.each(['0{', '44', '2', '51-["x",{"_placeholder":true,"num":0}]', '4{}'])(
		'closes the connection after an invalid frame (%s)',
		async frame => {
			const {r0, r1, session} = await startClient(3);
			await session.submit('one');
			for (const socket of r0.sockets) socket.conn.write(frame);
			expect(await session.submit('two')).toMatchObject({status: 'ok', sequence: 2});
			await until('r0 is disconnected', () => r0.sockets.size === 0);
			expect(r1.hellos).toHaveLength(1);
		},
	);

	test('disconnects from a replica that sends an oversized frame', async () => {
		const {r0, r1, session} = await startClient(3);
		await session.submit('one');
		for (const socket of r0.sockets) socket.conn.write(`2["x","${'x'.repeat(4_200_000)}"]`);
		expect(await session.submit('two')).toMatchObject({status: 'ok', sequence: 2});
		expect(r1.hellos).toHaveLength(1);
	});

	test('rejects a replica with the wrong id or cluster', async () => {
		const {cluster, replicas} = await startFakeCluster(5);
		const other = await startFakeCluster(5, [], 'other');
		const descriptions: string[] = [];
		const [, a1, a2, , a4] = cluster.replicas;
		const addresses = [{...a1!, id: 0}, a2!, {...other.cluster.replicas[3]!}, a4!];
		const client = createClient({
			cluster: {...cluster, replicas: addresses},
			onConnectionStatus: ({description}) => descriptions.push(description),
		});
		const session = client.session('alice');
		expect(await session.submit('hello')).toMatchObject({status: 'ok'});
		expect(replicas[2]!.messageRequests).toHaveLength(1);
		await replicas[2]!.stop();
		expect(await session.submit('hello again')).toMatchObject({status: 'ok'});
		expect(replicas[4]!.messageRequests).toHaveLength(1);
		for (const reason of ['replica 1 answers at', 'belongs to another cluster'])
			expect(descriptions.filter(description => description.includes(reason))).not.toEqual([]);
	});
});

describe('Client', () => {
	const connectionOf = (client: Client) => client.store.getSnapshot().connection;

	test('avoids replicas of an unsupported protocol, and says so if there are no others', async () => {
		const older = {version: 20};
		const updated = await startFakeCluster(3, [older, {}, {}]);
		const session = createClient({cluster: updated.cluster}).session('alice');
		expect(await session.submit('hello')).toMatchObject({status: 'ok'});
		// One outdated replica is not enough to give up: it may be lying, or be a different program.
		for (const replica of updated.replicas.slice(1)) await replica.stop();
		const waiting = createClient({cluster: updated.cluster});
		await until('it has tried all', () => connectionOf(waiting).state === 'offline');
		expect(connectionOf(waiting).isDenied).toBe(false);
		const {cluster} = await startFakeCluster(3, [older, older, older]);
		const client = createClient({cluster});
		await until('it has tried all', () => connectionOf(client).state === 'offline');
		expect(connectionOf(client)).toMatchObject({
			isDenied: true,
			description: expect.stringMatching(
				/^replica 2 speaks protocol 20, but at least 21 is needed: update it/,
			),
		});
	});

	test('moves to a replica with a quorum', async () => {
		const {r0, r1, client, session} = await startClient(3);
		await session.submit('one');
		r0.setServiceState({hasQuorum: false});
		await until('it is at r1', () => connectionOf(client).replica === 1);
		expect(connectionOf(client)).toMatchObject({state: 'online', description: 'online via r1'});
		expect(r1.hellos).toHaveLength(1);
		await until('r0 is disconnected', () => r0.sockets.size === 0);
	});

	test('stays connected without a quorum, reports which replicas are not running, and recovers later', async () => {
		const {replicas, r0, r1, client, session} = await startClient(3);
		await session.submit('one');
		await Promise.all(replicas.slice(1).map(replica => replica.stop()));
		r0.setServiceState({hasQuorum: false, activeVoters: [0]});
		r0.behavior.submit = () => {};
		const result = session.submit('two');
		const description =
			'no quorum: r1 and r2 are not running, which leaves 1 of 3 voters (2 needed); messages are queued';
		await until('it is reported', () => connectionOf(client).description === description);
		expect(connectionOf(client).state).toBe('no quorum');
		expect(r0.hellos).toHaveLength(1);
		await r1.start();
		expect(await result).toMatchObject({status: 'ok', retries: 1});
		expect(connectionOf(client)).toMatchObject({state: 'online', replica: 1});
	});

	test('leaves an isolated replica when a majority denies it access', async () => {
		const denying: FakeBehavior = {
			challenge(socket) {
				socket.emit('refused', 'deviceRemoved');
				return new Promise(() => {});
			},
		};
		const {r0, client} = await startClient(3, {}, [{}, denying, denying]);
		await until('it is online', () => connectionOf(client).state === 'online');
		r0.setServiceState({hasQuorum: false, activeVoters: [0]});
		await until('it is denied', () => connectionOf(client).isDenied === true);
	});

	test('reports full disks until there is space again', async () => {
		const {r0, client, descriptions} = await startClient(3);
		await until('it is online', () => connectionOf(client).state === 'online');
		r0.setServiceState({fullDisks: [0, 2]});
		await until('it waits', () => connectionOf(client).state === 'waiting');
		r0.setServiceState({fullDisks: [2]});
		await until('the other disk is reported', () => descriptions.at(-1)!.includes('too few'));
		r0.setServiceState({fullDisks: []});
		await until('it is online again', () => connectionOf(client).state === 'online');
		expect(descriptions.slice(-3)).toEqual([
			'no space: the disks of r0 and r2 are nearly full; free some space or inodes there; messages are queued',
			'no space: the disk of r2 is nearly full and too few others are connected; free some space or inodes there; messages are queued',
			'online via r0',
		]);
	});

	test.concurrent('reports a persistent hole and a view without a leader', async () => {
		const {r0, client} = await startClient(1);
		await until('it is online', () => connectionOf(client).state === 'online');
		r0.setServiceState({hole: 12});
		await until('it waits', () => connectionOf(client).state === 'waiting');
		expect(connectionOf(client).description).toBe('waiting: slot 12 is a hole');
		r0.setServiceState({hole: null, leader: null, view: 6});
		await until('it elects', () => connectionOf(client).state === 'electing');
		expect(connectionOf(client).description).toBe('electing: view 6 has no leader yet');
		r0.setServiceState({leader: 0});
		await until('it is online', () => connectionOf(client).state === 'online');
	});

	test('times out as unreachable, or as no quorum if a replica has answered, and still delivers later', async () => {
		const {cluster, r0, client, session, timeouts} = await startClient(3, {timeoutMs: 300}, [{}, down, down]);
		r0.behavior.submit = () => {};
		await until('it has reached r0', () => client.wasReached);
		session.submitUntracked('hello', () => {});
		await until('it times out', () => timeouts.length > 0);
		expect(timeouts).toEqual(['no quorum']);
		await r0.stop();
		const unconnected = createClient({cluster, timeoutMs: 300, onTimeout: reason => timeouts.push(reason)});
		const late = unconnected.session('alice').submit('hello');
		await until('it times out', () => timeouts.length > 1);
		expect(timeouts).toEqual(['no quorum', 'unreachable']);
		expect([client.wasReached, unconnected.wasReached]).toEqual([true, false]);
		delete r0.behavior.submit;
		await r0.start();
		expect([await late, await session.submit('again')]).toMatchObject([
			{status: 'ok'},
			{status: 'ok', sequence: 2},
		]);
	});

	test.concurrent('waits longer for the welcome after a failed round', async () => {
		const {r0, session} = await startClient(1);
		// A fixed one-second handshake timeout would never succeed.
		r0.behavior.challengeDelayMs = 1200;
		await session.submit('hello');
		expect(r0.messageRequests).toHaveLength(1);
	});

	test('detects a logged message that differs from the acknowledged one', async () => {
		const mismatches: string[] = [];
		const onMismatch = (reason: string) => mismatches.push(reason);
		const {r0, chat, session} = await startClient(1, {subscribeFrom: 'now', onMismatch});
		const publishLast = () => r0.publish(chat.messages.slice(-1));
		await session.submit('one');
		publishLast();
		r0.behavior.submit = (requests, socket) => {
			const [{client: id, session: slot, sequence}] = requests as [ClientMessage];
			const position = chat.add('alice', 'forged', id, sequence);
			// Cover both orders: the message before its result, and after it.
			if (sequence === 2) publishLast();
			r0.sendResults(socket, [{status: 'ok', client: id, session: slot, sequence, position, slot: 9}]);
		};
		await session.submit('two');
		await until('the first is noticed', () => mismatches.length === 1);
		await session.submit('three');
		publishLast();
		await until('the second is noticed', () => mismatches.length === 2);
		expect(mismatches).toEqual([expect.stringMatching(/^#2 is not/), expect.stringMatching(/^#3 is not/)]);
	});

	test.concurrent('learns from a probe response that the log has grown, and requests the missed messages', async () => {
		const {r0, chat, client} = await startClient(1, {requestTimeoutMs: 200, subscribeFrom: 'now'});
		const {store} = client;
		await until('it follows the chat', () => r0.subscriptions.length === 1);
		chat.add('bob', 'lost');
		r0.setStatus({appliedSlot: 7});
		await until('the message is here', () => store.getSnapshot().messages.length === 1);
		expect([store.appliedSlot, store.lastPosition]).toEqual([7, 1]);
	});

	test('does not time out without pending messages', async () => {
		const {session, timeouts} = await startClient(1, {timeoutMs: 500});
		await session.open();
		await session.submit('one');
		jest.advanceTimersByTime(1200);
		await session.submit('two');
		expect(timeouts).toEqual([]);
	});

	test('shows a message as queued, sent, retried and decided', async () => {
		const {r0, client, session} = await startClient(3, impatient);
		r0.onMessage(() => {});
		const seen: string[] = [];
		const recordState = () => {
			const pending = client.store.getSnapshot().pending[0];
			if (pending && seen.at(-1) !== pending.state) seen.push(pending.state);
		};
		client.store.subscribe(recordState);
		await session.submit('hello');
		await until('the last state is shown', () => seen.includes('decided'));
		expect(seen).toEqual(['queued', 'sent', 'retried', 'decided']);
		const [pending] = client.store.getSnapshot().pending;
		expect(pending).toMatchObject({
			client: session.id,
			sequence: 1,
			text: 'hello',
			replicas: [0, 1],
			retries: 1,
			position: 1,
		});
		client.store.pending.forget(pending!.key);
		await Promise.resolve();
		expect(client.store.getSnapshot().pending).toEqual([]);
	});

	test('withdraws a message that has not been sent yet', async () => {
		const {r0, client, session} = await startClient(1);
		const delayed: Array<() => void> = [];
		r0.onMessage((request, socket) => delayed.push(() => r0.applyRequests([request], socket)));
		const results = ['one', 'two', 'three'].map(text => session.submit(text));
		await until('the first is in flight', () => delayed.length === 1);
		const [one, two] = client.store.getSnapshot().pending;
		expect([session.withdraw(one!.key), session.withdraw(two!.key), session.withdraw(99)]).toEqual([
			false,
			true,
			false,
		]);
		delete r0.behavior.submit;
		delayed[0]!();
		expect(await Promise.all(results)).toMatchObject([
			{status: 'ok', sequence: 1},
			{status: 'failed', sequence: null, reason: 'withdrawn'},
			{status: 'ok', sequence: 2},
		]);
		expect(r0.messageRequests.map(({text}) => text)).toEqual(['one', 'three']);
	});

	test('does not withdraw a sent message while it is disconnected', async () => {
		const {r0, chat, client, session} = await startClient(1);
		r0.onMessage(request => void chat.apply(request));
		const results = ['one', 'two'].map(text => session.submit(text));
		await until('the first is in the log', () => chat.messages.length === 1);
		await r0.stop();
		await until(
			'the client has lost its connection',
			() => client.store.getSnapshot().connection.state === 'offline',
		);
		const isWithdrawn = session.withdraw(client.store.getSnapshot().pending[0]!.key);
		delete r0.behavior.submit;
		await r0.start();
		expect(await Promise.all(results)).toMatchObject([
			{status: 'ok', position: 1},
			{status: 'ok', position: 2},
		]);
		expect(chat.messages.map(({text}) => text)).toEqual(['one', 'two']);
		expect(isWithdrawn).toBe(false);
	});

	test('withdraws the first message before a replica is reached', async () => {
		const {r0, client, session} = await startClient(1, {}, [down]);
		const results = ['one', 'two'].map(text => session.submit(text));
		expect(session.withdraw(client.store.getSnapshot().pending[0]!.key)).toBe(true);
		await r0.start();
		expect(await Promise.all(results)).toMatchObject([{status: 'failed'}, {status: 'ok', sequence: 1}]);
		expect(r0.messageRequests.map(({text}) => text)).toEqual(['two']);
	});

	test('does not show untracked messages in the store', async () => {
		const {client, session} = await startClient(1);
		await new Promise(resolve => session.submitUntracked('hello', resolve));
		expect(client.store.getSnapshot().pending).toEqual([]);
	});

	test('measures the round trip time', async () => {
		const {r0, client} = await startClient(1);
		r0.behavior.hash = () => {
			jest.advanceTimersByTime(30);
			return null;
		};
		await until('it is known', () => connectionOf(client).roundTripMs !== null);
		expect(connectionOf(client).roundTripMs).toBeGreaterThan(25);
	});

	test('moves to a replica on request, and moves back if that replica fails right away', async () => {
		const {replicas, client} = await startClient(3, {}, [{}, {sendsChallenge: false}]);
		const at = () => connectionOf(client).state === 'online' && connectionOf(client).replica;
		await until('it is online', () => at() === 0);
		// Replica 1 never completes the handshake, so the client keeps using the old connection.
		client.moveTo(1);
		await client.session('alice').submit('to the old replica');
		expect(replicas.map(({messageRequests}) => messageRequests.length)).toEqual([1, 0, 0]);
		client.moveTo(2);
		await until('it has moved', () => at() === 2);
		await client.session('alice').submit('to the new replica');
		expect(replicas.map(({messageRequests}) => messageRequests.length)).toEqual([1, 0, 1]);
		await replicas[2]!.stop();
		await until('it is back', () => at() === 0);
	});

	test('connects to the `via` replica first', async () => {
		const {replicas, session} = await startClient(3, {via: 2});
		await session.submit('hello');
		expect(replicas.map(({messageRequests}) => messageRequests.length)).toEqual([0, 0, 1]);
	});
});
