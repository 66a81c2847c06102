import {execFile} from 'node:child_process';
import {
	appendFileSync,
	chownSync,
	cpSync,
	existsSync,
	mkdirSync,
	readdirSync,
	readFileSync,
	renameSync,
	rmSync,
	statSync,
	symlinkSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {type RestoreOptions, restoreBackup} from '../../../../source/chat/admin/backup/restore.ts';
import {planConfig} from '../../../../source/chat/admin/backup/restore-config.ts';
import {verifyStorage} from '../../../../source/chat/admin/backup/verify.ts';
import {defaults} from '../../../../source/chat/model/configuration/cluster.ts';
import {readSecret} from '../../../../source/chat/model/configuration/cluster-secret.ts';
import {
	knownReplicasPath,
	readKnownReplicas,
	writeKnownReplicas,
} from '../../../../source/chat/model/configuration/known-replicas.ts';
import {chatValues} from '../../../../source/chat/model/protocol/value-codec.ts';
import {decodeLogLines} from '../../../../source/chat/model/state/log-lines.ts';
import {findText, withoutTexts} from '../../../../source/chat/model/state/redaction.ts';
import {normalizeRequest} from '../../../../source/chat/model/state/request-codec.ts';
import type {
	AdminChange,
	ChatJournalEntry,
	ChatValue,
	Request,
	Target,
} from '../../../../source/chat/model/state/types.ts';
import {found} from '../../../../source/chat/storage/directory/founding.ts';
import {openReplicaDirectory} from '../../../../source/chat/storage/directory/replica-directory.ts';
import {appendRedactions} from '../../../../source/chat/storage/log/redactions.ts';
import {firstViewOf} from '../../../../source/consensus/views.ts';
import {nextHash, systemDisk, systemHost, verdictPath} from '../../../../source/replication/index.ts';
import {Journal} from '../../../../source/replication/journal/journal.ts';
import {recoverJournal} from '../../../../source/replication/journal/recovery.ts';
import {MountedDisk, testOnMountedDisk} from '../../../support/mounted-disk.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';
import {textOfBytes} from '../../../support/text-of-bytes.ts';
import {
	createSampleReplica,
	openJournalLengths,
	replicas,
	sampleValue,
	startStorage,
} from '../../storage/log/sample-replica.ts';

let parent: string;
let source: string;
let target: string;
let logged: string[];
beforeEach(async () => {
	parent = temporaryDirectory();
	source = join(parent, 'old');
	target = join(parent, 'new');
	logged = [];
});

const cluster = {...defaults, segmentBytes: 4096, open: true, replicas};
const options = {cluster, log: (line: string) => logged.push(line)};
const restoreFrom = (source: string, dataDirectory = target, check?: RestoreOptions['onCopied']) =>
	restoreBackup({...options, source, dataDirectory, ...(check && {onCopied: check})});
const logOf = (data: string, id: number) => readFileSync(join(data, `replica-${id}/chat.jsonl`), 'utf8');
/** Returns the copied part of a restored log, without the state line appended to it. */
const copyOf = (data: string) => logOf(data, 0).replace(/.*\n$/, '');

/** Starts the storage of a restored replica and returns its chat state. */
const start = async (id: number, data = target) => (await startStorage(data, id)).chat;

/** Expects the restored snapshot to equal the one obtained by replaying the log. */
async function expectSnapshot(data: string) {
	const path = join(data, 'replica-1/snapshot');
	const written = readFileSync(path, 'utf8');
	rmSync(path);
	await start(1, data);
	expect(readFileSync(path, 'utf8')).toBe(written);
}

const whole = {gaps: [], isDamaged: false, absentReplicas: []};

test('reads the messages of a restored log without reading its long state line', async () => {
	const requests = Array.from(
		{length: 2000},
		(_, index): Request => ({type: 'openSession', client: `client${index}`, nonce: '', nick: 'bob'}),
	);
	const decide = (slot: number) =>
		slot === 7 ? {at: 0, requests: [...sampleValue(slot).requests, ...requests]} : sampleValue(slot);
	const {chat} = await createSampleReplica(source, 0, 10, [], false, {decide, sessions: cluster.sessions});
	await restoreFrom(source);
	await expectSnapshot(target);
	await startStorage(target, 0, async ({chatLog}) => {
		writeFileSync(join(target, 'replica-0/chat.jsonl'), copyOf(target));
		expect((await chatLog.read(0, 100)).messages).toHaveLength(chat.position);
	});
});

test('gives every new replica the longest log and the same state', async () => {
	const {chat} = await createSampleReplica(source, 0, 30, [12]);
	await createSampleReplica(source, 1, 25);
	expect(await restoreFrom(source)).toMatchObject({...whole, messages: chat.position});
	expect(await verifyStorage(target)).toMatchObject({ok: true, replicas: [{id: 0}, {id: 1}, {id: 2}]});
	expect(copyOf(target)).toBe(logOf(source, 0));
	for (const id of [1, 2]) expect(logOf(target, id)).toBe(logOf(target, 0));
	await expectSnapshot(target);
	expect(await readSecret({data: target})).not.toEqual(await readSecret({data: source}));
	// A restored cluster can itself be restored.
	const next = join(parent, 'next');
	expect(await restoreFrom(target, next)).toMatchObject({...whole, messages: chat.position});
	expect(copyOf(next).startsWith(logOf(target, 0))).toBe(true);
	expect((await start(0, next)).state().sessions).toEqual((await start(0)).state().sessions);
	expect(logged).toEqual([]);
});

test('expires the old sessions, and clients keep their sequence numbers', async () => {
	await createSampleReplica(source, 0, 7);
	await restoreFrom(source);
	const chat = await start(0);
	const {position, appliedSlot: slot} = chat;
	const request: Request = {
		type: 'message',
		client: 'ada',
		session: 1,
		sequence: position + 1,
		nick: 'zoë',
		text: 'again',
	};
	// The old cluster may have applied the message, so its sender must not send it again unasked.
	expect(chat.resultOf(request)).toMatchObject({status: 'expired', unknownThrough: slot - 1});
	expect(chat.configuration.voters).toEqual([]);
	const opening: Request = {type: 'openSession', client: 'ada', nonce: 'a nonce', nick: 'zoë'};
	expect(chat.apply(slot + 1, {at: 1, requests: [request, opening]}).results).toMatchObject([
		{status: 'expired'},
		{status: 'opened', session: slot + 1, sequence: position},
	]);
});

const hash = (name: string) => Buffer.from(name).toString('hex').padEnd(32, '0');
/**
 * Creates an invited user's request to open a session or, given `change`, an operator's reconfiguration.
 */
function opening(nameKey: string, change?: AdminChange): Request {
	const head = {nonce: `nonce for ${nameKey}`, nick: nameKey};
	const operator = {client: 'operator', device: hash('operator'), nameKey};
	if (change) return normalizeRequest({...head, ...operator, ...change});
	const opener = {
		device: hash(nameKey),
		nameKey,
		claimsName: true,
		standing: 'none' as const,
		invitation: hash(nameKey),
	};
	return normalizeRequest({...head, type: 'openSession', client: nameKey, opener});
}
const invite = (name: string) =>
	opening(name, {type: 'invite', invitation: hash(name), access: 'write', validForMs: 1_000_000});
const write = (sequence: number, text: string, target: Target): Request => ({
	type: 'message',
	client: 'alice',
	session: 2,
	sequence,
	nick: 'alice',
	text,
	target,
});

/** The requests in each slot of an invitation-only chat. */
const closedChat: ReadonlyArray<readonly Request[]> = [
	[invite('alice'), invite('eve'), invite('bob')],
	[opening('alice'), opening('eve')],
	[write(1, 'hi', {room: '#ops'}), write(2, 'on call: eve', {isTopic: true})],
	[opening('eve', {type: 'revoke'})],
	[write(3, 'bye, eve', {room: '#ops'})],
];
const decide = (slot: number) => ({at: 1000 + slot, requests: closedChat[slot - 1]!});

test.each([[[]], [[2, 4]]])(
	'preserves members, names, invitations, rooms and topics, with snapshots after slots %j',
	async snapshotSlots => {
		const {chat} = await createSampleReplica(source, 0, 5, snapshotSlots, false, {decide});
		await createSampleReplica(source, 1, 5, [], false, {decide});
		expect(await restoreFrom(source)).toMatchObject({...whole, messages: 3});
		const {members, rooms} = (await start(2)).state();
		expect({members, rooms}).toEqual({members: chat.members.state(), rooms: chat.rooms.state()});
		expect(members.members).toEqual([[hash('alice'), 3, 0]]);
		expect(members.names.owned).toContainEqual([hash('alice'), [{key: 'alice', nick: 'alice'}]]);
		expect(rooms).toMatchObject([{topic: 'on call: eve'}, {name: '#ops'}]);
		// A second copy of the topic could not be redacted.
		expect(logOf(target, 0).match(/on call/g)).toHaveLength(1);
	},
);

test.each([9, 1])(
	'finds the given-up names that an earlier restore of %i messages has left out',
	async last => {
		await createSampleReplica(source, 0, 5, [], false, {decide});
		await restoreBackup({...options, source, dataDirectory: target, last});
		const log = join(parent, 'chat.jsonl');
		writeFileSync(log, logOf(target, 0).replaceAll(/,"givenUp":\[[^\]]*\]/g, ''));
		expect(readFileSync(log, 'utf8')).not.toContain('givenUp');
		await restoreFrom(log, join(parent, 'next'));
		const {members} = await start(0, join(parent, 'next'));
		expect(['alice', 'eve'].map(nick => members.nameHistory.mayHaveChangedHands({key: nick, nick}))).toEqual([
			false,
			true,
		]);
	},
);

