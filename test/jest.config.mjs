import {fileURLToPath} from 'node:url';
import vm from 'node:vm';

if (!vm.SourceTextModule)
	throw new Error('run the tests through `npm test`: --experimental-vm-modules is missing');

// Hundreds of processes are started from the same sources: they are compiled once.
process.env.NODE_COMPILE_CACHE ??= fileURLToPath(
	new URL('../node_modules/.cache/paxos-chat', import.meta.url),
);

// Small files and short times make more happen in less time.
process.env.PAXOS_CHAT_TEST_SETTINGS ??= '1';

// Tests neither use nor change what belongs to the tester: the identity, the cluster that was joined, drafts.
for (const name of ['XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'XDG_STATE_HOME'])
	process.env[name] = fileURLToPath(new URL('../node_modules/.cache/home-of-tests', import.meta.url));

const pathsOf = names => names.map(name => `<rootDir>/test/${name}`);

/**
 * Left out of `npm test`, unless a path is given. `npm run test:slow` runs them. Of the files that start clusters of processes or
 * screens, only `cli/end-to-end` is not here.
 */
const slow = pathsOf([
	'cli/coming-and-going.test.ts',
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
	'mutation/',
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
	// Tests wait for a third of their time, so three files keep two cores busy. Slow ones start busy processes of their own.
	maxWorkers: isSlowRun ? 2 : 3,
	// Node keeps the modules of each test file for ever, and a large heap slows all later files down. So a new worker takes over.
	workerIdleMemoryLimit: '400MB',
	// For slow and busy machines.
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
