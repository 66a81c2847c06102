import {EventEmitter} from 'node:events';
import type {Socket} from 'node:net';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {ConnectionQuota} from '../../source/common/connection-quota.ts';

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

	test('closed and freed connections do not count', () => {
		for (let count = 0; count < 20; count++) quota.free(connect('10.0.0.1'));
		for (let count = 0; count < 20; count++) connect('10.0.0.1').emit('close');
		expect(closed).toEqual([]);
	});
});
