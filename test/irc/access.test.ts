import {describe, expect, test} from '@jest/globals';
import {type Credentials, newCredentials} from '../../source/chat/model/people/credentials.ts';
import {deviceIdOf, invitationHashOf, newWord} from '../../source/chat/model/protocol/identity.ts';
import type {Invite} from '../../source/chat/model/state/types.ts';
import {IrcGateway} from '../../source/irc/irc-gateway.ts';
import {shortPasswordOf} from '../../source/irc/login.ts';
import {startCluster} from '../chat/server/test-cluster.ts';
import {closeAfterTest} from '../support/cleanup.ts';
import {pollUntil} from '../support/wait.ts';
import {TestIrcClient} from './irc-client.ts';

const roles = ['owner', 'member', 'reader', 'stranger'] as const;
const events = ['nothing', 'unlink', 'revoke', 'recovery'] as const;
type Role = (typeof roles)[number];

/**
 * Starts a closed chat, and a gateway with the key of `host`. Each role is also a nick, and ann is logged in.
 */
async function startTeam({isOwnerMember = true, host = 'owner' as Role} = {}) {
	const cluster = await startCluster(0, {open: false});
	const operator = cluster.connect({credentials: await cluster.operator(), subscribeFrom: 'now'});
	async function invite(nick: string, access: Invite['access']): Promise<string> {
		const word = newWord();
		await operator.administer(
			{type: 'invite', invitation: invitationHashOf(word), access, validForMs: 600_000},
			nick,
		);
		return word;
	}

	const keys: Record<Role, Credentials> = {
		owner: await cluster.operator(),
		member: {...newCredentials(), invitation: await invite('member', 'write')},
		reader: {...newCredentials(), invitation: await invite('reader', 'read')},
		stranger: newCredentials(),
	};
	for (const role of ['owner', 'member'] as const)
		await cluster.connect({credentials: keys[role]}).session(role).open();
	if (isOwnerMember)
		await cluster
			.connect({credentials: keys.owner})
			.administer({type: 'link', invitation: invitationHashOf(newWord())}, 'owner');
	const gateway = closeAfterTest(
		new IrcGateway({cluster: cluster.config, credentials: keys[host], log() {}}),
	);
	const port = await gateway.listen('127.0.0.1', 0);
	async function login(password: string, nick: string): Promise<TestIrcClient> {
		const client = new TestIrcClient(port);
		client.send(`PASS ${password}`, `NICK ${nick}`, 'USER u 0 * :u', 'JOIN #main');
		await client.waitFor(/( 366 | 433 |ERROR).*\r\n/);
		return client;
	}

	/** The chat refuses those events that do not apply to a role. */
	const cause = {
		nothing() {},
		revoke: (role: Role) => operator.administer({type: 'revoke'}, role),
		recovery: (role: Role) => invite(role, 'recovery'),
		async unlink(role: Role) {
			const invitation = newWord();
			const link = {type: 'link', invitation: invitationHashOf(invitation)} as const;
			if (await cluster.connect({credentials: keys[role]}).administer(link, role)) return;
			const phone = cluster.connect({credentials: {...newCredentials(), invitation}});
			await phone.administer({type: 'addDevice', name: 'phone'}, role);
			await phone.administer(
				{type: 'removeDevice', removed: deviceIdOf(keys[role].identity.publicKey)},
				role,
			);
		},
	};
	const loginAs = (role: Role, nick: string) =>
		login(role === 'reader' ? shortPasswordOf(keys.reader.invitation!) : keys[role].identity.word, nick);
	const ann = await login(shortPasswordOf(await invite('ann', 'write')), 'ann');
	return {ann, cause, cluster, invite, keys, login, loginAs, operator, port};
}

const isWelcomed = ({text}: TestIrcClient) => text.includes(' 001 ');

