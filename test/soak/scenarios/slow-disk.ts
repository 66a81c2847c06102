import {monotonicMs} from '../../../source/common/monotonic.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {expect} from '../../../source/demo/harness/expectations.ts';
import {singleClusterScenario} from '../../../source/demo/harness/scenario.ts';
import type {TestCluster} from '../../../source/demo/harness/test-cluster.ts';
import {slowDiskEnvironment, slowDownDisk} from '../harness/slow-disk.ts';

/** Longer than any suspicion timeout: a disk that makes no progress. */
const stalledSyncMs = 30_000;
/** Not slow enough to replace a leader. */
const slowSyncMs = 100;
/** A leader with a stalled disk must be replaced within this, also if it still sends heartbeats. */
const maxOutageMs = 5000;

/** First a slow disk of a follower, then of the leader, then a stalled disk of the leader. */
export const slowDisk = singleClusterScenario({
	name: 'slow-disk',
	description:
		'every sync takes 100 ms longer, of a follower and then of the leader, which stays; then 30 s, and another one leads',
	repetitions: {unit: 'messages under each disk', defaultCount: 100},
	options: {environment: slowDiskEnvironment},

	async run(cluster, messages) {
		cluster.startClients();
		await cluster.waitForMessages(100);
		const leader = await cluster.waitForLeader();
		const {view} = cluster;
		await runWithSlowDisk(cluster, (leader + 1) % cluster.replicaCount, slowSyncMs, messages);
		cluster.expectViewChanges(view);
		await runWithSlowDisk(cluster, leader, slowSyncMs, messages);
		cluster.expectViewChanges(view, 1);
		const stalled = await cluster.waitForLeader();
		const outageMs = await runWithSlowDisk(cluster, stalled, stalledSyncMs, messages);
		cluster.expectInTime(`an answer within ${maxOutageMs} ms`, outageMs <= maxOutageMs, outageMs);
		const next = await cluster.waitForLeader();
		expect('another replica takes over from a leader with a stalled disk', next !== stalled, next);
		await cluster.waitForMessages(100);
		return `a slow disk replaced no leader; one that stalled did, with an answer after ${outageMs} ms`;
	},
});

async function runWithSlowDisk(
	cluster: TestCluster,
	id: ReplicaId,
	delayMs: number,
	messages: number,
): Promise<number> {
	const heal = await slowDownDisk(cluster, id, delayMs);
	const outageMs = await cluster.outageAfter(monotonicMs());
	await cluster.waitForMessages(messages);
	await heal();
	return outageMs;
}
