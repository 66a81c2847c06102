import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import * as wire from '../../../../source/chat/model/protocol/client-codec.ts';
import type {IndexedResult, MessagePage} from '../../../../source/chat/model/protocol/events.ts';
import {maxCount, maxTextBytes} from '../../../../source/chat/model/protocol/limits.ts';
import {encodeRequest} from '../../../../source/chat/model/state/request-codec.ts';
import type {ClientRequest, SubmittedRequest} from '../../../../source/chat/model/state/types.ts';
import {safeLine} from '../../../../source/common/text/safe-text.ts';
import {hostile} from '../../../common/text/hostile-text.ts';

const client = fc.stringMatching(/^[0-9a-f]{32}$/);
const digest = fc.stringMatching(/^[0-9a-f]{64}$/);
const count = fc.maxSafeNat().map(value => Math.min(value, maxCount));
const number = count.map(value => Math.max(value, 1));
const view = fc.oneof(count, fc.constant(-1));
const id = fc.nat({max: 8});
const nick = fc.constantFrom('ta', 'Jörg_2');
const text = fc.string({unit: 'binary', maxLength: 40});
/** Decoding sanitizes reasons for terminals, so generate only reasons that are already safe. */
const reason = text.map(each => safeLine(each));
/** In a refused result, a single camel-case word is a code rather than free text. */
const freeTextReason = reason.filter(each => !/^[a-z]+[A-Z][A-Za-z]*$/.test(each));
const identity = {cluster: fc.string({minLength: 1, maxLength: 64}), rules: digest};
const version = fc.constant(1);
const nonce = client;

const selfReport = {
	view,
	leader: fc.option(id),
	role: fc.constantFrom('leader', 'candidate', 'follower', 'nonVoting'),
	voters: fc.array(id, {maxLength: 3}),
	appliedSlot: count,
	hasQuorum: fc.boolean(),
	activeVoters: fc.array(id, {maxLength: 3}),
	isStarting: fc.boolean(),
	replicasToStart: fc.option(fc.nat()),
	slotsBehind: count,
	hole: fc.option(number),
	isHoleSkipped: fc.boolean(),
	fullDisks: fc.array(id, {maxLength: 5}),
	slowDisks: fc.array(fc.record({replica: id, ms: count, isRunning: fc.boolean()}), {maxLength: 3}),
};
const serviceState = fc.record({...selfReport, position: count});
/** The ids of the clients that share a connection, by index. */
const clients = ['a', 'b', 'c'].map(digit => digit.repeat(32));
const attached = new Map(clients.entries());
const sessionIndex = fc.nat({max: clients.length - 1});
const sessionNonce = fc.constant('0f'.repeat(16));

const readMarks = fc.array(fc.tuple(fc.constantFrom('#ops', '@bob'), count), {maxLength: 5});
const reported = {view, replica: id, at: count};
const eventOf = <Fields>(type: string, fields: {[Name in keyof Fields]: fc.Arbitrary<Fields[Name]>}) =>
	fc.record({...reported, type: fc.constant(type), ...fields});
const replicaEvent = fc.oneof(
	eventOf('viewEntered', {
		reason: fc.oneof(
			fc.record({type: fc.constant('voters'), voters: fc.array(id, {maxLength: 3})}),
			fc.record({type: fc.constant('suspected'), previousView: view}),
			fc.record({type: fc.constant('message'), peer: id}),
		),
	}),
	eventOf('leaderSuspected', {
		reason: fc.oneof(
			fc.constantFrom({type: 'silent'}, {type: 'disconnected'}),
			fc.record({
				type: fc.constant('noProgress'),
				pending: fc.oneof(
					fc.record({type: fc.constant('hole'), slot: count}),
					fc.record({type: fc.constant('requests'), count}),
					fc.record({type: fc.constant('lag'), leaderSlot: count, ownSlot: count}),
				),
			}),
		),
	}),
	eventOf('promiseReceived', {promises: count, needed: count}),
	eventOf('following', {leader: id}),
	eventOf('noOpProposed', {slot: count, lastSlot: count, suppressed: count}),
	eventOf('votersProposed', {slot: count, voters: fc.array(id, {maxLength: 3})}),
	eventOf('messagesRefused', {
		fullDisks: fc.array(id, {maxLength: 3}),
		f: count,
		isForStrangers: fc.boolean(),
	}),
	eventOf('messagesAccepted', {}),
	eventOf('faultInjected', {by: nick, fault: fc.constantFrom('kill', 'isolate', 'heal')}),
	eventOf('lossInjected', {by: nick, probability: fc.double({min: 0, max: 1, noNaN: true})}),
	eventOf('skipRequested', {by: nick, slot: count}),
	eventOf('started', {ownSlot: count}),
	eventOf('recovered', {ownSlot: count, appliedSlot: count}),
	eventOf('clockDiffers', {differenceMs: fc.maxSafeInteger()}),
	eventOf('connectionRefused', {network: fc.constantFrom('10.0.0.7', '2001:db8:0::/48')}),
	eventOf('clientLimited', {nick, reason: fc.constantFrom('openRequests', 'person', 'network')}),
);

