import {once} from 'node:events';
import {Agent} from 'node:http';
import {connect} from 'node:net';
import {describe, expect, jest, test} from '@jest/globals';
import {WebSocket} from 'ws';
import {helloOf, newCredentials} from '../../../../source/chat/model/people/credentials.ts';
import {
	type CommandResult,
	paths,
	protocolVersion,
	type Status,
} from '../../../../source/chat/model/protocol/events.ts';
import {deviceIdOf} from '../../../../source/chat/model/protocol/identity.ts';
import {sessionIdOf} from '../../../../source/chat/model/protocol/nonce.ts';
import {Members, noMembers} from '../../../../source/chat/model/state/members.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import type {EndpointLimits} from '../../../../source/chat/server/endpoint/limits.ts';
import {AccessLog} from '../../../../source/common/sockets/access-log.ts';
import {createSocketServer} from '../../../../source/common/sockets/socket-server.ts';
import {systemHost} from '../../../../source/replication/index.ts';
import {ManualClock} from '../../../replication/manual-clock.ts';
import {testWithAddresses} from '../../../support/tools.ts';
import {pollUntil, waitTimeoutMs} from '../../../support/wait.ts';
import {healthyState, okOf, refusedOf} from '../../client/fake-replica.ts';
import {viewEntered} from '../../client/fixtures.ts';
import {
	administratorHello,
	connectAdministrator,
	connectClient,
	connectMonitor,
	createOpenRequest,
	createRequest,
	identity,
	openRawClient,
	openRawSocket,
	refusalOf,
	secret,
	secretOf,
	startEndpoint,
	startWithClient,
	TestClient,
	tcpOf,
	waitForClose,
} from './fixtures.ts';

const until = (condition: () => boolean) => pollUntil(condition, `${condition}`, 1);

const chatOf = (members: Members) => Object.assign(new ReplicatedState({sessions: 1}), {members});

/** Starts an endpoint whose connections age only when the test calls `sweep`, by one second per sweep. */
async function startWithManualSweeps(limits: Partial<EndpointLimits>) {
	const sweepIntervalMs = 1000;
	const timers = new ManualClock();
	const host = {...systemHost, clock: {...systemHost.clock, schedule: timers.schedule}};
	const sweep = (count: number) => {
		for (let done = 0; done < count; done++) timers.advance(sweepIntervalMs);
	};
	return {...(await startEndpoint({host, limits: {...limits, sweepIntervalMs}})), sweep};
}

describe('ClientEndpoint: handshake', () => {
	test("sends the server's identity in the challenge and the service state in the welcome", async () => {
		const {port, endpoint} = await startEndpoint();
		const client = new TestClient(port);
		const challenge = await client.next('challenge');
		expect(challenge).toEqual({...identity, version: protocolVersion, id: 1, nonce: expect.any(String)});
		expect(endpoint.clients).toBe(0);
		client.socket.emit('hello', helloOf('client', newCredentials(), challenge));
		expect(await client.next('welcome')).toEqual({
			id: 1,
			proof: null,
			serviceState: healthyState,
			hasFaultInjection: true,
			time: 1000,
			foundings: [],
			profile: expect.objectContaining({nick: null, isChatOpen: true}),
		});
		expect(endpoint.clients).toBe(1);
		client.close();
		await until(() => endpoint.clients === 0);
	});

	test('counts only clients, and only while they are connected', async () => {
		const {port, endpoint} = await startEndpoint();
		for (const connect of [connectClient, connectMonitor, connectClient, connectAdministrator])
			await connect(port);
		expect(endpoint.clients).toBe(2);
		await endpoint.close();
		expect(endpoint.clients).toBe(0);
	});

	test('sends a new nonce to each connection', async () => {
		const {port} = await startEndpoint();
		const nonces = await Promise.all(
			Array.from({length: 10}, async () => (await new TestClient(port).next('challenge')).nonce),
		);
		expect(new Set(nonces).size).toBe(10);
	});

	test('answers a client of protocol 20 in its protocol, with a denial that makes it ask for an upgrade', async () => {
		const {port} = await startEndpoint();
		const client = new TestClient(port, {query: {version: 20}});
		const challenge = await client.next('challenge');
		expect(challenge.version).toBe(20);
		client.socket.emit('hello', helloOf('client', {...newCredentials(), secret}, challenge));
		expect(await client.next('refused')).toBe('needsUpgrade');
	});

	test.each([protocolVersion - 2, protocolVersion + 1])('refuses protocol version %i', async version => {
		const {port} = await startEndpoint();
		const reason = await refusalOf(port, () => ({role: 'client', version}));
		const versions = `uses protocol ${protocolVersion}, not ${version}`;
		expect(reason).toBe(`replica 1 ${versions}: update the older one`);
	});

	test('refuses replicas and points them to the peer path', async () => {
		const {port} = await startEndpoint();
		const hello = {...identity, role: 'replica', version: protocolVersion, id: 2, proof: '0'.repeat(64)};
		expect(await refusalOf(port, ({nonce}) => ({...hello, nonce}))).toBe('replicas connect to /peers/');
	});

	test('closes connections that send no hello', async () => {
		const {port, endpoint, sweep} = await startWithManualSweeps({helloTimeoutMs: 5000});
		const silent = new TestClient(port);
		await silent.next('challenge');
		sweep(6);
		expect(await silent.next('refused')).toBe('no hello within 5 s');
		await silent.closed;
		expect(endpoint.clients).toBe(0);
	});

	test('accepts only one hello per connection', async () => {
		const {client, endpoint} = await startWithClient({limits: {protocolErrors: 2}});
		client.socket.emit('hello', {role: 'replica', version: protocolVersion});
		await client.waitForServer();
		expect(client.unreadCount('welcome')).toBe(0);
		endpoint.publisher.sendStatus({} as Status);
		await client.waitForServer();
		expect(client.unreadCount('status')).toBe(0);
		client.socket.emit('hello', {role: 'replica', version: protocolVersion});
		expect(await client.next('refused')).toContain('an unexpected event');
	});

	test('refuses other events before the hello', async () => {
		const {port, requests} = await startEndpoint({limits: {protocolErrors: 3}});
		const client = new TestClient(port);
		await client.next('challenge');
		client.attachSessions('a');
		client.submit(createRequest('a', 1));
		client.socket.emit('subscribe', {after: 0});
		expect(await client.next('refused')).toContain('an unexpected event');
		await client.closed;
		expect(requests).toEqual([]);
	});

	test.each([
		['read', {id: 0, after: 0, by: 1, limit: 1}],
		['hash', {slot: 0}],
		['confirm', {round: 1}],
		['presence', []],
		['readMarks', []],
	])('serves no %s before the hello', async (event, payload) => {
		const {port} = await startEndpoint({limits: {protocolErrors: 1}});
		const client = new TestClient(port);
		const challenge = await client.next('challenge');
		client.socket.emit(event, payload);
		client.socket.emit('hello', helloOf('client', newCredentials(), challenge));
		expect(await Promise.race([client.next('refused'), client.next('welcome')])).toMatch(/unexpected event/);
	});
});

