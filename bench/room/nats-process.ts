import {setTimeout as sleep} from 'node:timers/promises';
import {DeliverPolicy, jetstream, jetstreamManager, StorageType} from '@nats-io/jetstream';
import {connect} from '@nats-io/transport-node';
import {serveRooms} from './timed-room.ts';

/**
 * People who use the Node client of NATS JetStream, whose servers' URLs are the arguments. Each has a
 * connection to the stream's leader, and an ordered consumer, which is how NATS reads a stream without gaps.
 */
const urls = process.argv.slice(2);
const stream = 'room';
const timeout = 30_000;

/** The servers' certificate is self-signed. */
const connectTo = (url: string) =>
	connect({servers: url, ...(url.startsWith('tls:') && {tls: {rejectUnauthorized: false}})});

/** Creates the stream, and resolves with the URL of its leader, once there is one. */
async function createStream(): Promise<string> {
	const settings = {name: stream, subjects: [stream], num_replicas: urls.length, storage: StorageType.File};
	for (; ; await sleep(100)) {
		const connection = await connectTo(urls[0]!).catch(() => undefined);
		if (!connection) continue;
		const manager = await jetstreamManager(connection, {checkAPI: false, timeout: 1000});
		// Servers without a leader do not answer.
		const info = await manager.streams.add(settings).catch(() => undefined);
		await connection.close();
		if (info?.cluster?.leader) return urls[Number(info.cluster.leader.slice(1))]!;
	}
}

const leaderUrl = await createStream();

serveRooms(async (_, onText) => {
	const connection = await connectTo(leaderUrl);
	const client = jetstream(connection, {timeout});
	const consumer = await client.consumers.getPushConsumer(stream, {deliver_policy: DeliverPolicy.New});
	const messages = await consumer.consume({callback: message => onText(message.string())});
	return {
		write: text => client.publish(stream, text, {timeout}),
		async leave() {
			messages.stop();
			await consumer.delete();
			await connection.close();
		},
	};
});
