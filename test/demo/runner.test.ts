import {existsSync} from 'node:fs';
import {open, rm} from 'node:fs/promises';
import {describe, expect, jest, test} from '@jest/globals';
import {formatVerdicts} from '../../cli/commands/demo.ts';
import {assume, expect as expectOfReplicas} from '../../source/demo/harness/expectations.ts';
import {IrcWitness} from '../../source/demo/harness/irc-witness.ts';
import {runScenario} from '../../source/demo/harness/runner.ts';
import {type RunPhase, type Scenario, singleClusterScenario} from '../../source/demo/harness/scenario.ts';
import {StatusMonitor} from '../../source/demo/harness/status-monitor.ts';
import type {TestCluster} from '../../source/demo/harness/test-cluster.ts';
import {failover} from '../../source/demo/scenarios/failover.ts';
import {isolatedRejoin} from '../../source/demo/scenarios/isolated-rejoin.ts';
import {tour} from '../../source/demo/tour.ts';
import {onCleanup} from '../support/cleanup.ts';
import {testWithTools} from '../support/tools.ts';

const options = {log: () => {}, watchProcessors: () => () => false};
const definition = {
	name: 'test-scenario',
	description: 'a test',
	repetitions: {unit: 'nothing', defaultCount: 1},
};

/** Runs a scenario that must not pass, and removes its files. */
async function runWithoutPass(scenario: Scenario, isBusy = false) {
	const result = await runScenario(scenario, 1, {...options, watchProcessors: () => () => isBusy});
	expect(existsSync(result.directory!)).toBe(true);
	await rm(result.directory!, {recursive: true});
	return {outcome: result.outcome, seen: result.seen};
}

const singleReplicaScenario = (run: (cluster: TestCluster) => Promise<string>): Scenario =>
	singleClusterScenario({...definition, options: {f: 0}, run});

test('a restarted replica may report a shorter log, even if the monitor finds it by itself', async () => {
	const onStarted = jest.spyOn(StatusMonitor.prototype, 'onStarted').mockImplementation(() => {});
	onCleanup(() => onStarted.mockRestore());
	const scenario = singleReplicaScenario(async cluster => {
		cluster.startClients();
		await cluster.waitForMessages(10);
		await cluster.kill(0);
		await cluster.restart(0);
		return 'restarted';
	});
	expect(await runScenario(scenario, 1, options)).toMatchObject({outcome: 'PASS'});
	// The history checker lets a log shrink only between two readers.
	const {reads} = onStarted.mock.contexts[0] as StatusMonitor;
	expect([...new Set(reads.map(({reader}) => reader))]).toEqual(['replica 0 in run 1', 'replica 0 in run 2']);
});

test('formatVerdicts prints one line per scenario, after the directories of failed runs', () => {
	const verdicts = formatVerdicts([
		{title: 'kill-loop', scenario: 'kill-loop', outcome: 'PASS', seen: '8 kills', directory: null},
		{
			title: 'leader-crash',
			scenario: 'leader-crash',
			outcome: 'FAIL',
			seen: 'a lost message',
			directory: 'DIRECTORY',
		},
		{
			title: 'failover',
			scenario: 'failover',
			outcome: 'NOT SHOWN',
			seen: 'no request was in flight',
			directory: null,
		},
	]);
	expect(verdicts).toEqual([
		'leader-crash: logs, journals and histories are in DIRECTORY',
		'PASS       kill-loop: 8 kills',
		'FAIL       leader-crash: a lost message',
		'NOT SHOWN  failover: no request was in flight',
	]);
});

test('formatVerdicts names a stop of the tour by its title, and fits 80 columns', () => {
	const {title, scenario} = tour[1]!;
	const seen = 'r1 took over from r0 within 105 ms, and no retried message was duplicated';
	expect(formatVerdicts([{title, scenario: scenario.name, outcome: 'PASS', seen, directory: null}])).toEqual([
		'PASS       Case 2: the leader crashes',
		'           r1 took over from r0 within 105 ms, and no retried message was',
		'           duplicated',
	]);
});

