import {once} from 'node:events';
import {request} from 'node:https';
import type {AddressInfo} from 'node:net';
import {createServer} from 'node:tls';
import {expect, jest, test} from '@jest/globals';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {deriveCredentials} from '../../../source/node/joining/credentials.ts';
import {HttpJoinChannel} from '../../../source/node/joining/http-join-channel.ts';
import {createSystemEnvironment} from '../../../source/replication/index.ts';
import {closeAfterTest, onCleanup} from '../../support/cleanup.ts';

const credentials = await deriveCredentials({secret: 's'.repeat(32)});

test('a node whose replica has not started yet is not mistaken for a different program', async () => {
	const [port] = (await freePorts(1)) as [number];
	const channel = new HttpJoinChannel({address: `127.0.0.1:${port}`}, credentials);
	const {network} = await createSystemEnvironment({
		httpServer: channel.httpServer,
		certificate: credentials.tls.ca,
	});
	await channel.listen(async () => ({status: 503, body: '{}'}));
	onCleanup(() => network.close());
	const {promise, resolve} = Promise.withResolvers<unknown>();
	const listener = {onStep() {}, onOpen() {}, onBytes() {}, onEvent() {}, onClose() {}, onError: resolve};
	const connection = network.dial({id: 0, host: '127.0.0.1', port}, 1, listener);
	onCleanup(() => connection.close());
	expect(await promise).toEqual({kind: 'unreachable', text: 'is not ready yet'});
});

test('a request whose handler fails is still answered', async () => {
	const address = `127.0.0.1:${await freePorts(1)}`;
	const channel = new HttpJoinChannel({address}, credentials);
	await channel.listen(() => Promise.reject(new RangeError('too deep')));
	closeAfterTest(channel.httpServer);
	expect(await channel.post(address, '{}', 60_000)).toMatchObject({status: 400});
});

test('a request from a web page is refused before it is handled', async () => {
	const address = `127.0.0.1:${await freePorts(1)}`;
	const channel = new HttpJoinChannel({address}, credentials);
	const answer = jest.fn(async () => ({status: 200, body: '{}'}));
	await channel.listen(answer);
	closeAfterTest(channel.httpServer);
	// The channel has checked its own certificate with a request.
	answer.mockClear();
	const headers = {origin: 'http://evil.example'};
	const options = {method: 'POST', headers, rejectUnauthorized: false};
	const [response] = await once(request(`https://${address}/join`, options).end('{}'), 'response');
	expect(response.resume().statusCode).toBe(403);
	expect(answer).not.toHaveBeenCalled();
});

test.each([
	['an upgrade', 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n', 101],
	['only an interim response', 'HTTP/1.1 100 Continue\r\n\r\n', 'rejected'],
	['a truncated body', 'HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n{', 'rejected'],
	['an overlong body', `HTTP/1.1 200 OK\r\n\r\n${'x'.repeat(70_000)}`, 'rejected'],
	['another protocol', 'SSH-2.0\r\n', 'rejected'],
])('a request that is answered with %s settles', async (_, answer, outcome) => {
	const server = createServer(credentials.tls, socket =>
		socket.on('error', () => {}).once('data', () => socket.end(answer)),
	);
	await once(closeAfterTest(server).listen(0, '127.0.0.1'), 'listening');
	const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
	const response = new HttpJoinChannel({address}, credentials).post(address, '{}', 60_000);
	expect(await response.then(({status}) => status).catch(() => 'rejected')).toBe(outcome);
});
