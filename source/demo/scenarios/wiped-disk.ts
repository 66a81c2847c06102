import {exitCodes} from '../../common/exit-codes.ts';
import {assume, expect} from '../harness/expectations.ts';
import type {Scenario} from '../harness/scenario.ts';
import type {TestCluster} from '../harness/test-cluster.ts';
import {summaryOf} from '../scenario-names.ts';

/** How long to verify that nothing is acknowledged, in election timeouts. */
const silenceTimeouts = 2;
/** Grace period for an acknowledgement that is still in flight when its replica is killed. */
const inFlightAnswerMs = 100;

/** Checks that a replica with wiped storage does not vote, because it has forgotten its earlier votes. */
export const wipedDisk: Scenario = {
	...summaryOf('wiped-disk'),

	async run(runPhase, starts) {
		const directory = await runPhase({title: 'the directory of a replica', f: 1}, cluster =>
			wipeDirectory(cluster, starts),
		);
		const machine = await runPhase(
			{title: 'all data of a machine', f: 1, hasSeparateData: true},
			wipeMachine,
		);
		return `${directory}; ${machine}`;
	},
};

/**
 * Wipes one replica's directory and checks that it refuses to start. It stays down, so with f = 1 only one
 * replica can be wiped.
 */
async function wipeDirectory(cluster: TestCluster, starts: number): Promise<string> {
	cluster.startClients();
	await cluster.waitForMessages(100);
	await cluster.kill(1);
	await cluster.wipeStorage(1);
	for (let start = 1; start <= starts; start++) {
		const {exitCode, exitStatus, lines} = await cluster.startExpectingExit(1);
		expect('a wiped replica exits', exitCode === exitCodes.storageLost, exitStatus);
		expect('it explains why in one line', lines.length === 1, lines.join(' | '));
		await cluster.waitForMessages(100);
	}

	return 'a wiped replica did not start';
}

/**
 * Lets replicas 0 and 1 decide without replica 2, kills both, wipes replica 1, and starts 1 and 2. If the new
 * storage of replica 1 could vote, those two would form a majority that has none of the decided values.
 */
async function wipeMachine(cluster: TestCluster): Promise<string> {
	cluster.startClients();
	await cluster.waitForMessages(100);
	await cluster.kill(2);
	await cluster.waitForMessages(100);
	const kills = await Promise.all([cluster.kill(0), cluster.kill(1)]);
	await cluster.wipeStorage(1);
	await Promise.all([cluster.restart(2), cluster.restart(1)]);
	await cluster.runFor(silenceTimeouts * cluster.cluster.electionTimeoutMs);
	const role = cluster.status(1)?.role ?? 'none';
	expect('replica 1 has no vote without its storage', role === 'nonVoting', role);
	const unsafe = cluster.answersSince(Math.max(...kills) + inFlightAnswerMs).length;
	expect('nothing is acknowledged without the storage of replica 0', unsafe === 0, unsafe);
	assume('replica 2 runs meanwhile', cluster.status(2) !== undefined, 'it does not');
	await cluster.restart(0);
	await cluster.waitForMessages(100);
	return 'a replica without its data had no vote, and nothing was acknowledged until the third was back';
}
