/** @stall-free-clock */
import {beforeEach, describe, expect, test} from '@jest/globals';
import {newCredentials} from '../../../../source/chat/model/people/credentials.ts';
import {decodePeerPeople, serverDecoders} from '../../../../source/chat/model/protocol/client-codec.ts';
import type {Presence} from '../../../../source/chat/model/protocol/events.ts';
import {deviceIdOf} from '../../../../source/chat/model/protocol/identity.ts';
import {nameKeyOf} from '../../../../source/chat/model/protocol/names.ts';
import {Members} from '../../../../source/chat/model/state/members.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import type {Principal} from '../../../../source/chat/server/endpoint/admission.ts';
import {PresenceTable} from '../../../../source/chat/server/endpoint/presence-table.ts';
import {connectClient, connectMonitor, secret, startEndpoint} from './fixtures.ts';

const here = (nick: string, rooms = ['#main'], away: string | null = null): Presence => ({nick, rooms, away});
const nicksOf = (people: readonly Presence[]) => people.map(({nick}) => nick).join(' ');

describe('PresenceTable', () => {
	let members: Members;
	let table: PresenceTable;
	let time: number;
	/** The people who may not write. */
	let readers: string[];
	const connectionOf = (person: string, network = person, rights: Partial<Principal> = {}) => {
		const principal: Principal = {
			role: 'client',
			device: person,
			person,
			invitation: null,
			isTrusted: false,
			proof: null,
			...rights,
		};
		return {
			principal,
			network,
			findPerson: (other: string) => (other && other === person ? principal : undefined),
		};
	};
	const gatewayOf = (person: string) => connectionOf(person, person, {isTrusted: true});
	const claim = (person: string, nick: string) =>
		members.open(
			{
				device: person,
				nameKey: nameKeyOf(nick),
				claimsName: true,
				standing: 'open' as const,
				invitation: null,
			},
			nick,
			0,
		);
	const everybody = (now: number) => nicksOf(table.lists(now).all.people);
	beforeEach(() => {
		members = new Members();
		readers = [];
		time = 0;
		table = new PresenceTable({now: () => 0, time: () => time}, () => members, {
			writeDenial: ({person}) => (readers.includes(person) ? 'readOnly' : undefined),
		});
	});

	test('lists the people of all replicas, sorted by nick', () => {
		table.setClient(gatewayOf('a'), [here('dora'), here('alice')]);
		table.setPeer(2, {connected: [here('bob')], lost: []});
		expect(everybody(1)).toBe('alice bob dora');
		expect(nicksOf(table.lists(1).own.connected)).toBe('dora alice');
	});

	test("lists all spellings of an owned nick as its owner's nick, which takes the space of one entry", () => {
		claim('m', 'mallory');
		const rooms = Array.from({length: 50}, (_, room) => `#${room}`.padEnd(32, 'x'));
		for (let count = 0; count < 200; count++)
			table.setClient(gatewayOf('m'), [here('rnallory', rooms), here('Ma1lory', rooms)]);
		table.setClient(gatewayOf('a'), [here('Ann'), here('ann'), here('zoe')]);
		expect(everybody(1)).toBe('Ann ann mallory zoe');
	});

	test('keeps listing a newcomer whose first device is removed while another is connected', () => {
		claim('z', 'zoe');
		const laptop = connectionOf('z');
		table.setClient(laptop, [here('zoe')]);
		expect(everybody(0)).toBe('zoe');
		table.setClient(connectionOf('z'), [here('zoe')]);
		Object.assign(laptop.principal, {person: ''});
		table.loseClient(laptop, 1);
		expect(everybody(2)).toBe('zoe');
	});

	test('keeps a disconnected person for 10 s', () => {
		const connection = gatewayOf('a');
		table.setClient(connection, [here('alice')]);
		table.loseClient(connection, 1000);
		expect(table.lists(10_999)).toMatchObject({
			own: {connected: [], lost: [here('alice')]},
			all: {people: [here('alice')]},
		});
		expect(everybody(11_000)).toBe('');
	});

	test("keeps a lost peer's people for 10 s, even if it returns sooner without them", () => {
		table.setPeer(2, {connected: [here('alice')], lost: [here('bob')]});
		table.losePeer(2, 1000);
		table.losePeer(2, 5000);
		table.setPeer(2, {connected: [], lost: []});
		expect(everybody(10_999)).toBe('alice bob');
		expect(everybody(11_000)).toBe('');
	});

	test('immediately drops people who are removed from a list', () => {
		const connection = gatewayOf('a');
		table.setClient(connection, [here('alice')]);
		table.setClient(connection, [here('alice2')]);
		table.setPeer(1, {connected: [here('bob')], lost: []});
		table.setPeer(1, {connected: [], lost: []});
		expect(everybody(1)).toBe('alice2');
	});

	test('prefers the presence of an open connection to that of a lost one', () => {
		table.setPeer(2, {connected: [], lost: [here('alice', ['#main', '#ops'])]});
		table.setClient(gatewayOf('a'), [here('alice', ['#main'], 'lunch')]);
		expect(table.lists(1).all.people).toEqual([here('alice', ['#main'], 'lunch')]);
	});

	test('keeps the latest presence across several reconnects', () => {
		table.setPeer(2, {connected: [here('alice')], lost: []});
		table.losePeer(2, 1);
		const connection = gatewayOf('a');
		table.setClient(connection, [here('alice', [], 'lunch')]);
		table.lists(1000);
		table.loseClient(connection, 1001);
		expect(table.lists(1002).all.people).toEqual([here('alice', [], 'lunch')]);
		expect(everybody(11_000)).toBe('alice');
	});

	test('produces valid lists even if a person is in different rooms on each device', () => {
		for (const device of ['a', 'b']) {
			const rooms = Array.from({length: 50}, (_, room) => `#${device}${room}`);
			table.setClient(gatewayOf(device), [here('alice', rooms)]);
		}

		const {own, all} = table.lists(1);
		expect(decodePeerPeople(own)).toEqual(own);
		expect(serverDecoders.people(all)).toEqual(all);
	});

	test('merges the rooms of several connections, and shows away only if all are away', () => {
		table.setClient(gatewayOf('a'), [here('alice', ['#main', '#ops'], 'lunch')]);
		table.setPeer(1, {connected: [here('alice', ['#main', '#dev'], '')], lost: []});
		expect(table.lists(1).all.people).toEqual([here('alice', ['#main', '#ops', '#dev'], 'lunch')]);
		table.setClient(gatewayOf('a'), [here('alice', [])]);
		expect(table.lists(1).all.people).toEqual([here('alice', ['#main', '#ops', '#dev'])]);
	});

	test('hides a nick as soon as it belongs to someone else', () => {
		table.setClient(gatewayOf('mallory'), [here('Alice')]);
		expect(everybody(1)).toBe('Alice');
		claim('alice', 'alice');
		expect(everybody(2)).toBe('');
	});

	test("shows neither the program's own nick nor anybody for a removed device", () => {
		table.setClient(gatewayOf('a'), [here('system')]);
		table.setClient(gatewayOf(''), [here('thief')]);
		expect(everybody(1)).toBe('');
	});

	test('marks the list as incomplete for 10 s after starting', () => {
		expect([9999, 10_000].map(now => table.lists(now).all.isComplete)).toEqual([false, true]);
	});

	test('limits the list at the expense of the connections with the most people', () => {
		const reason = 'x'.repeat(200);
		for (let connection = 0; connection < 10; connection++)
			table.setClient(
				gatewayOf('a'),
				Array.from({length: 1000}, (_, index) => here(`bot${connection}-${index}`, [], reason)),
			);
		table.setClient(gatewayOf('b'), [here('zoe')]);
		const {all, own} = table.lists(1);
		expect(nicksOf(own.connected).slice(0, 3)).toBe('zoe');
		expect(all.people.at(-1)).toEqual(here('zoe'));
		expect(all.people.length).toBeGreaterThan(1000);
		expect(JSON.stringify(all).length).toBeLessThan(600_000);
	});

	test('shows one nick per silent newcomer, and few such newcomers per network', () => {
		const names = (connection: number) =>
			Array.from({length: 20}, (_, index) => here(`x${connection}-${index}`));
		for (let count = 0; count < 60; count++) table.setClient(connectionOf('eve', 'net'), names(count));
		expect(everybody(0)).toBe('x0-0');
		for (let count = 60; count < 120; count++)
			table.setClient(connectionOf(`eve${count}`, 'net'), names(count));
		table.setClient(connectionOf('bob'), [here('bob')]);
		expect(everybody(1000).split(' ')).toHaveLength(9);
		expect(everybody(2000)).toContain('bob');
	});

	test('throttles changes by newcomers, even if they reconnect or switch identities', () => {
		const lists = new Set<string>();
		let connections = Array.from({length: 10}, (_, index) => connectionOf(`eve${index}`, 'net'));
		for (let second = 0; second < 120; second++) {
			for (const connection of connections) table.loseClient(connection, second * 1000);
			if (second % 2 === 0)
				connections = connections.map((_, index) => connectionOf(`eve${(second % 7) * 10 + index}`, 'net'));
			for (const connection of connections)
				table.setClient(connection, second % 3 === 0 ? [] : [here(`x${second}`, [`#r${second}`])]);
			lists.add(JSON.stringify(table.lists(second * 1000).all.people));
		}

		expect(lists.size).toBeLessThan(40);
	});

	test("shows a newcomer's away text after their first message, and every change by a regular", () => {
		const connection = connectionOf('ann');
		const ann = {...here('ann', ['#main'], 'see example.com'), realName: 'example.com'};
		claim('ann', 'ann');
		claim('ann', 'ann2');
		const change = (now: number, ...people: readonly Presence[]) => {
			table.setClient(connection, people);
			return table.lists(now).all.people;
		};
		expect(change(0, ann)).toEqual([here('ann', ['#main'], '')]);
		members.countMessage('ann');
		expect(change(30_000, ann)).toEqual([ann]);
		expect(change(31_000, here('ann'))).toEqual([ann]);
		for (let count = 1; count < 8; count++) members.countMessage('ann');
		expect(nicksOf(change(60_000, here('ann'), here('ann2')))).toBe('ann ann2');
		expect(nicksOf(change(61_000, here('ann2')))).toBe('ann2');
	});

	test('shows a regular who may no longer write under their own nick only, without free text', () => {
		claim('eve', 'eve');
		for (let count = 0; count < 8; count++) members.countMessage('eve');
		table.setClient(connectionOf('eve'), [
			{...here('eve', [], 'moved'), realName: 'moved'},
			here('helpdesk'),
		]);
		readers.push('eve');
		expect(table.lists(0).all.people).toEqual([here('eve', [], '')]);
	});

	test("does not lend a gateway's right to write to a reader behind it", () => {
		claim('eve', 'eve');
		readers.push('eve');
		table.setClient({...gatewayOf('a'), findPerson: connectionOf('eve').findPerson}, [
			here('eve', [], 'moved'),
		]);
		expect(table.lists(0).all.people).toEqual([here('eve', [], '')]);
	});

	test.each([connectionOf, gatewayOf])(
		'hides a nick as soon as clients would take it for another (%#)',
		connect => {
			for (const [person, nick] of [
				['eve', 'ſam'],
				['fred', 'ſue'],
			] as const)
				table.setClient(connect(person), [here(nick)]);
			claim('fred', 'fue');
			expect(everybody(0)).toBe('fue ſam');
			for (const nick of ['sam', 'sue']) claim(nick, nick);
			expect(everybody(1)).toBe('');
		},
	);

	test.each([
		['write', 0, 'sam'],
		['write', 2000, 'Sam sam'],
		['read', 0, 'Sam sam ſam'],
	] as const)('with a %s invitation for sam, shows at time %d: %s', (access, at, shown) => {
		const name = {nick: 'sam', nameKey: nameKeyOf('sam')};
		members.invite(
			{...name, type: 'invite', device: 'operator', invitation: 'word', access, validForMs: 1000},
			0,
		);
		table.setClient(gatewayOf('eve'), [here('Sam'), here('ſam')]);
		table.setClient(connectionOf('invitee', 'net', {invitation: 'word'}), [here('sam')]);
		time = at;
		expect(everybody(0)).toBe(shown);
	});

	test('treats a gateway like any newcomer once it is revoked', () => {
		const common = {device: 'gate', nameKey: 'gate', invitation: 'word'};
		members.invite({...common, type: 'invite', access: 'gateway', nick: 'gate', validForMs: 1000}, 0);
		members.open({...common, claimsName: true, standing: 'open'}, 'gate', 0);
		table.setClient(connectionOf('gate'), [here('ann'), here('bob')]);
		expect(everybody(0)).toBe('ann bob');
		members.revoke('gate');
		expect(everybody(1)).toBe('ann');
	});

	test("shows a read-only guest under the invitation's nick, without free text", () => {
		const change = {type: 'invite', invitation: 'word', access: 'read', validForMs: 1000} as const;
		members.invite({...change, device: 'operator', nick: 'press', nameKey: nameKeyOf('press')}, 0);
		const press = {...here('Press', ['#main'], 'see example.com'), realName: 'example.com', userName: 'ads'};
		table.setClient(connectionOf('guest', 'net', {invitation: 'word'}), [here('ann'), press]);
		expect(table.lists(0).all.people).toEqual([here('Press', ['#main'], '')]);
	});
});

