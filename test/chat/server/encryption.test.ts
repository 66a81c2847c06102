/** @stall-free-clock */
import {once} from 'node:events';
import {appendFileSync, readFileSync, writeFileSync} from 'node:fs';
import {createServer as createHttpServer, type IncomingMessage} from 'node:http';
import {get} from 'node:https';
import {type AddressInfo, connect, createServer} from 'node:net';
import {join} from 'node:path';
import {text} from 'node:stream/consumers';
import {beforeAll, expect, test} from '@jest/globals';
import {generate} from 'selfsigned';
import {WebSocket} from 'ws';
import {Client} from '../../../source/chat/client/client.ts';
import {ReplicaConnection} from '../../../source/chat/client/connection/connection.ts';
import {ensureCertificate} from '../../../source/chat/model/configuration/certificate.ts';
import type {ClusterConfig} from '../../../source/chat/model/configuration/cluster.ts';
import {newSecret, writeSecretFile} from '../../../source/chat/model/configuration/cluster-secret.ts';
import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import {helloOf, newCredentials, signedPersonOf} from '../../../source/chat/model/people/credentials.ts';
import {paths} from '../../../source/chat/model/protocol/events.ts';
import {ensureDataDirectory} from '../../../source/replication/disk/private-files.ts';
import {systemHost} from '../../../source/replication/index.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {textOfBytes} from '../../support/text-of-bytes.ts';
import {InProcessCluster, until, untilDescribed} from './test-cluster.ts';

let cluster: InProcessCluster;
let encrypted: ClusterConfig;

beforeAll(async () => {
	cluster = await InProcessCluster.create(1);
	encrypted = await encryptedConfig(0);
	await Promise.all([0, 1, 2].map(id => cluster.start(id, {cluster: encrypted})));
});

/**
 * Returns the cluster's configuration with TLS enabled. The certificate is made for the secret in the data
 * directory of replica `dataOf`.
 */
async function encryptedConfig(dataOf: number): Promise<ClusterConfig> {
	const data = cluster.dataDirectory(dataOf);
	const path = join(data, 'cluster.json');
	const {f, replicas} = cluster.config;
	const addresses = replicas.map(({id, host, port}) => ({id, host, port}));
	writeFileSync(path, JSON.stringify({f, tls: true, open: true, replicas: addresses}));
	expect(() => readConfig(path)).toThrow(/certificate: is missing.*paxos-chat secret/);
	expect(await ensureCertificate(path, {data})).toBe(true);
	const text = readFileSync(path, 'utf8');
	expect(await ensureCertificate(path, {data})).toBe(false);
	expect(readFileSync(path, 'utf8')).toBe(text);
	return readConfig(path);
}

const clientOf = (config: ClusterConfig) => cluster.connect({cluster: config});

// With TLS, a write completes only in a later turn of the event loop.
test('a gateway can attach more people at once than the send queue has room for their profiles', async () => {
	const address = encrypted.replicas[0]!;
	const credentials = await cluster.operator();
	const outcome = Promise.withResolvers<string>();
	const people = 4000;
	let profiles = 0;
	const connection: ReplicaConnection = closeAfterTest(
		new ReplicaConnection({
			address,
			connectTimeoutMs: 60_000,
			hello: challenge => helloOf('client', credentials, challenge, address.certificate),
			onWelcome() {
				// Widen TCP's window first, so that the replica can read all attachments in one turn.
				const receipt = {bytes: 0, padding: 'x'.repeat(500_000)};
				for (let count = 0; count < 20; count++) connection.emit('received', receipt);
				const person = signedPersonOf(newCredentials(), connection.challenge!, address.certificate);
				for (let index = 0; index < people; index++)
					connection.emit('attachSessions', {secrets: [`${index}`.padEnd(32, '.')], person});
			},
			onServerEvent({name}) {
				if (name === 'profile' && ++profiles === people) outcome.resolve('all attached');
			},
			onClosed: ({reason}) => outcome.resolve(reason),
		}),
	);
	expect(await outcome.promise).toBe('all attached');
});

test('no plaintext is visible on the wire', async () => {
	const captured: Buffer[] = [];
	const tap = createServer(inner => {
		const outer = connect(encrypted.replicas[0]!.port, '127.0.0.1');
		for (const [from, to] of [
			[inner, outer],
			[outer, inner],
		] as const) {
			from.on('data', data => captured.push(data));
			from.on('error', () => to.destroy());
			from.pipe(to);
		}
	}).listen(0, '127.0.0.1');
	await once(tap, 'listening');
	const {port} = tap.address() as AddressInfo;
	const replicas = encrypted.replicas.map(address => ({...address, port}));
	const client = new Client({cluster: {...encrypted, replicas}, via: 0});
	expect(await client.session('alice').submit('the password is swordfish')).toMatchObject({status: 'ok'});
	client.close();
	tap.close();
	expect(captured.length).toBeGreaterThan(5);
	const wire = Buffer.concat(captured).toString('latin1');
	expect(wire).not.toMatch(/swordfish|alice|socket\.io|nonce/);
	expect(cluster.chatLog(0).toString()).toContain('swordfish');
});

