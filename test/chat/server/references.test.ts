import {join} from 'node:path';
import {afterEach, describe, expect, jest, test} from '@jest/globals';
import {restoreBackup} from '../../../source/chat/admin/backup/restore.ts';
import {verifyStorage} from '../../../source/chat/admin/backup/verify.ts';
import {
	decodeRecordedLine,
	RecordedCluster,
	RecordingEncoder,
} from '../../../source/chat/admin/monitor/recording.ts';
import type {Client} from '../../../source/chat/client/client.ts';
import type {ClientOptions} from '../../../source/chat/client/client-options.ts';
import {readMentions} from '../../../source/chat/client/reading/mentions.ts';
import type {Session} from '../../../source/chat/client/session/session.ts';
import {targetOf} from '../../../source/chat/model/state/rooms.ts';
import type {ChatMessage, EmojiName} from '../../../source/chat/model/state/types.ts';
import {annotatedText} from '../../../source/chat/model/text/plain-text.ts';
import {type LogFile, systemDisk} from '../../../source/replication/index.ts';
import {filesWith} from '../../support/files-with.ts';
import {frequentSnapshots, type InProcessCluster, startCluster, until} from './test-cluster.ts';

afterEach(() => {
	jest.restoreAllMocks();
});

const linesOf = (messages: readonly ChatMessage[]) =>
	messages.map(each => `${each.nick}: ${annotatedText(each)}`);
const shownBy = (client: Client) => linesOf(client.store.getSnapshot().messages);

async function joinThree(cluster: InProcessCluster, options: Partial<ClientOptions> = {}) {
	const [ann, bob, cyd] = ['ann', 'bob', 'cyd'].map((nick, via) => {
		const client = cluster.connect({via, subscribeFrom: {after: 0}, ...options});
		return {client, session: client.session(nick)};
	});
	await Promise.all([ann!, bob!, cyd!].map(({session}) => session.open()));
	return {ann: ann!, bob: bob!, cyd: cyd!};
}

async function untilShown(client: Client, expected: readonly string[]): Promise<void> {
	await until(
		() => `${shownBy(client)}` === `${expected}`,
		() => `other messages than ${shownBy(client)}`,
	);
}

/** Checks that reading, searching and a new subscriber all get the expected messages from a replica. */
async function expectStored(
	cluster: InProcessCluster,
	via: number,
	expected: readonly string[],
): Promise<void> {
	const late = cluster.connect({via, subscribeFrom: {after: 0}});
	await untilShown(late, expected);
	expect(linesOf(await late.read({room: '#main', limit: 50}))).toEqual(expected);
	expect(linesOf(await late.read({text: 'FRIDAY', limit: 50}))).toEqual([expected[0]]);
	expect(await late.read({text: 'fridya', limit: 50})).toEqual([]);
	expect(await late.read({text: 'hunter', limit: 50})).toEqual([]);
}

