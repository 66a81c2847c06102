import {monotonicMs} from '../../../source/common/monotonic.ts';
import {assume} from '../../../source/demo/harness/expectations.ts';
import {singleClusterScenario} from '../../../source/demo/harness/scenario.ts';
import {isQueueFull} from '../harness/replica-log.ts';
import {heapMegabytes, smallHeapTunables} from '../harness/small-heap.ts';

/** The queue capacity of each replica, far below the number of concurrent requests. */
const queueRequests = 64;
const messageBytes = 4000;
const processes = 3;
const clientsPerProcess = 100;
/** The time within which the original clients must be served again after the overload. */
const maxRecoverySeconds = 10;
/** The highest median latency allowed after the overload, even on a slow machine. */
const maxMedianMs = 1000;

/** Checks that replicas reject requests beyond their queue capacity instead of running out of memory. */
export const overload = singleClusterScenario({
	name: 'overload',
	description: `${processes * clientsPerProcess} clients overload replicas that queue ${queueRequests} requests each: they get backpressure, the view is stable, and latency recovers afterwards`,
	repetitions: {unit: `thousands of messages of ${messageBytes} bytes`, defaultCount: 17},
	options: {heapMegabytes, tunables: {queueRequests, ...smallHeapTunables}},

	async run(cluster, thousands) {
		const earlierClients = cluster.startClients();
		await cluster.waitForMessages(500);
		const {view} = cluster;
		const crowd = cluster.startClients({processes, clients: clientsPerProcess, size: messageBytes});
		const acknowledged = () => crowd.answersSince(0).length;
		await cluster.waitUntil(
			`${thousands * 1000} messages of the crowd are acknowledged`,
			() => acknowledged() >= thousands * 1000,
			{progress: acknowledged},
		);
		await crowd.stop();
		const overAt = monotonicMs();
		for (const id of cluster.alive)
			assume(`the queue of replica ${id} is full`, cluster.linesOf(id).some(isQueueFull), 'never');
		const megabytes = Math.round((acknowledged() * messageBytes) / 1_048_576);
		assume(`more is sent than fits into ${heapMegabytes} MB`, megabytes >= heapMegabytes, `${megabytes} MB`);

		await cluster.waitUntil(
			'each earlier client is answered again',
			() => earlierClients.answeredClients(overAt) === earlierClients.answeredClients(),
			{seconds: maxRecoverySeconds},
		);
		await cluster.waitForMessages(500);
		cluster.expectViewChanges(view);
		const latencies = cluster
			.answersSince(overAt)
			.filter(({start}) => start > overAt)
			.map(({start, end}) => Math.round(end - start))
			.sort((a, b) => a - b);
		const medianMs = latencies[latencies.length >> 1]!;
		cluster.expectInTime(`a median latency of ${maxMedianMs} ms at most`, medianMs <= maxMedianMs, medianMs);
		return `${megabytes} MB were sent to heaps of ${heapMegabytes} MB; afterwards the median latency was ${medianMs} ms, and the view did not change`;
	},
});
