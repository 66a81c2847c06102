/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import {
	type ChatMessage,
	type ClientError,
	connect,
	createIdentity,
	replyTo,
	targetOf,
} from '../../../../source/chat/index.ts';
import {closeAfterTest} from '../../../support/cleanup.ts';
import {startCluster} from '../../server/test-cluster.ts';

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
		expect(await session.submit('late')).toMatchObject({
			status: 'failed',
			reason: 'the message was not sent, because its session was closed',
		});
		expect(await client.session('anna').submit('still open')).toMatchObject({status: 'ok'});
	});

	test('resumes from a position only in the cluster that it came from', async () => {
		const [own, other] = await Promise.all([startCluster(1), startCluster(1)]);
		const credentials = {identity: createIdentity()};
		const first = closeAfterTest(await connect({cluster: own.config, credentials}));
		const session = first.session('ann');
		for (const text of ['seen', 'missed']) await session.submit(text);
		first.close();
		expect(first.clusterId).toEqual(expect.any(String));
		const options = {credentials, subscribeFrom: {after: 1, cluster: first.clusterId}};

		const received = Promise.withResolvers<readonly ChatMessage[]>();
		closeAfterTest(await connect({...options, cluster: own.config, onMessages: received.resolve}));
		expect(await received.promise).toMatchObject([{text: 'missed'}]);

		const denial = Promise.withResolvers<ClientError>();
		const stale = closeAfterTest(
			await connect({...options, cluster: other.config, onDenied: denial.resolve}),
		);
		const mismatch = {code: 'otherCluster', message: expect.stringContaining('discard the stored position')};
		await expect(stale.read({limit: 1})).rejects.toMatchObject(mismatch);
		expect(await denial.promise).toMatchObject(mismatch);
	});
});