describe('references on a cluster', () => {
	test('look the same live, in a recording, after a catch-up, a restart and a restore', async () => {
		const cluster = await startCluster(1, frequentSnapshots);
		const onMismatch = jest.fn();
		const {ann, bob, cyd} = await joinThree(cluster, {onMismatch});
		const [encoder, viewer] = [new RecordingEncoder(), new RecordedCluster()];
		const record = () => {
			const line = JSON.parse(encoder.encode(cyd.client.store.getSnapshot(), viewer.monitor)!);
			viewer.apply(decodeRecordedLine(JSON.stringify([line[0], {...line[1], replicas: undefined}]))!.change);
		};
		await ann.session.submit('left out by the restore', targetOf('#old'));
		await ann.session.submit('release on fridya');
		await ann.session.submit('hunter2');
		await until(() => shownBy(cyd.client).length === 3, 'the first messages');
		record();
		await cluster.stop(0);
		// Push the edits into a later log section, and put replica 0 too far behind to catch up from a journal.
		await cluster.runLoad(300);
		await ann.session.edit(3, 'hunter3');
		await ann.session.edit(2, 'release on Friday');
		await bob.session.reply(2, 'which one?');
		for (const {session} of [bob, cyd, ann, ann]) await session.react(2, '+1');
		await bob.session.react(3, 'eyes');
		expect(await bob.session.delete(3)).toMatchObject({status: 'failed', denial: 'notAuthor'});
		expect(await ann.session.delete(3)).toMatchObject({status: 'ok'});
		await ann.session.delete(1);

		const expected = [
			'ann: release on Friday (edited) [👍 bob, cyd]',
			'ann: (deleted)',
			"bob: (reply to ann's #2) which one?",
		];
		const all = ['ann: (deleted)', ...expected];
		for (const {client} of [ann, bob, cyd]) await untilShown(client, all);
		record();
		expect(linesOf(viewer.client.messages)).toEqual(all);
		expect(onMismatch).not.toHaveBeenCalled();

		await cluster.start(0);
		await cluster.untilCaughtUp();
		await until(
			() => filesWith(cluster.path, 'hunter').length === 0,
			() => `the deleted texts to leave ${filesWith(cluster.path, 'hunter')}`,
		);
		const restored = join(cluster.path, 'restored');
		const last = ann.client.store.lastPosition - 1;
		const options = {source: cluster.dataDirectory(1), cluster: cluster.config, log: () => {}};
		await restoreBackup({...options, dataDirectory: restored, last});
		await cluster.stop(1);
		await cluster.start(1);
		for (const via of [0, 1]) await untilShown(cluster.connect({via, subscribeFrom: {after: 0}}), all);

		for (const {client} of [ann, bob, cyd]) client.close();
		for (const id of [0, 1, 2]) await cluster.stop(id);
		for (const id of [0, 1, 2]) await cluster.start(id, {dataDirectory: restored});
		await expectStored(cluster, 1, expected);
		const dan = cluster.connect({via: 1}).session('dan');
		expect(await dan.react(1, 'eyes')).toMatchObject({denial: 'messageUnknown'});
		expect(await dan.react(2, 'eyes')).toMatchObject({status: 'ok'});
	});

	test('reach a message of any age, whose readers then see the effects', async () => {
		const cluster = await startCluster(1);
		const {ann, bob, cyd} = await joinThree(cluster);
		await ann.session.submit('release on fridya');
		await ann.session.submit('hunter2');
		await ann.session.submit('psst', targetOf('@bob'));
		const bot = cluster.connect({credentials: await cluster.operator()});
		const sessions = Array.from({length: 100}, () => bot.session('bot'));
		await Promise.all(
			sessions.map(async session => {
				for (let count = 0; count < 21; count++) await session.submit('build passed', targetOf('#ci'));
			}),
		);
		const results = [
			await ann.session.edit(1, 'release on Friday'),
			await bob.session.react(1, '+1'),
			await ann.session.delete(2),
			await bob.session.reply(1, 'which one?'),
			await bob.session.react(3, 'joy'),
			await bob.session.delete(1),
			await cyd.session.reply(3, 'I saw that'),
			await cyd.session.reply(1_000_000, 'too early'),
		];
		expect(results.map(each => (each.status === 'ok' ? 'ok' : each.denial))).toEqual([
			...Array(5).fill('ok'),
			'notAuthor',
			'messageUnknown',
			'messageUnknown',
		]);
		await cluster.untilCaughtUp();
		const reader = cluster.connect({via: 2});
		expect(linesOf(await reader.read({room: '#main', limit: 50}))).toEqual([
			'ann: release on Friday (edited) [👍 bob]',
			'ann: (deleted)',
			"bob: (reply to ann's #1) which one?",
		]);
		expect((await reader.read({text: 'friday', limit: 50})).map(({position}) => position)).toEqual([1]);
	});

	test('that a replica could not decode fail at once, and do not block the session', async () => {
		const {session} = await startWithMessages(1);
		for (const position of [-1, 1.5, Number.MAX_SAFE_INTEGER])
			expect(await session.reply(position, 'hi')).toMatchObject({
				reason: 'there is no message with this number',
			});
		expect(await session.react(1, 'smile' as EmojiName)).toMatchObject({
			reason: expect.stringContaining('one of: +1'),
		});
		expect(await session.react(1, 'joy')).toMatchObject({status: 'ok'});
	});

	test('to a private message reach only its two readers', async () => {
		const cluster = await startCluster(1);
		const heard: unknown[] = [];
		const outsider = cluster.connect({
			subscribeFrom: {after: 0},
			withAmendments: true,
			onMessages: messages => heard.push(...messages.map(({text}) => text)),
			onRedacted: redactions => heard.push(redactions),
		});
		const {ann, bob} = await joinThree(cluster);
		await ann.session.submit('psst', targetOf('@bob'));
		await bob.session.reply(1, 'yes?');
		await ann.session.react(2, 'joy');
		await ann.session.delete(1);
		expect(await outsider.session('eve').react(2, 'eyes')).toMatchObject({denial: 'messageUnknown'});
		await ann.session.submit('done');
		await untilShown(bob.client, ['ann: (deleted)', "bob: (reply to ann's #1) yes? [😂 ann]", 'ann: done']);
		await untilShown(outsider, ['ann: done']);
		expect(heard).toEqual(['done']);
		expect(linesOf(await outsider.read({limit: 50}))).toEqual(['ann: done']);
		const salts = cluster.messages(0).flatMap(({target}) => target?.salt ?? []);
		expect(new Set(salts).size).toBe(4);
	});
});

