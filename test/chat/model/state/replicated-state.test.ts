import {execFileSync} from 'node:child_process';
import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {decodeLogLines} from '../../../../source/chat/model/state/log-lines.ts';
import {createVersionRequest, latestLogVersion} from '../../../../source/chat/model/state/log-version.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import {requestFunctions} from '../../../../source/chat/model/state/requests.ts';
import {decodeState, encodeState} from '../../../../source/chat/model/state/state-codec.ts';
import type {
	ChatValue,
	MessageRequest,
	Request,
	RequestResult,
	SubmittedRequest,
	Target,
} from '../../../../source/chat/model/state/types.ts';
import {noOp} from '../../../../source/consensus/index.ts';
import {ReferenceModel} from './reference-model.ts';

const openRequest = (client: string, nonce = 'first', person?: string) => ({
	type: 'openSession' as const,
	client,
	nonce,
	nick: client,
	...(person && {
		opener: {device: person, nameKey: person, claimsName: true, standing: 'open' as const, invitation: null},
	}),
});
const messageRequest = (
	client: string,
	session: number,
	sequence: number,
	text = `${client}${sequence}`,
): MessageRequest => ({
	type: 'message',
	client,
	session,
	sequence,
	nick: client,
	text,
});
test('tracks rooms and their topics, including across a snapshot', () => {
	const chat = new ReplicatedState({sessions: 3});
	applyNext(chat, openRequest('ann'));
	const say = (sequence: number, text: string, target: Target) =>
		applyNext(chat, {...messageRequest('ann', 1, sequence, text), target});
	say(1, 'hi', {room: '#ops'});
	say(2, 'release on Friday', {room: '#dev', isTopic: true});
	say(3, 'secret', {room: '@bob', readers: ['ann', 'bob']});
	say(4, 'hi again', {room: '#ops'});
	say(5, 'welcome', {isTopic: true});
	const restored = new ReplicatedState({sessions: 3}, chat.state());
	for (const {rooms} of [chat, restored])
		expect(rooms.state().map(({name, topic}) => [name, topic])).toEqual([
			['#dev', 'release on Friday'],
			['#ops', ''],
			['#main', 'welcome'],
		]);
	for (let room = 0; room < 600; room++) say(6 + room, 'hi', {room: `#r${room}`});
	expect(chat.rooms.state()).toHaveLength(500);
	expect(
		chat.rooms
			.state()
			.slice(0, 2)
			.map(({name, topic}) => name + topic),
	).toEqual(['#mainwelcome', '#r101']);
});

const slotOf = (at: number, ...requests: Request[]): ChatValue => ({at, requests});

/** Applies the next slot and returns the results. */
const applyNext = (chat: ReplicatedState, ...requests: Request[]): readonly RequestResult[] =>
	chat.apply(chat.appliedSlot + 1, slotOf(1000, ...requests)).results;
const statuses = (results: readonly RequestResult[]): string[] => results.map(({status}) => status);

/** An abstract client action, which `requestOf` turns into a request using the client's current session. */
type Intent = {
	client: number;
	kind: 'open' | 'next' | 'retry' | 'old' | 'gap' | 'unknownSession' | 'wrongSession';
	back: number;
};
type Step = {at: number; intents: Intent[]};
const intent = fc.record<Intent>({
	client: fc.nat(4),
	kind: fc.constantFrom(
		'open',
		'next',
		'next',
		'next',
		'retry',
		'old',
		'gap',
		'unknownSession',
		'wrongSession',
	),
	back: fc.nat(6),
});
const scenario = fc.record({
	capacity: fc.integer({min: 1, max: 6}),
	steps: fc.array(fc.record<Step>({at: fc.nat(50), intents: fc.array(intent, {maxLength: 8})}), {
		maxLength: 60,
	}),
});

