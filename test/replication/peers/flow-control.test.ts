import {describe, expect, test} from '@jest/globals';
import type {ChatPeerMessage, LogTransfer} from '../../../source/chat/model/protocol/messages.ts';
import {requestFunctions} from '../../../source/chat/model/state/requests.ts';
import type {ChatLogEntries, ChatValue, Request} from '../../../source/chat/model/state/types.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {FlowControl} from '../../../source/replication/peers/flow-control.ts';
import type {LibraryMessage} from '../../../source/replication/wire/messages.ts';

const value = (text: string): ChatValue => ({
	at: 1,
	requests: [{type: 'message', client: 'a', session: 1, sequence: 1, nick: 'a', text}],
});
const page = (fromSlot: number, count: number, deliveredSlot: number): ChatLogEntries => ({
	type: 'logEntries',
	fromSlot,
	values: Array.from({length: count}, (_, index) => value(`${fromSlot + index} ${'x'.repeat(900)}`)),
	deliveredSlot,
});

/** Creates a `FlowControl` with a manual clock, and records the messages that it sends. */
function createFlowControl() {
	const clock = {now: 0};
	const sent: Array<readonly [to: ReplicaId | 'all', message: ChatPeerMessage]> = [];
	const flowControl = new FlowControl<Request, LibraryMessage | LogTransfer>(
		{
			broadcast: messages => void sent.push(...messages.map(message => ['all', message] as const)),
			send: (to, messages) => void sent.push(...messages.map(message => [to, message] as const)),
		},
		requestFunctions,
		() => clock.now,
	);
	return {clock, sent, flowControl};
}

describe('FlowControl', () => {
	test('forwards messages unrelated to catch-up unchanged', () => {
		const {flowControl, sent} = createFlowControl();
		const vote: ChatPeerMessage = {type: 'accepted', view: 0, slot: 1};
		flowControl.broadcast([vote, page(1, 100, 100)]);
		flowControl.send(2, [vote, vote]);
		expect(sent).toEqual([
			['all', vote],
			['all', page(1, 100, 100)],
			[2, vote],
			[2, vote],
		]);
	});

	test('truncates a page of log entries to fit the bandwidth', () => {
		const {flowControl, sent, clock} = createFlowControl();
		flowControl.send(2, [page(1, 100, 500)]);
		const [, first] = sent[0]! as [ReplicaId, ChatLogEntries];
		expect(first).toEqual({...page(1, 100, 500), values: page(1, 2, 500).values});
		// At 1 Mbit/s all entries of one message would take a second.
		let from = 3;
		for (let round = 0; round < 100; round++) {
			clock.now += 1 + (sent.at(-1)![1] as ChatLogEntries).values.length * 8.4;
			flowControl.send(2, [page(from, 120, 5000)]);
			const {values} = sent.at(-1)![1] as ChatLogEntries;
			expect(values.length * 8.4).toBeLessThan(110);
			from += values.length;
		}

		expect(from).toBeGreaterThan(500);
	});

	test('measures each peer separately, and does not retransmit entries that are in flight', () => {
		const {flowControl, sent, clock} = createFlowControl();
		const vote: ChatPeerMessage = {type: 'accepted', view: 0, slot: 1};
		flowControl.send(1, [page(1, 10, 10)]);
		flowControl.send(2, [page(1, 10, 10)]);
		clock.now = 100;
		flowControl.send(1, [page(1, 10, 10)]);
		flowControl.send(2, [vote, page(2, 9, 10)]);
		expect(sent.map(([to, {type}]) => [to, type])).toEqual([
			[1, 'logEntries'],
			[2, 'logEntries'],
			[2, 'accepted'],
		]);
	});

	describe('after the last page of a transfer', () => {
		function trailBy(values: number) {
			const {flowControl, sent, clock} = createFlowControl();
			flowControl.onMessage(1, page(1, values, values));
			/** Requests the log from each peer in turn, and returns the peers that were really asked. */
			const ask = (fromSlot: number, peers: readonly ReplicaId[]) => {
				for (const peer of peers) flowControl.send(peer, [{type: 'logRequest', fromSlot}]);
				return sent.splice(0).map(([to]) => to);
			};
			return {ask, clock};
		}

		test('asks only one peer for each further slot if the page was large', () => {
			const {ask, clock} = trailBy(10);
			expect(ask(11, [2, 1, 3])).toEqual([2]);
			clock.now = 5000;
			expect(ask(12, [3, 2, 1])).toEqual([3]);
		});

		test('asks that peer again, and then all peers, if no answer arrives', () => {
			const {ask, clock} = trailBy(10);
			ask(11, [2]);
			clock.now = 100;
			expect(ask(11, [1, 2, 3])).toEqual([2]);
			clock.now = 300;
			expect(ask(11, [1, 2, 3])).toEqual([1, 2, 3]);
		});

		test('asks all peers at once if the page was small', () => {
			expect(trailBy(1).ask(2, [1, 2, 3])).toEqual([1, 2, 3]);
		});
	});

	test('sends at least one value, however large', () => {
		const {flowControl, sent} = createFlowControl();
		flowControl.send(1, [
			{type: 'logEntries', fromSlot: 1, values: [value('x'.repeat(100_000)), value('y')], deliveredSlot: 2},
		]);
		expect((sent[0]![1] as ChatLogEntries).values).toHaveLength(1);
	});

	test('does not repeat a page of a state transfer that is in flight, but sends the next one', () => {
		const {flowControl, sent, clock} = createFlowControl();
		const bytes = flowControl.pageBytes(1, 0);
		const part: LogTransfer = {
			type: 'logBytes',
			fromByte: 0,
			data: 'x'.repeat(bytes),
			hash: null,
			logBytes: 1e6,
			restoredAt: 0,
		};
		flowControl.sendPage(1, part, {offset: 0, bytes, hasMore: true});
		expect(sent).toEqual([[1, part]]);
		clock.now = 10;
		expect([flowControl.pageBytes(1, 0), flowControl.pageBytes(2, 0)]).toEqual([0, bytes]);
		expect(flowControl.pageBytes(1, bytes)).toBeGreaterThan(0);
	});
});
