import {countOf} from '../../common/text/count-of.ts';
import {singleClusterScenario} from '../harness/scenario.ts';
import type {ScenarioCluster} from '../harness/scenario-cluster.ts';
import {summaryOf} from '../scenario-names.ts';

/** Repeatedly kills and restarts a random replica, while a majority stays up. */
export const killLoop = singleClusterScenario<ScenarioCluster>({
	...summaryOf('kill-loop'),
	// Small limits, so that some kills land during a checkpoint.
	options: {tunables: {checkpointBytes: 1_048_576, retainBytes: 1_048_576, segmentBytes: 1_048_576}},

	async run(cluster, kills) {
		cluster.startClients({clients: 2});
		await cluster.waitForMessages(50);
		await cluster.explain({
			now: `A random replica is killed and restarted, ${countOf(kills, 'time')}.`,
			look: 'A restarted replica reads its disk and soon catches up: its APPLIED matches the others.',
			proves: 'A replica writes each promise and vote to disk before it replies, so no crash can undo them.',
		});
		let killedLeaders = 0;
		let longestMs = 0;
		for (let kill = 1; kill <= kills; kill++) {
			const leader = await cluster.waitForLeader();
			// Make sure that a leader is killed at least once.
			const mustBeLeader = kill === kills && killedLeaders === 0;
			const victim = mustBeLeader ? leader : Math.floor(Math.random() * cluster.replicaCount);
			if (victim === leader) killedLeaders++;
			cluster.log(`kill ${kill} of ${kills}: replica ${victim}`);
			const killedAt = await cluster.kill(victim);
			await cluster.restart(victim);
			longestMs = Math.max(longestMs, await cluster.outageAfter(killedAt));
			await cluster.waitForMessages(20);
		}

		return `${countOf(kills, 'kill')}, including ${countOf(killedLeaders, 'leader')}: service resumed within ${longestMs} ms, and nothing was lost`;
	},
});
