/** Runs one table of hostile behaviors against every listener, and counts the work that they cause. */
import * as crypto from 'node:crypto';
import {subscribe, unsubscribe} from 'node:diagnostics_channel';
import {once} from 'node:events';
import type {IncomingMessage, Server} from 'node:http';
import type {AddressInfo} from 'node:net';
import {setImmediate} from 'node:timers/promises';
import * as tls from 'node:tls';
import {beforeAll, beforeEach, describe, expect, jest, test} from '@jest/globals';
import {scheduleHandshakes} from '../../source/chat/server/endpoint/sockets/http-server.ts';
import {ConnectionQuota} from '../../source/common/sockets/connection-quota.ts';
import {createGuardedHttpServer} from '../../source/common/sockets/guarded-http-server.ts';
import {createSocketServer} from '../../source/common/sockets/socket-server.ts';
import {closeAfterTest, onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {pollUntil} from '../support/wait.ts';
import type {Listener} from './listeners.ts';
import {sendRecords, type TlsRecord} from './raw-records.ts';
import {frame, httpRequest, type Step, Stranger} from './stranger.ts';

// Every check of a signature, proof or key ends in one of these two functions.
const verify = jest.fn(crypto.verify);
const timingSafeEqual = jest.fn(crypto.timingSafeEqual);
jest.unstable_mockModule('node:crypto', () => ({...crypto, verify, timingSafeEqual}));
/** Replaces the IRC gateway's time limits, which are too long to wait for. */
const ircTimeoutMs = 5000;
jest.unstable_mockModule('node:tls', () => ({
	...tls,
	createServer: (options: tls.TlsOptions, accept: () => void) =>
		tls.createServer({...options, handshakeTimeout: ircTimeoutMs}, accept),
}));
const {startListeners} = await import('./listeners.ts');
const {ownCertificate} = await import('../../source/chat/device/own-certificate.ts');
const {registrationMs} = await import('../../source/irc/irc-connection.ts');

const checks = () => verify.mock.calls.length + timingSafeEqual.mock.calls.length;
const challengesTo = ({received}: Stranger) => received.split('"challenge"').length - 1;

const names = ['peers', 'clients', 'join', 'irc', 'web'] as const;
let listeners: Record<(typeof names)[number], Listener>;
beforeAll(async () => {
	listeners = await startListeners();
});
beforeEach(() => void jest.clearAllMocks());

/** Takes over a handshake in which the steps `rest` remain, starting with `next`. */
type Behavior = (stranger: Stranger, next: Step, rest: readonly Step[]) => Promise<void>;

const behaviors: Record<string, Behavior> = {
	'repeats a message after its answer': (stranger, next, rest) => stranger.follow([next, ...rest]),
	'pipelines copies of a message': (stranger, next, rest) =>
		stranger.follow(rest.with(0, {...next, bytes: next.bytes.repeat(50)})),
	'pipelines whole handshakes': (stranger, _, rest) => {
		const handshake = rest.map(({bytes}) => bytes).join('');
		return stranger.follow([{...rest.at(-1)!, bytes: handshake.repeat(50)}]);
	},
	'sends garbage': stranger => stranger.send('\xff\0[\r\n'.repeat(50)),
	'leaves within a message': (stranger, {bytes}) => stranger.send(bytes.slice(0, -1)),
	'resets within a message': (stranger, {bytes}) =>
		stranger.send(bytes.slice(0, -1)).then(() => stranger.reset()),
	'resets before the answer': (stranger, {bytes}) => stranger.send(bytes).then(() => stranger.reset()),
};

/** Shows that the listener still works, and that it has handled the earlier connections. Costs one check. */
async function expectRefusal(listener: Listener): Promise<void> {
	const stranger = new Stranger(listener);
	await stranger.follow(listener.steps);
	await stranger.leave();
	expect(stranger.received).toMatch(listener.steps.at(-1)!.answer);
}

/**
 * Sends single bytes, each in a piece of its own, and expects the listener to hang up long before it has
 * 2,000.
 */
async function expectHangUpOnPieces(stranger: Stranger): Promise<void> {
	let sent = 0;
	for (; sent < 2000 && !stranger.isClosed; sent++) await stranger.send('x').then(() => setImmediate());
	expect(sent).toBeLessThan(2000);
}

describe.each(names)('the listener for %s', name => {
	test('refuses wrong credentials after exactly one check', async () => {
		await expectRefusal(listeners[name]);
		expect(checks()).toBe(1);
	});

	test.each(Object.entries(behaviors))(
		'spends at most one challenge and one check on a stranger who %s',
		async (_, behave) => {
			const {steps} = listeners[name];
			for (const [index, next] of steps.entries()) {
				const before = checks();
				const stranger = new Stranger(listeners[name]);
				await stranger.follow(steps.slice(0, index));
				await behave(stranger, next, steps.slice(index));
				await stranger.leave();
				await expectRefusal(listeners[name]);
				expect(challengesTo(stranger)).toBeLessThanOrEqual(1);
				expect(checks() - before - 1).toBeLessThanOrEqual(1);
			}
		},
	);

	test('refuses an oversized message unchecked', async () => {
		const stranger = new Stranger(listeners[name]);
		await stranger.follow(listeners[name].oversized);
		expect(checks()).toBe(0);
	});
});

test('every listener hangs up on a stranger who falls silent or trickles, at any step', async () => {
	const schedule = setTimeout;
	const shorten = (run: () => void, ms?: number) => schedule(run, ms === registrationMs ? ircTimeoutMs : ms);
	const spy = jest.spyOn(globalThis, 'setTimeout').mockImplementation(shorten as typeof setTimeout);
	onCleanup(() => spy.mockRestore());
	const stall = async (listener: Listener, index: number, bytes: string) => {
		const stranger = new Stranger(listener);
		await stranger.follow(listener.steps.slice(0, index));
		stranger.trickle(bytes);
		await stranger.closed();
		expect(challengesTo(stranger)).toBeLessThanOrEqual(1);
	};
	const stalls = Object.values(listeners).flatMap(listener =>
		listener.steps.flatMap(({bytes}, index) => [
			stall(listener, index, ''),
			stall(listener, index, bytes.slice(0, -1)),
		]),
	);
	const beforeTls = Object.values(listeners).map(each => stall({...each, isEncrypted: false}, 0, ''));
	await Promise.all([...stalls, ...beforeTls]);
	expect(checks()).toBe(0);
});

describe.each(['peers', 'clients'] as const)('the socket.io server for %s', name => {
	const upgrade = () => listeners[name].steps[0]!;

	test.each([
		['a web page', 'Host:', 'Origin: http://localhost\r\nHost:'],
		['an old version of engine.io', 'EIO=4', 'EIO=3'],
		['an old version after the current one', 'EIO=4', 'EIO=4&EIO=3'],
		['to replace an open connection', '?', '?sid=SESSION&'],
		['to replace an open connection by an escaped name', '?', '?s%69d=SESSION&'],
	])('refuses %s', async (_, from, to) => {
		const [first, second] = [new Stranger(listeners[name]), new Stranger(listeners[name])];
		await first.follow([upgrade()]);
		const session = /"sid":"(.+?)"/.exec(first.received)![1]!;
		const bytes = upgrade().bytes.replace(from, to.replace('SESSION', session));
		await second.follow([{bytes, answer: /\r\n/}]);
		expect(second.received).toMatch(/^HTTP\/1.1 400 /);
	});

	test('hangs up on a flood of tiny records after a close frame', async () => {
		const stranger = new Stranger(listeners[name], {allowHalfOpen: true});
		await stranger.follow([upgrade(), {bytes: frame('', 0x88), answer: /\x88/}]);
		await expectHangUpOnPieces(stranger);
	});

	test('refuses long polling, and answers no further request', async () => {
		const stranger = new Stranger(listeners[name]);
		const poll = {bytes: httpRequest(`GET /${name}/?EIO=4&transport=polling HTTP/1.1`), answer: /\}/};
		await stranger.follow([poll, poll]);
		expect(stranger.received.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 400']);
	});

	test.each([
		['leaving and rejoining', frame('41') + frame('40')],
		['another namespace', frame('40/admin,')],
		['binary data', frame('4', 0x82)],
		['a message in many fragments', frame('6', 0x01) + frame('6', 0).repeat(20) + frame('6', 0x80)],
	])('reads no hello after %s', async (_, bytes) => {
		const {steps} = listeners[name];
		const stranger = new Stranger(listeners[name]);
		await stranger.follow(steps.with(2, {...steps[2]!, bytes: bytes + steps[2]!.bytes}));
		expect([challengesTo(stranger), checks()]).toEqual([1, 0]);
	});
});

test('the socket.io server for clients does not parse a hello that is deeply nested', async () => {
	const parse = jest.spyOn(JSON, 'parse');
	onCleanup(() => parse.mockRestore());
	const {steps} = listeners.clients;
	const nested = '['.repeat(100) + ']'.repeat(100);
	await new Stranger(listeners.clients).follow(
		steps.with(2, {...steps[2]!, bytes: frame(`42["hello",${nested}]`)}),
	);
	expect(parse).not.toHaveBeenCalledWith(expect.stringContaining(nested));
});

describe('the socket.io server for peers', () => {
	test.each([
		['a WebSocket ping', frame('', 0x89)],
		['a WebSocket pong', frame('', 0x8a)],
		['a heartbeat that was not asked for', frame('3')],
		['a noop', frame('6')],
		['an upgrade packet', frame('5')],
		['an open packet', frame('0')],
	])('reads no hello after %s', async (_, bytes) => {
		const {steps} = listeners.peers;
		const stranger = new Stranger(listeners.peers);
		await stranger.follow(steps.with(2, {...steps[2]!, bytes: bytes + steps[2]!.bytes}));
		expect(checks()).toBe(0);
	});

	test('reads the hello of a slow dialer, who has answered a ping first', async () => {
		const [upgrade, connect, hello] = listeners.peers.steps;
		const stranger = new Stranger(listeners.peers);
		await stranger.follow([upgrade!]);
		stranger.trickle(connect!.bytes);
		await stranger.follow([
			{bytes: '', answer: /\x81\x012/},
			{...hello!, bytes: frame('3') + hello!.bytes},
		]);
		expect(checks()).toBe(1);
	});
});

describe.each(['peers', 'clients', 'join', 'web'] as const)('the HTTP server for %s', name => {
	test.each([
		['an expectation', httpRequest('GET / HTTP/1.1', 'Expect: x')],
		['a wish to continue', httpRequest('GET / HTTP/1.1', 'Expect: 100-continue')],
		['no host', 'GET / HTTP/1.1\r\n\r\n'],
		['the path of engine.io', httpRequest(`GET /${name}/ HTTP/1.1`)],
	])('gives one answer to requests with %s, and parses few', async (_, bytes) => {
		const asker = new Stranger(listeners[name]);
		await asker.follow(Array<Step>(3).fill({bytes, answer: /HTTP\/1.1 [2-5]/}));
		expect(asker.received.match(/HTTP\/1.1 [2-5]/g)).toHaveLength(1);

		const onRequest = jest.fn();
		subscribe('http.server.request.start', onRequest);
		onCleanup(() => void unsubscribe('http.server.request.start', onRequest));
		const flooder = new Stranger(listeners[name]);
		await flooder.send(bytes.repeat(1000));
		await flooder.leave();
		expect(onRequest.mock.calls.length).toBeGreaterThan(0);
		expect(onRequest.mock.calls.length).toBeLessThan(30);
	});

	test('reads no request after endless blank lines', async () => {
		const {steps} = listeners[name];
		const stranger = new Stranger(listeners[name]);
		await stranger.follow(steps.with(0, {...steps[0]!, bytes: '\r\n'.repeat(20_000) + steps[0]!.bytes}));
		expect(checks()).toBe(0);
	});
});

describe.each(['join', 'irc'] as const)('the TLS server for %s', name => {
	test.each<[string, number, readonly TlsRecord[]]>([
		['a blank line', 1, ['\r', '\n']],
		['a flood of tiny records', 0, [...'\r'.repeat(600), '\n']],
	])('answers %s and a login with %d checks', async (_, count, records) => {
		const {port, steps} = listeners[name];
		await sendRecords(port, [...records, ...steps.map(({bytes}) => bytes)]);
		await expectRefusal(listeners[name]);
		expect(checks() - 1).toBe(count);
	});

	test('reads a login after a key update, and the next one from the same address', async () => {
		const {port, steps} = listeners[name];
		const login = steps.map(({bytes}) => bytes);
		await sendRecords(port, [{updatesKeys: true}, ...login]);
		expect(checks()).toBe(1);
		await sendRecords(port, login);
		expect(checks()).toBe(2);
	});

	test('refuses an expensive key exchange', async () => {
		const socket = tls.connect({
			host: '127.0.0.1',
			port: listeners[name].port,
			ecdhCurve: 'P-521',
			rejectUnauthorized: false,
		});
		onCleanup(() => socket.destroy());
		await expect(once(socket, 'secureConnect')).rejects.toBeDefined();
	});
});

describe('pieces that wait unread', () => {
	async function listen(server: Server): Promise<Stranger> {
		await once(closeAfterTest(server).listen(0, '127.0.0.1'), 'listening');
		return new Stranger({port: (server.address() as AddressInfo).port, isEncrypted: false});
	}

	test('count while the IRC gateway has paused a stranger at its limit on lines', async () => {
		const stranger = new Stranger(listeners.irc);
		await stranger.send('\n'.repeat(4000));
		await expectHangUpOnPieces(stranger);
	});

	test('count while a WebSocket is paused', async () => {
		const server = createGuardedHttpServer(() => {}, new ConnectionQuota(1));
		const {engine} = createSocketServer(server, {path: '/peers/'});
		const stranger = await listen(server);
		const [[connection]] = await Promise.all([
			once(engine, 'connection'),
			stranger.follow(listeners.peers.steps.slice(0, 1)),
		]);
		connection.request.socket.pause();
		await expectHangUpOnPieces(stranger);
	});

	test.each([
		['an unencrypted', false],
		['an encrypted', true],
	])('count while %s connection waits for its turn', async (_, isEncrypted) => {
		const certificate = isEncrypted ? await ownCertificate(temporaryDirectory()) : undefined;
		const server = createGuardedHttpServer(() => {}, new ConnectionQuota(1), certificate);
		scheduleHandshakes(server, {add() {}});
		await expectHangUpOnPieces(await listen(server));
	});
});

test('the IRC gateway hangs up on a stranger who keeps renegotiating', async () => {
	const options = {rejectUnauthorized: false, maxVersion: 'TLSv1.2'} as const;
	const socket = tls.connect({...options, host: '127.0.0.1', port: listeners.irc.port}).resume();
	let handshakes = 0;
	socket
		.on('error', () => {})
		.on('secure', () =>
			globalThis.setImmediate(() => handshakes++ < 20 && socket.renegotiate(options, () => {})),
		);
	await new Promise(resolve => socket.once('close', resolve));
	expect(handshakes).toBeGreaterThan(1);
	expect(handshakes).toBeLessThan(10);
});

test("a node's port evicts the oldest stranger once its quota is full", async () => {
	const {join} = listeners;
	const oldest = new Stranger(join);
	await oldest.send('\r\n');
	await Promise.all(Array.from({length: 256}, () => new Stranger({...join, isEncrypted: false}).send('')));
	await expectRefusal(join);
	await oldest.follow(join.steps);
	expect(checks()).toBe(1);
});

test('a connection keeps an error listener after an upgrade, since an earlier answer may still fail', async () => {
	const server = closeAfterTest(createGuardedHttpServer(() => {}, new ConnectionQuota(1)));
	await once(server.listen(0, '127.0.0.1'), 'listening');
	const {port} = server.address() as AddressInfo;
	void new Stranger({port, isEncrypted: false}).send(listeners.peers.steps[0]!.bytes);
	const [, socket] = await once(server, 'upgrade');
	expect(() => socket.emit('error', new Error('EPIPE'))).not.toThrow();
	socket.destroy();
});

test('a reset during the check of an upgrade is harmless, even if the check is slow (CVE-2026-160211)', async () => {
	const server = createGuardedHttpServer(() => {}, new ConnectionQuota(1));
	const checking = Promise.withResolvers<IncomingMessage>();
	closeAfterTest(createSocketServer(server, {path: '/peers/', allowRequest: checking.resolve}));
	await once(server.listen(0, '127.0.0.1'), 'listening');
	const stranger = new Stranger({port: (server.address() as AddressInfo).port, isEncrypted: false});
	void stranger.send(listeners.peers.steps[0]!.bytes);
	const {socket} = await checking.promise;
	stranger.reset();
	// An error without a listener would fail the test as an uncaught exception.
	await pollUntil(() => socket.destroyed, 'the reset');
	expect(socket.errored).toMatchObject({code: 'ECONNRESET'});
});
