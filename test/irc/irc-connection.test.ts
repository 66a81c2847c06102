import {once} from 'node:events';
import {type AddressInfo, connect, createServer, type Socket} from 'node:net';
import {setImmediate} from 'node:timers/promises';
import {expect, test} from '@jest/globals';
import {IrcConnection, type IrcHost} from '../../source/irc/irc-connection.ts';
import {onCleanup} from '../support/cleanup.ts';
import {pollUntil} from '../support/wait.ts';

/** A stub gateway, with only the members that an unregistered connection uses. */
const host = {linesPerSecond: 1_000_000, outputDelayMs: 0, onEnded() {}, onClosed() {}} as unknown as IrcHost;

async function open() {
	const server = createServer().listen(0, '127.0.0.1');
	await once(server, 'listening');
	const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
	const [socket] = (await once(server, 'connection')) as [Socket];
	server.close();
	onCleanup(() => {
		for (const each of [client, socket]) each.destroy();
	});
	const received = {text: ''};
	client.on('error', () => {});
	client.on('data', data => {
		received.text += data;
	});
	return {client, socket, received, connection: new IrcConnection(socket, host)};
}

test('an overlong line is discarded as it arrives', async () => {
	const {client, socket, received, connection} = await open();
	const input = `PING :first\r\n${'x'.repeat(5000)}`;
	client.write(input);
	await pollUntil(() => socket.bytesRead === input.length, 'the input has arrived');
	expect(connection.hasUnhandledInput).toBe(false);
	client.write('PING :its end\r\nPING :next\r\n');
	await pollUntil(() => received.text.includes(':next'), 'the next line is answered');
	expect(received.text).toMatch(/^.*:first\r\n.* 417 .*\r\n.*:next\r\n$/);
});

test('a busy connection reads only a little ahead, and then handles every line in order', async () => {
	const {client, socket, received, connection} = await open();
	for (let count = 0; count < 20; count++) connection.beginMessage();
	const tokens = Array.from({length: 2500}, (_, index) => `${index}`.padStart(400, '0'));
	const input = tokens.map(token => `PING :${token}\r\n`).join('');
	client.write(input);
	await pollUntil(() => socket.isPaused() || socket.bytesRead === input.length, 'reading has ended');
	// The limit, and the chunk that has crossed it.
	expect(socket.bytesRead - socket.readableLength).toBeLessThanOrEqual(2 * 65_536);
	expect(received.text).toBe('');
	for (let count = 0; count < 20; count++) connection.endMessage();
	await pollUntil(() => received.text.endsWith(`${tokens.at(-1)}\r\n`), 'the last line is answered');
	expect(received.text.match(/\d{400}/g)).toEqual(tokens);
});

test('output is counted in bytes, and flushed without another call', async () => {
	const {received, connection} = await open();
	for (const line of ['é\r\n', Buffer.from('e\r\n')]) connection.write(line);
	expect(connection.unreadBytes).toBe(7);
	await pollUntil(() => received.text === 'é\r\ne\r\n', 'the output has arrived');
	expect(connection.unreadBytes).toBe(0);
});

test('a client that leaves megabytes unread is disconnected', async () => {
	const {client, socket, connection} = await open();
	client.pause();
	// This is more than the kernel's buffers take.
	connection.write(Buffer.alloc(64 * 2 ** 20));
	await setImmediate();
	expect(socket.destroyed).toBe(true);
});
