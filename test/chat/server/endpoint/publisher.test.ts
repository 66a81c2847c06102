import {expect, test} from '@jest/globals';
import {Rooms} from '../../../../source/chat/model/state/rooms.ts';
import type {ClientConnection} from '../../../../source/chat/server/endpoint/client-connection.ts';
import {defaultEndpointLimits} from '../../../../source/chat/server/endpoint/limits.ts';
import {Publisher} from '../../../../source/chat/server/endpoint/publisher.ts';
import {statusOf} from '../../client/fake-replica.ts';

test('pauses after a long room list has gone to many clients, and then sends only the latest changes', () => {
	const sent: string[] = [];
	const list = Array.from({length: 500}, (_, index) => {
		return {name: `#r${index}`, topic: 'x'.repeat(400), topicBy: 'eve', topicAt: 1};
	});
	const rooms = new Rooms(list);
	const clients = Array.from({length: 1000}, (_, id) => ({
		role: 'client',
		socket: {id},
	}));
	const publisher = new Publisher({
		limits: defaultEndpointLimits,
		network: {publish: (_rooms, _event, list) => sent.push(JSON.stringify(list)), isOccupied: () => true},
		connections: new Set(clients as unknown as ClientConnection[]),
		chat: () => ({rooms, redacted: new Map()}),
		status: () => statusOf(0),
	});
	const message = {position: 1, slot: 1, client: 'c', sequence: 1, author: '', nick: 'eve', at: 1};
	for (let second = 0; second < 20; second++) {
		rooms.apply({...message, text: `topic ${second}`, target: {room: '#r0', isTopic: true}});
		publisher.sendChanges(second * 1000);
	}

	expect(sent).toHaveLength(1);
	publisher.sendChanges(100_000);
	expect(sent.slice(1)).toEqual([expect.stringContaining('"topic 19"')]);
	publisher.sendChanges(200_000);
	rooms.apply({...message, text: 'now', target: {room: '#r0', isTopic: true}});
	publisher.sendChanges(200_000);
	expect(sent.at(-1)).toContain('"now"');
});
