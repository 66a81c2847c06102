import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {ClientStore} from '../../../../source/chat/client/store/client-store.ts';
import {readConfig} from '../../../../source/chat/model/configuration/config.ts';
import {newCredentials} from '../../../../source/chat/model/people/credentials.ts';
import {encodeInvitation} from '../../../../source/chat/model/people/invitation.ts';
import {newWord} from '../../../../source/chat/model/protocol/identity.ts';
import {targetOf} from '../../../../source/chat/model/state/rooms.ts';
import type {Destination} from '../../../../source/chat/model/state/types.ts';
import {shortPasswordOf} from '../../../../source/irc/login.ts';
import {startCluster, until} from '../../server/test-cluster.ts';
import {ManualChat} from '../manual-chat.ts';

const word = newWord();
const link = encodeInvitation(readConfig('cluster.json'), {cluster: '5'.repeat(32), word, isLink: true});

/** Starts a chat in which alice has written the public message 1 and the private message 2. */
function start() {
	const chat = new ManualChat();
	const session = chat.startClient(new ClientStore());
	chat.open('bob', 'bob');
	chat.post('alice', '#main', 'public');
	chat.post('alice', '@bob', 'private');
	const submit = (text: string, target?: Destination) => {
		const result = session.submit(text, target);
		chat.applyRequests('alice');
		return result;
	};
	return {chat, submit};
}

describe('a session', () => {
	test.each<[string, Destination | undefined]>([
		['#main', undefined],
		['another room', targetOf('#ops')],
		['a topic', {isTopic: true}],
		['a public reply', {reference: {kind: 'reply', position: 1}}],
		['a public edit', {reference: {kind: 'edit', position: 1}}],
		['a reply to an unknown message', {reference: {kind: 'reply', position: 3}}],
	])('refuses an invitation in %s, and keeps the text', async (_, target) => {
		const {chat, submit} = start();
		chat.publishMessages();
		const texts = [`see ${link}.`, link.replace('-1-', '-1-\n'), `password: ${shortPasswordOf(word)}`];
		for (const text of texts)
			expect(await submit(text, target)).toMatchObject({
				status: 'failed',
				code: 'invalid',
				reason: expect.stringMatching(/invitation.*private message/),
			});
		expect(chat.log).toHaveLength(2);
		const failed = chat.store.getSnapshot().pending.filter(({state}) => state === 'failed');
		expect(failed.map(({text}) => text)).toEqual(texts);
	});

	test('sends an invitation in a private conversation, also as a reply or an edit', async () => {
		const {chat, submit} = start();
		for (const target of [targetOf('@bob'), targetOf('@bob', {reference: {kind: 'reply', position: 2}})])
			expect(await submit(link, target)).toMatchObject({status: 'ok'});
		chat.publishMessages();
		expect(await submit(link, {reference: {kind: 'edit', position: 2}})).toMatchObject({status: 'ok'});
		const misaddressed = targetOf('@bob', {reference: {kind: 'reply', position: 1}});
		expect(await submit(link, misaddressed)).toMatchObject({status: 'failed'});
	});

	test('refuses the rest of an invitation that was split, and then sends other texts again', () => {
		fc.assert(
			fc.property(fc.integer({min: 1, max: 80}), fc.integer({min: 60, max: 100}), (offset, width) => {
				const {chat, submit} = start();
				const rest = link.slice(offset).match(new RegExp(`.{1,${width}}`, 'g'))!;
				for (const part of [`here: ${link.slice(0, offset)}`, ...rest, 'sorry']) void submit(part);
				const posted = chat.log.map(({text}) => text);
				expect(posted.filter(text => text.length >= 20 && rest.includes(text))).toEqual([]);
				expect(posted.at(-1)).toBe('sorry');
			}),
			{numRuns: 30},
		);
	});

	test.each([
		'paxos-chat-1- is what an invitation begins with',
		'paxos-chat-0-release-candidate-for-linux-on-x64-with-musl.tgz',
		'0123456789abcdef0123456789abcdef01234567',
	])('sends %s, even after a refusal', async text => {
		const {submit} = start();
		await submit(link);
		expect(await submit(text)).toMatchObject({status: 'ok'});
	});
});

test('a client keeps its key out of rooms, and invitations out of its presence', async () => {
	const cluster = await startCluster(0);
	const credentials = newCredentials();
	const client = cluster.connect({credentials, subscribeFrom: 'now'});
	expect(await client.session('ann').submit(`oops ${credentials.identity.word}`)).toMatchObject({
		code: 'invalid',
		reason: expect.stringContaining('your key'),
	});
	client.setPresence([{nick: 'ann', rooms: [], away: link.slice(0, 200), realName: link.slice(0, 100)}]);
	await until(() => client.store.getSnapshot().people?.length === 1, 'ann is listed');
	expect(client.store.getSnapshot().people).toEqual([{nick: 'ann', rooms: [], away: ''}]);
});