function requestOf({client: index, kind, back}: Intent, model: ReferenceModel): SubmittedRequest {
	const client = `c${index}`;
	const {session, last} = model.find(client) ?? {session: Math.max(1, model.slot - back), last: 0};
	const sequences = {
		open: 0,
		next: last + 1,
		retry: last,
		old: Math.max(0, last - 1 - back),
		gap: last + 2 + back,
		unknownSession: back,
		wrongSession: last + 1,
	};
	// Client 0 has no known owner; the other clients are split between two owners.
	if (kind === 'open')
		return openRequest(client, `${back % 2}`, ['', 'ann', 'bob'][index && 1 + (index % 2)]);
	const sessions = {unknownSession: back, wrongSession: session + 1};
	return messageRequest(
		client,
		kind in sessions ? sessions[kind as keyof typeof sessions] : session,
		sequences[kind],
	);
}

/** Runs the steps on the model. Returns the value of each slot with its expected result. */
function runModel(model: ReferenceModel, steps: readonly Step[]) {
	return steps.map(({at, intents}) => {
		model.begin(model.slot + 1);
		const from = model.messages.length;
		const requests: SubmittedRequest[] = [];
		const results: RequestResult[] = [];
		for (const intent of intents) {
			const request = requestOf(intent, model);
			requests.push(request);
			const result = model.request(request, at);
			if (result) results.push(result);
		}

		model.end();
		const {text, retries, hash} = model;
		return {
			value: {at, requests},
			result: {logText: text, messages: model.messages.slice(from), results, retries},
			hash,
		};
	});
}

describe('ReplicatedState', () => {
	test('applies any requests like the reference model', () => {
		fc.assert(
			fc.property(scenario, ({capacity, steps}) => {
				const model = new ReferenceModel(capacity);
				const chat = new ReplicatedState({sessions: capacity});
				const messages = runModel(model, steps).flatMap(({value, result, hash}) => {
					expect(chat.apply(chat.appliedSlot + 1, value)).toEqual(result);
					expect(chat.hash).toBe(hash);
					return result.messages;
				});
				const state = chat.state();
				expect(state.sessions.map(({client}) => client)).toEqual(
					model.groups.flat().map(({client}) => client),
				);
				expect(state.evictedThrough).toBe(model.evictedThrough);

				expect(messages.map(({position}) => position)).toEqual(messages.map((_, index) => index + 1));
			}),
			{numRuns: 300},
		);
	});

	test('has a different hash for any different log', () => {
		const run = (steps: readonly Step[]) => {
			const chat = new ReplicatedState({sessions: 4});
			const log = runModel(new ReferenceModel(4), steps).map(
				({value}) => chat.apply(chat.appliedSlot + 1, value).logText,
			);
			return {hash: chat.hash, log: JSON.stringify(log)};
		};
		fc.assert(
			fc.property(scenario, fc.nat(24), fc.array(intent, {maxLength: 2}), ({steps}, where, intents) => {
				const first = run(steps);
				const second = run(steps.map((step, index) => (index === where ? {...step, intents} : step)));
				expect(first.hash === second.hash).toBe(first.log === second.log);
				expect(run([...steps, {at: 0, intents: []}]).hash).not.toBe(first.hash);
			}),
		);
	});
});

