import {existsSync} from 'node:fs';
import {basename, dirname, join, resolve} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {commands} from '../cli/arguments/command-table.ts';
import {flagTable, spellingOf} from '../cli/arguments/flags.ts';
import {tunables} from '../source/chat/model/configuration/cluster.ts';
import {clientEvents, serverEvents} from '../source/chat/model/protocol/schemas.ts';
import {metrics} from '../source/chat/server/monitoring/metrics.ts';
import {commandsMatching, slashNames} from '../source/screen/slash-commands/slash-commands.ts';
import {allScenarios} from './soak/index.ts';
import {filesIn, root, textOf} from './source-files.ts';

/** The documents that these tests check against the sources. */
const documents = [
	'README.md',
	'source/consensus/README.md',
	'source/replication/README.md',
	...filesIn('.github', 'docs', 'examples'),
].filter(path => path.endsWith('.md'));
const files = filesIn('source', 'cli', 'test', 'docs', 'bench');
const withoutCodeBlocks = (text: string): string => text.replace(/^ *```[\s\S]*?^ *```$/gm, '');
/** Returns a document's text without code blocks or line breaks, so that wrapped names can be found. */
const proseOf = (path: string): string => withoutCodeBlocks(textOf(path)).replace(/\s+/g, ' ');
/** Returns the first capture group of each match. */
const matchesOf = (pattern: RegExp, text: string): readonly string[] =>
	[...text.matchAll(pattern)].map(([, group]) => group!);

describe.each(documents)('%s', path => {
	const text = textOf(path);
	const prose = proseOf(path);

	test('names existing files', () => {
		const spans = matchesOf(/`([^` ]+)`/g, prose);
		const paths = spans.filter(span => /^(?:source|cli|test|docs|bench)\//.test(span));
		expect(paths.filter(span => !existsSync(join(root, span)))).toEqual([]);
		const names = spans.filter(span => /^[\w-]+(?:\.test)?\.(?:tsx?|md)$/.test(span));
		expect(names.filter(name => !files.some(file => file.endsWith(`/${name}`)))).toEqual([]);
	});

	test('links to existing files and headings', () => {
		const broken = matchesOf(/\]\((?!https:)([^)]+)\)/g, prose).filter(link => {
			const [target = '', anchor] = link.split('#');
			const file = target === '' ? path : resolve(root, dirname(path), target).slice(root.length + 1);
			if (!existsSync(join(root, file))) return true;
			return anchor !== undefined && !anchorsOf(file).includes(anchor);
		});
		expect(broken).toEqual([]);
	});

	test('names existing npm scripts', () => {
		const {scripts} = JSON.parse(textOf('package.json')) as {scripts: Record<string, string>};
		const named = matchesOf(/\bnpm run (?:--silent )?([\w:-]+)/g, text);
		expect(named.filter(name => !(name in scripts))).toEqual([]);
	});

	test('contains no path of a machine and no address of a package registry', () => {
		expect(text).not.toMatch(
			/(?:^|[\s`"'(=])\/(?:home|root|tmp|Users|work|mnt|usr|var)\/(?!lib\/paxos-chat)/m,
		);
		expect(text).not.toMatch(/https?:\/\/\S*(?:registry|npmjs)/);
	});
});

/** The anchors that GitHub gives to the headings of a document. */
function anchorsOf(path: string): readonly string[] {
	return matchesOf(/^#+ (.+)$/gm, withoutCodeBlocks(textOf(path))).map(heading =>
		heading
			.toLowerCase()
			.replace(/[^\p{L}\p{N} _-]/gu, '')
			.replaceAll(' ', '-'),
	);
}

