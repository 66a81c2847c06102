import {monotonicMs} from '../../../source/common/monotonic.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {expect} from '../../../source/demo/harness/expectations.ts';
import {singleClusterScenario} from '../../../source/demo/harness/scenario.ts';
import type {TestCluster} from '../../../source/demo/harness/test-cluster.ts';
import {slowDiskEnvironment, slowDownDisk} from '../harness/slow-disk.ts';

/** A sync delay longer than any election timeout, which models a stalled disk. */
const stalledSyncMs = 30_000;
/** A sync delay that is too short to justify replacing the leader. */
const slowSyncMs = 100;
/** A leader with a stalled disk must be replaced within this time, even if it still sends heartbeats. */
const maxOutageMs = 5000;

/** Slows down a follower's disk, then the leader's, and finally stalls the leader's disk. */
export const slowDisk = singleClusterScenario({
	name: 'slow-disk',
	description:
		'syncs take 100 ms longer on a follower, then on the leader, which stays in place; at 30 s it is replaced',
	repetitions: {unit: 'messages per disk fault', defaultCount: 100},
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
		return `a slow disk caused no failover; a stalled disk did, and service resumed after ${outageMs} ms`;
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