describe('exactly once', () => {
	test('applies a repeated request once, and returns the same result each time', () => {
		const chat = new ReplicatedState({sessions: 10});
		applyNext(chat, openRequest('a'));
		const {messages, results, retries, logText} = chat.apply(
			2,
			slotOf(1000, messageRequest('a', 1, 1), messageRequest('a', 1, 1)),
		);
		expect(messages).toHaveLength(1);
		expect(logText.split('\n')).toHaveLength(2);
		expect(retries).toBe(1);
		const ok = {status: 'ok', client: 'a', session: 1, sequence: 1, position: 1, slot: 2};
		expect(results).toEqual([ok, ok]);
		expect(chat.apply(3, slotOf(1001, messageRequest('a', 1, 1)))).toEqual({
			logText: '{"position":1,"slot":3,"noOp":true}\n',
			messages: [],
			results: [ok],
			retries: 1,
		});
	});

	test('ignores requests older than the latest one of the session', () => {
		const chat = new ReplicatedState({sessions: 10});
		applyNext(chat, openRequest('a'));
		applyNext(chat, messageRequest('a', 1, 1), messageRequest('a', 1, 2));
		expect(applyNext(chat, messageRequest('a', 1, 1), messageRequest('a', 1, 0))).toEqual([]);
		expect(chat.position).toBe(2);
	});

	test('expires a session that a later opening with another nick has replaced in the same slot', () => {
		const chat = new ReplicatedState({sessions: 10});
		applyNext(chat, openRequest('a'), {...openRequest('a', 'stale'), nick: 'b'});
		// The client knows of slot 1, so it can tell that resending is safe.
		expect(applyNext(chat, messageRequest('a', 1, 1))).toEqual([
			{status: 'expired', client: 'a', session: 1, sequence: 1, unknownThrough: 1},
		]);
	});

	test('refuses a sequence number after a gap, until the gap is closed', () => {
		const chat = new ReplicatedState({sessions: 10});
		applyNext(chat, openRequest('a'));
		expect(applyNext(chat, messageRequest('a', 1, 2))).toEqual([
			{status: 'gap', client: 'a', session: 1, sequence: 2},
		]);
		expect(statuses(applyNext(chat, messageRequest('a', 1, 1), messageRequest('a', 1, 2)))).toEqual([
			'ok',
			'ok',
		]);
	});

	test('applies the new requests of a batch that also contains a duplicate', () => {
		const chat = new ReplicatedState({sessions: 10});
		applyNext(chat, openRequest('a'), openRequest('b'));
		applyNext(chat, messageRequest('a', 1, 1));
		expect(
			chat
				.apply(3, slotOf(1, messageRequest('a', 1, 1), messageRequest('b', 1, 1)))
				.messages.map(({client}) => client),
		).toEqual(['b']);
	});
});

