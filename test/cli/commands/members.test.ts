import {mkdirSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {decodeInvitation} from '../../../source/chat/model/people/invitation.ts';
import type {MemberList} from '../../../source/chat/model/protocol/events.ts';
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
		expect(await directory.run(['revoke', 'Emil'])).toEqual(
			success(/^nobody is named Emil, and any invitation/),
		);
		await invite('bob', '--recover');
		const {members, invitations} = await list();
		expect(members).toContainEqual({
			person: expect.any(String),
			nick: 'bob',
			formerNicks: [],
			isGateway: false,
			devices: [],
		});
		expect(invitations).toEqual([
			{name: 'guests', kind: 'read', expiresAt: expect.any(Number)},
			{name: 'bob', kind: 'recovery', expiresAt: expect.any(Number)},
		]);
	});

	async function addRenamedMember(first: string, nick: string): Promise<void> {
		const {cluster, invitation} = decodeInvitation((await invite(first)).trim());
		const credentials = credentialsOfPassword(`invitation-${invitation.word}`)!;
		const session = closeAfterTest(new Client({cluster, credentials})).session(first);
		await session.open();
		await session.rename(nick);
	}

	test('`revoke` and `invite` change nothing for a look-alike or a former nick, and name its owner', async () => {
		await addRenamedMember('Lia', 'Lola');
		await invite('แดง');
		const before = await list();
		const needsForce = (whom: string) => failure(1, new RegExp(`this affects ${whom}, .* with --force\n$`));
		for (const [args, result] of [
			[['revoke', 'Ila'], needsForce('Lola .formerly Lia.')],
			[['revoke', 'Iola'], needsForce('Lola')],
			[['revoke', 'แตง'], needsForce('the invitation for แดง')],
			[['invite', 'Lia', '--recover'], needsForce('Lola .formerly Lia.')],
			[['invite', 'แตง'], needsForce('the invitation for แดง')],
			[['invite', 'Lia', '--force'], failure(1, /belongs to Lola .formerly Lia.: choose another\n$/)],
			[['invite', 'LOLA', '--force'], failure(1, /belongs to Lola: .* invite Lola --recover`\n$/)],
		] as const)
			expect(await directory.run(args)).toEqual(result);
		expect(await list()).toEqual(before);
	});

	test("`invite --recover` does not give away the operator's own name under a look-alike", async () => {
		const run = (...args: readonly string[]) =>
			runCommand(args, {cwd: directory.path, environment: {HOME: join(directory.path, 'oli'), USER: 'oli'}});
		await run('invite', 'pia');
		expect(await run('invite', 'oil', '--recover')).toEqual(failure(1, /this affects oli, /));
	});

	test('`revoke` and `invite` know an operator who only has the secret', async () => {
		await directory.run(['--nick', 'Alex'], 'hello\n');
		for (const args of [
			['revoke', 'A1ex'],
			['invite', 'A1ex', '--recover'],
		])
			expect(await directory.run(args)).toEqual(failure(1, /this affects Alex, .* with --force\n$/));
		expect(await directory.run(['invite', 'A1ex'])).toEqual(failure(1, /belongs to Alex: choose another\n$/));
		expect(await directory.run(['revoke', 'Alex'])).toEqual(success(/^Alex was not a member, but has lost/));
	});

	test('`revoke` cancels a read-only invitation by its name, in any case', async () => {
		expect(await directory.run(['revoke', 'Guests'])).toEqual(success(/any invitation for Guests is void/));
	});

	test('--force reaches a member whom a thief has renamed', async () => {
		await addRenamedMember('alf', 'fred');
		await addRenamedMember('Lan', 'Ian');
		expect(await directory.run(['revoke', 'aIf', '--via', '1', '--force'])).toMatchObject({
			code: 0,
			stdout: 'fred (formerly alf) is no longer a member, and any invitation for aIf is void\n',
		});
		expect(await directory.run(['invite', 'Lan', '--recover', '--force'])).toMatchObject({
			code: 0,
			stderr: expect.stringMatching(/^warning: this affects Ian, .*\nall devices of Ian are removed/),
		});
	});

	test('prints no list without a majority', async () => {
		expect(await directory.run(['isolate', 'all'])).toEqual(success(/./));
		expect(await directory.run(['members', '--timeout', '3'])).toEqual(failure(4, /monitor --once\n$/));
	});

	test('`revoke` submits nothing if it cannot look', async () => {
		expect(await directory.run(['revoke', 'bob', '--timeout', '2'])).toEqual(
			failure(4, /cannot tell whom bob stands for .*; nothing was changed: .* with --force\n$/),
		);
	});
});

test('`revoke` and `invite --recover` know the guests of an open chat', async () => {
	const directory = await TestDirectory.create(0);
	await directory.start(['cluster']).waitForLog(/leads from slot/);
	await directory.run(['--nick', 'Ian'], 'hello\n');
	for (const args of [
		['revoke', 'lan'],
		['invite', 'lan', '--recover'],
	])
		expect(await directory.run(args)).toEqual(failure(1, /this affects Ian, .* with --force\n$/));
});
