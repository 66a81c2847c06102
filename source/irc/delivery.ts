import type {Session} from '../chat/client/session/session.ts';
import {type ConversationFilter, filterOfConversation} from '../chat/model/people/conversation-filter.ts';
import type {Renames} from '../chat/model/people/names.ts';
import {groupKey, isGroup} from '../chat/model/state/group-names.ts';
import {foldName, isPrivate, privately, roomOf} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {safeNick} from '../chat/model/text/safe-nick.ts';
import {UserError} from '../common/errors.ts';
import {countOf} from '../common/text/count-of.ts';
import {addClient, type Device, setRoom} from './devices.ts';
import type {IrcConnection} from './irc-connection.ts';
import {formatLine} from './line.ts';
import {formatMsgid, lineIdOf} from './line-id.ts';
import {MentionNotices, type MentionsHost} from './mention-notices.ts';
import {
	type Envelope,
	groupEnvelopeOf,
	groupMaskOf,
	maskOf,
	roomEnvelopeOf,
	serverName,
	toHistoryLines,
	toLines,
} from './messages.ts';
import {Progress} from './progress.ts';
import {fitsQuery, moveQuery, nicksIn, pseudoNickOf} from './pseudo-nicks.ts';
import {WrittenLines} from './written-lines.ts';

/** Number of recent messages replayed to a device that joins a room for the first time. */
const recentMessages = 100;
/** How far back, in log positions, private messages and mentions are replayed to a new device. */
const recentPositions = 1000;
/** Unread output above which live delivery pauses. The client catches up from the history later. */
const maxUnreadBytes = 1_048_576;
/** Approximate size of one chunk of replayed messages. A single message with many lines can exceed it. */
const partBytes = 262_144;
/** Messages delayed by more than this are marked as history, so that bots do not act on stale commands. */
export const lateMs = 10_000;
const olderPrivateMessages = [
	'this device is new, so it may lack older private messages',
	'to list the nicks: /quote CHATHISTORY TARGETS timestamp=2999-01-01T00:00:00Z timestamp=2000-01-01T00:00:00Z 100',
	'to read them: /quote CHATHISTORY LATEST NICK * 100',
].join('; ');

/** The chat session under which an IRC connection writes, and the id of its key. */
export type Speaker = {
	readonly session: Session;
	readonly device: string;
	/** The person that the key acts as at this moment, or '' if it has lost access. */
	readonly person: string;
};

/** The gateway's interface for `Delivery`. */
export type DeliveryHost = MentionsHost & {
	readonly renames: Renames;
	/** See `IrcGatewayOptions.maxMissed`. */
	readonly maxMissed: number;
	/** The log position up to which the gateway has received every message. */
	readonly position: number;
	/** Whether a message is arriving late because the gateway was disconnected from the cluster. */
	isLate(message: ChatMessage): boolean;
	/** Returns the current nicks of a private message's readers after the author, as they spell them. */
	recipientsOf(message: ChatMessage): readonly string[];
	/** Returns the current nick of the owner of `name`, as they spell it if that is known. */
	currentNickOf(name: string): string;
	/** Persists the changed state of these devices. */
	save(devices: Iterable<Device>): void;
};

/** The state of replaying a room's missed messages, which must finish before live delivery starts. */
type Backlog = {
	/** The position up to which messages have been replayed. */
	next: number;
	/** Later messages were written while the client was connected, and are not marked as history. */
	newAfter: number;
	/** Number of the oldest missed messages that are still to be skipped. */
	leftOut: number;
};

/** A page of missed messages up to position `end`. `isLast` is true if it reaches the end of the log. */
type MissedPart = {readonly end: number; readonly isLast: boolean; readonly messages: readonly ChatMessage[]};

/** An IRCv3 batch. `id` is undefined if the client does not support batches. */
type Batch = {readonly id: string | undefined; readonly enclose: (type: string, lines: string) => string};