describe('ClientEndpoint: administrators', () => {
	test('authenticates mutually with an administrator, and refuses a replayed proof', async () => {
		const {port} = await startEndpoint();
		const client = new TestClient(port);
		const {answer, hello} = administratorHello(await client.next('challenge'));
		client.socket.emit('hello', hello);
		expect((await client.next('welcome')).proof).toBe(answer);
		expect(await refusalOf(port, () => hello)).toBe('secretDiffers');
	});

	test('refuses a wrong secret', async () => {
		const {port} = await startEndpoint();
		const reason = await refusalOf(port, challenge => administratorHello(challenge, Buffer.alloc(32)).hello);
		expect(reason).toBe('secretDiffers');
	});

	test('executes fault commands', async () => {
		const result = {ok: false, reason: 'slot 3 is proposed already', slot: 9} as const;
		const executeCommand = jest.fn(async (_command: unknown) => result);
		const {port} = await startEndpoint({handlers: {executeCommand}});
		const client = await connectAdministrator(port);
		client.socket.emit('faultCommand', {by: 'ta', kind: 'skip', slot: 3, extra: 1});
		expect(await client.next('commandResult')).toEqual(result);
		expect(executeCommand.mock.calls.map(([command]) => command)).toEqual([
			{by: 'ta', kind: 'skip', slot: 3},
		]);
	});

	test('executes one fault command at a time', async () => {
		const {promise, resolve: finish} = Promise.withResolvers<CommandResult>();
		const {port} = await startEndpoint({handlers: {executeCommand: () => promise}});
		const client = await connectAdministrator(port);
		client.socket.emit('faultCommand', {by: 'ta', kind: 'isolate'});
		client.socket.emit('faultCommand', {by: 'ta', kind: 'heal'});
		expect(await client.next('commandResult')).toEqual({
			ok: false,
			reason: 'the previous fault command is still running: try again later',
		});
		finish({ok: true});
		expect(await client.next('commandResult')).toEqual({ok: true});
	});

	test('refuses fault commands without --faults', async () => {
		const logged: string[] = [];
		const accessLog = new AccessLog(line => logged.push(line));
		const {port} = await startEndpoint({hasFaultInjection: false, accessLog});
		const client = await connectAdministrator(port);
		client.socket.emit('faultCommand', {by: 'ta', kind: 'kill'});
		const reason = 'replica 1 does not accept fault commands: start it with --faults';
		expect(await client.next('commandResult')).toEqual({ok: false, reason});
		expect(logged).toEqual([`127.0.0.1: ta sent the command kill; refused: ${reason}`]);
	});

	test('refuses fault commands from clients and monitors, and logs the sender', async () => {
		const commands: unknown[] = [];
		const logged: string[] = [];
		const {port} = await startEndpoint({
			handlers: {executeCommand: command => Promise.resolve({ok: true, slot: commands.push(command)})},
			limits: {protocolErrors: 3},
			accessLog: new AccessLog(line => logged.push(line)),
		});
		const connectOnly = (port: number) => Promise.resolve(new TestClient(port));
		for (const connect of [connectClient, connectMonitor, connectOnly]) {
			const client = await connect(port);
			for (const kind of ['kill', 'listMembers', 'kill'] as const)
				client.socket.emit('faultCommand', {by: 'ta', kind});
			expect(await client.next('commandResult')).toMatchObject({
				ok: false,
				reason: expect.stringContaining('only'),
			});
			await client.closed;
		}

		expect(commands).toEqual([]);
		expect(logged).toEqual([
			expect.stringMatching(
				/^127\.0\.0\.1: a-nameless-client sent the command kill; refused: only administrators/,
			),
			expect.stringMatching(
				/^127\.0\.0\.1: a-nameless-client sent the command listMembers; refused: only administrators/,
			),
			expect.stringMatching(/^127\.0\.0\.1: refused: too many protocol errors/),
		]);
	});
});

