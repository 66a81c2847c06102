import {describe, expect, test} from '@jest/globals';
import {codeOf, filesIn, importsOf, textOf} from './source-files.ts';

const sources = filesIn('source', 'cli', 'bench', 'test').filter(path => /\.tsx?$/.test(path));
const within = (...folders: readonly string[]) =>
	sources.filter(path => folders.some(folder => path === folder || path.startsWith(`${folder}/`)));
const program = within('source', 'cli');

/** What each part of the program may import from the others, from the bottom to the top. */
const allowedImports: Readonly<Record<string, readonly string[]>> = {
	'source/common': [],
	'source/consensus': [],
	'source/chat': ['common', 'consensus'],
	'source/protocol': ['common', 'consensus', 'chat'],
	'source/cluster.ts': ['consensus', 'protocol'],
	'source/config.ts': ['common', 'consensus', 'protocol', 'cluster.ts'],
	'source/storage': ['common', 'consensus', 'chat', 'protocol', 'cluster.ts', 'config.ts'],
	'source/peers': ['common', 'consensus', 'chat', 'protocol', 'cluster.ts', 'config.ts'],
	'source/gateway': ['common', 'consensus', 'chat', 'protocol', 'cluster.ts', 'config.ts'],
	'source/replica': [
		'common',
		'consensus',
		'chat',
		'protocol',
		'cluster.ts',
		'config.ts',
		'storage',
		'peers',
		'gateway',
	],
	'source/node': ['common', 'consensus', 'chat', 'protocol', 'storage', 'peers', 'replica'],
	// A client is not a replica: it knows its user and the protocol, and nothing behind it.
	'source/client': [
		'common',
		'consensus',
		'chat',
		'protocol',
		'cluster.ts',
		'config.ts',
		'storage/identity-file.ts',
	],
	'source/load': [
		...['common', 'consensus', 'chat/rooms.ts', 'chat/log-lines.ts', 'chat/types.ts'],
		...['cluster.ts', 'config.ts', 'client'],
	],
	// IRC clients are clients of the cluster by way of it.
	'source/irc': ['common', 'chat', 'protocol', 'cluster.ts', 'config.ts', 'client'],
	// It starts replicas as processes, and never loads what they are made of.
	'source/supervisor': ['common', 'consensus', 'storage/process-file.ts'],
	// Time and chance of simulations, for the tests and for the playground.
	'source/simulation': [],
	// Scenarios see what a client, a monitor and an administrator see.
	'source/demo': [
		...['common', 'consensus', 'protocol', 'cluster.ts', 'config.ts', 'client', 'load'],
		...['supervisor', 'storage/founding.ts', 'storage/private-files.ts', 'chat/rooms.ts'],
	],
};

