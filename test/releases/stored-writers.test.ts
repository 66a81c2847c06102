/**
 * Checks that this build still writes what the releases wrote, unless it has raised the version of that
 * format. Opening old files does not show that: a writer could add something that a release with the same
 * version cannot read.
 */
import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {JournalValues} from '../../source/chat/admin/backup/journal-values.ts';
import {defaults} from '../../source/chat/model/configuration/cluster.ts';
import {readSecret} from '../../source/chat/model/configuration/cluster-secret.ts';
import {newCredentials} from '../../source/chat/model/people/credentials.ts';
import {invitationHashOf, newWord} from '../../source/chat/model/protocol/identity.ts';
import {chatValues} from '../../source/chat/model/protocol/value-codec.ts';
import {decodeLogLines, encodeLogLine} from '../../source/chat/model/state/log-lines.ts';
import {groupsLogVersion, latestLogVersion} from '../../source/chat/model/state/log-version.ts';
import {ReplicatedState} from '../../source/chat/model/state/replicated-state.ts';
import {decodeState} from '../../source/chat/model/state/state-codec.ts';
import {loadReadMarks, saveReadMarks} from '../../source/chat/storage/directory/read-marks-file.ts';
import {appendRedactions, readRedactions} from '../../source/chat/storage/log/redactions.ts';
import {readStateCache, writeStateCache} from '../../source/chat/storage/log/state-cache.ts';
import {nodeCodecs} from '../../source/node/requests.ts';
import {encodeBackup, readBackupFile} from '../../source/node/snapshots/backup-file.ts';
import {NodeState} from '../../source/node/state/node-state.ts';
import {writeReplicaIdentity} from '../../source/replication/disk/replica-identity.ts';
import {readJournal, readReplicaIdentity, systemDisk} from '../../source/replication/index.ts';
import {encodeEntry} from '../../source/replication/journal/entry-codec.ts';
import type {ValueCodec} from '../../source/replication/wire/value-codec.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {pollUntil} from '../support/wait.ts';
import {parseValues, pathsMissingFrom} from './key-paths.ts';
import {createApplication} from './stored-application.ts';
import {StoredChat} from './stored-chat.ts';
import {
	chatLogOf,
	copySet,
	logVersionIn,
	newestSet,
	setsFrom,
	setsWith,
	storedDirectory,
	storedSets,
} from './stored-files.ts';

/** The log version that may still change, because no set has it yet. Undefined if there is none. */
const unreleasedLogVersion: number | undefined = undefined;

const textOf = (path: string) => readFileSync(path, 'utf8');
const logVersionOf = (set: string) => logVersionIn(join(storedDirectory, set));
/** The folders of all stored chats, each as its set and its path in that. */
const storedChats = [
	...storedSets().map(set => [set, '.'] as const),
	...setsFrom(groupsLogVersion).map(set => [set, 'personal'] as const),
	...setsWith('trimmed').map(set => [set, 'trimmed'] as const),
];
/** What the journal of each chat holds beyond its checkpoint. */
const journalTexts = {
	'.': /addDevice.*goodbye from carol/s,
	personal: /who books.*cyd is now cynthia/s,
	trimmed: /hello from cyd.*not announced yet/s,
};

/** Checks that a file that begins with a JSON object has the stored bytes, or else a higher `format`. */
function expectSameOrNewer(written: string, stored: string): void {
	const formatOf = (text: string): number => JSON.parse(text.split('\n')[0]!).format ?? 1;
	if (formatOf(written) <= formatOf(stored)) expect(written).toBe(stored);
}

async function expectSameEntries<Command>(values: ValueCodec<Command>, journal: string): Promise<void> {
	const [stored, written]: [string[], string[]] = [[], []];
	await readJournal(systemDisk, values, journal, (entry, line) => {
		stored.push(`${line}\n`);
		// The codec would return the text that it has cached for the same object.
		const copy = 'value' in entry && entry.value ? {...entry, value: {...entry.value}} : entry;
		written.push(encodeEntry(values, copy));
	});
	expect(stored.join('')).toContain('"requests"');
	expect(written).toEqual(stored);
}

test('every log version up to the latest has a stored release, except for the unreleased one', () => {
	const versions = [...storedSets().map(logVersionOf), unreleasedLogVersion];
	for (let version = 19; version <= latestLogVersion; version++) expect(versions).toContain(version);
});

describe.each(storedChats)('what the chat of %s in %s has decided', (set, folder) => {
	test('is encoded as the same lines of the chat log', () => {
		const chatLog = chatLogOf(join(storedDirectory, set, folder));
		expect(decodeLogLines(chatLog)!.map(encodeLogLine).join('')).toBe(chatLog);
	});

	test('is encoded as the same entries in the journal', async () => {
		await expectSameEntries(chatValues, join(copySet(set), folder, 'data/replica-0/journal'));
	});

	test('is applied with the same bytes of the chat log as its result', async () => {
		const root = join(copySet(set), folder);
		const values = new JournalValues();
		await readJournal(systemDisk, chatValues, join(root, 'data/replica-0/journal'), values.add);
		const {end, state} = JSON.parse(textOf(join(root, 'data/replica-0/snapshot')));
		const chat = new ReplicatedState(defaults, {...decodeState(state)!, end});
		let text = '';
		for (let slot = end.slot + 1; values.latest(slot); slot++)
			text += chat.apply(slot, values.latest(slot)!).logText;
		expect(text).toMatch(journalTexts[folder]);
		expect(text).toBe(Buffer.from(chatLogOf(root)).toString('utf8', end.bytes));
	});
});

