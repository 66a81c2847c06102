import {assume} from '../harness/expectations.ts';
import {singleClusterScenario} from '../harness/scenario.ts';

/** Lengths of the pauses, in suspicion timeouts. */
const pauseTimeouts = [1, 3, 10];

/** A process that was stopped does not notice it: when it continues, it still considers itself the leader. */
export const pausedLeader = singleClusterScenario({
	name: 'paused-leader',
	description:
		'the leader is stopped by SIGSTOP for one, three and ten suspicion timeouts, and continues as if it still led',
	repetitions: {unit: 'pauses of each length', defaultCount: 1},

	async run(cluster, repetitions) {
		const viewChanges: number[] = [];
		cluster.startClients();
		for (let round = 1; round <= repetitions; round++) {
			for (const timeouts of pauseTimeouts) {
				await cluster.waitForMessages(100);
				const leader = await cluster.waitForLeader();
				const {view} = cluster;
				const pausedAt = await cluster.pause(leader, timeouts * cluster.cluster.electionTimeoutMs);
				await cluster.outageAfter(pausedAt);
				await cluster.waitForLeader();
				await cluster.waitForMessages(200);
				viewChanges.push(cluster.expectViewChanges(view, 1));
			}
		}

		assume('another replica takes over during a pause', Math.max(...viewChanges) === 1, 'none');
		return `pauses of ${pauseTimeouts.join(', ')} suspicion timeouts cost ${viewChanges.join(', ')} view changes, and no message`;
	},
});
