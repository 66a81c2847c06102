import {expect, test} from '@jest/globals';
import {runScenario} from '../../source/demo/harness/runner.ts';
import {runningProcesses} from '../demo/demo-command.ts';
import {soakScenarios} from './index.ts';

/** Reduced repetition counts, to keep the tests fast. */
const repetitionsOf: Record<string, number> = {'far-behind': 5, 'reconnect-storm': 150, 'slow-link': 1};

test.each(soakScenarios.map(scenario => [scenario.name, scenario] as const))(
	'the soak scenario %s passes',
	async (name, scenario) => {
		const progress: string[] = [];
		const log = (line: string) => void progress.push(line);
		const repetitions = repetitionsOf[name] ?? scenario.repetitions.defaultCount;
		const {outcome, seen, directory} = await runScenario(scenario, repetitions, {log});
		const problem = outcome === 'PASS' ? null : {outcome, seen, progress, directory};
		expect(problem).toBeNull();
		expect(runningProcesses(name)).toEqual([]);
	},
	300_000,
);
