import {once} from 'node:events';
import {connect} from 'node:net';
import {describe, expect} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {InProcessCluster} from '../chat/server/test-cluster.ts';
import {onCleanup} from '../support/cleanup.ts';
import {testWithAddresses} from '../support/tools.ts';
import {pollUntil} from '../support/wait.ts';
import {TestProcess} from './test-process.ts';

describe.each([
	['irc', 'NICK zed\r\nUSER z 0 * :z\r\n', ' 001 zed '],
	['web', 'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n', 'HTTP/1.1 200'],
])('`%s`', (command, request, expected) => {
	testWithAddresses('one address cannot use up the open files', async () => {
		const cluster = await InProcessCluster.create(0);
		await cluster.startAll();
		const [port] = (await freePorts(1)) as [number];
		const server = new TestProcess([command, '--listen', `127.0.0.1:${port}`], {
			cwd: cluster.path,
			prefix: ['sh', '-c', 'ulimit -n 200; exec "$@"', 'sh'],
		});
		onCleanup(() => server.stop('SIGKILL'));
		await server.waitForLog(/IRC clients connect|can open it/);
		const connectFrom = (localAddress: string) => {
			const socket = connect({host: '127.0.0.1', port, localAddress}).on('error', () => {});
			onCleanup(() => socket.destroy());
			return socket;
		};
		for (let count = 0; count < 250; count++) await once(connectFrom('127.0.0.9'), 'connect');

		const chunks: unknown[] = [];
		const other = connectFrom('127.0.0.1').on('data', chunk => chunks.push(chunk));
		other.write(request);
		await pollUntil(() => other.closed || chunks.join('').includes(expected), 'a response');
		expect(chunks.join('')).toContain(expected);
		expect(server.stderr).toContain('the open file limit is 200: accepting 136 connections');
	});
});
