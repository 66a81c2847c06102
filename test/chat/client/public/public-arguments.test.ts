/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import {toJsonEvent, toJsonMessage} from '../../../../cli/line-mode/json-lines.ts';
import {
	type ChatMessage,
	type Client,
	type ClusterConfig,
	type ConnectOptions,
	connect,
	createIdentity,
	type Destination,
	replyTo,
	type Session,
	targetOf,
} from '../../../../source/chat/index.ts';
import {createIdentity as deriveIdentity} from '../../../../source/chat/model/protocol/identity.ts';
import {roomOf} from '../../../../source/chat/model/state/rooms.ts';
import {freePorts} from '../../../../source/demo/harness/cluster-files.ts';
import {closeAfterTest} from '../../../support/cleanup.ts';
import {startCluster, until} from '../../server/test-cluster.ts';
import {clusterAt} from '../fixtures.ts';

type Options = Omit<ConnectOptions, 'chat' | 'cluster'>;

async function person(cluster: ClusterConfig, nick: string, options: Options = {}) {
	const client = closeAfterTest(
		await connect({cluster, credentials: {identity: createIdentity()}, ...options}),
	);
	return {client, session: client.session(nick)};
}

/** A call that is not refused at once never ends in this cluster. */
const stoppedCluster = clusterAt((await freePorts(1))[0]!);
const offlineBot = () => person(stoppedCluster, 'bot');

async function startChat(options: Options = {}) {
	const {config} = await startCluster(0);
	const [ann, eve, bot] = await Promise.all([
		person(config, 'ann'),
		person(config, 'eve'),
		person(config, 'bot', options),
	]);
	await Promise.all([ann, eve, bot].map(({session}) => session.open()));
	return {ann, eve, bot};
}

/** Starts a chat whose bot subscribes. `say` resolves with the message as the bot receives it. */
async function startListening() {
	const received: ChatMessage[] = [];
	const people = await startChat({subscribeFrom: {after: 0}, onMessages: list => received.push(...list)});
	const say = async ({session}: {readonly session: Session}, text: string, room: string) => {
		await session.submit(text, targetOf(room));
		await until(() => received.at(-1)?.text === text, text);
		return received.at(-1)!;
	};
	const texts = async (filters: Parameters<Client['read']>[0]) =>
		(await people.bot.client.read(filters)).map(({text}) => text);
	return {...people, say, texts};
}

const invalid = (text: string) => ({code: 'invalid', message: expect.stringContaining(text)});

describe('submit', () => {
	test.each<[unknown]>([
		[undefined],
		[null],
		['@bob'],
		[{isNotice: true}],
		[{room: undefined}],
		[{room: 'bob'}],
		[{room: '#ops', to: '@bob'}],
		[{reference: {kind: 'reply', position: 1}}],
		[targetOf(undefined as never, targetOf('#ops'))],
	])('refuses the target %j, and shows the right form', async target => {
		const {session} = await offlineBot();
		const reason = expect.stringContaining("{room: '@bob'");
		expect(await session.submit('text', target as never)).toMatchObject({
			status: 'failed',
			code: 'invalid',
			reason,
		});
	});

	test('and reply refuse what their types refuse', async () => {
		const {session} = await offlineBot();
		// @ts-expect-error: the target may be undefined.
		const missing = await session.submit('text', new Map<string, Destination>().get('db'));
		// @ts-expect-error: a reply has no target.
		const surplus = await session.reply(1, 'text', targetOf('@bob'));
		expect([missing, surplus]).toMatchObject([{code: 'invalid'}, {code: 'invalid'}]);
	});

	test('accepts #main by name, and flags that are not set', async () => {
		const {bot} = await startChat();
		await bot.session.submit('text');
		await bot.session.submit('text', {room: '#main', isNotice: false, isTopic: undefined});
		await bot.session.submit('text', targetOf('#main', {isNotice: true}));
		await bot.session.submit('text', targetOf('#ops', targetOf('#main', {isTopic: false})));
		const targets = (await bot.client.read({})).map(({target}) => target);
		expect(targets).toEqual([
			{room: '#main'},
			{room: '#main'},
			{room: '#main', isNotice: true},
			{room: '#ops'},
		]);
	});
});