test('can keep any number of last messages while preserving the rest of the state', async () => {
	await createSampleReplica(source, 0, 5, [2], false, {decide});
	await restoreFrom(source);
	const {end, ...state} = (await start(0)).state();
	for (const [last, texts] of [
		[0, []],
		[1, ['bye, eve']],
		// The cut falls inside a slot: its first message is dropped and its second is kept.
		[2, ['on call: eve', 'bye, eve']],
		[9, ['hi', 'on call: eve', 'bye, eve']],
	] as const) {
		const dataDirectory = join(parent, `last-${last}`);
		expect(await restoreBackup({...options, source, dataDirectory, last})).toMatchObject({
			...whole,
			messages: 3,
		});
		expect((await verifyStorage(dataDirectory)).ok).toBe(true);
		await expectSnapshot(dataDirectory);
		const written = [...logOf(dataDirectory, 1).matchAll(/"text":"([^"]*)"/g)].map(([, text]) => text);
		expect(written).toEqual(texts);
		// The first line says how many messages were dropped.
		expect(logOf(dataDirectory, 1)).toMatch(new RegExp(`^\\{"position":${3 - texts.length},`));
		const shorter = (await start(1, dataDirectory)).state();
		const {slot, position} = end;
		expect(shorter).toEqual({...state, end: {...shorter.end, slot, position}});
	}
});