test('no command has a comment, which an interactive zsh would pass on as arguments', () => {
	const pages = new Set([...documents, ...files, ...filesIn('web')].filter(path => path.endsWith('.md')));
	const text = Array.from(pages, textOf).join('\n');
	const scripts = matchesOf(/^ *```sh\n(.*?)^ *```$/gms, text).filter(block => !/^ *#!/.test(block));
	const transcripts = matchesOf(/^ *```console\n(.*?)^ *```$/gms, text);
	const lines = [...scripts.join('').split('\n'), ...matchesOf(/^ *\w*\$ (.*)/gm, transcripts.join(''))];
	expect(lines).toEqual(expect.arrayContaining(['npm ci && npm pack', 'paxos-chat secret']));
	const withoutQuotes = (line: string) => line.replace(/\\.|'[^']*'|"(?:\\.|[^"\\])*"/g, '_');
	expect(lines.filter(line => /(?:^|[\s;&|)])#/.test(withoutQuotes(line)))).toEqual([]);
});

test('packages are installed from the registry that the user has configured', () => {
	expect(textOf('package-lock.json')).not.toMatch(/"resolved"/);
	expect(textOf('.npmrc')).not.toMatch(/registry\s*=|https?:/);
});

test('the program refers to no document or example, because the executable comes without them', () => {
	const sources = filesIn('source', 'cli', 'web').filter(path => /\.(?:tsx?|js|html)$/.test(path));
	const lines = sources.flatMap(path => textOf(path).split('\n'));
	const code = lines.filter(line => !/^\s*(?:\/\/|\/?\*)/.test(line));
	expect(code.filter(line => /\b(?:docs|examples)\/|\.md\b|\bREADME\b/.test(line))).toEqual([]);
});

test('README.md names the demonstration of the assignment on its first screen of 80×24', () => {
	const rows = textOf('README.md')
		.split('\n')
		.flatMap(line => line.match(/.{1,80}/g) ?? ['']);
	expect(rows.slice(0, 23).join('')).toMatch(/docs\/assignment\.md.*paxos-chat demo --watch/);
});

test('docs/README.md links to every document', () => {
	const index = textOf('docs/README.md');
	const names = filesIn('docs').filter(path => path.endsWith('.md') && path !== 'docs/README.md');
	expect(names.filter(path => !index.includes(`](${basename(path)})`))).toEqual([]);
});

test('docs/operating.md lists the settings with their defaults and ranges', () => {
	const rows = [...textOf('docs/operating.md').matchAll(/^\| `(\w+)` \| (\d+) \| (\d+) … (\d+) \| \S/gm)];
	const listed = rows.map(([, key, value, min, max]) => [key, [value, min, max].map(Number)]);
	expect(listed).toEqual(Object.entries(tunables));
});

describe('docs/cli.md', () => {
	const reference = textOf('docs/cli.md');
	const [shared = ''] = matchesOf(/^## Shared flags$(.*?)^## /gms, reference);
	const [synopsis = ''] = matchesOf(/^## Commands$(.*?)^## /gms, reference);
	const usages = matchesOf(/^paxos-chat( .*)$/gm, synopsis);

	test('lists every command with its arguments and flags, and no other', () => {
		const rows = Object.entries(commands).map(([name, command]) => {
			// `paxos-chat` without a subcommand has two lines, with and without --batch.
			const isUsage = (usage: string) =>
				name === 'chat' ? /^ \[?--/.test(usage) : usage.startsWith(` ${name}`);
			const usage = usages.filter(isUsage).join();
			const flags = command.flags.map(spellingOf).filter(flag => !shared.includes(`\`${flag}`));
			const names = command.arguments.split(' ').map(argument => argument.replace(/[[\]…]/g, ''));
			return {
				name,
				isListed: usage !== '',
				missing: [...flags, ...names].filter(part => !usage.includes(part)),
			};
		});
		expect(rows.filter(({isListed, missing}) => !isListed || missing.length > 0)).toEqual([]);
		const names = usages.map(usage => usage.trim().split(' ')[0]!).filter(name => /^\w/.test(name));
		expect(names.filter(name => !(name in commands))).toEqual([]);
	});

	test('names every flag', () => {
		const flags = (Object.keys(flagTable) as (keyof typeof flagTable)[]).map(spellingOf);
		expect(flags.filter(flag => !reference.includes(flag))).toEqual([]);
	});
});

test('documents name existing commands, flags and slash commands', () => {
	const flags = new Set<string>((Object.keys(flagTable) as (keyof typeof flagTable)[]).map(spellingOf));
	const texts = documents.map(textOf);
	// A command line ends with its code span, its line, a comment or a pipe.
	const commandLines = texts.flatMap(text => matchesOf(/(?:`|^|npx |\| )paxos-chat ([^`\n#|]*)/gm, text));
	expect(commandLines.length).toBeGreaterThan(50);
	const names = commandLines.map(line => line.split(' ')[0]!).filter(name => /^[a-z]/.test(name));
	expect(names.filter(name => !(name in commands))).toEqual([]);
	const namedFlags = commandLines.flatMap(line => matchesOf(/(--[a-z-]+)/g, line));
	expect(namedFlags.filter(flag => !flags.has(flag))).toEqual([]);
	const namedSlashCommands = documents.flatMap(path => matchesOf(/`\/(\w+)(?![\w/])[^`]*`/g, proseOf(path)));
	expect(namedSlashCommands).toContain('help');
	// The table lacks the commands that only line mode has, and /dm, which only a pipe's guard knows.
	const inTable = namedSlashCommands.filter(name => !['history', 'send', 'drop', 'dm'].includes(name));
	expect(inTable.filter(name => commandsMatching(name, slashNames).length !== 1)).toEqual([]);
});

describe('messages', () => {
	const messageTypes = files
		.filter(path => path.startsWith('source/') && path.endsWith('.ts'))
		.flatMap(path => [...textOf(path).matchAll(/\btype \w+(?:<\w+>)? = \{[^}]*?type: '(\w+)'([^}]*)\}/g)])
		.map(([, name, rest]) => `${name}(${matchesOf(/readonly (\w+):/g, rest!).join(', ')})`);
	const rowsOf = (path: string) => matchesOf(/^\| `(\w+\([^`]*\))` \| [^|]+ → [^|]+ \| \S/gm, textOf(path));

	test('are in docs/protocol.md, field by field', () => {
		const rows = rowsOf('docs/protocol.md');
		expect(rows.length).toBe(12);
		expect(rows.filter(row => !messageTypes.includes(row))).toEqual([]);
	});

	test('docs/protocol.md and docs/chat-protocol.md name every event of the wire protocol', () => {
		const events = Object.keys({...clientEvents, ...serverEvents});
		events.push(...matchesOf(/^ \* {3}(\w+) +\w+ -> /gm, textOf('source/replication/wire/peer-events.ts')));
		expect(events).toEqual(expect.arrayContaining(['submit', 'storageLost']));
		const protocol = textOf('docs/protocol.md') + textOf('docs/chat-protocol.md');
		expect([...new Set(events)].filter(name => !protocol.includes(`\`${name}\``))).toEqual([]);
	});
});

test('docs/prometheus-rules.yml uses metrics that exist', () => {
	const used = matchesOf(/(paxos_chat_\w+)/g, textOf('docs/prometheus-rules.yml'));
	expect(used.length).toBeGreaterThan(5);
	expect(used.filter(name => !(name.replace(/_bucket$/, '') in metrics))).toEqual([]);
});

test('docs/protocol.md explains the terms of types.ts', () => {
	const [glossary] = /\/\*\*[\s\S]*?\*\//.exec(textOf('source/consensus/types.ts'))!;
	const terms = matchesOf(/^ \* {3}(\w+) {2,}/gm, glossary);
	expect(terms).toContain('decided');
	const protocol = textOf('docs/protocol.md');
	expect(terms.filter(term => !protocol.includes(`**${term}**`))).toEqual([]);
});

test('docs/dependencies.md has a line for every dependency, and no other', () => {
	const {dependencies, devDependencies} = JSON.parse(textOf('package.json')) as Record<string, object>;
	const listed = matchesOf(/^\| `([^`]+)` \| \S/gm, textOf('docs/dependencies.md'));
	expect([...listed].sort()).toEqual(Object.keys({...dependencies, ...devDependencies}).sort());
});

describe('the pointers of docs/design-questions.md', () => {
	const text = textOf('docs/design-questions.md');
	const prose = proseOf('docs/design-questions.md');

	test('lead from each answer to code and tests', () => {
		const answers = text.split(/^## /m).slice(1);
		expect(answers.length).toBeGreaterThan(10);
		const isComplete = (answer: string) => answer.includes('\n- Code: ') && answer.includes('\n- Tests: ');
		expect(answers.filter(answer => !isComplete(answer))).toEqual([]);
	});

	test('name code that is in its file', () => {
		const named = [...prose.matchAll(/`([\w./-]+\.tsx?)` \(((?:`[^`]+`(?:, )?)+)\)/g)].flatMap(
			([, path, names]) => matchesOf(/`([^`]+)`/g, names!).map(name => ({path: path!, name})),
		);
		expect(named.length).toBeGreaterThan(20);
		expect(named.filter(({path, name}) => !contains(path, name))).toEqual([]);
	});

	test('name existing scripts and scenarios', () => {
		const exists: Record<string, (name: string) => boolean> = {
			script: name => existsSync(join(root, 'test/consensus/scripts', `${name}.txt`)),
			scenario: name => allScenarios.some(scenario => scenario.name === name),
		};
		const named = [...prose.matchAll(/\b(script|scenario) `([^`]+)`/g)];
		expect(named.length).toBeGreaterThan(20);
		expect(named.filter(([, kind, name]) => !exists[kind!]!(name!)).map(([pointer]) => pointer)).toEqual([]);
	});
});

const contains = (path: string, text: string): boolean =>
	existsSync(join(root, path)) && textOf(path).includes(text);
