import {createHash, generateKeyPairSync} from 'node:crypto';
import {
	appendFileSync,
	cpSync,
	mkdirSync,
	readdirSync,
	readFileSync,
	rmSync,
	truncateSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {verifyStorage} from '../../../../source/chat/admin/backup/verify.ts';
import {chatValues} from '../../../../source/chat/model/protocol/value-codec.ts';
import type {ChatValue, Request} from '../../../../source/chat/model/state/types.ts';
import {openReplicaDirectory} from '../../../../source/chat/storage/directory/replica-directory.ts';
import {appendRedactions} from '../../../../source/chat/storage/log/redactions.ts';
import {readReplicaIdentity} from '../../../../source/replication/disk/replica-identity.ts';
import {systemDisk} from '../../../../source/replication/index.ts';
import {headerBytes} from '../../../../source/replication/journal/record.ts';
import {recoverJournal} from '../../../../source/replication/journal/recovery.ts';
import {writeVerdict} from '../../../../source/replication/replica/verdicts.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';
import {
	createSampleReplica,
	ensureSecret,
	openJournalLengths,
	sampleValue,
	startStorage,
} from '../../storage/log/sample-replica.ts';

let dataDirectory: string;
beforeEach(async () => {
	dataDirectory = temporaryDirectory();
});

const createReplica = (id: number, slots: number, ...compactedSlots: number[]) =>
	createSampleReplica(dataDirectory, id, slots, compactedSlots);

const problemsOf = async () => {
	const {replicas, problems, ok} = await verifyStorage(dataDirectory);
	const all = [...problems, ...replicas.flatMap(replica => replica.problems)];
	expect(ok).toBe(all.length === 0);
	for (const problem of all) expect(problem).not.toContain('\n');
	return all;
};

describe('verifyStorage', () => {
	test('reports the contents of three intact replicas of different lengths', async () => {
		const samples = [
			await createReplica(0, 30),
			await createReplica(1, 25, 12, 20),
			await createReplica(2, 18, 17),
		];
		const report = await verifyStorage(dataDirectory);
		expect(report).toMatchObject({ok: true, diverged: false, divergence: null, problems: []});
		expect(report.replicas.map(({id}) => id)).toEqual([0, 1, 2]);
		for (const [index, {chat, chatLog}] of samples.entries()) {
			const {log, journal, isRunning} = report.replicas[index]!;
			expect(isRunning).toBe(false);
			expect(log?.messages).toBe(chat.position);
			expect(log?.hash).toBe(chat.hashAt(log!.hashSlot));
			expect(log?.sha256).toBe(createHash('sha256').update(readFileSync(chatLog)).digest('hex'));
			expect(log?.hashSlot).toBe([30, 25, 18][index]);
			expect(journal).toMatchObject({startSlot: [0, 20, 17][index], entries: [60, 11, 3][index]});
		}
		expect(JSON.parse(JSON.stringify(report))).toEqual(report);
	});

	test('reports a replica that has stopped as diverged, although its files are intact', async () => {
		const {path} = await createReplica(0, 20);
		await writeVerdict(systemDisk, path, 'diverged', {slot: 9, against: [1, 2], isTie: false});
		expect(await problemsOf()).toEqual([
			expect.stringContaining('diverged from the other replicas after slot 9'),
		]);
	});

	test('does not modify any file', async () => {
		const {path, journal} = await createReplica(0, 20, 12);
		const contents = () =>
			[...readdirSync(journal).map(name => join('journal', name)), 'chat.jsonl', 'snapshot', 'meta'].map(
				name => [name, readFileSync(join(path, name), 'hex')],
			);
		rmSync(join(path, 'lock'), {force: true});
		const before = [readdirSync(path), contents()];
		await verifyStorage(dataDirectory);
		expect([readdirSync(path), contents()]).toEqual(before);
	});

	test('does not block a replica from starting, and reports it as running', async () => {
		await createReplica(0, 12, 8);
		const verification = verifyStorage(dataDirectory);
		const {unlock} = await openReplicaDirectory({dataDirectory, id: 0});
		expect(await verification).toMatchObject({ok: true});
		expect(await verifyStorage(dataDirectory)).toMatchObject({
			ok: true,
			replicas: [{id: 0, isRunning: true}],
		});
		await unlock();
	});

	test('accepts a replica with no messages', async () => {
		await ensureSecret(dataDirectory);
		const {unlock, chatLog} = await openReplicaDirectory({dataDirectory, id: 0});
		await unlock();
		expect(await verifyStorage(dataDirectory)).toMatchObject({ok: true, replicas: [{log: null}]});
		writeFileSync(chatLog, '');
		expect(await verifyStorage(dataDirectory)).toMatchObject({
			ok: true,
			replicas: [{log: {messages: 0, bytes: 0}}],
		});
	});

	test('rejects a directory without replicas as a usage error', async () => {
		await expect(verifyStorage(dataDirectory)).rejects.toMatchObject({
			exitCode: 2,
			message: expect.stringContaining('--data'),
		});
		await expect(verifyStorage(join(dataDirectory, 'nowhere'))).rejects.toMatchObject({exitCode: 2});
	});
});

describe('verifyStorage with diverged replicas', () => {
	test('reports the first position at which two chat logs differ, even if each matches its journal', async () => {
		await createReplica(0, 30);
		const decide = (slot: number): ChatValue =>
			JSON.parse(JSON.stringify(sampleValue(slot)).replace('message 9 ', 'message X '));
		await createSampleReplica(dataDirectory, 1, 22, [], false, {decide});
		const report = await verifyStorage(dataDirectory);
		expect(report).toMatchObject({ok: false, diverged: true, divergence: {position: 9, replicas: [0, 1]}});
		expect(report.replicas.map(({ok}) => ok)).toEqual([true, true]);
	});

	test('also finds divergence in a shorter chat log, and checks it against the hash in its journal', async () => {
		await createReplica(0, 30);
		await createReplica(1, 22);
		const {chatLog} = await createReplica(2, 21, 19);
		writeFileSync(chatLog, readFileSync(chatLog, 'utf8').replace('message 5 ', 'message Y '));
		const report = await verifyStorage(dataDirectory);
		expect(report.divergence).toEqual({position: 5, replicas: [0, 2]});
		expect(report.replicas[2]?.problems).toEqual([expect.stringContaining('hash mismatch')]);
	});
});

describe('verifyStorage with logs that start alike', () => {
	test('detects a flipped bit anywhere in any of them, and blames only that replica', async () => {
		const samples = [
			await createReplica(0, 14, 11),
			await createReplica(1, 13, 6),
			await createReplica(2, 12, 11),
		];
		for (const [id, {chatLog}] of samples.entries()) {
			const intact = readFileSync(chatLog);
			for (let at = 0; at < intact.length; at += 311) {
				const flipped = Buffer.from(intact);
				flipped[at]! ^= 1;
				writeFileSync(chatLog, flipped);
				const {replicas} = await verifyStorage(dataDirectory);
				expect(replicas.filter(({ok}) => !ok).map(each => each.id)).toEqual([id]);
			}
			writeFileSync(chatLog, intact);
		}
	});

	test('accepts a text that only some have erased, but not the loss of its record', async () => {
		const samples = [
			await createReplica(0, 20, 12),
			await createReplica(1, 20, 12),
			await createReplica(2, 20, 12),
		];
		for (const id of [1, 2])
			await startStorage(dataDirectory, id, async ({chat, chatLog}) => {
				await appendRedactions(join(samples[id]!.path, 'redactions'), await chatLog.redact([3]), systemDisk);
				await chatLog.overwriteTexts(chat.end.bytes);
			});
		expect(await verifyStorage(dataDirectory)).toMatchObject({
			ok: true,
			replicas: samples.map(({chatLog}) => ({
				log: {sha256: createHash('sha256').update(readFileSync(chatLog)).digest('hex')},
			})),
		});
		rmSync(join(samples[2]!.path, 'redactions'));
		const {replicas} = await verifyStorage(dataDirectory);
		expect(replicas.map(({problems}) => problems)).toEqual([
			[],
			[],
			[expect.stringContaining('hash mismatch')],
		]);
	});

	test.each([2, 9, 17, 29])('finds a divergence at position %i, whatever the checkpoints', async position => {
		const decide = (slot: number): ChatValue =>
			JSON.parse(JSON.stringify(sampleValue(slot)).replace(`message ${position} `, 'message X '));
		await createReplica(0, 30, 18);
		await createReplica(1, 25, 3);
		await createSampleReplica(dataDirectory, 2, 25, [10], false, {decide});
		expect(await verifyStorage(dataDirectory)).toMatchObject({
			// The first message of the slot is reported.
			divergence: {position: position === 2 ? 1 : position, replicas: [0, 2]},
			replicas: [{ok: true}, {ok: true}, {ok: true}],
		});
	});
});

describe('verifyStorage with damaged files', () => {
	test('reports the file and offset of damage in a journal', async () => {
		const {journal} = await createReplica(0, 30);
		const path = join(journal, readdirSync(journal)[0]!);
		const buffer = readFileSync(path);
		buffer[headerBytes + 50]! ^= 4;
		writeFileSync(path, buffer);
		expect(await problemsOf()).toEqual([
			expect.stringMatching(/^\/.*\.segment: damaged at byte \d+, record/),
		]);
	});

	test('reports a torn write after a crash, but not as a problem', async () => {
		const {journal, path} = await createReplica(0, 3);
		const segments = readdirSync(journal).map(name => join(journal, name));
		const last = segments.findLast(name => readFileSync(name)[0] === 0xff)!;
		const buffer = readFileSync(last);
		const end = buffer.lastIndexOf(0xff);
		buffer.fill(0, end + 10);
		writeFileSync(last, buffer);
		appendFileSync(join(path, 'chat.jsonl'), '{"position":99,');
		const report = await verifyStorage(dataDirectory);
		expect(report.ok).toBe(true);
		expect(report.replicas[0]?.journal?.tornAt).toEqual({path: last, offset: end});
	});

	test('reports a damaged file of journal lengths', async () => {
		const {path} = await createReplica(0, 20);
		const lengths = await openJournalLengths(join(path, 'peers'));
		lengths.update({storageId: 'ab'.repeat(16), durableRecords: 5});
		await lengths.save();
		expect(await problemsOf()).toEqual([]);
		writeFileSync(join(path, 'peers'), readFileSync(join(path, 'peers'), 'utf8').replace('abab', 'abac'));
		expect(await problemsOf()).toEqual([expect.stringContaining('peers is damaged')]);
		rmSync(join(path, 'peers'));
		expect(await problemsOf()).toEqual([]);
	});

	test('reports storage that is older than a peer remembers', async () => {
		const {path} = await createReplica(0, 5);
		const {path: other, journal} = await createReplica(1, 20);
		const {storageId} = await readReplicaIdentity(other, systemDisk);
		const records = (await recoverJournal(systemDisk, chatValues, journal)).lastRecord.number;
		const lengths = await openJournalLengths(join(path, 'peers'));
		lengths.update({storageId, durableRecords: records + 1});
		await lengths.save();
		// One missing record may have been torn by a crash.
		expect(await problemsOf()).toEqual([]);
		lengths.update({storageId, durableRecords: records + 2});
		await lengths.save();
		expect(await problemsOf()).toEqual([
			expect.stringContaining(
				`${other} is an older copy: replica 0 has seen replica 1 with a longer journal`,
			),
		]);
		const {unlock} = await openReplicaDirectory({dataDirectory, id: 1});
		// The check is skipped for a running replica, whose files may change while they are read.
		expect(await problemsOf()).toEqual([]);
		await unlock();
	});

	test('reports a journal that was truncated at a record boundary', async () => {
		const {journal} = await createReplica(0, 20);
		const path = join(
			journal,
			readdirSync(journal).findLast(name => readFileSync(join(journal, name))[0] === 0xff)!,
		);
		const buffer = readFileSync(path);
		for (const end of [buffer.lastIndexOf(0xff), buffer.lastIndexOf(0xff, buffer.lastIndexOf(0xff) - 1)])
			buffer.fill(0, end);
		writeFileSync(path, buffer);
		expect(await problemsOf()).toEqual([
			expect.stringMatching(/damaged at byte \d+, record \d+ was durable/),
		]);
	});

	test('reports where a chat log is damaged', async () => {
		const {chatLog, journal} = await createReplica(0, 20, 12);
		const {start} = await recoverJournal(systemDisk, chatValues, journal);
		const text = readFileSync(chatLog, 'utf8');
		const second = Buffer.from(text).indexOf('\n') + 1;
		const cases: [from: string, to: string, expected: string][] = [
			['"slot":2', '"slat":2', `at byte ${second}: malformed line`],
			['{"position":1', '{ "position":1', `at byte ${second}: malformed line`],
			['"position":1', '"position":2', `at byte ${second}: malformed line`],
			['"slot":2', '"slot":1', `between bytes 0 and ${start.bytes}: hash mismatch`],
			['message 1 ', 'massage 1 ', `between bytes 0 and ${start.bytes}: hash mismatch`],
		];
		for (const [from, to, expected] of cases) {
			writeFileSync(chatLog, text.replace(from, to));
			expect(await problemsOf()).toEqual([`${chatLog} is damaged ${expected}`]);
		}

		writeFileSync(chatLog, text);
		truncateSync(chatLog, 300);
		expect(await problemsOf()).toEqual([
			expect.stringMatching(/chat\.jsonl is damaged after byte \d+, where/),
		]);
		rmSync(chatLog);
		expect(await problemsOf()).toEqual([expect.stringContaining('ENOENT')]);
	});

	test('reports the offset from which the journal will repair a damaged chat log', async () => {
		const {chatLog, journal} = await createReplica(0, 20, 12);
		const {bytes} = (await recoverJournal(systemDisk, chatValues, journal)).start;
		const intact = readFileSync(chatLog);
		for (const at of [bytes, bytes + 100, intact.indexOf('message 20'), intact.length - 9]) {
			const flipped = Buffer.from(intact);
			flipped[at]! ^= 1;
			writeFileSync(chatLog, flipped);
			const problems = await problemsOf();
			expect(problems).toEqual([expect.stringMatching(/chat\.jsonl: damaged after .*; it will be rebuilt/)]);
			const [, from] = /after byte (\d+)/.exec(problems[0]!)!;
			expect(Number(from)).toBeLessThanOrEqual(at);
			expect(Number(from)).toBeGreaterThan(at - 600);
		}
	});

	test('accepts a missing, torn or zero-filled tail after the start of the journal', async () => {
		const {chatLog, journal} = await createReplica(0, 20, 12);
		const {bytes} = (await recoverJournal(systemDisk, chatValues, journal)).start;
		const whole = readFileSync(chatLog);
		for (let size = bytes; size <= whole.length; size += 37) {
			writeFileSync(chatLog, whole.subarray(0, size));
			expect(await problemsOf()).toEqual([]);
			writeFileSync(chatLog, Buffer.concat([whole.subarray(0, size), Buffer.alloc(5000)]));
			expect(await problemsOf()).toEqual([]);
		}
	});

	test('accepts a journal with fewer decisions than the chat log has messages', async () => {
		await createSampleReplica(dataDirectory, 0, 20, [12], true);
		expect(await problemsOf()).toEqual([]);
		// Repeat with no decisions after the snapshot, as if all of them had been deferred.
		const {journal, ...directory} = await createReplica(1, 12, 12);
		const lines = readFileSync(directory.chatLog, 'utf8');
		appendFileSync(
			directory.chatLog,
			readFileSync(join(dataDirectory, 'replica-0/chat.jsonl'), 'utf8').slice(lines.length),
		);
		expect(await problemsOf()).toEqual([]);
	});

	test('applies decisions with the configured session limit', async () => {
		const opening = (client: string): Request => ({type: 'openSession', client, nonce: '', nick: 'nick'});
		const message = (client: string, session: number): Request => ({
			type: 'message',
			client,
			nick: 'nick',
			session,
			sequence: 1,
			text: `message of ${client}`,
		});
		const requests = [opening('a'), opening('b'), opening('c'), message('a', 1), message('c', 3)];
		const decide = (slot: number) => ({at: 1000 + slot, requests: [requests[slot - 1]!]});
		const {chatLog} = await createSampleReplica(dataDirectory, 0, requests.length, [], false, {
			sessions: 2,
			decide,
		});
		expect(readFileSync(chatLog, 'utf8').match(/message of ./g)).toEqual(['message of c']);
		expect((await verifyStorage(dataDirectory, 2)).ok).toBe(true);
		expect((await verifyStorage(dataDirectory, 3)).ok).toBe(false);
	});

	test('reports a missing secret', async () => {
		await createReplica(0, 5);
		rmSync(join(dataDirectory, 'secret'));
		expect(await problemsOf()).toEqual([
			expect.stringContaining(`${join(dataDirectory, 'secret')} is missing`),
		]);
		rmSync(join(dataDirectory, 'replica-0'), {recursive: true});
		expect(await problemsOf()).toEqual([
			expect.stringContaining('secret is missing'),
			expect.stringContaining('replica-0 is missing'),
		]);
	});

	test('reports a TLS key with one wrong letter', async () => {
		await createReplica(0, 5);
		const path = join(dataDirectory, 'secret');
		const secret = readFileSync(path, 'utf8');
		const {privateKey} = generateKeyPairSync('ec', {namedCurve: 'P-256'});
		const pem = privateKey.export({type: 'pkcs8', format: 'pem'}).toString();
		writeFileSync(path, secret + pem);
		expect(await problemsOf()).toEqual([]);
		// This letter is part of the private number, so the key still parses, and still has its public half.
		const at = pem.indexOf('\n') + 60;
		writeFileSync(path, secret + pem.slice(0, at) + (pem[at] === 'A' ? 'B' : 'A') + pem.slice(at + 1));
		expect(await problemsOf()).toEqual([expect.stringContaining(`the private key in ${path} is damaged`)]);
	});

	test('reports a missing, empty or swapped directory', async () => {
		const {path} = await createReplica(0, 5);
		await createReplica(1, 5);
		const copy = join(dataDirectory, 'copy');
		cpSync(path, copy, {recursive: true});
		rmSync(path, {recursive: true});
		expect(await problemsOf()).toEqual([expect.stringContaining('the storage of replica 0')]);
		mkdirSync(path);
		expect(await problemsOf()).toContainEqual(expect.stringContaining('meta is missing'));
		rmSync(path, {recursive: true});
		cpSync(join(dataDirectory, 'replica-1'), path, {recursive: true});
		expect(await problemsOf()).toEqual([expect.stringContaining('is the storage of replica 1')]);
	});

	test('detects a flipped bit anywhere in the journal or chat log', async () => {
		const {path, journal} = await createReplica(0, 40, 20);
		const files = [...readdirSync(journal).map(name => join('journal', name)), 'chat.jsonl'];
		let found = 0;
		for (const name of files.filter(name => readFileSync(join(path, name)).some(byte => byte !== 0))) {
			const intact = readFileSync(join(path, name));
			const used = intact.findLastIndex(byte => byte !== 0);
			// Damage to the empty record that closes the journal loses nothing.
			const until = name.startsWith('journal') ? used - headerBytes : used;
			for (let at = 0; at < until; at += 97) {
				const flipped = Buffer.from(intact);
				flipped[at]! ^= 1;
				writeFileSync(join(path, name), flipped);
				const {ok} = await verifyStorage(dataDirectory);
				if (!ok) found++;
				else throw new Error(`${name}: byte ${at} was overlooked`);
			}
			writeFileSync(join(path, name), intact);
		}
		expect(found).toBeGreaterThan(50);
		expect((await verifyStorage(dataDirectory)).ok).toBe(true);
	});
});