const people = fc.array(
	fc.record({
		nick,
		rooms: fc.uniqueArray(fc.constantFrom('#main', '#ops_2', '#größe')),
		away: fc.option(text),
	}),
	{maxLength: 5},
);

/** Sample message targets: a room, a private conversation, a topic and a notice. */
const target = fc.constantFrom(
	{room: '#ops'},
	{room: '@bob', readers: ['a0'.repeat(16), 'b0'.repeat(16)], salt: 'c0'.repeat(16)},
	{isTopic: true},
	{isNotice: true},
);
const encodeRequests = (requests: unknown) =>
	(requests as SubmittedRequest[]).map(request => encodeRequest(clients.indexOf(request.client), request));
const encodeResults = (results: unknown) =>
	(results as IndexedResult[]).map(({sessionIndex, ...result}) =>
		result.status === 'unrecognized'
			? [sessionIndex, result.session, result.sequence, result.status]
			: wire.encodeResult(sessionIndex, {client: '', ...result}),
	);
const encodeMessages = (page: unknown) => wire.encodeMessagePage(page as MessagePage);
const identityEncoder = (decoded: unknown) => decoded;

/** For each event: its decoder, valid payloads, and the encoder if the decoded form differs. */
const events: Record<
	string,
	[decode: (value: unknown) => unknown, valid: fc.Arbitrary<unknown>, encode?: (decoded: unknown) => unknown]
