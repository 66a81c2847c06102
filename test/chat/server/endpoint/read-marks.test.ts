import {setImmediate} from 'node:timers/promises';
import {expect, jest, test} from '@jest/globals';
import {newCredentials} from '../../../../source/chat/model/people/credentials.ts';
import type {DeviceReadMarks, ReadMarks} from '../../../../source/chat/model/protocol/events.ts';
import {deviceIdOf} from '../../../../source/chat/model/protocol/identity.ts';
import {maxReaders} from '../../../../source/chat/model/protocol/limits.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import type {ClientConnection} from '../../../../source/chat/server/endpoint/client-connection.ts';
import {defaultEndpointLimits} from '../../../../source/chat/server/endpoint/limits.ts';
import {ReadMarkExchange} from '../../../../source/chat/server/endpoint/read-mark-exchange.ts';
import {connectClient, startEndpoint} from './fixtures.ts';

const createExchange = (
	chat = new ReplicatedState({sessions: 1}),
	saveReadMarks = async (_marks: DeviceReadMarks) => {},
) => {
	const sent: DeviceReadMarks[] = [];
	const exchange = new ReadMarkExchange({
		limits: defaultEndpointLimits,
		chat: () => chat,
		lastPosition: () => 100,
		sendToPeers: (_event, marks) => sent.push(marks),
		saveReadMarks,
	});
	return {exchange, sent};
};

/** Parses read marks written like `#main 5 @bob 8`. */
const marksOf = (text: string): ReadMarks =>
	Array.from(text.matchAll(/(\S+) (\d+)/g), ([, room, position]) => [room!, Number(position)] as const);

test('read marks only increase, and changes are sent to the peers', async () => {
	const {exchange, sent} = createExchange();
	exchange.add([['ann', marksOf('#main 5 #ops 3')]]);
	exchange.add([['ann', marksOf('#main 4 @bob 8')]]);
	exchange.publish([], 0);
	await setImmediate();
	expect(sent).toEqual([[['ann', marksOf('@bob 8 #main 5 #ops 3')]]]);
	// The same marks arrive in a different order, and through another replica.
	const other = createExchange();
	other.exchange.add([['ann', marksOf('@bob 8 #main 4')]]);
	other.exchange.add([['ann', marksOf('#ops 3 #main 5')]]);
	for (const [from, to] of [
		[exchange, other.exchange],
		[other.exchange, exchange],
	] as const)
		to.add(from.all);
	exchange.publish([], 10_000);
	expect(sent).toHaveLength(1);
	expect(other.exchange.all).toEqual(exchange.all);
	exchange.add([['bob', marksOf('#main 1')]]);
	exchange.publish([], 10_001);
	exchange.publish([], 13_001);
	expect(sent.slice(1)).toEqual([[['bob', marksOf('#main 1')]]]);
});

test('a key loses the read marks of its person with a revocation', () => {
	const chat = new ReplicatedState({sessions: 1});
	const {exchange} = createExchange(chat);
	const reader = () => ({device: 'laptop', person: chat.members.personOf('laptop')});
	const emit = jest.fn();
	const opener = {
		device: 'laptop',
		standing: 'open',
		claimsName: true,
		nameKey: 'bob',
		invitation: null,
	} as const;
	chat.members.open(opener, 'bob', 0);
	exchange.addFromClient(reader(), marksOf('@ann 8'));
	chat.members.revoke('bob');
	exchange.addFromClient(reader(), marksOf('#main 5'));
	exchange.send({principal: reader(), socket: {emit}} as unknown as ClientConnection);
	expect(emit.mock.calls).toEqual([['readMarks', marksOf('#main 5')]]);
});

test('does not save again until the previous save has finished', async () => {
	const stored = Promise.withResolvers<void>();
	const sent: DeviceReadMarks[] = [];
	const {exchange} = createExchange(undefined, marks => {
		sent.push(marks);
		return stored.promise;
	});
	for (const position of [1, 2]) {
		exchange.add([['ann', [['#main', position]]]]);
		exchange.publish([], position * 10_000);
	}

	expect(sent).toHaveLength(1);
	stored.resolve();
	await stored.promise;
	await Promise.resolve();
	exchange.publish([], 30_000);
	expect(sent[1]).toEqual([['ann', [['#main', 2]]]]);
});