describe('sessions', () => {
	test('opens a session once, and returns its last sequence number', () => {
		const chat = new ReplicatedState({sessions: 10});
		applyNext(chat, openRequest('a'));
		applyNext(chat, messageRequest('a', 1, 1));
		expect(applyNext(chat, openRequest('a'))).toEqual([
			{status: 'opened', client: 'a', nonce: 'first', session: 1, sequence: 1},
		]);
		expect(statuses(applyNext(chat, messageRequest('a', 1, 2)))).toEqual(['ok']);
		expect(chat.position).toBe(2);
	});

	test("ends a client's previous session, so that late requests cannot consume the new session's sequence numbers", () => {
		const chat = new ReplicatedState({sessions: 10});
		applyNext(chat, openRequest('a'), messageRequest('a', 1, 1));
		expect(applyNext(chat, openRequest('a', 'second'))).toEqual([
			{status: 'opened', client: 'a', nonce: 'second', session: 2, sequence: 1},
		]);
		expect(
			statuses(
				applyNext(chat, messageRequest('a', 1, 2), messageRequest('a', 2, 1), messageRequest('a', 2, 2)),
			),
		).toEqual(['expired', 'ok']);
		expect(chat.resultOf(messageRequest('a', 2, 2))).toMatchObject({status: 'ok', position: 2});
		// Sequence numbers continue across sessions, so that session id and sequence number identify one message.
		expect(chat.state().sessions).toMatchObject([{client: 'a', session: 2, sequence: 2}]);
	});

	test('evicts the least recently used session, which is then expired', () => {
		const chat = new ReplicatedState({sessions: 2});
		applyNext(chat, openRequest('a'));
		applyNext(chat, openRequest('b'));
		applyNext(chat, messageRequest('a', 1, 1));
		applyNext(chat, openRequest('c'));
		expect(
			statuses(
				applyNext(chat, messageRequest('b', 2, 1), messageRequest('a', 1, 2), messageRequest('c', 4, 1)),
			),
		).toEqual(['expired', 'ok', 'ok']);
		expect(applyNext(chat, openRequest('b'))).toEqual([
			{status: 'opened', client: 'b', nonce: 'first', session: 6, sequence: 0},
		]);
		expect(statuses(applyNext(chat, messageRequest('b', 2, 1), messageRequest('b', 6, 1)))).toEqual([
			'expired',
			'ok',
		]);
	});

	/** Opens a session, sends `messages` messages in it, and returns the session's slot. */
	const write = (chat: ReplicatedState, client: string, person: string, messages: number) => {
		applyNext(chat, openRequest(client, 'first', person));
		const session = chat.appliedSlot;
		const requests = Array.from({length: messages}, (_, index) => messageRequest(client, session, index + 1));
		expect(statuses(applyNext(chat, ...requests))).toEqual(requests.map(() => 'ok'));
		return session;
	};

	test('keeps the sessions of regulars when strangers or a single regular open many sessions', () => {
		let chat = new ReplicatedState({sessions: 8});
		const ann = write(chat, 'a', 'ann', 8);
		for (let index = 0; index < 100; index++) {
			write(chat, `stranger-${index}`, `stranger-${index}`, 7);
			write(chat, `eve-${index}`, 'eve', 8);
			// A replica that restarts from a snapshot must evict the same sessions.
			if (index === 50) chat = new ReplicatedState({sessions: 8}, chat.state());
		}

		const clients = chat.state().sessions.map(({client}) => client);
		expect(clients).toHaveLength(8);
		expect(clients).toEqual(
			expect.arrayContaining(['a', 'stranger-97', 'stranger-98', 'stranger-99', 'eve-99']),
		);
		expect(statuses(applyNext(chat, messageRequest('a', ann, 9)))).toEqual(['ok']);
	});

	test('reports up to which slot a request of an expired session may have been applied', () => {
		const chat = new ReplicatedState({sessions: 2});
		applyNext(chat, openRequest('a'), openRequest('b'));
		applyNext(chat, messageRequest('b', 1, 1));
		const unknownThrough = (request: Request) => {
			const result = chat.resultOf(request);
			return result?.status === 'expired' ? result.unknownThrough : undefined;
		};
		applyNext(chat, openRequest('c'));
		expect(chat.state().sessions.map(({client}) => client)).toEqual(['b', 'c']);
		expect(unknownThrough(messageRequest('a', 1, 1))).toBe(1);
		applyNext(chat, openRequest('b', 'second'));
		expect(unknownThrough(messageRequest('b', 1, 2))).toBe(4);
		applyNext(chat, openRequest('a'));
		expect(unknownThrough(messageRequest('c', 3, 1))).toBe(3);
		expect(new ReplicatedState({sessions: 2}, chat.state()).resultOf(messageRequest('c', 3, 1))).toEqual(
			chat.resultOf(messageRequest('c', 3, 1)),
		);
	});

	test('admits new clients even if every session has written', () => {
		const chat = new ReplicatedState({sessions: 2});
		applyNext(chat, openRequest('a'), openRequest('b'));
		applyNext(chat, messageRequest('a', 1, 1), messageRequest('b', 1, 1));
		applyNext(chat, openRequest('c'));
		expect(statuses(applyNext(chat, messageRequest('c', 3, 1), messageRequest('a', 1, 2)))).toEqual([
			'ok',
			'expired',
		]);
	});

	test('does not count a retry as a use of the session', () => {
		const chat = new ReplicatedState({sessions: 2});
		applyNext(chat, openRequest('a'), messageRequest('a', 1, 1));
		applyNext(chat, openRequest('b'), messageRequest('b', 2, 1));
		applyNext(chat, messageRequest('a', 1, 1));
		applyNext(chat, openRequest('c'));
		expect(statuses(applyNext(chat, messageRequest('a', 1, 2)))).toEqual(['expired']);
	});

	test('applies a sequence number once if its session is evicted and reopened within one slot', () => {
		const chat = new ReplicatedState({sessions: 1});
		const {messages} = chat.apply(
			1,
			slotOf(
				1,
				openRequest('a'),
				messageRequest('a', 1, 1),
				openRequest('b'),
				openRequest('a'),
				messageRequest('a', 1, 1),
			),
		);
		expect(messages).toHaveLength(1);
		expect(chat.state().sessions).toHaveLength(1);
	});

	test('returns "expired" for sessions that never existed', () => {
		const chat = new ReplicatedState({sessions: 2});
		expect(
			statuses(
				applyNext(chat, messageRequest('a', 1, 1), messageRequest('a', 0, 1), messageRequest('a', 7, 0)),
			),
		).toEqual(Array(3).fill('expired'));
	});
});

