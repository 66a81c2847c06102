import {execFileSync} from 'node:child_process';
import {cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {dirname, join, relative, resolve} from 'node:path';
import {parseCommandLine} from './command-line.ts';

const {argument: destination} = parseCommandLine({
	name: 'pack:node',
	description: `Packs only paxos-chat/node and paxos-chat/consensus, for programs that do not need the chat.
Writes the archive to DIRECTORY, by default the checkout, and prints its path.`,
	argument: 'DIRECTORY',
	defaultArgument: '.',
	flags: {},
});
const root = resolve(import.meta.dirname, '../..');
const entries = ['./node', './consensus'];
const {name, version, description, license, type, exports, engines, dependencies} = JSON.parse(
	readFileSync(join(root, 'package.json'), 'utf8'),
);

/** Matches static imports and exports, and `import()`. */
const importPattern = /\b(?:from|import\s*\(?)\s*'([^']+)'/g;
const files = new Set<string>();
const packages = new Set<string>();
/**
 * Adds a file and its transitive imports: JavaScript modules for a module, declarations for a declaration
 * file.
 */
function add(path: string): void {
	if (files.has(path)) return;
	files.add(path);
	const isProgram = !path.endsWith('.d.ts');
	for (const [, imported] of readFileSync(path, 'utf8').matchAll(importPattern)) {
		if (imported!.startsWith('.'))
			add(join(dirname(path), imported!).replace(/\.[jt]s$/, isProgram ? '.js' : '.d.ts'));
		else if (isProgram && !imported!.startsWith('node:'))
			packages.add(/^(?:@[^/]+\/)?[^/]+/.exec(imported!)![0]);
	}
}

for (const entry of entries) {
	const program = join(root, exports[entry]);
	add(program);
	add(program.replace(/\.js$/, '.d.ts'));
}

const documents = [
	'LICENSE',
	'docs/compatibility.md',
	'docs/exports.txt',
	'docs/node.md',
	'docs/protocol.md',
	'source/consensus/README.md',
	'examples/kv',
	'examples/node/README.md',
	'examples/node/account.mjs',
	'examples/node/locks.mjs',
];
const readme = `# ${name}/node

A replicated state machine for programs in JavaScript: see [docs/node.md](docs/node.md), and the key-value store in
[examples/kv](examples/kv/README.md).
`;

const directory = mkdtempSync(join(tmpdir(), 'paxos-pack-'));
try {
	for (const path of [...files, ...documents.map(each => join(root, each))]) {
		const target = join(directory, relative(root, path));
		mkdirSync(dirname(target), {recursive: true});
		cpSync(path, target, {recursive: true});
	}

	// The chat's documents are not packed, so turn links to them into plain text.
	for (const page of documents.filter(path => path.startsWith('docs/'))) {
		const text = readFileSync(join(directory, page), 'utf8').replaceAll(
			/\[([^\]]+)\]\(([\w-]+\.md)[^)]*\)/g,
			(link, label, target) => (documents.includes(`docs/${target}`) ? link : label),
		);
		writeFileSync(join(directory, page), text);
	}

	// Nor is the chat's client library, so drop its section from the list of exports.
	const exportsPath = join(directory, 'docs/exports.txt');
	writeFileSync(exportsPath, readFileSync(exportsPath, 'utf8').replace(/^# paxos-chat\n.*?(?=^# )/ms, ''));

	writeFileSync(join(directory, 'README.md'), readme);
	const pick = (from: Record<string, string>, keys: Iterable<string>) =>
		Object.fromEntries(Array.from(keys, key => [key, from[key]]));
	const content = {
		name,
		version,
		description: `${description}: the replicated state machine alone`,
		license,
		type,
		exports: pick(exports, [...entries, './package.json']),
		engines,
		dependencies: pick(dependencies, [...packages].sort()),
	};
	writeFileSync(join(directory, 'package.json'), JSON.stringify(content, null, '\t'));
	const packed = execFileSync('npm', ['pack', '--silent', '--pack-destination', directory], {
		cwd: directory,
		encoding: 'utf8',
	}).trim();
	const path = resolve(destination, `${name}-node-${version}.tgz`);
	cpSync(join(directory, packed), path);
	process.stdout.write(`${path}\n`);
} finally {
	rmSync(directory, {recursive: true, force: true});
}