describe('imports', () => {
	test.each(Object.entries(allowedImports))('of %s come from the layers below it', (part, allowed) => {
		const files = within(part);
		expect(files).not.toEqual([]);
		const permitted = [part, ...allowed.map(name => `source/${name}`)];
		const others = files.flatMap(path =>
			importsOf(path)
				.filter(name => /^(?:source|cli|bench|test|docs)\//.test(name))
				.filter(name => !permitted.some(place => name === place || name.startsWith(`${place}/`)))
				.map(name => `${path} -> ${name}`),
		);
		expect(others).toEqual([]);
	});

	test('of the product never come from tests or tools', () => {
		const others = program.flatMap(path =>
			importsOf(path).filter(name => /^(?:test|bench|docs)\//.test(name)),
		);
		expect(others).toEqual([]);
		const parts = new Set(within('source').map(path => path.split('/').slice(0, 2).join('/')));
		expect([...parts].sort()).toEqual(Object.keys(allowedImports).sort());
	});

	test('of the consensus core go through its index', () => {
		const inner = program
			.filter(path => !path.startsWith('source/consensus/'))
			.flatMap(path => importsOf(path).map(name => `${path} -> ${name}`))
			.filter(arrow => /-> source\/consensus\/(?!index\.ts)/.test(arrow));
		expect(inner).toEqual([]);
	});

	test('form no circles', () => {
		const isOnCircle = (start: string): boolean => {
			const seen = new Set<string>();
			const queue = [...importsOf(start)];
			for (let path = queue.pop(); path !== undefined; path = queue.pop()) {
				if (path === start) return true;
				if (seen.has(path) || !program.includes(path)) continue;
				seen.add(path);
				queue.push(...importsOf(path));
			}

			return false;
		};
		expect(program.filter(isOnCircle)).toEqual([]);
	});

	test('of packages stand where they are needed, and nowhere else', () => {
		const users = (name: RegExp) => program.filter(path => importsOf(path).some(each => name.test(each)));
		const places = (name: RegExp) => [
			...new Set(users(name).map(path => path.split('/').slice(0, 2).join('/'))),
		];
		expect(places(/^socket\.io$/)).toEqual(['source/gateway', 'source/peers', 'source/protocol']);
		expect(places(/^socket\.io-client$/)).toEqual(['source/client', 'source/peers', 'source/protocol']);
		expect(places(/^(?:ink|react)(?:\/|$)/)).toEqual(['cli/tui']);
		expect(users(/^meow$/)).toEqual(['cli/parse-arguments.ts']);
		expect(users(/^valibot$/)).toEqual([
			'source/chat/requests.ts',
			'source/chat/state-codec.ts',
			'source/client/recording.ts',
			'source/config.ts',
			'source/load/operation-log.ts',
			'source/protocol/client-codec.ts',
			'source/protocol/presence-codec.ts',
			'source/protocol/read-marks-codec.ts',
			'source/protocol/reading-codec.ts',
			'source/storage/process-file.ts',
		]);
	});

	test('of the consensus core are its own files only', () => {
		const files = within('source/consensus');
		expect(files.length).toBeGreaterThanOrEqual(8);
		expect(files.flatMap(importsOf).filter(name => !name.startsWith('source/consensus/'))).toEqual([]);
	});
});

/** What would make the same inputs give other outputs, or suspend a step. */
const nondeterministic =
	/\b(?:Date|Math\.random|performance|setTimeout|setInterval|setImmediate|queueMicrotask|process|console|globalThis|Intl|localeCompare|async|await|Promise)\b/g;

test('the code that the simulator runs is deterministic and synchronous', () => {
	const files = [
		...within('source/consensus', 'source/chat'),
		'source/replica/driver.ts',
		'source/replica/service.ts',
		'source/replica/log-fetcher.ts',
		'source/peers/rate-estimator.ts',
		'source/peers/catch-up-flow-control.ts',
		'source/protocol/create-value-codec.ts',
		'source/protocol/value-codec.ts',
	];
	const found = files.flatMap(path =>
		(codeOf(path).match(nondeterministic) ?? []).map(name => `${path}: ${name}`),
	);
	expect(found).toEqual([]);
	// The pattern finds what it looks for.
	expect('new Date(); await x; Math.random()'.match(nondeterministic)).toHaveLength(3);
});

test('the simulator and the model checker have no real clock and no real random numbers', () => {
	const real = /\b(?:Math\.random|Date|setTimeout|setInterval|performance)\b/;
	const users = within('test/simulation', 'test/model-checking').filter(
		path => !path.endsWith('.test.ts') && real.test(codeOf(path)),
	);
	// It measures how long a campaign takes.
	expect(users).toEqual(['test/simulation/campaign.ts']);
});

describe('processes', () => {
	const users = (pattern: RegExp, ...folders: readonly string[]) =>
		within(...folders).filter(path => pattern.test(codeOf(path)));

	test('exit in cli/main.ts only', () => {
		expect(users(/\bprocess\.(?:exit|abort|reallyExit)\b|\bprocess\.exitCode\s*=/, 'source', 'cli')).toEqual([
			'cli/main.ts',
		]);
	});

	test('are sent signals by few files', () => {
		// Signal 0 only asks whether a process runs.
		expect(users(/(?<![#\w.])process\.kill\((?!''|pid, 0\))/, 'source', 'cli')).toEqual([
			'source/demo/harness/test-cluster.ts',
			'source/replica/fault-commands.ts',
			'source/supervisor/stop-replicas.ts',
			'cli/tui/terminal-session.tsx',
		]);
	});

	test('handle signals in cli/shutdown.ts, except for terminals', () => {
		const listeners = program.filter(path => /process\.on\(\s*(?:\w*[sS]ignal|'SIG)/.test(textOf(path)));
		expect(listeners.filter(path => !path.startsWith('cli/tui/'))).toEqual(['cli/shutdown.ts']);
	});

	test('print from the command line only', () => {
		expect(users(/\bconsole\.\w+\(|\bprocess\.std(?:out|err)\b/, 'source')).toEqual([]);
	});
});

describe('the screen', () => {
	/** These connect it with files, clients, the supervisor and the terminal. */
	const outer = [
		'cli/tui/app.tsx',
		'cli/tui/conversation-file.ts',
		'cli/tui/demo-screen.ts',
		'cli/tui/frame-view.tsx',
		'cli/tui/history-search.ts',
		'cli/tui/input-history-file.ts',
		'cli/tui/side-actions.ts',
		'cli/tui/terminal-input.ts',
		'cli/tui/terminal-output.ts',
		'cli/tui/terminal-session.tsx',
		'cli/tui/user-actions.ts',
	];
	const inner = within('cli/tui').filter(path => !outer.includes(path));
	/** Types of what is shown, what formats it, and the name of the program. */
	const shown = [
		'source/chat/rooms.ts',
		'source/chat/types.ts',
		'source/client/client-store.ts',
		'source/client/message-history.ts',
		'source/client/monitor-store.ts',
		'source/client/needed-voters.ts',
		'source/common/count-of.ts',
		'source/common/errors.ts',
		'source/common/program-name.ts',
		'source/common/safe-text.ts',
		'source/common/searchable.ts',
		'source/common/suggestion.ts',
		'source/consensus/index.ts',
		'source/demo/scenario-names.ts',
		'source/load/load-metrics.ts',
		'source/protocol/event-text.ts',
		'source/protocol/events.ts',
		'source/protocol/target-validation.ts',
	];

	test('draws and updates without sockets, files or React', () => {
		expect(inner.length).toBeGreaterThan(10);
		const found = inner.flatMap(path =>
			importsOf(path)
				.filter(
					name =>
						/^(?:node:|socket\.io|react)/.test(name) || (name.startsWith('source/') && !shown.includes(name)),
				)
				.map(name => `${path} -> ${name}`),
		);
		expect(found).toEqual([]);
	});

	test('has panes that neither wait nor read a clock', () => {
		const found = within('cli/tui/panes').flatMap(path =>
			(
				codeOf(path).match(/\b(?:Date\.now|Math\.random|setTimeout|setInterval|async|await|process)\b/g) ?? []
			).map(name => `${path}: ${name}`),
		);
		expect(found).toEqual([]);
	});
});

test('every source says in a sentence what it is for', () => {
	const silent = within('source', 'cli/tui', 'bench').filter(
		path =>
			!path.startsWith('source/demo/scenarios/') && !/\/\*\*\s+(?:\*\s+)?\S[^*]{19,}/.test(textOf(path)),
	);
	expect(silent).toEqual([]);
});
