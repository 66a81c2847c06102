import {assume} from '../harness/expectations.ts';
import {singleClusterScenario} from '../harness/scenario.ts';
import {summaryOf} from '../scenario-names.ts';

/** Durations of the pauses, in election timeouts. */
const pauseTimeouts = [1, 3, 10];

/** Suspends the leader, which still considers itself the leader when it resumes. */
export const pausedLeader = singleClusterScenario({
	...summaryOf('paused-leader'),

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
		return `pauses of ${pauseTimeouts.join(', ')} election timeouts caused ${viewChanges.join(', ')} view changes, and no message was lost`;
	},
});
