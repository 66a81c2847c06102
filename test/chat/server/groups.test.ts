import {describe, expect, jest, test} from '@jest/globals';
import type {Client} from '../../../source/chat/client/client.ts';
import {connect, replyTo, targetOf} from '../../../source/chat/index.ts';
import {newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {invitationHashOf, newWord} from '../../../source/chat/model/protocol/identity.ts';
import {namesOf} from '../../../source/chat/model/state/group-names.ts';
import {privately} from '../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {type InProcessCluster, startCluster, until} from './test-cluster.ts';

const textsOf = (messages: readonly ChatMessage[]) => messages.map(({text}) => text);

async function join(
	cluster: InProcessCluster,
	nick: string,
	withGroups = true,
	credentials = newCredentials(),
) {
	const received: ChatMessage[] = [];
	const onMismatch = jest.fn();
	const onMessages = (messages: readonly ChatMessage[]) => received.push(...messages);
	const client = cluster.connect({
		credentials,
		withGroups,
		withAmendments: true,
		subscribeFrom: {after: 0},
		onMessages,
		onMismatch,
	});
	const session = client.session(nick);
	expect(await session.open()).toBeUndefined();
	const untilEnd = () => until(() => received.at(-1)?.text === 'end');
	return {client, credentials, session, received, untilEnd, onMismatch};
}

const joinAll = (cluster: InProcessCluster, ...nicks: string[]) =>
	Promise.all(nicks.map(nick => join(cluster, nick)));

describe('a group', () => {
	test('keeps its eight people when each of them replies to the last reply', async () => {
		const cluster = await startCluster(0, {open: true});
		const nicks = ['ann', 'bob', 'cyd', 'dee', 'eve', 'fay', 'gus', 'hal'];
		const people = await joinAll(cluster, ...nicks);
		const outsider = await join(cluster, 'zed');
		await people[7]!.session.submit('start', {room: `@${nicks}`});
		for (const [index, {session}] of people.entries()) await session.reply(index + 1, 'reply');
		await outsider.session.submit('end');
		for (const {untilEnd} of [...people, outsider]) await untilEnd();
		expect(textsOf(outsider.received)).toEqual(['end']);
		const nickOf = new Map(people.map(({client}, index) => [client.store.profile!.person, nicks[index]]));
		for (const {received, onMismatch} of people) {
			expect(received).toHaveLength(10);
			expect(onMismatch).not.toHaveBeenCalled();
			for (const {nick, target} of received.slice(0, -1)) {
				const names = [nick, ...namesOf(target!.room!)];
				expect(names.toSorted()).toEqual(nicks);
				expect(target!.readers!.map(reader => nickOf.get(reader))).toEqual(names);
			}
		}
	});

	test('can be read, but not written to, by a connection that has not opted in', async () => {
		const cluster = await startCluster(0, {open: true});
		const [ann, bob] = await joinAll(cluster, 'ann', 'bob', 'cyd');
		const bot = await join(cluster, 'bob', false, bob!.credentials);
		await ann!.session.submit('secret', {room: '@bob,cyd'});
		await ann!.session.edit(1, 'secret, edited');
		await ann!.session.react(1, '+1');
		await ann!.session.submit('secret of two', {room: '@bob'});
		expect(await bot.session.submit('no', {room: '@ann,cyd'})).toMatchObject({code: 'invalid'});
		for (const result of [await bot.session.reply(1, 'no'), await bot.session.react(1, '+1')])
			expect(result).toMatchObject({denial: 'messageUnknown', reason: expect.stringContaining('withGroups')});
		await ann!.session.submit('end');
		const late = await join(cluster, 'bob', false, bob!.credentials);
		for (const {received, untilEnd} of [bot, late]) {
			await untilEnd();
			expect(received.map(({position}) => position)).toEqual([1, 2, 3, 4, 5]);
		}

		const search = async (client: Client, filter: object) =>
			textsOf(await client.read({...filter, before: 5, limit: 10}));
		for (const filter of [{}, {room: privately}, {text: 'secret'}, {from: 'ann'}]) {
			expect(await search(bot.client, filter)).toEqual(['secret, edited', 'secret of two']);
			expect(await search(bob!.client, filter)).toEqual(['secret, edited', 'secret of two']);
		}
	});

	test.each([true, false])(
		'lets the readers behind a gateway write only if that has opted in (%s)',
		async withGroups => {
			const cluster = await startCluster(0, {open: true});
			const [ann] = await joinAll(cluster, 'ann', 'cyd', 'dee');
			const gateway = await join(cluster, 'gateway', withGroups, await cluster.operator());
			const bob = gateway.client.session('bob', {credentials: newCredentials()});
			await bob.open();
			await ann!.session.submit('with bob', {room: '@bob,cyd'});
			await ann!.session.submit('without bob', {room: '@cyd,dee'});
			expect(await gateway.session.reply(1, 'no')).toMatchObject({denial: 'messageUnknown'});
			await bob.reply(1, 'answer');
			await ann!.session.submit('end');
			await gateway.untilEnd();
			expect(textsOf(gateway.received)).toEqual(
				withGroups ? ['with bob', 'answer', 'end'] : ['with bob', 'end'],
			);
		},
	);

	test('is answered and read by a bot, which finds a former owner in earlier group messages', async () => {
		const cluster = await startCluster(0, {open: true});
		const [ann, bob] = await joinAll(cluster, 'ann', 'bob', 'cyd', 'dee');
		const options = {cluster: cluster.config, credentials: bob!.credentials};
		for (const room of ['@bob,cyd', '@bob', '@bob,cyd,dee', '@bob,dee'])
			await ann!.session.submit(room, {room});
		await until(() => bob!.received.length > 0);
		const target = replyTo(bob!.received[0]!);
		const bot = closeAfterTest(await connect({...options, withGroups: true}));
		await bot.session('bob').submit('answer', target);
		expect(textsOf(await bot.read({...target}))).toEqual(['@bob,cyd', 'answer']);
		const other = closeAfterTest(await connect(options));
		expect(textsOf(await other.read({...target}))).toEqual(['@bob,cyd', 'answer']);
		expect(await other.session('bob').submit('no', target)).toMatchObject({
			status: 'failed',
			reason: expect.stringContaining('withGroups'),
		});
		expect(await bot.session('bob').submit('secret', targetOf('@ann,zed'))).toMatchObject({
			denial: 'nameUnknown',
			name: 'zed',
		});

		const operator = cluster.connect({credentials: await cluster.operator()});
		const invitation = newWord();
		await operator.administer({type: 'revoke'}, 'cyd');
		await operator.administer(
			{
				type: 'invite',
				access: 'write',
				validForMs: 60_000,
				reissues: true,
				invitation: invitationHashOf(invitation),
			},
			'cyd',
		);
		await join(cluster, 'cyd', true, {...newCredentials(), invitation});
		const restarted = closeAfterTest(await connect({...options, withGroups: true}));
		expect(await restarted.session('bob').submit('secret', targetOf('@ann,cyd,dee'))).toMatchObject({
			denial: 'recipientChanged',
			name: 'cyd',
		});
	});

	test('cannot be imitated by a new nick', async () => {
		const cluster = await startCluster(0, {open: true});
		for (const nick of ['annꓹbob', 'annᐩbob', 'ann🄂bob', 'ann𐊛bob']) {
			const session = cluster.connect({credentials: newCredentials()}).session(nick, {onRenamed() {}});
			expect(await session.open()).toMatchObject({
				code: 'refused',
				reason: expect.stringContaining('comma or a plus'),
			});
		}
	});
});
