/** @stall-free-clock */
import {expect, test} from '@jest/globals';
import {ReplicatedState} from '../../../source/chat/model/state/replicated-state.ts';
import {startEndpoint} from '../server/endpoint/fixtures.ts';
import {clusterAt, createClient} from './fixtures.ts';

test('a client can use any number of sessions in sequence', async () => {
	const chat = new ReplicatedState({sessions: 100});
	const {endpoint, port} = await startEndpoint({
		id: 0,
		limits: {clientsPerConnection: 3},
		handlers: {
			submit: requests => endpoint.sendResults(chat.apply(chat.appliedSlot + 1, {at: 1, requests}).results),
		},
	});
	const states: string[] = [];
	const client = createClient({
		cluster: clusterAt(port),
		onConnectionStatus: ({state}) => states.push(state),
	});
	const lasting = client.session('lasting');
	for (let count = 0; count < 60; count++) {
		const session = client.session('lasting');
		for (const result of await Promise.all([session.submit('hi'), lasting.submit('still here')]))
			expect(result.status).toBe('ok');
		client.remove(session);
		// Also remove a session before its open request is sent.
		const unused = client.session('unused');
		void unused.open();
		client.remove(unused);
	}

	expect(chat.position).toBe(120);
	expect(states).not.toContain('offline');
});
