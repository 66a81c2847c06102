import {createHash, hash as hashOf} from 'node:crypto';
import {dirname, join} from 'node:path';
import {crc32} from 'node:zlib';
import {stateLost, UserError} from '../../common/errors.ts';
import {openRegular} from '../../common/regular-file.ts';
import {unlessMissing} from '../../common/system-errors.ts';
import {type Configuration, noVoters, type Slot} from '../../consensus/index.ts';
import {decodeChecksummed} from '../../replication/disk/checksummed-json.ts';
import {realReader} from '../../replication/disk/file-system.ts';
import {readPrivate} from '../../replication/disk/private-files.ts';
import type {ReplicaIdentity} from '../../replication/disk/replica-identity.ts';
import {decodeEntry, encodeEntry} from '../../replication/journal/entry-codec.ts';
import {headerBytes, magic, type RecordId} from '../../replication/journal/record.ts';
import {listSegments} from '../../replication/journal/segment.ts';
import {walkPath} from '../log/log-file.ts';
import {chatValues} from '../protocol/value-codec.ts';
import {encodeLogLine} from '../state/log-lines.ts';
import {type LogSlot, LogWalk, logStart} from '../state/log-walk.ts';
import {type MembersState, noMembers} from '../state/members.ts';
import {noChange} from '../state/replica-list.ts';
import type {StateSnapshot} from '../state/replicated-state.ts';
import {decodeState} from '../state/state-codec.ts';
import type {JournalEntry} from '../state/types.ts';
import type {JournalValues} from './journal-values.ts';

/*
 * Reads the files of versions whose chat.log had only the messages. The rest of the state was in snapshots, which the
 * journal continued. Only `restore` needs this.
 */

/** The formats of `meta` that these versions wrote. */
const formats: ReadonlySet<unknown> = new Set([3, 4]);

type EarlierIdentity = ReplicaIdentity & {readonly replicas: number};

/**
 * Writes the messages of earlier versions to a file, with a line for the state of the latest snapshot, so that it can be read
 * like a chat.log of this version. The journals continue it. Resolves with undefined if the files are of no such version.
 */
export async function readEarlierChat(
	chatLogs: readonly string[],
	to: string,
	values: JournalValues,
	log: (line: string) => void,
) {
	const identities = await Promise.all(chatLogs.map(readIdentity));
	const [known] = identities.filter(identity => identity !== undefined);
	if (!known) return undefined;
	const replicas = [];
	for (const [index, chatLog] of chatLogs.entries()) {
		const directory = dirname(chatLog);
		const identity = identities[index];
		const entries = await readEarlierJournal(join(directory, 'journal')).catch((error: unknown) => {
			if (!(error instanceof UserError)) throw error;
			log(`${directory}: its journal is damaged: ${error.message.split(';')[0]}`);
		});
		replicas.push({
			chatLog: to,
			...(identity && {identity}),
			...(entries && {start: logStart}),
		});
		for (const entry of entries ?? []) values.add(entry, encodeEntry(chatValues, entry).trimEnd());
	}

	// All of them voted until logs named the voters.
	const voters = Array.from({length: known.replicas}, (_, id) => ({
		id,
		storageId: identities.find(identity => identity?.id === id)?.storageId ?? '',
	}));
	return {replicas, voters, damage: await convertLog(chatLogs, to)};
}

async function readIdentity(chatLog: string): Promise<EarlierIdentity | undefined> {
	const file = await readPrivate(join(dirname(chatLog), 'meta'));
	const {format, ...identity} = decodeChecksummed(file?.text ?? '') ?? {};
	return formats.has(format) ? (identity as unknown as EarlierIdentity) : undefined;
}

/** Resolves with what is damaged, if no chat.log leads to a snapshot. */
async function convertLog(chatLogs: readonly string[], to: string): Promise<string | undefined> {
	const found = await Promise.all(chatLogs.map(chatLog => readSnapshots(dirname(chatLog))));
	const snapshots: readonly (StateSnapshot | undefined)[] = found
		.flat()
		.sort((a, b) => b.end.slot - a.end.slot);
	let damage: string | undefined;
	for (const snapshot of snapshots.length > 0 ? snapshots : [undefined]) {
		for (const chatLog of chatLogs) {
			const problem = await convert(chatLog, to, snapshot);
			if (problem === undefined) return undefined;
			damage ??= problem;
		}
	}

	await convert(chatLogs[0]!, to, snapshots[0]);
	return damage;
}

