import {once} from 'node:events';
import {createServer as createHttpServer} from 'node:http';
import {type AddressInfo, connect, createServer, type Server} from 'node:net';
import {pipeline} from 'node:stream';
import {setTimeout as sleep} from 'node:timers/promises';
import {createServer as createTlsServer} from 'node:tls';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {Monitor} from '../../../../source/chat/admin/monitor/monitor.ts';
import {ReplicaConnection} from '../../../../source/chat/client/connection/connection.ts';
import {ownCertificate} from '../../../../source/chat/device/own-certificate.ts';
import type {ReplicaAddress} from '../../../../source/chat/model/configuration/cluster.ts';
import {helloOf, newCredentials} from '../../../../source/chat/model/people/credentials.ts';
import {freePorts} from '../../../../source/demo/harness/cluster-files.ts';
import {deriveCredentials} from '../../../../source/node/joining/credentials.ts';
import {HttpJoinChannel} from '../../../../source/node/joining/http-join-channel.ts';
import {createSystemEnvironment} from '../../../../source/replication/index.ts';
import {closeAfterTest, onCleanup} from '../../../support/cleanup.ts';
import {failLookup, newHostName, replaceResolver} from '../../../support/resolver.ts';
import {setVariable} from '../../../support/set-variable.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';
import {waitTimeoutMs} from '../../../support/wait.ts';
import {InProcessCluster, untilDescribed} from '../../server/test-cluster.ts';

let cluster: InProcessCluster;

beforeAll(async () => {
	cluster = await InProcessCluster.create(1);
	await cluster.startAll();
});

const withNames = ({config}: InProcessCluster) => ({
	...config,
	replicas: config.replicas.map(replica => ({...replica, host: newHostName()})),
});

async function listen(server: Server): Promise<number> {
	server.on('connection', socket => onCleanup(() => socket.destroy()));
	await once(closeAfterTest(server).listen(0, '127.0.0.1'), 'listening');
	return (server.address() as AddressInfo).port;
}

/** Connects to r0 under a new name. Resolves with "welcome", or the reason for the failure. */
function attempt(changes: Partial<ReplicaAddress> = {}, timeoutMs = waitTimeoutMs): Promise<string> {
	const address = {...withNames(cluster).replicas[0]!, ...changes};
	const {promise, resolve} = Promise.withResolvers<string>();
	const connection = new ReplicaConnection({
		address,
		connectTimeoutMs: timeoutMs,
		lookupTimeoutMs: timeoutMs,
		hello: challenge => helloOf('client', newCredentials(), challenge, undefined),
		onWelcome: () => resolve('welcome'),
		onServerEvent() {},
		onClosed: ({reason}) => resolve(reason),
	});
	return promise.finally(() => connection.close());
}

describe('a fallback address', () => {
	test('is dialed if the first address refuses the connection or stays silent', async () => {
		const {host, port} = cluster.config.replicas[0]!;
		const [closed] = await freePorts(1);
		for (const first of [closed!, await listen(createServer())])
			expect(await attempt({host, port: first, fallback: {host, port}}, 3000)).toBe('welcome');
		expect(await attempt({host, port: closed!, fallback: {host, port: closed!}})).toBe('is not running');
	});
});

describe('slow steps', () => {
	test('replicas, clients, monitors and joining nodes outlast a silent first name server', async () => {
		const slow = await InProcessCluster.create(1);
		const named = withNames(slow);
		replaceResolver(host => (host === '127.0.0.1' ? [host] : sleep(5500, ['127.0.0.1'])));
		await Promise.all([0, 1, 2].map(id => slow.start(id, {cluster: named})));
		const states = new Set<string>();
		const client = slow.connect({
			cluster: withNames(slow),
			onConnectionStatus: ({state}) => states.add(state),
		});
		const [port] = await freePorts(1);
		const channel = new HttpJoinChannel({address: `127.0.0.1:${port}`}, await deriveCredentials({}));
		await channel.listen(async () => ({status: 404, body: '{}'}));
		closeAfterTest(channel.httpServer);
		const address = `${newHostName()}:${port}`;
		const [failure, report, response] = await Promise.all([
			client.session('ann').open(),
			closeAfterTest(new Monitor({cluster: named})).once(),
			channel.post(address, '{}', 5000),
		]);
		expect(failure).toBeUndefined();
		expect(states).not.toContain('offline');
		expect(report.replicas.map(({state}) => state)).not.toContain('down');
		expect(response.status).toBe(404);
	});

	test('a client passes a replica whose lookup never ends', async () => {
		const named = withNames(cluster);
		replaceResolver(host => (host === named.replicas[0]!.host ? new Promise(() => {}) : ['127.0.0.1']));
		await untilDescribed(cluster.connect({cluster: named, via: 0}), text => text === 'online via r1');
	});

	test('a failure names the step that stalled', async () => {
		replaceResolver(() => new Promise(() => {}));
		const silent = {host: '127.0.0.1', port: await listen(createServer())};
		const {cert} = await ownCertificate();
		const attempts = [{}, {...silent, certificate: cert}, silent].map(address => attempt(address, 1000));
		expect(await Promise.all(attempts)).toEqual([
			'no answer from DNS',
			'no answer to the TLS handshake',
			'no answer to the handshake',
		]);
	});
});

