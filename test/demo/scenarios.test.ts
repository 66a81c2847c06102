import {existsSync, readdirSync, readFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {describe, expect, test} from '@jest/globals';
import {runScenario} from '../../source/demo/harness/runner.ts';
import {scenarios} from '../../source/demo/index.ts';
import {runCommand, TestProcess} from '../cli/test-process.ts';
import {soakScenarios} from '../soak/index.ts';

/** Reduced repetition counts, to keep the tests fast. */
const repetitionsOf: Record<string, number> = {
	'kill-loop': 10,
	failover: 3,
	'full-cluster-crash': 1,
	'isolated-rejoin': 1,
	'far-behind': 5,
	'reconnect-storm': 150,
	'slow-link': 1,
};
/**
 * Maps each slow scenario to a faster test of the same guarantee. These scenarios run only with
 * SCENARIOS=all.
 */
const coveredElsewhere: Record<string, string> = {
	'normal-operation': 'the verdict below',
	failover: 'kill-loop',
	'abandoned-hole': 'test/consensus/scripts/skipped-slot-times-out.txt',
	'leader-leaves': 'test/cli/commands/machines.test.ts',
	'grow-under-load': 'test/cli/commands/machines.test.ts',
	'wiped-disk': 'test/chat/server/server.test.ts',
	'far-behind': 'test/chat/server/server.test.ts',
	'slow-link': 'test/chat/log/log-fetcher.test.ts',
	'small-heap': 'test/chat/gateway/client-gateway-fuzz.test.ts',
	'reconnect-storm': 'test/chat/client/client.test.ts',
	overload: 'test/simulation/simulation.test.ts',
	'paused-leader': 'test/simulation/simulation.test.ts',
};
const selectNames = (from: typeof scenarios): readonly string[] =>
	from.map(({name}) => name).filter(name => process.env.SCENARIOS === 'all' || !(name in coveredElsewhere));

type DemoOutput = {readonly ok: boolean; readonly scenarios: ReadonlyArray<Record<string, unknown>>};

/** Runs `paxos-chat demo` as a user does. */
const demo = (args: readonly string[]) => runCommand(['demo', ...args], {cwd: process.cwd()});

/** Command lines of processes that use the directory of a scenario. */
const runningProcesses = (scenario: string): string[] =>
	readdirSync('/proc')
		.filter(name => /^\d+$/.test(name))
		.flatMap(pid => {
			try {
				return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
			} catch {
				return []; // The process has exited meanwhile.
			}
		})
		.filter(line => line.includes(`paxos-chat-${scenario}-`));

describe('paxos-chat demo', () => {
	test('passes normal-operation, and prints a verdict with a summary', async () => {
		const {code, stdout} = await demo(['normal-operation:5']);
		expect(stdout).toMatch(
			/^PASS {7}normal-operation: 16 clients sent \d+ messages at once, and all replicas have the same log\n$/,
		);
		expect(code).toBe(0);
	}, 60_000);

	test.each(selectNames(scenarios))(
		'passes %s',
		async name => {
			const repetitions = repetitionsOf[name];
			const argument = repetitions === undefined ? name : `${name}:${repetitions}`;
			const {code, stdout, stderr} = await demo([argument, '--json']);
			const {ok, scenarios: results} = JSON.parse(stdout) as DemoOutput;
			// Assert this first, so that a failure prints its reason and the progress log.
			expect({...results[0], progress: ok ? '' : stderr}).toMatchObject({
				scenario: name,
				outcome: 'PASS',
				ok: true,
				directory: null,
			});
			expect({code, ok}).toEqual({code: 0, ok: true});
			if (existsSync('/proc')) expect(runningProcesses(name)).toEqual([]);
		},
		300_000,
	);

	test('exits within three seconds of Ctrl+C and leaves no processes behind', async () => {
		// An earlier failure may have left a directory.
		const directories = () => readdirSync(tmpdir()).filter(name => name.startsWith('paxos-chat-kill-loop-'));
		const before = directories();
		const program = new TestProcess(['demo', 'kill-loop'], {cwd: process.cwd()});
		await program.waitForLog(/kill 1 of 100/);
		const {code, stdout, ms} = await program.stop('SIGINT');
		expect(ms).toBeLessThan(3000);
		expect({code, stdout}).toEqual({code: 130, stdout: ''});
		expect(directories()).toEqual(before);
		if (existsSync('/proc')) expect(runningProcesses('kill-loop')).toEqual([]);
	}, 60_000);

	test.each([
		[['failovr'], '"failovr"; did you mean failover?'],
		[['slow-disk'], '"slow-disk"'],
		[['kill-loop:0'], 'kill-loop:0: expected a positive number after the colon: kills'],
		[['normal-operation:1:2'], 'expected a positive number after the colon'],
	])(
		'refuses %j in one line',
		async (args, reason) => {
			const {code, stdout, stderr} = await demo(args);
			expect({code, stdout}).toEqual({code: 2, stdout: ''});
			expect(stderr).toContain(reason);
			expect(stderr.trimEnd().split('\n')).toHaveLength(1);
		},
		20_000,
	);
});

describe('soak scenarios', () => {
	test.each(selectNames(soakScenarios))(
		'%s passes',
		async name => {
			const scenario = soakScenarios.find(each => each.name === name)!;
			const progress: string[] = [];
			const log = (line: string) => void progress.push(line);
			const repetitions = repetitionsOf[name] ?? scenario.repetitions.defaultCount;
			const {outcome, seen, directory} = await runScenario(scenario, repetitions, {log});
			expect({outcome, seen, progress: directory === null ? [] : progress}).toEqual({
				outcome: 'PASS',
				seen: expect.any(String),
				progress: [],
			});
			if (existsSync('/proc')) expect(runningProcesses(name)).toEqual([]);
		},
		300_000,
	);
});
