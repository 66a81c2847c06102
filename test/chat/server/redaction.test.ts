/** @stall-free-clock */
import {cp, rm} from 'node:fs/promises';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {restoreBackup} from '../../../source/chat/admin/backup/restore.ts';
import {verifyStorage} from '../../../source/chat/admin/backup/verify.ts';
import type {Client} from '../../../source/chat/client/client.ts';
import type {ClientOptions} from '../../../source/chat/client/client-options.ts';
import {targetOf} from '../../../source/chat/model/state/rooms.ts';
import {filesWith} from '../../support/files-with.ts';
import {frequentSnapshots, type InProcessCluster, startCluster, until} from './test-cluster.ts';

const password = 'correct "horse" battery';
/** A part of the password that appears unescaped in files. */
const stored = 'horse';

const connect = (cluster: InProcessCluster, options: Partial<ClientOptions> = {}) =>
	cluster.connect({subscribeFrom: {after: 0}, ...options});

const filesWithPassword = ({path}: InProcessCluster) => filesWith(path, stored);

const areEqual = (cluster: InProcessCluster) => {
	const [first, ...others] = cluster.config.replicas.map(({id}) => cluster.chatLog(id));
	return others.every(other => other.equals(first!));
};

async function untilRemoved(cluster: InProcessCluster): Promise<void> {
	await cluster.untilCaughtUp();
	await until(
		() => filesWithPassword(cluster).length === 0,
		() => `the text to disappear from ${filesWithPassword(cluster)}`,
	);
	expect(areEqual(cluster)).toBe(true);
	expect([...cluster.fatalErrors]).toEqual([]);
}

test('a redacted text disappears from every file and client while others keep writing', async () => {
	const cluster = await startCluster(1, {segmentBytes: 32_768, checkpointBytes: 65_536});
	const ann = connect(cluster);
	const load = cluster.runLoad(750);
	const posted = await ann.session('ann').submit(password);
	const topic = await ann.session('ann').submit(password, targetOf('#ops', {isTopic: true}));
	const secretly = await ann.session('ann').submit(password, targetOf('@ann'));
	const positions = [posted, topic, secretly].map(result => ('position' in result ? result.position : 0));
	const textsOf = (client: Client) => {
		const {messages} = client.store.getSnapshot();
		return positions.map(position => messages.find(each => each.position === position)?.text);
	};
	await until(() => textsOf(ann).every(text => text === password), 'the messages');
	expect(filesWithPassword(cluster).length).toBeGreaterThan(3);

	await cluster.untilLogHasVersion();
	const operator = connect(cluster, {credentials: await cluster.operator(), via: 1});
	const verified = verifyStorage(cluster.dataDirectory(0));
	for (const position of positions)
		expect(await operator.administer({type: 'redact', position}, 'root')).toBeUndefined();
	expect(await verified).toMatchObject({ok: true});
	await until(() => textsOf(ann).every(text => text === ''), 'the texts to disappear');
	expect(ann.store.getSnapshot().redacted).toEqual(new Map(positions.map(position => [position, 'root'])));
	expect(await ann.read({text: stored, limit: 9})).toEqual([]);
	expect(await ann.read({after: positions[0]! - 1, by: 1, limit: 1})).toMatchObject([
		{text: '', nick: 'ann'},
	]);
	await load;
	await untilRemoved(cluster);
	await until(
		() => ann.store.getSnapshot().rooms.every(({topic: text}) => text === ''),
		'the topic to disappear',
	);

	const denialOf = (position: number) => operator.administer({type: 'redact', position}, 'root');
	expect(await denialOf(positions[0]!)).toMatchObject({denial: 'messageRedacted'});
	expect(await denialOf(9_999_999)).toMatchObject({denial: 'messageUnknown'});
	expect(await ann.administer({type: 'redact', position: 1}, 'ann')).toMatchObject({
		reason: 'this requires the cluster secret: see --data',
	});
});

/**
 * Restores from these replicas, some of which still hold the text, and expects the result not to contain it.
 */
async function expectNoTextInCopy(cluster: InProcessCluster, ids: readonly number[]): Promise<void> {
	const [source, copy] = ['source', 'copy'].map(name => join(cluster.path, name)) as [string, string];
	for (const id of ids) {
		const isRunning = cluster.servers.has(id);
		await cluster.stop(id);
		await cp(cluster.filePath(id, ''), join(source, `replica-${id}`), {recursive: true});
		if (isRunning) await cluster.start(id);
	}

	expect(filesWith(source, stored)).not.toEqual([]);
	const options = {source, dataDirectory: copy, cluster: cluster.config, log: () => {}};
	expect(await restoreBackup(options)).toMatchObject({gaps: []});
	expect(filesWith(copy, stored)).toEqual([]);
	expect(await verifyStorage(copy)).toMatchObject({ok: true});
	for (const path of [source, copy]) await rm(path, {recursive: true});
}

test('replicas that were down or are new end up with the same redacted log', async () => {
	const cluster = await startCluster(1, {...frequentSnapshots, segmentBytes: 16_384});
	const ann = connect(cluster);
	const session = ann.session('ann');
	await cluster.runLoad(80);
	const result = await session.submit(password);
	const position = 'position' in result ? result.position : 0;
	await cluster.untilLogHasVersion();
	// A follower may learn of a decision after the client.
	await until(() => cluster.chatLog(2).includes(stored), 'the text at r2');
	await cluster.stop(2);
	const operator = connect(cluster, {credentials: await cluster.operator()});
	expect(await operator.administer({type: 'redact', position}, 'root')).toBeUndefined();
	await until(
		() => filesWithPassword(cluster).every(path => path.includes('replica-2')),
		'the other replicas',
	);
	await expectNoTextInCopy(cluster, [0, 2]);
	// Write enough that the stopped replica needs a state transfer, and the others rotate their journals.
	await cluster.runLoad(1000);
	expect(cluster.chatLog(2).includes(stored)).toBe(true);
	await cluster.start(2);
	await untilRemoved(cluster);

	await cluster.stop(2);
	await rm(cluster.dataDirectory(2), {recursive: true});
	await cluster.shareSecret(2);
	await cluster.start(2);
	await cluster.giveVote(2);
	await untilRemoved(cluster);
	for (const {id} of cluster.config.replicas) {
		await cluster.stop(id);
		await cluster.start(id);
		// Without a snapshot, the replica replays the whole log.
		await cluster.stop(id);
		await rm(cluster.filePath(id, 'snapshot'));
		await cluster.start(id);
		expect(await verifyStorage(cluster.dataDirectory(id))).toMatchObject({ok: true});
	}

	await untilRemoved(cluster);
});