test('keeps the most recent conversations, and never evicts regulars for strangers', () => {
	const chat = new ReplicatedState({sessions: 1});
	chat.members.open(
		{device: 'ann', nameKey: 'ann', claimsName: true, standing: 'open' as const, invitation: null},
		'ann',
		0,
	);
	for (let count = 0; count < 8; count++) chat.members.countMessage('ann');
	const {exchange} = createExchange(chat);
	const marks = Array.from({length: 50}, (_, room) => [`#r${room}`, room + 1] as const);
	exchange.add([['ann', marks]]);
	exchange.add([['ann', marksOf('#new 60')]]);
	for (let position = 1; position <= 1500; position++)
		exchange.add([[`eve${position}`, [['#main', position]]]]);
	const people = new Map(exchange.all);
	expect(people.size).toBeLessThanOrEqual(maxReaders);
	expect(people.get('ann')).toEqual([['#new', 60], ...marks.slice(1).reverse()]);
	expect([people.has('eve500'), people.has('eve700'), people.has('eve1500')]).toEqual([false, true, true]);
});

test('replicas with more readers than they can keep stop exchanging marks', async () => {
	const [one, other] = [createExchange(), createExchange()];
	for (let position = 1; position <= maxReaders; position++) {
		one.exchange.add([[`ann${position}`, [['#main', position]]]]);
		other.exchange.add([[`bob${position}`, [['#main', position]]]]);
	}

	for (let round = 1; round <= 5; round++) {
		for (const {exchange} of [one, other]) exchange.publish([], round * 10_000);
		await setImmediate();
		for (const marks of one.sent.splice(0)) other.exchange.add(marks);
		for (const marks of other.sent.splice(0)) one.exchange.add(marks);
	}

	for (const {exchange, sent} of [one, other]) {
		exchange.publish([], 100_000);
		expect(sent).toEqual([]);
	}
});

test('accepts any number of updates on one connection, and sends them only to the same person', async () => {
	const sent: DeviceReadMarks[] = [];
	const fixture = await startEndpoint({
		handlers: {
			sendToPeers(event, marks) {
				if (event === 'readMarks') sent.push(marks as DeviceReadMarks);
			},
		},
	});
	fixture.log.write(600);
	const credentials = newCredentials();
	const connect = (who = credentials) => connectClient(fixture.port, who);
	const [desktop, phone, stranger] = [await connect(), await connect(), await connect(newCredentials())];
	for (const wrong of [null, [['two words', 1]], [['#main', -1]], Array(51).fill(['#main', 1])]) {
		const sender = await connect();
		sender.socket.emit('readMarks', wrong);
		expect(await sender.next('refused')).toContain('malformed');
	}

	for (let position = 1; position <= 600; position++) desktop.socket.emit('readMarks', [['#main', position]]);
	while ((await phone.next('readMarks'))[0]?.[1] !== 600);
	const late = await connect();
	expect(await late.next('readMarks')).toEqual([['#main', 600]]);
	await stranger.waitForServer();
	expect(stranger.unreadCount('readMarks')).toBe(0);
	expect(sent[0]!.map(([person]) => person)).toEqual([deviceIdOf(credentials.identity.publicKey)]);
	expect(fixture.requests).toEqual([]);
});

test('sends all read marks to a peer that connects', async () => {
	const {peerEvents} = (await startEndpoint()).endpoint;
	const marks = [['0a'.repeat(16), marksOf('#main 5')]];
	expect(peerEvents.receive(0, 'readMarks', [['ann']])).toBe(false);
	expect(peerEvents.receive(0, 'readMarks', marks)).toBe(true);
	expect(peerEvents.greeting(0)).toContainEqual(['readMarks', marks]);
});

test('limits the marks of a client to values that later marks can exceed', async () => {
	const {log, port} = await startEndpoint();
	log.write(7);
	const thief = await connectClient(port);
	thief.socket.emit('readMarks', [['#ops', 2 ** 50, Number.MAX_SAFE_INTEGER - 2]]);
	expect(await thief.next('readMarks')).toEqual([['#ops', 7, 999]]);
});

test('shares the marks of a device only until it is removed', async () => {
	const chat = new ReplicatedState({sessions: 1});
	const stolen = newCredentials();
	const id = deviceIdOf(stolen.identity.publicKey);
	jest.spyOn(chat.members, 'personOf').mockReturnValue(id);
	const devices = jest.spyOn(chat.members, 'devicesOf').mockReturnValue([{id, name: 'phone', addedAt: 0}]);
	const {log, port} = await startEndpoint({handlers: {chat: () => chat}});
	log.write(7);
	const [thief, desktop] = [await connectClient(port, stolen), await connectClient(port, newCredentials())];
	thief.socket.emit(
		'readMarks',
		Array.from({length: 50}, (_, room) => [`#r${room}`, 7] as const),
	);
	expect(await desktop.next('readMarks')).toHaveLength(50);
	devices.mockReturnValue([]);
	const recovered = await connectClient(port, newCredentials());
	recovered.socket.emit('readMarks', [['#main', 3]]);
	expect(await recovered.next('readMarks')).toEqual([['#main', 3]]);
});