async function convert(
	path: string,
	to: string,
	snapshot: StateSnapshot | undefined,
): Promise<string | undefined> {
	const output = await openRegular(to, 'overwrite');
	try {
		const {end, ...state} = snapshot ?? {end: logStart};
		const hashes = new EarlierHashes(end.slot);
		const walk = new LogWalk(logStart);
		const copy = async (toByte?: number) => {
			for await (const slots of walkPath(walk, path, toByte)) {
				for (const slot of slots) if (slot.end.bytes <= end.bytes) hashes.add(slot);
				await output.appendFile(Buffer.concat(slots.map(({lines}) => lines)));
			}
		};
		await copy(end.bytes);
		const {position, slot} = walk.end;
		const isIntact = position === end.position && hashes.after(end.slot) === end.hash;
		if ('sessions' in state)
			await output.appendFile(encodeLogLine({position, slot: Math.max(slot, end.slot), state}));
		if (walk.damagedAt === undefined) await copy();
		return !snapshot || isIntact ? undefined : `${path} is damaged before byte ${end.bytes}`;
	} finally {
		await output.close();
	}
}

type EarlierRecord = {readonly checksum: number; readonly previous: number; readonly payload: string};

/** `t NUMBER SLOT`: records before this one are not needed, because a snapshot replaces them. */
const trimPattern = /^t (\d+) \d+$/gm;

/** Rejects with a UserError if a record that is needed is lost. */
async function readEarlierJournal(directory: string): Promise<readonly JournalEntry[]> {
	const watermark = await readWatermark(`${directory}.watermark`);
	const records = new Map<number, EarlierRecord>();
	for (const {path} of await listSegments(realReader, directory)) {
		const content = await realReader.read(path);
		// A later segment may repeat the last record, or replace one that was unfinished.
		for (let at = content.indexOf(magic); at >= 0; at = content.indexOf(magic, at + 1)) {
			if (at + headerBytes > content.length) break;
			const end = at + headerBytes + content.readUInt32LE(at + 8);
			const checksum = content.readUInt32LE(at + 4);
			if (end > content.length || crc32(content.subarray(at + 8, end)) !== checksum) continue;
			const payload = content.toString('utf8', at + headerBytes, end);
			const previous = content.readUInt32LE(at + 12);
			records.set(content.readUIntLE(at + 16, 6), {checksum, previous, payload});
		}
	}

	const trims = Array.from(records.values(), ({payload}) => [...payload.matchAll(trimPattern)]).flat();
	const first = trims.reduce((number, [, trimmed]) => Math.max(number, Number(trimmed)), 1);
	const last = [...records.keys()].reduce((a, b) => Math.max(a, b), watermark.number);
	const entries: JournalEntry[] = [];
	for (let number = first; number <= Math.max(first, last); number++) {
		const record = records.get(number);
		const isNext = number === first || record?.previous === records.get(number - 1)!.checksum;
		if (!record || !isNext || (number === watermark.number && record.checksum !== watermark.checksum))
			throw stateLost(`${directory}: record ${number} is damaged or missing`);
		for (const line of record.payload.split('\n')) {
			if (line === '' || line.startsWith('t ') || line.startsWith('r ')) continue;
			const entry = decodeEntry(chatValues, withoutReplacement(line));
			if (!entry) throw new UserError(`${directory}: record ${number} is of an unknown kind`);
			entries.push(entry);
		}
	}

	return entries;
}

/**
 * A record that the journal has had. The file has two lines that name one, of which a crash may have damaged one. Rejects
 * with a UserError if both are damaged.
 */
async function readWatermark(path: string): Promise<RecordId> {
	const content = (await readPrivate(path))?.text ?? '';
	const records = [0, 4096].flatMap(start => {
		const line = content.slice(start, content.indexOf('\n', start) + 1);
		const [number, checksum] = (decodeChecksummed(line)?.record as [number, number] | undefined) ?? [];
		return number === undefined ? [] : {number, checksum: checksum!};
	});
	const [first, last = first] = records.sort((a, b) => a.number - b.number);
	if (last) return last;
	throw stateLost(`${path} is damaged or missing: it is unknown whether the journal beside it is complete`);
}

