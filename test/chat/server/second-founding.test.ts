/** @stall-free-clock */
import {cp, rm} from 'node:fs/promises';
import {expect, test} from '@jest/globals';
import {AdminClient} from '../../../source/chat/admin/monitor/admin-client.ts';
import {type ClusterConfig, withReplicas} from '../../../source/chat/model/configuration/cluster.ts';
import {secretPath} from '../../../source/chat/model/configuration/cluster-secret.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {waitTimeoutMs} from '../../support/wait.ts';
import {frequentSnapshots, type InProcessCluster, startCluster, until} from './test-cluster.ts';

/** Replaces r1 and r2 with r3 and r4. Resolves with the configuration of the resulting cluster. */
async function replaceTwo(cluster: InProcessCluster): Promise<ClusterConfig> {
	const ports = await freePorts(2);
	const added = ports.map((port, index) => ({id: 3 + index, host: '127.0.0.1', port}));
	const old = cluster.config.replicas.map(({id, host, port}) => ({id, host, port}));
	const places = [
		...old.map(place => (place.id === 0 ? place : {...place, isLeaving: true as const})),
		...added,
	];
	const client = cluster.connect({credentials: await cluster.operator()});
	expect(await client.administer({type: 'changeReplicas', places, after: 0}, 'admin')).toBeUndefined();
	const moved = withReplicas(cluster.config, {places: [old[0]!, ...added]});
	for (const {id} of added) {
		await cluster.shareSecret(id);
		await cluster.start(id, {cluster: moved});
	}

	await Promise.all([1, 2].map(id => cluster.untilFatal(id)));
	client.close();
	cluster.fatalErrors.clear();
	return moved;
}

/** Starts the replicas in cluster.json with empty storage and the old secret, and runs `found`. */
async function foundAgain(cluster: InProcessCluster): Promise<void> {
	const secretFile = secretPath({data: cluster.dataDirectory(3)});
	for (const {id} of cluster.config.replicas) {
		await rm(cluster.dataDirectory(id), {recursive: true});
		await cluster.start(id, {secretFile});
	}

	await cp(secretFile, secretPath({data: cluster.dataDirectory(0)}));
	const {secret} = await cluster.operator();
	const admin = new AdminClient({
		cluster: cluster.config,
		secret: secret!,
		nick: () => 'admin',
		timeoutMs: waitTimeoutMs,
	});
	// The command fails until r0 has heard from the others.
	await until(async () => (await admin.execute(0, {kind: 'found'})).ok, 'the second founding', 20);
}

test.each([
	['the journal', {}],
	['a checkpoint', frequentSnapshots],
])('a second founding never mixes with a cluster that recovers from %s', async (_source, settings) => {
	const cluster = await startCluster(1, settings);
	const moved = await replaceTwo(cluster);
	await cluster.runLoad(200, {cluster: moved});
	for (const id of [1, 2]) await cluster.stop(id);
	await cluster.untilCaughtUp();
	if (settings === frequentSnapshots) await Promise.all([3, 4].map(id => cluster.untilSnapshot(id)));
	for (const id of [0, 3, 4]) await cluster.stop(id);

	await foundAgain(cluster);
	await cluster.runLoad(1, {nick: 'second'});
	const nicksIn = (id: ReplicaId) => [...new Set(cluster.messages(id).map(({nick}) => nick))];

	// Both clusters have a replica 0 at the same address.
	for (const id of [3, 4]) await cluster.start(id, {cluster: moved});
	const refusal =
		/replica 0 at \S+ refuses this replica: it belongs to a cluster that was founded separately/;
	await until(
		() => [3, 4].every(id => refusal.test(cluster.logText(id))),
		() => `a refusal; r0 has messages of ${nicksIn(0)}, and logs\n${cluster.logText(0)}`,
	);
	await cluster.untilLogged(0, 'founded separately');

	// Each cluster still works, and has only its own messages.
	await cluster.runLoad(1, {nick: 'second'});
	await cluster.runLoad(1, {cluster: {...moved, replicas: moved.replicas.slice(1)}});
	const counts = () => [0, 1, 2, 3, 4].map(id => cluster.messages(id).length).join();
	await until(() => counts() === '2,2,2,201,201', counts);
	expect([nicksIn(3), nicksIn(0)]).toEqual([['[bänch]'], ['[second]']]);
	expect([...cluster.fatalErrors]).toEqual([]);
});
