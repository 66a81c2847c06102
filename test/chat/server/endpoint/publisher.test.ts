import {expect, test} from '@jest/globals';
import {listChangesVersion} from '../../../../source/chat/model/protocol/changes.ts';
import {type Room, Rooms} from '../../../../source/chat/model/state/rooms.ts';
import type {ClientConnection} from '../../../../source/chat/server/endpoint/client-connection.ts';
import {defaultEndpointLimits} from '../../../../source/chat/server/endpoint/limits.ts';
import {Publisher} from '../../../../source/chat/server/endpoint/publisher.ts';
import {statusOf} from '../../client/fake-replica.ts';

test('throttles a long room list for many clients that get it whole, but eventually sends the latest one', () => {
	const sent: Array<readonly Room[]> = [];
	const list = Array.from({length: 500}, (_, index) => {
		return {name: `#r${index}`, topic: 'x'.repeat(400), topicBy: 'eve', topicAt: 1};
	});
	const rooms = new Rooms(list);
	const clients = Array.from({length: 1000}, (_, id) => ({
		role: 'client',
		version: listChangesVersion - 1,
		socket: {id},
	}));
	const publisher = new Publisher({
		limits: defaultEndpointLimits,
		network: {publish: (_rooms, _event, list) => sent.push(list as readonly Room[]), isOccupied: () => true},
		connections: new Set(clients as unknown as ClientConnection[]),
		chat: () => ({rooms, redacted: new Map()}),
		status: () => statusOf(0),
	});
	const message = {position: 1, slot: 1, client: 'c', sequence: 1, author: '', nick: 'eve', at: 1};
	for (let second = 0; second < 60; second++) {
		rooms.apply({...message, text: `topic ${second}`, target: {room: '#r0', isTopic: true}});
		publisher.sendChanges(second * 1000);
	}

	expect(sent.length).toBeLessThan(5);
	publisher.sendChanges(100_000);
	expect(sent.at(-1)!.at(-1)!.topic).toBe('topic 59');
	publisher.sendChanges(200_000);
	rooms.apply({...message, text: 'now', target: {room: '#r0', isTopic: true}});
	publisher.sendChanges(200_000);
	expect(sent.at(-1)!.at(-1)!.topic).toBe('now');
});
