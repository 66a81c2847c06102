import {execFileSync} from 'node:child_process';
import {existsSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {expect, test} from '@jest/globals';
import {freePorts} from '../source/demo/harness/cluster-files.ts';
import {root, textOf} from './source-files.ts';
import {createProject} from './support/project-folder.ts';
import {temporaryDirectory} from './support/temporary-directory.ts';

const {exports: entries} = JSON.parse(textOf('package.json')) as {exports: Record<string, string>};

/**
 * Returns the packages that an entry point imports, statically or dynamically, and the total size of its own
 * files.
 */
function loadedWith(entry: string) {
	const files = new Set<string>();
	const packages = new Set<string>();
	const add = (path: string) => {
		if (files.has(path)) return;
		files.add(path);
		const text = readFileSync(path, 'utf8');
		for (const [, name] of text.matchAll(/(?:^(?:import|export)\b[^;'"]*?from\s*|\bimport\()'([^']+)'/gm)) {
			if (name!.startsWith('.')) add(join(dirname(path), name!));
			else if (!name!.startsWith('node:')) packages.add(name!);
		}
	};
	add(join(root, entries[entry]!));
	const kilobytes = [...files].reduce((sum, path) => sum + statSync(path).size, 0) / 1024;
	return {packages: [...packages].sort(), kilobytes};
}

test('every entry point exists and has type declarations', () => {
	const paths = Object.values(entries).filter(path => path.endsWith('.js'));
	expect(paths).toHaveLength(3);
	for (const path of paths.flatMap(each => [each, each.replace(/js$/, 'd.ts')]))
		expect([path, existsSync(join(root, path))]).toEqual([path, true]);
});

test('the package contains every file that its documents link to', () => {
	const listing = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts', '--silent'], {
		cwd: root,
		encoding: 'utf8',
	});
	const paths = Array.from(listing.matchAll(/"path": "(.*)"/g), ([, path]) => path!);
	const linksOf = (path: string) =>
		Array.from(textOf(path).matchAll(/\]\(([\w./-]+)[#)]/g), ([, link]) => join(dirname(path), link!));
	const links = paths.filter(path => path.endsWith('.md')).flatMap(linksOf);
	expect(links).toContain('docs/node.md');
	expect(links.filter(link => !paths.includes(link))).toEqual([]);
});

test('the package lists its examples by name, because operators keep secrets and backups beside them', () => {
	const {files} = JSON.parse(textOf('package.json')) as {files: readonly string[]};
	const examples = files.filter(pattern => pattern.includes('examples'));
	const namesFiles = /^examples\/\w+\/(?:\{[\w.,-]+\}|[\w-]+\.\w+)$/;
	expect(examples.filter(pattern => !namesFiles.test(pattern))).toEqual([]);
});

test('the core has no dependencies, and the node only those for transport, serialization and decoding', () => {
	const core = loadedWith('./consensus');
	expect(core.packages).toEqual([]);
	expect(core.kilobytes).toBeLessThan(200);
	const node = loadedWith('./node');
	expect(node.packages).toEqual([
		'@exodus/bytes/encoding-lite.js',
		'devalue',
		'selfsigned',
		'socket.io',
		'socket.io-client',
		'ws',
	]);
	expect(node.kilobytes).toBeLessThan(1024);
});

/** Runs Node in a directory, and returns its output. */
const runIn = (cwd: string, ...args: readonly string[]) =>
	execFileSync(process.execPath, args, {cwd, encoding: 'utf8', env: {...process.env, NODE_OPTIONS: ''}});

/** Runs `npm run pack:node`, and returns the path of the archive. */
const packNode = (directory: string) =>
	runIn(directory, join(root, 'test/tools/pack-node.ts'), directory).trim();

test('the packed node contains its dynamic imports and no chat files', () => {
	const paths = execFileSync('tar', ['tzf', packNode(temporaryDirectory())], {encoding: 'utf8'}).split('\n');
	expect(paths).toContain('package/dist/source/replication/wire/socket-network.js');
	expect(paths.filter(path => path.includes('source/chat/'))).toEqual([]);
});

test('the node runs without the chat, from the file that `npm run pack:node` makes', async () => {
	const directory = temporaryDirectory();
	const path = packNode(directory);
	expect(statSync(path).size).toBeLessThan(250_000);
	const installed = join(directory, 'node_modules/paxos-chat');
	mkdirSync(installed, {recursive: true});
	execFileSync('tar', ['xzf', path, '-C', installed, '--strip-components=1']);
	const {dependencies} = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'));
	expect(Object.keys(dependencies)).toEqual([
		'@exodus/bytes',
		'devalue',
		'selfsigned',
		'socket.io',
		'socket.io-client',
		'ws',
	]);
	mkdirSync(join(directory, 'node_modules/@exodus'));
	for (const name of Object.keys(dependencies))
		symlinkSync(join(root, 'node_modules', name), join(directory, 'node_modules', name));
	// Run the example from docs/node.md, changed to increment only once.
	const [, example] = /```js\n(.*?)```/s.exec(textOf('docs/node.md'))!;
	const once = example!.replace(/setInterval\(async \(\) => (.*), 1000\);/, '$1;\nawait node.stop();');
	createProject(directory);
	writeFileSync(join(directory, 'counter.mjs'), once);
	const [port] = await freePorts(1);
	expect(runIn(directory, 'counter.mjs', `${port}`, 'found')).toBe(`1 leader: 127.0.0.1:${port}\n`);
});
