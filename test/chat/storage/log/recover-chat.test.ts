import {readFileSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {verifyStorage} from '../../../../source/chat/admin/backup/verify.ts';
import {createVersionRequest, latestLogVersion} from '../../../../source/chat/model/state/log-version.ts';
import type {ChatValue} from '../../../../source/chat/model/state/types.ts';
import {readStateCache, writeStateCache} from '../../../../source/chat/storage/log/state-cache.ts';
import {systemDisk} from '../../../../source/replication/index.ts';
import {logStart} from '../../../../source/replication/journal/log-point.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';
import {createSampleReplica, openJournalLengths, sampleValue, startStorage} from './sample-replica.ts';

test('a missing, damaged, stale, newer or foreign snapshot never changes the state, and a truncated journal is refused', async () => {
	const data = temporaryDirectory();
	const snapshotAfter = async (slot: number, decide = sampleValue) => {
		const name = join(data, `${slot}${decide.name}`);
		const {snapshot} = await createSampleReplica(name, 0, 40, [slot], false, {decide});
		return {text: readFileSync(snapshot), cache: (await readStateCache(snapshot, systemDisk))!};
	};
	const foreignValue = (slot: number): ChatValue =>
		JSON.parse(JSON.stringify(sampleValue(slot)).replaceAll('message ', 'massage '));
	const foreign = await snapshotAfter(20, foreignValue);
	const paths = await createSampleReplica(data, 0, 40, [20]);
	const own = readFileSync(paths.snapshot);
	const cache = (await readStateCache(paths.snapshot, systemDisk))!;
	const start = async () => {
		const {chat, logged} = await startStorage(data, 0);
		expect(chat.state()).toEqual(cache.state);
		// Recovery rewrites the snapshot, so that the next start does not read the whole log again.
		expect(readFileSync(paths.snapshot)).toEqual(own);
		return logged;
	};
	expect(await start()).toEqual([]);
	rmSync(paths.snapshot);
	expect(await start()).toEqual([]);
	const damaged = Buffer.from(own);
	damaged[500]! ^= 1;
	for (const text of [Buffer.alloc(0), own.subarray(0, -1), damaged, (await snapshotAfter(10)).text]) {
		writeFileSync(paths.snapshot, text);
		expect(await start()).toEqual([]);
	}

	for (const text of [(await snapshotAfter(30)).text, foreign.text]) {
		writeFileSync(paths.snapshot, text);
		expect(await start()).toEqual([
			expect.stringMatching(/snapshot cannot be used .*: reading the whole log$/),
		]);
	}

	const lengths = await openJournalLengths(paths.journalLengths);
	lengths.updateOwn({number: 999, checksum: 0}, true);
	await lengths.save();
	await expect(start()).rejects.toThrow('record 999 was durable but is now missing');
	rmSync(paths.journalLengths);

	// A foreign snapshot without intermediate marks, so that only its end reveals the mismatch.
	await writeStateCache(
		paths.snapshot,
		{...foreign.cache, marks: [logStart, foreign.cache.state.end]},
		systemDisk,
	);
	expect(await start()).toHaveLength(1);
});

test('refuses a log of a newer version with a one-line error, and leaves it unchanged', async () => {
	const data = temporaryDirectory();
	const newer = latestLogVersion + 1;
	const decide = (slot: number): ChatValue =>
		slot === 5 ? {at: 1, requests: [createVersionRequest(newer)]} : sampleValue(slot);
	const {chatLog} = await createSampleReplica(data, 0, 5, [5], false, {decide});
	const before = readFileSync(chatLog);
	await expect(startStorage(data, 0)).rejects.toMatchObject({
		exitCode: 2,
		message: `${chatLog} needs protocol ${newer}, but this release speaks only ${latestLogVersion}; the data is too new, not damaged: update paxos-chat, and try again`,
	});
	await expect(verifyStorage(data)).rejects.toThrow('too new');
	expect(readFileSync(chatLog)).toEqual(before);
});

test('recovers the hash of the first slot, by which replicas refuse a cluster that was founded twice', async () => {
	const data = temporaryDirectory();
	const {chat} = await createSampleReplica(data, 0, 10, [5]);
	expect((await startStorage(data, 0)).founding).toBe(chat.hashAt(1));
});
