import * as v from 'valibot';
import {count, createDecoder} from '../chat/model/protocol/schema-parts.ts';
import {privately} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {messageOf} from '../common/errors.ts';
import type {Logger} from '../common/logger.ts';
import {Progress, progressStates} from './progress.ts';

/** A notice that lines may be lost, none of which arrived before `since`, in Unix milliseconds. */
export type LossWarning = {readonly text: string; readonly since: number};

/** The state of one of a person's IRC clients, such as their phone, which persists across connections. */
export type Device = {
	/** The device's name followed by a number, since names are not unique. */
	readonly key: string;
	/** Progress per room, including rooms the device has left. Private messages use the key `privately`. */
	readonly rooms: Map<string, Progress>;
	/** The rooms that the device is in, or was still in when its last connection ended. */
	joined: readonly string[];
	/** The position up to which the device has acknowledged mentions; undefined until its first login. */
	mentionsConfirmed?: number | undefined;
	/** The session ids that the device used recently, for recognizing its own messages; see `ChatMessage`. */
	readonly clients: string[];
	/** The keys of the groups that the device has been shown, by pseudo-nick; see `moveQuery`. */
	readonly queries: Map<string, string>;
	/** The warning that the device has yet to acknowledge. */
	warning?: LossWarning | undefined;
	/** The connections whose lines would be in doubt if the gateway were killed now; see `WrittenLines`. */
	readonly writers: Set<{readonly unsettledSince: number}>;
};

/** Persistent storage for device state. Any of its operations may throw. */
export type DevicesFile = {
	readonly path: string;
	/** Returns undefined if there is no file yet. */
	readonly read: () => string | undefined;
	readonly write: (text: string) => void;
	readonly append: (text: string) => void;
	/** Saves a copy of the file, and returns its path. */
	readonly keepAside: () => string;
};

/**
 * A message that fingerprints the chat. If another chat takes over the same addresses, it will have a
 * different message at that position.
 */
type KnownMessage = Pick<ChatMessage, 'position' | 'client' | 'at'>;

/** The chat as a current replica has it. */
export type CurrentChat = {
	/** The cluster's id, which changes with a restore. */
	readonly cluster: string;
	/** The position of the last message. */
	readonly end: number;
	readonly messageAt: (position: number) => Promise<KnownMessage | undefined>;
};

/** A record in the devices file, stating that all live devices have been sent every message up to `sent`. */
const sentLine = v.object({
	sent: count,
	knownMessage: v.object({position: count, client: v.string(), at: count}),
	cluster: v.optional(v.string()),
});
type SentLine = v.InferOutput<typeof sentLine>;
/** A room with the `confirmed`, `sent` and `state` of its progress. */
const roomRow = v.tuple([v.string(), count, count, v.picklist(progressStates)]);
type RoomRow = v.InferOutput<typeof roomRow>;
/** Older files have no state. They mark `live` with null, and `lost` by swapping the positions. */
const olderRoomRow = v.pipe(
	v.strictTuple([v.string(), count, v.nullable(count)]),
	v.transform(([room, first, second]): RoomRow => {
		if (second === null) return [room, first, first, 'live'];
		return first > second ? [room, second, first, 'lost'] : [room, first, second, 'closed'];
	}),
);
/** The fields of a device that older files lack. */
const laterFields = v.object({
	joined: v.array(v.string()),
	mentionsConfirmed: v.optional(count),
	warningSince: v.optional(count),
	queries: v.optional(v.array(v.tuple([v.string(), v.string()]))),
});
/**
 * A device's record in the devices file: its key, rooms, clients, the text of its warning if any, and later
 * fields.
 */
const deviceLine = v.tuple([
	v.string(),
	v.array(v.union([roomRow, olderRoomRow])),
	v.array(v.string()),
	v.string(),
	v.optional(laterFields),
]);
type DeviceLine = v.InferOutput<typeof deviceLine>;
const decodeLine = createDecoder(v.pipe(v.string(), v.parseJson(), v.union([sentLine, deviceLine])));

/** Maximum number of devices remembered. The least recently connected are evicted first. */
const maxRemembered = 10_000;
const keptClients = 4;
/** Maximum number of rooms remembered per device. The least recently used are evicted first. */
const keptRooms = 100;
/** The file is compacted once the appended text exceeds both this length and that of the last rewrite. */
const maxAppendedLength = 1_048_576;

