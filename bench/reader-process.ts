import assert from 'node:assert/strict';
import {readConfig} from '../source/chat/model/configuration/config.ts';
import {decodeMessagePage} from '../source/chat/model/protocol/client-codec.ts';
import {emit, join} from './raw-client.ts';

/**
 * Child process of the `crowd` benchmark, which connects many read-only clients to replica 0. It sends its
 * parent `live` once all have caught up, then the delivery latency in milliseconds of each message to every
 * hundredth client, and finally `complete` once all have received every message.
 */
const [, , configPath, count, lastPosition] = process.argv;
const {certificate, port} = readConfig(configPath!).replicas[0]!;
/** The number of concurrent handshakes. */
const concurrency = 50;
let left = Number(count);
let live = 0;
let complete = 0;

async function read(index: number): Promise<void> {
	const socket = await join({port, certificate, network: `127.0.${index % 250}.1`});
	socket.on('close', () => assert.fail('a reader has lost its connection'));
	await new Promise<void>(resolve => {
		let isLive = false;
		let position = 0;
		socket.on('message', data => {
			const frame = String(data);
			if (!frame.startsWith('42["messages"')) return;
			const page = decodeMessagePage(JSON.parse(frame.slice(2))[1])!;
			for (const message of page.messages) {
				assert.equal(message.position, ++position);
				if (isLive && index % 100 === 0) process.send!(Date.now() - message.at);
				if (position === Number(lastPosition) && ++complete === Number(count)) process.send!('complete');
			}

			if (page.isLive) resolve();
			else emit(socket, 'subscribe', {after: page.end});
			({isLive} = page);
		});
		emit(socket, 'subscribe', {after: 0});
	});
	if (++live === Number(count)) process.send!('live');
}

async function readAll(): Promise<void> {
	while (left > 0) await read(left--);
}

for (let index = 0; index < concurrency; index++) void readAll();
