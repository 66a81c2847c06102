import {assume} from '../harness/expectations.ts';
import {singleClusterScenario} from '../harness/scenario.ts';
import {summaryOf} from '../scenario-names.ts';

/**
 * Duration of each isolation, in election timeouts. The follower suspects the leader for most of that time.
 */
const isolationTimeouts = 3;

/** Checks that a follower that suspected the leader while isolated causes no view change when it rejoins. */
export const isolatedRejoin = singleClusterScenario({
	...summaryOf('isolated-rejoin'),

	async run(cluster, repetitions) {
		const missed: number[] = [];
		cluster.startClients();
		while (missed.length < repetitions) {
			await cluster.waitForMessages(100);
			const leader = await cluster.waitForLeader();
			const {view} = cluster;
			const followers = cluster.alive.filter(id => id !== leader);
			const follower = followers[missed.length % followers.length]!;
			const heal = await cluster.isolate(follower);
			await Promise.all([
				cluster.waitForMessages(200),
				cluster.runFor(isolationTimeouts * cluster.cluster.electionTimeoutMs),
			]);
			missed.push(cluster.messages - (cluster.status(follower)?.messages ?? 0));
			assume(`replica ${follower} misses messages`, missed.at(-1)! > 0, 'none');
			await heal();
			await cluster.waitForCatchUp(follower);
			await cluster.waitForMessages(200);
			cluster.expectViewChanges(view);
		}

		return `a follower rejoined ${missed.join(', ')} messages behind, caught up, and the view did not change`;
	},
});
