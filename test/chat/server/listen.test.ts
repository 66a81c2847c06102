import {describe, expect, test} from '@jest/globals';
import {defaults} from '../../../source/chat/model/configuration/cluster.ts';
import {findUnencrypted, findUnreachable} from '../../../source/chat/server/listen.ts';

/** Simulates a Debian host name, which /etc/hosts maps to loopback with a line such as `127.0.1.1 ant`. */
const ownName = '127.1';

/** Creates a cluster whose first replica has this address and whose second is on another machine. */
const clusterWith = (host: string, bind = host, other = '192.0.2.7') => ({
	...{...defaults, f: 1, open: true},
	replicas: [
		{id: 0, host, port: 7100, bind},
		{id: 1, host: other, port: 7100, bind: other},
	],
});

describe('findUnreachable', () => {
	test('warns about a replica whose host name resolves to a loopback address', async () => {
		expect(await findUnreachable(0, clusterWith(ownName))).toMatch(
			/^other machines cannot reach r0 at 127\.1 \(127\.0\.0\.1 on this machine\): in cluster\.json, give r0 "bind": "0\.0\.0\.0"$/,
		);
		expect(await findUnreachable(0, clusterWith('127.0.0.1'))).toMatch(
			/at 127\.0\.0\.1: in cluster\.json, give r0 an address of this machine as "host", and "bind": "0\.0\.0\.0"$/,
		);
		expect(await findUnreachable(0, clusterWith('192.0.2.6', '127.0.0.1'))).toMatch(/give r0 "bind"/);
	});

	test('does not warn if the replica is reachable or all replicas are local', async () => {
		expect(await findUnreachable(0, clusterWith(ownName, '0.0.0.0'))).toBeUndefined();
		expect(await findUnreachable(1, clusterWith(ownName))).toBeUndefined();
		expect(await findUnreachable(0, clusterWith('localhost', 'localhost', '127.0.0.2'))).toBeUndefined();
	});
});

test('findUnencrypted warns only about a public bind address without TLS', () => {
	const cluster = clusterWith('127.0.0.1', '0.0.0.0', '127.0.0.2');
	expect(findUnencrypted(0, cluster)).toMatch(/unencrypted connections on 0\.0\.0\.0.*"tls": true/);
	expect(findUnencrypted(1, cluster)).toBeUndefined();
	const replicas = cluster.replicas.map(replica => ({...replica, certificate: 'PEM'}));
	expect(findUnencrypted(0, {...cluster, replicas})).toBeUndefined();
});
