import {existsSync, readdirSync, readFileSync} from 'node:fs';
import {expect} from '@jest/globals';
import {runCommand} from '../cli/test-process.ts';

type DemoOutput = {readonly ok: boolean; readonly scenarios: ReadonlyArray<Record<string, unknown>>};

/** Runs `paxos-chat demo` as a user does. */
export const demo = (args: readonly string[]) => runCommand(['demo', ...args], {cwd: process.cwd()});

/** Returns the command lines of the processes that use the directory of a scenario; none without /proc. */
export const runningProcesses = (scenario: string): string[] =>
	(existsSync('/proc') ? readdirSync('/proc') : [])
		.filter(name => /^\d+$/.test(name))
		.flatMap(pid => {
			try {
				return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
			} catch {
				return []; // The process has exited meanwhile.
			}
		})
		.filter(line => line.includes(`paxos-chat-${scenario}-`));

/** Runs one scenario with `paxos-chat demo`, and expects it to pass and to leave no process behind. */
export async function expectDemoToPass(name: string, repetitions?: number): Promise<void> {
	const argument = repetitions === undefined ? name : `${name}:${repetitions}`;
	const {code, stdout, stderr} = await demo([argument, '--json']);
	const {ok, scenarios: results} = JSON.parse(stdout) as DemoOutput;
	// Assert this first, so that a failure prints its reason and the progress log.
	expect({...results[0], progress: ok ? '' : `${stderr}${results[0]?.seen}`}).toMatchObject({
		scenario: name,
		outcome: 'PASS',
		ok: true,
		directory: null,
		progress: '',
	});
	expect({code, ok}).toEqual({code: 0, ok: true});
	expect(runningProcesses(name)).toEqual([]);
}
