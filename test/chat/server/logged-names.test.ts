/** @stall-free-clock */
import {expect, test} from '@jest/globals';
import {newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {checkedNamePattern, nickPattern} from '../../../source/chat/model/protocol/limits.ts';
import {connectClient, createRequest} from './endpoint/fixtures.ts';
import {startCluster} from './test-cluster.ts';

test.each(['eve', null])(
	'the log names the authenticated person (%s), whatever nick they send',
	async nick => {
		const cluster = await startCluster(0, {writeBytesPerSecond: 24});
		const credentials = newCredentials();
		await cluster.connect().session('alice').open();
		if (nick) await cluster.connect({credentials}).session(nick).open();
		const client = await connectClient(cluster.config.replicas[0]!.port, credentials);
		client.socket.emit('faultCommand', {kind: 'kill', by: 'alice'});
		client.attachSessions('a');
		client.submit(...[1, 2, 3, 4, 5, 6].map(sequence => createRequest('a', sequence, 'x'.repeat(4000))));
		await cluster.untilLogged(0, 'write rate');
		const names = cluster.logText(0).match(/(?<=^127\.0\.0\.1: )\S+/gm)!;
		expect(names).toEqual(Array(2).fill(nick ?? expect.stringContaining('nameless')));
		// Monitors require a name, but the label must not be one that somebody could take.
		expect([checkedNamePattern.test(names[0]), nickPattern.test(names[0])]).toEqual([true, nick !== null]);
	},
);
