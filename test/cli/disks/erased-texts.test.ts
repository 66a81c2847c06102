/**
 * The rule that no command leaves a deleted or redacted text in a file, apart from the exceptions in
 * docs/limits.md. Every command runs with its working, home and temporary directories inside one directory,
 * which is searched as a whole.
 */
import {existsSync, readFileSync, rmSync} from 'node:fs';
import {createConnection} from 'node:net';
import {join, relative} from 'node:path';
import {beforeAll, describe, expect, jest, test} from '@jest/globals';
import {commands} from '../../../cli/arguments/command-table.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {filesWith} from '../../support/files-with.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory, TestProcess, waitUntil} from '../test-process.ts';

jest.setTimeout(180_000);

/**
 * How each command keeps the rule. The last tests check that none is missing, and that each `searched` one
 * has run.
 */
const coverage: Record<
	keyof typeof commands,
	'searched' | 'runs `replica`' | 'reads no messages' | 'has its own chat' | 'documented exception'
> = {
	chat: 'searched',
	send: 'searched',
	notify: 'searched',
	irc: 'searched',
	web: 'searched',
	export: 'searched',
	monitor: 'searched',
	record: 'searched',
	replica: 'searched',
	verify: 'searched',
	backup: 'searched',
	restore: 'searched',
	redact: 'searched',
	cluster: 'runs `replica`',
	restart: 'runs `replica`',
	roll: 'runs `replica`',
	demo: 'has its own chat',
	playground: 'has its own chat',
	remove: 'documented exception',
	replace: 'documented exception',
	enroll: 'documented exception',
	completion: 'reads no messages',
	kill: 'reads no messages',
	skip: 'reads no messages',
	loss: 'reads no messages',
	isolate: 'reads no messages',
	heal: 'reads no messages',
	secret: 'reads no messages',
	ticket: 'reads no messages',
	found: 'reads no messages',
	stop: 'reads no messages',
	add: 'reads no messages',
	cancel: 'reads no messages',
	invite: 'reads no messages',
	join: 'reads no messages',
	link: 'reads no messages',
	devices: 'reads no messages',
	unlink: 'reads no messages',
	members: 'reads no messages',
	chats: 'reads no messages',
	revoke: 'reads no messages',
};

/** Part of every text that gets erased. */
const secret = 'hunter2';
/** Part of the texts that stay, which proves that a file holds messages at all. */
const kept = 'harmless';

let root: string;
const started = new Set<string>();

function environmentOf(user: string): Record<string, string> {
	const directories = ['CACHE', 'CONFIG', 'DATA', 'STATE'].map(kind => [`XDG_${kind}_HOME`, '']);
	return {...Object.fromEntries(directories), HOME: join(root, user), USER: user, TMPDIR: root};
}

function start(args: readonly string[], user = 'operator'): TestProcess {
	started.add(args[0]!);
	const running = new TestProcess(args, {cwd: root, environment: environmentOf(user)});
	onCleanup(() => running.stop('SIGKILL'));
	return running;
}

/** Waits for a command to exit, and checks its output, which is often redirected to a file. */
async function outputOf({exited}: TestProcess): Promise<string> {
	const {stdout, stderr} = await exited;
	expect(stdout + stderr).not.toContain(secret);
	return stdout;
}

async function run(...args: readonly string[]): Promise<string> {
	const running = start(args);
	expect(await running.exited).toMatchObject({code: 0});
	return outputOf(running);
}

async function stop(processes: readonly TestProcess[], signal: NodeJS.Signals): Promise<void> {
	for (const running of processes) running.process.kill(signal);
	await Promise.all(processes.map(outputOf));
}

const startReplicas = (data: string) =>
	Promise.all(['0', '1', '2'].map(id => start(['replica', id, '--data', data]).untilListening()));

