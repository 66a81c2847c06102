import {epochOf} from '../../consensus/index.ts';
import {freePorts} from '../harness/cluster-files.ts';
import {expect} from '../harness/expectations.ts';
import {longestWaitMs} from '../harness/load-clients.ts';
import {singleClusterScenario} from '../harness/scenario.ts';
import type {TestCluster} from '../harness/test-cluster.ts';

/** Machines come and go while people chat: the log says who votes, and nobody else has to be told. */

export const replaceMachine = singleClusterScenario({
	name: 'replace-machine',
	description:
		'the machine of the leader is lost for ever, and one at another address takes its place; then the next leader dies',
	repetitions: {unit: 'replaced machines', defaultCount: 1},

	async run(cluster, repetitions) {
		cluster.startClients();
		for (let round = 1; round <= repetitions; round++) {
			await cluster.waitForMessages(100);
			const leader = await cluster.waitForLeader();
			await cluster.explain({
				now: `The machine of r${leader}, the leader, burns down. A new one at another address takes its place.`,
				look: `r${leader} disappears from the list, and a replica with a new number gets a vote.`,
				proves: 'The log says who votes. The new replica has read all of it before it votes.',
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
	name: 'leader-leaves',
	description: 'the leader hands its place to another machine while it works, and is switched off',
	repetitions: {unit: 'replaced leaders', defaultCount: 1},

	async run(cluster, repetitions) {
		cluster.startClients({clients: 32});
		for (let round = 1; round <= repetitions; round++) {
			await cluster.waitForMessages(1000);
			const leader = await cluster.waitForLeader();
			await cluster.explain({
				now: `r${leader} leads, and its machine is to be sold. Another one takes over while everybody writes.`,
				look: 'The new replica catches up first. In one slot of the log the voters change.',
				proves: 'Nobody waits for long, and nothing is lost or written twice.',
			});
			await cluster.changeMachines('replace', `${leader}=${await newAddress()}`);
			await cluster.kill(leader);
			await cluster.waitForMessages(1000);
		}

		expectVoterChanges(cluster, repetitions);
		return `r${cluster.alive.join(', r')} serve now, and nobody waited longer than ${longestWaitMs(cluster.answersSince(0))} ms`;
	},
});

export const growUnderLoad = singleClusterScenario({
	name: 'grow-under-load',
	description: 'two machines come, so that any two of five may fail, as is tried; then two others leave',
	repetitions: {unit: 'times', defaultCount: 1},

	async run(cluster, repetitions) {
		cluster.startClients();
		for (let round = 1; round <= repetitions; round++) {
			await cluster.waitForMessages(100);
			const [first = 0, second = 0] = cluster.alive;
			await cluster.explain({
				now: 'Three replicas survive one failure. Two more machines come, so that there are five.',
				look: '"can lose" becomes 2. Then two replicas are killed at once.',
				proves: 'The number of replicas is not fixed: it stands in the log, like everything else.',
			});
			await cluster.changeMachines('add', await newAddress(), await newAddress());
			await Promise.all([cluster.kill(first), cluster.kill(second)]);
			await cluster.waitForLeader();
			await cluster.waitForMessages(100);
			await cluster.restartAll();
			await cluster.changeMachines('remove', `${first}`, `${second}`);
			await Promise.all([cluster.kill(first), cluster.kill(second)]);
		}

		expectVoterChanges(cluster, 2 * repetitions);
		return killNextLeader(cluster);
	},
});

const newAddress = async (): Promise<string> => `127.0.0.1:${(await freePorts(1))[0]}`;

/** Two machines may come together or one after the other. */
function expectVoterChanges(cluster: TestCluster, atLeast: number): void {
	const epoch = epochOf(cluster.view);
	expect(`the voters change at least ${atLeast} times`, epoch >= atLeast, epoch);
}

/** With one of three replicas down, nothing is decided without the votes of those that came. */
async function killNextLeader(cluster: TestCluster): Promise<string> {
	await cluster.waitForMessages(100);
	const leader = await cluster.waitForLeader();
	await cluster.kill(leader);
	await cluster.waitForLeader();
	await cluster.waitForMessages(100);
	expect('two replicas run in the end', cluster.alive.length === 2, cluster.alive.length);
	return `r${leader} was killed, and r${cluster.alive.join(' and r')} go on; nobody waited longer than ${longestWaitMs(cluster.answersSince(0))} ms`;
}
