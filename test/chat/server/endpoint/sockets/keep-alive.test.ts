import {once} from 'node:events';
import {type AddressInfo, connect, createServer} from 'node:net';
import {expect, test} from '@jest/globals';
import {ReplicaConnection} from '../../../../../source/chat/client/connection/connection.ts';
import {helloOf, newCredentials} from '../../../../../source/chat/model/people/credentials.ts';
import {onCleanup} from '../../../../support/cleanup.ts';
import {startEndpoint} from '../fixtures.ts';

const stepMs = 100;
const fast = 10_000_000;

/**
 * Connects through a proxy that, after the welcome, forwards this many bytes per second. Neither end learns
 * that the other has closed. Resolves with the first outcome of a probe that waits behind 100 KB of data.
 */
async function outcomeAt(up: number, down: number, behind: 'upload' | 'download'): Promise<string> {
	const {endpoint, port} = await startEndpoint();
	const outcome = Promise.withResolvers<string>();
	let rates = {up: fast, down: fast};
	const proxy = createServer(client => {
		const replica = connect(port, '127.0.0.1');
		for (const [from, to, direction] of [
			[client, replica, 'up'],
			[replica, client, 'down'],
		] as const) {
			let queue = Buffer.alloc(0);
			from.on('error', () => {});
			from.on('data', (data: Buffer) => {
				queue = Buffer.concat([queue, data]);
			});
			const timer = setInterval(() => {
				const bytes = (rates[direction] * stepMs) / 1000;
				to.write(queue.subarray(0, bytes));
				queue = queue.subarray(bytes);
			}, stepMs);
			onCleanup(() => {
				clearInterval(timer);
				from.destroy();
			});
		}

		replica.on('close', () => outcome.resolve('closed by the replica'));
	}).listen(0, '127.0.0.1');
	onCleanup(() => void proxy.close());
	await once(proxy, 'listening');

	const host = '127.0.0.1';
	const connection: ReplicaConnection = new ReplicaConnection({
		address: {id: 1, host, bind: host, port: (proxy.address() as AddressInfo).port},
		connectTimeoutMs: 60_000,
		hello: challenge => helloOf('client', newCredentials(), challenge, undefined),
		onWelcome() {
			rates = {up, down};
			const large = {slot: 0, bytes: 0, places: [], nextId: 0, padding: 'x'.repeat(100_000)};
			if (behind === 'upload') connection.emit('received', large);
			else endpoint.publisher.sendReplicas(large);
			connection.emit('hash', {slot: 0});
		},
		onServerEvent({name}) {
			if (name === 'hash') outcome.resolve('answered');
		},
		onClosed: ({reason}) => outcome.resolve(reason),
	});
	onCleanup(() => connection.close());
	return outcome.promise;
}

// The cases run side by side, because each takes more than ten seconds.
test('a connection lasts as long as it carries bytes at the minimum rate', async () => {
	const [upload, download, trickle, silence] = await Promise.all([
		outcomeAt(8000, fast, 'upload'),
		outcomeAt(fast, 8000, 'download'),
		outcomeAt(100, fast, 'upload'),
		outcomeAt(4000, 0, 'upload'),
	]);
	expect({upload, download, trickle, silence}).toEqual({
		upload: 'answered',
		download: 'answered',
		trickle: 'closed by the replica',
		silence: 'connection lost',
	});
});
