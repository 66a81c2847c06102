import {spawnSync} from 'node:child_process';
import {mkdtempSync, rmSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {basename, join, resolve} from 'node:path';
import {ownTests} from '../mutation/own-tests.ts';
import {exitWithUsageError, parseCommandLine} from './command-line.ts';

/** `npm exec` downloads Stryker on first use, so that `npm ci` does not have to install its 200 packages. */
const packages = ['core', 'jest-runner'].map(name => `--package=@stryker-mutator/${name}@10.1.1`);

const {argument, incremental} = parseCommandLine({
	name: 'stryker',
	description: `Mutates a source file in a temporary copy of the tree, and lists the mutants that its own tests miss.
FILE is one of the following, and may end in a range of lines, such as :10-20.

${Object.keys(ownTests)
	.map(file => `  ${file}`)
	.join('\n')}`,
	argument: 'FILE',
	flags: {
		incremental: {description: 'reuse the results of the last run where the code and tests are unchanged'},
	},
});
const file = argument.split(':')[0]!;
const tests =
	ownTests[file] ?? exitWithUsageError('stryker', `test/mutation/own-tests.ts names no tests for ${file}`);

process.chdir(resolve(import.meta.dirname, '../..'));
const results = join('data/stryker', basename(file, '.ts'));
const copy = mkdtempSync(join(tmpdir(), 'paxos-stryker-'));
const configuration = {
	mutate: [argument],
	// Stryker copies the tree into this directory and mutates only the copy.
	tempDirName: copy,
	ignorePatterns: ['/dist', '/data'],
	// Stryker rewrites tsconfig.json with a compiler API that TypeScript 7 lacks. The tests need no types.
	tsconfigFile: '',
	disableTypeChecks: false,
	testRunner: 'jest',
	testRunnerNodeArgs: ['--experimental-vm-modules', '--disable-warning=ExperimentalWarning'],
	jest: {
		configFile: 'test/jest.config.mjs',
		enableFindRelatedTests: false,
		config: {
			testMatch: tests.map(path => `<rootDir>/${path}`),
			testPathIgnorePatterns: [],
			testEnvironment: 'node',
			globalTeardown: null,
			workerIdleMemoryLimit: null,
		},
	},
	concurrency: 1,
	// Node never frees the modules of a test file.
	maxTestRunnerReuse: 40,
	// A timeout counts as a detection, so leave enough time that a busy machine does not cause one.
	timeoutMS: 20_000,
	incremental: incremental ?? false,
	incrementalFile: join(results, 'report.json'),
	reporters: ['progress-append-only', 'clear-text', 'html', 'json'],
	clearTextReporter: {reportTests: false, logTests: false},
	htmlReporter: {fileName: join(results, 'report.html')},
	jsonReporter: {fileName: join(results, 'report.json')},
};
const path = join(copy, 'stryker.json');
writeFileSync(path, JSON.stringify(configuration, null, '\t'));
// Ctrl+C stops Stryker. This process outlives it to remove the copy.
process.on('SIGINT', () => {});
const {status} = spawnSync('npm', ['exec', '--yes', ...packages, '--', 'stryker', 'run', path], {
	stdio: 'inherit',
});
rmSync(copy, {recursive: true, force: true});
process.exitCode = status ?? 1;
