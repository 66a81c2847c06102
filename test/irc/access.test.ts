import {describe, expect, test} from '@jest/globals';
import {type Credentials, newCredentials} from '../../source/chat/client/credentials.ts';
import {deviceIdOf, invitationHashOf, newWord} from '../../source/chat/protocol/identity.ts';
import {maxRenames} from '../../source/chat/state/authorize.ts';
import type {Invite} from '../../source/chat/state/types.ts';
import {IrcGateway} from '../../source/irc/irc-gateway.ts';
import {shortPasswordOf} from '../../source/irc/login.ts';
import {startCluster} from '../chat/server/test-cluster.ts';
import {closeAfterTest} from '../support/cleanup.ts';
import {pollUntil} from '../support/wait.ts';
import {TestIrcClient} from './irc-client.ts';

const roles = ['owner', 'member', 'reader', 'stranger'] as const;
const events = ['nothing', 'unlink', 'revoke', 'recovery'] as const;
type Role = (typeof roles)[number];

/** Starts a closed chat, and a gateway that has its secret. Each role is also a nick, and ann is logged in. */
async function startTeam() {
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
	const gateway = closeAfterTest(
		new IrcGateway({cluster: cluster.config, credentials: keys.owner, log() {}}),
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
	return {ann, cause, cluster, keys, loginAs, operator};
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

	test('lets its owner change their nick, but forwards no request that only a revocation would let succeed', async () => {
		const {cluster, keys, loginAs} = await startTeam();
		const owner = await loginAs('owner', 'owner');
		for (let count = 1; count < maxRenames; count++) owner.send(`NICK owner${count}`);
		await owner.waitFor(new RegExp(`NICK :owner${maxRenames - 1}`));
		await cluster.connect({credentials: keys.owner}).session('owner').rename('last');
		await owner.waitFor(/NICK :last/);
		owner.send('NICK escaped');
		await owner.waitFor(/which is the limit/);
		await loginAs('owner', 'escaped');
		expect(cluster.chatLog(0).toString()).not.toContain('escaped');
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