describe('replyTo', () => {
	test.each([
		['#main', '#main'],
		['#ops', '#ops'],
		['@bot', '@ann'],
	])('answers every kind of message to %s in %s, even after it was stored', async (room, answered) => {
		const received: ChatMessage[] = [];
		const {ann, bot} = await startChat({
			subscribeFrom: {after: 0},
			withAmendments: true,
			onMessages: messages => received.push(...messages),
		});
		await ann.session.submit('question', targetOf(room));
		await ann.session.reply(1, 'reply');
		await ann.session.edit(1, 'edited');
		await ann.session.react(2, '+1');
		await ann.session.delete(1);
		await until(() => received.length === 5, 'all messages');
		const conversation = replyTo(received[0]!);
		const messages = [...received, ...(await bot.client.read(conversation))];
		expect(messages).toHaveLength(7);
		for (const message of messages)
			await bot.session.submit('answer', replyTo(JSON.parse(JSON.stringify({...message, due: 1}))));
		const answers = await bot.client.read({...conversation, text: 'answer'});
		expect(answers.map(roomOf)).toEqual(messages.map(() => answered));
		expect(replyTo(answers[0]!).room).toBe(room);
	});

	test("addresses a private message's author by id, because the name may change hands", async () => {
		const {ann, say} = await startListening();
		const message = await say(ann, 'psst', '@bot');
		expect(replyTo(message)).toEqual({room: '@ann', recipient: message.author});
	});

	test('throws for anything but a whole message of the library', async () => {
		const {ann, say} = await startListening();
		const message = await say(ann, 'psst', '@bot');
		const {author, nick, position, text} = message;
		const printed = [toJsonEvent, toJsonMessage].map(print => print({...message, room: '@ann'}));
		const damaged = [
			undefined,
			null,
			{},
			{isNotice: true},
			{room: '@bot'},
			JSON.stringify(message.target),
		].map(target => ({
			...message,
			target,
		}));
		for (const value of [undefined, [message], {author, nick, position, text}, ...printed, ...damaged])
			expect(() => replyTo(value as never)).toThrow(TypeError);
	});
});

describe('read', () => {
	test('has the filters of --json', async () => {
		const {ann, eve, say, texts} = await startListening();
		await Promise.all(Array.from({length: 51}, () => eve.session.submit('in ops', targetOf('#ops'))));
		await say(ann, 'in main', '#main');
		expect(await texts({room: '#Ops'})).toHaveLength(50);
		expect(
			await texts({room: '#main', before: Number.POSITIVE_INFINITY, text: undefined, limit: undefined}),
		).toEqual(['in main']);
		expect(await texts({limit: 0})).toEqual([]);
	});

	test('finds only public messages without a recipient', async () => {
		const {ann, bot, say, texts} = await startListening();
		const inOps = await say(ann, 'the PIN pad is broken', '#ops');
		const inPrivate = await say(ann, 'my PIN is 4711', '@bot');
		await say(bot, 'PIN noted', '@ann');
		for (const filters of [
			{},
			{text: 'PIN'},
			{from: 'ann'},
			{limit: 1},
			{recipient: undefined},
			replyTo(inOps),
		])
			expect(await texts(filters)).toEqual([inOps.text]);
		expect(await texts({...replyTo(inPrivate), text: '4711'})).toEqual([inPrivate.text]);
	});

	test('finds the conversation with exactly one person, in both directions and under any nick', async () => {
		const {ann, eve, bot, say, texts} = await startListening();
		const fromAnn = await say(ann, 'from ann', '@bot');
		const toAnn = await say(bot, 'to ann', '@ann');
		await bot.session.reply(fromAnn.position, 'reply');
		await ann.session.rename('anna');
		await say(ann, 'from anna', '@bot');
		await say(ann, 'in public', '#main');
		const fromEve = await say(eve, 'from eve', '@bot');
		await say(bot, 'note', '@bot');
		expect(await texts(replyTo(fromAnn))).toEqual(['from ann', 'to ann', 'reply', 'from anna']);
		expect(await texts({...replyTo(fromAnn), limit: 2})).toEqual(['reply', 'from anna']);
		expect(await texts({room: '@ann', recipient: fromEve.author})).toEqual(['from eve']);
		expect(await texts({room: '@ann', recipient: '0'.repeat(32)})).toEqual([]);
		expect(await texts(replyTo(toAnn))).toEqual(['note']);
	});

	test.each<[unknown]>([
		[{room: undefined}],
		[{room: '@'}],
		[{room: '@', recipient: '0'.repeat(32)}],
		[{room: '@bob'}],
		[{room: '@bob', recipient: undefined}],
		[{room: '@bob', recipient: ''}],
		[{room: '@bob', recipient: 'bob'}],
		[{room: '#ops', recipient: '0'.repeat(32)}],
		[{recipient: '0'.repeat(32)}],
	])('refuses %j, and shows the right form', async filters => {
		const {client} = await offlineBot();
		await expect(client.read(filters as never)).rejects.toMatchObject(invalid('{...replyTo(message)'));
	});

	test.each<[unknown, string]>([
		[{room: undefined}, 'room must be'],
		[{room: ''}, 'room must be'],
		[{rooms: '#ops'}, 'the unknown key `rooms`'],
		[{after: '1'}, 'after must be a whole number'],
		[{text: 'x'.repeat(101)}, 'text must be at most 100'],
		[Promise.resolve({room: '#ops'}), 'the argument must be like'],
	])('refuses %j', async (filters, problem) => {
		const {client} = await offlineBot();
		await expect(client.read(filters as never)).rejects.toMatchObject(invalid(problem));
	});
});

