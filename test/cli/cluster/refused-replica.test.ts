import {chownSync, existsSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync} from 'node:fs';
import {delimiter, join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {encodeChecksummed} from '../../../source/replication/index.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {testWithTools} from '../../support/tools.ts';
import {failure, success} from '../results.ts';
import {TestDirectory, TestProcess, waitUntil} from '../test-process.ts';

const testAsRoot = testWithTools([], process.getuid?.() === 0 ? undefined : 'it needs root');

let directory: TestDirectory;
const pathOf = (name: string) => join(directory.path, name);
beforeEach(async () => {
	directory = await TestDirectory.create(1);
	expect(await directory.run([], 'one\n')).toEqual(success(/one/));
});

/** Makes a replica exit with code 2 when it starts. Returns a function that repairs it. */
function spoil(id: number): () => void {
	const [path, aside] = [pathOf(`data/replica-${id}/chat.jsonl`), pathOf(`aside-${id}`)];
	renameSync(path, aside);
	symlinkSync(aside, path);
	return () => renameSync(aside, path);
}

describe('a replica that refuses to start', () => {
	const reason = /r0 did not start: .*replica-0.chat.jsonl is a symbolic link/;

	test('stops no majority in line mode', async () => {
		spoil(0);
		expect(await directory.run(['replica', '0'])).toMatchObject({code: 2});
		expect(await directory.run([], 'two\n')).toEqual({
			code: 0,
			stdout: expect.stringMatching(/#2 \S+ two/),
			stderr: expect.stringMatching(reason),
		});
	});

	// With --nick, the replicas start before the TUI has opened.
	test.each([[[]], [['--nick', 'ann']]])('is explained in the TUI with the flags %j', async flags => {
		spoil(0);
		const screen = new TestTerminal(flags, {cwd: directory.path, columns: 300});
		await screen.waitUntil(text => screen.isAlternate && reason.test(text));
		await screen.type('two\r');
		await screen.waitUntil(/two.*#2/);
	});

	test('stops no majority under `cluster`, which tells systemd that it is ready only once all vote', async () => {
		const repair = spoil(0);
		writeFileSync(pathOf('systemd-notify'), '#!/bin/sh\necho "$1" > told\n', {mode: 0o700});
		const environment = {NOTIFY_SOCKET: 'socket', PATH: `${directory.path}${delimiter}${process.env.PATH}`};
		const cluster = new TestProcess(['cluster'], {cwd: directory.path, environment});
		onCleanup(() => cluster.stop('SIGTERM'));
		await cluster.waitForLog(/ r1 r2 running: /);
		expect(cluster.stderr).toMatch(reason);
		expect(await directory.run([], 'two\n')).toEqual(success(/#2 \S+ two/));
		expect(existsSync(pathOf('told'))).toBe(false);
		repair();
		expect(await directory.run(['restart', '0'])).toMatchObject({code: 0});
		await waitUntil(() => existsSync(pathOf('told')), 'the notification');
	});

	test('fails the start with exit code 2 if that leaves no majority', async () => {
		spoil(1);
		expect(await directory.run(['cluster', '0', '1'])).toMatchObject({code: 2});
		writeFileSync(pathOf('data/replica-0/meta'), 'nonsense');
		expect(await directory.run([], 'two\n')).toMatchObject({
			code: 2,
			stderr: expect.stringMatching(/r0 did not start: .*; r1 did not start: /),
		});
		expect(await directory.hasReplicas()).toBe(false);
	});
});

describe("a check before the start refuses the whole command for one replica's", () => {
	async function expectRefusal(reason: RegExp): Promise<void> {
		const lastProcess = () => readFileSync(pathOf('data/replica-1/process'), 'utf8');
		const before = lastProcess();
		for (const args of [[], ['cluster']]) expect(await directory.run(args)).toEqual(failure(2, reason));
		expect(lastProcess()).toBe(before);
	}

	test('format', async () => {
		writeFileSync(pathOf('data/replica-0/meta'), encodeChecksummed({format: 1000}));
		await expectRefusal(/written by another version/);
	});

	test('planted lock', async () => {
		const lock = pathOf('data/replica-0/lock');
		writeFileSync(lock, 'planted');
		onCleanup(() => rmSync(lock));
		await expectRefusal(/replica-0.lock is not empty/);
	});

	testAsRoot('owner', async () => {
		chownSync(pathOf('data/replica-0'), 4242, 4242);
		await expectRefusal(/belongs to user 4242/);
	});
});
