import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {MessageBatching} from '../../../source/replication/peers/message-batching.ts';

type Message = {readonly type: string; readonly slot?: number; readonly value?: object};
const vote = (slot: number) => [{type: 'accepted', slot}];
const proposalOf = (requests: number) => [{type: 'accept', value: {requests: Array(requests)}}];
const accept = proposalOf(1);

/**
 * Creates the message batcher for a replica that has just voted for slot 1. `take` returns the packets sent
 * since its last call, with each vote shown as its slot number.
 */
function busyReplica(isEnabled = true) {
	const packets: string[] = [];
	const send = (to: number | 'all', messages: readonly Message[]) =>
		void packets.push(`${to}: ${messages.map(({type, slot}) => slot ?? type).join(' ')}`);
	const batching = new MessageBatching<Message>({send, broadcast: messages => send('all', messages)}, () =>
		isEnabled ? [1, 2] : undefined,
	);
	const take = () => packets.splice(0);
	const tick = (count: number) => {
		for (let left = count; left > 0; left--) batching.tick();
	};
	batching.broadcast(vote(1));
	expect(take()).toEqual(['all: 1']);
	return {batching, take, tick};
}

describe('MessageBatching', () => {
	test('a follower sends its vote to the leader at once, and to all before its heartbeat', () => {
		const {batching, take} = busyReplica();
		batching.onMessages(0, accept);
		batching.onMessages(2, [...vote(1), {type: 'heartbeat'}]);
		batching.broadcast(vote(2));
		batching.broadcast([{type: 'heartbeat'}]);
		expect(take()).toEqual(['0: 2', 'all: 2 heartbeat']);
	});

	test('a leader delays more proposals than a function can take as arguments', () => {
		const {batching, take, tick} = busyReplica();
		batching.onMessages(2, vote(1));
		batching.broadcast(Array(150_000).fill(accept[0]));
		tick(1);
		expect(take().map(packet => packet.match(/accept/g)?.length)).toEqual([150_000, 150_000]);
	});

	test('a leader sends the votes of two ticks with a proposal', () => {
		const {batching, take, tick} = busyReplica();
		for (const slot of [2, 3]) {
			batching.broadcast(vote(slot));
			tick(1);
			batching.broadcast(accept);
		}

		expect(take()).toEqual(['all: accept', 'all: 2 3 accept']);
	});

	test('a leader proposes at once to the follower that has voted first, and to the other one at the next tick', () => {
		const {batching, take, tick} = busyReplica();
		batching.onMessages(2, vote(1));
		batching.onMessages(1, vote(1));
		for (const slot of [2, 3]) {
			batching.broadcast(accept);
			batching.broadcast(vote(slot));
		}

		expect(take()).toEqual(['2: accept', '2: accept']);
		tick(1);
		expect(take()).toEqual(['2: 2 3', '1: accept accept 2 3']);
	});

	test('the other follower takes over if the first does not vote within a tick', () => {
		const {batching, take, tick} = busyReplica();
		batching.onMessages(2, vote(1));
		batching.broadcast(accept);
		batching.broadcast(vote(2));
		tick(1);
		batching.onMessages(1, vote(2));
		batching.onMessages(2, vote(2));
		batching.broadcast(accept);
		expect(take()).toEqual(['2: accept', '2: 2', '1: accept 2', '1: accept']);
	});

	test('a leader proposes to all while a follower waits, and after a pause', () => {
		const {batching, take, tick} = busyReplica();
		batching.onMessages(2, vote(1));
		tick(2);
		batching.broadcast(accept);
		batching.broadcast(vote(2));
		batching.broadcast(accept);
		batching.onMessages(1, [{type: 'request'}]);
		batching.broadcast(accept);
		expect(take()).toEqual(['all: accept', 'all: 2', '2: accept', '1: accept', 'all: accept']);
	});

	test('delays neither a large proposal nor its vote', () => {
		const {batching, take} = busyReplica();
		batching.onMessages(2, vote(1));
		for (const messages of [accept, proposalOf(64), vote(2), accept]) batching.broadcast(messages);
		expect(take()).toEqual(['2: accept', '2: accept', '1: accept accept', 'all: 2', '2: accept']);
	});

	test('delays nothing for a follower that has recently forwarded a request', () => {
		const {batching, take, tick} = busyReplica();
		batching.broadcast(vote(2));
		batching.onMessages(1, [{type: 'request'}]);
		batching.broadcast(vote(3));
		batching.onMessages(2, [{type: 'request'}]);
		batching.broadcast(vote(4));
		expect(take()).toEqual(['all: 2', '1: 3', 'all: 3', 'all: 4']);
		tick(51);
		for (const slot of [5, 6]) batching.broadcast(vote(slot));
		expect(take()).toEqual(['all: 5']);
	});

	test('sends the vote that ends an epoch in a packet before the next `prepare`', () => {
		const {batching, take} = busyReplica();
		batching.broadcast(vote(2));
		batching.broadcast([{type: 'prepare'}]);
		expect(take()).toEqual(['all: 2', 'all: prepare']);
	});

	test("delays nothing if followers need each other's votes", () => {
		const {batching, take} = busyReplica(false);
		batching.onMessages(2, vote(1));
		batching.broadcast(accept);
		batching.broadcast(vote(2));
		expect(take()).toEqual(['all: accept', 'all: 2']);
	});

	test('every peer receives each proposal once and in order within a tick, and each vote within two', () => {
		const kinds = fc.constantFrom('accepted', 'accept', 'heartbeat', 'tick', 'peer asks', 'peer votes');
		const steps = fc.array(fc.tuple(kinds, fc.constantFrom(1, 2)), {size: 'medium'});
		fc.assert(
			fc.property(steps, all => {
				const received = new Map([1, 2].map(peer => [peer, [] as Message[]]));
				const send = (to: number, messages: readonly Message[]) => void received.get(to)!.push(...messages);
				const batching = new MessageBatching<Message>(
					{send, broadcast: messages => received.forEach((_, to) => void send(to, messages))},
					() => [1, 2],
				);
				const sent: Message[] = [];
				for (const [slot, [type, peer]] of all.entries()) {
					if (type === 'tick') batching.tick();
					else if (type === 'peer asks') batching.onMessages(peer, [{type: 'request'}]);
					else if (type === 'peer votes') batching.onMessages(peer, vote(slot));
					else {
						sent.push({...accept[0], type, slot});
						batching.broadcast(sent.slice(-1));
					}
				}

				const only = (kind: string, messages: Iterable<Message>) =>
					[...messages].filter(({type}) => type === kind);
				batching.tick();
				for (const own of received.values()) expect(only('accept', own)).toEqual(only('accept', sent));
				batching.tick();
				// Compare as sets, because a peer that is waiting for decisions receives each vote twice.
				for (const own of received.values())
					expect(new Set(only('accepted', own))).toEqual(new Set(only('accepted', sent)));
			}),
		);
	});
});
