import {beforeEach, describe, expect, test} from '@jest/globals';
import type {ChatPeerMessage} from '../../../source/chat/model/protocol/messages.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {NetworkFaults} from '../../../source/replication/peers/network-faults.ts';
import type {Transport} from '../../../source/replication/peers/transport.ts';

const logRequest = (fromSlot: number): ChatPeerMessage => ({type: 'logRequest', fromSlot});
const vote = (slot: number): ChatPeerMessage => ({type: 'accepted', view: 0, slot});

let randomNumbers: number[];
let received: Array<[ReplicaId, readonly ChatPeerMessage[]]>;
let sent: Array<[ReplicaId | 'all', readonly ChatPeerMessage[]]>;
let disconnected: ReplicaId[];
let faults: NetworkFaults<ChatPeerMessage>;
let transport: Transport<ChatPeerMessage>;

beforeEach(() => {
	randomNumbers = [];
	received = [];
	sent = [];
	disconnected = [];
	faults = new NetworkFaults({
		random: () => {
			if (randomNumbers.length === 0) throw new Error('unexpected random number');
			return randomNumbers.shift()!;
		},
		receive: (from, messages) => received.push([from, messages]),
		disconnected: peer => disconnected.push(peer),
	});
	transport = faults.wrap({
		broadcast: messages => sent.push(['all', messages]),
		send: (to, messages) => sent.push([to, messages]),
	});
});

test('NetworkFaults forwards everything when there are no faults, and uses no random numbers', () => {
	faults.receive(1, [logRequest(1), vote(2)]);
	transport.broadcast([logRequest(3)]);
	transport.send(2, [logRequest(4)]);
	faults.disconnected(1);
	expect(received).toEqual([[1, [logRequest(1), vote(2)]]]);
	expect(sent).toEqual([
		['all', [logRequest(3)]],
		[2, [logRequest(4)]],
	]);
	expect(disconnected).toEqual([1]);
	expect(faults.dropped).toBe(0);
});

describe('NetworkFaults: loss', () => {
	test('drops each message independently, even within a packet', () => {
		faults.setLoss(0.25);
		randomNumbers = [0.25, 0.2499, 0.9, 0];
		faults.receive(1, [logRequest(1), logRequest(2), vote(3), vote(4)]);
		expect(received).toEqual([[1, [logRequest(1), vote(3)]]]);
		expect(faults.dropped).toBe(2);
	});

	test('drops all received messages at 1 and none after heal, and never drops sent ones', () => {
		faults.setLoss(1);
		randomNumbers = [0.999_999];
		faults.receive(1, [logRequest(1)]);
		transport.broadcast([logRequest(2)]);
		expect(received).toEqual([]);
		expect(sent).toEqual([['all', [logRequest(2)]]]);
		faults.heal();
		expect(faults.loss).toBe(0);
		faults.receive(1, [logRequest(3)]);
		expect(received).toEqual([[1, [logRequest(3)]]]);
	});

	test('refuses a probability outside 0 to 1', () => {
		for (const wrong of [-0.1, 1.1, Number.NaN, Number.POSITIVE_INFINITY])
			expect(() => faults.setLoss(wrong)).toThrow(RangeError);
		expect(faults.loss).toBe(0);
	});
});

describe('NetworkFaults: isolation', () => {
	test('drops and counts messages in both directions until heal', () => {
		faults.isolate();
		expect(faults.isIsolated).toBe(true);
		faults.receive(1, [logRequest(1), vote(1)]);
		transport.broadcast([logRequest(2)]);
		transport.send(2, [vote(3)]);
		expect([received, sent]).toEqual([[], []]);
		expect(faults.dropped).toBe(4);
		faults.heal();
		expect(faults.isIsolated).toBe(false);
		faults.receive(1, [logRequest(5)]);
		transport.broadcast([logRequest(6)]);
		expect(received).toEqual([[1, [logRequest(5)]]]);
		expect(sent).toEqual([['all', [logRequest(6)]]]);
		expect(faults.dropped).toBe(4);
	});

	test('reports disconnected peers on heal, unless they have sent something since', () => {
		faults.isolate();
		faults.disconnected(1);
		faults.disconnected(2);
		faults.receive(2, [logRequest(1)]);
		expect(disconnected).toEqual([]);
		faults.heal();
		expect(disconnected).toEqual([1]);
		faults.isolate();
		faults.heal();
		expect(disconnected).toEqual([1]);
	});
});
