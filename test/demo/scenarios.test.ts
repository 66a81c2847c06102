import {readdirSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {describe, expect, test} from '@jest/globals';
import {tour} from '../../source/demo/tour.ts';
import {TestProcess} from '../cli/test-process.ts';
import {demo, expectDemoToPass, runningProcesses} from './demo-command.ts';

/** The cases of the assignment. The first has a test of its own, which also checks the printed verdict. */
const laterStops = tour.slice(1).map(({scenario, repetitions}) => [scenario.name, repetitions] as const);

describe('paxos-chat demo', () => {
	test('passes normal-operation, and prints a verdict with a summary', async () => {
		const {code, stdout} = await demo(['normal-operation:5']);
		expect(stdout).toMatch(
			/^PASS {7}normal-operation: 16 clients sent \d+ messages at once, and all replicas have the same log\n$/,
		);
		expect(code).toBe(0);
	});

	test.each(laterStops)('passes %s', (name, repetitions) => expectDemoToPass(name, repetitions), 300_000);

	test('exits on Ctrl+C and leaves no processes behind', async () => {
		// An earlier failure may have left a directory.
		const directories = () => readdirSync(tmpdir()).filter(name => name.startsWith('paxos-chat-kill-loop-'));
		const before = directories();
		const program = new TestProcess(['demo', 'kill-loop'], {cwd: process.cwd()});
		await program.waitForLog(/kill 1 of 100/);
		const {code, stdout} = await program.stop('SIGINT');
		expect({code, stdout}).toEqual({code: 130, stdout: ''});
		expect(directories()).toEqual(before);
		expect(runningProcesses('kill-loop')).toEqual([]);
	});

	test.each([
		[['failovr'], '"failovr"; did you mean failover?'],
		[['slow-disk'], '"slow-disk"'],
		[['kill-loop:0'], 'kill-loop:0: expected a positive number after the colon: kills'],
		[['normal-operation:1:2'], 'expected a positive number after the colon'],
	])('refuses %j in one line', async (args, reason) => {
		const {code, stdout, stderr} = await demo(args);
		expect({code, stdout}).toEqual({code: 2, stdout: ''});
		expect(stderr).toContain(reason);
		expect(stderr.trimEnd().split('\n')).toHaveLength(1);
	});
});