test.each([undefined, 1])('drops the unused invitations and links on request (last: %s)', async last => {
	const forged = (['read', 'recovery'] as const).map(access => ({
		...opening('alice', {type: 'invite', invitation: hash(access), access, validForMs: 1_000_000}),
		nonce: access,
	}));
	const {chat} = await createSampleReplica(source, 0, 6, [], false, {
		decide: slot => (slot === 6 ? {at: 1000, requests: forged} : decide(slot)),
	});
	const admitted = ({members}: typeof chat) =>
		['bob', 'read', 'recovery'].filter(word => !members.readDenial(hash('thief'), hash(word), 2000));
	expect(admitted(chat)).toHaveLength(3);
	await restoreBackup({...options, source, dataDirectory: target, dropInvitations: true, last});
	await expectSnapshot(target);
	const restored = await start(0);
	expect(admitted(restored)).toEqual([]);
	expect(restored.members.memberNicks()).toEqual(['alice']);
});

describe('the replicas of a restored chat', () => {
	/** Parses replicas that are written as `ID@HOST`. A trailing `-` marks one that is leaving. */
	const placesOf = (text: string) =>
		Array.from(text.matchAll(/(\d)@(\w+)(-?)/g), ([, id, host, mark]) => ({
			id: Number(id),
			host: host!,
			port: 7100 + Number(id),
			...(mark === '-' && {isLeaving: true as const}),
		}));
	const configOf = (text: string) => ({
		...cluster,
		replicas: placesOf(text).map(place => ({...place, bind: '::'})),
	});
	const local = '0@localhost 1@localhost 2@localhost';
	const [first, replaced] = ['0@ant 1@bee 2@cat', '0@ant 1@bee 3@dog'];

	test.each<[string, string, string, Partial<RestoreOptions>, string, number[]]>([
		['are those of the log', '0@ant 1@bee 2@cat- 3@dog', first, {}, replaced, [0]],
		['omit one that had no vote yet', '0@ant 1@bee 3@dog- 4@eel', first, {id: 3}, replaced, [3]],
		['have the addresses in cluster.json', replaced, '0@fox 1@gnu 3@hen', {}, '0@fox 1@gnu 3@hen', [0]],
		[
			'have each address that cluster.json knows',
			replaced,
			'0@fox 1@gnu 2@cat',
			{},
			'0@fox 1@gnu 3@dog',
			[0],
		],
		['ignore the addresses of a renumbered cluster.json', replaced, '0@ant 1@dog 2@bee', {}, replaced, [0]],
		['are those of the log in a backup', replaced, local, {isBackup: true, id: 1}, replaced, [0]],
		['are those of cluster.json on request', replaced, first, {asConfigured: true}, first, [0]],
		['are those of cluster.json on a single machine', replaced, local, {}, local, [0, 1, 2]],
		[
			'stay those of a local log',
			'0@localhost 1@localhost 3@localhost',
			local,
			{},
			'0@localhost 1@localhost 3@localhost',
			[0, 1, 3],
		],
	])('%s', async (_, logged, configured, more, expected, founders) => {
		const change = opening('root', {type: 'changeReplicas', after: 0, places: placesOf(logged)});
		const voters = [0, 1, 3].map(id => ({id, storageId: `${id}`.repeat(32)}));
		const values = [
			{at: 0, requests: [change]},
			{at: 0, requests: [], next: {epoch: 0, voters}},
		];
		const decide = (slot: number) => values[slot - 1]!;
		await createSampleReplica(source, 0, 2, [], false, {decide});
		const restored = await restoreBackup({
			...options,
			source,
			dataDirectory: target,
			cluster: configOf(configured),
			...more,
		});
		expect(restored).toMatchObject({replicas: placesOf(expected), founders});
		const isLogged = expected.includes('3@');
		expect(readKnownReplicas(knownReplicasPath(target))?.places).toEqual(
			isLogged ? placesOf(expected) : undefined,
		);
	});

	test.each([
		[local, 5],
		[first, 3],
	])('follow --replicas only if the first address matches (%s)', async (configured, count) => {
		await createSampleReplica(source, 0, 1);
		const places = placesOf(`${local} 3@localhost 4@localhost`);
		writeKnownReplicas(knownReplicasPath(source), {slot: 0, places, nextId: 5});
		const restored = await restoreBackup({
			...options,
			source,
			dataDirectory: target,
			cluster: configOf(configured),
		});
		expect(restored.replicas).toHaveLength(count);
	});

	test('must include the one that --id names', async () => {
		await createSampleReplica(source, 0, 1);
		await expect(
			restoreBackup({...options, source, dataDirectory: target, cluster: configOf(first), id: 7}),
		).rejects.toThrow('has no replica 7');
	});
});

const messages = (first: number, ...texts: readonly string[]): ChatValue => ({
	at: 5000,
	requests: texts.map((text, index) => ({
		type: 'message',
		client: 'ada',
		session: 1,
		sequence: first + index,
		nick: 'zoë',
		text,
	})),
});
const accepted = (view: number, slot: number, value: ChatValue): ChatJournalEntry => ({
	...{type: 'accepted', view, slot, value},
});

/** Creates a replica with 14 messages in 10 slots, and appends these votes to its journal. */
async function createVoter(id: number, ...votes: readonly ChatJournalEntry[]) {
	const replica = await createSampleReplica(source, id, 10);
	await appendVotes(replica.journal, votes);
	return replica;
}

