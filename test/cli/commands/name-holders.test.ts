/** @stall-free-clock */
import {beforeAll, beforeEach, describe, expect, jest, test} from '@jest/globals';
import {type FlagTexts, parseFlags} from '../../../cli/arguments/flags.ts';
import {invite} from '../../../cli/commands/invite.ts';
import {revoke} from '../../../cli/commands/revoke.ts';
import {Client} from '../../../source/chat/client/client.ts';
import {newCredentials} from '../../../source/chat/client/credentials.ts';
import {AdminClient} from '../../../source/chat/monitor/admin-client.ts';
import {invitationHashOf, newWord} from '../../../source/chat/protocol/identity.ts';
import type {Access} from '../../../source/chat/state/types.ts';
import {InProcessCluster} from '../../chat/server/test-cluster.ts';
import {onCleanup} from '../../support/cleanup.ts';

describe('`revoke` and `invite`', () => {
	let cluster: InProcessCluster;
	let printed: string;
	const on = ['true'];
	const run = (command: typeof revoke, name: string, flags: FlagTexts = {}) =>
		command(
			[name],
			parseFlags({config: [cluster.configPath], data: [cluster.dataDirectory(0)], nick: ['oli'], ...flags}),
		);

	async function addInvitation(nick: string, access: Access = 'write'): Promise<string> {
		const word = newWord();
		const operator = cluster.connect({credentials: await cluster.operator()});
		await operator.administer(
			{type: 'invite', invitation: invitationHashOf(word), access, validForMs: 600_000},
			nick,
		);
		return word;
	}

	async function addPerson(first: string, nick: string, invitation?: string): Promise<void> {
		const session = cluster.connect({credentials: {...newCredentials(), invitation}}).session(first);
		await session.open();
		await session.rename(nick);
	}

	function captureOutput(): void {
		printed = '';
		for (const stream of [process.stdout, process.stderr])
			jest.spyOn(stream, 'write').mockImplementation(text => {
				printed += text;
				return true;
			});
		onCleanup(() => jest.restoreAllMocks());
	}

	beforeAll(async () => {
		cluster = await InProcessCluster.create(0);
		await cluster.startAll();
		await addPerson('Lia', 'Lola', await addInvitation('Lia'));
		await addPerson('guest', 'visitor');
		await addInvitation('Emil');
	});
	beforeEach(captureOutput);

	test.each<[string, string, typeof revoke, FlagTexts]>([
		['Iola', 'this affects Lola,', revoke, {}],
		['Ila', 'this affects Lola (formerly Lia),', revoke, {}],
		['guest', 'this affects visitor (formerly guest),', revoke, {}],
		['Emll', 'this affects the invitation for Emil,', revoke, {}],
		['Emll', 'this affects the invitation for Emil,', invite, {}],
		['Lia', 'this affects Lola (formerly Lia),', invite, {recover: on}],
		['Lia', 'belongs to Lola (formerly Lia): choose another', invite, {force: on}],
		['LOLA', 'this name belongs to Lola:', invite, {force: on}],
	])('change nothing for %s, and say "%s"', async (name, reason, command, flags) => {
		const before = cluster.chatLog(0).toString();
		await expect(run(command, name, flags)).rejects.toThrow(reason);
		expect(cluster.chatLog(0).toString()).toBe(before);
	});

	test('advise --recover for the name of a guest', async () => {
		await cluster.connect().session('trial').open();
		await expect(run(invite, 'trial')).rejects.toThrow('add --recover');
	});

	test('need no --force to cancel an invitation by its own name', async () => {
		await addInvitation('tim');
		await run(revoke, 'Tim');
		expect(printed).toMatch(/^no member was named Tim;/);
	});

	test("do not give away the operator's own name under a look-alike", async () => {
		await run(invite, 'pia');
		await expect(run(invite, 'oil', {recover: on})).rejects.toThrow('this affects oli,');
	});

	test('need no --force for the current nick in any case, and only warn with it', async () => {
		for (const [first, nick] of [
			['ann', 'anna'],
			['alf', 'fred'],
		] as const)
			await addPerson(first, nick, await addInvitation(first));
		await run(revoke, 'ANNA');
		await run(revoke, 'aIf', {force: on});
		expect(printed).toMatch(
			/^anna is no longer a member.*\nwarning: this affects fred .*\nfred .formerly alf. is no longer a member/,
		);
	});

	test("cancel the invitations for a person's former nicks, and no others", async () => {
		await addPerson('bob', 'robert', await addInvitation('bob'));
		await Promise.all(['bob', 'bobby'].map(name => addInvitation(name, 'read')));
		await run(revoke, 'robert');
		expect(printed).toMatch(/\nalso cancelled the invitations for bob\n$/);
		await expect(run(revoke, 'bob')).rejects.toThrow('nobody has this name');
		expect(await run(revoke, 'bobby')).toBe(0);
	});

	test('print the commands that are left if a step fails', async () => {
		await addPerson('kim', 'kimberly', await addInvitation('kim'));
		for (const name of ['kim', 'klm']) await addInvitation(name, 'read');
		const {administer} = Client.prototype;
		jest
			.spyOn(Client.prototype, 'administer')
			.mockImplementationOnce(administer)
			.mockImplementationOnce(async () => ({code: 'closed', reason: 'interrupted'}));
		await expect(run(revoke, 'kimberly')).rejects.toThrow('interrupted');
		expect(printed).toMatch(/to finish, run: npx paxos-chat revoke kim --force --config \S+ --data \S+\n$/);
		expect(await run(revoke, 'kim', {force: on})).toBe(0);
	});

	test('change nothing without --force if no replica lists the members', async () => {
		await addInvitation('tom');
		jest
			.spyOn(AdminClient.prototype, 'execute')
			.mockImplementation(async () => ({ok: false, code: 'refused', isReached: true, reason: 'no majority'}));
		// On a busy machine, the timeout may expire while the command is still connecting.
		await expect(run(revoke, 'tom', {timeout: ['0.3']})).rejects.toThrow(
			/cannot tell whom tom stands for \(no majority\)|nothing was changed: no answer arrived/,
		);
		await run(revoke, 'tom', {force: on});
		expect(printed).toMatch(/^warning: invitations for former nicks.*\nnobody is named tom now/);
	});
});
