import {countOf} from '../../common/count-of.ts';
import {UserError} from '../../common/errors.ts';
import {safeNick} from '../../common/safe-text.ts';
import type {Session} from '../client/session.ts';
import {isPrivate, privately, roomOf, toRoomName} from '../state/rooms.ts';
import type {ChatMessage} from '../state/types.ts';
import {addClient, type Device, type Progress, setRoom} from './devices.ts';
import type {History} from './history.ts';
import type {IrcConnection} from './irc-connection.ts';
import {serverName, toHistoryLines, toLines} from './messages.ts';
import type {People} from './people.ts';

/** Messages that are sent to somebody who joins a room for the first time. */
const recentMessages = 100;
/** Private messages that a new device gets are among so many messages of the chat. */
const recentPositions = 1000;
/** Size of the lines that a client has not read. With more it gets no new messages, and reads them from the history later. */
const maxUnreadBytes = 1_048_576;
/** Size of the old messages that are sent at once. A message with thousands of rows may take more. */
const partBytes = 262_144;
/** A message that comes later than this is history: programs should not follow old commands. */
export const lateMs = 10_000;
/** What the user of a device should know if the gateway is killed. */
const afterKill = 'the gateway was interrupted: what you wrote just before may not have arrived';

/** Who writes on a connection. */
export type Speaker = {readonly session: Session; readonly person: string};

/** What the delivery needs from the gateway. */
export type DeliveryHost = {
	readonly people: People;
	readonly history: History;
	/** See `IrcGatewayOptions`. */
	readonly maxMissed: number;
	/** Up to which all messages have arrived here. */
	readonly position: number;
	/** Whether a message arrives late, because the gateway had no connection. */
	isLate(message: ChatMessage): boolean;
	/** Writes what has changed to the file. */
	save(devices: Iterable<Device>): void;
};

/** Old messages of a room, which a client gets before new ones. */
type Backlog = {
	/** They were sent up to this position. */
	next: number;
	/** Those after this position are no history: they were written while the client was there, and got others. */
	newAfter: number;
	/** Number of the oldest messages that are left out. */
	leftOut: number;
};

/** `isLast`: there are no later ones yet. */
type MissedPart = {readonly end: number; readonly isLast: boolean; readonly messages: readonly ChatMessage[]};

/** Lines that belong together (IRCv3 batch). Without an id, the client does not know batches. */
type Batch = {readonly id: string | undefined; readonly enclose: (lines: string) => string};

/** Sends the messages of the chat to one IRC client: first what it has missed, then each new one. */
export class Delivery {
	readonly device: Device;
	/** Changes with the nick. Another person has another delivery. */
	speaker: Speaker;
	readonly #host: DeliveryHost;
	readonly #connection: IrcConnection;
	readonly #backlogs = new Map<string, Backlog>();
	/** By room that the client has left: up to where messages were sent on this connection. */
	readonly #left = new Map<string, number>();
	/** Private messages up to here are in the log only: the gateway may read them since this client has logged in. */
	readonly #loginPosition: number;
	#hasBegun = false;
	#batchCount = 0;

	constructor(host: DeliveryHost, connection: IrcConnection, speaker: Speaker, device: Device) {
		this.#host = host;
		this.#connection = connection;
		this.speaker = speaker;
		this.device = device;
		this.#loginPosition = host.position;
	}

	/** Whether new messages of this room are to be sent. */
	isCurrent(room: string): boolean {
		if (this.#backlogs.has(room)) return false;
		return room === privately ? this.#hasBegun : this.#connection.rooms.has(room);
	}

	/** Under which the client has written. It has shown these messages. */
	get clients(): readonly string[] {
		// A session that expires gets another one.
		addClient(this.device, this.speaker.session.client);
		return this.device.clients;
	}

	get #rooms(): readonly string[] {
		const {rooms} = this.#connection;
		return this.#hasBegun ? [privately, ...rooms] : [...rooms];
	}