/**
 * Delivers chat messages to one IRC client: first the ones it missed, then live ones.
 *
 * The private messages count as one more room, which the client enters with `beginPrivateMessages`. Between
 * calls:
 *
 * - A room is live if the client is in it and it has no entry in `#backlogs`; see `isCurrent`. While it has
 *   one, its new messages are left to the replay, which keeps them in order. The replay removes the entry
 *   when it reaches the end of the log, or when it gives up because the history cannot be read.
 * - A replay owns its room for as long as `#backlogs` holds its `Backlog` object. Leaving the room, closing
 *   or starting another replay removes or replaces that object. The replay is not notified, so after a wait
 *   it checks that it still owns the room before it sends a message or goes live.
 * - A closed delivery has no backlog and no live room, so a later connection can take over its device.
 */
export class Delivery {
	readonly device: Device;
	readonly written: WrittenLines;
	/** Replaced on a nick change. If the person changes too, the connection gets a new `Delivery` instead. */
	speaker: Speaker;
	readonly #host: DeliveryHost;
	readonly #connection: IrcConnection;
	readonly #mentions: MentionNotices;
	readonly #backlogs = new Map<string, Backlog>();
	/**
	 * The log position at login. Earlier private messages must be read from the log, because the gateway was
	 * not allowed to receive them before the person logged in.
	 */
	readonly #loginPosition: number;
	/**
	 * `waiting` lasts until the client has been told its nick. Once `closed`, the device's progress is no
	 * longer this delivery's to change, although the connection may still have lines to handle.
	 */
	#state: 'waiting' | 'delivering' | 'closed';
	#batchCount = 0;

	constructor(host: DeliveryHost, connection: IrcConnection, speaker: Speaker, device: Device) {
		this.#host = host;
		this.#connection = connection;
		this.speaker = speaker;
		this.device = device;
		this.#mentions = new MentionNotices(host, connection);
		this.written = new WrittenLines(connection, device, () => this.#save());
		this.#state = connection.hasEnded ? 'closed' : 'waiting';
		this.#loginPosition = host.position;
	}

	/** Whether the client gets this room's messages live, with no backlog pending. */
	isCurrent(room: string): boolean {
		if (this.#state === 'closed' || this.#backlogs.has(room)) return false;
		return room === privately ? this.#isDelivering : this.#connection.rooms.has(room);
	}

	/** The session ids under which this device has written. IRC clients display their own messages locally. */
	get clients(): readonly string[] {
		// The session id changes when a session expires, so record the current one.
		addClient(this.device, this.speaker.session.id);
		return this.device.clients;
	}

	get #isDelivering(): boolean {
		return this.#state === 'delivering';
	}

	get #rooms(): readonly string[] {
		const {rooms} = this.#connection;
		return this.#isDelivering ? [privately, ...rooms] : [...rooms];
	}

	#progressOf(room: string): Progress {
		const known = this.device.rooms.get(room);
		if (known) return known;
		const progress = new Progress('paused', this.#backlogs.get(room)?.next ?? this.#host.position);
		setRoom(this.device.rooms, room, progress);
		return progress;
	}

