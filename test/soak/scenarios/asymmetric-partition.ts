import {monotonicMs} from '../../../source/common/monotonic.ts';
import {assume, expect} from '../../../source/demo/harness/expectations.ts';
import type {Scenario} from '../../../source/demo/harness/scenario.ts';
import {cutLinks} from '../harness/link-faults.ts';
import {TcpProxies} from '../harness/tcp-proxies.ts';

/** How long the view must stay unchanged before the links are healed. */
const stableViewMs = 3000;
/** The maximum number of view changes before another replica takes over. */
const maxViewChanges = 6;

/** Checks that a leader is replaced if its heartbeats arrive but it cannot decide anything. */
export const asymmetricPartition: Scenario = {
	name: 'asymmetric-partition',
	description: 'the leader can send but not receive; another replica takes over and remains the leader',
	repetitions: {unit: 'partitions', defaultCount: 1},

	async run(runPhase, repetitions) {
		const proxies = new TcpProxies();
		return runPhase({f: 1, proxies}, async cluster => {
			cluster.startClients();
			let acknowledged = 0;
			for (let number = 1; number <= repetitions; number++) {
				await cluster.waitForMessages(100);
				const old = await cluster.waitForLeader();
				const {view} = cluster;
				const cutAt = monotonicMs();
				const others = cluster.alive.filter(id => id !== old);
				cutLinks(
					cluster,
					proxies,
					others.map(id => [id, old]),
				);
				await cluster.waitUntil('another replica leads', () => others.includes(cluster.leader ?? old));
				await cluster.waitForMessages(100);
				const stable = cluster.view;
				await cluster.runFor(stableViewMs);
				cluster.expectViewChanges(stable);
				expect('the old leader does not lead again', cluster.leader !== old, old);
				assume('the view has changed', cluster.expectViewChanges(view, maxViewChanges) > 0, 'it has not');
				acknowledged += cluster.answersSince(cutAt).length;
				cutLinks(cluster, proxies, []);
				await cluster.waitForLeader();
			}

			await cluster.waitForMessages(100);
			return `another replica took over, and ${acknowledged} messages were acknowledged meanwhile`;
		});
	},
};
