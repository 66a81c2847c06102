import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {createSampleReplica} from '../../chat/log/sample-replica.ts';
import {failure} from '../results.ts';
import {TestDirectory} from '../test-process.ts';

describe('paxos-chat backup while the other replicas are down', () => {
	let directory: TestDirectory;
	let chatLog: string;
	beforeEach(async () => {
		directory = await TestDirectory.create(1);
		({chatLog} = await createSampleReplica(join(directory.path, 'data'), 0, 12, [10]));
	});

	test('keeps the copy, but exits with 4 because the newest messages may be missing', async () => {
		expect(await directory.run(['backup', 'copy'])).toMatchObject({
			code: 4,
			stderr: expect.stringMatching(/^paxos-chat: the newest messages may be missing from copy: .*\n$/),
		});
		expect(existsSync(join(directory.path, 'copy'))).toBe(true);
	});

	test('escapes a newline in the name of the folder, as do restore and verify', async () => {
		const name = 'copy\nok: forged';
		const backup = await directory.run(['backup', name]);
		const restore = await directory.run(['restore', name, '--data', `${name}2`]);
		writeFileSync(join(directory.path, name, 'replica-0', 'chat.jsonl'), 'damaged\n');
		const verify = await directory.run(['verify', '--data', name]);
		for (const {stdout, stderr} of [backup, restore, verify]) {
			expect(stdout + stderr).not.toMatch(/^ok: forged/m);
			expect(stdout).toContain('copy\\u000aok: forged');
		}
	});

	test('fails and creates nothing if part of the log is zeroed', async () => {
		const log = readFileSync(chatLog);
		const at = log.indexOf('{"position":4,');
		writeFileSync(chatLog, log.fill(0, at, at + 200));
		expect(await directory.run(['backup', 'copy'])).toEqual(
			failure(6, /data does not contain the whole chat: /),
		);
		expect(existsSync(join(directory.path, 'copy'))).toBe(false);
	});
});