describe('ClientEndpoint: connections', () => {
	testWithAddresses('evicts the oldest connection of the network that has the most', async () => {
		const {port} = await startEndpoint({connections: 3});
		const agent = new Agent({localAddress: '127.0.0.2'}) as unknown as string;
		const other = await new TestClient(port, {agent}).hello('client');
		const greedy = [await connectClient(port), await connectMonitor(port)];
		const late = await connectClient(port);
		expect(await greedy[0]!.next('refused')).toBe('too many connections: try another replica');
		// Holders of the cluster secret are exempt from the quota.
		await connectAdministrator(port);
		await connectClient(port, {...newCredentials(), secret});
		for (const client of [other, late]) await client.waitForServer();
	});

	test('never evicts a regular for strangers from the same network', async () => {
		const credentials = newCredentials();
		const person = deviceIdOf(credentials.identity.publicKey);
		const members = new Members({...noMembers, strangers: [[person, 8, 0]]});
		const {port} = await startEndpoint({connections: 4, handlers: {chat: () => chatOf(members)}});
		const regular = await connectClient(port, credentials);
		for (let count = 0; count < 10; count++) await connectClient(port);
		await regular.waitForServer();
	});

	test('does not let connections without a hello crowd out others', async () => {
		const {port} = await startEndpoint({connections: 3});
		// Some of these sockets are evicted before they finish opening.
		await Promise.allSettled(Array.from({length: 30}, () => openRawSocket(port)));
		for (const connect of [connectAdministrator, connectClient, connectMonitor, connectClient])
			await connect(port);
	});

	test('shares its port with the peer server, and closes connections to other paths', async () => {
		const {httpServer, port} = await startEndpoint();
		const peers = createSocketServer(httpServer, {path: paths.peers});
		const met = new Promise(resolve => peers.on('connection', resolve));
		const peer = new TestClient(port, {path: paths.peers});
		await met;
		await connectClient(port);
		const lost = new WebSocket(`ws://127.0.0.1:${port}/elsewhere/`);
		await once(lost, 'error');
		expect(peer.socket.connected).toBe(true);
		peer.close();
		peers.disconnectSockets(true);
	});
});

