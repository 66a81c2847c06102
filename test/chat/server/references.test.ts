import {join} from 'node:path';
import {describe, expect, jest, test} from '@jest/globals';
import {restoreBackup} from '../../../source/chat/backup/restore.ts';
import type {Client} from '../../../source/chat/client/client.ts';
import type {ClientOptions} from '../../../source/chat/client/client-options.ts';
import {readMentions} from '../../../source/chat/client/mentions.ts';
import {
	decodeRecordedLine,
	RecordedCluster,
	RecordingEncoder,
} from '../../../source/chat/client/recording.ts';
import {annotatedText} from '../../../source/chat/state/amendments.ts';
import {targetOf} from '../../../source/chat/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/state/types.ts';
import {filesWith} from '../../support/files-with.ts';
import {frequentSnapshots, type InProcessCluster, startCluster, until} from './test-cluster.ts';

jest.setTimeout(120_000);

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
		// The edits land in another section of the log, and beyond the journal that replica 0 could catch up from.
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

describe('readMentions', () => {
	test('finds the latest explicit mentions in all public rooms', async () => {
		const cluster = await startCluster(1);
		const {ann, bob} = await joinThree(cluster);
		for (let count = 1; count <= 25; count++)
			await ann.session.submit(`@Bob ${count}`, targetOf(`#r${count}`));
		for (const text of ['bob: look', 'bob is away', 'me@bob.example', '@bobby'])
			await ann.session.submit(text);
		await bob.session.submit('I am @bob');
		const texts = (await readMentions(bob.client.store.read, 'bob', 0, 30)).map(({text}) => text);
		expect(texts).toEqual([...Array.from({length: 19}, (_, index) => `@Bob ${index + 7}`), 'bob: look']);
	});
});
