import {countOf} from '../../common/text/count-of.ts';
import {singleClusterScenario} from '../harness/scenario.ts';
import {summaryOf} from '../scenario-names.ts';

/** Upper bound on the 99th percentile of the time from a kill until a new request is acknowledged. */
const maxOutageMs = 1000;

/** Measures how long the service is unavailable after a leader crash. */
export const failover = singleClusterScenario({
	...summaryOf('failover'),

	async run(cluster, kills) {
		const outagesMs: number[] = [];
		cluster.startClients();
		while (outagesMs.length < kills) {
			await cluster.waitForMessages(50);
			const leader = await cluster.waitForLeader();
			cluster.log(`leader ${outagesMs.length + 1} of ${kills}`);
			outagesMs.push(await cluster.outageAfter(await cluster.kill(leader)));
			await cluster.waitForLeader();
			await cluster.waitForMessages(20);
			// Let the restarted replica catch up, so that catch-up time is not counted as part of the next outage.
			await cluster.restart(leader);
			await cluster.waitForCatchUp(leader);
		}

		outagesMs.sort((a, b) => a - b);
		const quantile = (share: number) => outagesMs[Math.ceil(kills * share) - 1]!;
		const p99 = quantile(0.99);
		cluster.expectInTime(`99 of 100 outages are shorter than ${maxOutageMs} ms`, p99 <= maxOutageMs, p99);
		return `${countOf(kills, 'leader was', 'leaders were')} killed; the next answer came after ${quantile(0.5)} ms (p50) and ${quantile(1)} ms at most`;
	},
});