describe('ClientEndpoint: requests', () => {
	test('forwards valid requests of attached clients, and refuses the rest with a reason', async () => {
		const {client, requests} = await startWithClient();
		client.attachSessions('a', 'b');
		const opening = createOpenRequest('b');
		const long = createRequest('a', 2, 'x'.repeat(4097));
		const alias = {...createRequest('b', 3), nick: 'system'};
		client.submit(createRequest('a', 1), long, opening, alias, createRequest('b', 4));
		expect(await client.next('results')).toEqual([
			refusedOf(long, 'the text is longer than 4096 bytes'),
			refusedOf(alias, 'the nick system is taken'),
		]);
		expect(requests).toMatchObject([
			createRequest('a', 1),
			{type: 'openSession', nonce: opening.nonce},
			createRequest('b', 4),
		]);
	});

	test("limits a connection's pending requests, counting retries once", async () => {
		const {client, endpoint, requests} = await startWithClient({limits: {requestsPerConnection: 3}});
		client.attachSessions('a', 'b', 'c', 'd');
		const opening = createOpenRequest('c');
		const first = [createRequest('a', 1), createRequest('b', 1), opening];
		client.submit(...first, createRequest('d', 1));
		client.submit(...first);
		expect(await client.next('results')).toEqual([
			expect.objectContaining({status: 'busy', client: sessionIdOf(secretOf('d')), sequence: 1}),
		]);
		expect(requests).toMatchObject([...first, ...first].map(({type, client}) => ({type, client})));
		// Every result makes room for another request, including the result of opening a session.
		const {client: c} = opening;
		endpoint.sendResults([{status: 'opened', client: c, nonce: opening.nonce, session: 77, sequence: 0}]);
		client.submit(createRequest('d', 1), createRequest('d', 2));
		expect((await client.next('results'))[0]).toMatchObject({status: 'opened', session: 77});
		expect(await client.next('results')).toMatchObject([{status: 'busy', sequence: 2}]);
		expect(requests.at(-1)).toEqual(createRequest('d', 1));
		endpoint.sendResults([
			{...refusedOf(createRequest('a', 1), 'full'), status: 'busy'},
			okOf(createRequest('b', 1)),
		]);
		expect(await client.next('results')).toHaveLength(2);
		client.submit(createRequest('a', 1), createRequest('b', 2), createRequest('b', 3));
		expect(await client.next('results')).toMatchObject([{status: 'busy', sequence: 3}]);
	});

	test('does not count retries that a later result has superseded', async () => {
		const {client, endpoint, requests} = await startWithClient({limits: {requestsPerConnection: 2}});
		client.attachSessions('a');
		for (let sequence = 2; sequence < 10; sequence++) {
			client.submit(createRequest('a', sequence - 1), createRequest('a', sequence));
			await client.waitForServer();
			endpoint.sendResults([okOf(createRequest('a', sequence), sequence)]);
			expect(await client.next('results')).toMatchObject([{status: 'ok', sequence}]);
		}

		expect(requests).toHaveLength(16);
	});

	test('does not delay other clients behind a connection that floods it with packets', async () => {
		const {port, requests} = await startEndpoint();
		const [flood, other] = [await connectClient(port), await connectClient(port)];
		flood.attachSessions('flood');
		other.attachSessions('other');
		// Reuse sequence numbers, because only a few requests may be pending.
		for (let count = 0; count < 3000; count++) flood.submit(createRequest('flood', 1 + (count % 10)));
		other.submit(createRequest('other', 1, 'hello'));
		await until(() => requests.length === 3001);
		expect(requests.findIndex(request => 'text' in request && request.text === 'hello')).toBeLessThan(500);
	});

	test('sends all results for a connection in one event', async () => {
		const {endpoint, port} = await startEndpoint();
		const [alice, bob] = [await connectClient(port), await connectClient(port)];
		alice.attachSessions('a1', 'a2');
		bob.attachSessions('b');
		await Promise.all([alice.waitForServer(), bob.waitForServer()]);
		const results = ['a1', 'b', 'elsewhere', 'a2'].map((name, index) =>
			okOf(createRequest(name, 1), index + 1),
		);
		endpoint.sendResults(results);
		endpoint.sendResults([results[1]!]);
		expect(await alice.next('results')).toEqual([results[0], results[3]]);
		expect(await bob.next('results')).toEqual([results[1]]);
		expect(await bob.next('results')).toEqual([results[1]]);
		await alice.waitForServer();
		expect(alice.unreadCount('results')).toBe(0);
	});

	test('sends results to the connection that last used the client', async () => {
		const {endpoint, port} = await startEndpoint({limits: {requestsPerConnection: 1}});
		const [old, fresh] = [await connectClient(port), await connectClient(port)];
		const result = okOf(createRequest('a', 1));
		old.attachSessions('a', 'b');
		old.submit(createRequest('a', 1));
		await old.waitForServer();
		fresh.attachSessions('a');
		await fresh.waitForServer();
		endpoint.sendResults([result]);
		expect(await fresh.next('results')).toEqual([result]);
		// The request no longer counts toward the old connection's limit on pending requests.
		old.submit(createRequest('b', 1));
		await old.waitForServer();
		expect(old.unreadCount('results')).toBe(0);
		endpoint.sendResults([{...result, client: sessionIdOf(secretOf('b'))}]);
		await old.next('results');
		old.submit(createRequest('a', 1));
		await old.waitForServer();
		endpoint.sendResults([result]);
		expect(await old.next('results')).toEqual([result]);
		fresh.close();
		await fresh.closed;
		endpoint.sendResults([result]);
		expect(await old.next('results')).toEqual([result]);
	});

	const attachThousands = (client: TestClient) => {
		for (let packet = 0; packet < 4; packet++)
			client.attachSessions(...Array.from({length: 1000}, (_, index) => `c${packet}-${index}`));
	};
	const rooms = Array.from({length: 50}, (_, room) => `#${room}`.padEnd(32, 'x'));
	const people = Array.from({length: 20}, (_, person) => ({nick: `eve${person}`, rooms, away: null}));
	test.each([
		['thousands of attached clients', 20, attachThousands],
		['people in many rooms', 3, (client: TestClient) => void client.socket.emit('presence', people)],
	])('charges a connection extra quota for %s', async (_what, connections, grow) => {
		const {port, client: other} = await startWithClient({connections});
		const greedy = await connectClient(port);
		grow(greedy);
		expect(await greedy.next('refused')).toBe('too many connections: try another replica');
		await other.waitForServer();
	});

	test('does not charge broadcasts to the quota of the clients that read them', async () => {
		const {port, endpoint, log} = await startEndpoint({connections: 12, limits: {sweepIntervalMs: 1000}});
		const readers = await Promise.all(Array.from({length: 10}, () => connectClient(port)));
		for (const reader of readers) reader.socket.emit('subscribe', {after: 0});
		for (const reader of readers) expect(await reader.next('messages')).toMatchObject({isLive: true});
		endpoint.publishMessages(log.write(50, 'x'.repeat(2000)));
		for (const reader of readers) expect(await reader.next('messages')).toMatchObject({end: 50});
		for (const reader of readers) await reader.waitForServer();
	});

	test('stops counting detached clients, and drops their results', async () => {
		const limits = {clientsPerConnection: 2, requestsPerConnection: 2};
		const {client, endpoint, requests} = await startWithClient({limits});
		client.attachSessions('a', 'b');
		client.submit(createRequest('a', 1), createRequest('b', 1));
		client.socket.emit('detachSessions', [0, 0, 7]);
		client.attachSessions('c');
		client.submit(createRequest('c', 1));
		await client.waitForServer();
		expect(requests.map(each => each.client)).toEqual(
			['a', 'b', 'c'].map(name => sessionIdOf(secretOf(name))),
		);
		const results = requests.filter(request => request.type === 'message').map(request => okOf(request));
		endpoint.sendResults(results);
		expect(await client.next('results')).toEqual(results.slice(1));
		client.attachSessions('d');
		expect(await client.next('refused')).toBe('a connection can attach at most 2 clients');
	});

	test("never reuses a detached client's index", async () => {
		const {client, requests} = await startWithClient();
		client.attachSessions('a');
		client.socket.emit('detachSessions', [0]);
		client.attachSessions('b');
		client.submit(createRequest('a', 1));
		expect(await client.next('refused')).toContain('malformed');
		expect(requests).toEqual([]);
	});
});

