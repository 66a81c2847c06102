import {spawnSync} from 'node:child_process';
import {cpSync, globSync, mkdtempSync, rmSync, symlinkSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join, resolve} from 'node:path';
import {ownTests} from '../mutation/own-tests.ts';
import type {RunnerOptions} from '../mutation/stryker-runner.ts';
import {exitWithUsageError, parseCommandLine} from './command-line.ts';

/** `npm exec` downloads Stryker on first use, so that `npm ci` does not have to install its 200 packages. */
const stryker = '--package=@stryker-mutator/core@10.1.1';

const {argument, incremental} = parseCommandLine({
	name: 'stryker',
	description: `Mutates source files in a temporary copy of the tree, and lists the mutants that their own tests miss.
FILES are separated by commas. Each is one of the following, and may end in a range of lines, such as :10-20.

${Object.keys(ownTests)
	.map(file => `  ${file}`)
	.join('\n')}`,
	argument: 'FILES',
	flags: {
		incremental: {description: 'try again only the survivors of the last run that a new test reaches'},
	},
});
const mutate = argument.split(',');
const sources = [...new Set(mutate.map(each => each.split(':')[0]!))];
const patterns = sources.flatMap(
	file =>
		ownTests[file] ?? exitWithUsageError('stryker', `test/mutation/own-tests.ts names no tests for ${file}`),
);

process.chdir(resolve(import.meta.dirname, '../..'));
const paths = patterns.flatMap(pattern => globSync(`${pattern}.test.ts`, {cwd: 'test'}).sort());
const files = [...new Set(paths)].map(path => path.slice(0, -'.test.ts'.length));
const results = resolve('data/stryker', sources[0]!.slice(0, -'.ts'.length));
const copy = mkdtempSync(join(tmpdir(), 'paxos-stryker-'));
for (const name of ['package.json', 'cluster.json', 'source', 'cli', 'test'])
	cpSync(name, join(copy, name), {recursive: true});
symlinkSync(resolve('node_modules'), join(copy, 'node_modules'));
const configuration = {
	mutate,
	// These change only wording, or break so much that any test fails.
	mutator: {excludedMutations: ['StringLiteral', 'ObjectLiteral', 'Regex']},
	// The runner loads each source once, so it cannot switch a mutant in a constant.
	ignoreStatic: true,
	// The runner shares modules with the tests, so it must come from the tree that is mutated.
	inPlace: true,
	disableTypeChecks: false,
	plugins: [join(copy, 'test/mutation/stryker-runner.ts')],
	testRunner: 'bare-jest',
	bareJest: {home: mkdtempSync(join(copy, 'home-')), sources, files} satisfies RunnerOptions,
	warnings: {unknownOptions: false},
	concurrency: 1,
	// Node never frees the modules of a test file.
	maxTestRunnerReuse: 200,
	// A timeout counts as a detection, so leave enough time that a busy machine does not cause one.
	timeoutMS: 20_000,
	incremental: incremental ?? false,
	incrementalFile: join(results, 'report.json'),
	// An incremental run writes the JSON report itself, and two writers would garble it.
	reporters: ['progress-append-only', 'clear-text', 'html', ...(incremental ? [] : ['json'])],
	clearTextReporter: {reportTests: false, logTests: false},
	htmlReporter: {fileName: join(results, 'report.html')},
	jsonReporter: {fileName: join(results, 'report.json')},
};
const path = join(copy, 'stryker.json');
writeFileSync(path, JSON.stringify(configuration, null, '\t'));
// Ctrl+C stops Stryker. This process outlives it to remove the copy.
process.on('SIGINT', () => {});
const {status} = spawnSync('npm', ['exec', '--yes', stryker, '--', 'stryker', 'run', path], {
	cwd: copy,
	stdio: 'inherit',
	env: {...process.env, PAXOS_CHAT_TEST_SETTINGS: '1', PAXOS_CHAT_COMMAND: 'npx paxos-chat'},
});
rmSync(copy, {recursive: true, force: true});
process.exitCode = status ?? 1;
