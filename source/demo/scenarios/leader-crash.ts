import {assume} from '../harness/expectations.ts';
import {singleClusterScenario} from '../harness/scenario.ts';
import type {ScenarioCluster} from '../harness/scenario-cluster.ts';
import {summaryOf} from '../scenario-names.ts';

export const leaderCrash = singleClusterScenario<ScenarioCluster>({
	...summaryOf('leader-crash'),

	async run(cluster, maxFurtherKills) {
		cluster.startClients({clients: 8, via: 0});
		await cluster.waitForMessages(100);
		const ircClient = await cluster.startWitness();
		if (ircClient)
			await cluster.explain({
				now: 'ii, a third-party IRC client, has joined. It knows nothing about Paxos.',
				look: 'It records every message it receives, even while a replica crashes.',
				proves: 'At the end its record is compared with the log: each message once, in the same order.',
			});
		await cluster.explain({
			now: 'r0 leads: it alone proposes what goes into each slot. In a moment it is killed, under load.',
			look: 'r0 goes down. LEADER changes to r1, and VIEW, which counts the leaders, becomes 1.',
			proves: 'The others detect the crash on their own. A majority, two of three, is enough to continue.',
		});
		await cluster.waitForMessages(100);
		const leader = await cluster.waitForLeader();
		assume('replica 0 leads at first', leader === 0, `replica ${leader}`);
		const outageMs = await cluster.outageAfter(await cluster.kill(leader));
		const next = await cluster.waitForLeader();
		cluster.expectInTime('replica 1 takes over', next === 1, `replica ${next}`);
		await cluster.waitForMessages(500);

		for (let kill = 1; kill <= maxFurtherKills && answeredRetries(cluster) === 0; kill++) {
			cluster.log(`no retry was answered from a session table yet: attempt ${kill}`);
			await cluster.explain({
				now: 'Now a harder case: the leader can still send, but receives nothing. Then it is killed.',
				look: 'Its clients got no replies, so they resend the same messages to the next leader.',
				proves: 'A message that is sent twice appears in the chat only once.',
			});
			await killLeaderWithoutVotes(cluster);
		}

		const retries = answeredRetries(cluster);
		assume('a retry is answered from a session table', retries > 0, 'none');
		await ircClient?.expectMessages(cluster, await cluster.stopClients());
		return `r1 took over from r0 within ${outageMs} ms, and no retried message was duplicated`;
	},
});

const answeredRetries = (cluster: ScenarioCluster): number =>
	cluster.alive.reduce((sum, id) => sum + (cluster.status(id)?.counts.retriesAnswered ?? 0), 0);

/**
 * Forces a retry to be answered from the session table. The leader keeps proposing but receives no votes, so
 * the other replicas apply requests that its clients are still waiting for. The leader is then killed, and
 * the clients retry on another replica.
 */
async function killLeaderWithoutVotes(cluster: ScenarioCluster): Promise<void> {
	await cluster.restartAll();
	const leader = await cluster.waitForLeader();
	const load = cluster.startClients({processes: 1, clients: 8, via: leader});
	await cluster.waitUntil('a client of the leader has an answer', () => load.answeredClients() > 0, {
		seconds: 60,
	});
	await cluster.setLoss(1, [leader]);
	await cluster.waitUntil('the others are ahead of the leader', () => {
		const status = cluster.status(leader);
		return status?.faults?.loss === 1 && cluster.messages > status.messages;
	});
	await cluster.kill(leader);
	await cluster.waitForLeader();
	await cluster.waitForMessages(100);
}