/** Starts a lone replica on which a trusted person has written `count` messages, `text 1.` and so on. */
async function startWithMessages(count: number) {
	// Every slot makes a checkpoint due, so that a deletion does not wait for others to share one with.
	const cluster = await startCluster(0, {checkpointBytes: 100, segmentBytes: 4096});
	const client = cluster.connect({credentials: await cluster.operator()});
	const session = client.session('ann');
	for (let position = 1; position <= count; position++) await session.submit(`text ${position}.`);
	return {cluster, client, session};
}

async function deleteFromDisk(cluster: InProcessCluster, session: Session, position: number): Promise<void> {
	expect(await session.delete(position)).toMatchObject({status: 'ok'});
	await until(() => !cluster.chatLog(0).includes(`text ${position}.`), `#${position} to be overwritten`);
}

/** Starts replica 0 again, and returns spies on its reads and writes of chat.jsonl. */
async function restartWithSpies(cluster: InProcessCluster) {
	await cluster.stop(0);
	const {openLog} = systemDisk;
	const spies = {read: jest.fn<LogFile['read']>(), write: jest.fn<LogFile['write']>()};
	jest.spyOn(systemDisk, 'openLog').mockImplementation(async path => {
		const file = await openLog(path);
		if (!path.endsWith('chat.jsonl')) return file;
		spies.read.mockImplementation(file.read);
		spies.write.mockImplementation(file.write);
		return {...file, ...spies};
	});
	await cluster.start(0);
	return spies;
}

describe('a deletion', () => {
	test('does not read or overwrite the earlier ones again, also after a restart', async () => {
		const {cluster, session} = await startWithMessages(50);
		for (let position = 1; position <= 48; position++) await deleteFromDisk(cluster, session, position);
		const {read, write} = await restartWithSpies(cluster);
		await deleteFromDisk(cluster, session, 49);
		expect(read.mock.calls.length).toBeLessThan(24);
		write.mockClear();
		await deleteFromDisk(cluster, session, 50);
		expect(write.mock.calls.filter(([bytes]) => `${bytes}`.trim() === '')).toHaveLength(1);
	});

	test('during a verification or a backup neither restarts it nor looks like damage', async () => {
		const {cluster, session} = await startWithMessages(20);
		await deleteFromDisk(cluster, session, 1);
		let position = 2;
		const {read} = systemDisk;
		// Whenever the record of redactions has been read, it is out of date.
		jest.spyOn(systemDisk, 'read').mockImplementation(async (path, ...rest) => {
			const file = await read(path, ...rest);
			if (path === cluster.filePath(0, 'redactions')) await deleteFromDisk(cluster, session, position++);
			return file;
		});
		const source = cluster.dataDirectory(0);
		expect(await verifyStorage(source)).toMatchObject({ok: true});
		const dataDirectory = join(cluster.path, 'backup');
		const options = {source, dataDirectory, cluster: cluster.config, log: () => {}};
		expect(await restoreBackup(options)).toMatchObject({gaps: []});
		expect(await verifyStorage(dataDirectory)).toMatchObject({ok: true});
		expect(position).toBeGreaterThan(3);
	});
});

describe('readCurrentMessages', () => {
	test('reads neighboring edits together, in whatever order they were made', async () => {
		const {cluster, client, session} = await startWithMessages(60);
		for (let position = 60; position >= 1; position--) await session.edit(position, `new ${position}`);
		const {read} = await restartWithSpies(cluster);
		read.mockClear();
		const texts = (await client.read({room: '#main', limit: 60})).map(({text}) => text);
		expect(texts).toEqual(Array.from({length: 60}, (_, index) => `new ${index + 1}`));
		expect(read.mock.calls.length).toBeLessThan(30);
	});
});

describe('readMentions', () => {
	test('does not fetch the messages in which the nick is only part of a word', async () => {
		const {client} = await startWithMessages(100);
		const read = jest.fn(client.store.read);
		expect(await readMentions(read, ['ex'], 0, 100)).toEqual([]);
		const pages = await Promise.all(read.mock.results.map(({value}) => value));
		expect(pages).toEqual(pages.map(() => expect.objectContaining({messages: []})));
	});

	test('finds the latest explicit mentions in all public rooms', async () => {
		const cluster = await startCluster(1);
		const {ann, bob} = await joinThree(cluster);
		for (let count = 1; count <= 25; count++)
			await ann.session.submit(`@Bob ${count}`, targetOf(`#r${count}`));
		for (const text of ['bob: look', 'bob is away', 'me@bob.example', '@bobby'])
			await ann.session.submit(text);
		await bob.session.submit('I am @bob');
		const texts = (await readMentions(bob.client.store.read, ['bob'], 0, 30)).map(({text}) => text);
		expect(texts).toEqual([...Array.from({length: 19}, (_, index) => `@Bob ${index + 7}`), 'bob: look']);
	});
});
