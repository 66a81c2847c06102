import {describe, expect, test} from '@jest/globals';
import {type ChatMessage, connect, createIdentity, replyTo, targetOf} from '../../../source/chat/index.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {startCluster} from '../server/test-cluster.ts';

describe('the exported client', () => {
	test('sends, receives and reads, and its session and store follow a rename', async () => {
		const {config: cluster} = await startCluster(1);
		const received = Promise.withResolvers<readonly ChatMessage[]>();
		const credentials = {identity: createIdentity()};
		const client = closeAfterTest(
			await connect({cluster, credentials, subscribeFrom: {after: 0}, onMessages: received.resolve}),
		);
		const {store} = client;
		const session = client.userSession('ann');
		expect(await session.submit('question', targetOf('#ops'))).toMatchObject({status: 'ok'});
		const [question] = await received.promise;
		await session.submit('answer', replyTo(question!));
		const messages = await client.read({room: '#ops', limit: 10});
		expect(messages.map(({text}) => text)).toEqual(['question', 'answer']);

		const isRenamed = () => store.profile?.nick === 'anna' && store.renames.authorOf(question!) === 'anna';
		const renamed = new Promise<void>(resolve => {
			store.subscribe(() => isRenamed() && resolve());
		});
		expect(await session.rename('anna')).toBeUndefined();
		await renamed;
		expect(session.nick).toBe('anna');

		session.close();
		expect(await session.submit('late')).toMatchObject({status: 'failed', reason: 'the session was closed'});
		expect(await client.session('anna').submit('still open')).toMatchObject({status: 'ok'});
	});
});