describe('HTTPS_PROXY', () => {
	/**
	 * Starts and selects a proxy that takes every name for this machine. Returns each request's credentials.
	 */
	async function startProxy(status: number | 'silent', prefix = 'http://') {
		const requests: string[] = [];
		const proxy = createHttpServer().on('connect', ({url, headers}, client) => {
			requests.push(headers['proxy-authorization'] ?? 'none');
			if (status !== 'silent') client.write(`HTTP/1.1 ${status} Status\r\n\r\n`);
			if (status === 200)
				pipeline(client, connect(Number(url!.split(':')[1]), '127.0.0.1'), client, () => {});
		});
		setVariable('HTTPS_PROXY', `${prefix}127.0.0.1:${await listen(proxy)}`);
		return requests;
	}

	test.each([
		['http://', 'none'],
		['', 'none'],
		['http://CORP%5Cbob:100%25@', `Basic ${btoa('CORP\\bob:100%')}`],
		['http://ann:p%40ss@', `Basic ${btoa('ann:p@ss')}`],
	])('a client connects through the proxy at %shost:port', async (prefix, credentials) => {
		replaceResolver(() => failLookup('ENOTFOUND'));
		const requests = await startProxy(200, prefix);
		expect(await attempt()).toBe('welcome');
		expect(requests).toEqual([credentials]);
	});

	test('the certificate stays pinned', async () => {
		replaceResolver(() => failLookup('ENOTFOUND'));
		await startProxy(200);
		const [own, other] = [await ownCertificate(), await ownCertificate(temporaryDirectory())];
		const toReplica = () => connect(cluster.config.replicas[0]!.port, '127.0.0.1');
		const port = await listen(
			createTlsServer(own, client => pipeline(client, toReplica(), client, () => {})),
		);
		expect(await attempt({port, certificate: own.cert})).toBe('welcome');
		expect(await attempt({port, certificate: other.cert})).toMatch(/^has a different certificate/);
	});

	test.each([403, 'silent'] as const)('a client connects directly if the proxy fails: %s', async status => {
		replaceResolver(() => ['127.0.0.1']);
		const requests = await startProxy(status);
		expect(await attempt()).toBe('welcome');
		expect(requests).toHaveLength(1);
	});

	test('a failure of both routes names both problems', async () => {
		replaceResolver(() => failLookup('ENOTFOUND'));
		await startProxy(407);
		expect(await attempt()).toBe('no such host (HTTPS_PROXY: status 407)');
		setVariable('HTTPS_PROXY', `http://127.0.0.1:${await freePorts(1)}`);
		expect(await attempt()).toBe('no such host (HTTPS_PROXY: ECONNREFUSED)');
	});

	test.each(['CORP\\bob:pw', 'bob:100%', 'bob:p#w', 'bob:12/3', 'bob:?'])(
		'the login %s is reported as needing percent-encoding, without being shown',
		async login => {
			replaceResolver(() => failLookup('ENOTFOUND'));
			setVariable('all_proxy', `http://${login}@127.0.0.1:1`);
			expect(await attempt()).toBe(
				'no such host (all_proxy: invalid URL; percent-encode any login, with %5C for \\ and %25 for %)',
			);
		},
	);

	test('a failure inside the tunnel names the proxy', async () => {
		replaceResolver(() => new Promise(() => {}));
		await startProxy(200);
		const port = await listen(createServer(socket => socket.end()));
		expect(await attempt({port})).toBe('connection lost (through HTTPS_PROXY)');
		const silent = {port: await listen(createServer())};
		expect(await attempt(silent, 1000)).toBe('no answer to the handshake (through HTTPS_PROXY)');
	});

	test('replicas, loopback and hosts in NO_PROXY bypass the proxy', async () => {
		replaceResolver(() => ['127.0.0.1']);
		const requests = await startProxy(200);
		const {network} = await createSystemEnvironment({httpServer: createHttpServer()});
		await new Promise<void>((onOpen, onError) => {
			const listener = {onStep() {}, onBytes() {}, onEvent() {}, onClose() {}, onOpen, onError};
			closeAfterTest(network.dial(withNames(cluster).replicas[0]!, 1, listener));
		});
		expect(await attempt({host: 'localhost'})).toBe('welcome');
		setVariable('NO_PROXY', '.invalid');
		expect(await attempt()).toBe('welcome');
		expect(requests).toHaveLength(0);
	});
});
