/**
 * Runs the build in another checkout, and keeps a file of every format that it stores as a set in test/releases/stored,
 * whose README lists the content. It uses only the build's commands and public API, so that any release can be stored.
 */
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {existsSync, mkdirSync, readFileSync, writeFileSync} from 'node:fs';
import {hostname} from 'node:os';
import {dirname, join, relative, resolve} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {attempt} from '../../source/common/system-errors.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {runCommand, TestDirectory, TestProcess, waitUntil} from '../cli/test-process.ts';
import {TestIrcClient} from '../irc/irc-client.ts';
import {deviceVariables, filesBelow, type Manifest, storedDirectory} from '../releases/stored-files.ts';
import {endFile, onCleanup} from '../support/cleanup.ts';
import {TestTerminal} from '../support/terminal.ts';
import {exitWithUsageError, parseCommandLine} from './command-line.ts';

const tool = 'store-release';
const {argument} = parseCommandLine({
	name: tool,
	description: 'Stores the files that the build in a checkout writes, for the tests in test/releases.',
	argument: 'CHECKOUT',
	flags: {},
});
const checkout = resolve(argument);
const script = join(checkout, 'cli/bin.js');
if (!existsSync(join(checkout, 'dist/cli/main.js'))) exitWithUsageError(tool, `${argument} is not built`);
const git = (...args: string[]) => execFileSync('git', ['-C', checkout, ...args], {encoding: 'utf8'}).trim();
if (git('status', '--porcelain', '--', 'source', 'cli') !== '')
	exitWithUsageError(tool, `${argument} has uncommitted changes`);
const commit = git('rev-parse', 'HEAD');
const destination = join(storedDirectory, commit.slice(0, 8));
if (existsSync(destination)) exitWithUsageError(tool, `${destination} exists, and a set is never replaced`);

const directory = new TestDirectory();
const root = directory.path;

