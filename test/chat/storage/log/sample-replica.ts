import {cpSync, existsSync, rmSync} from 'node:fs';
import {
	newSecret,
	readSecret,
	writeSecretFile,
} from '../../../../source/chat/model/configuration/cluster-secret.ts';
import {clusterIdOf} from '../../../../source/chat/model/protocol/authentication.ts';
import {chatValues} from '../../../../source/chat/model/protocol/value-codec.ts';
import type {ChatJournalEntry, ChatValue} from '../../../../source/chat/model/state/types.ts';
import {findChatLog, replicaPath, replicaPaths} from '../../../../source/chat/storage/directory/paths.ts';
import {writeProcessFile} from '../../../../source/chat/storage/directory/process-file.ts';
import {openReplicaDirectory} from '../../../../source/chat/storage/directory/replica-directory.ts';
import {recoverChat} from '../../../../source/chat/storage/log/recover-chat.ts';
import {writeStateCache} from '../../../../source/chat/storage/log/state-cache.ts';
import type {Logger} from '../../../../source/common/logger.ts';
import {ensureDataDirectory} from '../../../../source/replication/disk/private-files.ts';
import {type Host, systemDisk, systemHost} from '../../../../source/replication/index.ts';
import {createStorage} from '../../../../source/replication/journal/create-storage.ts';
import {JournalLengths} from '../../../../source/replication/journal/journal-lengths.ts';
import {openJournal} from '../../../../source/replication/journal/open-journal.ts';

export const replicas = [0, 1, 2].map(id => ({id, host: '127.0.0.1', port: 7100 + id, bind: '127.0.0.1'}));

const storageIdOf = (id: number) => String(id).repeat(32);
const voters = replicas.map(({id}) => ({id, storageId: storageIdOf(id)}));

/**
 * Returns the sample value of a slot. Slot 1 opens a session, slot 4 sets the voters, every later multiple of
 * four is a no-op, and all other slots hold two messages.
 */
export function sampleValue(slot: number): ChatValue {
	if (slot === 1) {
		const opening = {type: 'openSession', client: 'ada', nonce: '', nick: 'zoë'} as const;
		return {at: 1000, requests: [opening]};
	}
	if (slot === 4) return {at: 0, requests: [], next: {epoch: 0, voters}};
	if (slot % 4 === 0) return {at: 0, requests: []};
	const earlierSlots = Array.from({length: slot - 2}, (_, index) => index + 2).filter(
		other => other % 4 !== 0,
	).length;
	const requests = [1, 2].map(number => {
		const sequence = earlierSlots * 2 + number;
		return {
			type: 'message' as const,
			client: 'ada',
			session: 1,
			sequence,
			nick: 'zoë',
			text: `message ${sequence} “ä🦜”\u200b`,
		};
	});
	return {at: 1000 + slot, requests};
}

/** Creates a secret without founding the cluster, so that each replica starts with an empty log. */
export async function ensureSecret(dataDirectory: string): Promise<void> {
	await ensureDataDirectory(dataDirectory);
	if (!(await readSecret({data: dataDirectory})))
		await writeSecretFile({data: dataDirectory}, {secret: newSecret(systemHost)});
}

/** A host with the real disk and timers that never fire, so that the journal does no background writes. */
export const hostWithoutTimers: Host = {
	...systemHost,
	clock: {...systemHost.clock, schedule: () => () => {}},
};

type StorageOptions = {readonly host?: Host; readonly sessions?: number; readonly log?: Logger};

/** Recovers the journal and the chat in the same order as `startChatReplica`, without running the replica. */
export async function openStorage(directory: string, options: StorageOptions = {}) {
	const {host = systemHost, sessions = 100, log = () => {}} = options;
	const onError = (error: Error) => {
		throw error;
	};
	const opened = await openJournal({host, directory, values: chatValues, segmentBytes: 4096, onError, log});
	const {journal, lengths: journalLengths, start, entries} = opened;
	try {
		const paths = {...replicaPaths(directory), chatLog: await findChatLog(directory, host.disk)};
		const {
			state: chat,
			chatLog,
			founding,
		} = await recoverChat({disk: host.disk, paths, start, sessions, onError, log});
		return {journal, journalLengths, entries, chat, chatLog, founding};
	} catch (error) {
		await journal.close();
		throw error;
	}
}

type RecoveredStorage = Awaited<ReturnType<typeof openStorage>>;

/**
 * Writes the directory of a replica that has applied `slots` slots and compacted after each of
 * `compactedSlots`.
 */
export async function createSampleReplica(
	dataDirectory: string,
	id: number,
	slots: number,
	compactedSlots: readonly number[] = [],
	isKilled = false,
	{sessions = 100, decide = sampleValue} = {},
) {
	await ensureSecret(dataDirectory);
	const identity = {cluster: clusterIdOf((await readSecret({data: dataDirectory}))!), id};
	const path = replicaPath(dataDirectory, id);
	if (!existsSync(path))
		await createStorage(systemDisk, chatValues, path, {...identity, storageId: storageIdOf(id)});
	const directory = await openReplicaDirectory({dataDirectory, id, onLocked: writeProcessFile});
	const {chat, journal, journalLengths, chatLog} = await openStorage(path, {
		host: isKilled ? hostWithoutTimers : systemHost,
		sessions,
	});
	for (let slot = 1; slot <= slots; slot++) {
		const entries: ChatJournalEntry[] = [
			{type: 'accepted', view: 0, slot, value: decide(slot)},
			{type: 'decided', slot},
		];
		await new Promise<void>(done => journal.append(entries, done));
		chatLog.append(chat.apply(slot, decide(slot)).logText, chat.end, () => {});
		if (compactedSlots.includes(slot)) {
			await chatLog.sync();
			await journal.rotate({start: chat.end, entries: [{type: 'view', view: 0}]});
			await writeStateCache(directory.snapshot, {state: chat.state(), marks: chatLog.marks}, systemDisk);
		}
	}
	await chatLog.close();
	// A killed replica leaves its journal open.
	if (isKilled) await journal.readyToRotate().then(() => journalLengths.save());
	else await journal.close();
	await directory.unlock();
	return {chat, ...directory};
}

/**
 * Recovers a replica's storage as startup does, passes it to `use`, and closes it. Throws a UserError if
 * recovery is refused.
 */
export async function startStorage(
	dataDirectory: string,
	id: number,
	use: (storage: RecoveredStorage) => Promise<void> = async () => {},
) {
	const paths = await openReplicaDirectory({dataDirectory, id, onLocked: writeProcessFile});
	const logged: string[] = [];
	let storage: RecoveredStorage | undefined;
	try {
		storage = await openStorage(paths.path, {log: line => logged.push(line)});
		await use(storage);
		return {...storage, paths, logged};
	} finally {
		await storage?.chatLog.close();
		await storage?.journal.close();
		await paths.unlock();
	}
}

export const openJournalLengths = (path: string) =>
	JournalLengths.open({host: systemHost, path, onError() {}, log() {}});

export function replaceDirectory(from: string, to: string): void {
	rmSync(to, {recursive: true, force: true});
	cpSync(from, to, {recursive: true});
}
