/**
 * The environment variables that tests see. All others are dropped, so that the result does not depend on who
 * runs the tests. environment.test.ts fails if a test reads a variable that is not listed here.
 */

/** The settings with which a developer controls the tests. */
const settings = [
	'BIT_FLIPS',
	'COPY_SEEDS',
	'CRASH_STATES',
	'FAULT_RUNS',
	'FRAMES',
	'GATEWAY_RUNS',
	'OUTBOX_KILLS',
	'PARTIAL_SEEDS',
	'REQUIRE_TOOLS',
	'RUN_SEEDS',
	'SHRINK_SECONDS',
	'TESTS',
	'TEST_SEED',
	'UPDATE_SCRIPTS',
];

/**
 * The variables that keep their values: the settings, and those that are needed to start jest and other
 * programs.
 */
export const inheritedVariables: readonly string[] = [
	...settings,
	'JEST_WORKER_ID',
	'LD_LIBRARY_PATH',
	'NODE_COMPILE_CACHE',
	// npm needs it to reach a registry behind a company's proxy.
	'NODE_EXTRA_CA_CERTS',
	'NODE_OPTIONS',
	'PATH',
];

/** The variables that have the same value in every run. */
export const fixedVariables = {
	LANG: 'C.UTF-8',
	TZ: 'UTC',
	// This is the default nick, which must not be one that a test uses for somebody else.
	USER: 'tester',
	// Keep hints independent of where the checkout is.
	PAXOS_CHAT_COMMAND: 'npx paxos-chat',
	// Allow small files and short timeouts, so that tests cover more in less time, and keep errors in drawing
	// fatal.
	PAXOS_CHAT_TEST_SETTINGS: '1',
	npm_config_update_notifier: 'false',
} as const;
