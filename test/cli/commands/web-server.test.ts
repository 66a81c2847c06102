import {once} from 'node:events';
import {type IncomingMessage, get as request} from 'node:http';
import {connect} from 'node:net';
import {text as textOf} from 'node:stream/consumers';
import {setTimeout as sleep} from 'node:timers/promises';
import {describe, expect, test} from '@jest/globals';
import {WebServer, type WebServerOptions} from '../../../cli/commands/web/server.ts';
import {viewerProof} from '../../../source/chat/admin/monitor/viewer-proof.ts';
import {closeAfterTest, onCleanup} from '../../support/cleanup.ts';

async function start(options: Partial<WebServerOptions> = {}) {
	const server = closeAfterTest(
		new WebServer({page: '<html lang="en">', key: null, begin: () => '"now"', ...options}),
	);
	const port = await server.listen('127.0.0.1', 0);
	const get = (path: string, init?: RequestInit) => fetch(`http://127.0.0.1:${port}${path}`, init);
	/** Opens the event stream. Returns a function that reads at least `length` characters from it. */
	const follow = async (path = '/events') => {
		const {body} = await get(path);
		const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
		onCleanup(() => void reader.cancel().catch(() => {}));
		return async (length: number) => {
			let text = '';
			while (text.length < length) text += (await reader.read()).value;
			return text;
		};
	};
	return {server, port, get, follow};
}

test('serves the same page as the live view and as the playground', async () => {
	const {get, port} = await start();
	expect(await (await get('/')).text()).toBe(`<html data-port="${port}" lang="en">`);
	expect(await (await get('/playground')).text()).toBe('<html lang="en">');
});

test('sends every viewer the initial state, then each update', async () => {
	const {server, follow} = await start();
	const readers = [await follow(), await follow()];
	for (const read of readers) expect(await read(13)).toBe('data: "now"\n\n');
	server.send('"next"');
	for (const read of readers) expect(await read(14)).toBe('data: "next"\n\n');
});

test('rejects other methods, unknown paths and foreign hosts', async () => {
	const {get, port} = await start();
	for (const method of ['POST', 'PUT', 'DELETE', 'OPTIONS', 'HEAD'])
		expect((await get('/events', {method})).status).toBe(405);
	for (const path of ['/constructor', '/events/', '//'])
		expect([path, (await get(path)).status]).toEqual([path, 404]);
	const answerTo = async (text: string) => {
		const socket = connect(port, '127.0.0.1');
		onCleanup(() => socket.destroy());
		socket.write(text);
		const [answer] = (await once(socket, 'data')) as [Buffer];
		return answer.toString('latin1').split(' ')[1];
	};
	const statusFor = (host: string) => answerTo(`GET /events HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
	// DNS rebinding: an attacker's host name may have been pointed at this address after the page loaded.
	expect(await statusFor('stranger.example.org')).toBe('421');
	for (const host of ['localhost:8080', '192.168.1.2', '[::1]:8080', 'laptop.local:80'])
		expect([host, await statusFor(host)]).toEqual([host, '200']);
});

test('shows a closed chat only to viewers with the full link', async () => {
	const {get, follow} = await start({key: 'word'});
	for (const path of ['/events', '/events?', '/events?wor', '/events?word2', '/events?ward'])
		expect([path, (await get(path)).status]).toEqual([path, 403]);
	expect(await (await follow('/events?word'))(5)).toContain('now');
});

test('accepts a proof of the key only for its own challenge and port', async () => {
	const [{get, follow, port}, other] = [await start({key: 'word'}), await start({key: 'word'})];
	const challenge = (await (await get('/challenge')).text()).trim();
	const otherChallenge = (await (await other.get('/challenge')).text()).trim();
	for (const proof of [
		viewerProof('ward', port, challenge),
		viewerProof('word', other.port, challenge),
		viewerProof('word', port, otherChallenge),
	])
		expect((await get(`/events?${proof}`)).status).toBe(403);
	expect(await (await follow(`/events?${viewerProof('word', port, challenge)}`))(5)).toContain('now');
});

test('accepts a link to which another program has added parameters', async () => {
	const {follow, get} = await start({key: 'word'});
	expect((await get('/events?words&fbclid=1')).status).toBe(403);
	for (const query of ['word=', 'word&fbclid=1', 'utm_source=mail&word='])
		expect(await (await follow(`/events?${query}`))(5)).toContain('now');
});

describe('behind a reverse proxy', () => {
	/** Sends a request as Caddy does, with the host name that the browser has used. */
	async function forward(port: number, path: string): Promise<IncomingMessage> {
		const sent = request({host: '127.0.0.1', port, path, headers: {host: 'chat.example.org'}});
		const [response] = (await once(sent, 'response')) as [IncomingMessage];
		onCleanup(() => void response.destroy());
		return response;
	}

	test('asks the proxy not to hold back events', async () => {
		const {headers, body} = await (await start()).get('/events');
		await body!.cancel();
		expect(headers.get('x-accel-buffering')).toBe('no');
		expect(headers.get('cache-control')).toContain('no-transform');
	});

	test('serves a closed chat under any host name, because its key protects it', async () => {
		const {port} = await start({key: 'word'});
		const responses = await Promise.all(['/', '/events', '/events?word'].map(path => forward(port, path)));
		expect(responses.map(({statusCode}) => statusCode)).toEqual([200, 403, 200]);
	});

	test('says how to configure the proxy for an open chat', async () => {
		const response = await forward((await start()).port, '/');
		expect([response.statusCode, await textOf(response)]).toEqual([
			421,
			expect.stringContaining('header_up Host'),
		]);
	});
});

test('disconnects a viewer that stops reading, and keeps the others', async () => {
	const {server, port, follow} = await start();
	const read = await follow();
	await read(13);
	const silent = connect(port, '127.0.0.1');
	silent.on('error', () => {});
	silent.write('GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n');
	await once(silent, 'readable');
	const line = JSON.stringify('x'.repeat(1_000_000));
	// Send more than the kernel's socket buffers and the server's own limit can hold.
	for (let count = 0; count < 30; count++) {
		server.send(line);
		await read(line.length);
	}

	silent.resume();
	await once(silent, 'close');
	expect(silent.bytesRead).toBeLessThan(20_000_000);
	await sleep(0);
	server.send('"end"');
	expect(await read(5)).toContain('end');
});
