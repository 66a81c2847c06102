import {describe, expect, test} from '@jest/globals';
import {defaults} from '../../../source/chat/cluster.ts';
import {findUnreachable} from '../../../source/chat/server/listen.ts';

/** Stands for the name of a Debian machine, whose /etc/hosts has a line such as `127.0.1.1 ant`. */
const ownName = '127.1';

/** A cluster whose first replica has this address, and the second one that of another machine. */
const clusterWith = (host: string, bind = host, other = '192.0.2.7') => ({
	...{...defaults, f: 1, open: true},
	replicas: [
		{id: 0, host, port: 7100, bind},
		{id: 1, host: other, port: 7100, bind: other},
	],
});

describe('findUnreachable', () => {
	test('names a replica that listens to its own machine only, as its name is a loopback address there', async () => {
		expect(await findUnreachable(0, clusterWith(ownName))).toMatch(
			/^other machines cannot reach r0 at 127\.1 \(127\.0\.0\.1 on this machine\): in cluster\.json, give r0 "bind": "0\.0\.0\.0"$/,
		);
		expect(await findUnreachable(0, clusterWith('127.0.0.1'))).toMatch(
			/at 127\.0\.0\.1: in cluster\.json, give r0 an address of this machine as "host", and "bind": "0\.0\.0\.0"$/,
		);
		expect(await findUnreachable(0, clusterWith('192.0.2.6', '127.0.0.1'))).toMatch(/give r0 "bind"/);
	});

	test('has nothing to say where others can reach it, or need not', async () => {
		expect(await findUnreachable(0, clusterWith(ownName, '0.0.0.0'))).toBeUndefined();
		expect(await findUnreachable(1, clusterWith(ownName))).toBeUndefined();
		expect(await findUnreachable(0, clusterWith('localhost', 'localhost', '127.0.0.2'))).toBeUndefined();
	});
});
