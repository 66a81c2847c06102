import {epochOf} from '../../consensus/index.ts';
import {freePorts} from '../harness/cluster-files.ts';
import {expect} from '../harness/expectations.ts';
import {longestWaitMs} from '../harness/load-clients.ts';
import {singleClusterScenario} from '../harness/scenario.ts';
import type {TestCluster} from '../harness/test-cluster.ts';
import {summaryOf} from '../scenario-names.ts';

/** Changes of the replica set under load. The log determines the voters, so clients need no update. */

export const replaceMachine = singleClusterScenario({
	...summaryOf('replace-machine'),

	async run(cluster, repetitions) {
		cluster.startClients();
		for (let round = 1; round <= repetitions; round++) {
			await cluster.waitForMessages(100);
			const leader = await cluster.waitForLeader();
			await cluster.explain({
				now: `The machine running r${leader}, the leader, burns down. A new one at another address takes its place.`,
				look: `r${leader} disappears from the list, and a replica with a new id gets a vote.`,
				proves: 'The log determines who votes. The new replica catches up on it before it votes.',
			});
			await cluster.kill(leader);
			await cluster.waitForLeader();
			await cluster.changeMachines('replace', `${leader}=${await newAddress()}`);
		}

		expectVoterChanges(cluster, repetitions);
		return killNextLeader(cluster);
	},
});

export const leaderLeaves = singleClusterScenario({
	...summaryOf('leader-leaves'),

	async run(cluster, repetitions) {
		cluster.startClients({clients: 32});
		for (let round = 1; round <= repetitions; round++) {
			await cluster.waitForMessages(1000);
			const leader = await cluster.waitForLeader();
			await cluster.explain({
				now: `r${leader} leads, but its machine is being retired. Another one takes over while clients keep writing.`,
				look: 'The new replica catches up first. Then a single log slot changes the voters.',
				proves: 'No client waits long, and nothing is lost or written twice.',
			});
			await cluster.release([leader], 'replace', `${leader}=${await newAddress()}`);
			await cluster.waitForMessages(1000);
		}

		expectVoterChanges(cluster, repetitions);
		return `r${cluster.alive.join(', r')} are now serving, and no client waited longer than ${longestWaitMs(cluster.answersSince(0))} ms`;
	},
});

export const growUnderLoad = singleClusterScenario({
	...summaryOf('grow-under-load'),

	async run(cluster, repetitions) {
		cluster.startClients();
		for (let round = 1; round <= repetitions; round++) {
			await cluster.waitForMessages(100);
			const [first = 0, second = 0] = cluster.alive;
			await cluster.explain({
				now: 'Three replicas survive one failure. Two more are added, making five.',
				look: 'The monitor says that 2 more may fail. Then two replicas are killed at once.',
				proves: 'The number of replicas is not fixed: it is stored in the log, like everything else.',
			});
			await cluster.changeMachines('add', await newAddress(), await newAddress());
			await Promise.all([cluster.kill(first), cluster.kill(second)]);
			await cluster.waitForLeader();
			await cluster.waitForMessages(100);
			await cluster.restartAll();
			await cluster.release([first, second], 'remove', `${first}`, `${second}`);
		}

		expectVoterChanges(cluster, 2 * repetitions);
		return killNextLeader(cluster);
	},
});

const newAddress = async (): Promise<string> => `127.0.0.1:${(await freePorts(1))[0]}`;

/** Checks only a lower bound, because two new replicas may get their votes in one epoch or in two. */
function expectVoterChanges(cluster: TestCluster, atLeast: number): void {
	const epoch = epochOf(cluster.view);
	expect(`the voters change at least ${atLeast} times`, epoch >= atLeast, epoch);
}

/**
 * Kills the leader to prove that the new replicas vote: with one of three down, every decision needs them.
 */
async function killNextLeader(cluster: TestCluster): Promise<string> {
	await cluster.waitForMessages(100);
	const leader = await cluster.waitForLeader();
	await cluster.kill(leader);
	await cluster.waitForLeader();
	await cluster.waitForMessages(100);
	expect('two replicas are running at the end', cluster.alive.length === 2, cluster.alive.length);
	return `r${leader} was killed, and r${cluster.alive.join(' and r')} kept serving; no client waited longer than ${longestWaitMs(cluster.answersSince(0))} ms`;
}
