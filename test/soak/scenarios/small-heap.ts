import {assume} from '../../../source/demo/harness/expectations.ts';
import {singleClusterScenario} from '../../../source/demo/harness/scenario.ts';
import {slowDiskEnvironment, slowDownDisk} from '../harness/slow-disk.ts';
import {heapMegabytes, smallHeapTunables} from '../harness/small-heap.ts';

const messageBytes = 4000;
/**
 * The sync delay of one follower in the second half. That follower must not buffer everything that the others
 * send.
 */
const syncDelayMs = 10_000;

/** Replicas process more data than fits into their heaps. Running out of memory fails the scenario. */
export const smallHeap = singleClusterScenario({
	name: 'small-heap',
	description: `replicas with a heap of ${heapMegabytes} MB apply more data than that, one of them partly with a stalled disk, and none runs out of memory`,
	repetitions: {unit: `thousands of messages of ${messageBytes} bytes`, defaultCount: 24},
	options: {
		environment: slowDiskEnvironment,
		heapMegabytes,
		tunables: smallHeapTunables,
	},

	async run(cluster, thousands) {
		cluster.startClients({clients: 32, size: messageBytes});
		await cluster.waitForMessages(thousands * 500);
		const follower = ((await cluster.waitForLeader()) + 1) % cluster.replicaCount;
		const heal = await slowDownDisk(cluster, follower, syncDelayMs);
		await cluster.waitForMessages(thousands * 500);
		await heal();
		// Allow a long timeout, because the follower may report no progress until it has caught up completely.
		await cluster.waitForCatchUp(follower, 300);
		const megabytes = Math.round((cluster.messages * messageBytes) / 1_048_576);
		assume(
			`more is applied than fits into ${heapMegabytes} MB`,
			megabytes > heapMegabytes,
			`${megabytes} MB`,
		);
		return `${megabytes} MB went through heaps of ${heapMegabytes} MB`;
	},
});
