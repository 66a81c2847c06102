import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {ChangeReceiver} from '../../../../source/chat/model/protocol/changes.ts';
import type {Status} from '../../../../source/chat/model/protocol/events.ts';
import {ChangeSender} from '../../../../source/chat/server/endpoint/change-sender.ts';

/** Creates a network whose connections record what arrives, and the payload that they end with. */
function createNetwork() {
	const sockets = new Map<string, {emit: (event: string, data: unknown) => void}>();
	function connect() {
		const receiver = new ChangeReceiver();
		const seen = {events: [] as Array<readonly [string, unknown]>, payload: undefined as unknown};
		const emit = (event: string, data: unknown) => {
			seen.events.push([event, data]);
			[, seen.payload] = receiver.receive(event, JSON.parse(JSON.stringify(data)));
		};
		const socket = {id: String(sockets.size), emit};
		sockets.set(socket.id, socket);
		return {socket, seen};
	}

	function publish(ids: readonly string[], event: string, data: unknown): void {
		for (const id of ids) sockets.get(id)!.emit(event, data);
	}

	return {connect, publish};
}

const roomOf = (index: number) => ({
	name: `#r${index % 8}`,
	topic: `θέμα ${index}`,
	topicBy: 'ann',
	topicAt: 1,
});

describe('ChangeSender', () => {
	test('brings each connection up to date, whenever it has joined and whatever it has missed', () => {
		const step = fc.record({
			rooms: fc.array(fc.nat(12).map(roomOf)),
			joiners: fc.nat(3),
			isGreeted: fc.boolean(),
			skipped: fc.array(fc.nat(20), {maxLength: 30, size: 'max'}),
		});
		fc.assert(
			fc.property(fc.array(step, {maxLength: 20, size: 'max'}), steps => {
				const network = createNetwork();
				const sender = new ChangeSender('rooms', network);
				const connections: Array<ReturnType<typeof network.connect>> = [];
				for (const {isGreeted, joiners, rooms, skipped} of steps) {
					for (const joiner of Array.from({length: joiners}, network.connect)) {
						connections.push(joiner);
						if (isGreeted) sender.greet(joiner, rooms);
					}

					const receivers = connections.filter((_, index) => !skipped.includes(index));
					sender.send(receivers, rooms);
					expect(receivers.map(({seen}) => JSON.stringify(seen.payload))).toEqual(
						receivers.map(() => JSON.stringify(rooms)),
					);
					expect(sender.send(receivers, rooms)).toBe(0);
				}
			}),
		);
	});

	test('sends the whole list to the remaining connections if too many have different ones', () => {
		const network = createNetwork();
		const sender = new ChangeSender('rooms', network);
		const connections = Array.from({length: 20}, network.connect);
		for (const [index, connection] of connections.entries())
			sender.greet(connection, [roomOf(0), roomOf(index)]);
		const rooms = [roomOf(0), roomOf(99)];
		sender.send(connections, rooms);
		expect(connections.filter(({seen}) => seen.events[1]![0] === 'rooms')).toHaveLength(4);
		for (const {seen} of connections) expect(seen.payload).toEqual(rooms);
	});

	test('sends a monitor the changed fields, and the parts of their lists', () => {
		const network = createNetwork();
		const sender = new ChangeSender('status', network);
		const monitors = [network.connect()];
		const holes = Array.from({length: 50}, (_, index) => index + 1);
		sender.send(monitors, {id: 1, holes} as unknown as Status);
		sender.send(monitors, {id: 1, holes: holes.slice(1)} as unknown as Status);
		expect(monitors.map(({seen}) => seen.events[1])).toEqual([
			['statusChanges', {holes: {parts: [[1, 50]]}}],
		]);
	});
});
