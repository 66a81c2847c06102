/** @stall-free-clock */
import {renameSync, rmSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {restoreBackup} from '../../../source/chat/admin/backup/restore.ts';
import {verifyStorage} from '../../../source/chat/admin/backup/verify.ts';
import type {SubscriptionStart} from '../../../source/chat/client/reading/subscription.ts';
import {isUnloaded} from '../../../source/chat/client/store/message-history.ts';
import {frequentSnapshots, type InProcessCluster, startCluster, until} from './test-cluster.ts';

let cluster: InProcessCluster;

async function subscribe(subscribeFrom: SubscriptionStart) {
	const positions: number[] = [];
	const client = cluster.connect({
		credentials: await cluster.operator(),
		subscribeFrom,
		onMessages: messages => positions.push(...messages.map(({position}) => position)),
	});
	client.subscribeToLoads();
	return {positions, store: client.store};
}
const between = (first: number, last: number) => Array.from({length: last - first + 1}, (_, i) => first + i);
const stopAll = () => Promise.all([0, 1, 2].map(id => cluster.stop(id)));

/** Restores the cluster from its own data, keeping only the `last` messages. */
async function keepLast(last: number) {
	await cluster.untilCaughtUp();
	await stopAll();
	const source = join(cluster.path, `before-${last}`);
	const dataDirectory = cluster.dataDirectory(0);
	renameSync(dataDirectory, source);
	for (const id of [1, 2]) rmSync(cluster.dataDirectory(id), {recursive: true});
	const restored = await restoreBackup({source, dataDirectory, cluster: cluster.config, last, log: () => {}});
	expect((await verifyStorage(dataDirectory)).ok).toBe(true);
	await cluster.found();
	await cluster.startAll();
	return restored;
}

test('replicas and clients work with a log whose older messages were dropped', async () => {
	cluster = await startCluster(1, frequentSnapshots);
	await cluster.runLoad(1000);
	expect(await keepLast(300)).toMatchObject({messages: 1000, gaps: []});

	const all = await subscribe({after: 0});
	const last = await subscribe({last: 50});
	for (const {positions} of [all, last])
		await until(
			() => positions.at(-1) === 1000,
			() => `message 1000: ${positions}`,
		);
	expect([all.positions, last.positions]).toEqual([between(701, 1000), between(951, 1000)]);
	const read = (after: number, before: number) => last.store.read({after, before, by: -1, limit: 500});
	expect(await read(100, 200)).toMatchObject({after: 100, end: 199, messages: []});
	expect(await read(650, 703)).toMatchObject({
		after: 650,
		end: 702,
		messages: [{position: 701}, {position: 702}],
	});
	// How much one call loads depends on the speed of the link.
	const gap = () => last.store.getSnapshot().entries.find(isUnloaded);
	for (let calls = 0; calls < 20 && gap(); calls++) await last.store.loadHistory(gap()!.position + 1, -1);
	expect(gap()).toBeUndefined();

	// One replica starts without its snapshot, and another one without any files.
	await cluster.runLoad(700);
	await cluster.untilCaughtUp();
	await stopAll();
	rmSync(cluster.filePath(1, 'snapshot'));
	rmSync(cluster.dataDirectory(2), {recursive: true});
	await cluster.shareSecret(2);
	await cluster.startAll();
	await cluster.giveVote(2);
	await cluster.stop(0);
	await cluster.runLoad(100);
	await cluster.start(0);
	await cluster.untilCaughtUp();
	for (const id of [1, 2]) expect(cluster.chatLog(id).equals(cluster.chatLog(0))).toBe(true);
	expect([...cluster.fatalErrors]).toEqual([]);

	// Restore with a limit above the number of messages in the log, and then with a limit of zero.
	expect(await keepLast(1500)).toMatchObject({messages: 1800, gaps: []});
	expect(await keepLast(0)).toMatchObject({messages: 1800, gaps: []});
	const none = await subscribe({after: 0});
	await until(() => none.store.receivedPosition === 1800, 'the end of a log without a message');
	await cluster.runLoad(10);
	await until(() => none.positions.length === 10, 'new messages');
	expect(none.positions).toEqual(between(1801, 1810));
});
