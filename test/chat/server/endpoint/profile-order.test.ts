import {describe, expect, test} from '@jest/globals';
import {newCredentials} from '../../../../source/chat/model/people/credentials.ts';
import {deviceIdOf} from '../../../../source/chat/model/protocol/identity.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import {connectClient, startEndpoint} from './fixtures.ts';

/**
 * Subscribes bob to an endpoint that never sweeps. `events` collects his profiles and pages in their order.
 */
async function startWithBob() {
	const chat = new ReplicatedState({sessions: 1});
	const credentials = newCredentials();
	const device = deviceIdOf(credentials.identity.publicKey);
	const opener = {claimsName: true, device, standing: 'open', invitation: null, intent: 'rename'} as const;
	const rename = (nick: string) => chat.members.open({...opener, nameKey: nick}, nick, 0);
	rename('bob');
	const {endpoint, log, port} = await startEndpoint({
		handlers: {chat: () => chat},
		limits: {sweepIntervalMs: 3_600_000, listCharactersPerMs: 0.0001},
	});
	const client = await connectClient(port, credentials);
	client.socket.emit('subscribe', {after: 0});
	await client.next('messages');
	await client.next('roster');
	const events: string[] = [];
	client.socket.on('profile', ({nick}) => events.push(`profile ${nick}`));
	client.socket.on('messages', () => events.push('messages'));
	return {client, endpoint, events, log, members: chat.members, rename};
}

describe('ClientEndpoint', () => {
	test('sends a new nick before the messages that follow it, even while the roster is held back', async () => {
		const {client, endpoint, events, log, rename} = await startWithBob();
		for (const nick of ['rob', 'robert']) {
			rename(nick);
			endpoint.publishMessages(log.write(1));
		}

		await client.waitForServer();
		expect(events).toEqual(['profile rob', 'messages', 'profile robert', 'messages']);
		expect(client.unreadCount('roster')).toBe(1);
	});

	test('reports a removal with its result, although no message follows', async () => {
		const {client, endpoint, events, members} = await startWithBob();
		members.revoke('bob');
		endpoint.sendResults([]);
		await client.waitForServer();
		expect(events).toEqual(['profile null']);
	});
});
