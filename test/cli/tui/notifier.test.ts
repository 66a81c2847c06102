import {spawnSync} from 'node:child_process';
import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {afterEach, beforeEach, describe, expect, jest, test} from '@jest/globals';
import {NotifierRunner, runNotifier} from '../../../cli/tui/notifier.ts';
import {attempt} from '../../../source/common/system-errors.ts';
import {announcementOf} from '../../../source/screen/notification-queue.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {pollUntil} from '../../support/wait.ts';

const message = {nick: 'bob', text: 'hi'};

describe('runNotifier', () => {
	function writeScript(body: string, mode = 0o700): string {
		const path = join(temporaryDirectory(), 'my notifier');
		writeFileSync(path, `#!/bin/sh\n${body}\n`, {mode});
		return path;
	}

	test.each([
		[{nick: 'bob'}, 'Message from bob in #main'],
		[{nick: '--help', target: {room: '#$(id);\u001b[2J'}}, 'Message from --help in #$(id);'],
		[{nick: 'bob', target: {room: '@alice', readers: ['c'.repeat(32)]}}, 'Private message from bob'],
	])('passes one sentence as the argument, and the sanitized text as input: %j', async (sender, sentence) => {
		const program = writeScript('{ echo "$#: $1"; cat; } > "$0.out"');
		expect(
			await runNotifier([program], announcementOf({...sender, text: '`id`\u001b]2;x\u0007\nend'})),
		).toBeUndefined();
		expect(readFileSync(`${program}.out`, 'utf8')).toBe(`1: ${sentence}\n\`id\`\nend\n`);
	});

	test('says why a program has failed', async () => {
		expect(await runNotifier(['/usr/bin/true; true'], announcementOf(message))).toBe('was not found');
		expect(await runNotifier([writeScript('', 0o600)], announcementOf(message))).toBe(
			'cannot be run (EACCES)',
		);
		expect(await runNotifier([join(writeScript(''), 'inside')], announcementOf(message))).toBe(
			'cannot be run (ENOTDIR)',
		);
		expect(await runNotifier([writeScript('exit 3')], announcementOf(message))).toBe('exited with code 3');
	});

	test('gives the text to a program that needs a file through the pipe that the manual advises', async () => {
		const program = writeScript('cat | cp /dev/stdin "$0.out"');
		expect(await runNotifier([program], announcementOf(message))).toBeUndefined();
		expect(readFileSync(`${program}.out`, 'utf8')).toBe('hi\n');
	});

	const psField = (field: string, pid: number | string) =>
		spawnSync('ps', ['-o', `${field}=`, '-p', String(pid)], {encoding: 'utf8'}).stdout.trim();

	test('keeps the program in our process group, and so on our terminal', async () => {
		const program = writeScript('ps -o pgid= -p $$ > "$0.out"');
		await runNotifier([program], announcementOf(message));
		expect(readFileSync(`${program}.out`, 'utf8').trim()).toBe(psField('pgid', process.pid));
	});

	test('kills all processes of a call that times out, and none of another call', async () => {
		jest.useFakeTimers({doNotFake: ['nextTick', 'setImmediate']});
		onCleanup(() => void jest.useRealTimers());
		const isRunning = (pid: string) => /^[^Z]/.test(psField('state', pid));
		const hang = 'sleep 600 & echo $! >> "$0.pids"';
		const orphan = process.platform === 'linux' ? `(${hang})` : '';
		const start = async () => {
			const program = writeScript(
				`${hang}\nenv -i sh -c '${hang}; touch "$0.ready"; wait' "$0" &\n${orphan}\ntouch "$0.done"; wait`,
			);
			const result = runNotifier([program], announcementOf(message));
			await pollUntil(
				() => ['ready', 'done'].every(each => existsSync(`${program}.${each}`)),
				'the processes',
			);
			const pids = readFileSync(`${program}.pids`, 'utf8').trim().split('\n');
			onCleanup(() => {
				for (const pid of pids.filter(isRunning)) attempt(() => process.kill(Number(pid), 'SIGKILL'));
			});
			return {result, pids};
		};
		const first = await start();
		jest.advanceTimersByTime(1000);
		const second = await start();
		jest.advanceTimersByTime(29_000);
		const failure = await first.result;
		await pollUntil(() => !first.pids.some(isRunning), 'the end of all processes');
		expect(failure).toBe('did not finish within 30 seconds');
		expect(second.pids.filter(pid => /^[RSD]/.test(psField('state', pid)))).toEqual(second.pids);
		jest.advanceTimersByTime(1000);
		await second.result;
	});
});

describe('NotifierRunner', () => {
	beforeEach(() => void jest.useFakeTimers());
	afterEach(() => void jest.useRealTimers());

	test('runs at most once a second, and ends a burst with its last message', () => {
		const texts: string[] = [];
		const notifier = new NotifierRunner(
			() => {},
			() => undefined,
			async (_, {text}) => void texts.push(text),
		);
		for (const text of ['one', 'two', 'three']) notifier.notify('program', {...message, text});
		jest.advanceTimersByTime(999);
		expect(texts).toEqual(['one']);
		jest.advanceTimersByTime(1);
		notifier.notify('program', {...message, text: 'four'});
		expect(texts).toEqual(['one', 'three']);
		notifier.close();
		jest.runAllTimers();
		expect(texts).toEqual(['one', 'three']);
	});

	test('announces a message as it is after the pause, and not at all if it was deleted or redacted', () => {
		const texts: string[] = [];
		const current = new Map<number, string>();
		const notifier = new NotifierRunner(
			() => {},
			position => current.get(position),
			async (_, {text}) => void texts.push(text),
		);
		notifier.notify('program', {...message, position: 1});
		notifier.notify('program', {...message, position: 2});
		current.set(2, 'edited');
		jest.advanceTimersByTime(1000);
		notifier.notify('program', {...message, position: 3});
		current.set(3, '');
		jest.runAllTimers();
		expect(texts).toEqual(['hi', 'edited']);
	});

	test('reports a failure once, and again after the program has worked', async () => {
		const lines: string[] = [];
		const results = ['was not found', 'was not found', undefined, 'was not found'];
		const notifier = new NotifierRunner(
			line => lines.push(line),
			() => undefined,
			async () => results.shift(),
		);
		while (results.length > 0) {
			notifier.notify('program', message);
			await jest.runAllTimersAsync();
		}

		const line = expect.stringMatching(/^the notifier program was not found; \/set notifier /);
		expect(lines).toEqual([line, line]);
	});
});