async function appendVotes(directory: string, votes: readonly ChatJournalEntry[]) {
	const {journal} = await Journal.open({
		host: systemHost,
		values: chatValues,
		directory,
		segmentBytes: 4096,
		onError: () => {},
	});
	for (let from = 0; from < votes.length; from += 1000)
		await new Promise<void>(done => journal.append(votes.slice(from, from + 1000), done));
	await journal.close();
}

test('a full journal fits into a small heap', async () => {
	const slots = Array.from({length: 60_000}, (_, index) => 11 + index);
	const text = 'a message '.repeat(8);
	const votes = slots.flatMap((slot): ChatJournalEntry[] => [
		accepted(1, slot, messages(slot + 4, text)),
		{type: 'decided', slot},
	]);
	await appendVotes((await createVoter(0)).journal, votes);
	const program = fileURLToPath(new URL('./restore-process.ts', import.meta.url));
	const {stdout} = await promisify(execFile)(process.execPath, [
		...['--max-old-space-size=40', '--max-semi-space-size=1', '--disable-warning=ExperimentalWarning'],
		...[program, source, target],
	]);
	expect(stdout).toBe(`${14 + slots.length} ok`);
});

const laterTexts = (data: string) =>
	Array.from(logOf(data, 0).matchAll(/"text":"(.*?)"/g), ([, text]) => text).slice(14);

test('includes values that a majority accepted, even if no replica knows they were decided', async () => {
	const [eleven, twelve] = [messages(15, 'eleven'), messages(16, 'twelve')];
	// Only replica 0 accepted its own proposals in view 3.
	await createVoter(0, accepted(3, 11, messages(15, 'lost')), accepted(3, 12, messages(16, 'lost, too')));
	for (const id of [1, 2]) await createVoter(id, accepted(4, 11, eleven), accepted(4, 12, twelve));
	for (const [ids, absentReplicas] of [
		[[0, 1, 2], []],
		[[0, 2], []],
		[[1], [0, 2]],
	] as const) {
		const some = join(parent, `some-${ids.join('-')}`);
		for (const id of ids)
			cpSync(join(source, `replica-${id}`), join(some, `replica-${id}`), {recursive: true});
		expect(await restoreFrom(some, `${some}-new`)).toMatchObject({...whole, messages: 16, absentReplicas});
		expect(laterTexts(`${some}-new`)).toEqual(['eleven', 'twelve']);
	}
});

test("prefers an acknowledged message to a deposed leader's, whose journal is read last", async () => {
	for (const id of [0, 1]) await createVoter(id, accepted(4, 11, messages(15, 'acknowledged')));
	await createVoter(2, accepted(3, 11, messages(15, 'deposed')));
	await restoreFrom(source);
	expect(laterTexts(target)).toEqual(['acknowledged']);
});

test('copies a log that is ahead of its journal, and completes a partially written slot', async () => {
	const twelve = messages(16, 'twelve', 'and more');
	const {chat, chatLog} = await createVoter(
		0,
		accepted(3, 11, messages(15, 'lost')),
		accepted(4, 12, twelve),
	);
	const {logText} = chat.apply(11, messages(15, 'eleven'));
	const [firstLine] = chat.apply(12, twelve).logText.split('\n');
	appendFileSync(chatLog, `${logText}${firstLine}\n`);
	expect(await restoreFrom(source)).toMatchObject({...whole, messages: 17, absentReplicas: [1, 2]});
	expect(laterTexts(target)).toEqual(['eleven', 'twelve', 'and more']);
});

test('does not call a vote decided because the slot after it is', async () => {
	const twelve = messages(16, 'twelve');
	await createVoter(0, accepted(3, 11, messages(15, 'may have lost')), {
		type: 'decided',
		slot: 12,
		value: twelve,
	});
	expect(await restoreFrom(source)).toMatchObject({messages: 16, decidedSlot: 10});
});

