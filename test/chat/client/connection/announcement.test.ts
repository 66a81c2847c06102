import {describe, expect, test} from '@jest/globals';
import {announcePresence, announceReadMarks} from '../../../../source/chat/client/connection/announcement.ts';
import type {ReplicaConnection} from '../../../../source/chat/client/connection/connection.ts';
import type {Presence} from '../../../../source/chat/model/protocol/events.ts';

const alice: Presence = {nick: 'alice', rooms: ['#main'], away: null};
const bob: Presence = {...alice, nick: 'bob'};

/** Creates a fake connection that records the events sent on it. */
function createConnection() {
	const sent: unknown[] = [];
	const emit = (name: string, people: unknown) => sent.push([name, people]) > 0;
	return {sent, connection: {emit} as unknown as ReplicaConnection};
}

test('presence is resent on every new connection, and otherwise at most once per second', () => {
	const presence = announcePresence();
	const [first, second] = [createConnection(), createConnection()];
	presence.onConnected(first.connection, 0);
	expect(first.sent).toEqual([]);
	presence.set([alice]);
	presence.sendIfDue(first.connection, 100);
	presence.set([alice, bob]);
	presence.sendIfDue(first.connection, 1099);
	expect(first.sent).toEqual([['presence', [alice]]]);
	presence.sendIfDue(first.connection, 1100);
	presence.set([{...alice}, bob]);
	presence.sendIfDue(first.connection, 5000);
	expect(first.sent).toEqual([
		['presence', [alice]],
		['presence', [alice, bob]],
	]);
	presence.onConnected(second.connection, 5001);
	expect(second.sent).toEqual([['presence', [alice, bob]]]);
});

test('an invalid nick or room does not suppress the valid entries', () => {
	const presence = announcePresence();
	const {connection, sent} = createConnection();
	presence.set([{...alice, nick: 'system'}, {...alice, rooms: ['main']}, bob]);
	presence.onConnected(connection, 0);
	expect(sent).toEqual([['presence', [{...alice, rooms: []}, bob]]]);
});

describe('a presence list that exceeds one packet', () => {
	const rooms = Array.from(
		{length: 50},
		(_, index) => `#${String.fromCodePoint(0x20000 + index).repeat(31)}`,
	);
	function announce(guests: number, away: string): readonly Presence[] {
		const presence = announcePresence();
		const {connection, sent} = createConnection();
		presence.set([...Array.from({length: guests}, (_, index) => ({nick: `g${index}`, rooms, away})), alice]);
		presence.onConnected(connection, 0);
		const bytes = Buffer.byteLength(`42${JSON.stringify(sent[0])}`);
		expect(bytes).toBeLessThanOrEqual(256 * 1024);
		expect(bytes).toBeGreaterThan(248 * 1024);
		return (sent[0] as [string, Presence[]])[1];
	}

	test('loses the rooms of its largest entries first', () => {
		const people = announce(60, '日本');
		expect(people).toHaveLength(61);
		expect(people).toContainEqual(alice);
	});

	test('loses its largest entries once no rooms are left', () => {
		expect(announce(250, '\u0005'.repeat(200))).toContainEqual({...alice, rooms: []});
	});
});

test('read marks can be flushed on exit, regardless of the rate limit', () => {
	const readMarks = announceReadMarks();
	const {connection, sent} = createConnection();
	readMarks.set([['#main', 1]]);
	readMarks.onConnected(connection, 0);
	readMarks.set([['#main', 2]]);
	readMarks.sendIfDue(connection, Number.POSITIVE_INFINITY);
	expect(sent.at(-1)).toEqual(['readMarks', [['#main', 2]]]);
});
