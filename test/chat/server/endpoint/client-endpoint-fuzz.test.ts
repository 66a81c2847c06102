import {type ChildProcess, fork} from 'node:child_process';
import {once} from 'node:events';
import {connect} from 'node:net';
import {fileURLToPath} from 'node:url';
import {afterAll, beforeAll, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {paths, protocolVersion} from '../../../../source/chat/model/protocol/events.ts';
import {createIdentity} from '../../../../source/chat/model/protocol/identity.ts';
import type {ProcessReport, Task} from './endpoint-process.ts';
import {
	connectClient,
	createRequest,
	enginePath,
	openRawClient,
	openRawSocket,
	secretOf,
	tcpOf,
	waitForClose,
} from './fixtures.ts';

/** The endpoint runs in a child process, so that uncaught exceptions caused by hostile input are detected. */

let endpointProcess: ChildProcess;
let port: number;

beforeAll(async () => {
	endpointProcess = fork(fileURLToPath(new URL('endpoint-process.ts', import.meta.url)), {
		execArgv: ['--expose-gc'],
		env: {...process.env, NODE_OPTIONS: ''},
	});
	[{port}] = (await once(endpointProcess, 'message')) as [ProcessReport];
});

afterAll(async () => {
	const exit = once(endpointProcess, 'exit');
	endpointProcess.disconnect();
	await exit;
});

async function report(task: Task = {}): Promise<ProcessReport> {
	const answer = once(endpointProcess, 'message');
	endpointProcess.send(task);
	return ((await answer) as [ProcessReport])[0];
}

async function until(condition: (report: ProcessReport) => boolean): Promise<ProcessReport> {
	for (;;) {
		const latest = await report();
		if (condition(latest)) return latest;
	}
}

/** Connects a well-behaved client that sends valid requests and expects their results. */
async function connectActiveClient() {
	const client = await connectClient(port);
	client.attachSessions('active');
	let sequence = 0;
	const sendRequest = async () => {
		client.submit(createRequest('active', ++sequence));
		expect(await client.next('results')).toMatchObject([{status: 'ok', sequence}]);
	};
	/**
	 * Expects that the endpoint still serves this client, has no clients once it disconnects, and has not
	 * thrown.
	 */
	const expectSurvival = async () => {
		await sendRequest();
		client.close();
		expect((await until(({clients}) => clients === 0)).uncaught).toEqual([]);
	};
	return {sendRequest, expectSurvival};
}

const event = fc.oneof(
	fc.constantFrom(
		'hello',
		'attachSessions',
		'detachSessions',
		'submit',
		'subscribe',
		'presence',
		'presenceChanges',
	),
	fc.constantFrom('read', 'readMarks', 'hash', 'confirm', 'faultCommand'),
	fc.constantFrom(
		'error',
		'disconnect',
		'disconnecting',
		'connect',
		'newListener',
		'__proto__',
		'toString',
		'',
	),
	fc.oneof(fc.string(), fc.integer()),
);
/** Valid and almost valid request rows. */
const row = fc.oneof(
	fc.constantFrom<unknown>(
		[0, 1, 1, 'alice', 'hi'],
		[0, 0, 0, 'alice', '0f'.repeat(16)],
		{type: 'openSession', client: 0, nick: 'alice', nonce: '0f'.repeat(16), claimsName: true},
		{type: 'revoke', client: 0, nick: 'bob', nonce: '0f'.repeat(16)},
		{type: 'raiseLogVersion', client: 0, version: 17},
		{type: 'openSession', client: 0, nick: 'bob', nonce: '0f'.repeat(16), claimsName: 1, isTrusted: true},
		[0, 1, 1, 'bob', 'hi', {claimsName: true}],
		createRequest('x', 1),
	),
	fc.tuple(
		fc.constantFrom(0, 1, -1, 0.5, '0', '__proto__', 4095, 2 ** 53, null),
		fc.constantFrom(0, 1, -1, 2 ** 53),
		fc.constantFrom(0, 1, 2, null),
		fc.constantFrom('a', 'system', '\uD800', 7),
		fc.constantFrom('', 'hi', '\uD83E', 'x'.repeat(5000), {}),
	),
	fc.array(fc.jsonValue({maxDepth: 1}), {maxLength: 7}),
);
/** Random combinations of valid and invalid fields. */
const payload = fc.oneof(
	fc.jsonValue({maxDepth: 4}),
	fc.array(row, {maxLength: 4}),
	fc.array(fc.constantFrom(0, 1, -1, 4095, 2 ** 53), {maxLength: 4}),
	fc.array(fc.tuple(fc.constantFrom('#main', '@bob', 'a b', 7), fc.constantFrom(0, 5, -1, 2 ** 53, null))),
	fc.array(
		fc.record({
			nick: fc.constantFrom('alice', 'system', '\uD800'),
			rooms: fc.constantFrom<unknown>([], ['#main'], ['main'], null),
			away: fc.constantFrom(null, '', '\uD83E', 7),
		}),
	),
	fc.record(
		{
			after: fc.constantFrom(0, 5, -1, 2 ** 53),
			before: fc.constantFrom(0, 3, 1e15),
			by: fc.constantFrom(-1, 1, 0),
			limit: fc.constantFrom(1, 1e15, null),
			room: fc.constantFrom('#main', '@', '@bob', '#(*', ''),
			text: fc.constantFrom('', 'hi', '(+[\\', '\uD83E', 'x'.repeat(101)),
		},
		{requiredKeys: ['after', 'by', 'limit']},
	),
	fc.record(
		{
			role: fc.constantFrom('client', 'monitor', 'administrator', 'replica', ['client'], '__proto__'),
			version: fc.constantFrom(protocolVersion, protocolVersion + 1, '1', null),
			nonce: fc.constantFrom('0'.repeat(32), 0, ''),
			proof: fc.constantFrom('0'.repeat(64), {}, null),
			publicKey: fc.constantFrom(
				createIdentity().publicKey,
				'A'.repeat(43),
				'_'.repeat(43),
				'é'.repeat(43),
				null,
			),
			signature: fc.constantFrom('A'.repeat(86), '-'.repeat(86), '', {}),
			invitation: fc.constantFrom('a'.repeat(32), 'A'.repeat(32), 0, null),
			secrets: fc.constantFrom([secretOf('x')], ['short'], [[]], {length: 9}, null),
			after: fc.constantFrom(0, -1, 1e308, 2 ** 53, '0', null),
			slot: fc.constantFrom(0, -1, null, 0.5, 2 ** 53),
			kind: fc.constantFrom('kill', 'skip', 'loss', 'toString'),
			probability: fc.constantFrom(0, 2, -0, null),
			__proto__: fc.constant({role: 'administrator'}),
			client: fc.constantFrom(createRequest('x', 1).client, ''),
			session: fc.constantFrom(0, 1, -1),
			sequence: fc.constantFrom(0, 1, null),
			nick: fc.constantFrom('a', 'system', '\uD800'),
			text: fc.constantFrom('', 'hi', '\uD83E', 'x'.repeat(5000)),
		},
		{requiredKeys: []},
	),
);
/** Payloads as JSON text, so that own keys named __proto__ are preserved. */
const json = payload.map(value =>
	JSON.stringify(value).replace(
		/"role"/,
		Math.abs(JSON.stringify(value).length % 5) === 0 ? '"__proto__"' : '"role"',
	),
);
const frame = fc.oneof(
	{weight: 12, arbitrary: fc.tuple(event, json).map(([name, text]) => `42[${JSON.stringify(name)},${text}]`)},
	// Events that request an acknowledgement and carry no data.
	{weight: 3, arbitrary: fc.tuple(event, fc.nat()).map(([name, id]) => `42${id}[${JSON.stringify(name)}]`)},
	// Other engine.io and socket.io packet types, malformed packets, and random text.
	{
		weight: 1,
		arbitrary: fc
			.tuple(fc.stringMatching(/^[0-9b][0-9]?$/), fc.oneof(fc.string({maxLength: 30}), json))
			.map(([type, text]) => `${type}${text}`),
	},
	{
		weight: 1,
		arbitrary: fc.constantFrom(
			'',
			'42',
			'42[',
			'42[]',
			'42{}',
			'42["submit"',
			'42null',
			'43999999999999999999[]',
			'40',
			'40/x,',
			'41',
			'44{}',
			'451-["submit",{"_placeholder":true,"num":0}]',
			'4599999-["submit"]',
			'2',
			'2probe',
			'5',
			'6',
			'b!!!!',
			'42/constructor,["submit"]',
			'42["submit",{"toJSON":1,"__proto__":null,"constructor":{"prototype":{"x":1}}}]',
			'42["hash",{"slot":1}]',
		),
	},
);

/** Set FRAMES=10000 for a longer test. */
const frameCount = Number(process.env.FRAMES ?? 2500);
const timeoutMs = Math.max(120_000, 24 * frameCount);

test(
	'ClientEndpoint survives thousands of malformed frames while serving other clients',
	async () => {
		const activeClient = await connectActiveClient();
		const frames = fc.sample(frame, frameCount);
		let sent = 0;
		let connectionCount = 0;
		const send = async () => {
			while (sent < frames.length) {
				// Half of the sockets complete the handshake first.
				const socket = await (connectionCount++ % 2 === 0 ? openRawClient(port) : openRawSocket(port));
				if (connectionCount % 4 === 1) socket.send('40');
				const closed = waitForClose(socket);
				while (socket.readyState === socket.OPEN && sent < frames.length) {
					socket.send(frames[sent++]!);
					// Wait for each frame, so that none is sent to a closed connection.
					socket.ping();
					await Promise.race([new Promise(resolve => socket.once('pong', resolve)), closed]);
				}

				socket.terminate();
				await closed;
			}
		};

		const serve = async () => {
			while (sent < frames.length) await activeClient.sendRequest();
		};

		await Promise.all([send(), send(), send(), serve()]);
		expect(sent).toBe(frameCount);
		// Connections are closed after a malformed frame.
		expect(connectionCount).toBeGreaterThan(100);
		await activeClient.expectSurvival();
	},
	timeoutMs,
);

test.each([
	['a deeply nested list', `42["submit",${'['.repeat(200_000)}${']'.repeat(200_000)}]`],
	['an unterminated nested list', `42["submit",${'['.repeat(200_000)}`],
	['a deeply nested object', `42["hello",${'{"a":'.repeat(100_000)}1${'}'.repeat(100_000)}]`],
	['a deeply nested object in the connect packet', `40${'{"a":'.repeat(100_000)}1${'}'.repeat(100_000)}`],
	['the largest packet', `42["submit",["${'x'.repeat(1_040_000)}"]]`],
	['a million invalid requests', `42["submit",[${'0,'.repeat(500_000)}0]]`],
	['many invalid secrets', `42["attachSessions",{"secrets":[${'"",'.repeat(300_000)}""]}]`],
])('ClientEndpoint survives %s', async (_what, text) => {
	const activeClient = await connectActiveClient();
	for (const open of [openRawSocket, openRawClient]) {
		const socket = await open(port);
		const closed = waitForClose(socket);
		for (let round = 0; round < 10; round++) socket.send(text);
		await activeClient.sendRequest();
		socket.close();
		await closed;
	}

	await activeClient.expectSurvival();
});

test('ClientEndpoint closes a connection that sends an oversized packet', async () => {
	const activeClient = await connectActiveClient();
	const socket = await openRawClient(port);
	socket.send(`42["submit",["${'x'.repeat(1_100_000)}"]]`);
	await waitForClose(socket);
	await activeClient.expectSurvival();
});

const upgradeOf = (path: string, more = '') =>
	`GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n${more}\r\n`;

test('ClientEndpoint refuses requests that are not WebSocket connections', async () => {
	const openings = [
		upgradeOf(enginePath),
		upgradeOf(enginePath, 'Sec-WebSocket-Version: 99\r\nSec-WebSocket-Key: x\r\n'),
		upgradeOf(`${paths.clients}?EIO=4&EIO=3&transport=__proto__`),
		upgradeOf(`${paths.clients}%ff%00?transport=constructor`),
		upgradeOf(`${paths.clients}?transport=toString&sid=__proto__`),
		upgradeOf('http://[/'),
		upgradeOf('*'),
		upgradeOf(enginePath, 'Origin: \u0000\r\n'),
		`POST ${paths.clients} HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nConnection: close\r\n\r\nx`,
		'\u0000\u0001\u0002 nonsense\r\n\r\n',
	];
	for (const opening of openings) {
		const socket = connect(port, '127.0.0.1');
		socket.on('error', () => {});
		socket.resume();
		socket.write(opening);
		await new Promise(resolve => socket.once('close', resolve));
	}

	expect((await report()).uncaught).toEqual([]);
});

test('ClientEndpoint survives connections that are reset before it accepts them', async () => {
	const key = 'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n';
	endpointProcess.kill('SIGSTOP');
	for (let count = 0; count < 20; count++) {
		const socket = connect(port, '127.0.0.1');
		await once(socket, 'connect');
		await new Promise(resolve => socket.write(upgradeOf(enginePath, key), resolve));
		socket.resetAndDestroy();
		await once(socket, 'close');
	}

	endpointProcess.kill('SIGCONT');
	const activeClient = await connectActiveClient();
	await activeClient.expectSurvival();
});

test('ClientEndpoint releases the memory of closed connections', async () => {
	const connectAndClose = async () => {
		const clients = await Promise.all(Array.from({length: 50}, () => openRawClient(port)));
		expect((await report()).clients).toBe(50);
		for (const [index, client] of clients.entries()) {
			client.send(`42["subscribe",{"after":0}]`);
			client.send(`42["attachSessions",{"secrets":["${secretOf(`v${index}`)}"]}]`);
			// Close half of the connections gracefully, and abort the rest.
			if (index % 2 === 0) client.close();
			else client.terminate();
		}

		await Promise.all(clients.map(waitForClose));
		await until(({clients, connections}) => clients === 0 && connections === 0);
		return await report({collect: true});
	};

	const {memoryBytes: before} = await connectAndClose();
	for (let round = 0; round < 8; round++) await connectAndClose();
	const {memoryBytes: after, uncaught} = await connectAndClose();
	expect(uncaught).toEqual([]);
	expect(after - before).toBeLessThan(5_000_000);
});

test('ClientEndpoint closes the connection of a subscriber that never reads', async () => {
	const activeClient = await connectActiveClient();
	const {connections, memoryBytes: before} = await report({collect: true});
	const silent = await openRawClient(port);
	silent.send('42["subscribe",{"after":0}]');
	await until(report => report.connections === connections + 1);
	tcpOf(silent).pause();
	// Keep answering pings, so that the connection does not time out instead.
	const ponging = setInterval(() => silent.send('3'), 200);
	let maxBytes = 0;
	let published = 0;
	let latest = await report();
	while (latest.connections > connections) {
		const isPublishing = published < 20_000;
		latest = await report({
			publish: isPublishing ? 200 : 0,
			text: 'x'.repeat(1000),
			collect: published % 2000 === 0,
		});
		if (published % 2000 === 0) maxBytes = Math.max(maxBytes, latest.memoryBytes);
		if (isPublishing) published += 200;
		await activeClient.sendRequest();
	}

	clearInterval(ponging);
	// A slow machine publishes less than 20 MB before the connection is closed. Part of that sits in kernel
	// buffers, and the endpoint holds little more than a megabyte.
	expect(published).toBeGreaterThan(5000);
	expect(maxBytes - before).toBeLessThan(12_000_000);
	await activeClient.expectSurvival();
});