/** Votes had a third number once, and values could name a replica whose storage was replaced. */
const withoutReplacement = (line: string): string =>
	line.replace(/^(a \d+ \d+) \d+/, '$1').replace(/,"replacement":\[[^\]]*\]\}$/, '}');

/** Their `end.hash` is that of `EarlierHashes`. */
async function readSnapshots(directory: string): Promise<readonly StateSnapshot[]> {
	const names = ['checkpoint', 'checkpoint.previous'];
	const snapshots = await Promise.all(names.map(name => readSnapshot(join(directory, name))));
	return snapshots.filter(snapshot => snapshot !== undefined);
}

/** Undefined if there is none, or if it is damaged: others may replace it. */
async function readSnapshot(path: string): Promise<StateSnapshot | undefined> {
	const content = await unlessMissing(realReader.read(path));
	const [, checksum, text] = /^([0-9a-f]{64})\n(.*)\n$/s.exec(content?.toString() ?? '') ?? [];
	if (text === undefined || hashOf('sha256', text) !== checksum) return undefined;
	const data = JSON.parse(text) as StoredState;
	const {slot, position, bytes, hash, at, members = noMembers, rooms = [], sessions} = data;
	const {evictedThrough = slot, configuration = noVoters} = data;
	const state = decodeState({
		...{rooms, evictedThrough, configuration, replicas: noChange},
		members: upgradeMembers(members, at),
		sessions: sessions.map(upgradeSession),
	});
	return state && {...state, end: {slot, position, bytes, hash}};
}

/** Its checksum is right, so a replica has written it. Some parts have had other forms. */
type StoredState = StateSnapshot['end'] & {
	/** The time of the last message. */
	readonly at?: number;
	readonly evictedThrough?: Slot;
	readonly configuration?: Configuration;
	readonly sessions: ReadonlyArray<readonly unknown[]>;
	readonly members?: {
		readonly members: readonly StoredPerson[];
		readonly strangers: readonly StoredPerson[];
		readonly invitations: readonly StoredInvitation[];
	};
	readonly rooms?: unknown;
};
type StoredPerson = readonly [person: string, ...messagesAndNameKeys: (number | string)[]];
type StoredInvitation =
	| readonly [hash: string, access: string, expiresAt: number, nameKey: string, usedBy: string | null]
	| MembersState['invitations'][number];

/** The first versions did not store whose session it is, and had checked the rights when it was opened. */
const upgradeSession = (row: readonly unknown[]) => [...row, ...['', '', true, false].slice(row.length - 7)];

/** They did not count what people have written either, nor store when an invitation was made. */
function upgradeMembers(
	{members, strangers, invitations, ...rest}: NonNullable<StoredState['members']>,
	lastMessageAt = 0,
) {
	const upgrade = ([person, ...row]: StoredPerson) =>
		typeof row[0] === 'number' ? [person, ...row] : [person, 0, ...row];
	const upgradeInvitation = (row: StoredInvitation) => {
		if (row.length === 6) return row;
		const [hash, access, expiresAt, ...others] = row;
		const madeAt = Math.min(lastMessageAt, expiresAt);
		return [hash, access, madeAt, expiresAt - madeAt, ...others];
	};
	return {
		members: members.map(upgrade),
		strangers: strangers.map(upgrade),
		invitations: invitations.map(upgradeInvitation),
		denials: [],
		...rest,
	};
}

/** The hash chain of these versions. Of each slot it has the number, and the messages if there are any. */
class EarlierHashes {
	readonly #lastSlot: Slot;
	#slot: Slot = 0;
	#hash: Buffer = Buffer.alloc(32);

	constructor(lastSlot: Slot) {
		this.#lastSlot = lastSlot;
	}

	add({end: {slot}, lines}: LogSlot): void {
		// It is damaged, and all slots up to there would take too long.
		if (slot > this.#lastSlot) return;
		this.after(slot - 1);
		this.#addNext(lines);
	}

	/** The hash after this slot, if there are no more messages up to there. */
	after(slot: Slot): string {
		while (this.#slot < slot) this.#addNext(Buffer.alloc(0));
		return this.#hash.toString('hex');
	}

	#addNext(lines: Buffer): void {
		const slot = Buffer.alloc(8);
		slot.writeBigUInt64BE(BigInt(++this.#slot));
		this.#hash = createHash('sha256').update(this.#hash).update(slot).update(lines).digest();
	}
}