describe('the gateway of a closed chat', () => {
	test.each(roles.flatMap(role => events.map(event => [role, event] as const)))(
		'gives the %s exactly the access that is left after: %s',
		async (role, event) => {
			const {ann, cause, loginAs, operator} = await startTeam();
			const hadAccess = role === 'owner' || role === 'member';
			const hasAccess = hadAccess && event === 'nothing';
			const client = await loginAs(role, role);
			expect(isWelcomed(client)).toBe(hadAccess);

			await cause[event](role);
			ann.send('PRIVMSG #main :afterwards', 'AWAY :still served');
			await client.waitFor(/afterwards|ERROR/);
			expect(client.text.includes('afterwards')).toBe(hasAccess);

			const [own, connected, free] = [
				await loginAs(role, role),
				await loginAs(role, 'ann'),
				await loginAs(role, 'zed'),
			];
			expect([own, connected, free].map(isWelcomed)).toEqual([hasAccess, false, false]);
			expect(connected.text).toBe(free.text);
			await pollUntil(() => {
				const {messages, people} = operator.store.getSnapshot();
				return messages.length === 1 && people?.some(({away}) => away === 'still served') === true;
			}, "ann's message and presence");
		},
	);

	test("refuses its revoked owner's password even after the secret has given that key a new nick", async () => {
		const {cause, cluster, keys, loginAs} = await startTeam();
		await cause.revoke('owner');
		expect(await cluster.connect({credentials: keys.owner}).session('owner2').open()).toBeUndefined();
		expect((await loginAs('owner', 'owner2')).text).toMatch(/^ERROR :this chat is members-only/);
	});

	test('refuses the password of an owner who only has the secret, and still serves them without one', async () => {
		const {ann, loginAs, port} = await startTeam({isOwnerMember: false});
		const local = await new TestIrcClient(port).join('owner');
		expect(isWelcomed(await loginAs('owner', 'owner'))).toBe(false);
		ann.send('PRIVMSG owner :afterwards');
		await local.waitFor(/afterwards|ERROR/);
		expect(local.text).not.toContain('ERROR');
	});

	test.each(['unlink', 'revoke', 'recovery'] as const)(
		'disconnects its passwordless owner before the message that follows: %s',
		async event => {
			const {ann, cause, port} = await startTeam();
			const local = await new TestIrcClient(port).join('owner');
			await cause[event]('owner');
			ann.send('PRIVMSG #main :afterwards');
			await local.waitFor(/afterwards|ERROR/);
			expect(local.text).not.toContain('afterwards');
		},
	);

	test('refuses an owner who is revoked during the login', async () => {
		const {cause, loginAs} = await startTeam();
		const first = await loginAs('owner', 'owner');
		// The second login waits until the first client, which looks the same, has answered a ping or is closed.
		first.answersPings = false;
		first.text = '';
		const second = loginAs('owner', 'owner');
		await first.waitFor(/^PING /m);
		await cause.revoke('owner');
		expect(isWelcomed(await second)).toBe(false);
	});

	test('serves its owner and eight others without the secret, despite many wrong passwords', async () => {
		const {ann, cluster, invite, login, loginAs} = await startTeam({host: 'member'});
		expect(isWelcomed(await loginAs('member', 'member'))).toBe(true);
		await Promise.all(Array.from({length: 40}, () => login(newWord(), 'eve')));
		for (const nick of 'bcdefgh')
			expect(isWelcomed(await login(shortPasswordOf(await invite(nick, 'write')), nick))).toBe(true);
		expect(cluster.logText(0)).not.toContain('refused');
		expect(ann.text).not.toContain('ERROR');
	});
});

test('a gateway disconnects a reader once the chat is closed, since it would relay their PART and away texts', async () => {
	const cluster = await startCluster(0);
	const credentials = await cluster.operator();
	const word = newWord();
	const invite = {
		type: 'invite',
		invitation: invitationHashOf(word),
		access: 'read',
		validForMs: 600_000,
	} as const;
	await cluster.connect({credentials}).administer(invite, 'eve');
	const gateway = closeAfterTest(new IrcGateway({cluster: cluster.config, credentials, log() {}}));
	const eve = new TestIrcClient(await gateway.listen('127.0.0.1', 0));
	eve.send(`PASS ${shortPasswordOf(word)}`);
	await eve.join('eve');
	await cluster.stop(0);
	await cluster.start(0, {cluster: {...cluster.config, open: false}});
	await eve.waitFor(/ERROR :you no longer have access/);
});

test("a name's new owner cannot log in while its revoked owner is still connected under it", async () => {
	const cluster = await startCluster(0);
	const credentials = await cluster.operator();
	const gateway = closeAfterTest(new IrcGateway({cluster: cluster.config, credentials, log() {}}));
	const port = await gateway.listen('127.0.0.1', 0);
	await new TestIrcClient(port).join('bob');
	const operator = cluster.connect({credentials});
	const word = newWord();
	await operator.administer({type: 'revoke'}, 'bob');
	await operator.administer(
		{
			type: 'invite',
			invitation: invitationHashOf(word),
			access: 'write',
			validForMs: 600_000,
			reissues: true,
		},
		'bob',
	);
	const successor = new TestIrcClient(port);
	successor.send(`PASS ${shortPasswordOf(word)}`, 'NICK bob', 'USER u 0 * :u');
	await successor.waitFor(/ 001 | 433 |ERROR/);
	expect(successor.text).toContain(' 433 ');
});

test("a client without a password is a person of its own if the gateway's owner has another nick", async () => {
	const cluster = await startCluster(0);
	const credentials = newCredentials();
	await cluster.connect({credentials}).session('zoe').open();
	const gateway = closeAfterTest(
		new IrcGateway({cluster: cluster.config, credentials, nick: 'ann', log() {}}),
	);
	const client = new TestIrcClient(await gateway.listen('127.0.0.1', 0));
	client.send('NICK ann', 'USER u 0 * :u');
	await client.waitFor(/ 001 .*\r\n| 433 |ERROR/);
	expect(client.text).toContain(' 001 ann ');
});
