import {describe, expect, test} from '@jest/globals';
import {type SessionEntry, SessionTable} from '../../../../source/chat/model/state/session-table.ts';

const sessionOf = (person: string, rest: Partial<SessionEntry> = {}): SessionEntry => ({
	writer: {kind: 'person', person, device: person, nameKey: person, standing: 'open'},
	nick: person,
	isRegular: true,
	session: 1,
	nonce: '',
	sequence: 0,
	position: 0,
	slot: 0,
	denial: null,
	...rest,
});

/** Returns a table in which the clients were used in this order. A client's letter names its owner. */
function tableOf(limit: number, clients: string): SessionTable {
	const table = new SessionTable(limit);
	for (const client of clients.split(' ')) table.use(client, sessionOf(client[0]!));
	return table;
}

describe('SessionTable', () => {
	test.each([
		['a1 a2 a3', 'a1 a2 a3'],
		['a1 a2 a3 a1', 'a2 a3 a1'],
		['a1 a2 a3 a2', 'a1 a3 a2'],
		['a1 a2 a3 a3', 'a1 a2 a3'],
		['a1 a2 b1 a3 b2', 'a1 b1 a2 b2 a3'],
		['a1 b1 a1', 'a1 b1'],
	])('evicts the least recently used session of the largest group: after %s, %s', (uses, order) => {
		const table = tableOf(0, uses);
		const restored = new SessionTable(0, table.state());
		expect(table.evict().join(' ')).toBe(order);
		expect(restored.evict().join(' ')).toBe(order);
	});

	test('evicts only as many sessions as exceed its limit, and keeps the latest state of the rest', () => {
		const table = tableOf(2, 'a1 a2 a3');
		table.use('a3', sessionOf('a', {sequence: 7}));
		expect(table.evict()).toEqual(['a1']);
		expect(['a1', 'a2', 'a3'].map(client => table.get(client)?.sequence)).toEqual([undefined, 0, 7]);
	});

	test('puts all strangers into one group, until they become regulars', () => {
		const table = tableOf(3, 'a1');
		for (const person of ['x', 'y', 'z']) table.use(`${person}1`, sessionOf(person), false);
		table.use('x1', table.get('x1')!, true);
		expect(table.evict()).toEqual(['y1']);
		expect(table.state().map(({client}) => client)).toEqual(['a1', 'x1', 'z1']);
	});

	test("keeps a person's sessions in one group after one of them is forgotten", () => {
		const table = tableOf(4, 'a1 a2 a3 b1 b2');
		table.forget('a1');
		table.use('a4', sessionOf('a'));
		expect(table.evict()).toEqual(['a2']);
	});

	test('lists the smallest group first', () => {
		const clients = tableOf(9, 'a1 a2 a3 b1 c1 c2').state();
		expect(clients.map(({client}) => client).join(' ')).toBe('b1 c1 c2 a1 a2 a3');
	});

	test('remembers the last slot in which a forgotten session was opened or used', () => {
		const table = new SessionTable(9, [], 2);
		table.use('opened', sessionOf('a', {session: 4}));
		table.use('used', sessionOf('a', {session: 3, slot: 6}));
		table.use('older', sessionOf('a', {session: 5}));
		const slots = ['unknown', 'opened', 'used', 'older'].map(client => {
			table.forget(client);
			return table.evictedThrough;
		});
		expect(slots).toEqual([2, 4, 6, 6]);
	});
});
