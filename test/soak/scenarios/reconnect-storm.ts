import {monotonicMs} from '../../../source/common/monotonic.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {type LoadClients, longestWaitMs} from '../../../source/demo/harness/load-clients.ts';
import {singleClusterScenario} from '../../../source/demo/harness/scenario.ts';
import type {TestCluster} from '../../../source/demo/harness/test-cluster.ts';

/** The longest allowed wait, both for clients of the killed leader and for new clients after its restart. */
const maxWaitSeconds = 10;
/** A kill costs one view change, or two if the next in line is slow. */
const maxViewChanges = 2;
/**
 * The fraction of clients that must stay on the leader. On a loaded machine some fail over before the kill.
 */
const minClientShare = 1 / 4;
/** The number of client processes. Each client has its own connection. */
const processes = 2;

/** All clients of a killed leader reconnect at the same moment, during the view change. */
export const reconnectStorm = singleClusterScenario({
	name: 'reconnect-storm',
	description:
		'the leader is killed with hundreds of clients: they all reconnect to the others at once, and each is answered within ten seconds',
	repetitions: {unit: 'clients of the leader', defaultCount: 300},

	async run(cluster, clients) {
		cluster.startClients();
		const leader = await cluster.waitForLeader();
		const load = await connectClients(cluster, leader, clients);
		const {view} = cluster;
		const killedAt = await cluster.kill(leader);
		await cluster.waitUntil(
			'each client of the killed leader has an answer',
			() => load.answeredClients(killedAt) >= clients,
			{seconds: maxWaitSeconds},
		);
		const waitedMs = Math.round(monotonicMs() - killedAt);
		cluster.expectViewChanges(view, maxViewChanges);
		await cluster.restart(leader);
		await cluster.waitForCatchUp(leader);
		await load.stop();

		const viewBefore = cluster.view;
		const newLoad = await connectClients(cluster, leader, clients);
		const longestMs = longestWaitMs(newLoad.answersSince(0));
		cluster.expectInTime(
			`new clients wait for ${maxWaitSeconds} s at most`,
			longestMs <= 1000 * maxWaitSeconds,
			`${longestMs} ms`,
		);
		cluster.expectViewChanges(viewBefore);
		return `${clients} clients of a killed leader were answered by others within ${waitedMs} ms`;
	},
});

/** Starts clients on one replica, and resolves once each has received an acknowledgement. */
async function connectClients(cluster: TestCluster, via: ReplicaId, clients: number): Promise<LoadClients> {
	const load = cluster.startClients({processes, clients: Math.ceil(clients / processes), via});
	await cluster.waitUntil(
		`${clients} clients of replica ${via} have an answer`,
		// The replica's reported client count lags behind the acknowledgements, so wait for both.
		() =>
			load.answeredClients() >= clients && (cluster.status(via)?.clients ?? 0) >= minClientShare * clients,
		{seconds: 30, progress: () => load.answeredClients()},
	);
	return load;
}