describe('results from the session table', () => {
	const chat = new ReplicatedState({sessions: 2});
	applyNext(chat, openRequest('a'), openRequest('b'));
	applyNext(chat, messageRequest('a', 1, 1), messageRequest('a', 1, 2));

	test('returns the result of the last request', () => {
		expect(chat.resultOf(messageRequest('a', 1, 2))).toEqual({
			status: 'ok',
			client: 'a',
			session: 1,
			sequence: 2,
			position: 2,
			slot: 2,
		});
		expect(chat.isObsolete(messageRequest('a', 1, 2))).toBe(true);
	});

	test('knows that an older request is obsolete, without its result', () => {
		expect(chat.resultOf(messageRequest('a', 1, 1))).toBeUndefined();
		expect(chat.isObsolete(messageRequest('a', 1, 1))).toBe(true);
	});

	test('gives no verdict on requests that may still be applied', () => {
		for (const request of [
			messageRequest('a', 1, 3),
			messageRequest('a', 1, 9),
			messageRequest('a', 5, 1),
			messageRequest('c', 3, 1),
			messageRequest('b', 1, 1),
		]) {
			expect(chat.resultOf(request)).toBeUndefined();
			expect(chat.isObsolete(request)).toBe(false);
		}
	});

	test('returns "expired" for a session that was opened in an applied slot and is not in the table', () => {
		for (const request of [messageRequest('c', 1, 1), messageRequest('a', 2, 1)]) {
			expect(chat.resultOf(request)).toMatchObject({status: 'expired', session: request.session});
			expect(chat.isObsolete(request)).toBe(true);
		}
	});

	test('recognizes the request that opened a session by its nonce', () => {
		expect(chat.resultOf(openRequest('a'))).toEqual({
			status: 'opened',
			client: 'a',
			nonce: 'first',
			session: 1,
			sequence: 2,
		});
		expect(chat.isObsolete(openRequest('a'))).toBe(true);
		expect(chat.resultOf(openRequest('a', 'second'))).toBeUndefined();
		expect(chat.isObsolete(openRequest('a', 'second'))).toBe(false);
	});

	test('knows that a denied opening is obsolete, until its client tries again', () => {
		const chat = new ReplicatedState({sessions: 3});
		applyNext(chat, openRequest('ann', 'first', 'ann'));
		const {opener} = openRequest('ann', '', 'eve');
		const denied = {...openRequest('eve', 'a', 'eve'), opener: {...opener!, nameKey: 'ann'}};
		expect(chat.isObsolete(denied)).toBe(false);
		const [result] = applyNext(chat, denied);
		expect(result).toMatchObject({status: 'denied', nonce: 'a', denial: 'nameTaken'});
		expect([chat.isObsolete(denied), chat.resultOf(denied)]).toEqual([true, result]);
		expect(chat.isObsolete({...denied, nonce: 'b'})).toBe(false);
	});

	test('does not change the state when results are read', () => {
		const before = chat.state();
		chat.resultOf(messageRequest('b', 1, 0));
		chat.resultOf(openRequest('b'));
		expect(chat.state()).toEqual(before);
	});
});

