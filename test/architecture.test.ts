import {dirname} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {codeOf, filesIn, importsOf, textOf} from './source-files.ts';

const sources = filesIn('source', 'cli', 'web', 'bench', 'test').filter(path => /\.tsx?$/.test(path));
const within = (...folders: readonly string[]) =>
	sources.filter(path => folders.some(folder => path === folder || path.startsWith(`${folder}/`)));
const program = within('source', 'cli').filter(path => !/^cli\/build\/(?!program)/.test(path));

const chat = (...layers: readonly string[]) => layers.map(layer => `chat/${layer}`);
/** What every layer of the chat may import. Another test keeps them to the libraries' entry points. */
const base = ['common', 'program', 'consensus', 'replication'];

/** The layers of `source`, from the bottom up, each with the layers that it may import. */
const allowedImports: Readonly<Record<string, readonly string[]>> = {
	'source/common': [],
	'source/program': ['common'],
	'source/consensus': [],
	'source/replication': ['common', 'consensus'],
	'source/node': ['common', 'consensus', 'replication'],
	'source/chat/model': base,
	'source/chat/storage': [...base, ...chat('model')],
	'source/chat/server': [...base, ...chat('model', 'storage')],
	'source/chat/device': [...base, ...chat('model')],
	'source/chat/client': [...base, ...chat('model', 'device')],
	'source/chat/admin': [...base, ...chat('model', 'storage', 'device', 'client')],
	'source/chat/index.ts': [...base, ...chat('model', 'device', 'client')],
	'source/irc': ['common', ...chat('model', 'device', 'client')],
	'source/load': ['common', 'consensus', ...chat('model', 'client')],
	// The screen is shared by the TUI and the browser.
	'source/screen': [
		'common',
		'program',
		'consensus',
		...chat('model', 'client', 'admin'),
		'load',
		'demo/scenario-names.ts',
	],
	// The supervisor starts replicas as processes, and never loads their code.
	'source/supervisor': ['common', 'program', 'consensus', ...chat('storage')],
	// The simulated environment, for the tests and the playground.
	'source/simulation': ['replication'],
	// Scenarios see only what clients, monitors and administrators see.
	'source/demo': [...base, ...chat('model', 'storage', 'client', 'admin'), 'load', 'supervisor'],
};

/** The parts of `cli`, from the bottom up, each with the other parts that it may import. */
const allowedCliImports: Readonly<Record<string, readonly string[]>> = {
	'cli/input': ['output.ts'],
	'cli/listening': [],
	'cli/saved': [],
	'cli/cluster': ['arguments/flags.ts', 'output.ts', 'shutdown.ts'],
	'cli/tui': ['arguments/flags.ts', 'bell.ts', 'cluster', 'output.ts', 'saved', 'shutdown.ts'],
	'cli/line-mode': ['arguments/flags.ts', 'bell.ts', 'cluster', 'output.ts', 'saved', 'shutdown.ts', 'tui'],
	'cli/commands': [
		'arguments',
		'cluster',
		'input',
		'line-mode',
		'listening',
		'saved',
		'tui',
		'output.ts',
		'shutdown.ts',
		'table.ts',
	],
};

/** Lists the imports from `part` that match `candidates` and lead neither to `part` nor to `allowed`. */
function forbiddenImports(part: string, candidates: RegExp, allowed: readonly string[]): readonly string[] {
	const files = within(part);
	expect(files).not.toEqual([]);
	return files.flatMap(path =>
		importsOf(path)
			.filter(name => candidates.test(name))
			.filter(name => ![part, ...allowed].some(place => name === place || name.startsWith(`${place}/`)))
			.map(name => `${path} -> ${name}`),
	);
}

const projectFile = /^(?:source|cli|web|bench|test|docs)\//;

