import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import {decodeLogLines, encodeLogLine} from '../../../../source/chat/model/state/log-lines.ts';
import {LogWalk} from '../../../../source/chat/model/state/log-walk.ts';
import type {RedactedSlot, RedactedSlots} from '../../../../source/chat/model/state/redaction.ts';
import {ReplicatedState, type StateSnapshot} from '../../../../source/chat/model/state/replicated-state.ts';
import {normalizeRequest} from '../../../../source/chat/model/state/request-codec.ts';
import {decodeState, encodeState} from '../../../../source/chat/model/state/state-codec.ts';
import type {
	AdminChange,
	ChatValue,
	Opener,
	Request,
	Target,
} from '../../../../source/chat/model/state/types.ts';
import type {Slot} from '../../../../source/consensus/index.ts';
import type {LogPoint} from '../../../../source/replication/journal/log-point.ts';
import {logStart} from '../../../../source/replication/journal/log-point.ts';
import {redactLog} from '../../../support/redact-log.ts';

const hashOf = (name: string) => Buffer.from(name).toString('hex').padEnd(32, '0');
const person = fc.constantFrom('ann', 'bob', 'eve').map(hashOf);
const nameKey = fc.constantFrom('ann', 'bob', 'eve', 'systern');
const word = fc.constantFrom('one', 'two', 'three').map(hashOf);
const opener: fc.Arbitrary<Opener> = fc.record({
	claimsName: fc.boolean(),
	device: person,
	nameKey,
	standing: fc.constantFrom('secret', 'open', 'none'),
	invitation: fc.option(word),
});
const change: fc.Arbitrary<AdminChange> = fc.oneof(
	fc.constant({type: 'revoke' as const}),
	fc.record({
		type: fc.constant('invite' as const),
		invitation: word,
		access: fc.constantFrom('write', 'write', 'read', 'gateway'),
		validForMs: fc.constantFrom(3, 1000),
	}),
	fc.record({type: fc.constant('redact' as const), position: fc.integer({min: 1, max: 9})}),
);
const target: fc.Arbitrary<Target> = fc.constantFrom(
	{room: '#ops'},
	{room: '#dev', isTopic: true},
	{isTopic: true},
	{room: '@bob', readers: [hashOf('ann'), hashOf('bob')], salt: hashOf('salt')},
	{room: '#ops', isNotice: true},
);
/** A request that a client intends to send. Its sequence number is the client's last one plus `step`. */
const intent = fc.record({
	client: fc.constantFrom('c1', 'c2', 'c3', 'c4', 'c5'),
	step: fc.constantFrom(0, 1, 1, 1, 1, 2),
	text: fc.oneof(fc.string({unit: 'binary', maxLength: 9}), fc.constantFrom('{"position":7,"slot":8,', '\n')),
	target: fc.option(target, {nil: undefined}),
	opening: fc.option(
		fc.record({opener, change: fc.option(change, {nil: undefined, freq: 2}), nonce: fc.nat(2)}),
		{
			freq: 2,
			nil: undefined,
		},
	),
});
type Intent = typeof intent extends fc.Arbitrary<infer Type> ? Type : never;
const slot = fc.record({
	at: fc.nat(50),
	intents: fc.array(intent, {maxLength: 6}),
	epoch: fc.option(fc.nat(9), {nil: undefined, freq: 9}),
});

function requestOf({client, step, text, target: to, opening}: Intent, chat: ReplicatedState): Request {
	const known = chat.state().sessions.find(session => session.client === client);
	if (known && !opening) {
		const {session, sequence, nick} = known;
		return {type: 'message', client, session, sequence: sequence + step, nick, text, ...(to && {target: to})};
	}

	const head = {client, nonce: `${opening?.nonce}`, nick: client};
	if (!opening) return {...head, type: 'openSession'};
	const {opener, change} = opening;
	const admin = {device: opener.device, nameKey: opener.nameKey};
	return normalizeRequest(change ? {...head, ...change, ...admin} : {...head, type: 'openSession', opener});
}

