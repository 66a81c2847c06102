import {globSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {checkModel} from '../model-checking/model-checker.ts';
import {type ScopeName, scopes} from '../model-checking/scopes.ts';
import {directedRuns, runDirected} from '../simulation/directed-runs.ts';
import {
	runInterruptedHandOver,
	runMissedHandOver,
} from '../simulation/reconfiguration/directed-hand-overs.ts';
import {type ProfileName, profileNames, simulate, type Variant} from '../simulation/run.ts';
import {runScript} from '../simulation/script-runner.ts';

/**
 * Runs one check, or all scripts, seeds and directed runs. Prints the first failure and exits with 1 if there
 * is one.
 *
 *   node run-all-checks.ts [CHECK]
 *
 * CHECK is `script NAME`, `simulation [PROFILE [VARIANT]]`, `directed NAME, n=REPLICAS`, `hand-over
 * REPLICAS`, `missed-hand-over REPLICAS`, or `scope NAME` for a scope of the model checker.
 */
const scriptDirectory = join(import.meta.dirname, '..', 'consensus', 'scripts');
const seedCount = 60;
const maxStates = 300_000;

const failureOf = async (script: string): Promise<string | undefined> => {
	try {
		await runScript(script);
		return undefined;
	} catch (error) {
		return (error as Error).message.split('\n')[0];
	}
};

/**
 * Model-checks a scope, and returns the script of a violation if there is one. Throws if the script does not
 * reproduce it.
 */
const checkScope = async (name: string): Promise<string | undefined> => {
	const {violation} = checkModel(scopes[name as ScopeName], maxStates);
	if (!violation) return undefined;
	const {script, theorem} = violation;
	const failure = await failureOf(script);
	if (!failure?.endsWith(theorem))
		throw new Error(`the script does not reproduce the violation: ${failure}\n${script}`);
	return script;
};

/** Tries seeds until one fails. No seed is fixed, because any code change alters which ones fail. */
const checkSimulation = async (name: string): Promise<string | undefined> => {
	const [profile, variant] = name.split(' ') as [ProfileName | '', Variant?];
	for (let index = 0; index < seedCount; index++) {
		// Runs with people start with the seeds that the default campaign gives them.
		const seed = profile === 'people' ? index * profileNames.length + profileNames.indexOf(profile) : index;
		const {ok, failure} = await simulate({seed, ...(profile && {profile}), ...(variant && {variant})});
		if (!ok) return failure!;
	}

	return undefined;
};

const checkDirectedRun = (name: string): Promise<string | undefined> => {
	const run = directedRuns.find(each => `${each.name}, n=${each.n}` === name);
	if (!run) throw new Error(`there is no directed run "${name}"`);
	return runDirected(run, 1);
};

const checks: Record<string, (name: string) => Promise<string | undefined>> = {
	// Drop the expected trace, which follows the `---` separator.
	script: name => failureOf(readFileSync(join(scriptDirectory, `${name}.txt`), 'utf8').split('\n---\n')[0]!),
	simulation: checkSimulation,
	directed: checkDirectedRun,
	'hand-over': replicas => runInterruptedHandOver(Number(replicas), 1),
	'missed-hand-over': replicas => runMissedHandOver(Number(replicas), 1),
	scope: checkScope,
};

const allChecks = (): readonly string[] => [
	...globSync('*.txt', {cwd: scriptDirectory})
		.sort()
		.map(file => `script ${file.replace('.txt', '')}`),
	'simulation',
	...directedRuns.map(({name, n}) => `directed ${name}, n=${n}`),
	'hand-over 3',
	'missed-hand-over 3',
];

const [chosen] = process.argv.slice(2);
for (const check of chosen === undefined ? allChecks() : [chosen]) {
	const [kind, ...words] = check.split(' ');
	const failure = await checks[kind!]!(words.join(' '));
	if (failure === undefined) continue;
	process.stdout.write(`${check}: ${failure}\n`);
	process.exit(1);
}