describe('setPresence', () => {
	test("copies its list, and makes a member's words fit", async () => {
		const cluster = await startCluster(0);
		// Without the secret, the replica would withhold the texts of a newcomer.
		const bot = await person(cluster.config, 'bot', {
			credentials: await cluster.operator(),
			subscribeFrom: 'now',
		});
		await bot.session.open();
		const entry = {
			nick: 'bot',
			rooms: ['#main', 'no room', undefined as never],
			userName: 'no name',
			away: `x${'🎉'.repeat(150)}`,
		};
		bot.client.setPresence([entry]);
		entry.rooms.push('#later');
		const people = () => bot.client.store.getSnapshot().people ?? [];
		await until(() => people().length > 0, 'the bot to appear');
		expect(people()).toEqual([{nick: 'bot', rooms: ['#main'], away: `x${'🎉'.repeat(99)}`}]);
		bot.client.setPresence([{nick: 'bot', rooms: []}]);
		await until(() => people()[0]?.away === null, 'the bot to be back');
	});

	test.each<[unknown]>([[{nick: 'bot', rooms: []}], [[{nick: 'bot'}]], [[{nick: 'bot', rooms: '#main'}]]])(
		'throws for %j',
		async people => {
			const {client} = await offlineBot();
			expect(() => client.setPresence(people as never)).toThrow(
				expect.objectContaining(invalid("['#main']")),
			);
		},
	);
});

describe('connect', () => {
	const identity = createIdentity();
	test.each<[string, object]>([
		['credentials must be', {credentials: undefined}],
		['the unknown key `identity`', {identity}],
		['cluster must be', {cluster: null}],
		['as `readConfig` returns it', {cluster: {...stoppedCluster, certificate: 'from the raw file'}}],
		['either `chat` or `cluster`', {cluster: undefined}],
		['you have joined none', {cluster: undefined, chat: identity.word}],
		['credentials.identity must be', {credentials: {identity: identity.word}}],
		['credentials.invitation must be', {credentials: {identity, invitation: `${identity.word}\n`}}],
		['credentials.secret must be', {credentials: {identity, secret: Buffer.alloc(0)}}],
		['subscribeFrom must be', {subscribeFrom: {after: undefined}}],
		['`client.clusterId` that was stored', {subscribeFrom: {after: 5}}],
	])('rejects with "%s", and quotes no secret', async (problem, options) => {
		const connecting = connect({cluster: stoppedCluster, ...options}).then(closeAfterTest);
		await expect(connecting).rejects.toMatchObject(invalid(problem));
		await expect(connecting).rejects.not.toThrow(identity.word);
	});

	test('copies the cluster secret, and takes undefined options as absent', async () => {
		const cluster = await startCluster(0, {open: false});
		const credentials = await cluster.operator();
		const connecting = person(cluster.config, 'root', {
			credentials,
			onDenied: undefined,
			readTimeoutMs: undefined,
		});
		credentials.secret!.fill(0);
		expect(await (await connecting).session.submit('hello')).toMatchObject({status: 'ok'});
	});
});

test('connect and read refuse a second argument, except the index that map passes', async () => {
	const {client} = await offlineBot();
	const tooMany = invalid('too many arguments');
	// @ts-expect-error: ignoring the credentials would make the bot act as the user.
	const connecting = connect({cluster: stoppedCluster}, {credentials: {}});
	await expect(connecting.then(closeAfterTest)).rejects.toMatchObject(tooMany);
	client.close();
	// @ts-expect-error: ignoring the room would return private messages.
	await expect(client.read({text: 'psst'}, {room: '#main'})).rejects.toMatchObject(tooMany);
	await expect(Promise.all([{room: '#ops'}].map(client.read))).rejects.toMatchObject({code: 'closed'});
});

test('createIdentity refuses a short or undefined word, and derives the usual key from any other', () => {
	for (const word of ['', 'x'.repeat(31), null, undefined])
		expect(() => createIdentity(word as string)).toThrow(TypeError);
	const word = 'Any text of thirty-two letters !';
	expect(createIdentity(word).publicKey).toBe(deriveIdentity(word).publicKey);
	expect(createIdentity().publicKey).not.toBe(createIdentity().publicKey);
});
