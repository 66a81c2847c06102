import {globSync} from 'node:fs';
import {fileURLToPath} from 'node:url';
import vm from 'node:vm';
import {placeOf} from './suites.ts';
import {waitTimeoutMs} from './support/wait.ts';

if (!vm.SourceTextModule)
	throw new Error('run the tests through `npm test`: --experimental-vm-modules is missing');

// The tests start hundreds of processes from the same sources, so share one compile cache.
process.env.NODE_COMPILE_CACHE ??= fileURLToPath(
	new URL('../node_modules/.cache/paxos-chat', import.meta.url),
);

// Allow small files and short timeouts, so that tests cover more in less time.
process.env.PAXOS_CHAT_TEST_SETTINGS ??= '1';

// Keep hints independent of where the checkout is.
process.env.PAXOS_CHAT_COMMAND = 'npx paxos-chat';

const suite = process.env.TESTS ?? 'fast';
// A test that is named by its path runs whichever suite it is in.
const hasPath = process.argv.some(argument => /^test\/(?!jest\.config)/.test(argument));
const files = globSync('**/*.test.{ts,tsx}', {cwd: import.meta.dirname}).filter(
	file => hasPath || placeOf(file).suite === suite,
);
if (files.length === 0) throw new Error(`TESTS=${suite} is not a suite: use fast, slow or nightly`);

export default {
	rootDir: fileURLToPath(new URL('..', import.meta.url)),
	testMatch: files.map(file => `<rootDir>/test/${file}`),
	...(suite !== 'fast' && {testSequencer: '<rootDir>/test/sequencer.mjs'}),
	// Tests are idle a third of the time, so three workers saturate two cores. Slow tests start busy processes
	// of their own.
	maxWorkers: suite === 'fast' ? 3 : 2,
	// Node never frees the modules of a test file, and a large heap slows down later files, so recycle large
	// workers.
	workerIdleMemoryLimit: '400MB',
	// On a busy machine, even a worker that has leaked nothing needs more than the default of 500 ms to exit.
	workerGracefulExitTimeout: 10_000,
	// This only ends a test that hangs. A test may ask for more time, but never for less.
	testTimeout: 2 * waitTimeoutMs,
	testEnvironment: '<rootDir>/test/environment.mjs',
	setupFilesAfterEnv: ['<rootDir>/test/support/cleanup-hooks.ts', '<rootDir>/test/support/seed-hooks.ts'],
	reporters: ['default', '<rootDir>/test/skipped-tests-reporter.mjs'],
	globalTeardown: '<rootDir>/test/end-of-tests.mjs',
	extensionsToTreatAsEsm: ['.ts', '.tsx'],
	transform: {
		'^.+\\.tsx?$': [
			'@swc/jest',
			{
				jsc: {
					target: 'es2024',
					parser: {syntax: 'typescript', tsx: true},
					transform: {react: {runtime: 'automatic'}},
				},
				module: {type: 'es6'},
			},
		],
	},
	modulePathIgnorePatterns: ['<rootDir>/dist/'],
};