> = {
	hello: [
		wire.clientDecoders.hello,
		fc.oneof(
			fc.record({
				role: fc.constantFrom('client', 'monitor'),
				version,
				publicKey: fc.constant('a-_4'.repeat(11).slice(1)),
				signature: fc.constant('b0'.repeat(43)),
				invitation: fc.option(fc.constant('a2'.repeat(16))),
				proof: fc.option(digest),
			}),
			fc.record({role: fc.constant('administrator'), version, nonce, proof: digest}),
		),
	],
	attachSessions: [
		wire.clientDecoders.attachSessions,
		fc.record({secrets: fc.array(fc.string({minLength: 16, maxLength: 128}), {maxLength: 5})}),
	],
	submit: [
		value => wire.decodeRequests(value, attached),
		fc.array(
			fc.oneof(
				fc.tuple(sessionIndex, count, count, text, text),
				fc.record({
					type: fc.constant('openSession'),
					client: sessionIndex,
					nonce,
					nick,
					claimsName: fc.boolean(),
				}),
				fc.record({type: fc.constant('redact'), client: sessionIndex, nonce, nick, position: count}),
			),
			{maxLength: 5},
		),
		encodeRequests,
	],
	subscribe: [wire.clientDecoders.subscribe, fc.record({after: count})],
	hashRequest: [wire.clientDecoders.hash, fc.record({slot: count})],
	faultCommand: [
		wire.clientDecoders.faultCommand,
		fc.oneof(
			fc.record({by: nick, kind: fc.constantFrom('kill', 'isolate', 'heal')}),
			fc.record({by: nick, kind: fc.constant('skip'), slot: fc.option(number)}),
			fc.record({by: nick, kind: fc.constant('loss'), probability: fc.double({min: 0, max: 1, noNaN: true})}),
		),
	],
	challenge: [wire.serverDecoders.challenge, fc.record({...identity, version, id, nonce})],
	welcome: [
		wire.serverDecoders.welcome,
		fc.record({
			id,
			proof: fc.option(digest),
			serviceState,
			hasFaultInjection: fc.boolean(),
			time: count,
			foundings: fc.constantFrom(null, []),
		}),
	],
	refused: [wire.serverDecoders.refused, reason],
	results: [
		wire.decodeResults,
		fc.array(
			fc.oneof(
				fc.tuple(count, count, count, number, number),
				fc.tuple(count, count, count, fc.constant('expired'), count),
				fc.tuple(count, count, count, fc.constant('gap')),
				fc.tuple(
					count,
					fc.constant(0),
					fc.constant(0),
					fc.constant('denied'),
					nonce,
					fc.constant('nameTaken'),
				),
				fc.tuple(count, count, count, fc.constant('opened'), sessionNonce),
				fc.tuple(count, count, count, fc.constant('busy'), reason),
				fc.tuple(count, count, count, fc.constant('refused'), freeTextReason),
			),
			{maxLength: 5},
		),
		encodeResults,
	],
	messages: [
		wire.decodeMessagePage,
		fc
			.record({
				from: fc.integer({min: 1, max: 1e12}),
				rows: fc.array(
					fc.oneof(
						fc.tuple(number, client, number, client, text, text, count),
						fc.tuple(number, client, number, client, text, text, count, target),
					),
					{maxLength: 5},
				),
				step: fc.integer({min: 1, max: 3}),
				isLive: fc.boolean(),
			})
			.map(({from, step, rows, isLive}) => ({
				after: from - 1,
				end: from + step * rows.length,
				messages: rows.map((row, index) => [from + step * index, ...row]),
				isLive,
			})),
		encodeMessages,
	],
	presence: [wire.clientDecoders.presence, people],
	people: [wire.serverDecoders.people, fc.record({people, isComplete: fc.boolean()})],
	peerPeople: [wire.decodePeerPeople, fc.record({connected: people, lost: people})],
	serviceState: [wire.serverDecoders.serviceState, serviceState],
	readMarks: [wire.clientDecoders.readMarks, readMarks],
	peopleReadMarks: [
		wire.decodeDeviceReadMarks,
		fc.array(fc.tuple(fc.constantFrom('0'.repeat(32), 'ab'.repeat(16)), readMarks), {maxLength: 5}),
	],
	detachSessions: [wire.clientDecoders.detachSessions, fc.array(count, {maxLength: 5})],
	redacted: [
		wire.serverDecoders.redacted,
		fc.array(fc.tuple(fc.integer({min: 1, max: 99}), fc.constantFrom('ann', 'Bob-7'))),
	],
	rooms: [
		wire.serverDecoders.rooms,
		fc.array(
			fc.record({name: fc.constantFrom('#ops', '#main'), topic: text, topicBy: reason, topicAt: count}),
		),
	],
	status: [
		wire.serverDecoders.status,
		fc.record({
			...selfReport,
			isSuspecting: fc.boolean(),
			accepted: count,
			decided: count,
			delivered: count,
			holes: fc.array(number, {maxLength: 3}),
			waiting: count,
			skips: fc.array(number, {maxLength: 3}),
			skippedSlot: fc.option(fc.record({slot: number, remainingMs: fc.option(count)})),
			isDiskLow: fc.boolean(),
			logVersion: fc.record({version: count, slot: count, latest: count}),
			id,
			now: count,
			messages: count,
			hash: digest,
			hashSlot: count,
			compactedThrough: count,
			clients: count,
			connectedPeers: fc.array(id, {maxLength: 3}),
			faults: fc.option(
				fc.record({
					loss: fc.double({min: 0, max: 1, noNaN: true}),
					isIsolated: fc.boolean(),
					dropped: count,
				}),
			),
			counts: fc.record({retriesAnswered: count, viewsEntered: count, noOps: count}),
		}),
	],
	events: [wire.serverDecoders.events, fc.array(replicaEvent, {maxLength: 5})],
	hashResponse: [
		wire.serverDecoders.hash,
		fc.record({slot: count, hash: fc.option(digest), appliedSlot: count, position: count}),
	],
	confirmResponse: [wire.serverDecoders.confirmed, fc.record({round: count, slot: count})],
	commandResult: [
		wire.serverDecoders.commandResult,
		fc.oneof(
			fc.record({ok: fc.constant(true), slot: number}, {requiredKeys: ['ok']}),
			fc.record({ok: fc.constant(false), reason, slot: number}, {requiredKeys: ['ok', 'reason']}),
		),
	],
};

