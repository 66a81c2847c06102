import {expect, test} from '@jest/globals';
import {readSecret} from '../../../source/chat/model/configuration/cluster-secret.ts';
import {newCredentials} from '../../../source/chat/model/people/credentials.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {InProcessCluster, until, untilDescribed} from './test-cluster.ts';

test('a silent user is present on all replicas, even while one of them is killed', async () => {
	const cluster = await InProcessCluster.create(1);
	const replicas = await cluster.spawnAll();
	const secret = await readSecret({data: cluster.dataDirectory(0)});
	const connect = (via: ReplicaId, nick: string, away: string | null = null) => {
		const credentials = {...newCredentials(), secret};
		const client = cluster.connect({credentials, via, subscribeFrom: 'now'});
		client.setPresence([{nick, rooms: ['#main'], away}]);
		return client;
	};

	const observer = connect(0, 'alice');
	const silent = connect(2, 'bob');
	/**
	 * Bob's states as seen by alice: his away message, null if he is not away, or undefined if he is offline.
	 */
	const seen: Array<string | null | undefined> = [];
	observer.store.subscribe(() => {
		const bob = observer.store.getSnapshot().people?.find(({nick}) => nick === 'bob');
		if (bob?.away !== seen.at(-1)) seen.push(bob?.away);
	});
	const untilSeen = (away: string | null | undefined) =>
		until(
			() => seen.length > 0 && seen.at(-1) === away,
			() => `${away}: ${JSON.stringify(observer.store.getSnapshot().people)}`,
		);
	await untilSeen(null);
	// Wait for the connections to settle, because clients fail over from a replica that has no quorum yet.
	for (const [client, id] of [
		[observer, 0],
		[silent, 2],
	] as const) {
		const connection = () => client.store.getSnapshot().connection;
		await until(
			() => connection().state === 'online',
			() => connection().description,
		);
		client.moveTo(id);
		await untilDescribed(client, text => text === `online via r${id}`);
	}

	replicas[2]!.process.kill('SIGKILL');
	// The old connection is dead, so this update can only arrive over a new one.
	silent.setPresence([{nick: 'bob', rooms: ['#main'], away: 'moved'}]);
	await untilSeen('moved');
	// Bob never appeared to leave during the failover.
	expect(seen).toEqual([null, 'moved']);
});
