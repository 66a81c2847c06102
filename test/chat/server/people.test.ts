/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import {ConversationFile} from '../../../cli/saved/conversation-file.ts';
import {ClientStore} from '../../../source/chat/client/store/client-store.ts';
import {type Credentials, newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {deviceIdOf, invitationHashOf, newWord} from '../../../source/chat/model/protocol/identity.ts';
import {privately, targetOf} from '../../../source/chat/model/state/rooms.ts';
import {emptyLine, withText} from '../../../source/screen/line-editor.ts';
import {initialUiState, newConversation} from '../../../source/screen/state.ts';
import {startCluster, until} from './test-cluster.ts';

const idOf = ({identity}: Credentials) => deviceIdOf(identity.publicKey);

async function startChat(open: boolean) {
	const cluster = await startCluster(0, {open});
	const operator = cluster.connect({credentials: await cluster.operator()});
	const connect = (credentials: Credentials, nick: string) => {
		const texts: string[] = [];
		const client = cluster.connect({
			credentials,
			subscribeFrom: {after: 0},
			onMessages: messages => void texts.push(...messages.map(({text}) => text)),
		});
		return {client, credentials, session: client.userSession(nick), texts};
	};
	const invite = async (nick: string) => {
		const credentials = {...newCredentials(), invitation: newWord()};
		const invitation = invitationHashOf(credentials.invitation);
		await operator.administer(
			{type: 'invite', invitation, access: 'write', validForMs: 3_600_000, reissues: true},
			nick,
		);
		const user = connect(credentials, nick);
		await user.session.open();
		return user;
	};
	const link = async ({client}: ReturnType<typeof connect>) => {
		const credentials = {...newCredentials(), invitation: newWord()};
		await client.administer({type: 'link', invitation: invitationHashOf(credentials.invitation)}, 'n');
		await cluster.connect({credentials}).administer({type: 'addDevice', name: 'phone'}, 'n');
		return connect(credentials, 'unused');
	};
	return {cluster, connect, invite, link, operator};
}

test('clients know the members by their current nicks, whether or not they are online', async () => {
	const {invite, operator} = await startChat(false);
	const ann = await invite('ann');
	const untilMembers = ({client}: typeof ann, nicks: string) =>
		until(() => client.store.getSnapshot().members.join() === nicks, `the members ${nicks}`);
	const bob = await invite('bob');
	await untilMembers(bob, 'ann,bob');
	await bob.session.rename('Al');
	bob.client.close();
	await untilMembers(ann, 'Al,ann');
	await operator.administer({type: 'revoke'}, 'Al');
	await untilMembers(ann, 'ann');
});

describe('a removed device', () => {
	test.each([true, false])('gets no later private message, and cannot write (open: %s)', async open => {
		const {invite, link} = await startChat(open);
		const [ann, laptop] = [await invite('ann'), await invite('bob')];
		const phone = await link(laptop);
		await ann.session.submit('before', targetOf('@bob'));
		await until(() => [laptop, phone].every(({texts}) => texts.includes('before')), 'the first message');
		await phone.client.administer({type: 'removeDevice', removed: idOf(laptop.credentials)}, 'bob');
		await ann.session.submit('after', targetOf('@bob'));
		await ann.session.submit('public');
		await until(() => phone.texts.includes('public'), 'the later messages');
		expect(phone.texts).toEqual(['before', 'after', 'public']);
		if (open) {
			await until(() => laptop.texts.includes('public'), 'the public message');
			expect(await laptop.client.read({room: privately, limit: 10})).toEqual([]);
			expect(await laptop.session.submit('me again')).toMatchObject({
				status: 'failed',
				denial: 'deviceRemoved',
			});
		} else await until(() => laptop.client.store.getSnapshot().connection.isDenied === true, 'the refusal');

		expect(laptop.texts).toEqual(open ? ['before', 'public'] : ['before']);
	});
});

test('a used invitation does not turn a second device into a second person, even in an open chat', async () => {
	const {connect, invite, link} = await startChat(true);
	const laptop = await invite('bob');
	const phone = connect({...newCredentials(), invitation: laptop.credentials.invitation}, 'bob2');
	expect(await phone.session.open()).toMatchObject({denial: 'invitationUsed'});
	for (const {credentials} of [laptop, await link(laptop)])
		expect(await connect(credentials, 'bob').session.open()).toBeUndefined();
});

test('a user behind a gateway cannot make a link', async () => {
	const {operator} = await startChat(true);
	const session = operator.session('ann', {credentials: newCredentials()});
	await session.open();
	expect(await session.change({type: 'link', invitation: invitationHashOf('word')})).toMatchObject({
		denial: 'linkForbidden',
	});
});

describe('a nick', () => {
	test('reaches the other devices, and outlasts the connection', async () => {
		const {cluster, connect, invite, link} = await startChat(false);
		const laptop = await invite('bob');
		const phone = await link(laptop);
		await phone.session.submit('one');
		await laptop.session.rename('robert');
		await until(() => phone.session.nick === 'robert', 'the new nick');
		await phone.session.submit('two');
		await connect(laptop.credentials, 'bob').session.submit('three');
		const author = idOf(laptop.credentials);
		expect(cluster.messages(0)).toMatchObject(['bob', 'robert', 'robert'].map(nick => ({author, nick})));
	});

	test('that has changed hands does not take a conversation with it', async () => {
		const {invite, operator} = await startChat(false);
		const [ann] = [await invite('ann'), await invite('dan')];
		await ann.session.submit('hello', targetOf('@dan'));
		await operator.administer({type: 'revoke'}, 'dan');
		// A `!new` that fails chooses nobody.
		expect(await ann.session.submit('!new', targetOf('@dan'))).toMatchObject({denial: 'nameUnknown'});
		const successor = await invite('dan');
		await successor.session.submit('go on', targetOf('@ann'));
		await until(() => ann.texts.includes('go on'), 'the message of the new owner');
		const parts = await Promise.all(['one', 'two'].map(text => ann.session.submit(text, targetOf('@dan'))));
		expect(parts).toMatchObject(Array(2).fill({status: 'failed', denial: 'recipientChanged'}));
		expect(await ann.session.submit('three', targetOf('@dan'))).toMatchObject({
			reason: expect.stringContaining('"!new"'),
		});
		await Promise.all(['!new', 'welcome'].map(text => ann.session.submit(text, targetOf('@dan'))));
		await until(() => successor.texts.includes('welcome'), 'the message for the new owner');
		expect(successor.texts).toEqual(['go on', '!new', 'welcome']);
	});

	test('that has changed hands does not take a conversation along to the next nick of its new owner', async () => {
		const {invite, operator} = await startChat(false);
		const [ann] = [await invite('ann'), await invite('dan')];
		await ann.session.submit('hello', targetOf('@dan'));
		await operator.administer({type: 'revoke'}, 'dan');
		const successor = await invite('dan');
		await successor.session.rename('dan_');
		await successor.session.submit('go on', targetOf('@ann'));
		const conversation = () => ann.client.store.renames.conversationOf('@dan');
		await until(() => ann.texts.includes('go on') && conversation() === '@dan_', 'the new nick');
		const send = (text = 'text') => ann.session.submit(text, targetOf(conversation()));
		expect(await send()).toMatchObject({status: 'failed', denial: 'recipientChanged'});
		await send('!new');
		expect(await send()).toMatchObject({status: 'ok'});
	});

	test.each(['dan', 'daniel'])(
		'that changes hands between two runs does not take @%s with it',
		async nick => {
			const {cluster, connect, invite, operator} = await startChat(false);
			const [ann, dan] = [await invite('ann'), await invite('dan')];
			const room = `@${nick}`;
			const path = `${cluster.path}/state.json`;
			await ann.session.submit('hello', targetOf('@dan'));
			await dan.session.rename(nick);
			const {store} = ann.client;
			await until(() => ann.texts.includes('hello') && store.renames.nickOf('dan') === nick, 'the nick');
			const conversations = ['#main', room].map(name => ({
				...newConversation(name),
				line: withText(emptyLine, 'draft'),
			}));
			const state = initialUiState({nick: 'ann', view: 'chat', theme: 'dark', conversations});
			new ConversationFile(path, store.correspondents).write(state);
			const otherWindow = new ConversationFile(path, new ClientStore().correspondents);
			otherWindow.write({...state, conversations: [newConversation('#main')]});
			ann.client.close();
			await operator.administer({type: 'revoke'}, nick);
			await invite(nick);

			// The draft is sent before the client has heard from any replica.
			const {client, session} = connect(ann.credentials, 'ann');
			new ConversationFile(path, client.store.correspondents).read();
			expect(await session.submit('draft', targetOf(room))).toMatchObject({denial: 'recipientChanged'});
			expect(await session.submit('draft', targetOf(room))).toMatchObject({denial: 'recipientChanged'});
			await session.submit('!new', targetOf(room));
			expect(await session.submit('welcome', targetOf(room))).toMatchObject({status: 'ok'});
		},
	);

	test('in a reply or an edit must be that of the other person in the conversation', async () => {
		const {invite, operator} = await startChat(false);
		const [ann, bob] = [await invite('ann'), await invite('bob'), await invite('carol')];
		await bob.session.submit('question', targetOf('@ann'));
		await bob.session.rename('robert');
		const send = (room: string, kind: 'reply' | 'edit', position: number) =>
			ann.session.submit('answer', {room, reference: {kind, position}});
		expect(await send('@carol', 'reply', 1)).toMatchObject({denial: 'otherConversation'});
		expect(await send('@robert', 'reply', 1)).toMatchObject({status: 'ok', position: 2});
		expect(await send('@carol', 'edit', 2)).toMatchObject({denial: 'otherConversation'});
		await operator.administer({type: 'revoke'}, 'bob');
		expect(await ann.session.reply(1, 'still there?')).toMatchObject({denial: 'nameUnknown'});
		expect(await ann.session.delete(2)).toMatchObject({status: 'ok'});
	});
});