/** Round-trips a value through JSON, as the wire does. */
const viaJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

/** Adds unknown keys to every object in a value. */
function addUnknownKeys(value: unknown): unknown {
	if (Array.isArray(value)) return value.map(addUnknownKeys);
	if (typeof value !== 'object' || value === null) return value;
	const entries = Object.entries(value).map(([key, inner]) => [key, addUnknownKeys(inner)]);
	const extended = {...Object.fromEntries(entries), extra: {deep: [[[1]]]}, constructor: 1};
	// Define `__proto__` as an own property, as JSON.parse does.
	return Object.defineProperty(extended, '__proto__', {value: {isAdmin: true}, enumerable: true});
}

/** Returns the key path of every node in a value. */
function pathsIn(value: unknown, path: ReadonlyArray<string> = []): ReadonlyArray<ReadonlyArray<string>> {
	if (typeof value !== 'object' || value === null) return [path];
	return [path, ...Object.entries(value).flatMap(([key, inner]) => pathsIn(inner, [...path, key]))];
}

function replaceAt(value: unknown, [key, ...path]: ReadonlyArray<string>, replacement: unknown): unknown {
	if (key === undefined) return replacement;
	const copy: unknown = Array.isArray(value) ? [...value] : {...(value as object)};
	const record = copy as Record<string, unknown>;
	record[key] = replaceAt(record[key], path, replacement);
	return copy;
}

/** Whether `value` and `other` share no object. */
function isFresh(value: unknown, other: unknown): boolean {
	const old = new Set<unknown>();
	const visit = (each: unknown, check: (object: object) => boolean): boolean =>
		typeof each !== 'object' ||
		each === null ||
		(check(each) && Object.values(each).every(inner => visit(inner, check)));
	visit(other, object => Boolean(old.add(object)));
	return visit(value, object => !old.has(object));
}

describe.each(Object.entries(events))('%s', (_name, [decode, valid, encode = identityEncoder]) => {
	test('decodes valid payloads into new objects', () => {
		fc.assert(
			fc.property(valid, value => {
				const received = viaJson(value);
				const decoded = decode(received);
				expect(viaJson(encode(decoded))).toEqual(viaJson(value));
				expect(isFresh(decoded, received)).toBe(true);
			}),
		);
	});

	test('drops unknown keys', () => {
		fc.assert(
			fc.property(valid, value => {
				const decoded = decode(addUnknownKeys(viaJson(value)));
				expect(JSON.stringify(decoded)).toBe(JSON.stringify(decode(viaJson(value))));
				expect((decoded as {isAdmin?: unknown}).isAdmin).toBeUndefined();
			}),
		);
	});

	test('either rejects a corrupted payload or decodes it to a valid event', () => {
		const anything = fc.oneof(
			fc.constantFrom(undefined, null, -2, 0.5, 2 ** 53, '', [], {}, true, '1'),
			fc.anything({withNullPrototype: true, withBigInt: true, withDate: true, withMap: true}),
		);
		fc.assert(
			fc.property(valid, fc.nat(), anything, (value, index, other) => {
				const received = viaJson(value);
				const paths = pathsIn(received);
				const decoded = decode(replaceAt(received, paths[index % paths.length]!, other));
				// Anything accepted must survive a round trip. Compare via JSON, which turns -0 into 0.
				if (decoded !== undefined) expect(decode(viaJson(encode(decoded)))).toEqual(viaJson(decoded));
			}),
		);
	});

	test('refuses payloads without a required key', () => {
		const optional = new Set(['slot', 'peer']);
		fc.assert(
			fc.property(valid, value => {
				const received = viaJson(value);
				for (const path of pathsIn(received)) {
					const key = path.at(-1);
					if (key === undefined || optional.has(key) || /^\d+$/.test(key)) continue;
					expect(decode(replaceAt(received, path, undefined))).toBeUndefined();
				}
			}),
			{numRuns: 30},
		);
	});
});

