import {chmodSync, globSync, mkdirSync, readFileSync, rmSync, statSync, symlinkSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect} from '@jest/globals';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {testWithTools} from '../../support/tools.ts';
import {failure, success} from '../results.ts';
import {TestDirectory, TestProcess} from '../test-process.ts';

/** Root ignores the modes of files, unless it gives up that capability. */
const prefix = process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-dac_override,-dac_read_search'] : [];
const test = testWithTools(prefix.slice(0, 1));

function runObeyingModes(cwd: string, command: string, environment = {}) {
	const running = new TestProcess(command.split(' '), {cwd, environment, prefix});
	running.process.stdin!.end();
	return running.exited;
}

async function createChat(): Promise<string> {
	const chat = await TestDirectory.create(0);
	await chat.run([], 'hello\n');
	return chat.path;
}

/** Sets the mode of a path until the test ends. */
function restrict(path: string, mode: number): void {
	const before = statSync(path).mode;
	chmodSync(path, mode);
	onCleanup(() => chmodSync(path, before));
}

describe('read-only data', () => {
	for (const [name, hasWritableFolders] of [
		['files in writable folders', true],
		['files and folders', false],
	] as const)
		test(`can be verified, backed up and restored: ${name}`, async () => {
			const cwd = await createChat();
			for (const path of globSync('data/**', {cwd}).map(each => join(cwd, each)))
				if (statSync(path).isFile()) restrict(path, 0o400);
				else if (!hasWritableFolders) restrict(path, 0o500);
			for (const command of ['verify', 'backup copy', 'restore data --data new', 'stop --if-running'])
				expect([command, await runObeyingModes(cwd, command)]).toMatchObject([command, {code: 0}]);
			expect(readFileSync(join(cwd, 'new/replica-0/chat.jsonl'), 'utf8')).toContain('hello');
		});

	test('starts no replica that cannot write its lock', async () => {
		const cwd = await createChat();
		restrict(join(cwd, 'data/replica-0/lock'), 0o400);
		expect(await runObeyingModes(cwd, '--plain')).toEqual(
			failure(1, /EACCES.*replica-0.lock'; check its owner and permissions/),
		);
	});

	test('starts no replica that cannot create its lock', async () => {
		const cwd = await createChat();
		rmSync(join(cwd, 'data/replica-0/lock'));
		restrict(join(cwd, 'data/replica-0'), 0o500);
		expect(await runObeyingModes(cwd, '--plain')).toEqual(failure(1, /EACCES.*replica-0.lock'/));
	});
});

describe('a lock that the user may not read', () => {
	test('fails `stop` if it is that of DATA, as after a start with sudo, but no other reader', async () => {
		const cwd = await createChat();
		restrict(join(cwd, 'data/lock'), 0);
		for (const command of ['stop', 'stop --if-running'])
			expect(await runObeyingModes(cwd, command)).toEqual(
				failure(1, /EACCES.*data.lock'; check its owner and permissions/),
			);
		for (const command of ['verify', 'backup copy', 'restore data --data new'])
			expect([command, await runObeyingModes(cwd, command)]).toMatchObject([command, {code: 0}]);
	});

	test("fails neither `stop` nor `verify` if it is a replica's", async () => {
		const cwd = await createChat();
		restrict(join(cwd, 'data/replica-0/lock'), 0);
		for (const command of ['stop --if-running', 'verify'])
			expect([command, await runObeyingModes(cwd, command)]).toMatchObject([command, {code: 0}]);
	});
});

describe('a folder that is closed to the user', () => {
	test("does not fail `stop` if it is one replica's", async () => {
		const chat = await TestDirectory.create(1);
		await chat.run(['--leave-running'], 'hello\n');
		restrict(join(chat.path, 'data/replica-0'), 0);
		expect(await runObeyingModes(chat.path, 'stop --if-running')).toEqual(success('stopped: r1 r2\n'));
	});

	test('counts as empty if it is the home folder', async () => {
		const cwd = await createChat();
		const HOME = temporaryDirectory();
		restrict(HOME, 0);
		expect(await runObeyingModes(cwd, '--plain', {HOME})).toMatchObject({code: 0});
		expect(await runObeyingModes(temporaryDirectory(), 'secret', {HOME})).toEqual(success(/new chat/));
	});

	test("does not keep the user from a personal chat if it is a joined chat's on this machine", async () => {
		const {path} = await TestDirectory.create(0, {open: undefined});
		const XDG_DATA_HOME = temporaryDirectory();
		const folder = join(XDG_DATA_HOME, 'paxos-chat/chats/local');
		mkdirSync(folder, {recursive: true});
		restrict(folder, 0);
		expect(await runObeyingModes(path, '--plain', {XDG_DATA_HOME})).toMatchObject({code: 0});
	});

	test('does not hide the target of a link to cluster.json', async () => {
		const closed = await createChat();
		const cwd = temporaryDirectory();
		symlinkSync(join(closed, 'cluster.json'), join(cwd, 'cluster.json'));
		restrict(closed, 0);
		expect(await runObeyingModes(cwd, 'secret')).toEqual(failure(1, /EACCES.*'cluster.json'/));
	});
});
