/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import type {Client} from '../../../../source/chat/client/client.ts';
import {type FakeReplica, startFakeCluster, until} from '../fake-replica.ts';
import {createClient} from '../fixtures.ts';

/** Makes every kind of call that waits for a replica, and resolves with the codes that they end with. */
async function codesOfCalls(client: Client): Promise<readonly unknown[]> {
	const session = client.session('alice');
	const calls = [
		session.open(),
		session.submit('behind an opening'),
		session.rename('alicia'),
		client.administer({type: 'addDevice', name: 'laptop'}, 'alice'),
		...[client.untilProfile(), client.read({limit: 1}), client.read({before: 1000, limit: 1})].map(call =>
			call.catch(error => error),
		),
	];
	return (await Promise.all(calls)).map(outcome => outcome?.code);
}

const all = (code: string) => Array.from({length: 7}, () => code);

/** Makes a replica refuse its current connections and all future ones. */
function deny(replica: FakeReplica): void {
	replica.behavior.challenge = socket => new Promise(() => socket.emit('refused', 'notMember'));
	for (const socket of replica.sockets) socket.emit('refused', 'notMember');
}

describe('the calls of a client', () => {
	test('end with `closed` if they are made before or after it closes', async () => {
		const {cluster} = await startFakeCluster(1, [{isDown: true}]);
		const client = createClient({cluster});
		const codes = codesOfCalls(client);
		client.close();
		expect(await codes).toEqual(all('closed'));
		expect(await codesOfCalls(client)).toEqual(all('closed'));
	});

	test('end with `denied` if it never had access', async () => {
		const {cluster, r0} = await startFakeCluster(1);
		deny(r0);
		const client = createClient({cluster});
		expect(await codesOfCalls(client)).toEqual(all('denied'));
		expect(await codesOfCalls(client)).toEqual(all('denied'));
	});

	test('end with `denied` if it loses access, and work again if access returns', async () => {
		const {cluster, r0, chat} = await startFakeCluster(1);
		r0.onMessage(request => void chat.apply(request));
		const denials: string[] = [];
		const client = createClient({cluster, onDenied: ({code}) => denials.push(code)});
		const session = client.session('alice');
		const results = Promise.all([session.submit('sent'), session.submit('queued')]);
		await until('the first is in the log', () => chat.messages.length === 1);
		deny(r0);
		expect(await results).toMatchObject([
			{status: 'unknown', code: 'denied'},
			{status: 'failed', code: 'denied'},
		]);
		expect(await codesOfCalls(client)).toEqual(all('denied'));

		delete r0.behavior.challenge;
		delete r0.behavior.submit;
		await until('the client is connected', () => client.store.getSnapshot().connection.state === 'online');
		await session.submit('back');
		expect(await client.read({limit: 5})).toMatchObject([{text: 'sent'}, {text: 'back'}]);
		expect(denials).toEqual(['denied']);
		deny(r0);
		await until('the second denial is reported', () => denials.length === 2);
	});

	test('end with `closed` if a callback closes it while a session opens', async () => {
		const {cluster} = await startFakeCluster(1);
		const client = createClient({cluster});
		const session = client.session('alice', {onRenamed: () => client.close()});
		expect(await session.open('bob')).toMatchObject({code: 'closed'});
	});

	test('end with `invalid` in a session that the replicas would refuse to attach', async () => {
		const {cluster} = await startFakeCluster(1);
		const client = createClient({cluster});
		const sessions = Array.from({length: 4096}, () => client.session('alice'));
		expect(await client.session('alice').open()).toMatchObject({code: 'invalid'});
		client.remove(sessions[0]!);
		expect(await client.session('alice').open()).toBeUndefined();
	});
});