describe('imports', () => {
	test.each(Object.entries(allowedImports))('of %s come from the layers below it', (part, allowed) => {
		const places = allowed.map(name => `source/${name}`);
		expect(forbiddenImports(part, projectFile, places)).toEqual([]);
	});

	test.each(Object.entries(allowedCliImports))('of %s come from the parts below it', (part, allowed) => {
		const places = allowed.map(name => `cli/${name}`);
		expect(forbiddenImports(part, projectFile, ['source', ...places])).toEqual([]);
	});

	test('of a command never lead to another one', () => {
		const commandOf = (path: string) => /^cli\/commands\/[^/]+/.exec(path)?.[0];
		const parts = new Set(within('cli/commands').map(path => commandOf(path)!));
		expect([...parts].flatMap(part => forbiddenImports(part, /^cli\/commands\//, []))).toEqual([]);
	});

	test('of the browser page come from source only', () => {
		expect(forbiddenImports('web', projectFile, ['source'])).toEqual([]);
	});

	test('of the product never come from tests or tools', () => {
		const others = program.flatMap(path =>
			importsOf(path).filter(name => /^(?:test|bench|docs)\//.test(name)),
		);
		expect(others).toEqual([]);
		const parts = new Set(within('source').map(path => /^source\/(?:chat\/)?[^/]+/.exec(path)![0]));
		expect([...parts].sort()).toEqual(Object.keys(allowedImports).sort());
	});

	test.each(['source/consensus/', 'source/replication/'])('of %s go through its entry points', library => {
		const inner = [...program, ...within('web')]
			.filter(path => !path.startsWith(library))
			.flatMap(path => importsOf(path).map(name => `${path} -> ${name}`))
			.filter(arrow => arrow.includes(`-> ${library}`))
			.filter(arrow => !['index.ts', 'runtime.ts'].some(name => arrow.endsWith(library + name)));
		expect(inner).toEqual([]);
	});

	test('form no cycles', () => {
		const imports = new Map(program.map(path => [path, importsOf(path)]));
		const isInCycle = (start: string): boolean => {
			const seen = new Set<string>();
			const queue = [...imports.get(start)!];
			for (let path = queue.pop(); path !== undefined; path = queue.pop()) {
				if (path === start) return true;
				if (seen.has(path) || !imports.has(path)) continue;
				seen.add(path);
				queue.push(...imports.get(path)!);
			}

			return false;
		};
		expect(program.filter(isInCycle)).toEqual([]);
	});

	test('of third-party packages are confined to the layers that need them', () => {
		const users = (name: RegExp) => program.filter(path => importsOf(path).some(each => name.test(each)));
		const places = (name: RegExp) => [
			...new Set(users(name).map(path => path.split('/').slice(0, 2).join('/'))),
		];
		expect(places(/^socket\.io(?:-client)?$/)).toEqual([
			'source/chat',
			'source/common',
			'source/replication',
		]);
		expect(places(/^(?:ink|react)(?:\/|$)/)).toEqual(['cli/tui']);
		expect(users(/^meow$/)).toEqual(['cli/arguments/parse-arguments.ts']);
		expect(places(/^valibot$/)).toEqual([
			'source/chat',
			'source/irc',
			'source/load',
			'cli/cluster',
			'cli/commands',
			'cli/line-mode',
			'cli/saved',
			'cli/tui',
		]);
	});

	test('of the consensus core are its own files only', () => {
		const files = within('source/consensus');
		expect(files.length).toBeGreaterThanOrEqual(8);
		expect(files.flatMap(importsOf).filter(name => !name.startsWith('source/consensus/'))).toEqual([]);
	});
});

test('the replication library and the node know nothing of the chat or its command line', () => {
	const words = /[cC]hat|\bnick|cluster\.json|programName|\bDATA\b|\s--[a-z]+/g;
	const found = within('source/replication', 'source/node').flatMap(path => {
		// Keys are derived from this label, so it cannot change.
		const text = textOf(path).replace('paxos-chat node', '');
		return (text.match(words) ?? []).map(word => `${path}: ${word}`);
	});
	expect(found).toEqual([]);
});

test('no folder has many more than thirty files', () => {
	const folders = Map.groupBy(filesIn('source', 'cli', 'web', 'bench', 'docs', 'test'), dirname);
	const crowded = [...folders].filter(([folder, files]) => files.length > 33 && folder !== 'cli/commands');
	expect(crowded.map(([folder]) => folder)).toEqual([]);
});

test('no name is exported twice', () => {
	const declaration = /^export (?:abstract |async )?(?:class|const|function\*?|let|type) (\w+)/gm;
	const exported = program.flatMap(path => {
		const names = new Set(Array.from(textOf(path).matchAll(declaration), ([, name]) => name));
		return [...names].map(name => ({name, path}));
	});
	const twice = [...Map.groupBy(exported, ({name}) => name).values()].filter(({length}) => length > 1);
	expect(twice).toEqual([]);
});

test('replicas take time, randomness and files from their environment, so that the simulator can run them', () => {
	const system = /\b(?:Date|Math\.random|performance|setTimeout|setInterval|setImmediate)\b/;
	const ofChat = ['storage/log', 'model/state', 'server/chat-replica.ts', 'server/chat-voters.ts'].map(
		name => `source/chat/${name}`,
	);
	const users = within('source/replication', 'source/node', ...ofChat).filter(
		path =>
			system.test(codeOf(path)) || importsOf(path).some(name => /^node:(?:fs|net|http|timers)/.test(name)),
	);
	expect(users).toEqual([
		// This file reads the clock only to report the progress of a long read.
		'source/chat/storage/log/log-file.ts',
		// This file only recognizes the dates in a state.
		'source/node/encoding/suits-binary.ts',
		// This file implements the real environment.
		'source/node/joining/http-join-channel.ts',
		// This file only formats a timestamp from the log.
		'source/node/recovery.ts',
		// This file guards only the real entry points, `startNode` and `recoverCluster`.
		'source/node/state-users.ts',
		// These implement the real environment.
		'source/replication/disk/lease.ts',
		'source/replication/disk/private-files.ts',
		'source/replication/disk/system-disk.ts',
		'source/replication/system-environment.ts',
		'source/replication/wire/socket-network.ts',
	]);
});

test('clients and endpoints reach the system only through adapters, so that the simulator can run them', () => {
	const globals =
		/(?<![.#])\b(?:Date|Math\.random|performance|process|crypto|set(?:Timeout|Interval|Immediate)|AbortSignal\.timeout)\b|\bnewWord\(\)/;
	const importedNames = /^import \{[^}]*\b(?:random(?:Bytes|Int|UUID)|newNonce|systemHost|systemDisk)\b/m;
	const modules =
		/^(?:node:(?:fs|net|tls|http|timers)|(?:socket|engine)\.io|ws$)|\/sockets\/(?!access-log|address|connect-steps|key-pin|local-address)/;
	const parts = [
		'client',
		'model/people',
		'server/endpoint',
		'storage/directory/read-marks-file.ts',
		'server/chat-clients.ts',
		'server/monitoring',
	];
	const users = within(...parts.map(name => `source/chat/${name}`))
		.filter(path => !path.startsWith('source/chat/server/endpoint/sockets/'))
		.filter(
			path =>
				globals.test(codeOf(path)) ||
				importedNames.test(codeOf(path)) ||
				importsOf(path).some(name => modules.test(name)),
		);
	expect(users).toEqual([
		// These implement the real environment.
		'source/chat/client/system-client-environment.ts',
		'source/chat/client/system-clock.ts',
		// Only the nonce of an administrator's handshake comes from the system.
		'source/chat/model/people/credentials.ts',
		// This file answers HTTP requests.
		'source/chat/server/monitoring/metrics.ts',
	]);
});

/** Matches the APIs and keywords that would make a step nondeterministic or asynchronous. */
const nondeterministic =
	/\b(?:Date|Math\.random|performance|setTimeout|setInterval|setImmediate|queueMicrotask|process|console|globalThis|Intl|localeCompare|async|await|Promise)\b/g;

test('the code that the model checker runs is deterministic and synchronous', () => {
	const files = [
		...within('source/consensus', 'source/chat/model/state'),
		'source/replication/replica/driver.ts',
		'source/chat/storage/log/log-fetcher.ts',
		'source/replication/peers/rate-estimator.ts',
		'source/replication/peers/flow-control.ts',
		'source/replication/wire/value-codec.ts',
		'source/chat/model/protocol/value-codec.ts',
	];
	const found = files.flatMap(path =>
		(codeOf(path).match(nondeterministic) ?? []).map(name => `${path}: ${name}`),
	);
	expect(found).toEqual([]);
	// Sanity check of the pattern itself.
	expect('new Date(); await x; Math.random()'.match(nondeterministic)).toHaveLength(3);
});

test('the simulator and the model checker have no real clock and no real random numbers', () => {
	const real = /\b(?:Math\.random|Date|setTimeout|setInterval|performance)\b/;
	const users = within('test/simulation', 'test/model-checking').filter(
		path => !path.endsWith('.test.ts') && real.test(codeOf(path)),
	);
	// This file only measures how long a campaign takes.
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
			'source/chat/server/server.ts',
			'source/demo/harness/test-cluster.ts',
			'source/supervisor/stop-replicas.ts',
			'cli/line-mode/keyboard.ts',
			'cli/tui/kill-call.ts',
			'cli/tui/terminal/terminal-session.tsx',
		]);
	});

	test('handle signals in cli/shutdown.ts, except for terminals', () => {
		const listeners = program.filter(path => /process\.on\(\s*(?:\w*[sS]ignal|'SIG)/.test(textOf(path)));
		expect(listeners.filter(path => !path.startsWith('cli/tui/'))).toEqual([
			'cli/line-mode/keyboard.ts',
			'cli/shutdown.ts',
		]);
	});

	test('print from the command line only', () => {
		expect(users(/\bconsole\.\w+\(|\bprocess\.std(?:out|err)\b/, 'source')).toEqual([]);
	});
});

describe('the screen', () => {
	/** These files act or search through a client. */
	const outer = ['user-actions.ts', 'unread-searches.ts', 'line-mode/line-screen.ts'].map(
		name => `source/screen/${name}`,
	);
	const inner = within('source/screen').filter(path => !outer.includes(path));
	/** The other files that the screen may import: data types, formatters and the program name. */
	const shown = [
		'source/chat/model/argument-types.ts',
		'source/chat/model/configuration/cluster.ts',
		'source/chat/model/state/amendments.ts',
		'source/chat/model/state/group-names.ts',
		'source/chat/model/state/period.ts',
		'source/chat/model/state/rooms.ts',
		'source/chat/model/state/types.ts',
		'source/chat/model/text/addressing.ts',
		'source/chat/model/text/links.ts',
		'source/chat/model/text/markdown.ts',
		'source/chat/model/text/packages.cjs',
		'source/chat/model/text/plain-text.ts',
		'source/chat/model/text/safe-nick.ts',
		'source/chat/client/store/pending-messages.ts',
		'source/chat/model/text/split-message.ts',
		'source/chat/client/store/client-store.ts',
		'source/chat/client/describe-devices.ts',
		'source/chat/client/store/message-history.ts',
		'source/chat/admin/monitor/cluster-health.ts',
		'source/chat/model/people/conversation-filter.ts',
		'source/chat/model/people/names.ts',
		'source/chat/admin/monitor/log-comparison.ts',
		'source/chat/admin/monitor/monitor-store.ts',
		'source/chat/admin/monitor/needed-voters.ts',
		'source/common/text/count-of.ts',
		'source/common/errors.ts',
		'source/chat/model/text/name-characters.ts',
		'source/program/program-name.ts',
		'source/common/text/join-with-and.ts',
		'source/common/lazy.ts',
		'source/common/remember-last.ts',
		'source/common/text/safe-text.ts',
		'source/chat/model/text/searchable.ts',
		'source/common/text/suggestion.ts',
		'source/consensus/index.ts',
		'source/demo/scenario-names.ts',
		'source/load/load-metrics.ts',
		'source/chat/model/protocol/diagnosis-text.ts',
		'source/chat/model/protocol/diagnosis.ts',
		'source/chat/model/protocol/event-text.ts',
		'source/chat/model/protocol/events.ts',
		'source/chat/model/protocol/limits.ts',
		'source/chat/model/protocol/presence-lists.ts',
		'source/chat/model/protocol/target-validation.ts',
	];

	test('draws and updates without sockets, files or React', () => {
		expect(inner.length).toBeGreaterThan(10);
		const found = inner.flatMap(path =>
			importsOf(path)
				.filter(
					name =>
						/^(?:node:|socket\.io|react)/.test(name) ||
						(/^source\/(?!screen)/.test(name) && !shown.includes(name)),
				)
				.map(name => `${path} -> ${name}`),
		);
		expect(found).toEqual([]);
	});

	// The reducer measures what the panes draw in order to scroll, so the imports go that way.
	test('has panes that import nothing from the reducer', () => {
		expect(forbiddenImports('source/screen/panes', /^source\/screen\/update\//, [])).toEqual([]);
	});

	test('has panes that neither wait nor read a clock', () => {
		const found = within('source/screen/panes').flatMap(path =>
			(
				codeOf(path).match(/\b(?:Date\.now|Math\.random|setTimeout|setInterval|async|await|process)\b/g) ?? []
			).map(name => `${path}: ${name}`),
		);
		expect(found).toEqual([]);
	});
});

test('one module knows the operating system, and one knows how the program is installed', () => {
	const users = (pattern: RegExp) => program.filter(path => pattern.test(textOf(path)));
	expect(users(/process\.platform|['`]\/proc\//)).toEqual(['source/common/platform.ts']);
	expect(users(/import\.meta\.|process\.execPath|'node:sea'/)).toEqual(['source/program/installation.ts']);
});

// existsSync takes a failing disk, or a volume that is not mounted, for a missing file.
test('the program asks `pathExists` whether a file exists', () => {
	expect(program.filter(path => codeOf(path).includes('existsSync'))).toEqual([]);
});

test('one module sends chat messages to clients', () => {
	const senders = within('source/chat/server').filter(path =>
		/encodeMessage(?:Page|Row)|\.(?:emit|publish)\([^;]*'(?:messages|read)'/.test(textOf(path)),
	);
	expect(senders).toEqual(['source/chat/server/endpoint/message-gate.ts']);
});

test('comments fit into the 110 columns of the code, since the formatter does not wrap them', () => {
	const isTooLong = (line: string) =>
		/^\t*(?:\/\*\*| \*|\/\/) (?!biome-ignore)/.test(line) && [...line.replaceAll('\t', '  ')].length > 110;
	expect(
		sources.flatMap(path =>
			textOf(path)
				.split('\n')
				.filter(isTooLong)
				.map(line => `${path}: ${line}`),
		),
	).toEqual([]);
});

test('every source file has a doc comment', () => {
	const undocumented = within('source', 'cli/tui', 'bench').filter(
		path =>
			!path.startsWith('source/demo/scenarios/') && !/\/\*\*\s+(?:\*\s+)?\S[^*]{19,}/.test(textOf(path)),
	);
	expect(undocumented).toEqual([]);
});