describe('timestamps and hashes', () => {
	test("stamps each message with its leader's time, so that a wrong clock affects no later message", () => {
		const chat = new ReplicatedState({sessions: 1});
		chat.apply(1, slotOf(500, openRequest('a')));
		const stamps = [300, 200, 900, 0, 901];
		const times = stamps.map(
			(at, index) => chat.apply(index + 2, slotOf(at, messageRequest('a', 1, index + 1))).messages[0]?.at,
		);
		expect(times).toEqual(stamps);
	});

	test('applies slots in order and without gaps', () => {
		const chat = new ReplicatedState({sessions: 1});
		expect(() => chat.apply(2, noOp)).toThrow('cannot apply slot 2 after slot 0');
		chat.apply(1, noOp);
		expect(() => chat.apply(1, noOp)).toThrow('cannot apply slot 1 after slot 1');
		expect(chat.appliedSlot).toBe(1);
	});

	test('includes no-ops and slot numbers in the hash', () => {
		const hashes = [0, 1, 2].map(noOps => {
			const chat = new ReplicatedState({sessions: 1});
			chat.apply(1, slotOf(1, openRequest('a')));
			for (let count = 0; count < noOps; count++) chat.apply(chat.appliedSlot + 1, noOp);
			chat.apply(chat.appliedSlot + 1, slotOf(1, messageRequest('a', 1, 1)));
			for (let count = 2; count > noOps; count--) chat.apply(chat.appliedSlot + 1, noOp);
			return chat.hash;
		});
		expect(new Set(hashes).size).toBe(3);
	});

	test('keeps the hashes of the last 10,000 slots', () => {
		const chat = new ReplicatedState({sessions: 1});
		const hashes = [chat.hash];
		for (let slot = 1; slot <= 12_000; slot++) {
			chat.apply(slot, noOp);
			hashes.push(chat.hash);
		}

		for (const slot of [2001, 2002, 9999, 10_000, 10_001, 12_000])
			expect(chat.hashAt(slot)).toBe(hashes[slot]);
		for (const slot of [-1, 0, 1999, 2000, 12_001, 12_002]) expect(chat.hashAt(slot)).toBeUndefined();
		const restored = new ReplicatedState({sessions: 1}, chat.state());
		expect(restored.hashAt(12_000)).toBe(chat.hash);
		for (const slot of [0, 2000, 11_999, 12_001]) expect(restored.hashAt(slot)).toBeUndefined();
	});
});

describe('determinism', () => {
	const values: ChatValue[] = [
		slotOf(1_790_000_000_000, openRequest('a'), openRequest('İstanbul')),
		noOp,
		slotOf(
			1_790_000_000_500,
			messageRequest('a', 1, 1, 'tab\tnewline\n"quoted" \\ ❤️ ß İ ı \u{10ffff}\ud800'),
			messageRequest('a', 1, 2, ''),
		),
		slotOf(
			1_790_000_000_500,
			messageRequest('İstanbul', 1, 1, 'Straße, naïve, 世界, 𝄞'),
			messageRequest('a', 9, 1),
			messageRequest('a', 1, 4),
		),
	];

	test('produces the same log bytes and hash in every release', () => {
		const chat = new ReplicatedState({sessions: 10});
		const log = values.map((value, index) => chat.apply(index + 1, value).logText).join('');
		expect(log).toBe(
			String.raw`{"position":0,"slot":1,"at":1790000000000,"openSession":{"client":"a","nick":"a","nonce":"first"}}
{"position":0,"slot":1,"at":1790000000000,"openSession":{"client":"İstanbul","nick":"İstanbul","nonce":"first"}}
{"position":0,"slot":2,"noOp":true}
{"position":1,"slot":3,"client":"a","sequence":1,"author":"","nick":"a","text":"tab\u0009newline\u000a\"quoted\" \\ ❤\ufe0f ß İ ı \udbff\udfff\ud800","at":1790000000500}
{"position":2,"slot":3,"client":"a","sequence":2,"author":"","nick":"a","text":"","at":1790000000500}
{"position":3,"slot":4,"client":"İstanbul","sequence":1,"author":"","nick":"İstanbul","text":"Straße, naïve, 世界, 𝄞","at":1790000000500}
`,
		);
		// Computed by sha256sum.
		expect(chat.hash).toBe('99482601f9ca9c27f6ab6c89f243529c0a75044cf61961e2b8ec40849a60a021');
	});

	test('gives the same state in another time zone and locale', () => {
		const chat = new ReplicatedState({sessions: 10});
		const expected = values.map((value, index) => chat.apply(index + 1, value));
		const source = new URL('../../../../source/chat/model/state/replicated-state.ts', import.meta.url).href;
		const script = `import {ReplicatedState} from ${JSON.stringify(source)};
			const chat = new ReplicatedState({sessions: 10});
			const results = ${JSON.stringify(values)}.map((value, index) => chat.apply(index + 1, value));
			process.stdout.write(JSON.stringify({results, state: chat.state(), zone: new Date(0).getTimezoneOffset()}));`;
		const environment = {TZ: 'Pacific/Kiritimati', LANG: 'tr_TR.UTF-8', LC_ALL: 'tr_TR.UTF-8'};
		const output = execFileSync(process.execPath, ['--input-type=module', '-e', script], {
			env: {...process.env, NODE_OPTIONS: '--disable-warning=ExperimentalWarning', ...environment},
			encoding: 'utf8',
		});
		const {results, state, zone} = JSON.parse(output);
		expect(zone).not.toBe(new Date(0).getTimezoneOffset());
		expect(results).toEqual(expected);
		expect(state).toEqual(chat.state());
	});
});

