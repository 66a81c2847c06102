import {readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {afterEach, beforeEach, describe, expect, jest, test} from '@jest/globals';
import {NotifierRunner, runNotifier} from '../../../cli/tui/notifier.ts';
import {announcementOf} from '../../../source/screen/notification-queue.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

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
});

describe('NotifierRunner', () => {
	beforeEach(() => void jest.useFakeTimers());
	afterEach(() => void jest.useRealTimers());

	test('runs at most once a second, and ends a burst with its last message', () => {
		const texts: string[] = [];
		const notifier = new NotifierRunner(
			() => {},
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

	test('reports a failure once, and again after the program has worked', async () => {
		const lines: string[] = [];
		const results = ['was not found', 'was not found', undefined, 'was not found'];
		const notifier = new NotifierRunner(
			line => lines.push(line),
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
