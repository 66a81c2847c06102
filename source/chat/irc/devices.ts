import {isCount} from '../../common/checks.ts';
import type {ChatMessage} from '../state/types.ts';

/** What a device has of the messages of a room. Those between the two positions may have arrived or not. */
export type Progress = {
	/** It has confirmed all messages up to here. If this is more than `sent`, the connection was lost before it did. */
	received: number;
	/** Those after this position follow at the next login. Infinite while it gets new messages. */
	sent: number;
};

/** One IRC client of a person, such as the one on the phone, from one connection to the next. */
export type Device = {
	/** Its name, and a number, as several may have the same name. */
	readonly key: string;
	/** By room, and `privately`. Also for rooms that it has left. */
	readonly rooms: Map<string, Progress>;
	/** Under which it has written lately, and shows its own messages: see `ChatMessage`. */
	readonly clients: string[];
	/** What its user should know at the next login; empty if there is nothing. */
	note: string;
};

/** Outlives the process. Everything may fail. */
export type DevicesFile = {
	readonly read: () => string;
	readonly write: (text: string) => void;
	readonly append: (text: string) => void;
};

/** Identifies the chat: another one at the same addresses has another message there. */
type KnownMessage = Pick<ChatMessage, 'position' | 'client' | 'at'>;
/** A line of the file: all messages up to `sent` were sent to those who get new ones. */
type SentLine = {readonly sent: number; readonly knownMessage: KnownMessage};
/** A line of the file. `sent`: null if it is infinite. */
type DeviceLine = readonly [
	key: string,
	rooms: ReadonlyArray<readonly [room: string, received: number, sent: number | null]>,
	clients: readonly string[],
	note: string,
];

/** More are forgotten, those first that were not here for the longest time. */
const maxRemembered = 10_000;
const keptClients = 4;
/** Rooms of a device. More are forgotten, those first that it has left first. */
const keptRooms = 100;
/** Then the file is written anew, unless it was longer anyway. */
const maxAppendedLength = 1_048_576;

/**
 * What each device has received, also after the gateway was killed. Just before something is sent, the file says so, and
 * afterwards that it has arrived. So nothing comes twice, and what may be missing is known. A line replaces earlier ones of
 * the same kind. Errors of the file are ignored: then people get the recent messages again.
 */
export class Devices {
	readonly #file: DevicesFile | undefined;
	readonly #devices = new Map<string, Device>();
	/** Lines in the file. */
	readonly #saved = new WeakMap<Device, string>();
	/** Before that, the file must stay as it is. */
	#isLoaded = false;
	/** Position 0 is in every chat. */
	#knownMessage: KnownMessage = {position: 0, client: '', at: 0};
	#sent = 0;
	/** Since the file was written anew; infinite if it has to be. */
	#appendedLength = Number.POSITIVE_INFINITY;
	#writtenLength = 0;

	constructor(file?: DevicesFile) {
		this.#file = file;
	}

	/**
	 * The device of this name. Of several, it is the one that was here last, without those that are connected; of none, a new
	 * one.
	 */
	get(name: string, connected: ReadonlySet<Device> = new Set()): Device {
		const known = this.#named(name).filter(device => !connected.has(device));
		const [latest] = known.toSorted((one, other) => lastReceived(other) - lastReceived(one));
		let number = 1;
		while (!latest && this.#devices.has(`${name} ${number}`)) number++;
		const device = latest ?? {key: `${name} ${number}`, rooms: new Map(), clients: [], note: ''};
		this.#devices.delete(device.key);
		this.#devices.set(device.key, device);
		if (this.#devices.size > maxRemembered) this.#devices.delete(this.#devices.keys().next().value!);
		return device;
	}

	/** There are others of the same name, which may take its place later. */
	isAmbiguous(name: string): boolean {
		return this.#named(name).length > 1;
	}

	#named(name: string): Device[] {
		return [...this.#devices.values()].filter(({key}) => key.slice(0, key.lastIndexOf(' ')) === name);
	}

	/** Reads the file. Its content counts if `confirm` finds that it belongs to this chat. */
	async load(confirm: (knownMessage: KnownMessage) => Promise<boolean>): Promise<void> {
		try {
			// What follows the last end of a line is empty or incomplete.
			const lines = this.#file?.read().split('\n').slice(0, -1) ?? [];
			const devices = new Map<string, DeviceLine>();
			let last: SentLine | undefined;
			for (const line of lines) {
				const parsed = JSON.parse(line) as SentLine | DeviceLine;
				if ('sent' in parsed) last = parsed;
				else devices.set(parsed[0], parsed);
			}

			if (!last || !isCount(last.sent) || !isCount(last.knownMessage.position)) return;
			if (last.knownMessage.position > 0 && !(await confirm(last.knownMessage))) return;
			this.#knownMessage = last.knownMessage;
			for (const [key, rooms, clients, note] of devices.values()) {
				const progress = rooms.map(
					([room, received, sent]) => [room, {received, sent: sent ?? last.sent}] as const,
				);
				this.#devices.set(key, {key, rooms: new Map(progress), clients: [...clients], note});
			}
		} catch {
		} finally {
			this.#isLoaded = true;
		}
	}

	/**
	 * Everything up to `sent` is about to be sent. `message`: the last one that is not private, because the reader of a
	 * private one may be away after a restart.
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
		return `${JSON.stringify({sent: this.#sent, knownMessage: this.#knownMessage})}\n`;
	}

	/** Writes what has changed. */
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
		if (!this.#file || !this.#isLoaded) return;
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
		} catch {
			// The last line may be incomplete.
			this.#appendedLength = Number.POSITIVE_INFINITY;
		}
	}
}

const lastReceived = ({rooms}: Device): number =>
	Math.max(0, ...Array.from(rooms.values(), ({received}) => received));

function toLine({key, rooms, clients, note}: Device): string {
	const positions = Array.from(rooms, ([room, {received, sent}]) => [room, received, sent] as const);
	// An infinite number becomes null.
	return `${JSON.stringify([key, positions, clients, note] satisfies DeviceLine)}\n`;
}

/** The entry of a room becomes the latest one. */
export function setRoom<Value>(rooms: Map<string, Value>, room: string, value: Value): void {
	rooms.delete(room);
	rooms.set(room, value);
	for (const key of rooms.keys()) if (rooms.size > keptRooms) rooms.delete(key);
}

/** The device writes as this client from now on. */
export function addClient({clients}: Device, client: string): void {
	if (!clients.includes(client)) clients.push(client);
	if (clients.length > keptClients) clients.shift();
}
