import {describe, expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import type {ChatPeerMessage} from '../../../../source/chat/model/protocol/messages.ts';
import {chatCodecs} from '../../../../source/chat/model/protocol/peer-codec.ts';
import {encodeValue} from '../../../../source/chat/model/protocol/value-codec.ts';
import {createVersionRequest} from '../../../../source/chat/model/state/log-version.ts';
import {requestFunctions} from '../../../../source/chat/model/state/requests.ts';
import type {ChatValue, MessageRequest, Request} from '../../../../source/chat/model/state/types.ts';
import {noOp, sizeOfValue} from '../../../../source/consensus/index.ts';
import {createPacketCodec} from '../../../../source/replication/wire/packet-codec.ts';
import {createValueCodec} from '../../../../source/replication/wire/value-codec.ts';

const {decode: decodePacket, encode: encodePacket, split: splitIntoPackets} = createPacketCodec(chatCodecs);

const request: MessageRequest = {
	type: 'message',
	client: 'ab'.repeat(16),
	session: 7,
	sequence: 3,
	nick: 'zoë',
	text: 'a "line"\u2028 with \\ and \n, and 👋, and half of it: \ud83d',
};
const value: ChatValue = {at: 1_790_000_000_000, requests: [request, {...request, sequence: 4, text: 'x'}]};
const text = encodeValue(value);

const ending: ChatValue = {
	at: 5,
	requests: [],
	next: {epoch: 3, voters: [{id: 2, storageId: '0f'.repeat(16)}]},
};

test('an encoded value is not much larger than its estimated size, whatever it contains', () => {
	const opener = {
		...{claimsName: false, device: '0'.repeat(32), nameKey: '王'.repeat(128), standing: 'open' as const},
		invitation: '0'.repeat(32),
	};
	for (const each of [
		{...request, text: '\u0001'.repeat(4096)},
		{type: 'openSession' as const, client: request.client, nonce: '0'.repeat(32), nick: 'zoë', opener},
	]) {
		const large: ChatValue = {at: 1, requests: Array<Request>(100).fill(each)};
		expect(encodeValue(large).length).toBeLessThan(7 * sizeOfValue(large, requestFunctions));
	}
});

/** A sample of each message type, including boundary values. */
const messages: readonly ChatPeerMessage[] = [
	{type: 'heartbeat', view: 4, deliveredSlot: 17, isLeading: true, isSuspecting: false, skippedSlot: 18},
	{type: 'heartbeat', view: -1, deliveredSlot: 0, isLeading: false, isSuspecting: true, skippedSlot: 0},
	{type: 'prepare', view: 2 ** 52, fromSlot: 1},
	{
		type: 'promise',
		view: 4,
		fromSlot: 3,
		untilSlot: null,
		accepted: [],
		unknownThrough: 0,
	},
	{
		type: 'promise',
		view: 4,
		fromSlot: 3,
		untilSlot: 9,
		accepted: [
			{view: 0, slot: 3, value},
			{view: 2, slot: 5, value: noOp},
		],
		unknownThrough: 2,
	},
	{type: 'accept', view: 4, slot: 18, value},
	{type: 'accept', view: 4, slot: 19, value: ending},
	{type: 'accept', view: 4, slot: 20, value: {...ending, requests: [createVersionRequest()]}},
	{type: 'accepted', view: 4, slot: Number.MAX_SAFE_INTEGER - 1},
	{type: 'request', requests: [request]},
	{type: 'request', requests: []},
	{type: 'logRequest', fromSlot: 12},
	{type: 'logEntries', fromSlot: 12, values: [value, noOp], deliveredSlot: 20},
	{type: 'logEntries', fromSlot: 12, values: [], deliveredSlot: 20},
	{type: 'compacted', compactedThrough: 1},
	{type: 'logBytesRequest', fromByte: 0},
	{type: 'logBytes', fromByte: 7, data: '{"position":8\u00c3', hash: null, logBytes: 1000, restoredAt: 0},
	{type: 'logBytes', fromByte: 0, data: '', hash: 'ab'.repeat(32), logBytes: 0, restoredAt: 12},
	{type: 'logHash', slot: 9, hash: 'ab'.repeat(32)},
	{type: 'acceptedRequest', round: 3},
	{type: 'acceptedSlot', round: 3, epoch: 2, slot: 0},
	{type: 'ping', number: 0},
	{type: 'pong', number: 5},
	{type: 'receipt', bytes: 4096},
];

/** Round-trips data through JSON, as the wire does. */
const viaJson = (data: unknown) => JSON.parse(JSON.stringify(data)) as unknown;

describe('encodePacket and decodePacket', () => {
	test.each(messages)('preserve $type', message => {
		expect(decodePacket(viaJson(encodePacket([message])))).toEqual([message]);
	});

	test('preserve the metadata of redacted slots', () => {
		const slot = {slot: 3, texts: [[15, 17]], hash: 'ab'.repeat(32), redactedHash: 'cd'.repeat(32)} as const;
		const part = {
			type: 'logBytes',
			fromByte: 7,
			data: '"text":"  "',
			hash: null,
			logBytes: 99,
			restoredAt: 0,
		} as const;
		const packet = encodePacket([{...part, redacted: [slot]}]) as unknown[][];
		expect(decodePacket(viaJson(packet))).toEqual([{...part, redacted: [slot]}]);
		for (const wrong of [[], [{...slot, texts: [[15]]}], [{...slot, hash: 'ab'}], [{...slot, slot: -1}], 1])
			expect(decodePacket([packet[0]!.with(-1, wrong)])).toBeUndefined();
	});

	test('preserve several messages in order, and an empty packet', () => {
		expect(decodePacket(viaJson(encodePacket(messages)))).toEqual(messages);
		expect(decodePacket([])).toEqual([]);
	});

	test('encode a value once for all peers and the journal, and cache the text that was received', () => {
		const fresh: ChatValue = {...value};
		const [row] = encodePacket([{type: 'accept', view: 1, slot: 2, value: fresh}]) as [unknown[]];
		expect(row[3]).toBe(encodeValue(fresh));
		const [decoded] = decodePacket(viaJson([row])) as [ChatPeerMessage & {type: 'accept'}];
		expect(encodeValue(decoded.value)).toBe(text);
	});
});

test('the encoding of a value with control characters is not cached, because it is six times as long', () => {
	const encode = jest.fn((command: unknown) => command);
	const codec = createValueCodec({encode, decode: command => command});
	const requests = ['\u0001'];
	const value = {at: 5, requests};
	codec.encode(value);
	codec.encode(value);
	expect(encode).toHaveBeenCalledTimes(2);
});

describe('decodePacket', () => {
	const valid: ReadonlyArray<readonly unknown[]> = viaJson(encodePacket(messages)) as unknown[][];
	const invalidValues: readonly unknown[] = [
		undefined,
		null,
		-2,
		-0.5,
		1.5,
		Number.NaN,
		Number.POSITIVE_INFINITY,
		Number.MAX_SAFE_INTEGER,
		2 ** 53,
		1e308,
		'1',
		'',
		'__proto__',
		'{}',
		'[]',
		'{"at":1}',
		'{"at":1,"requests":[1]}',
		'{"at":"1","requests":[]}',
		'{"at":-1,"requests":[]}',
		` ${text}`,
		`${text}\n`,
		text.replace(',', ',\n'),
		'{"requests":[],"at":1}',
		'{"at":1,"requests":[["c",1,1,"n"]]}',
		'{"at":1,"requests":[["c",1,1,"n","t","more"]]}',
		'{"at":1,"requests":[["c","1",1,"n","t"]]}',
		'{"at":1,"requests":[["c",1,1,["n"],"t"]]}',
		'{"at":1,"requests":[{"client":"c","session":1,"sequence":1,"nick":"n","text":"t"}]}',
		'{"at":1,"requests":[["c",1,1,"n","\ud800"]]}',
		`{"at":1,"requests":${'['.repeat(100_000)}`,
		[],
		[[]],
		[1],
		{},
		{length: 3, 0: 1, 1: 2, 2: text},
		JSON.parse('{"__proto__": [1, 2]}'),
		() => 1,
		Symbol('s'),
		10n,
	];

	test('refuses rows with an invalid, missing or additional field', () => {
		let refused = 0;
		for (const row of valid) {
			for (let index = 0; index < row.length; index++) {
				for (const invalid of invalidValues) {
					if (isValidField(row, index, invalid)) continue;
					expect({row, index, invalid, decoded: decodePacket([row.with(index, invalid)])}).toMatchObject({
						decoded: undefined,
					});
					refused++;
				}
			}
			expect(decodePacket([row.slice(0, -1)])).toBeUndefined();
			expect(decodePacket([[...row, 1]])).toBeUndefined();
			expect(decodePacket([[...row, undefined]])).toBeUndefined();
		}
		expect(refused).toBeGreaterThan(1000);
	});

	test('refuses packets and rows that are not lists', () => {
		for (const invalid of invalidValues) {
			if (!Array.isArray(invalid) || invalid.length > 0) expect(decodePacket(invalid)).toBeUndefined();
			expect(decodePacket([invalid])).toBeUndefined();
			expect(decodePacket([...valid, invalid])).toBeUndefined();
		}
		expect(decodePacket([messages[0]])).toBeUndefined();
		expect(decodePacket([['constructor', 1, 2]])).toBeUndefined();
	});

	test('refuses views beyond 2^52, slot 0, and requests with a timestamp', () => {
		expect(decodePacket([['prepare', 2 ** 52 + 1, 1]])).toBeUndefined();
		expect(decodePacket([['accepted', 1, 0]])).toBeUndefined();
		expect(decodePacket([['accept', 1, 0, 0, text]])).toBeUndefined();
		expect(decodePacket([['accept', -1, 1, 0, text]])).toBeUndefined();
		expect(decodePacket([['prepare', -0, 1]])).toBeUndefined();
		expect(decodePacket([['request', '{"at":1,"requests":[]}']])).toBeUndefined();
	});

	test('refuses lists that are too long', () => {
		expect(decodePacket(new Array(100_001).fill(['logRequest', 1]))).toBeUndefined();
		expect(decodePacket([['logEntries', 1, new Array(100_001).fill(encodeValue(noOp)), 1]])).toBeUndefined();
	});

	test('refuses deeply nested lists', () => {
		let deep: unknown = [];
		for (let depth = 0; depth < 100_000; depth++) deep = [deep];
		expect(decodePacket(deep)).toBeUndefined();
		expect(decodePacket([['promise', 1, 1, null, deep, 0, 0, 0]])).toBeUndefined();
		expect(decodePacket([['logEntries', 1, deep, 0]])).toBeUndefined();
	});

	test('never throws, and accepts only messages that can be encoded again', () => {
		const almost = fc
			.constantFrom(...valid)
			.chain(row => fc.tuple(fc.constant(row), fc.nat(row.length), anything()))
			.map(([row, index, invalid]) => [[...row.slice(0, index), invalid, ...row.slice(index + 1)]]);
		fc.assert(
			fc.property(fc.oneof(anything(), fc.jsonValue(), almost), packet => {
				const decoded = decodePacket(packet);
				if (decoded !== undefined) expect(decodePacket(viaJson(encodePacket(decoded)))).toEqual(decoded);
			}),
			// Always try -0, which must be refused because it would be encoded as 0.
			{numRuns: 3000, examples: [[[['logBytesRequest', -0]]]]},
		);
	});

	/** Whether a supposedly invalid value happens to be valid for this field. */
	function isValidField(row: readonly unknown[], index: number, invalid: unknown): boolean {
		const [type] = row;
		if (type === 'promise' && index === 3 && invalid === null) return true;
		// Any string is valid data here, because the receiver verifies the bytes later.
		if (type === 'logBytes' && index === 2) return typeof invalid === 'string';
		if (type === 'logBytes' && index === 3) return invalid === null;
		return (type === 'promise' || type === 'logEntries') &&
			Array.isArray(row[index]) &&
			Array.isArray(invalid)
			? invalid.length === 0
			: false;
	}
});

test('decodePacket returns objects that do not alias its input', () => {
	const packet = viaJson(encodePacket(messages)) as unknown[][];
	const decoded = decodePacket(packet)!;
	for (const row of packet) row.fill('overwritten');
	expect(decoded).toEqual(messages);
});

describe('splitIntoPackets', () => {
	const big = (slot: number): ChatPeerMessage => ({
		type: 'accept',
		view: 1,
		slot,
		value: {at: 1, requests: [{...request, text: '王'.repeat(400_000)}]},
	});

	test('keeps small messages together, in order', () => {
		expect(splitIntoPackets(messages)).toEqual([messages]);
		expect(splitIntoPackets([])).toEqual([[]]);
	});

	test('starts a new packet after a million characters of values', () => {
		const sent = Array.from({length: 8}, (_, index) => big(index + 1));
		const packets = splitIntoPackets(sent);
		expect(packets.map(packet => packet.length)).toEqual([3, 3, 2]);
		expect(packets.flat()).toEqual(sent);
	});
});

function anything() {
	return fc.anything({withNullPrototype: true, withSparseArray: true, withBigInt: true, withDate: true});
}