test('replaying the log yields the same state, for any decisions and from any starting slot', () => {
	const seen: Record<string, number> = {};
	fc.assert(
		fc.property(
			fc.array(slot, {minLength: 1, maxLength: 30}),
			fc.integer({min: 1, max: 6}),
			fc.array(fc.integer({min: 1, max: 900}), {minLength: 1}),
			fc.nat(29),
			(slots, sessions, portions, restartAt) => {
				const chat = new ReplicatedState({sessions});
				let restarted = new ReplicatedState({sessions});
				let log = '';
				/** A second log, which starts with a state line at `restartAt`. */
				let later = '';
				for (const [index, {at, intents, epoch}] of slots.entries()) {
					const next =
						epoch === undefined ? undefined : {epoch, voters: [{id: 1, storageId: hashOf(`${epoch}`)}]};
					const value: ChatValue = {
						at,
						requests: intents.map(each => requestOf(each, chat)),
						...(next && {next}),
					};
					const result = chat.apply(index + 1, value);
					expect(restarted.apply(index + 1, value)).toEqual(result);
					log += result.logText;
					if (later !== '') later += result.logText;
					for (const {status} of result.results) seen[status] = (seen[status] ?? 0) + 1;
					if (index !== restartAt) continue;
					const snapshot = chat.state();
					restarted = new ReplicatedState({sessions}, throughJson(snapshot));
					const {end, ...state} = snapshot;
					later = encodeLogLine({position: end.position, slot: end.slot, state});
				}

				// Replay with a different session limit, which must not affect the result.
				const replay = (text: string | Buffer, redacted?: RedactedSlots) => {
					const replayed = new ReplicatedState({sessions: 9 - sessions});
					for (const {end, lines} of walk(Buffer.from(text), portions, redacted).slots)
						replayed.replay(decodeLogLines(lines.toString())!, end);
					return replayed;
				};
				const replayed = replay(log);
				const blank = redactLog(Buffer.from(log), [...chat.redacted.keys()]);
				for (const other of [replayed, restarted, replay(blank.log, blank.slots)])
					expect(other.state()).toEqual(chat.state());
				for (let index = 0; index <= slots.length; index++)
					expect(replayed.hashAt(index)).toBe(chat.hashAt(index));
				if (later === '') return;
				const begunLater = replay(later);
				const {slot, position} = chat.end;
				const end = {slot, position, bytes: Buffer.byteLength(later), hash: expect.any(String)};
				expect(begunLater.state()).toEqual({...chat.state(), end});
				expect(begunLater.position).toBe(position);
				for (let index = 0; index <= slots.length; index++)
					expect(begunLater.hashAt(index) === undefined).toBe(restartAt > 0 && index <= restartAt);
			},
		),
		{numRuns: 200},
	);
	for (const status of ['ok', 'opened', 'denied', 'expired', 'gap']) expect(seen[status]).toBeGreaterThan(50);
});

function throughJson({end, ...content}: StateSnapshot): StateSnapshot {
	return {...decodeState(JSON.parse(JSON.stringify(encodeState(content))))!, end};
}

/** Feeds a log to a `LogWalk` in chunks of the given sizes. */
function walk(log: Buffer, portions: readonly number[], redacted?: RedactedSlots) {
	const along = new LogWalk(logStart, redacted);
	const slots = [];
	for (let start = 0, index = 0; start < log.length; index++) {
		const end = start + portions[index % portions.length]!;
		slots.push(...along.add(log.subarray(start, end)));
		start = end;
	}

	slots.push(...along.finish());
	return {slots, along};
}

test('only a state line can start a log at an arbitrary slot and position', () => {
	const {end: _, ...state} = new ReplicatedState({sessions: 1}).state();
	const first = encodeLogLine({position: 700, slot: 900, state});
	const next = encodeLogLine({position: 700, slot: 901, noOp: true});
	const log = Buffer.from(first + next);
	for (const size of [1, 50, 10_000])
		expect(walk(log, [size]).along.end).toMatchObject({position: 700, slot: 901, bytes: log.length});
	for (const [text, damagedAt] of [
		[next, 0],
		// A state line that is not the first line must continue from the current slot and position.
		[next.replace('700', '0') + first, next.length - 2],
		[first + next.replace('700', '702'), first.length],
	] as const)
		expect(walk(Buffer.from(text), [50]).along.damagedAt).toBe(damagedAt);
});

