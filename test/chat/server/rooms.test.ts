/** @stall-free-clock */
import {readFileSync, writeFileSync} from 'node:fs';
import {expect, test} from '@jest/globals';
import {AdminClient} from '../../../source/chat/admin/monitor/admin-client.ts';
import type {Client} from '../../../source/chat/client/client.ts';
import {newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {invitationHashOf, newWord} from '../../../source/chat/model/protocol/identity.ts';
import {targetOf} from '../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {waitTimeoutMs} from '../../support/wait.ts';
import {InProcessCluster, startCluster, until} from './test-cluster.ts';

test('a gateway multiplexes many people over one connection, and each gets their private messages', async () => {
	const cluster = await startCluster(1);
	const received: string[] = [];
	const client = cluster.connect({
		subscribeFrom: {after: 0},
		onMessages: messages => void received.push(...messages.map(({text}) => text)),
	});
	const [ann, bob] = [
		client.session('ann', {credentials: newCredentials()}),
		client.session('bob', {credentials: newCredentials()}),
	];
	for (const session of [ann, bob]) expect(await session.open()).toBeUndefined();
	// Each name belongs to the user who claimed it, not to the gateway that they share.
	const thief = client.session('bob');
	expect(await thief.open()).toMatchObject({denial: 'nameTaken'});
	const other = cluster.connect({via: 1});
	const eve = other.session('eve');
	await eve.submit('first', targetOf('@bob'));
	await untilHas(() => received, ['first']);
	// After the gateway moves to another replica, both users get private messages without writing first.
	client.moveTo(2);
	await until(() => client.store.getSnapshot().connection.replica === 2, 'the other replica');
	await eve.submit('second', targetOf('@ann'));
	await eve.submit('for herself', targetOf('@eve'));
	await eve.submit('for all');
	await untilHas(() => received, ['first', 'second', 'for all']);
});

test('a load session writes only plain messages to #load, under a label that is no nick', async () => {
	const cluster = await startCluster(0);
	const [eve, ann] = [cluster.connect(), cluster.connect()];
	expect(await ann.session('ann').submit('hello')).toMatchObject({status: 'ok'});
	const load = eve.session('ann', {claimsName: false});
	for (const target of [undefined, targetOf('@ann'), targetOf('#load', {isTopic: true})])
		expect(await load.submit('I am ann', target)).toMatchObject({status: 'failed', denial: 'loadOnly'});
	await load.submit('load', targetOf('#load'));
	expect(await ann.read({room: '#load', limit: 9})).toMatchObject([
		{nick: '[ann]', author: eve.store.profile!.person},
	]);
});

test.concurrent('a client whose idle session was evicted reopens it transparently', async () => {
	const cluster = await InProcessCluster.create(0, {sessions: 3});
	const server = await cluster.start(0);
	const [ann, eve] = [cluster.connect(), cluster.connect()];
	const session = ann.session('ann');
	const client = session.id;
	expect(await session.submit('first')).toMatchObject({status: 'ok', position: 1});
	for (let index = 0; index < 5; index++) expect(await eve.session('eve').open()).toBeUndefined();
	await until(() => ann.store.appliedSlot === server.appliedSlot, 'the state of the replica');
	expect(await session.submit('second')).toMatchObject({status: 'ok', position: 2});
	expect(session.id).not.toBe(client);
});

test('a revoked member cannot write, even through a replica that is cut off from its peers', async () => {
	// If r2 noticed that it is cut off, eve's client would move to a replica that turns her away.
	const cluster = await InProcessCluster.create(1, {open: false, electionTimeoutMs: waitTimeoutMs});
	await Promise.all(cluster.config.replicas.map(({id}) => cluster.start(id, {hasFaultInjection: true})));
	const operatorCredentials = await cluster.operator();
	const operator = cluster.connect({credentials: operatorCredentials});
	const word = newWord();
	const invitation = {invitation: invitationHashOf(word), access: 'write', validForMs: 60_000} as const;
	expect(await operator.administer({type: 'invite', ...invitation}, 'eve')).toBeUndefined();
	// Eve's client would choose another replica if r2 lacked the invitation, or did not see a quorum yet.
	await cluster.untilCaughtUp();
	const readyUrl = `http://127.0.0.1:${cluster.server(2).port}/readyz`;
	await until(async () => (await fetch(readyUrl)).ok, 'r2 to be ready');
	const credentials = {...newCredentials(), invitation: word};
	const client = cluster.connect({credentials, via: 2});
	const administrator = new AdminClient({
		cluster: cluster.config,
		secret: operatorCredentials.secret!,
		nick: () => 'operator',
	});
	closeAfterTest(administrator);
	const eve = client.session('eve');
	expect(await eve.submit('as a member')).toMatchObject({status: 'ok'});
	expect(client.store.getSnapshot().connection.replica).toBe(2);

	expect(await administrator.execute(2, {kind: 'loss', probability: 1})).toMatchObject({ok: true});
	expect(await operator.administer({type: 'revoke'}, 'eve')).toBeUndefined();
	const revokedAt = cluster.server(0).appliedSlot;
	const result = eve.submit('as a stranger');
	await until(() => cluster.server(0).appliedSlot > revokedAt, 'the slot with her message');
	expect(await administrator.execute(2, {kind: 'heal'})).toMatchObject({ok: true});
	// r2 disconnects her as soon as it applies the revocation, which may be before it has her result.
	expect(['failed', 'unknown']).toContain((await result).status);
	await cluster.untilCaughtUp();
	expect(cluster.messages(2)).toEqual([expect.objectContaining({text: 'as a member'})]);
});

test.concurrent('read marks reach other devices and survive a restart, without being written to the log', async () => {
	const cluster = await startCluster(1);
	await cluster.runLoad(10);
	await cluster.untilCaughtUp();
	const credentials = newCredentials();
	const connect = (via: number, who = credentials) => cluster.connect({credentials: who, via});
	const marksOf = ({store}: Client) => store.getSnapshot().readMarks.join(' ');
	const untilRead = (client: Client, marks: string) =>
		until(
			() => marksOf(client) === marks,
			() => `${marks}, not ${marksOf(client)}`,
		);
	const [desktop, laptop, stranger] = [connect(0), connect(1), connect(1, newCredentials())];
	desktop.setReadMarks([
		['#main', 7],
		['@bob', 9],
	]);
	await untilRead(laptop, '@bob,9 #main,7');
	expect(marksOf(stranger)).toBe('');
	// The last change is still sent when the client closes right away, even if it waits behind another event.
	desktop.read({limit: 1}).catch(() => {});
	desktop.setReadMarks([['#main', 10]]);
	desktop.close();
	await untilRead(laptop, '#main,10 @bob,9');
	for (const client of [laptop, stranger]) client.close();
	for (const {id} of cluster.config.replicas) expect(cluster.chatLog(id).toString()).not.toContain('#main');
	const isSaved = () => readFileSync(cluster.filePath(0, 'read-marks'), 'utf8').includes('["#main",10]');
	await until(isSaved, () => 'the file');
	for (const {id} of cluster.config.replicas) await cluster.stop(id);
	writeFileSync(cluster.filePath(2, 'read-marks'), '{"readMarks":');
	await cluster.startAll();
	for (const {id} of cluster.config.replicas) await untilRead(connect(id), '#main,10 @bob,9');
});

test.concurrent('a replica that stops saves the latest read marks, and hands them to its peers', async () => {
	const cluster = await startCluster(1);
	await cluster.runLoad(10);
	await cluster.untilCaughtUp();
	const credentials = newCredentials();
	const [desktop, laptop] = [1, 2].map(() => cluster.connect({credentials, via: 1}));
	// The second change follows the first too soon to be published.
	for (const room of ['#ops', '#dev']) {
		desktop!.setReadMarks([[room, 10, 1]]);
		await until(
			() => laptop!.store.getSnapshot().readMarks.some(([name]) => name === room),
			() => room,
		);
	}

	for (const client of [desktop, laptop]) client!.close();
	for (const id of [1, 2, 0]) await cluster.stop(id);
	for (const id of [1, 0])
		expect(readFileSync(cluster.filePath(id, 'read-marks'), 'utf8')).toContain('["#dev",10,1]');
});

/** Waits until a client has exactly these messages. */
const untilHas = (texts: () => readonly string[], expected: readonly string[]) =>
	until(
		() => texts().join() === expected.join(),
		() => `${expected.join()}: ${texts().join()}`,
	);

test('private messages reach only their two readers, even later, and are stored in the log', async () => {
	const cluster = await startCluster(1);
	const person = (nick: string, via: number, credentials = newCredentials()) => {
		const received: ChatMessage[] = [];
		const client = cluster.connect({
			credentials,
			via,
			subscribeFrom: {after: 0},
			onMessages: messages => void received.push(...messages),
		});
		return {client, credentials, session: client.session(nick), texts: () => received.map(({text}) => text)};
	};
	const [ann, bob, eve] = [person('ann', 0), person('bob', 1), person('eve', 2)];
	for (const {session} of [ann, bob, eve]) expect(await session.open()).toBeUndefined();
	await ann.session.submit('hello');
	await ann.session.submit('for bob', targetOf('@Bob'));
	await bob.session.submit('for ann', targetOf('@ann'));
	await eve.session.submit('for ops', targetOf('#ops'));
	// The last two names are reserved for system messages, and cannot be recipients.
	for (const nobody of ['@zoe', '@system', '@systern'])
		expect(await ann.session.submit('is anybody there?', targetOf(nobody))).toMatchObject({
			status: 'failed',
			denial: 'nameUnknown',
		});
	await ann.session.submit('bye');

	const all = ['hello', 'for bob', 'for ann', 'for ops', 'bye'];
	const publicTexts = ['hello', 'for ops', 'bye'];
	// Connect a new user, and bob on another device.
	const [zoe, laterBob] = [person('zoe', 0), person('bob', 2, bob.credentials)];
	for (const {texts} of [ann, bob, laterBob]) await untilHas(texts, all);
	for (const {texts, client} of [eve, zoe]) {
		await untilHas(texts, publicTexts);
		expect(texts()).toEqual(publicTexts);
		const text = `after ${publicTexts.length}`;
		publicTexts.push(text);
		await ann.session.submit(text);
		await untilHas(texts, publicTexts);
		expect(client.store.getSnapshot().lastPosition).toBe(publicTexts.length + 2);
		expect(await client.read({after: 1, before: 4, limit: 10})).toEqual([]);
	}

	await cluster.untilCaughtUp();
	const lines = cluster
		.chatLog(2)
		.toString()
		.split('\n')
		.filter(line => line.includes('"text":'));
	// The salt prevents anyone who knows the log's hashes from confirming a guess of the text.
	expect(lines[1]).toMatch(/"nick":"ann","room":"@Bob","readers":\["[^\]]+"\],"salt":"[0-9a-f]{32}","text":/);
	expect(lines[3]).toContain('"nick":"eve","room":"#ops","text":"for ops"');
	await until(() => eve.client.store.getSnapshot().rooms[0]?.name === '#ops', 'the room');
});
