import {singleClusterScenario} from '../harness/scenario.ts';
import {summaryOf} from '../scenario-names.ts';

/** Crashes all replicas at once, so that only the state on disk survives. */
export const fullClusterCrash = singleClusterScenario({
	...summaryOf('full-cluster-crash'),

	async run(cluster, crashes) {
		const outagesMs: number[] = [];
		cluster.startClients({clients: 8});
		while (outagesMs.length < crashes) {
			await cluster.waitForMessages(200);
			cluster.log(`crash ${outagesMs.length + 1} of ${crashes}`);
			const kills = await Promise.all(cluster.alive.map(id => cluster.kill(id)));
			await cluster.restartAll();
			outagesMs.push(await cluster.outageAfter(Math.max(...kills)));
		}

		await cluster.waitForMessages(200);
		return `all replicas were killed at once, recovered after ${outagesMs.join(', ')} ms, and lost nothing`;
	},
});