test('ignores inherited keys', () => {
	expect(wire.decodeMessagePage({after: 0, end: 0, messages: [], isLive: true})).toBeDefined();
	expect(
		wire.decodeMessagePage(Object.create({after: 0, end: 0, messages: [], isLive: true})),
	).toBeUndefined();
});

test('a client can supply neither the original of a reference nor its readers, name key or salt', () => {
	const reference = {kind: 'delete', position: 1};
	const original = {author: '0f'.repeat(16), nick: 'alice', room: '#main', readers: null};
	const row = [2, 7, 1, 'alice', ''];
	expect(wire.decodeRequests([[...row, {reference}, original]], attached)).toBeUndefined();
	const target = {
		reference: {...reference, original},
		original,
		readers: [original.author],
		nameKey: 'bob',
		salt: '0'.repeat(32),
	};
	expect(wire.decodeRequests([[...row, target]], attached)).toEqual([
		{
			type: 'message',
			client: clients[2],
			session: 7,
			sequence: 1,
			nick: 'alice',
			text: '',
			target: {reference},
		},
	]);
});

test('rejects rows of the wrong length, and rows of clients that are not attached', () => {
	const row = [2, 7, 1, 'alice', 'hi'];
	expect(wire.decodeRequests([row], attached)).toEqual([
		{type: 'message', client: clients[2], session: 7, sequence: 1, nick: 'alice', text: 'hi'},
	]);
	for (const other of [[], row.slice(0, 4), [...row, 0], {...row, length: 5}, new Array(5)])
		expect(wire.decodeRequests([row, other], attached)).toBeUndefined();
	for (const sessionIndex of [3, -1, 0.5, '0', null, 'length', '__proto__', 2 ** 53])
		expect(wire.decodeRequests([row, [sessionIndex, ...row.slice(1)]], attached)).toBeUndefined();
	expect(wire.decodeRequests([row], new Map())).toBeUndefined();
	const nonce = '0f'.repeat(16);
	const results = [
		[0, 7, 1, 5, 6],
		[0, 7, 1, 'opened', nonce],
		[0, 7, 1, 'gap'],
		[0, 7, 1, 'busy', ''],
	];
	expect(wire.decodeResults(results)).toHaveLength(4);
	for (const result of results) {
		expect(wire.decodeResults([[...result, 0]])).toBeUndefined();
		expect(wire.decodeResults([result.slice(0, -1)])).toBeUndefined();
	}

	const line = [1, 1, '0'.repeat(32), 1, '1'.repeat(32), 'alice', 'hi', 1];
	expect(wire.decodeMessagePage({after: 0, end: 1, messages: [line], isLive: true})).toBeDefined();
	expect(wire.decodeMessagePage({after: 0, end: 1, messages: [[...line, 0]], isLive: true})).toBeUndefined();
	expect(
		wire.decodeMessagePage({after: 0, end: 1, messages: [line.slice(0, -1)], isLive: true}),
	).toBeUndefined();
});

test('rejects fault commands without a valid nick', () => {
	expect(wire.clientDecoders.faultCommand({kind: 'kill', by: 'ta'})).toEqual({kind: 'kill', by: 'ta'});
	for (const by of [undefined, '', 'two words', 'a'.repeat(17), '\u001b[31m'])
		expect(wire.clientDecoders.faultCommand({kind: 'kill', by})).toBeUndefined();
});