	#sentOf(room: string): number {
		return this.#backlogs.get(room)?.next ?? this.#host.position;
	}

	#progressOf(room: string): Progress {
		const known = this.device.rooms.get(room);
		if (known) return known;
		const next = this.#sentOf(room);
		const progress = {received: next, sent: next};
		setRoom(this.device.rooms, room, progress);
		return progress;
	}

	/** The client is asked whether it has received what was sent so far. Returns what to do when it has. */
	onPing(): () => void {
		const sent = [...this.#left, ...this.#rooms.map(room => [room, this.#sentOf(room)] as const)];
		return () => {
			for (const [room, position] of sent) {
				const progress = this.device.rooms.get(room);
				if (!progress) continue;
				progress.received = Math.max(progress.received, position);
				setRoom(this.device.rooms, room, progress);
			}

			this.#save();
		};
	}

	#save(): void {
		this.#host.save([this.device]);
	}

	/** Sends private messages, once the client knows its nick. */
	beginPrivately(): void {
		if (this.#hasBegun) return;
		this.#hasBegun = true;
		if (this.device.note !== '') this.#connection.notify(this.device.note);
		this.device.note = afterKill;
		addClient(this.device, this.speaker.session.client);
		void this.begin(privately);
	}

	/** Continues in the rooms for another person at the same client, who has private messages of their own. */
	continueFrom(earlier: Delivery): void {
		const {pings, rooms} = this.#connection;
		// They count for the earlier one.
		void pings.confirmed();
		const waiting = new Set(earlier.#backlogs.keys());
		earlier.close(false);
		for (const room of rooms) {
			const progress = earlier.device.rooms.get(room);
			if (progress) setRoom(this.device.rooms, room, {...progress});
			const next = earlier.#left.get(room);
			if (next !== undefined) this.#left.set(room, next);
			if (waiting.has(room)) void this.begin(room);
			else this.#getNew(room);
		}

		pings.onMessages();
	}

	/** Sends what the client has missed in a room, or privately, and then new messages. */
	async begin(room: string): Promise<void> {
		const progress = this.device.rooms.get(room);
		// Some clients ask for what they want. One without these capabilities would take old messages for new ones.
		if (this.#connection.enabled.has('draft/chathistory') || (!progress && !this.#canMarkHistory)) {
			this.#getNew(room);
			return;
		}

		const {position} = this.#host;
		const left = this.#left.get(room);
		const next = left ?? progress?.sent ?? Math.max(0, position - recentPositions);
		const backlog = {next, newAfter: position, leftOut: 0};
		this.#left.delete(room);
		this.#backlogs.set(room, backlog);
		try {
			if (progress && left === undefined) {
				const {received} = progress;
				progress.received = Math.min(received, next);
				await this.#announceUnknown(room, backlog, received);
			}

			if (progress || room === privately) await this.#skipOldest(room, backlog);
			else backlog.next = await this.#host.history.startOfLast(recentMessages, room);
			await this.#catchUp(room, backlog);
		} catch (error) {
			this.#abandon(room, backlog, error);
		}
	}

	/** Drops a backlog that the replicas cannot serve and tells the client how to request it. Rethrows bugs. */
	#abandon(room: string, backlog: Backlog, error: unknown): void {
		if (!(error instanceof UserError)) throw error;
		if (this.#backlogs.get(room) !== backlog) return;
		this.#announce(room, noun => `earlier ${noun}s could not be read`, backlog.next);
		this.#getNew(room);
	}

	/** From now on, the client gets new messages of this room. */
	#getNew(room: string): void {
		this.#progressOf(room).sent = Number.POSITIVE_INFINITY;
		this.#backlogs.delete(room);
		this.#left.delete(room);
		this.#save();
	}

	/** The client has left a room. */
	end(room: string): void {
		this.#stop(room);
		this.#save();
	}

	#stop(room: string): void {
		const next = this.#sentOf(room);
		const progress = this.device.rooms.get(room);
		this.#backlogs.delete(room);
		// It was not known yet what to send.
		if (!progress) return;
		if (progress.sent === Number.POSITIVE_INFINITY) progress.sent = next;
		setRoom(this.#left, room, next);
	}

	/** The connection has ended. `isLost`: not because somebody wanted it. */
	close(isLost: boolean): void {
		for (const room of this.#rooms) {
			this.#stop(room);
			const progress = this.device.rooms.get(room);
			if (progress && isLost) sendAgain(progress);
		}

		const lostAt = secondOf(this.#connection.pings.heardAt);
		if (this.#hasBegun)
			this.device.note = isLost
				? `the connection was lost: what you wrote after ${lostAt} has not arrived`
				: '';
		this.#hasBegun = false;
		this.#save();
	}

	/**
	 * Whether new messages of a room can be sent now: `bytes`, from the message `first` on. If they are late, or too many for
	 * the client, or it is late to confirm others, it gets them from the history. After `lateMs`, they are marked as such.
	 */
	canSend(room: string, first: ChatMessage, bytes: number): boolean {
		const {pings, unreadBytes} = this.#connection;
		if (unreadBytes + bytes <= maxUnreadBytes && !pings.isLate && !this.#host.isLate(first)) return true;
		const next = first.position - 1;
		const backlog = {next, newAfter: next, leftOut: 0};
		const startedAt = performance.now();
		this.#backlogs.set(room, backlog);
		const progress = this.#progressOf(room);
		progress.sent = next;
		// The gateway may be killed before the connection ends.
		if (pings.isLate) sendAgain(progress);
		this.#save();
		void Promise.all([this.#connection.drained(), pings.onTime()])
			.then(() => {
				if (performance.now() - startedAt > lateMs) backlog.newAfter = this.#host.position;
				return this.#skipOldest(room, backlog);
			})
			.then(() => this.#catchUp(room, backlog))
			.catch(error => this.#abandon(room, backlog, error));
		return false;
	}

	/** A new private message. */
	sendPrivate(message: ChatMessage): void {
		if (!this.isCurrent(privately) || !this.#isWanted(privately, message)) return;
		const {enabled, tags} = this.#connection;
		if (!enabled.has('echo-message') && this.#isOwn(message)) return;
		const lines = toLines(this.#addressed(message), tags, this.#maskOf(message));
		if (this.canSend(privately, message, lines.length)) this.#connection.deliver(lines);
	}

	/** Says how many messages may be missing, or may come twice, because an earlier connection did not confirm them. */
	async #announceUnknown(room: string, backlog: Backlog, received: number): Promise<void> {
		const {next} = backlog;
		const [after, end] = [Math.min(received, next), Math.max(received, next)];
		const count = await this.#countMissed(room, backlog, after, end);
		if (count === 0) return;
		if (received > next) this.#announce(room, noun => `${countOf(count, noun)} may come again`);
		else this.#announce(room, noun => `${countOf(count, noun)} may not have arrived`, received);
	}

	/** Leaves the oldest messages out if a client has missed very many in a room, and says so. */
	async #skipOldest(room: string, backlog: Backlog): Promise<void> {
		const {maxMissed, position} = this.#host;
		const {next} = backlog;
		if (position - next <= maxMissed) return;
		const count = await this.#countMissed(room, backlog, next);
		if (count <= maxMissed) return;
		backlog.leftOut = count - maxMissed;
		this.#announce(
			room,
			noun => `you have missed ${countOf(count, noun)}: the first ${backlog.leftOut} are left out here`,
			next,
		);
	}

	/** Messages that the client has missed after a position, up to `end`. None if it has gone, or the gateway stops. */
	async #countMissed(
		room: string,
		backlog: Backlog,
		after: number,
		end = Number.POSITIVE_INFINITY,
	): Promise<number> {
		let count = 0;
		for (let [next, isLast] = [after, false]; !isLast && next < end; ) {
			const part = await this.#readMissed(room, next, backlog);
			if (!part || this.#backlogs.get(room) !== backlog) return 0;
			count += part.messages.filter(({position}) => position <= end).length;
			({end: next, isLast} = part);
		}

		return count;
	}

	/** `after`: the position after which the client may read what it does not get. */
	#announce(room: string, toText: (noun: string) => string, after?: number): void {
		const [to, noun, from] =
			room === privately ? [this.#connection.nick, 'private message', 'NICK'] : [room, 'message', room];
		const help =
			after === undefined ? '' : `; to read them: /quote CHATHISTORY AFTER ${from} msgid=${after} 100`;
		this.#connection.send(`NOTICE ${to} :${toText(noun)}${help}`);
	}

	/** Some of the messages that the client has missed after a position. Undefined if the gateway stops. */
	async #readMissed(room: string, after: number, backlog: Backlog): Promise<MissedPart | undefined> {
		const {history, position} = this.#host;
		const isPrivately = room === privately;
		const latest = isPrivately && after < this.#loginPosition ? undefined : history.latest(after);
		const {end, messages} = latest
			? {end: position, messages: latest}
			: await (isPrivately ? history.privatePage(after, position) : history.page(room, after));
		if (!latest && end <= after) return undefined;
		const missed = messages.filter(message => this.#isMissed(room, message, backlog));
		return {end, isLast: latest !== undefined, messages: missed};
	}

	async #catchUp(room: string, backlog: Backlog): Promise<void> {
		// Otherwise it has gone, or has left the room.
		const isWaiting = () => !this.#connection.isClosed && this.#backlogs.get(room) === backlog;
		while (isWaiting()) {
			const part = await this.#readMissed(room, backlog.next, backlog);
			if (!part) return;
			let missed = part.messages.slice(backlog.leftOut);
			backlog.leftOut -= part.messages.length - missed.length;
			// No other one arrives in between.
			if (part.isLast && missed.length === 0) {
				this.#getNew(room);
				return;
			}

			while (missed.length > 0 && isWaiting()) {
				missed = missed.slice(this.#sendSome(room, missed, backlog));
				await this.#connection.drained();
				await this.#connection.pings.ready();
			}

			if (missed.length === 0) backlog.next = part.end;
		}
	}

	/** Sends the first of these messages, and returns how many. */
	#sendSome(room: string, messages: readonly ChatMessage[], backlog: Backlog): number {
		const {pings, tags} = this.#connection;
		const progress = this.#progressOf(room);
		const [first] = messages as [ChatMessage];
		const isNewMessage = (message: ChatMessage) =>
			message.position > backlog.newAfter && !this.#host.isLate(message);
		const isNew = isNewMessage(first);
		// All rooms together, as the client confirms them together.
		const maxCount = pings.maxUnconfirmed / this.#backlogs.size;
		/** By the place where the client shows them. */
		const groups = new Map<string, {readonly batch: Batch; readonly lines: string[]}>();
		let bytes = 0;
		let count = 0;
		for (const message of messages) {
			// The first one may have become late just now.
			if ((count > 0 && isNewMessage(message) !== isNew) || count >= maxCount || bytes >= partBytes) break;
			const target = this.bufferOf(message);
			const group = groups.get(target) ?? {batch: this.#newBatch(`chathistory ${target}`), lines: []};
			groups.set(target, group);
			const {batch, lines} = group;
			const toText = isNew ? toLines : toHistoryLines;
			lines.push(toText(this.#addressed(message), {...tags, batch: batch.id}, this.#maskOf(message)));
			bytes += lines.at(-1)!.length;
			count++;
		}

		backlog.next = messages[count - 1]!.position;
		progress.sent = Math.max(progress.sent, backlog.next);
		this.#save();
		for (const {batch, lines} of groups.values()) {
			const text = lines.join('');
			this.#connection.deliver(isNew ? text : batch.enclose(text));
		}

		return count;
	}

	/** Begins an answer to CHATHISTORY: `linesOf` formats a message, and `send` sends the chosen lines. */
	beginHistory(target: string) {
		const {enclose, id} = this.#newBatch(`chathistory ${target}`);
		const tags = {...this.#connection.tags, batch: id};
		return {
			linesOf: (message: ChatMessage): readonly string[] =>
				toHistoryLines(this.#addressed(message), tags, this.#maskOf(message)).split(/(?<=\n)/),
			send: (lines: readonly string[]): void => this.#connection.write(enclose(lines.join(''))),
		};
	}

	/** The rooms and nicks for which there are old messages, with the time of the last one. */
	sendTargets(targets: ReadonlyArray<readonly [target: string, at: number]>): void {
		const {enclose, id} = this.#newBatch('draft/chathistory-targets');
		const tag = id === undefined ? '' : `@batch=${id} `;
		const lines = targets.map(
			([target, at]) =>
				`${tag}:${serverName} CHATHISTORY TARGETS ${target} ${new Date(at).toISOString()}\r\n`,
		);
		this.#connection.write(enclose(lines.join('')));
	}

	#newBatch(type: string): Batch {
		if (!this.#connection.enabled.has('batch')) return {id: undefined, enclose: lines => lines};
		const id = `history${++this.#batchCount}`;
		const [begin, end] = [`:${serverName} BATCH +${id} ${type}\r\n`, `:${serverName} BATCH -${id}\r\n`];
		return {id, enclose: lines => `${begin}${lines}${end}`};
	}

	get #canMarkHistory(): boolean {
		const {enabled} = this.#connection;
		return enabled.has('batch') || enabled.has('server-time');
	}

	#isWanted(room: string, message: ChatMessage): boolean {
		if (room === privately) return message.target?.readers?.includes(this.speaker.person) === true;
		return !isPrivate(message) && roomOf(message) === room;
	}

	/** Whether the client should get a message that was written earlier. */
	#isMissed(room: string, message: ChatMessage, {newAfter}: Backlog): boolean {
		if (!this.#isWanted(room, message)) return false;
		// Clients show a new topic when it comes back.
		const isTopic = message.position > newAfter && message.target?.isTopic;
		const isShown = this.#isOwn(message) && !isTopic;
		return !isShown || this.#connection.enabled.has('echo-message');
	}

	/** Clients show what they have sent, without being told. */
	#isOwn({client}: ChatMessage): boolean {
		return this.clients.includes(client);
	}

	/** A private message that was written by this person, perhaps on another device or under another nick. */
	#isFromSelf({target}: ChatMessage): boolean {
		return target?.readers?.[0] === this.speaker.person;
	}

	/** One person may have several nicks. */
	#addressed(message: ChatMessage): ChatMessage {
		if (!isPrivate(message) || this.#isFromSelf(message)) return message;
		return {...message, target: {...message.target, room: `@${this.#connection.nick}`}};
	}

	/** Whether this is a private message of this person, with somebody who has this nick; null: with anybody. */
	isWith(nick: string | null, message: ChatMessage): boolean {
		if (!this.#isWanted(privately, message)) return false;
		return nick === null || toRoomName(this.bufferOf(message)) === toRoomName(nick);
	}

	/** Where a client shows a message: a room, or the nick of the other one. */
	bufferOf(message: ChatMessage): string {
		if (!isPrivate(message)) return roomOf(message);
		return safeNick(this.#isFromSelf(message) ? roomOf(message).slice(1) : message.nick);
	}

	/** Clients know what their user has written by their own nick. */
	#maskOf(message: ChatMessage): string {
		const nick = this.#isFromSelf(message) ? this.#connection.nick! : message.nick;
		return this.#host.people.maskOf(safeNick(nick));
	}
}

/** What a client has not confirmed was probably lost with the connection. */
function sendAgain(progress: Progress): void {
	const {received, sent} = progress;
	progress.sent = Math.min(received, sent);
	progress.received = Math.max(received, sent);
}

const secondOf = (at: number): string => `${new Date(at).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