/** Starts a client. The returned function sends a JSON request, and resolves with its position. */
function startAuthor(): (request: object, status?: string) => Promise<number> {
	const author = start(['chat', '--json'], 'ann');
	const results = () => author.stdout.match(/^\{"type":"result".*\n/gm) ?? [];
	return async (request, status = 'ok') => {
		const {length} = results();
		author.process.stdin!.write(`${JSON.stringify(request)}\n`);
		await waitUntil(() => results().length > length, 'the result');
		const result = JSON.parse(results()[length]!);
		expect(result).toMatchObject({status});
		return result.position;
	};
}

const leaks = (directory: string) =>
	filesWith(join(root, directory), secret).map(path => relative(root, path));

/** Waits until the replicas have erased the texts. After a timeout, it fails with the names of the files. */
async function expectErased(directory: string): Promise<void> {
	await waitUntil(() => leaks(directory).length === 0, 'the erasure').catch(() => {});
	expect(leaks(directory)).toEqual([]);
}

function expectCleanCopy(directory: string): void {
	expect(leaks(directory)).toEqual([]);
	expect(filesWith(join(root, directory), kept)).not.toEqual([]);
}

const untilWritten = (file: string) =>
	waitUntil(() => existsSync(join(root, file)) && readFileSync(join(root, file)).includes(kept), file);

// The tests continue one chat, because starting its processes takes most of the time.
describe('a deleted or redacted text', () => {
	let replicas: readonly TestProcess[];
	let gateways: readonly TestProcess[];
	let reader: TestTerminal;
	let send: ReturnType<typeof startAuthor>;
	let ircOutput = '';

	async function postAndEdit(room: string): Promise<number> {
		const position = await send({text: `bob, cat: "größer" ${secret}`, room});
		await send({edit: position, text: `${secret}, edited`});
		await send({edit: position, text: `${secret}, edited again`});
		await send({replyTo: position, text: `a ${kept} reply`});
		await send({react: position, emoji: 'eyes'});
		return position;
	}

	beforeAll(async () => {
		root = (await TestDirectory.create(1)).path;
		replicas = await startReplicas('data');
		const [ircPort, webPort] = await freePorts(2);
		const irc = start(['irc', '--listen', `127.0.0.1:${ircPort}`], 'cat');
		const web = start(['web', '--listen', `127.0.0.1:${webPort}`]);
		send = startAuthor();
		reader = new TestTerminal([], {cwd: root, environment: environmentOf('bob')});
		await irc.waitForLog(/IRC clients connect/);
		const socket = createConnection({host: '127.0.0.1', port: ircPort!}).on('error', () => {});
		onCleanup(() => socket.destroy());
		socket.on('data', data => {
			ircOutput += data;
		});
		socket.write('NICK cat\r\nUSER cat 0 * :Cat\r\n');
		await waitUntil(() => ircOutput.includes(' 001 '), 'the IRC login');
		socket.write('JOIN #main\r\n');
		await waitUntil(() => ircOutput.includes(' 366 ') && web.stdout.includes('http'), 'the gateways');
		await reader.waitUntil(/● online/);
		await reader.type('hello\r');
		await waitUntil(() => ircOutput.includes(':hello'), 'the first message');
		const notify = start(['notify', 'touch', 'notified'], 'bob');
		gateways = [irc, web, notify];
		await notify.waitForLog(/calling touch/);
	});

	test('is not in a backup, export, recording or saved chat made right afterwards', async () => {
		const deleted = [await postAndEdit('#main'), await postAndEdit('@bob'), await postAndEdit('#ops')];
		const redacted = [await postAndEdit('#main'), await send({text: secret, topic: true})];
		await run('send', 'main', secret);
		redacted.push(redacted.at(-1)! + 1);
		await reader.waitUntil(new RegExp(secret));
		await waitUntil(() => existsSync(join(root, 'notified')), 'the notification');
		await waitUntil(() => ircOutput.includes(secret), 'the text on IRC');
		expect(leaks('data')).not.toEqual([]);
		for (const position of redacted) await run('redact', `${position}`);
		for (const position of deleted) await send({delete: position});
		await send({edit: deleted[0], text: `${secret}, too late`}, 'failed');
		await send({text: `${kept} and last`});

		const recorder = start(['record', 'recording.jsonl']);
		const [exported] = await Promise.all([run('export'), run('backup', 'backup')]);
		expect(exported).toContain(kept);
		expectCleanCopy('backup');
		await untilWritten('recording.jsonl');
		await stop([recorder], 'SIGTERM');
		await reader.waitUntil(/and last/);
		await reader.type('/save saved.txt\r');
		await untilWritten('saved.txt');
		await run('monitor', '--once', '--json');
		expect(leaks('.').filter(path => !path.startsWith('data/'))).toEqual([]);
	});

	test('leaves the files of running replicas, clients and gateways', async () => {
		await expectErased('.');
		await reader.type('/quit\r');
		await reader.waitForExit();
		await stop(gateways, 'SIGTERM');
		expect(leaks('.')).toEqual([]);
	});

	test('is not in a copy of killed replicas that still hold it', async () => {
		const position = await postAndEdit('#main');
		// A replica that is killed before the deletion is certain to keep the text, however fast the others are.
		await waitUntil(() => leaks('data').includes('data/replica-0/chat.jsonl'), 'the text in the log');
		await stop(replicas.slice(0, 1), 'SIGKILL');
		await send({delete: position});
		await stop(replicas, 'SIGKILL');
		await run('verify');
		await run('backup', 'late-backup');
		await run('restore', 'data', '--data', 'restored');
		await run('restore', 'data', '--data', 'trimmed', '--last', '4');
		for (const copy of ['late-backup', 'restored', 'trimmed']) expectCleanCopy(copy);
	});

	test('leaves the files of killed replicas after a restart', async () => {
		const restarted = await startReplicas('data');
		await expectErased('.');
		await stop(restarted, 'SIGTERM');
	});

	test('leaves a trimmed log, which holds a topic without its message', async () => {
		const original = await startReplicas('restored');
		const author = start(['chat', '--json', '--data', 'restored'], 'ann');
		author.process.stdin!.end(`{"text":"${secret}","topic":true}\n{"text":"${kept}"}\n`);
		const [, topic] = /"line":1,"status":"ok","position":(\d+)/.exec((await author.exited).stdout)!;
		await stop(original, 'SIGTERM');
		await run('restore', 'restored', '--data', 'short', '--last', '1');
		rmSync(join(root, 'restored'), {recursive: true});
		expect(leaks('short')).not.toEqual([]);
		const trimmed = await startReplicas('short');
		await run('redact', topic!, '--data', 'short');
		await run('backup', 'short-backup', '--data', 'short');
		await expectErased('.');
		await stop(trimmed, 'SIGTERM');
	});

	test('was searched for after every command that reads messages', () => {
		const searched = Object.entries(coverage).flatMap(([name, kind]) => (kind === 'searched' ? [name] : []));
		expect(started).toEqual(new Set(searched));
	});
});

test('every command is classified', () => {
	expect(Object.keys(coverage).sort()).toEqual(Object.keys(commands).sort());
});