test('a flipped bit, or a missing, repeated or moved line, always changes the hash', () => {
	const chat = new ReplicatedState({sessions: 3});
	const request = {client: 'c', nick: 'ann', text: 'hi'};
	const lines = Array.from({length: 9}, (_, index) => {
		const requests = [0, 1].map(
			(step): Request =>
				index === 0
					? {type: 'openSession', client: request.client, nonce: '', nick: request.nick}
					: {...request, type: 'message', session: 1, sequence: index * 2 + step - 1},
		);
		return chat.apply(index + 1, {at: 5, requests}).logText;
	}).flatMap(text => text.split(/(?<=\n)/));
	const log = Buffer.from(lines.join(''));
	expect(walk(log, [50]).along.end).toEqual(chat.end);
	const expectOther = (other: Buffer) => expect(walk(other, [1000]).along.end.hash).not.toBe(chat.hash);
	for (let bit = 0; bit < log.length * 8; bit += 3) {
		const flipped = Buffer.from(log);
		flipped[bit >> 3]! ^= 1 << (bit & 7);
		expectOther(flipped);
	}

	for (const [index, line] of lines.entries()) {
		expectOther(Buffer.from(lines.toSpliced(index, 1).join('')));
		expectOther(Buffer.from(lines.toSpliced(index, 0, line).join('')));
		if (index > 0)
			expectOther(
				Buffer.from(
					lines
						.with(index, lines[index - 1]!)
						.with(index - 1, line)
						.join(''),
				),
			);
	}
});

/** Builds a log with a password in a slot that also holds other messages. */
function logWithPassword(): {readonly log: Buffer; readonly end: LogPoint} {
	const chat = new ReplicatedState({sessions: 3});
	const request = {type: 'message', client: 'c', session: 1, nick: 'ann'} as const;
	const texts = [['hi'], ['one', '"text":"pass\nwörd","at":1}', 'three'], ['on']];
	let sequence = 0;
	let log = chat.apply(1, {
		at: 5,
		requests: [{type: 'openSession', client: 'c', nonce: '', nick: 'ann'}],
	}).logText;
	for (const [index, own] of texts.entries()) {
		const requests = own.map(text => ({...request, sequence: ++sequence, text}));
		log += chat.apply(index + 2, {at: 5, requests}).logText;
	}

	return {log: Buffer.from(log), end: chat.end};
}

test('redaction preserves the length and hash of the log, and the remaining bytes stay protected', () => {
	const {log, end} = logWithPassword();
	const redacted = redactLog(log, [3]);
	expect(redacted.log.length).toBe(log.length);
	const texts = decodeLogLines(redacted.log.toString())!.flatMap(line => ('text' in line ? line.text : []));
	expect(texts.map(text => text.trim())).toEqual(['hi', 'one', '', 'three', 'on']);
	expect(walk(redacted.log, [50], redacted.slots).along.end).toEqual(end);
	// The result is the same if a crash prevented the text from being overwritten.
	expect(walk(log, [50], redacted.slots)).toEqual(walk(redacted.log, [50], redacted.slots));

	expect(walk(redacted.log, [50]).along.end.hash).not.toBe(end.hash);
	const [[slot, known]] = [...redacted.slots] as [[Slot, RedactedSlot]];
	for (const forged of [
		{hash: known.redactedHash},
		{redactedHash: known.hash},
		{texts: [[known.texts[0]![0] - 9, known.texts[0]![1]]] as const},
	])
		expect(walk(redacted.log, [50], new Map([[slot, {...known, ...forged}]])).along.end.hash).not.toBe(
			end.hash,
		);
	const hidden = [...log.keys()].filter(byte => log[byte] !== redacted.log[byte]);
	for (let byte = 0; byte < log.length; byte++) {
		if (byte >= hidden[0]! && byte <= hidden.at(-1)!) continue;
		const changed = Buffer.from(redacted.log);
		changed[byte]! ^= 1;
		expect(walk(changed, [1000], redacted.slots).along.end.hash).not.toBe(end.hash);
	}
});