describe('the last slot of a log', () => {
	const chosen = messages(15, 'eleven', 'and more');
	const decide = (slot: number) => (slot === 11 ? chosen : sampleValue(slot));
	const createCompacted = (id: number) => createSampleReplica(source, id, 11, [11], false, {decide});

	/**
	 * Creates a replica with a vote for slot 11, whose log has the first `lineCount` lines of the chosen value.
	 */
	async function createLearner(id: number, vote: ChatValue, lineCount: number) {
		const replica = await createVoter(id, accepted(3, 11, vote));
		const lines = replica.chat.apply(11, chosen).logText.split(/(?<=\n)/);
		appendFileSync(replica.chatLog, lines.slice(0, lineCount).join(''));
		return replica;
	}

	test.each([[[2]], [[1, 2]], [[2, 1]]])(
		'is not replaced by a vote, with %j lines in the logs',
		async counts => {
			for (const [id, count] of counts.entries()) await createLearner(id, messages(15, 'lost'), count);
			// Only damage can make a log contradict the votes of a majority.
			expect(await restoreFrom(source)).toMatchObject({decidedSlot: 10, isDamaged: counts.length > 1});
			expect(laterTexts(target)).toEqual(['eleven', 'and more']);
		},
	);

	test.each([[['lost']], [['eleven', 'and more', 'lost']]])(
		'is final at a checkpoint, despite a vote for %j',
		async texts => {
			await createLearner(0, messages(15, ...texts), 0);
			await createCompacted(1);
			expect(await restoreFrom(source)).toMatchObject({...whole, hasMajority: true, decidedSlot: 11});
			expect(laterTexts(target)).toEqual(['eleven', 'and more']);
		},
	);

	test.each([[['eleven']], [['eleven', 'lost']]])(
		'stays unconfirmed if it is torn, and a vote for %j begins like it',
		async texts => {
			const {chat} = await createLearner(0, messages(15, ...texts), 1);
			const restored = await restoreFrom(source);
			expect(restored).toMatchObject({hasMajority: false, decidedSlot: 10});
			expect(restored.hashAt(11)).not.toBe(chat.hash);
		},
	);

	test('is completed by a vote even if one of its texts is erased', async () => {
		const {chat, chatLog, redactions} = await createLearner(0, chosen, 1);
		const texts = [findText(readFileSync(chatLog), 0, 15)!];
		await appendRedactions(
			redactions,
			[{slot: 11, texts, hash: chat.hash, redactedHash: chat.hash}],
			systemDisk,
		);
		expect((await restoreFrom(source)).hashAt(11)).toBe(chat.hash);
	});

	test('is damaged if it contradicts a checkpoint, unless a vote matches that', async () => {
		const {chatLog} = await createCompacted(0);
		writeFileSync(chatLog, logOf(source, 0).replace('eleven', 'elevem'));
		expect(await restoreFrom(source, `${target}-alone`)).toMatchObject({isDamaged: true, messages: 16});
		await createLearner(1, chosen, 0);
		expect(await restoreFrom(source)).toMatchObject({...whole, decidedSlot: 11});
		expect(laterTexts(target)).toEqual(['eleven', 'and more']);
	});

	test.each([
		['eleven', 'elevem', 2],
		['15,"slot":11', '15,"slot":31', 0],
		['16,"slot":11', '16,"slot":31', 0],
	])('is repaired if %s has become %s', async (right, wrong, intactLines) => {
		const {chatLog} = await createLearner(0, chosen, 2);
		const text = logOf(source, 0);
		writeFileSync(chatLog, text.replace(right, wrong));
		await createLearner(1, chosen, intactLines);
		expect(await restoreFrom(source)).toMatchObject(whole);
		expect(copyOf(target)).toBe(text);
	});

	test('is reported as lost even if it held no message', async () => {
		const {chatLog} = await createSampleReplica(source, 0, 12, [12]);
		writeFileSync(chatLog, copyOf(source));
		expect((await restoreFrom(source)).gaps).toEqual([expect.stringContaining('after slot 11 are lost')]);
	});
});

describe('with a vote that leaves r0 as the only voter, a restore', () => {
	const change = {at: 0, requests: [], next: {epoch: 1, voters: [{id: 0, storageId: '0'.repeat(32)}]}};

	test('omits the votes of an epoch that has ended', async () => {
		const valid = accepted(firstViewOf(1), 12, messages(15, 'valid'));
		await createVoter(0, accepted(1, 11, change), accepted(1, 13, messages(16, 'void')), valid);
		await restoreFrom(source);
		expect(laterTexts(target)).toEqual(['valid']);
	});

	test('needs a majority of the old voters too, until that change is decided', async () => {
		const {journal} = await createVoter(0, accepted(1, 11, change));
		expect(await restoreFrom(source)).toMatchObject({hasMajority: false, absentReplicas: [1, 2]});
		await appendVotes(journal, [{type: 'decided', slot: 11}]);
		expect(await restoreFrom(source, `${target}-decided`)).toMatchObject({hasMajority: true});
	});
});

test('continues with votes after a last slot that only the log has', async () => {
	const {chat, chatLog} = await createVoter(0, accepted(4, 12, messages(16, 'twelve')));
	appendFileSync(chatLog, chat.apply(11, messages(15, 'eleven')).logText);
	await restoreFrom(source);
	expect(laterTexts(target)).toEqual(['eleven', 'twelve']);
});

test("prefers a journal's decision to the lines of the only log, and ends the copy there", async () => {
	const {chat, chatLog} = await createVoter(0, {type: 'decided', slot: 11, value: messages(15, 'right')});
	for (const [index, text] of ['wrong', 'stray', 'stray'].entries())
		appendFileSync(chatLog, chat.apply(11 + index, messages(15 + index, text)).logText);
	await restoreFrom(source);
	expect(await verifyStorage(target)).toMatchObject({ok: true});
	expect(laterTexts(target)).toEqual(['right']);
});

test('erases a redacted text that a journal still has', async () => {
	const redaction = {at: 0, requests: [opening('root', {type: 'redact', position: 16})]};
	await createVoter(0, accepted(1, 11, messages(15, 'kept', 'hunter2')), accepted(1, 12, redaction));
	await restoreFrom(source);
	expect(logOf(target, 0).match(/kept|hunter2/g)).toEqual(['kept']);
	expect((await verifyStorage(target)).ok).toBe(true);
});

test('copies a text that a replica has erased, even if its deletion is beyond the end of the copy', async () => {
	const {chat, chatLog, redactions} = await createVoter(0);
	const start = chat.end;
	const lines = Buffer.from(chat.apply(11, messages(15, 'hunter2')).logText);
	const texts = [findText(lines, start.bytes, 15)!];
	const erased = withoutTexts(lines, start.bytes, {texts});
	const record = {slot: 11, texts, hash: chat.end.hash, redactedHash: nextHash(start.hash, erased)};
	await appendRedactions(redactions, [record], systemDisk);
	appendFileSync(chatLog, erased);
	// Only the first replica has any redactions.
	await createVoter(1);
	await restoreFrom(source);
	expect(laterTexts(target)).toEqual([' '.repeat(7)]);
	expect(await verifyStorage(target)).toMatchObject({ok: true});
});

