import {subscribe, unsubscribe} from 'node:diagnostics_channel';
import {once} from 'node:events';
import {createServer as createHttpServer} from 'node:http';
import {createServer as createHttpsServer} from 'node:https';
import {type AddressInfo, connect, createServer, type Server, type Socket} from 'node:net';
import {getCACertificates, setDefaultCACertificates} from 'node:tls';
import {describe, expect, jest, test} from '@jest/globals';
import {generate} from 'selfsigned';
import {type WebSocket, WebSocketServer} from 'ws';
import {dial} from '../../../source/common/sockets/dial.ts';
import {connectWithProxy} from '../../../source/common/sockets/proxy.ts';
import {closeAfterTest, onCleanup} from '../../support/cleanup.ts';
import {failLookup, newHostName, replaceResolver} from '../../support/resolver.ts';
import {setVariable} from '../../support/set-variable.ts';
import {pollUntil} from '../../support/wait.ts';

const {cert, private: key} = await generate([{name: 'commonName', value: 'test'}], {
	keyType: 'ec',
	algorithm: 'sha256',
	extensions: [{name: 'subjectAltName', altNames: [{type: 7, ip: '127.0.0.1'}]}],
});
const createWebServer = (hasTls: boolean) => (hasTls ? createHttpsServer({cert, key}) : createHttpServer());

async function listen(server: Server): Promise<number> {
	server.on('connection', socket => {
		socket.on('error', () => {});
		onCleanup(() => socket.destroy());
	});
	await once(closeAfterTest(server).listen(0, '127.0.0.1'), 'listening');
	return (server.address() as AddressInfo).port;
}

/** Returns the TCP sockets that this process opens from now on, in order. */
function watchSockets(): readonly Socket[] {
	const sockets: Socket[] = [];
	const onSocket = (message: unknown) => sockets.push((message as {socket: Socket}).socket);
	subscribe('net.client.socket', onSocket);
	onCleanup(() => unsubscribe('net.client.socket', onSocket));
	return sockets;
}

/** Starts and selects a proxy, which is the only way to reach a host name. */
async function startProxy(scheme: string) {
	const proxy = createWebServer(scheme === 'https');
	const trusted = getCACertificates();
	setDefaultCACertificates([cert]);
	onCleanup(() => setDefaultCACertificates(trusted));
	setVariable('HTTPS_PROXY', `${scheme}://127.0.0.1:${await listen(proxy)}`);
	replaceResolver(() => failLookup('ENOTFOUND'));
	return proxy;
}

/** Dials with stopped timers, so that no timeout of a library can close the connection. */
function startDial(host: string, port: number, hasTls: boolean) {
	jest.useFakeTimers({doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate', 'performance']});
	onCleanup(() => jest.useRealTimers());
	const sockets = watchSockets();
	const socket = dial(
		{host, port, ...(hasTls && {certificate: cert})},
		{path: '/', query: {}, maxFrameBytes: 1000, connect: connectWithProxy, onStep() {}},
	);
	const untilGoneInASecond = () => {
		jest.advanceTimersByTime(1000);
		return pollUntil(() => sockets[0]!.closed, 'the TCP socket to close');
	};
	return {socket, untilGoneInASecond};
}

describe.each([
	{hasTls: false, proxy: undefined},
	{hasTls: true, proxy: undefined},
	{hasTls: false, proxy: 'http'},
	{hasTls: true, proxy: 'http'},
	{hasTls: true, proxy: 'https'},
])('dial (TLS: $hasTls, proxy: $proxy)', ({hasTls, proxy}) => {
	async function dialTo(server: Server) {
		const port = await listen(server);
		if (!proxy) return startDial('127.0.0.1', port, hasTls);
		(await startProxy(proxy)).on('connect', (_request, client) => {
			const upstream = connect(port, '127.0.0.1');
			for (const each of [client, upstream]) each.on('error', () => {});
			onCleanup(() => upstream.destroy());
			client.write('HTTP/1.1 200 OK\r\n\r\n');
			client.pipe(upstream).pipe(client);
		});
		return startDial(newHostName(), port, hasTls);
	}

	async function openWebSocket() {
		const server = createWebServer(hasTls);
		const accepted = once(new WebSocketServer({server}), 'connection');
		const dialed = await dialTo(server);
		const [peer] = (await accepted) as [WebSocket];
		return {...dialed, peer};
	}

	async function openConnection() {
		const opened = await openWebSocket();
		const {peer, socket} = opened;
		peer.send(`0${JSON.stringify({sid: 'a', upgrades: [], pingInterval: 60_000, pingTimeout: 60_000})}`);
		await once(peer, 'message');
		peer.send('40{"sid":"b"}');
		await pollUntil(() => socket.connected, 'socket.io to connect');
		return opened;
	}

	test('releases its socket if the server never sends a byte', async () => {
		const server = createServer({allowHalfOpen: true});
		const {socket, untilGoneInASecond} = await dialTo(server);
		const [peer] = await once(server, 'connection');
		await once(peer, 'data');
		socket.disconnect();
		await untilGoneInASecond();
	});

	test('releases its socket if the server never answers the upgrade', async () => {
		const server = createWebServer(hasTls);
		const {socket, untilGoneInASecond} = await dialTo(server);
		await once(server, 'upgrade');
		socket.disconnect();
		await untilGoneInASecond();
	});

	test('releases its socket if the server freezes after the upgrade', async () => {
		const {peer, socket, untilGoneInASecond} = await openWebSocket();
		peer.pause();
		socket.disconnect();
		await untilGoneInASecond();
	});

	test('releases its socket if the server freezes while data is unsent', async () => {
		const {peer, socket, untilGoneInASecond} = await openConnection();
		peer.pause();
		socket.emit('large', 'x'.repeat(20_000_000)).disconnect();
		await untilGoneInASecond();
	});

	test('releases its socket if the server disconnects and then freezes', async () => {
		const {peer, socket, untilGoneInASecond} = await openConnection();
		peer.send('41');
		peer.pause();
		await pollUntil(() => socket.disconnected, 'socket.io to disconnect');
		await untilGoneInASecond();
	});

	test('delivers what was sent just before it closed', async () => {
		const {peer, socket} = await openConnection();
		const frames: string[] = [];
		peer.on('message', frame => frames.push(String(frame)));
		socket.emit('presence', []).emit('readMarks', []).disconnect();
		jest.advanceTimersByTime(999);
		await once(peer, 'close');
		expect(frames).toEqual(['42["presence",[]]', '42["readMarks",[]]', '41']);
	});
});

test.each(['http', 'https'])('dial releases its socket if an %s proxy never answers', async scheme => {
	const proxy = await startProxy(scheme);
	const {socket, untilGoneInASecond} = startDial(newHostName(), 7100, true);
	await once(proxy, 'connect');
	socket.disconnect();
	await untilGoneInASecond();
});