	/** Returns the PONG's callback, which marks everything sent before this PING as received. */
	onPing(): () => void {
		if (this.#state === 'closed') return () => {};
		const confirmWarning = this.written.onPing();
		const active = [...this.device.rooms].filter(([, progress]) => progress.isActive);
		const sent = active.map(([room, progress]) => [room, progress.sentThrough(this.#host.position)] as const);
		const mentioned = this.#mentions.isCurrent ? this.#host.position : undefined;
		return () => {
			confirmWarning();
			if (mentioned !== undefined) this.device.mentionsConfirmed = mentioned;
			for (const [room, position] of sent) this.device.rooms.get(room)?.confirm(position);
			for (const room of this.#rooms) {
				const progress = this.device.rooms.get(room);
				if (progress) setRoom(this.device.rooms, room, progress);
			}

			this.#save();
		};
	}

	#save(): void {
		if (this.#isDelivering) this.device.joined = [...this.#connection.rooms];
		this.#host.save([this.device]);
	}

	/** Starts delivering private messages. Call once the client has been told its nick. */
	beginPrivateMessages(): void {
		this.written.showWarning();
		addClient(this.device, this.speaker.session.id);
		if (this.#state !== 'waiting') return;
		this.#state = 'delivering';
		const recentStart = Math.max(0, this.#host.position - recentPositions);
		const replayStart = this.#canMarkHistory ? recentStart : this.#host.position;
		if (!this.device.rooms.has(privately) && !this.#fetchesHistory && replayStart > 0)
			this.#connection.notify(olderPrivateMessages);
		this.device.mentionsConfirmed ??= recentStart;
		void this.#mentions.sendMissed(this.device.mentionsConfirmed, this.device.joined);
		void this.begin(privately);
	}

	/** Tells the client about a message or an edit that addresses its user in a room that it has not joined. */
	sendMention(message: ChatMessage): void {
		if (this.#isDelivering) this.#mentions.onMessage(message);
	}

	/** Takes over the previous delivery's rooms, after a nick change has switched to another person. */
	continueFrom(earlier: Delivery): void {
		earlier.written.release();
		if (this.#state === 'closed') return;
		const {pings, rooms} = this.#connection;
		// Ping now, so that the messages sent so far are acknowledged for the previous device.
		void pings.ping();
		for (const room of rooms) {
			const progress = earlier.device.rooms.get(room);
			if (progress) setRoom(this.device.rooms, room, progress.clone());
			if (earlier.#backlogs.has(room)) void this.begin(room);
			else this.#goLive(room);
		}

		earlier.close(false);
		pings.onMessages();
	}

	/** Replays what the client missed in a room (or in private), then switches to live delivery. */
	async begin(room: string): Promise<void> {
		if (this.#state === 'closed') return;
		const progress = this.device.rooms.get(room);
		// A new device without history marks may be a script, whose output is no place for earlier private
		// messages.
		if (this.#fetchesHistory || (room === privately && !progress && !this.#canMarkHistory)) {
			this.#goLive(room);
			return;
		}

		const {position} = this.#host;
		const next = progress?.resumeAfter ?? Math.max(0, position - recentPositions);
		const backlog = {next, newAfter: position, leftOut: 0};
		this.#backlogs.set(room, backlog);
		try {
			if (progress && !progress.isActive) await this.#announceUnconfirmed(room, backlog, progress);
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
		this.#goLive(room);
	}

	#goLive(room: string): void {
		this.#progressOf(room).becomeLive();
		this.#backlogs.delete(room);
		this.#save();
	}

	/** Stops delivery for a room that the client has left. */
	end(room: string): void {
		if (this.#state === 'closed') return;
		this.#backlogs.delete(room);
		this.device.rooms.get(room)?.onParted(this.#host.position);
		this.#save();
	}

	/** Stops all delivery. `isLost`: the connection dropped, so unacknowledged messages must be resent. */
	close(isLost: boolean): void {
		if (this.#state === 'closed') return;
		const {position} = this.#host;
		if (isLost) for (const room of this.#rooms) this.device.rooms.get(room)?.onLost(position);
		for (const progress of this.device.rooms.values()) progress.onClosed(position);
		this.#backlogs.clear();
		this.#save();
		this.#state = 'closed';
	}

	/**
	 * Whether `bytes` of live messages, starting with `first`, can be sent now. If the messages are late, or
	 * the client is behind on reading or on answering pings, returns false and replays them once the client
	 * recovers. Messages delayed by more than `lateMs` are then marked as history.
	 */
	canSend(room: string, first: ChatMessage, bytes: number): boolean {
		const {pings, unreadBytes} = this.#connection;
		if (unreadBytes + bytes <= maxUnreadBytes && !pings.isLate && !this.#host.isLate(first)) return true;
		const next = first.position - 1;
		const backlog = {next, newAfter: next, leftOut: 0};
		const startedAt = performance.now();
		this.#backlogs.set(room, backlog);
		const progress = this.#progressOf(room);
		if (pings.isLate) progress.becomeStalled(next);
		else progress.becomePaused(next);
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

	/** Delivers a live private message if this person is one of its readers. */
	sendPrivate(message: ChatMessage): void {
		if (!this.isCurrent(privately) || !this.#isWanted(privately, message)) return;
		const {enabled, tags} = this.#connection;
		this.#updateQuery(message);
		if (!enabled.has('echo-message') && this.#isOwn(message)) return;
		const lines = toLines(message, tags, this.#envelopeOf(message));
		if (this.canSend(privately, message, Buffer.byteLength(lines))) this.#connection.deliver(lines);
	}

	/** Tells the client how many messages may be missing or repeated, for lack of an acknowledgement. */
	async #announceUnconfirmed(
		room: string,
		backlog: Backlog,
		{confirmed, sent, state}: Progress,
	): Promise<void> {
		const count = await this.#countMissed(room, backlog, confirmed, sent);
		if (count === 0) return;
		if (state === 'lost') this.#announce(room, noun => `${countOf(count, noun)} may be repeated`);
		else this.#announce(room, noun => `${countOf(count, noun)} may not have arrived`, confirmed);
	}

	/** Skips the oldest missed messages of a room if there are more than `maxMissed`, and tells the client. */
	async #skipOldest(room: string, backlog: Backlog): Promise<void> {
		const {maxMissed, position} = this.#host;
		const {next} = backlog;
		if (position - next <= maxMissed) return;
		const count = await this.#countMissed(room, backlog, next);
		if (count <= maxMissed) return;
		backlog.leftOut = count - maxMissed;
		this.#announce(
			room,
			noun => `you have missed ${countOf(count, noun)}: the first ${backlog.leftOut} are skipped`,
			next,
		);
	}

	/** Counts the missed messages in (`after`, `end`]; 0 if the replay is cancelled or the gateway stops. */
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

	/** Sends a notice about a room's history, with the CHATHISTORY command for `after` if given. */
	#announce(room: string, toText: (noun: string) => string, after?: number): void {
		const [to, noun, from] =
			room === privately ? [this.#connection.nick, 'private message', 'NICK'] : [room, 'message', room];
		const id = after !== undefined && formatMsgid(lineIdOf(after, 0, 1), this.#connection.tags.foundings);
		const help = id ? `; to read them: /quote CHATHISTORY AFTER ${from} msgid=${id} 100` : '';
		this.#connection.send(`NOTICE ${to} :${toText(noun)}${help}`);
	}

	/** Reads the next page of missed messages; undefined if the gateway is stopping. */
	async #readMissed(room: string, after: number, backlog: Backlog): Promise<MissedPart | undefined> {
		const {history, position} = this.#host;
		const isPrivateBuffer = room === privately;
		const latest = isPrivateBuffer && after < this.#loginPosition ? undefined : history.latest(after);
		const {end, messages} = latest
			? {end: position, messages: latest}
			: await (isPrivateBuffer ? history.privatePage(after, position) : history.page(room, after));
		if (!latest && end <= after) return undefined;
		const missed = messages.filter(message => this.#isMissed(room, message, backlog));
		return {end, isLast: latest !== undefined, messages: missed};
	}

	async #catchUp(room: string, backlog: Backlog): Promise<void> {
		// The replay is cancelled when the client disconnects or leaves the room.
		const isWaiting = () => this.#backlogs.get(room) === backlog;
		while (isWaiting()) {
			const part = await this.#readMissed(room, backlog.next, backlog);
			if (!part || !isWaiting()) return;
			let missed = part.messages.slice(backlog.leftOut);
			backlog.leftOut -= part.messages.length - missed.length;
			// Switch to live delivery synchronously, so that no message can arrive in between.
			if (part.isLast && missed.length === 0) {
				this.#goLive(room);
				return;
			}

			while (missed.length > 0 && isWaiting()) {
				// All rooms share the output, which another one may just have filled.
				if (this.#connection.unreadBytes <= partBytes)
					missed = missed.slice(this.#sendChunk(room, missed, backlog));
				await this.#connection.drained();
				await this.#connection.pings.ready();
			}

			if (missed.length === 0) backlog.next = part.end;
		}
	}

	/** Sends one chunk from the start of `messages`, and returns the number of messages sent. */
	#sendChunk(room: string, messages: readonly ChatMessage[], backlog: Backlog): number {
		const {pings, tags} = this.#connection;
		const progress = this.#progressOf(room);
		const [first] = messages as [ChatMessage];
		const isNewMessage = (message: ChatMessage) =>
			message.position > backlog.newAfter && !this.#host.isLate(message);
		const isNew = isNewMessage(first);
		// Divide the window among the rooms being replayed, since one PONG acknowledges all of them.
		const maxCount = pings.maxUnconfirmed / this.#backlogs.size;
		/** The lines to send, in log order. Consecutive lines for the same room or nick share a batch. */
		const groups: Array<{readonly target: string; readonly batch: Batch; readonly lines: string[]}> = [];
		let bytes = 0;
		let count = 0;
		for (const message of messages) {
			// Always send the first message, even if it has aged from new to history since `isNew` was computed.
			if ((count > 0 && isNewMessage(message) !== isNew) || count >= maxCount || bytes >= partBytes) break;
			const target = this.bufferOf(message);
			if (groups.at(-1)?.target !== target) groups.push({target, batch: this.#newBatch(), lines: []});
			const {batch, lines} = groups.at(-1)!;
			const toText = isNew ? toLines : toHistoryLines;
			this.#updateQuery(message);
			lines.push(toText(message, {...tags, batch: batch.id}, this.#envelopeOf(message)));
			bytes += Buffer.byteLength(lines.at(-1)!);
			count++;
		}

		backlog.next = messages[count - 1]!.position;
		progress.becomePaused(backlog.next);
		this.#save();
		for (const {batch, lines, target} of groups) {
			const text = lines.join('');
			this.#connection.deliver(isNew ? text : batch.enclose(`chathistory ${target}`, text));
		}

		return count;
	}

	/**
	 * Starts a CHATHISTORY reply for a room's canonical name, or for a query in any spelling. `linesOf` formats
	 * a message, and `send` sends the selected lines in a batch, which names its target canonically.
	 */
	beginHistory(target: string) {
		const {enclose, id} = this.#newBatch();
		const tags = {...this.#connection.tags, batch: id};
		let name = target.startsWith('#')
			? target
			: pseudoNickOf(nicksIn(target).map(nick => this.#host.currentNickOf(nick)));
		return {
			linesOf: (message: ChatMessage): readonly string[] => {
				// Only their own messages tell how a guest who has left spells their nick.
				if (!this.#isFromSelf(message)) name = this.bufferOf(message);
				this.#updateQuery(message);
				return toHistoryLines(message, tags, this.#envelopeOf(message)).split(/(?<=\n)/);
			},
			send: (lines: readonly string[]): void =>
				this.#connection.write(enclose(`chathistory ${name}`, lines.join(''))),
		};
	}

	/** Sends a CHATHISTORY TARGETS reply: rooms and nicks, each with the time of its latest message. */
	sendTargets(targets: ReadonlyArray<readonly [target: string, at: number]>): void {
		const {enclose, id} = this.#newBatch();
		const tag = id === undefined ? '' : `@batch=${id} `;
		const lines = targets.map(([target, at]) => {
			// The longest pseudo-nicks leave no room for the source, which is optional.
			const source = fitsQuery(target) ? `:${serverName} ` : '';
			return `${tag}${source}CHATHISTORY TARGETS ${target} ${new Date(at).toISOString()}\r\n`;
		});
		this.#connection.write(enclose('draft/chathistory-targets', lines.join('')));
	}

	#newBatch(): Batch {
		if (!this.#connection.enabled.has('batch')) return {id: undefined, enclose: (_, lines) => lines};
		const id = `history${++this.#batchCount}`;
		const lineOf = (text: string) => formatLine(`:${serverName} BATCH ${text}`);
		return {id, enclose: (type, lines) => lineOf(`+${id} ${type}`) + lines + lineOf(`-${id}`)};
	}

	get #fetchesHistory(): boolean {
		return this.#connection.enabled.has('draft/chathistory');
	}

	get #canMarkHistory(): boolean {
		const {enabled} = this.#connection;
		return enabled.has('batch') || enabled.has('server-time');
	}

	#isWanted(room: string, message: ChatMessage): boolean {
		if (room === privately) return message.target?.readers?.includes(this.speaker.person) === true;
		return !isPrivate(message) && roomOf(message) === room;
	}

	/** Whether a message should be included in the replay for this client. */
	#isMissed(room: string, message: ChatMessage, {newAfter}: Backlog): boolean {
		if (!this.#isWanted(room, message)) return false;
		// Clients display their own topic change only when the server echoes it.
		const isTopic = message.position > newAfter && message.target?.isTopic;
		const isShown = this.#isOwn(message) && !isTopic;
		return !isShown || this.#connection.enabled.has('echo-message');
	}

	/** Whether this device sent the message, and has therefore already displayed it. */
	#isOwn({client}: ChatMessage): boolean {
		return this.clients.includes(client);
	}

	/** Whether this person wrote the private message, on any device and under any nick. */
	#isFromSelf({target}: ChatMessage): boolean {
		return target?.readers?.[0] === this.speaker.person;
	}

	/**
	 * Whether a message belongs to this person's query with `target`, a nick or a pseudo-nick, or to any of
	 * their queries if it is null.
	 */
	isWith(target: string | null, message: ChatMessage): boolean {
		if (!this.#isWanted(privately, message)) return false;
		if (target === null) return true;
		const wanted = pseudoNickOf(nicksIn(target).map(nick => this.#host.renames.nickOf(nick)));
		return foldName(this.bufferOf(message)) === foldName(wanted);
	}

	/** Returns a filter that covers the messages for which `isWith` holds. */
	filterOfQuery(target: string): ConversationFilter {
		const {renames} = this.#host;
		const nicks = nicksIn(target).map(nick => renames.nickOf(nick));
		// `safeNick` shows a character as `?` if it is not sure of it, so such a name tells nothing.
		return target.includes('?') ? {room: privately} : filterOfConversation(`@${nicks.join()}`, renames);
	}

	/**
	 * Returns the buffer in which a client displays a message: the room, or the query with the other readers.
	 */
	bufferOf(message: ChatMessage): string {
		if (!isPrivate(message)) return roomOf(message);
		const author = this.#host.renames.authorOf(message);
		if (!isGroup(message) && !this.#isFromSelf(message)) return safeNick(author);
		const own = message.target!.readers!.indexOf(this.speaker.person);
		return pseudoNickOf([author, ...this.#host.recipientsOf(message)].toSpliced(own, 1).map(safeNick));
	}

	/**
	 * Addresses a message. A private one gets current nicks, so that the client files it in the right query.
	 */
	#envelopeOf(message: ChatMessage): Envelope {
		if (!isPrivate(message)) return roomEnvelopeOf(message);
		const [nick, query] = [safeNick(this.#connection.nick!), this.bufferOf(message)];
		const isFromSelf = this.#isFromSelf(message);
		if (!isGroup(message))
			return isFromSelf ? {mask: maskOf(nick), to: query} : {mask: maskOf(query), to: nick};
		const author = isFromSelf ? undefined : safeNick(this.#host.renames.authorOf(message));
		return groupEnvelopeOf(groupKey(message.target!.readers!), query, nick, author);
	}

	/** Renames the client's query with a message's group, if one of its people has a new nick. */
	#updateQuery(message: ChatMessage): void {
		if (!isGroup(message) || this.#state === 'closed') return;
		const [key, query] = [groupKey(message.target!.readers!), this.bufferOf(message)];
		const former = fitsQuery(query) && moveQuery(this.device.queries, key, query);
		if (former) this.#connection.write(`:${groupMaskOf(former, key)} NICK :${query}\r\n`);
	}
}