describe('ClientEndpoint: protocol errors', () => {
	test('ignores events with unknown names', async () => {
		const {client} = await startWithClient({limits: {protocolErrors: 1}});
		for (const event of ['shout', 'welcome', 'constructor']) client.socket.emit(event, {}, () => {});
		await client.waitForServer();
		expect(client.unreadCount('refused')).toBe(0);
	});

	test.each([
		['subscribe', {after: -1}],
		['submit', [{client: 1}]],
		['submit', [[0, 1, 1, 'alice', 'of a client that is not attached']]],
		['hash', undefined],
	])('closes the connection after a malformed %s event', async (event, payload) => {
		const {client} = await startWithClient();
		client.socket.emit(event, payload);
		expect(await client.next('refused')).toBe(`the client sent a malformed ${event} event`);
		await client.closed;
	});

	test('refuses requests and subscriptions from monitors and administrators', async () => {
		const {port, requests} = await startEndpoint({limits: {protocolErrors: 4}});
		for (const connect of [connectMonitor, connectAdministrator]) {
			const client = await connect(port);
			client.attachSessions('a');
			client.submit(createRequest('a', 1));
			client.socket.emit('subscribe', {after: 0});
			client.socket.emit('subscribe', {after: 0});
			expect(await client.next('refused')).toContain('an unexpected event');
			expect(client.unreadCount('messages')).toBe(0);
		}

		expect(requests).toEqual([]);
	});

	test('refuses deeply nested packets, and oversized untrusted packets before they arrive in full', async () => {
		const {port} = await startEndpoint();
		const nested = await connectClient(port);
		nested.socket.emit('presence', JSON.parse('['.repeat(1000) + ']'.repeat(1000)));
		expect(await nested.closed).toBeTruthy();
		// Brackets inside strings do not count as nesting.
		const client = await connectClient(port);
		client.attachSessions('a');
		client.submit(createRequest('a', 1, `\\"${'['.repeat(1000)}`));
		await client.waitForServer();
		const long = await openRawClient(port);
		const tcp = tcpOf(long);
		// The header of a 300,000-byte WebSocket frame.
		tcp.write(Buffer.from([0x81, 0xff, 0, 0, 0, 0, 0, 4, 0x93, 0xe0, 0, 0, 0, 0]));
		await waitForClose(long);
		const operator = await connectClient(port, {...newCredentials(), secret});
		operator.socket.emit('subscribe', {after: 0, padding: 'x'.repeat(300_000)});
		await operator.waitForServer();
	});

	test('accepts large packets as soon as a principal becomes a gateway', async () => {
		let members = new Members();
		const {endpoint, port} = await startEndpoint({handlers: {chat: () => chatOf(members)}});
		const credentials = newCredentials();
		const team = await connectClient(port, credentials);
		const monitor = await connectMonitor(port);
		const person = deviceIdOf(credentials.identity.publicKey);
		members = new Members({
			...noMembers,
			members: [[person, 0, 0]],
			gateways: [person],
		});
		// Wait for two updates: the second is sent by the endpoint's periodic sweep, which also updates the
		// packet limit.
		for (const position of [1, 2]) {
			endpoint.publisher.setServiceState({...healthyState, position});
			await monitor.next('serviceState');
		}

		team.socket.emit('subscribe', {after: 0, padding: 'x'.repeat(300_000)});
		await team.waitForServer();
	});

	test('closes connections that send the hello byte by byte', async () => {
		const {port} = await startEndpoint();
		const client = await openRawSocket(port);
		const tcp = tcpOf(client).setNoDelay();
		// The header of a 16,000-byte text frame.
		tcp.write(Buffer.from([0x81, 0xfe, 0x3e, 0x80, 0, 0, 0, 0]));
		const closed = once(client, 'close');
		while (client.readyState === WebSocket.OPEN) {
			tcp.write('4');
			await new Promise(resolve => setImmediate(resolve));
		}

		expect((await closed)[0]).toBe(1008);
	});

	test('ignores the payload of the connect packet', async () => {
		const {port} = await startEndpoint();
		const client = await openRawSocket(port);
		client.send(
			`40{"__proto__":{"role":"administrator"},"role":["administrator"],"x":"${'x'.repeat(1000)}"}`,
		);
		const [connected] = await once(client, 'message');
		expect(String(connected)).toContain('40{"sid"');
		client.send('42["faultCommand",{"kind":"kill","by":"eve"}]');
		client.send(`42["hello",{"role":"client","version":${protocolVersion + 1}}]`);
		let frames = '';
		client.on('message', frame => {
			frames += String(frame);
		});
		await waitForClose(client);
		expect(frames).toContain('only administrators');
		expect(frames).toContain('update the older one');
	});
});