describe('the log version', () => {
	test('is raised once, taking effect after the slot of the request', () => {
		const chat = new ReplicatedState({sessions: 3});
		chat.apply(1, noOp);
		expect(chat.logVersion).toEqual({version: 0, slot: 0});
		const raise = createVersionRequest(17);
		expect(chat.isObsolete(raise)).toBe(false);
		const {logText, results} = chat.apply(2, slotOf(1, raise, openRequest('a'), raise));
		expect(logText.split('\n')[0]).toBe('{"position":0,"slot":2,"logVersion":17}');
		expect(logText.match(/logVersion/g)).toHaveLength(1);
		expect(results).toHaveLength(1);
		expect([chat.logVersion, chat.isObsolete(raise)]).toEqual([{version: 17, slot: 2}, true]);
		expect(chat.apply(3, slotOf(1, raise)).logText).toBe('{"position":0,"slot":3,"noOp":true}\n');
		expect(new ReplicatedState({sessions: 3}, chat.state()).logVersion).toEqual({version: 17, slot: 2});
	});

	test('makes a state unreadable if it is newer than this release', () => {
		const {end: _, ...content} = new ReplicatedState({sessions: 3}).state();
		const withVersion = (version: number) => encodeState({...content, logVersion: {version, slot: 3}});
		expect(decodeState(withVersion(latestLogVersion))).toBeDefined();
		expect(decodeState(withVersion(latestLogVersion + 1))).toBeUndefined();
	});
});

test('stores the voters of the latest epoch in its state', () => {
	const next = {epoch: 0, voters: [{id: 2, storageId: 'a'.repeat(32)}]};
	const chat = new ReplicatedState({sessions: 3});
	chat.apply(1, {at: 1, requests: [], next});
	chat.apply(2, noOp);
	expect(chat.state().configuration).toEqual(next);
});

test('replays evictions from the log, and continues from the state that a restore has written into it', () => {
	const [chat, replayed] = [new ReplicatedState({sessions: 1}), new ReplicatedState({sessions: 1})];
	const topic = {...messageRequest('ann', 1, 1, 'plans'), target: {isTopic: true}} as const;
	for (const request of [openRequest('ann'), topic, openRequest('bob'), {type: 'fillSlot', slot: 4} as const])
		replayed.replay(decodeLogLines(chat.apply(chat.appliedSlot + 1, slotOf(0, request)).logText)!, chat.end);
	expect(replayed.state()).toEqual(chat.state());
	const {end, ...state} = chat.state();
	const trimmed = new ReplicatedState({sessions: 1});
	trimmed.replay([{position: 1, slot: 5, state}], end);
	replayed.replay([{position: 1, slot: 5, state: {...state, rooms: []}}], end);
	for (const each of [trimmed, replayed]) expect(each.state()).toEqual(chat.state());
});

test('no two requests share a key, under which the queue of a replica would drop one of them', () => {
	const requests = [
		messageRequest('ann', 1, 1),
		messageRequest('ann', 2, 1),
		messageRequest('ann', 1, 2),
		messageRequest('bob', 1, 1),
	];
	const all = [...requests, ...requests.map(each => ({...each, original: null}))];
	expect(new Set(all.map(requestFunctions.keyOf)).size).toBe(all.length);
});
