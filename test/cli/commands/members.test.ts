import {mkdirSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {decodeInvitation} from '../../../source/chat/client/invitation.ts';
import type {MemberList} from '../../../source/chat/protocol/events.ts';
import {credentialsOfPassword} from '../../../source/irc/login.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {failure, success} from '../results.ts';
import {runCommand, TestDirectory} from '../test-process.ts';

describe('paxos-chat members', () => {
	const directory = new TestDirectory();
	const runOn = (device: string, command: string, input = '') => {
		const home = join(directory.path, device);
		mkdirSync(home, {recursive: true});
		return runCommand([command], {
			cwd: home,
			environment: {XDG_CONFIG_HOME: home, XDG_DATA_HOME: home},
			input,
		});
	};
	const invite = async (...args: readonly string[]) => (await directory.run(['invite', ...args])).stdout;
	const list = async () => JSON.parse((await directory.run(['members', '--json'])).stdout) as MemberList;

	beforeAll(async () => {
		await directory.writeConfig(1, {open: false});
		await directory.run(['secret']);
		await directory.start(['cluster']).waitForLog(/leads from slot 2/);
		await runOn('laptop', 'join', await invite('bob'));
		await runOn('phone', 'join', (await runOn('laptop', 'link')).stdout);
		await invite('Emil');
		await invite('guests', '--read-only');
	});

	test('lists members with their devices, and the unused invitations', async () => {
		const {stdout} = await directory.run(['members']);
		expect(stdout).toMatch(/^bob +person +\w{8} \(first device\), \w{8} \(.+\)$/m);
		expect(stdout).toMatch(/EXPIRES\nEmil +person +[\d :-]+ UTC\nguests +read-only +[\d :-]+ UTC\n$/);
	});

	test('refuses a member', async () => {
		expect(await runOn('laptop', 'members')).toEqual(failure(2, /only operators/));
	});

	test('shows a revocation and a recovery at once, with --json', async () => {
		expect(await directory.run(['revoke', 'Emil'])).toEqual(success(/^no member was named Emil; /));
		await invite('bob', '--recover');
		const {members, invitations} = await list();
		expect(members).toContainEqual({person: expect.any(String), nick: 'bob', isGateway: false, devices: []});
		expect(invitations).toEqual([
			{name: 'guests', kind: 'read', expiresAt: expect.any(Number)},
			{name: 'bob', kind: 'recovery', expiresAt: expect.any(Number)},
		]);
	});

	test('`revoke` names the member whom a look-alike of a former nick removes', async () => {
		const {cluster, invitation} = decodeInvitation((await invite('alf')).trim());
		const credentials = credentialsOfPassword(`invitation-${invitation.word}`)!;
		const session = closeAfterTest(new Client({cluster, credentials})).session('alf');
		await session.open();
		await session.rename('fred');
		expect(await directory.run(['revoke', 'aIf', '--via', '1'])).toEqual(
			success('fred (formerly alf) is no longer a member, and any invitation for aIf is void\n'),
		);
	});

	test('prints no list without a majority', async () => {
		expect(await directory.run(['isolate', 'all'])).toEqual(success(/./));
		expect(await directory.run(['members', '--timeout', '3'])).toEqual(failure(4, /monitor --once\n$/));
	});
});