test('notices a log and a snapshot that agree with each other, but not with the journal', async () => {
	const decide = (slot: number) =>
		JSON.parse(
			JSON.stringify(sampleValue(slot)).replaceAll('message', 'massage').replaceAll('"massage"', '"message"'),
		);
	const foreign = await createSampleReplica(join(parent, 'foreign'), 0, 20, [20], false, {decide});
	const own = await createSampleReplica(source, 0, 20, [10]);
	for (const name of ['chatLog', 'snapshot'] as const) cpSync(foreign[name], own[name]);
	expect(await restoreFrom(source)).toMatchObject({isDamaged: true});
});

test('ignores a replica that has diverged, and reports damage if there is no other', async () => {
	for (const id of [0, 1, 2]) {
		const value = messages(15, id === 0 ? 'wrong' : 'right');
		const {chat, chatLog} = await createVoter(id, {type: 'decided', slot: 11, value});
		appendFileSync(chatLog, chat.apply(11, value).logText);
	}

	const diverged = join(source, 'replica-0');
	writeFileSync(verdictPath(diverged, 'diverged'), '');
	expect(await restoreFrom(source)).toMatchObject(whole);
	expect(laterTexts(target)).toEqual(['right']);
	expect(logged).toEqual([`${diverged} has diverged from the other replicas, and is ignored`]);
	rmSync(join(source, 'replica-2'), {recursive: true});
	expect(await restoreFrom(source, `${target}-minority`)).toMatchObject({absentReplicas: [0, 2]});
	const gaps = [expect.stringContaining('its messages may be wrong')];
	expect(await restoreFrom(diverged, `${target}-alone`)).toMatchObject({isDamaged: true, gaps});
});

test("does not count new storage under a voter's id toward the majority", async () => {
	const voters = [0, 1, 2].map(id => ({id, storageId: (id === 1 ? 'a' : `${id}`).repeat(32)}));
	const decide = () => ({at: 0, requests: [], next: {epoch: 0, voters}});
	for (const id of [0, 1]) await createSampleReplica(source, id, 1, [], false, {decide});
	expect(await restoreFrom(source)).toMatchObject({absentReplicas: [1, 2]});
});

test('treats stale storage as absent, and rejects a source with several clusters', async () => {
	const {storageId} = await createSampleReplica(source, 0, 5);
	const {journalLengths: path} = await createSampleReplica(source, 1, 7);
	const lengths = await openJournalLengths(path);
	lengths.update({storageId, durableRecords: 100});
	await lengths.save();
	expect(await restoreFrom(source)).toMatchObject({...whole, messages: 10, absentReplicas: [0, 2]});
	lengths.updateOwn({number: 100, checksum: 0}, true);
	await lengths.save();
	const gaps = ['journals are damaged, so the last messages may be missing or different'];
	expect(await restoreFrom(source, join(parent, 'cut'))).toMatchObject({gaps, absentReplicas: [0, 2]});
	const other = join(parent, 'other');
	await createSampleReplica(other, 2, 5);
	renameSync(join(other, 'replica-2'), join(source, 'replica-2'));
	await expect(restoreFrom(source, join(parent, 'both'))).rejects.toThrow('replicas of several clusters');
});

test('recovers the messages of a damaged chat.jsonl from another log or from the journal', async () => {
	await createSampleReplica(source, 0, 30, [10, 20]);
	await createSampleReplica(source, 1, 25, [10, 20]);
	const path = (id: number) => join(source, `replica-${id}/chat.jsonl`);
	const text = logOf(source, 0);
	const damage = (id: number, position: number) => {
		const log = readFileSync(path(id));
		const at = log.indexOf(`{"position":${position},`);
		writeFileSync(path(id), log.fill(0, at, at + 90));
	};
	const expectWhole = async (name: string, absentReplicas: readonly number[] = []) => {
		expect(await restoreFrom(source, join(parent, name))).toMatchObject({
			...whole,
			messages: 44,
			absentReplicas,
		});
		expect(copyOf(join(parent, name))).toBe(text);
	};
	// A single changed letter is detected only by the hash chain.
	writeFileSync(path(0), text.replace('message 3 ', 'massage 3 '));
	await expectWhole('letter');
	writeFileSync(path(0), text);
	damage(0, 4);
	damage(1, 20);
	await expectWhole('both');
	expect(logged).toEqual([0, 0, 1].map(id => expect.stringContaining(`${path(id)} is damaged`)));
	rmSync(path(1));
	writeFileSync(path(0), text);
	damage(0, 40);
	await expectWhole('end');
	rmSync(join(source, 'replica-1'), {recursive: true});
	await expectWhole('alone', [1, 2]);
});

