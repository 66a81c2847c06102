import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {VoteBatching} from '../../source/peers/vote-batching.ts';

type Message = {readonly type: string; readonly slot?: number};
const vote = (slot: number) => [{type: 'accepted', slot}];
const accept = [{type: 'accept'}];

/** A replica that has just voted for slot 1. `take` returns the packets since its last call; a number is a vote. */
function busyReplica(isEnabled = true) {
	const packets: string[] = [];
	const send = (to: number | 'all', messages: readonly Message[]) =>
		void packets.push(`${to}: ${messages.map(({type, slot}) => slot ?? type).join(' ')}`);
	const batching = new VoteBatching<Message>(
		{send, broadcast: messages => send('all', messages)},
		() => isEnabled,
	);
	const take = () => packets.splice(0);
	const tick = (count: number) => {
		for (let left = count; left > 0; left--) batching.tick();
	};
	batching.broadcast(vote(1));
	expect(take()).toEqual(['all: 1']);
	return {batching, take, tick};
}

describe('VoteBatching', () => {
	test('a follower sends its vote to the leader at once, and to all before its heartbeat', () => {
		const {batching, take} = busyReplica();
		batching.onMessages(0, accept);
		batching.onMessages(2, [...vote(1), {type: 'heartbeat'}]);
		batching.broadcast(vote(2));
		batching.broadcast([{type: 'heartbeat'}]);
		expect(take()).toEqual(['0: 2', 'all: 2 heartbeat']);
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

	test('delays nothing for a follower that has lately forwarded a request', () => {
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

	test('delays nothing where followers need the votes of each other', () => {
		const {batching, take} = busyReplica(false);
		batching.broadcast(vote(2));
		expect(take()).toEqual(['all: 2']);
	});

	test('has broadcast each vote once and in order, two ticks after the last one', () => {
		const steps = fc.array(fc.constantFrom('vote', 'tick', 'accept', 'heartbeat', 1, 2), {size: 'medium'});
		fc.assert(
			fc.property(steps, all => {
				const {batching, take, tick} = busyReplica();
				const slots: string[] = [];
				for (const [slot, step] of all.entries()) {
					if (step === 'vote') slots.push(`${slot}`);
					if (step === 'tick') tick(1);
					else if (typeof step === 'number') batching.onMessages(step, [{type: 'request'}]);
					else batching.broadcast(step === 'vote' ? vote(slot) : [{type: step}]);
				}

				tick(2);
				const broadcasts = take().filter(packet => packet.startsWith('all'));
				expect(broadcasts.join().match(/\d+/g) ?? []).toEqual(slots);
			}),
		);
	});
});