test('rejects messages that are out of order or outside the range of the page', () => {
	const [first, second, third] = [1, 2, 3].map(position => [
		position,
		1,
		'0'.repeat(32),
		1,
		'1'.repeat(32),
		'alice',
		'hi',
		1,
	]);
	const decode = (messages: unknown, after = 0, end = 3) =>
		wire.decodeMessagePage({after, end, messages, isLive: false});
	expect(decode([first, second, third])).toBeDefined();
	expect(decode([first, third], 0, 5)).toBeDefined();
	for (const messages of [
		[second, first],
		[first, first],
	])
		expect(decode(messages)).toBeUndefined();
	expect(decode([first], 1)).toBeUndefined();
	expect(decode([third], 0, 2)).toBeUndefined();
	expect(decode([], 3, 2)).toBeUndefined();
	const replyTo = (position: number) => decode([[...second!, {reference: {kind: 'reply', position}}]]);
	expect(replyTo(1)).toBeDefined();
	for (const position of [2, 2 ** 50]) expect(replyTo(position)).toBeUndefined();
});

test('stops at the first invalid item of a list', () => {
	let secondItemReads = 0;
	const invalidItems = Object.defineProperty([0, 0], 1, {get: () => secondItemReads++});
	expect(wire.clientDecoders.attachSessions({secrets: invalidItems})).toBeUndefined();
	expect(wire.serverDecoders.events(invalidItems)).toBeUndefined();
	expect(wire.decodeRequests(invalidItems, attached)).toBeUndefined();
	expect(secondItemReads).toBe(0);
});

test('the presence of a user in too many rooms is truncated to the first rooms', () => {
	const rooms = Array.from({length: 51}, (_, index) => `#${index}`);
	const people = [{nick: 'ann', rooms, away: null}];
	expect(wire.clientDecoders.presence(people)).toEqual([
		{nick: 'ann', rooms: rooms.slice(0, 50), away: null},
	]);
});

test('names with letters from a newer Unicode version do not invalidate a list', () => {
	// An unassigned code point.
	const later = '\u0378';
	const [ann, eve] = ['ann', later].map(nick => ({nick, rooms: ['#main', `#${later}`], away: null}));
	const people = [ann, eve];
	expect(wire.decodePeerPeople({connected: people, lost: []})).toEqual({connected: people, lost: []});
	expect(wire.serverDecoders.people({people, isComplete: true})).toEqual({people, isComplete: true});
	// A replica drops names with unknown letters sent by its own clients, as it cannot check for lookalikes.
	expect(wire.clientDecoders.presence(people)).toEqual([{nick: 'ann', rooms: ['#main'], away: null}]);
	const room = {name: `#${later}`, topic: '', topicBy: '', topicAt: 0};
	expect(wire.serverDecoders.rooms([room])).toEqual([room]);
});