describe('runScenario', () => {
	test('distinguishes a violated guarantee from an unmet precondition', async () => {
		const run = (check: () => void) => runWithoutPass({...definition, run: async () => `${check()}`});
		expect(await run(() => expectOfReplicas('replica 1 leads', false, 'replica 2'))).toEqual({
			outcome: 'FAIL',
			seen: 'expected: replica 1 leads; seen: replica 2',
		});
		expect(await run(() => assume('requests are in flight', false, 'none'))).toEqual({
			outcome: 'NOT SHOWN',
			seen: 'needed: requests are in flight; seen: none',
		});
	});

	test.each([
		[false, 'FAIL', 'timeout after 0.1 s, waiting until the condition holds'],
		[true, 'NOT SHOWN', 'timeout after 0.1 s, waiting until the condition holds; the machine was too busy'],
	])('stops the cluster of a phase that times out (on a busy machine: %s)', async (isBusy, outcome, seen) => {
		const scenario = singleReplicaScenario(cluster =>
			cluster.waitUntil('the condition holds', () => false, {seconds: 0.1}).then(String),
		);
		expect(await runWithoutPass(scenario, isBusy)).toEqual({outcome, seen});
	});

	test('fails at once if a replica exits unexpectedly', async () => {
		const scenario = singleReplicaScenario(cluster => {
			process.kill(cluster.pidOf(0), 'SIGTERM');
			return cluster.waitUntil('the condition holds', () => false).then(String);
		});
		expect(await runWithoutPass(scenario)).toEqual({
			outcome: 'FAIL',
			seen: expect.stringMatching(/^replica 0 exited unexpectedly/),
		});
	});
});

testWithTools(['ii'])('the IRC witness check does not depend on which replicas are alive', async () => {
	const scenario = singleClusterScenario<TestCluster>({
		...definition,
		options: {f: 1},
		async run(cluster) {
			const witness = (await IrcWitness.start(cluster))!;
			cluster.startClients({processes: 1, clients: 1});
			await cluster.waitForMessages(10);
			await cluster.kill(0);
			await cluster.waitForMessages(10);
			const operations = await cluster.stopClients();
			await witness.expectMessages(cluster, operations);
			// The check still detects a received message that no client sent.
			await expect(witness.expectMessages(cluster, operations.toSpliced(-5, 1))).rejects.toThrow(
				'expected: the IRC client has received the messages of the log',
			);
			return 'the same messages';
		},
	});
	expect(await runScenario(scenario, 1, options)).toMatchObject({
		outcome: 'PASS',
		seen: 'the same messages',
	});
});

/**
 * The scenarios pass on a healthy cluster. These tests sabotage the cluster to prove that they can also fail.
 */
describe('scenarios fail', () => {
	const change = (scenario: Scenario, changePhase: (runPhase: RunPhase) => RunPhase): Scenario => ({
		...scenario,
		// Tests in other files find a scenario's leftover processes by its name, and may run at the same time.
		name: `changed-${scenario.name}`,
		run: (runPhase, repetitions) => scenario.run(changePhase(runPhase), repetitions),
	});

	test('if another replica leads too late', async () => {
		const tunables = {electionTimeoutMs: 3000};
		const scenario = change(
			failover,
			runPhase => (phase, run) =>
				runPhase({...phase, tunables}, cluster => {
					const kill = cluster.kill.bind(cluster);
					// Pausing keeps the connections open, so the other replicas must wait for a heartbeat timeout.
					cluster.kill = async id => {
						const stoppedAt = await cluster.pause(id, 2 * tunables.electionTimeoutMs);
						await kill(id);
						return stoppedAt;
					};
					return run(cluster);
				}),
		);
		expect(await runWithoutPass(scenario)).toEqual({
			outcome: 'FAIL',
			seen: expect.stringMatching(/^expected: 99 of 100 outages are shorter than 1000 ms; seen: \d{4}$/),
		});
	});

	test('if the view changes unnecessarily', async () => {
		const scenario = change(
			isolatedRejoin,
			runPhase => (phase, run) =>
				runPhase(phase, cluster => {
					const isolate = cluster.isolate.bind(cluster);
					cluster.isolate = async id => {
						const heal = await isolate(id);
						return async () => {
							await heal();
							await cluster.kill(await cluster.waitForLeader());
						};
					};
					return run(cluster);
				}),
		);
		expect(await runWithoutPass(scenario)).toEqual({
			outcome: 'FAIL',
			seen: 'expected: at most 0 view changes after view 0; seen: 1',
		});
	});

	test('if one byte of one log is different', async () => {
		const scenario = singleClusterScenario<TestCluster>({
			...definition,
			// Disable scrubbing, so that the replica does not detect the corruption itself.
			options: {f: 1, tunables: {scrubMs: 0}},
			async run(cluster) {
				cluster.startClients({processes: 1, clients: 1});
				await cluster.waitForMessages(1);
				await cluster.stopClients();
				await cluster.waitUntil('replica 2 has a message', () => cluster.chatLog(2).includes('"text":"'));
				const file = await open(cluster.files.chatLogPath(2), 'r+');
				await file.write('X', cluster.chatLog(2).indexOf('"text":"') + 9);
				await file.close();
				return 'all messages were acknowledged';
			},
		});
		expect(await runWithoutPass(scenario)).toEqual({
			outcome: 'FAIL',
			seen: expect.stringMatching(/the logs of replica 2 and replica 0 differ in line \d+/),
		});
	});
});