/**
 * Tracks what each device has received, in a file that survives a crash of the gateway. Messages are recorded
 * as sent just before sending and as confirmed once acknowledged, so a crash causes no duplicates and any
 * possible gap is known. Later records supersede earlier ones. Damage and failed writes are only logged; at
 * worst, recent messages are replayed.
 */
export class Devices {
	#file: DevicesFile | undefined;
	readonly #devices = new Map<string, Device>();
	/** The record last saved for each device. */
	readonly #saved = new WeakMap<Device, string>();
	/** The id of the cluster, once `load` has succeeded. The file must not be written before then. */
	#cluster: string | undefined;
	/** Starts at position 0, which matches any chat. */
	#knownMessage: KnownMessage = {position: 0, client: '', at: 0};
	#sent = 0;
	/** Characters appended since the last rewrite; Infinity forces a rewrite. */
	#appendedLength = Number.POSITIVE_INFINITY;
	#writtenLength = 0;
	#hasWriteFailed = false;
	readonly #log: Logger;

	constructor(file?: DevicesFile, log: Logger = () => {}) {
		this.#file = file;
		this.#log = log;
	}

	/** Returns the most up-to-date device of this name outside `connected`, or a new one. */
	get(name: string, connected: ReadonlySet<Device> = new Set()): Device {
		const known = this.#named(name).filter(device => !connected.has(device));
		const [latest] = known.toSorted((one, other) => lastConfirmed(other) - lastConfirmed(one));
		let number = 1;
		while (!latest && this.#devices.has(`${name} ${number}`)) number++;
		const device = latest ?? newDevice(`${name} ${number}`);
		this.#devices.delete(device.key);
		this.#devices.set(device.key, device);
		if (this.#devices.size > maxRemembered) this.#devices.delete(this.#devices.keys().next().value!);
		return device;
	}

	/**
	 * Whether several devices have this name, so that a reconnecting client could be matched to the wrong one.
	 */
	isAmbiguous(name: string): boolean {
		return this.#named(name).length > 1;
	}

	#named(name: string): Device[] {
		return [...this.#devices.values()].filter(({key}) => key.slice(0, key.lastIndexOf(' ')) === name);
	}

	get isLoaded(): boolean {
		return this.#cluster !== undefined;
	}

	/**
	 * Loads the file, and keeps as much progress as is valid in this chat. Rejects if the file or the chat
	 * cannot be read, in which case nothing has changed and the call can be repeated.
	 */
	async load(chat: CurrentChat): Promise<void> {
		const lines = new Map<string, DeviceLine>();
		let last: SentLine | undefined;
		const content = this.#file?.read();
		let isDamaged = content?.endsWith('\n') === false;
		// Drop the text after the last newline, which is either empty or a torn write.
		for (const text of content?.split('\n').slice(0, -1) ?? []) {
			const line = decodeLine(text);
			if (line && 'sent' in line) last = line;
			else if (line) lines.set(line[0], line);
			else isDamaged = true;
		}

		const valid = last && (await contains(chat, last.knownMessage)) ? last : undefined;
		if (isDamaged) this.#keepAside(this.#file!);
		for (const [key, line] of lines) {
			const [, , clients, text, later] = line;
			const warning = text === '' ? undefined : {text, since: later?.warningSince ?? Date.now()};
			this.#devices.set(key, {
				...newDevice(key),
				clients,
				queries: new Map(later?.queries),
				warning,
				...(valid && progressOf(line, valid, chat)),
			});
		}

		if (valid) this.#knownMessage = valid.knownMessage;
		this.#cluster = chat.cluster;
	}