test('reports unrecoverable messages, and lets the caller abort', async () => {
	await createSampleReplica(source, 0, 30, [10, 20]);
	const path = join(source, 'replica-0/chat.jsonl');
	const text = logOf(source, 0);
	writeFileSync(path, text.replace(/.*"message 6 .*\n/, ''));
	const refuse = ({gaps}: {gaps: readonly string[]}) => {
		throw new Error(gaps.join());
	};
	await expect(restoreFrom(source, target, refuse)).rejects.toThrow(
		'at least 23 messages after message 5 are lost',
	);
	expect(readdirSync(parent)).toEqual(['old']);
	const damaged = {isDamaged: true, absentReplicas: [1, 2]};
	const gaps = [expect.stringContaining(`${path} is damaged at byte`)];
	expect(await restoreFrom(source)).toMatchObject({
		...damaged,
		messages: 5,
		gaps: [...gaps, 'at least 23 messages after message 5 are lost'],
	});
	// The hash cannot locate the changed letter, so all messages are kept.
	writeFileSync(path, text.replace('message 3 ', 'massage 3 '));
	gaps[0] = expect.stringContaining('hash mismatch');
	expect(await restoreFrom(source, join(parent, 'letter'))).toMatchObject({...damaged, messages: 44, gaps});
	rmSync(join(source, 'replica-0/snapshot'));
	expect(await restoreFrom(source, join(parent, 'replayed'))).toMatchObject({...damaged, messages: 44, gaps});
});

test('repairs the start of a chat.jsonl that was named alone, from the journal beside it', async () => {
	const {chatLog} = await createSampleReplica(source, 0, 10);
	const text = logOf(source, 0);
	writeFileSync(chatLog, readFileSync(chatLog).fill(0, 0, 512));
	await restoreFrom(chatLog);
	expect(copyOf(target)).toBe(text);
});

test('takes the longest copy if every log is damaged', async () => {
	const lengths = [8, 16];
	for (const [id, length] of lengths.entries()) {
		const {chatLog} = await createSampleReplica(source, id, 20, [20]);
		const text = logOf(source, id).split(`{"position":${length + 1},`)[0]!;
		writeFileSync(chatLog, id === 0 ? text.replace('message 3 ', 'message 333 ') : text);
	}

	expect(await restoreFrom(source)).toMatchObject({isDamaged: true, messages: 16});
});

test('copies a chat.jsonl that takes several reads, and reports damage in one without a journal', async () => {
	const {chat, chatLog} = await createSampleReplica(source, 0, 1);
	for (let slot = 2; slot < 800; slot++)
		appendFileSync(chatLog, chat.apply(slot, messages(slot - 1, `${slot} ${textOfBytes(4000)}`)).logText);
	rmSync(join(source, 'replica-0/journal'), {recursive: true});
	await restoreFrom(chatLog);
	expect(logOf(target, 0).startsWith(logOf(source, 0))).toBe(true);
	writeFileSync(chatLog, readFileSync(chatLog).fill(0, 20_000, 30_000));
	expect(await restoreFrom(chatLog, `${target}-damaged`)).toMatchObject({isDamaged: true});
});

// Counted in characters, two slots of 150 messages or one of 300 would fit into a block of 1 MiB.
test.each([150, 300])(
	'restores megabytes of text that only the journals hold, %i messages to a slot',
	async size => {
		const texts = Array.from({length: 600}, (_, index) => `${index} ${textOfBytes(4000)}`);
		const votes = Array.from({length: texts.length / size}, (_, index) =>
			accepted(0, 11 + index, messages(15 + index * size, ...texts.slice(index * size, (index + 1) * size))),
		);
		for (const id of [0, 1]) await createVoter(id, ...votes);
		expect(await restoreFrom(source)).toMatchObject({...whole, messages: 14 + texts.length});
		const restored = decodeLogLines(copyOf(target))!.filter(line => 'text' in line);
		expect(texts.findIndex((text, index) => restored[14 + index]!.text !== text)).toBe(-1);
	},
);

test('restores from a chat.jsonl alone, ignoring a torn last line', async () => {
	const {chat} = await createSampleReplica(source, 0, 5, [], false, {decide});
	const text = logOf(source, 0);
	const path = join(parent, 'chat.jsonl');
	writeFileSync(path, `${text}{"position":`);
	expect(await restoreFrom(path)).toMatchObject({...whole, messages: 3});
	expect(copyOf(target)).toBe(text);
	const {members, rooms} = (await start(2)).state();
	expect({members, rooms}).toEqual({members: chat.members.state(), rooms: chat.rooms.state()});

	writeFileSync(path, text.replace(/"slot":4,.*/, '"slot":4,"ofALaterRelease":1}'));
	const gaps = ['slot 4 has a line that this version cannot read'];
	expect(await restoreFrom(path, join(parent, 'later'))).toMatchObject({messages: 2, isDamaged: true, gaps});

	// Only a newer release writes such a log, or such storage.
	const tooNew = {exitCode: 2, message: expect.stringMatching(/too new|another version/)};
	writeFileSync(path, text.replace(/"slot":4,.*/, '"slot":4,"logVersion":99}'));
	await expect(restoreFrom(path, join(parent, 'newer'))).rejects.toMatchObject(tooNew);
	writeFileSync(join(source, 'replica-0/meta'), '{"format":99}');
	writeFileSync(join(source, 'replica-0/chat.jsonl'), `{"position":0,"slot":1,"logVersion":19}\n${text}`);
	await expect(restoreFrom(source, join(parent, 'newer'))).rejects.toMatchObject(tooNew);
	expect(existsSync(join(parent, 'newer'))).toBe(false);
});

test('cleans up after an interrupted restore, and refuses a directory that is in use', async () => {
	await createSampleReplica(source, 0, 5);
	const unfinished = join(target, '.unfinished');
	for (const path of [join(unfinished, 'replica-0'), join(target, 'replica-2')])
		mkdirSync(path, {recursive: true, mode: 0o700});
	writeFileSync(join(unfinished, 'secret'), 'half');
	await restoreFrom(source);
	expect(readdirSync(parent).sort()).toEqual(['new', 'old']);
	expect((await verifyStorage(target)).ok).toBe(true);
	await expect(restoreFrom(source)).rejects.toThrow('add --replace');
	await expect(restoreFrom(source, source)).rejects.toThrow('add --replace');
	await expect(restoreFrom(join(parent, 'nowhere'), join(parent, 'other'))).rejects.toThrow('no such file');
	expect(readdirSync(parent).sort()).toEqual(['new', 'old']);
});

testOnMountedDisk("restores into an empty volume, unless it is another user's", async () => {
	await createSampleReplica(source, 0, 5);
	const volume = await MountedDisk.mount(target, 10_000);
	try {
		mkdirSync(join(target, 'lost+found'));
		chownSync(target, 1234, 1234);
		const {mode} = statSync(target);
		await expect(restoreFrom(source)).rejects.toThrow('belongs to user 1234');
		expect([readdirSync(target), statSync(target).mode]).toEqual([['lost+found'], mode]);
		chownSync(target, 0, 0);
		await restoreFrom(source);
		expect(readdirSync(target)).toEqual(expect.arrayContaining(['lost+found', 'replica-0', 'secret']));
	} finally {
		await volume.unmount();
	}
});

describe('a foreign backup', () => {
	beforeEach(async () => {
		await createSampleReplica(source, 0, 5);
		writeFileSync(join(source, 'cluster.json'), '{}');
	});

	const replaceWithLink = (name: string) => {
		renameSync(join(source, name), join(parent, 'elsewhere'));
		symlinkSync(join(parent, 'elsewhere'), join(source, name));
	};

	test.each(['replica-0', 'replica-0/journal'])(
		'with a link as %s is restored only through a backup',
		async name => {
			replaceWithLink(name);
			await expect(restoreFrom(source)).rejects.toThrow(/is a symbolic link.* backup NAME/);
			expect(existsSync(target)).toBe(false);
			const copy = join(parent, 'copy');
			const {messages} = await restoreBackup({...options, source, dataDirectory: copy, isBackup: true});
			expect(await restoreFrom(copy)).toMatchObject({...whole, messages});
		},
	);

	test.each(['secret', 'cluster.json'])('with a link as %s is refused', async name => {
		replaceWithLink(name);
		const plan = planConfig(source, join(parent, 'cluster.json'), {
			chosenBy: 'builtIn',
			data: join(parent, 'data'),
		});
		await expect(plan).rejects.toThrow(`${name} is a symbolic link`);
	});

	test('with content in a lock is refused before SQLite reads the journal beside it', async () => {
		for (const name of ['lock', 'lock-journal'])
			writeFileSync(join(source, 'replica-0', name), 'x'.repeat(4096));
		await expect(verifyStorage(source)).rejects.toThrow('lock is not empty');
		expect(existsSync(join(source, 'replica-0/lock-journal'))).toBe(true);
	});

	test("with a link as its staging directory moves no other chat's files when it is started", async () => {
		mkdirSync(target, {mode: 0o700});
		symlinkSync(source, join(target, 'founding'));
		await expect(found(target, [0])).rejects.toThrow('founding is a symbolic link');
		expect(readdirSync(target)).toEqual(['founding']);
	});
});

test('describes the first slot of a trimmed log by the messages that it still has', async () => {
	const {chat} = await createSampleReplica(source, 0, 20);
	await restoreBackup({...options, source, dataDirectory: target, last: 3});
	const {slot} = JSON.parse(logOf(target, 0).split('\n')[0]!);
	await startStorage(target, 0, async ({chatLog}) => {
		expect(await chatLog.readSlot(slot)).toMatchObject({after: chat.position - 3});
	});
});

test('remembers whom people knew by a name in dropped messages, also when trimmed again', async () => {
	const [ann, bob] = ['a'.repeat(32), 'b'.repeat(32)];
	const decide = (slot: number): ChatValue => {
		const value = sampleValue(slot);
		const target = {room: '@Bob', readers: [ann, bob]};
		return slot === 2 ? {...value, requests: value.requests.map(each => ({...each, target}))} : value;
	};
	await createSampleReplica(source, 0, 10, [], false, {decide});
	const again = join(parent, 'again');
	await restoreBackup({...options, source, dataDirectory: target, last: 3});
	await restoreBackup({...options, source: target, dataDirectory: again, since: 5000, mayDropAll: true});
	for (const data of [target, again]) {
		await expectSnapshot(data);
		const {members} = await start(0, data);
		expect(members.nameHistory.droppedContactsOf('bob')).toEqual([['', 'bob', bob, -1]]);
	}
});

test('restores through a symlink to an empty directory', async () => {
	await createSampleReplica(source, 0, 5);
	mkdirSync(join(parent, 'private'), {mode: 0o700});
	symlinkSync('private', target);
	await restoreFrom(source);
	expect(await verifyStorage(join(parent, 'private'))).toMatchObject({ok: true, replicas: [{}, {}, {}]});
});

test('a replica that loses its restored storage has no vote', async () => {
	await createSampleReplica(source, 0, 5);
	await restoreFrom(source);
	writeFileSync(join(target, 'replica-0/chat.jsonl'), '');
	await expect(start(0)).rejects.toThrow('chat.jsonl is damaged after byte 0');
	// Simulate another machine that has only the secret.
	const {entries} = await recoverJournal(systemDisk, chatValues, join(target, 'replica-1/journal'));
	const voters = entries.flatMap(entry => ('value' in entry ? (entry.value?.next?.voters ?? []) : []));
	rmSync(join(target, 'replica-1'), {recursive: true});
	const {storageId, unlock} = await openReplicaDirectory({dataDirectory: target, id: 1});
	await unlock();
	expect(voters.map(({id}) => id)).toEqual([0, 1, 2]);
	expect(voters.map(voter => voter.storageId)).not.toContain(storageId);
});
