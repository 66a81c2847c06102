import {existsSync, mkdirSync, utimesSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {lockDirectory} from '../../../source/common/files/directory-lock.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {failure, success} from '../results.ts';
import {TestDirectory} from '../test-process.ts';

describe('paxos-chat stop --if-running', () => {
	const nothingRuns = success('no replica is running from data\n');
	const stillRuns = failure(1, /still running from data, .*: r2; run this command there\n$/);
	let directory: TestDirectory;
	let data: string;
	beforeEach(async () => {
		directory = await TestDirectory.create(0);
		data = join(directory.path, 'data');
	});

	const stop = () => directory.run(['stop', '--if-running']);

	function createStorage(): string {
		const path = join(data, 'replica-2');
		mkdirSync(path, {recursive: true, mode: 0o700});
		return path;
	}

	test('succeeds whether DATA is missing, empty, running or stopped, whereas a plain stop warns', async () => {
		expect(await stop()).toEqual(nothingRuns);
		expect(existsSync(data)).toBe(false);
		mkdirSync(data, {mode: 0o700});
		expect(await stop()).toEqual(nothingRuns);
		await directory.run(['--leave-running'], 'hello\n');
		expect(await stop()).toEqual(success('stopped: r0\n'));
		expect(await directory.hasReplicas()).toBe(false);
		expect(await stop()).toEqual(nothingRuns);
		expect(await directory.run(['stop'])).toEqual(failure(1, /is it the right --data/));
	});

	test('fails while a process that it cannot identify, as in another container, holds the lock', async () => {
		const unlock = (await lockDirectory(createStorage()))!;
		onCleanup(unlock);
		expect(await stop()).toEqual(stillRuns);
	});

	test('fails while another machine renews its lease, but not once that has expired', async () => {
		const lease = join(createStorage(), 'lease');
		writeFileSync(lease, 'another machine');
		let renewals = 0;
		const otherMachine = setInterval(() => utimesSync(lease, ++renewals, renewals), 100);
		expect(await stop().finally(() => clearInterval(otherMachine))).toEqual(stillRuns);
		expect(await stop()).toEqual(nothingRuns);
	});
});
