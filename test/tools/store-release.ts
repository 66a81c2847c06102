/**
 * Runs the build in another checkout, and keeps a file of every format that it stores as a set in
 * test/releases/stored, whose README lists the content. It uses only the build's commands and public API, so
 * that any release can be stored.
 */
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {existsSync, mkdirSync, readFileSync, writeFileSync} from 'node:fs';
import {hostname} from 'node:os';
import {dirname, join, relative, resolve} from 'node:path';
import {groupsLogVersion} from '../../source/chat/model/state/log-version.ts';
import {runCommand} from '../cli/test-process.ts';
import {
	deviceVariables,
	filesBelow,
	logVersionIn,
	type Manifest,
	storedDirectory,
} from '../releases/stored-files.ts';
import {endFile} from '../support/cleanup.ts';
import {exitWithUsageError, parseCommandLine} from './command-line.ts';
import {writeClosedChat, writeSurvivor, writeVerdict} from './store-release/closed-chat.ts';
import {writePersonalChat} from './store-release/personal-chat.ts';
import {writeTrimmedChat} from './store-release/trimmed-chat.ts';

const tool = 'store-release';
const {argument} = parseCommandLine({
	name: tool,
	description: 'Stores the files that the build in a checkout writes, for the tests in test/releases.',
	argument: 'CHECKOUT',
	flags: {},
});
const checkout = resolve(argument);
if (!existsSync(join(checkout, 'dist/cli/main.js'))) exitWithUsageError(tool, `${argument} is not built`);
const git = (...args: string[]) => execFileSync('git', ['-C', checkout, ...args], {encoding: 'utf8'}).trim();
if (git('status', '--porcelain', '--', 'source', 'cli') !== '')
	exitWithUsageError(tool, `${argument} has uncommitted changes`);
const commit = git('rev-parse', 'HEAD');
const destination = join(storedDirectory, commit.slice(0, 8));
if (existsSync(destination)) exitWithUsageError(tool, `${destination} exists, and a set is never replaced`);

/**
 * Runs a script that writes a node's files to `root`. An exit code of null means that it has killed itself.
 */
async function writeNode(root: string, script: string, exitCode: number | null): Promise<void> {
	const {code, stderr} = await runCommand([checkout], {
		cwd: root,
		script: join(import.meta.dirname, tool, script),
		environment: deviceVariables(root, 'operator'),
	});
	assert.equal(code, exitCode, stderr);
}

/**
 * The files that are no stored format: those of running processes, their logs, the operator's own, and hidden
 * ones. A `.gitignore` in a data directory would keep the set out of git.
 */
const omitted =
	/(?:^|[/.])(?:lock|lease|process)(?:-journal)?$|(?<!\/chat)\.log$|^devices\/operator\/|(?:^|\/)\./;

/** Writes the set. `roots` maps each of its folders to the directory that it is copied from. */
function keepFiles(roots: ReadonlyMap<string, string>): void {
	const segmentBytes: Record<string, number> = {};
	const files = new Map<string, Buffer>();
	for (const [folder, root] of roots)
		for (const file of filesBelow(root).filter(file => !omitted.test(file))) {
			const name = join(folder, file);
			let content = readFileSync(join(root, file));
			if (/\.segment(?:\.new)?$/.test(name)) {
				segmentBytes[name] = content.length;
				content = content.subarray(0, content.findLastIndex(byte => byte !== 0) + 1);
			}

			for (const trace of [root, checkout, `"${hostname()}"`])
				assert(!content.includes(trace), `${name} contains ${trace}`);
			files.set(name, content);
		}

	const manifest: Manifest = {commit, committedAt: git('log', '-1', '--format=%cI'), segmentBytes};
	files.set('manifest.json', Buffer.from(`${JSON.stringify(manifest, null, '\t')}\n`));
	for (const [name, content] of files) {
		mkdirSync(dirname(join(destination, name)), {recursive: true});
		writeFileSync(join(destination, name), content);
	}

	process.stdout.write(`wrote ${files.size} files to ${relative('.', destination)}\n`);
}

try {
	const chat = await writeClosedChat(checkout);
	const roots = new Map([['.', chat.root]]);
	await writeNode(chat.root, 'node-process.ts', null);
	// The release that brought groups also brought these other formats.
	if (logVersionIn(chat.root) >= groupsLogVersion) {
		writeFileSync(chat.path('ticket'), await chat.run('operator', ['ticket']));
		await writeSurvivor(chat, checkout);
		await writeVerdict(chat, checkout);
		await writeNode(chat.root, 'large-node-process.ts', 0);
		roots.set('personal', (await writePersonalChat(checkout)).root);
	}

	// The release that brought `notify` also brought the other formats of this chat.
	if (/\bnotify\b/.test(await chat.run('operator', ['--help'])))
		roots.set('trimmed', (await writeTrimmedChat(checkout)).root);
	keepFiles(roots);
} finally {
	await endFile();
}