describe('validateRequest', () => {
	const request = {
		type: 'message',
		client: '0'.repeat(32),
		session: 7,
		sequence: 1,
		nick: 'alice',
		text: 'hi',
	} as const;
	const opening = {
		type: 'openSession',
		client: request.client,
		nonce: 'a5'.repeat(16),
		nick: 'alice',
		claimsName: true,
	} as const;

	test.each(['invite', 'revoke', 'redact', 'changeReplicas'])('requires the secret for %s', type => {
		const change = {...opening, type} as ClientRequest;
		expect([false, true].map(isTrusted => wire.validateRequest(change, isTrusted))).toEqual([
			expect.stringContaining('requires the cluster secret'),
			undefined,
		]);
	});

	test('refuses an inviter whose nick is invalid', () => {
		const invite = {...opening, type: 'invite', invitation: '', access: 'write', validForMs: 1} as const;
		expect(wire.validateRequest({...invite, inviter: 'a b'}, true)).toBeDefined();
	});

	test.each([{kind: 'delete'}, {kind: 'react', emoji: '+1'}] as const)(
		'allows no text, which could not be erased, with %j',
		reference => {
			const target = {reference: {...reference, position: 1}};
			expect(['', 'hi'].map(text => wire.validateRequest({...request, text, target}))).toEqual([
				undefined,
				'a deletion or a reaction cannot have text',
			]);
		},
	);

	test.each([
		['a message', request],
		['a request that opens a session', opening],
		['a nick of letters of any script', {...request, nick: 'Ælfgifu_王-7'}],
		['control characters, which are escaped where they are shown', {...request, text: '\u001B[31m\n'}],
		['the longest text', {...request, text: 'x'.repeat(maxTextBytes)}],
		['the longest text of three-byte characters', {...request, text: '王'.repeat(maxTextBytes / 3)}],
		['the longest text of four-byte characters', {...request, text: '🦜'.repeat(maxTextBytes / 4)}],
	])('accepts %s', (_what, valid) => {
		expect(wire.validateRequest(valid)).toBeUndefined();
	});

	test.each([
		['an empty text', {...request, text: ''}, 'the text is empty'],
		['an overlong text', {...request, text: 'x'.repeat(maxTextBytes + 1)}, 'longer than 4096 bytes'],
		['a text that is too long in bytes', {...request, text: '王'.repeat(1366)}, 'longer than 4096 bytes'],
		['half a surrogate pair', {...request, text: 'a\uD83E'}, 'not well-formed'],
		['an opening without a nonce', {...opening, nonce: ''}, 'must have a nonce'],
		['an opening with a malformed nonce', {...opening, nonce: 'hi'}, 'must have a nonce'],
		['a change without the secret', {...opening, type: 'revoke' as const}, 'requires the cluster secret'],
		['a sequence without a session', {...request, session: 0}, 'must have a session'],
		['a session without a sequence', {...request, sequence: 0}, 'must have a session'],
		['no nick', {...request, nick: ''}, 'a nick is'],
		['a long nick', {...request, nick: 'a'.repeat(17)}, 'a nick is'],
		['a nick with a space', {...request, nick: 'al ice'}, 'a nick is'],
		['an opening with a bad nick', {...opening, nick: 'al\u001Bice'}, 'a nick is'],
		['the system nick', {...request, nick: 'system'}, 'taken'],
		['a nick of only dashes', {...request, nick: '--'}, 'a nick is'],
	])('refuses %s', (_what, invalid, reason) => {
		expect(wire.validateRequest(invalid)).toContain(reason);
	});
});

test('a malicious replica cannot inject terminal escapes or out-of-range numbers', () => {
	const client = '0'.repeat(32);
	const decodeRow = (...row: readonly unknown[]) =>
		wire.decodeMessagePage({after: 0, end: 1, isLive: true, messages: [row]})?.messages.length;
	expect(decodeRow(1, 1, client, 1, client, 'bob', 'x'.repeat(maxTextBytes), maxCount, {room: '#ops'})).toBe(
		1,
	);
	const lies = [
		[1, 1, client, 1, client, 'bob', 'in a room', 1, {room: '#\u001b]0;owned\u0007'}],
		[1, 1, client, 1, client, 'bob', 'x'.repeat(maxTextBytes + 1), 1],
		// A timestamp beyond the range of Date.
		[1, 1, client, 1, client, 'bob', 'in the far future', 9e15],
		[1, 9e15, client, 1, client, 'bob', 'in a far slot', 1],
	];
	for (const row of lies) expect([row, decodeRow(...row)]).toEqual([row, undefined]);
	const long = 'x'.repeat(1001);
	expect(wire.serverDecoders.refused(long)).toBeUndefined();
	expect(wire.decodeResults([[0, 1, 1, 'refused', long]])).toBeUndefined();
	for (const [, text, shown] of hostile) {
		const line = shown.replaceAll('\n', '⏎');
		expect(wire.serverDecoders.refused(text)).toBe(line);
		expect(wire.serverDecoders.commandResult({ok: false, reason: text})).toEqual({ok: false, reason: line});
		expect(wire.decodeResults([[0, 1, 1, 'refused', text]])).toMatchObject([{reason: line}]);
	}
});

test.each([
	['refused', 'aA', 'unrecognized'],
	['refused', 'nameTaken', 'nameTaken'],
	['busy', 'aA', 'aA'],
])('decodes the reason of a %s result from %s to %s', (status, sent, decoded) => {
	expect(wire.decodeResults([[0, 1, 1, status, sent]])).toMatchObject([{status, reason: decoded}]);
});
