import {once} from 'node:events';
import {type ClientHttp2Session, connect} from 'node:http2';
import {setTimeout as sleep} from 'node:timers/promises';
import {messageBytes, serveRuns} from './timed-run.ts';

/**
 * Generates load for etcd, whose members' client URLs are the arguments. It calls the leader's gRPC method
 * `Put` directly, because the usual npm client saturates before etcd does.
 */
const urls = process.argv.slice(2);

/** Resolves with the index of the leader, once there is one. */
async function findLeader(): Promise<number> {
	const metricsOf = (url: string) =>
		fetch(`${url}/metrics`).then(
			response => response.text(),
			() => '',
		);
	for (; ; await sleep(100)) {
		const metrics = await Promise.all(urls.map(metricsOf));
		const index = metrics.findIndex(text => /^etcd_server_is_leader 1$/m.test(text));
		if (index !== -1) return index;
	}
}

/** Encodes a `PutRequest` as a gRPC message. Key and value must be ASCII, and shorter than 128 bytes. */
function encodePut(key: string, value: string): Buffer {
	const field = (number: number, text: string) => [(number << 3) | 2, text.length, ...Buffer.from(text)];
	const fields = [...field(1, key), ...field(2, value)];
	return Buffer.from([0, 0, 0, 0, fields.length, ...fields]);
}

const headers = {
	':method': 'POST',
	':path': '/etcdserverpb.KV/Put',
	'content-type': 'application/grpc',
	te: 'trailers',
};

function put(connection: ClientHttp2Session, request: Buffer): Promise<void> {
	return new Promise((resolve, reject) => {
		let status: unknown;
		const stream = connection.request(headers).on('error', reject);
		stream.on('trailers', trailers => {
			status = trailers['grpc-status'];
		});
		stream.on('close', () => (status === '0' ? resolve() : reject(new Error('etcd has refused a write'))));
		stream.resume().end(request);
	});
}

let leader = await findLeader();

serveRuns(({clients, sessionsPerConnection}, onAcknowledged) => {
	const connections = Array.from({length: clients / sessionsPerConnection}, () => connect(urls[leader]!));
	let isRunning = true;
	const keepSending = async (_: unknown, client: number) => {
		const connection = connections[Math.floor(client / sessionsPerConnection)]!;
		const request = encodePut(`client-${client}`, 'x'.repeat(messageBytes));
		while (isRunning) {
			const sentAt = performance.now();
			await put(connection, request);
			onAcknowledged(client, performance.now() - sentAt);
		}
	};
	const ended = Promise.all(connections.map(each => once(each, 'connect'))).then(() =>
		Promise.all(Array.from({length: clients}, keepSending)),
	);

	return async () => {
		isRunning = false;
		await ended;
		for (const connection of connections) connection.close();
		const before = leader;
		leader = await findLeader();
		return {view: leader, viewChanges: Number(leader !== before)};
	};
});
