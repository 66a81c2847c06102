import {EventEmitter} from 'node:events';
import type {Socket} from 'node:net';
import {beforeEach, describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {ConnectionQuota} from '../../../source/common/sockets/connection-quota.ts';

let closed: string[];
let quota: ConnectionQuota;
let port = 0;

beforeEach(() => {
	closed = [];
	quota = new ConnectionQuota(8);
});

const connect = (remoteAddress: string): Socket => {
	const socket = Object.assign(new EventEmitter(), {
		...{remoteAddress, remotePort: ++port},
		destroy() {
			closed.push(remoteAddress);
			socket.emit('close');
		},
	}) as unknown as Socket;
	quota.add(socket);
	return socket;
};

describe('ConnectionQuota', () => {
	test('a customer with thousands of IPv6 subnets gets a single share', () => {
		connect('2001:db8:2::1');
		for (let subnet = 1; subnet <= 100; subnet++) connect(`2001:db8:1:${subnet.toString(16)}::1`);
		connect('2001:db8:3::1');
		expect(closed).toHaveLength(94);
		expect(closed.every(address => address.startsWith('2001:db8:1:'))).toBe(true);
	});

	test('within a network, evicts from the heaviest subnet', () => {
		connect('2001:db8:1:101::1');
		connect('2001:db8:1:201::1');
		for (let count = 0; count < 7; count++) connect('2001:db8:1:202::1');
		expect(closed).toEqual(['2001:db8:1:202::1']);
	});

	test('a user has a separate share, and a heavy connection is evicted first', () => {
		const person = connect('10.0.0.1');
		quota.assign(person, ['ada'], () => closed.push('ada'));
		const others = Array.from({length: 7}, () => connect('10.0.0.1'));
		connect('10.0.0.1');
		expect(closed).toEqual(['10.0.0.1']);
		quota.resize(others[6]!, 3);
		expect(closed).toHaveLength(2);
		expect(others[6]!.listenerCount('close')).toBe(0);
		quota.resize(person, 8);
		expect(closed.at(-1)).toBe('ada');
	});

	test('evicts only while over the limit, and then the heaviest connection of the heaviest user', () => {
		const step = fc.record({
			action: fc.constantFrom('use', 'use', 'use', 'free', 'close'),
			id: fc.nat(5),
			user: fc.constantFrom('ada', 'bob', 'eve'),
			weight: fc.integer({min: 1, max: 5}),
		});
		fc.assert(
			fc.property(fc.array(step, {minLength: 20}), steps => {
				quota = new ConnectionQuota(8);
				const model = new Map<number, {socket: Socket; user: string; weight: number}>();
				const weightOf = (user?: string) =>
					[...model.values()].reduce((sum, each) => sum + (!user || each.user === user ? each.weight : 0), 0);
				const evict = (id: number) => {
					const {user, weight} = model.get(id)!;
					expect(weightOf()).toBeGreaterThan(8);
					for (const other of model.values()) {
						expect(weightOf(other.user)).toBeLessThanOrEqual(weightOf(user));
						if (other.user === user) expect(other.weight).toBeLessThanOrEqual(weight);
					}

					model.delete(id);
				};
				for (const {action, id, user, weight} of steps) {
					// A connection has no user until it is assigned, so the model admits it only if it fits.
					if (!model.has(id) && weightOf() === 8) continue;
					const socket = model.get(id)?.socket ?? connect('10.0.0.1');
					model.delete(id);
					if (action === 'free') quota.free(socket);
					else if (action === 'close') socket.emit('close');
					else {
						model.set(id, {socket, user, weight});
						quota.assign(socket, [user], () => evict(id));
						quota.resize(socket, weight);
					}

					expect(weightOf()).toBeLessThanOrEqual(8);
				}

				expect(closed).toEqual([]);
			}),
			{numRuns: 30},
		);
	});
});
