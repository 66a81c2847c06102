import {describe, expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {invitationHashOf, newWord} from '../../../source/chat/model/protocol/identity.ts';
import {privately, targetOf} from '../../../source/chat/model/state/rooms.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {clusterSecret} from '../founding.ts';
import {Simulation} from '../simulation.ts';

const declined = {status: 'failed', denial: 'recipientChanged'};

/**
 * Starts a chat in which bob has written to ann and to cat, formerly kitty, and has then closed his client.
 */
async function startChat() {
	const simulation = new Simulation(1, 3, noFaults, {checksClients: false, sessions: 100}).start();
	const host = simulation.clientNetwork.addHost('users');
	const connect = (identity = host.newIdentity(), invitation?: string) =>
		new Client({
			cluster: simulation.cluster,
			credentials: {identity, invitation, secret: clusterSecret},
			environment: host.environment,
			readsCorrespondents: true,
		});
	const bob = host.newIdentity();

	/** Starts a new client of bob, and counts its searches for private messages. */
	function restart() {
		const client = connect(bob);
		const session = client.session('bob');
		const seen = {searches: 0};
		host.onSent = (event, data) => {
			if (event === 'read' && (data as {room?: string}).room === privately) seen.searches++;
		};
		const say = (room: string, text = 'hello') => simulation.result(session.submit(text, targetOf(room)));
		return {client, say, seen, session};
	}

	async function passOn(nick: string): Promise<void> {
		const [operator, word] = [connect(), newWord(host.environment.randomBytes(32))];
		const invitation = invitationHashOf(word);
		const invite = {type: 'invite', invitation, access: 'write', validForMs: 1e6, reissues: true} as const;
		for (const change of [{type: 'revoke'} as const, invite])
			expect(await simulation.result(operator.administer(change, nick))).toBeUndefined();
		expect(await simulation.result(connect(undefined, word).session(nick).open())).toBeUndefined();
	}

	await simulation.until(() => simulation.leader !== undefined);
	const cat = connect().session('kitty');
	for (const session of [connect().session('ann'), cat]) await simulation.result(session.open());
	await simulation.result(cat.rename('cat'));
	const {client, say} = restart();
	for (const room of ['@ann', '@cat']) expect(await say(room)).toMatchObject({status: 'ok'});
	client.close();
	return {host, passOn, restart, simulation};
}

describe('the first message of a client to a name', () => {
	test('searches the log only if that name has changed hands', async () => {
		const {passOn, restart} = await startChat();
		await passOn('ann');
		const {say, seen} = restart();
		expect(await say('@Cat')).toMatchObject({status: 'ok'});
		expect(await say('@nobody')).toMatchObject({denial: 'nameUnknown'});
		expect(seen.searches).toBe(0);
		expect(await say('@Ann')).toMatchObject(declined);
		expect(seen.searches).toBeGreaterThan(0);
	});

	test.each([
		['@ann', {status: 'ok'}],
		['@cat', declined],
	])('outlasts any number of lost connections, if it is for %s', async (room, result) => {
		const {host, passOn, restart, simulation} = await startChat();
		await passOn('cat');
		const {say} = restart();
		let reads = 0;
		host.onSent = event => {
			if (event === 'read' && ++reads % 8 !== 0)
				simulation.eventQueue.schedule(0, () => host.breakConnections());
		};
		expect(await say(room)).toMatchObject(result);
		expect(reads).toBeGreaterThan(7);
	});

	test('is declined if the user has written to its former owner under another nick', async () => {
		const {passOn, restart} = await startChat();
		await passOn('kitty');
		const {say} = restart();
		expect(await say('@Kitty')).toMatchObject(declined);
		for (const text of ['!new', 'welcome']) expect(await say('@kitty', text)).toMatchObject({status: 'ok'});
		expect(await restart().say('@kitty')).toMatchObject({status: 'ok'});
	});

	test('binds the name to its only owner, until the user accepts a new one', async () => {
		const {passOn, restart} = await startChat();
		// This client has no subscription, so it learns nothing from its own messages.
		const {say, seen} = restart();
		expect(await say('@ann')).toMatchObject({status: 'ok'});
		await passOn('ann');
		expect(await say('@ann')).toMatchObject(declined);
		for (const text of ['!new', 'welcome']) expect(await say('@ann', text)).toMatchObject({status: 'ok'});
		expect(seen.searches).toBe(0);
	});
});