test('a replica survives a stranger whose connection is destroyed while it joins the namespace', async () => {
	const url = `wss://127.0.0.1:${encrypted.replicas[0]!.port}${paths.clients}?EIO=4&transport=websocket`;
	const stranger = new WebSocket(url, {rejectUnauthorized: false});
	const [[{socket}]] = await Promise.all([once(stranger, 'upgrade'), once(stranger, 'message')]);
	// Both packets arrive in one read, and the forbidden one takes effect first.
	socket.cork();
	stranger.send('40');
	stranger.send('40/other,');
	socket.uncork();
	await once(stranger, 'close');
	expect(await clientOf(encrypted).session('bob').submit('still here')).toMatchObject({status: 'ok'});
});

test('a client refuses replicas with a different certificate, and says why', async () => {
	const other = await InProcessCluster.create(0);
	const path = join(other.path, 'cluster.json');
	writeFileSync(path, JSON.stringify({f: 0, tls: true, replicas: [{id: 0, host: 'localhost', port: 1}]}));
	await ensureCertificate(path, {data: other.dataDirectory(0)});
	const {certificate} = readConfig(path).replicas[0]!;
	const client = clientOf({
		...encrypted,
		replicas: encrypted.replicas.map(address => ({...address, certificate: certificate!})),
	});
	await untilDescribed(client, text => text.includes('different certificate'));
});

test.each([
	['is not valid yet', '2100-01-01', '2200-01-01'],
	['has expired', '1970-01-01', '2001-01-01'],
])(
	'a custom certificate works even if it %s, and can be renewed with the same key',
	async (_, notBefore, notAfter) => {
		const dated = await InProcessCluster.create(1);
		const subject = [{name: 'commonName', value: 'own'}];
		const dates = {notBeforeDate: new Date(notBefore), notAfterDate: new Date(notAfter)};
		const old = await generate(subject, {keyType: 'ec', ...dates});
		const renewed = await generate(subject, {
			keyType: 'ec',
			keyPair: {privateKey: old.private, publicKey: old.public},
		});
		const configWith = (certificate: string) => ({
			...dated.config,
			replicas: dated.config.replicas.map(address => ({...address, certificate})),
		});
		for (const [id, {cert}] of [old, renewed].entries()) {
			appendFileSync(join(dated.dataDirectory(id), 'secret'), old.private);
			await dated.start(id, {cluster: configWith(cert)});
		}

		for (const via of [0, 1]) {
			const replicas = configWith(old.cert).replicas.filter(({id}) => id === via);
			const client = dated.connect({cluster: {...dated.config, replicas}});
			expect(await client.session(`member${via}`).submit(textOfBytes(4000))).toMatchObject({status: 'ok'});
		}
	},
);

test('a client without the certificate gets no answer', async () => {
	const client = clientOf(cluster.config);
	await until(
		() => client.store.getSnapshot().connection.state === 'offline',
		() => client.store.getSnapshot().connection.description,
	);
	expect(client.store.getSnapshot().connection.description).toContain('r0 connection lost');
});

test("a replica exports its certificate's expiry time as a metric", async () => {
	const {port, certificate} = encrypted.replicas[0]!;
	const request = get({host: 'localhost', port, path: '/metrics', ca: certificate, servername: 'paxos-chat'});
	const [response] = (await once(request, 'response')) as [IncomingMessage];
	const expiry = Date.parse('9999-12-31') / 1000;
	expect(await text(response)).toContain(`\npaxos_chat_certificate_expiry_timestamp_seconds ${expiry}\n`);
});

test('a client sends nothing to a server without TLS', async () => {
	const received: string[] = [];
	const server = createHttpServer((request, response) => {
		received.push(request.url ?? '');
		response.end();
	}).listen(0, '127.0.0.1');
	await once(server, 'listening');
	const {port} = server.address() as AddressInfo;
	const client = clientOf({...encrypted, replicas: encrypted.replicas.map(address => ({...address, port}))});
	await untilDescribed(client, text => text.includes('does not use TLS'));
	server.close();
	expect(received).toEqual([]);
});

test('a replica does not start with a certificate that belongs to another secret', async () => {
	const {path: data} = await InProcessCluster.create(0);
	await ensureDataDirectory(join(data, 'other'));
	await writeSecretFile({data: join(data, 'other')}, {secret: newSecret(systemHost)});
	await cluster.stop(2);
	const start = cluster.start(2, {cluster: encrypted, dataDirectory: join(data, 'other')});
	await expect(start).rejects.toThrow(/does not belong to the secret/);
});