describe('PresenceExchange', () => {
	test('sends presence lists to subscribers and peers', async () => {
		const {port, endpoint} = await startEndpoint();
		const {peerEvents} = endpoint;
		const [reader, silent] = [await connectClient(port), await connectClient(port)];
		reader.socket.emit('subscribe', {after: 0});
		expect((await reader.next('people')).people).toEqual([]);
		silent.socket.emit('presence', [here('alice')]);
		expect(await reader.next('people')).toEqual({people: [here('alice')], isComplete: false});
		expect(peerEvents.greeting(0)).toContainEqual(['people', {connected: [here('alice')], lost: []}]);
		expect(peerEvents.receive(0, 'people', {connected: 'bob'})).toBe(false);
		expect(peerEvents.receive(0, 'people', {connected: [here('bob')], lost: []})).toBe(true);
		expect(nicksOf((await reader.next('people')).people)).toBe('alice bob');
		// Nothing is sent without a change, and nothing at all to clients that have not subscribed.
		for (let round = 0; round < 5; round++) await silent.waitForServer();
		expect([reader.unreadCount('people'), silent.unreadCount('people')]).toEqual([0, 0]);
	});

	test('sends each peer the changes since its greeting', async () => {
		const sent: unknown[] = [];
		const {port, endpoint} = await startEndpoint({handlers: {sendToPeers: (...event) => sent.push(event)}});
		const gateway = await connectClient(port, {...newCredentials(), secret});
		gateway.socket.emit('subscribe', {after: 0});
		await gateway.next('people');
		gateway.socket.emit('presence', [here('ann'), here('bob')]);
		await gateway.next('people');
		endpoint.peerEvents.greeting(1);
		const parts = [[0, 2], {item: here('cy')}];
		gateway.socket.emit('presenceChanges', {parts});
		const {people} = await gateway.next('people');
		expect(nicksOf(people)).toBe('ann bob cy');
		expect(sent).toEqual([['peopleChanges', {connected: {parts}}, 1]]);
	});

	test('takes changes only to a list that the same peer has sent on its connection', async () => {
		const {peerEvents} = (await startEndpoint()).endpoint;
		const change = (peer: number) =>
			peerEvents.receive(peer, 'peopleChanges', {connected: {parts: [[0, 1]]}});
		peerEvents.receive(1, 'people', {connected: [here('ann'), here('bob')], lost: []});
		expect([change(1), change(2)]).toEqual([true, false]);
		peerEvents.onGone(1);
		expect(change(1)).toBe(false);
	});

	test('applies changes to the list as the client sent it, up to the size of a packet', async () => {
		const {port} = await startEndpoint();
		const client = await connectClient(port, {...newCredentials(), secret});
		const padded = (nick: string) => ({...here(nick), padding: 'x'.repeat(150_000)});
		client.socket.emit('presence', [here('system'), here('ann'), here('bob')]);
		client.socket.emit('presenceChanges', {parts: [[2, 3], {item: padded('cy')}]});
		await client.waitForServer();
		client.socket.emit('subscribe', {after: 0});
		expect(nicksOf((await client.next('people')).people)).toBe('bob cy');
		client.socket.emit('presenceChanges', {parts: [[0, 2], {item: padded('dan')}]});
		expect(await client.next('refused')).toContain('malformed presenceChanges');
	});

	test('accepts presence only from clients, well-formed, and under their own nicks', async () => {
		const owner = newCredentials();
		const ownerId = deviceIdOf(owner.identity.publicKey);
		const chat = new ReplicatedState({sessions: 1});
		const opener = {device: ownerId, nameKey: nameKeyOf('alice'), claimsName: true};
		chat.members.open({...opener, standing: 'open' as const, invitation: null}, 'alice', 0);
		const {port} = await startEndpoint({handlers: {chat: () => chat}});
		const [reader, other] = [await connectClient(port, owner), await connectClient(port)];
		const monitor = await connectMonitor(port);
		monitor.socket.emit('presence', [here('monitor')]);
		for (const wrong of [
			null,
			{},
			[here('two words')],
			[{...here('bob'), away: 'x'.repeat(201)}],
			Array(1001).fill(here('bob')),
		]) {
			const sender = await connectClient(port);
			sender.socket.emit('presence', wrong);
			expect(await sender.next('refused')).toContain('malformed');
		}

		other.socket.emit('presence', [here('system'), here('alice'), here('bob', ['main', '#main', '#Main'])]);
		await Promise.all([other.waitForServer(), monitor.waitForServer()]);
		reader.socket.emit('subscribe', {after: 0});
		expect(nicksOf((await reader.next('people')).people)).toBe('bob');
		reader.socket.emit('presence', [here('alice', ['#ops'])]);
		expect((await reader.next('people')).people).toEqual([here('alice', ['#ops']), here('bob')]);
		// Only an IRC gateway may announce the presence of many users.
		const crowd = Array.from({length: 1000}, (_, index) => here(`u${index}`));
		other.socket.emit('presence', crowd);
		await other.waitForServer();
		const endpoint = await connectClient(port, {...newCredentials(), secret});
		endpoint.socket.emit('presence', crowd);
		expect((await reader.next('people')).people).toHaveLength(1002);
	});
});
