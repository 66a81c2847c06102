import {once} from 'node:events';
import {connect} from 'node:net';
import {setTimeout as sleep} from 'node:timers/promises';
import {messageBytes, serveRuns} from './timed-run.ts';

/**
 * Generates load for NATS JetStream, whose servers' URLs are the arguments. It speaks the text protocol to
 * the stream's leader directly, so that no client library limits the result.
 */
const ports = process.argv.slice(2).map(url => Number(new URL(url).port));
const stream = 'bench';
let connectionCount = 0;

/** Connects to a server. Each client of the connection may have one request in flight. */
async function open(port: number) {
	const socket = connect({host: '127.0.0.1', port, noDelay: true}).setEncoding('latin1');
	await once(socket, 'connect');
	const inbox = `inbox${connectionCount++}`;
	const waiting: Array<(reply: string) => void> = [];
	let rest = '';
	let recipient: number | undefined;
	socket.on('data', (data: string) => {
		// Every reply is JSON on one line.
		const lines = (rest + data).split('\r\n');
		rest = lines.pop()!;
		for (const line of lines) {
			if (recipient !== undefined) waiting[recipient]!(line);
			else if (line === 'PING') socket.write('PONG\r\n');
			recipient = line.startsWith('MSG ')
				? Number.parseInt(line.slice(`MSG ${inbox}.`.length), 10)
				: undefined;
		}
	});
	socket.write(`CONNECT {"verbose":false}\r\nSUB ${inbox}.* 1\r\n`);
	return {
		request: (subject: string, payload: string, client = 0) =>
			new Promise<string>(resolve => {
				waiting[client] = resolve;
				socket.write(`PUB ${subject} ${inbox}.${client} ${payload.length}\r\n${payload}\r\n`);
			}),
		close: () => socket.destroy(),
	};
}

/** Creates the stream unless it exists, and resolves with the index of its leader, once there is one. */
async function findLeader(): Promise<number> {
	const settings = JSON.stringify({name: stream, storage: 'file', num_replicas: ports.length});
	for (; ; await sleep(100)) {
		const connection = await open(ports[0]!).catch(() => undefined);
		if (!connection) continue;
		// Servers without a leader do not answer.
		const created = connection.request(`$JS.API.STREAM.CREATE.${stream}`, settings);
		const reply = await Promise.race([created, sleep(1000, '')]);
		connection.close();
		const [, index] = /"leader":"s(\d)"/.exec(reply) ?? [];
		if (index !== undefined) return Number(index);
	}
}

let leader = await findLeader();

serveRuns(({clients, sessionsPerConnection}, onAcknowledged) => {
	const opened = Promise.all(
		Array.from({length: clients / sessionsPerConnection}, () => open(ports[leader]!)),
	);
	const text = 'x'.repeat(messageBytes);
	let isRunning = true;
	const keepSending = async (_: unknown, client: number) => {
		const {request} = (await opened)[Math.floor(client / sessionsPerConnection)]!;
		while (isRunning) {
			const sentAt = performance.now();
			const reply = await request(stream, text, client % sessionsPerConnection);
			if (reply.includes('"error"')) throw new Error(`NATS has refused a write: ${reply}`);
			onAcknowledged(client, performance.now() - sentAt);
		}
	};
	const ended = Promise.all(Array.from({length: clients}, keepSending));

	return async () => {
		isRunning = false;
		await ended;
		for (const connection of await opened) connection.close();
		const before = leader;
		leader = await findLeader();
		return {view: leader, viewChanges: Number(leader !== before)};
	};
});