describe('ClientEndpoint: failing handlers', () => {
	test.each([
		['submit', {submit: fail}],
		['hash', {hash: fail}],
		['faultCommand', {executeCommand: () => Promise.reject(new Error('broken'))}],
		['faultCommand', {executeCommand: fail}],
	])('reports an error in %s, and closes the connection', async (event, handlers) => {
		const fixture = await startEndpoint({handlers});
		const client = await (event === 'faultCommand' ? connectAdministrator : connectClient)(fixture.port);
		client.attachSessions('a');
		const payloads: Record<string, unknown> = {
			submit: [[0, 1, 1, 'alice', 'hi']],
			hash: {slot: 1},
			faultCommand: {by: 'ta', kind: 'heal'},
		};
		client.socket.emit(event, payloads[event]);
		expect(await client.next('refused')).toBe('replica 1 failed: try another');
		await client.closed;
		expect(fixture.errors.splice(0)).toEqual([new Error('broken')]);
	});

	test('reports an error while reading the chat log, and closes the connection', async () => {
		const {client, ...fixture} = await startWithClient();
		fixture.log.write(1);
		fixture.log.beforeRead = () => Promise.reject(new Error('broken'));
		client.socket.emit('subscribe', {after: 0});
		expect(await client.next('refused')).toBe('this replica cannot read its chat log: try another');
		expect(fixture.errors.splice(0)).toEqual([new Error('broken')]);
	});

	function fail(): never {
		throw new Error('broken');
	}
});

