import {chownSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {onCleanup} from '../../support/cleanup.ts';
import {testWithTools} from '../../support/tools.ts';
import {failure} from '../results.ts';
import {TestDirectory} from '../test-process.ts';

const testAsRoot = testWithTools([], process.getuid?.() === 0 ? undefined : 'it needs root');

describe('a restart that is known to fail', () => {
	const directory = new TestDirectory();
	const pathOf = (name: string) => join(directory.path, name);

	beforeAll(async () => {
		await directory.writeConfig(0, {tls: true});
		await directory.run(['secret']);
		await directory.start(['cluster']).waitForLog(/leads from slot/);
	});

	async function expectRefusal(args: readonly string[], reason: RegExp): Promise<void> {
		const before = readFileSync(pathOf('data/replica-0/process'), 'utf8');
		expect(await directory.run(args)).toEqual(failure(2, reason));
		expect(readFileSync(pathOf('data/replica-0/process'), 'utf8')).toBe(before);
		expect(await directory.run(['monitor', '--once'])).toMatchObject({code: 0});
	}

	testAsRoot("kills nothing if root would leave its files in another user's storage", async () => {
		chownSync(pathOf('data/replica-0'), 4242, 4242);
		onCleanup(() => chownSync(pathOf('data/replica-0'), 0, 0));
		for (const args of [['roll'], ['restart', '0']]) await expectRefusal(args, /belongs to user 4242/);
	});

	test('kills nothing if the secret is missing, or does not match the certificate', async () => {
		const restart = ['restart', '0', '--secret-file', 'other'];
		await expectRefusal(restart, /there is no other/);
		writeFileSync(pathOf('other'), '0'.repeat(64));
		await expectRefusal(restart, /does not belong to the secret/);
	});
});