	/**
	 * Saves a copy of a damaged file. Without one, the file is left as it is, so that logins need not wait for
	 * a disk.
	 */
	#keepAside(file: DevicesFile): void {
		const problem = `${file.path} is damaged, so devices may get some messages again`;
		try {
			this.#log(`${problem}; a copy is in ${file.keepAside()}`, 'warn');
		} catch (error) {
			this.#file = undefined;
			this.#log(
				`${problem}; no copy can be kept (${messageOf(error)}): remove it, and restart the gateway`,
				'warn',
			);
		}
	}

	/**
	 * Records that everything up to `sent` is about to be sent. `message` becomes the chat's fingerprint. It
	 * must be public, since the gateway may be unable to read a private message after a restart.
	 */
	setSent(sent: number, message?: ChatMessage): void {
		this.#sent = sent;
		if (message) {
			const {position, client, at} = message;
			this.#knownMessage = {position, client, at};
		}

		this.#append(this.#sentLine);
	}

	get #sentLine(): string {
		const line: SentLine = {sent: this.#sent, knownMessage: this.#knownMessage, cluster: this.#cluster};
		return `${JSON.stringify(line)}\n`;
	}

	/** Appends a record for each of these devices that has changed. */
	save(devices: Iterable<Device>): void {
		let text = '';
		for (const device of devices) {
			const line = toLine(device);
			if (this.#saved.get(device) !== line) text += line;
			this.#saved.set(device, line);
		}

		if (text !== '') this.#append(text);
	}

	#append(text: string): void {
		if (!this.#file || !this.isLoaded) return;
		this.#appendedLength += text.length;
		try {
			if (this.#appendedLength <= Math.max(maxAppendedLength, this.#writtenLength)) {
				this.#file.append(text);
				return;
			}

			const all = [...this.#devices.values()].map(toLine).join('') + this.#sentLine;
			this.#file.write(all);
			this.#writtenLength = all.length;
			this.#appendedLength = 0;
		} catch (error) {
			if (!this.#hasWriteFailed)
				this.#log(
					`cannot write ${this.#file.path} (${messageOf(error)}): repair that before the gateway restarts, or devices will get messages again`,
					'warn',
				);
			this.#hasWriteFailed = true;
			// The failed write may have left a partial line, so rewrite the file next time.
			this.#appendedLength = Number.POSITIVE_INFINITY;
		}
	}
}

const newDevice = (key: string): Device => ({
	key,
	rooms: new Map(),
	joined: [],
	clients: [],
	queries: new Map(),
	writers: new Set(),
});

async function contains(chat: CurrentChat, {at, client, position}: KnownMessage): Promise<boolean> {
	if (position === 0) return true;
	const message = position <= chat.end ? await chat.messageAt(position) : undefined;
	return message?.client === client && message.at === at;
}

/** Returns a device's stored progress. After a restore, it counts only up to the known message. */
function progressOf([, rows, , , later]: DeviceLine, last: SentLine, chat: CurrentChat) {
	const isRestored = (last.cluster ?? chat.cluster) !== chat.cluster || last.sent > chat.end;
	const common = isRestored ? last.knownMessage.position : chat.end;
	const rooms = new Map<string, Progress>();
	for (const [room, confirmed, sent, state] of rows) {
		const progress = new Progress(state, confirmed, sent);
		progress.onClosed(last.sent);
		progress.limitTo(common, chat.end);
		rooms.set(room, progress);
	}

	const mentions = later?.mentionsConfirmed ?? rooms.get(privately)?.confirmed;
	return {
		rooms,
		joined: later?.joined ?? [...rooms.keys()],
		mentionsConfirmed: mentions && Math.min(mentions, common),
	};
}

const lastConfirmed = ({rooms}: Device): number =>
	Math.max(0, ...Array.from(rooms.values(), ({confirmed}) => confirmed));

function toLine({key, rooms, clients, joined, mentionsConfirmed, queries, warning, writers}: Device): string {
	let afterKill = warning;
	for (const {unsettledSince} of writers)
		afterKill = addWarning(afterKill, 'the gateway was interrupted', unsettledSince);
	const rows = Array.from(
		rooms,
		([room, {confirmed, sent, state}]): RoomRow => [room, confirmed, sent, state],
	);
	const later = {
		joined: [...joined],
		mentionsConfirmed,
		warningSince: afterKill?.since,
		...(queries.size > 0 && {queries: [...queries]}),
	};
	return `${JSON.stringify([key, rows, clients, afterKill?.text ?? '', later] satisfies DeviceLine)}\n`;
}

/** Returns a warning that covers both an earlier one and the lines that have arrived since the time `at`. */
export function addWarning(earlier: LossWarning | undefined, reason: string, at: number): LossWarning {
	const since = Math.min(earlier?.since ?? at, at);
	const second = new Date(since).toISOString().slice(0, 19).replace('T', ' ');
	return {since, text: `${reason}: some of what you wrote after ${second} UTC may not have arrived`};
}

/** Sets a room's entry and marks it most recently used, evicting the oldest entries beyond `keptRooms`. */
export function setRoom(rooms: Device['rooms'], room: string, progress: Progress): void {
	rooms.delete(room);
	rooms.set(room, progress);
	for (const key of rooms.keys()) if (rooms.size > keptRooms) rooms.delete(key);
}

/** Records a session id under which the device writes, keeping only the most recent ones. */
export function addClient({clients}: Device, client: string): void {
	if (!clients.includes(client)) clients.push(client);
	if (clients.length > keptClients) clients.shift();
}