describe('ClientEndpoint: broadcasts', () => {
	const status = () => ({id: 0, appliedSlot: 7}) as Status;
	test('sends service state changes immediately, and mere log growth later and only to monitors', async () => {
		const {client, endpoint, port} = await startWithClient({limits: {sweepIntervalMs: 1_000_000}});
		const monitor = await connectMonitor(port);
		const nextStates = () => Promise.all([client, monitor].map(each => each.next('serviceState')));
		for (let position = 1; position < 100; position++)
			endpoint.publisher.setServiceState({...healthyState, position});
		const noQuorum = {...healthyState, position: 100, hasQuorum: false};
		endpoint.publisher.setServiceState(noQuorum);
		expect(await nextStates()).toEqual([noQuorum, noQuorum]);
		await Promise.all([client.waitForServer(), monitor.waitForServer()]);
		expect(client.unreadCount('serviceState') + monitor.unreadCount('serviceState')).toBe(0);

		const swept = await startEndpoint();
		const other = await connectClient(swept.port);
		const otherMonitor = await connectMonitor(swept.port);
		swept.endpoint.publisher.setServiceState({...healthyState, position: 5});
		expect(await otherMonitor.next('serviceState')).toEqual({...healthyState, position: 5});
		await other.waitForServer();
		expect(other.unreadCount('serviceState')).toBe(0);
	});

	test('announces the end of a state that only a welcome has reported', async () => {
		const serviceState = () => ({...healthyState, slotsBehind: 28});
		const {endpoint, port} = await startEndpoint({handlers: {serviceState}});
		endpoint.publisher.setServiceState(healthyState);
		const client = await connectClient(port);
		endpoint.publisher.setServiceState(healthyState);
		await client.waitForServer();
		expect(client.unreadCount('serviceState')).toBe(1);
		expect(await client.next('serviceState')).toEqual(healthyState);
	});

	test('sends status and events to monitors only', async () => {
		const {endpoint, port} = await startEndpoint({handlers: {status}});
		const monitor = await connectMonitor(port);
		expect(await monitor.next('status')).toEqual({id: 0, appliedSlot: 7});
		const client = await connectClient(port);
		const event = viewEntered(1, 1, 1);
		endpoint.publisher.sendStatus({id: 1} as Status);
		endpoint.publisher.sendEvents([event]);
		endpoint.publisher.sendEvents([]);
		endpoint.publisher.sendEvents([event, event]);
		expect(await monitor.next('status')).toEqual({id: 1});
		expect(await monitor.next('events')).toEqual([event]);
		expect(await monitor.next('events')).toEqual([event, event]);
		await client.waitForServer();
		expect(client.unreadCount('status') + client.unreadCount('events')).toBe(0);
	});

	test('sends the last hundred events to a new monitor', async () => {
		const {endpoint, port} = await startEndpoint({handlers: {status}});
		const event = (at: number) => viewEntered(at, 0, at);
		for (let at = 1; at <= 130; at++) endpoint.publisher.sendEvents([event(at)]);
		const late = await connectMonitor(port);
		expect(await late.next('status')).toEqual({id: 0, appliedSlot: 7});
		expect(await late.next('events')).toEqual(Array.from({length: 100}, (_, index) => event(31 + index)));
		endpoint.publisher.sendEvents([event(131)]);
		expect(await late.next('events')).toEqual([event(131)]);
	});

	test('answers requests for a hash', async () => {
		const {port} = await startEndpoint({
			handlers: {hash: slot => ({slot, hash: 'f'.repeat(64), appliedSlot: 9, position: 0})},
		});
		for (const connect of [connectClient, connectMonitor, connectAdministrator]) {
			const client = await connect(port);
			client.socket.emit('hash', {slot: 5});
			expect(await client.next('hash')).toEqual({
				slot: 5,
				hash: 'f'.repeat(64),
				appliedSlot: 9,
				position: 0,
			});
		}
	});

	test('confirms a read to a monitor, and cancels one that is superseded or whose connection has closed', async () => {
		const reads = new Set<(slot: number) => void>();
		const confirm = (done: (slot: number) => void) => {
			reads.add(done);
			return () => void reads.delete(done);
		};
		const {port} = await startEndpoint({handlers: {confirm}});
		const monitor = await connectMonitor(port);
		for (const round of [1, 2]) monitor.socket.emit('confirm', {round});
		monitor.socket.emit('hash', {slot: 0});
		await monitor.next('hash');
		expect(reads.size).toBe(1);
		for (const done of reads) done(9);
		expect(await monitor.next('confirmed')).toEqual({round: 2, slot: 9});
		monitor.socket.disconnect();
		await until(() => reads.size === 0);
	});
});