test.each(storedSets())(
	'what the node of %s has decided is encoded as the same entries in the journal',
	set => expectSameEntries(nodeCodecs.values, join(copySet(set), 'node-directory/node/journal')),
);

// A log keeps its version while a voter is down, and a build of that version must still be able to open it.
const joinableSets = setsFrom(latestLogVersion - 1);

test.each(joinableSets)(
	'new requests add no key to the log of %s while its version is in effect',
	async set => {
		const chat = await StoredChat.copy(set);
		const stored = chatLogOf(chat.root);
		const storedPeers = textOf(chat.path('data/replica-0/peers'));
		// The version is not raised while a voter is down.
		await chat.start({ids: [0, 1]});
		const [invitation, link] = [newWord(), newWord()];
		const operator = chat.client({...newCredentials(), secret: await readSecret({data: chat.path('data')})});
		const invite = {type: 'invite', access: 'write', validForMs: 3_600_000, inviter: 'admin'} as const;
		expect(
			await operator.administer({...invite, invitation: invitationHashOf(invitation)}, 'erin'),
		).toBeUndefined();
		const erin = chat.client({...newCredentials(), invitation}).userSession('erin');
		expect(await erin.open()).toBeUndefined();
		expect(await erin.change({type: 'link', invitation: invitationHashOf(link)})).toBeUndefined();
		const pad = chat.client({...newCredentials(), invitation: link});
		expect(await pad.administer({type: 'addDevice', name: 'pad'}, 'erin')).toBeUndefined();
		expect(await erin.rename('erica')).toBeUndefined();
		const results = [
			await erin.submit('public'),
			await erin.submit('private', {room: '@alice'}),
			await erin.submit('topic', {room: '#ops', isTopic: true}),
			await erin.reply(6, 'reply'),
			await erin.react(6, 'tada'),
			await erin.edit(17, 'edit'),
			await erin.delete(17),
			await erin.submit('the last one'),
		];
		expect(results).toMatchObject(results.map(() => ({status: 'ok'})));
		await pollUntil(() => chatLogOf(chat.root).includes('the last one'), 'the last message');
		await chat.stop();

		const written = chatLogOf(chat.root);
		expect(logVersionIn(chat.root)).toBe(logVersionOf(set));
		expect(pathsMissingFrom(parseValues(stored), parseValues(written))).toEqual([]);
		const [before, after] = [storedPeers, textOf(chat.path('data/replica-0/peers'))].map(text =>
			JSON.parse(text),
		);
		if (after.format <= before.format) expect(pathsMissingFrom([before], [after])).toEqual([]);
	},
);

describe('a file of the last release keeps its bytes when it is read and written, unless its format is new', () => {
	async function rewriteSnapshot(from: string, to: string): Promise<void> {
		// A build that has raised the format of this cache need not read the old one.
		const {end, state} = JSON.parse(textOf(from));
		const {marks = []} = (await readStateCache(from, systemDisk)) ?? {};
		const chat = new ReplicatedState(defaults, {...decodeState(state)!, end});
		await writeStateCache(to, {state: chat.state(), marks}, systemDisk);
	}

	const rewriteReadMarks = async (from: string, to: string) =>
		saveReadMarks(to, await loadReadMarks(from, systemDisk), systemDisk);

	const rewriters: Record<string, (from: string, to: string) => Promise<void>> = {
		'data/replica-0/meta': async (from, to) =>
			writeReplicaIdentity(
				join(to, '..'),
				await readReplicaIdentity(join(from, '..'), systemDisk),
				systemDisk,
			),
		'data/replica-0/read-marks': rewriteReadMarks,
		'trimmed/data/replica-0/read-marks': rewriteReadMarks,
		async 'data/replica-0/redactions'(from, to) {
			const records = await readRedactions(from, systemDisk);
			for (const line of parseValues(textOf(from)) as Array<{slots: Array<{slot: number}>}>) {
				const slots = line.slots.map(({slot}) => records.get(slot)!);
				await appendRedactions(to, slots, systemDisk);
			}
		},
		'backup/replica-0/snapshot': rewriteSnapshot,
		'personal/data/replica-0/snapshot': rewriteSnapshot,
		'trimmed/data/replica-0/snapshot': rewriteSnapshot,
	};

	test.each(Object.entries(rewriters))('%s', async (name, rewrite) => {
		const from = join(copySet(newestSet()), name);
		const to = join(temporaryDirectory(), name.split('/').at(-1)!);
		await rewrite(from, to);
		expectSameOrNewer(textOf(to), textOf(from));
	});

	test('node-backup, and the snapshot in it', async () => {
		const path = join(copySet(newestSet()), 'node-backup');
		const snapshot = await readBackupFile(systemDisk, path);
		const state = new NodeState({...createApplication(), version: 2});
		state.restore(snapshot);
		expectSameOrNewer(`${state.encode()}`, `${snapshot}`);
		expect(`${Buffer.concat(encodeBackup(snapshot))}`).toBe(textOf(path));
	});
});