/** Returns the variables of a device. Its name replaces the host name, after which `join` names a linked device. */
function environmentOf(device: string) {
	const preload = `import os from 'node:os'; import {syncBuiltinESMExports} from 'node:module';
		os.hostname = () => '${device}'; syncBuiltinESMExports();`;
	return {
		...deviceVariables(root, device),
		HOME: join(root, 'devices', device),
		USER: device,
		NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(preload)}`,
	};
}

/** Runs a command that must succeed, and resolves with its output. */
async function run(device: string, args: readonly string[], input = ''): Promise<string> {
	const options = {cwd: root, script, input, environment: environmentOf(device)};
	const {code, stdout, stderr} = await runCommand(
		device === 'operator' || args[0] === 'join' ? args : [...args, '--chat', 'local'],
		options,
	);
	assert.equal(code, 0, `${args.join(' ')}: ${stdout}${stderr}`);
	return stdout;
}

function start(device: string, args: readonly string[]): TestProcess {
	const running = new TestProcess(args, {cwd: root, script, environment: environmentOf(device)});
	onCleanup(() => running.stop('SIGKILL'));
	return running;
}

async function post(device: string, ...requests: readonly object[]): Promise<void> {
	const output = await run(device, ['--json'], requests.map(each => `${JSON.stringify(each)}\n`).join(''));
	assert.equal(output.match(/"type":"result".*"status":"ok"/g)?.length, requests.length, output);
}

const firstLine = (text: string) => `${text.split('\n')[0]}\n`;
const invite = async (...args: string[]) => firstLine(await run('operator', ['invite', ...args]));

/** Whether a file below `folder` with a matching name contains the text. Files may vanish during the search. */
const isStored = (folder: string, name: RegExp, text: string) =>
	attempt(() =>
		filesBelow(join(root, folder)).some(
			file => name.test(file) && readFileSync(join(root, folder, file)).includes(text),
		),
	);
const untilStored = (folder: string, name: RegExp, text: string) =>
	waitUntil(() => isStored(folder, name, text) === true, `"${text}" in ${folder}`);

async function openScreen(device: string): Promise<TestTerminal> {
	const program = [process.execPath, script] as const;
	const screen = new TestTerminal(['--chat', 'local'], {
		cwd: root,
		program,
		environment: environmentOf(device),
	});
	await screen.waitUntil(/hello from bob/);
	return screen;
}

async function enter(screen: TestTerminal, line: string): Promise<void> {
	await screen.type(line);
	await screen.waitUntil(text => text.includes(line));
	screen.write('\r');
}

/** Erases texts before anything else is written, because that empties the journals. */
async function eraseTexts(): Promise<void> {
	await post('carol', {text: 'my password is hunter2'}, {text: 'buy cheap pills'}, {delete: 1});
	await run('operator', ['redact', '2']);
	const isErased = (text: string) => isStored('data', /jsonl$|log$|segment$/, text) === false;
	await waitUntil(() => isErased('hunter2') && isErased('cheap pills'), 'the erasure');
	// A second checkpoint follows within three seconds, and nothing announces it.
	await sleep(5000);
}

async function converse(): Promise<void> {
	await post(
		'alice',
		{text: 'hello from alice'},
		{text: 'release day', room: '#ops', topic: true},
		{text: 'the release is at ten', room: '#ops'},
	);
	await post('bob', {text: 'hello from bob'}, {replyTo: 6, text: 'I will be there'});
	await post('alice', {text: 'for your eyes only', room: '@bob'}, {edit: 6, text: 'the release is at noon'});
	await post('bob', {text: 'nobody else will see it', room: '@alice'});
	await post('carol', {react: 6, emoji: '+1'}, {text: 'grüße, 你好 🎉', notice: true});
}

/** Lets alice's IRC client read `#main`, and confirm it. */
async function readByIrc(): Promise<void> {
	const [port] = await freePorts(1);
	const gateway = start('alice', ['irc', '--chat', 'local', '--listen', `127.0.0.1:${port}`]);
	await gateway.waitForLog(/IRC clients connect/);
	const client = new TestIrcClient(port!);
	client.send('CAP REQ :server-time', 'NICK alice', 'USER alice@desk 0 * :Alice', 'CAP END', 'JOIN #main');
	await client.waitFor(/grüße.*\r\nPING /s);
	client.send('QUIT');
	await waitUntil(() => client.socket.closed, 'the end of the IRC connection');
	await gateway.stop('SIGTERM');
}

/** Renames bob, and leaves a setting and two drafts on his first device. */
async function renameAndDraft(): Promise<void> {
	const screen = await openScreen('bob');
	await enter(screen, '/nick robert');
	await screen.waitUntil(/now robert/);
	await enter(screen, '/set theme light');
	await untilStored('devices/bob', /settings\.json$/, 'light');
	await enter(screen, '/msg alice');
	await screen.waitUntil(/nobody else will see it/);
	await screen.type('half a private thought');
	screen.write('\u001b1');
	await screen.waitUntil(/hello from bob/);
	await screen.type('half a public thought');
	await screen.waitUntil(/half a public thought/);
	screen.kill('SIGTERM');
	await screen.waitForExit();
	for (const draft of ['half a private thought', 'half a public thought'])
		await untilStored('devices/bob', /state\.json$/, draft);
}

async function writeChat(): Promise<void> {
	await directory.writeConfig(1, {tls: true, open: false});
	await run('operator', ['secret']);
	const cluster = start('operator', ['cluster']);
	await waitUntil(() => run('operator', ['monitor', '--once']).then(Boolean, () => false), 'the cluster');
	await run('carol', ['join'], await invite('carol'));
	await eraseTexts();

	for (const nick of ['alice', 'bob']) await run(nick, ['join'], await invite(nick));
	await run('phone', ['join'], firstLine(await run('bob', ['link'])));
	writeFileSync(join(root, 'invitation'), await invite('dave', '--expires', '3650'));
	const recorder = start('operator', ['record', 'recording.jsonl']);
	await untilStored('.', /^recording/, '"messages"');
	await converse();
	await untilStored('.', /^recording/, 'grüße');
	await recorder.stop('SIGINT');
	await readByIrc();
	await renameAndDraft();
	await post('phone', {text: 'bob is now robert'}, {text: 'still between us', room: '@alice'});
	await post('carol', {text: 'goodbye from carol'});
	await run('operator', ['backup', 'backup']);

	const screen = await openScreen('carol');
	const pids = [0, 1, 2].map(
		id => JSON.parse(readFileSync(join(root, `data/replica-${id}/process`), 'utf8')).pid,
	);
	// The supervisor dies first, or it would restart the replicas.
	cluster.process.kill('SIGSTOP');
	for (const pid of pids) process.kill(pid, 'SIGKILL');
	await cluster.stop('SIGKILL');
	await enter(screen, 'typed in the outage');
	await untilStored('devices/carol', /outbox.*json$/, 'typed in the outage');
	await screen.dispose();
}

async function writeNode(): Promise<void> {
	const {code, stderr} = await runCommand([checkout], {
		cwd: root,
		script: join(import.meta.dirname, 'store-node-process.ts'),
	});
	assert.equal(code, null, stderr);
}

/**
 * The files that are no stored format: those of running processes, their logs, the operator's own, and hidden ones. A
 * `.gitignore` in a data directory would keep the set out of git.
 */
const omitted =
	/(?:^|[/.])(?:lock|lease|process)(?:-journal)?$|(?<!\/chat)\.log$|^devices\/operator\/|(?:^|\/)\./;

function keepFiles(): void {
	const segmentBytes: Record<string, number> = {};
	const files = new Map<string, Buffer>();
	for (const name of filesBelow(root).filter(name => !omitted.test(name))) {
		let content = readFileSync(join(root, name));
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
	await writeChat();
	await writeNode();
	keepFiles();
} finally {
	await endFile();
}