describe('ClientEndpoint: connections that do not read', () => {
	/** Sends a frame repeatedly until the connection closes, and returns the number sent. */
	async function repeat(socket: WebSocket, send: (onSent: () => void) => void): Promise<number> {
		let frames = 0;
		const closed = waitForClose(socket);
		for (; socket.readyState === WebSocket.OPEN; frames++) {
			await new Promise<void>(send);
			if (frames % 100 === 0) await new Promise(resolve => setImmediate(resolve));
		}

		await closed;
		return frames;
	}

	test('closes a connection whose send queue exceeds the hard limit', async () => {
		const {endpoint, port} = await startEndpoint({
			handlers: {hash: slot => ({slot, hash: 'f'.repeat(50_000), appliedSlot: 1, position: 0})},
		});
		const silentSocket = await openRawClient(port);
		tcpOf(silentSocket).pause();
		// Kernel buffers absorb some responses, and the send queue another four megabytes.
		const ask = (onSent: () => void) => silentSocket.send('42["hash",{"slot":1}]', onSent);
		expect(await repeat(silentSocket, ask)).toBeLessThan(2000);
		await until(() => endpoint.clients === 0);
	});

	test.each([
		['before', openRawSocket],
		['after', openRawClient],
	])('closes a connection that floods pings %s the hello', async (_when, connect) => {
		const {port} = await startEndpoint();
		const silentSocket = await connect(port);
		tcpOf(silentSocket).pause();
		// Kernel buffers absorb the first pongs.
		const ping = (onSent: () => void) => silentSocket.ping('x'.repeat(125), true, onSent);
		expect(await repeat(silentSocket, ping)).toBeLessThan(150_000);
	});

	test('closes a connection whose send queue stalls, even if it is small', async () => {
		const {endpoint, port, sweep} = await startWithManualSweeps({stallMs: 2000, hardBytes: 20_000_000});
		const silentSocket = await openRawClient(port);
		silentSocket.send(`42["attachSessions",{"secrets":["${secretOf('a')}"]}]`);
		silentSocket.send('42["hash",{"slot":1}]');
		await once(silentSocket, 'message');
		tcpOf(silentSocket).pause();
		const refused = refusedOf(createRequest('a', 1), 'x'.repeat(100_000));
		// Send enough to fill the kernel buffers, but stay below the hard limits.
		for (let answer = 0; answer < 100; answer++) {
			endpoint.sendResults([refused]);
			await new Promise(resolve => setImmediate(resolve));
		}

		sweep(2);
		expect(endpoint.clients).toBe(1);
		sweep(1);
		await until(() => endpoint.clients === 0);
	});

	test('stops taking a monitor for slow once a large status has left', async () => {
		const {endpoint, port} = await startEndpoint({
			limits: {softBytes: 10_000},
			handlers: {status: () => ({now: 0, hash: ''}) as Status},
		});
		const monitor = await connectMonitor(port);
		await monitor.next('status');
		for (const now of [1, 2]) {
			endpoint.publisher.sendStatus({now, hash: String(now).padEnd(20_000)} as Status);
			expect((await monitor.next('status')).now).toBe(now);
		}
	});

	test('skips status updates for a monitor until it has read the queued ones', async () => {
		const {endpoint, port} = await startEndpoint({
			// On a slow machine, sweeps would close the paused connection before it resumes.
			limits: {softPackets: 20, sweepIntervalMs: waitTimeoutMs},
			handlers: {status: () => ({now: 0, hash: ''}) as Status},
		});
		const silentSocket = await openRawClient(port, 'monitor');
		const seen: number[] = [];
		silentSocket.on('message', data => {
			const frame = String(data);
			if (frame.startsWith('42["statusChanges"')) seen.push(JSON.parse(frame.slice(2))[1].now);
		});
		const monitor = await connectMonitor(port);
		const show = async (now: number) => {
			const hash = String(now).padEnd(100_000);
			endpoint.publisher.sendStatus({now, hash} as Status);
			expect((await monitor.next('status')).now).toBe(now);
		};

		expect((await monitor.next('status')).now).toBe(0);
		tcpOf(silentSocket).pause();
		for (let now = 1; now <= 200; now++) await show(now);
		tcpOf(silentSocket).resume();
		// The slow monitor gets the oldest statuses, then a gap, then the newest.
		let now = 201;
		while ((seen.at(-1) ?? 0) <= 200) await show(now++);
		expect(seen.find(each => each > 0)).toBe(1);
		expect(seen.length).toBeLessThan(190);
	});
});

describe('ClientEndpoint: close', () => {
	test('closes all connections, sends nothing more and refuses new ones', async () => {
		const {endpoint, log, port} = await startEndpoint();
		const connected = [await connectClient(port), await connectMonitor(port)];
		const silentSocket = await openRawSocket(port);
		const isClosed = waitForClose(silentSocket);
		connected[0]!.socket.emit('subscribe', {after: 0});
		await connected[0]!.next('messages');
		const closing = endpoint.close();
		endpoint.publishMessages(log.write(1));
		endpoint.publisher.setServiceState({...healthyState, view: 3});
		endpoint.publisher.sendStatus({} as Status);
		await closing;
		await Promise.all([...connected.map(each => each.closed), isClosed]);
		expect(connected[0]!.unreadCount('messages') + connected[0]!.unreadCount('serviceState')).toBe(0);
		expect(await new TestClient(port).failed).toBeInstanceOf(Error);
		await endpoint.close();
	});

	test('does not wait for connections that do not read', async () => {
		const {endpoint, port} = await startEndpoint();
		const socket = connect(port, '127.0.0.1');
		socket.write(
			`GET ${paths.clients}?EIO=4&transport=websocket HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n`,
		);
		await once(socket, 'data');
		socket.pause();
		jest.useFakeTimers({doNotFake: ['nextTick', 'setImmediate']});
		const closed = endpoint.close();
		jest.advanceTimersByTime(1000);
		// This discards all later timers, such as the one with which `ws` would give up.
		jest.useRealTimers();
		await closed;
		socket.destroy();
	});
});
