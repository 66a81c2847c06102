import {fileURLToPath} from 'node:url';
import vm from 'node:vm';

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

// Isolate the tests from the developer's own identity, joined cluster and drafts.
for (const name of ['XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'XDG_STATE_HOME'])
	process.env[name] = fileURLToPath(new URL('../node_modules/.cache/home-of-tests', import.meta.url));

const pathsOf = names => names.map(name => `<rootDir>/test/${name}`);

/**
 * Slow tests, which `npm test` skips unless given a path; `npm run test:slow` runs them. They include every
 * file that starts a process cluster or a TUI, except `cli/end-to-end`.
 */
const slow = pathsOf([
	'cli/replica-lifetime.test.ts',
	'cli/commands/export.test.ts',
	'cli/installed.test.ts',
	'cli/commands/interrupted-removal.test.ts',
	'cli/commands/join.test.ts',
	'cli/line-mode/json-mode.test.ts',
	'cli/commands/machines.test.ts',
	'cli/commands/redact.test.ts',
	'cli/commands/replace.test.ts',
	'cli/several-machines.test.ts',
	'demo/assignment.test.ts',
	'demo/runner.test.ts',
	'demo/scenarios.test.ts',
	'demo/invited-people.test.ts',
	'demo/separate-machines.test.ts',
	'chat/gateway/client-gateway-fuzz.test.ts',
	'chat/irc/real-clients.test.ts',
	'examples/',
	'model-checking/',
	'mutation/mutants.test.ts',
	'node/linearizability.test.ts',
	'replication/peers/peer-transport.test.ts',
	'releases/',
	'chat/server/disk-space-cluster.test.ts',
	'chat/server/full-disk.test.ts',
	'chat/server/presence.test.ts',
	'chat/server/processes.test.ts',
	'simulation/directed-runs.test.ts',
	'simulation/simulation.test.ts',
	'tools/',
	'cli/tui/cluster.e2e.test.ts',
	'cli/tui/conversations.e2e.test.ts',
	'cli/tui/demonstration.e2e.test.ts',
	'cli/tui/exits.e2e.test.ts',
	'cli/tui/screen.e2e.test.ts',
	'cli/tui/terminal-kinds.e2e.test.ts',
	'cli/tui/untrusted-text.e2e.test.ts',
	'web/',
]);

const isSlowRun = process.env.TESTS === 'slow';
const hasPath = process.argv.some(argument => /^test\/(?!jest\.config)/.test(argument));
const patternOf = path => (path.endsWith('/') ? `${path}**/*.test.{ts,tsx}` : path);

export default {
	rootDir: fileURLToPath(new URL('..', import.meta.url)),
	testMatch: isSlowRun ? slow.map(patternOf) : ['<rootDir>/test/**/*.test.{ts,tsx}'],
	testPathIgnorePatterns: ['/node_modules/', ...(isSlowRun || hasPath ? [] : slow)],
	// Tests are idle a third of the time, so three workers saturate two cores. Slow tests start busy processes
	// of their own.
	maxWorkers: isSlowRun ? 2 : 3,
	// Node never frees the modules of a test file, and a large heap slows down later files, so recycle large
	// workers.
	workerIdleMemoryLimit: '400MB',
	// A generous timeout for slow or busy machines.
	testTimeout: 20_000,
	testEnvironment: '<rootDir>/test/environment.mjs',
	setupFilesAfterEnv: ['<rootDir>/test/support/cleanup-hooks.ts'],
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
