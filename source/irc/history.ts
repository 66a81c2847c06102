import {emptyRange, readAll, readParts} from '../chat/client/reading/log-reads.ts';
import {maxMentions, readMentions} from '../chat/client/reading/mentions.ts';
import type {ClientStore} from '../chat/client/store/client-store.ts';
import {isUnloaded} from '../chat/client/store/message-history.ts';
import type {MessageRange, ReadRequest} from '../chat/model/protocol/events.ts';
import {isPrivate, privately, roomOf} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {isMentionOf} from '../chat/model/text/addressing.ts';

const pageMessages = 500;
/** Size of the LRU page cache. Clients that reconnect at the same time tend to read the same pages. */
const keptPages = 20;
/** How many positions before a device's absence are searched for mentions that edits have added since. */
const editedPositions = 10_000;

/** Reads past messages for replay: recent ones from memory, older ones from the log in pages. */
export class History {
	readonly #store: ClientStore;
	readonly #pages = new Map<string, Promise<MessageRange>>();
	/** The position of the latest amendment that the gateway has received. */
	#lastAmendment = 0;

	constructor(store: ClientStore) {
		this.#store = store;
	}

	/** The position after which every message is in memory. A replay reads the log up to here. */
	get #start(): number {
		const [first] = this.#store.getSnapshot().entries;
		return isUnloaded(first) ? first.position : 0;
	}

	/** Clears the page cache, which may hold messages as they were before an amendment or a redaction. */
	clear(): void {
		this.#pages.clear();
	}

	onAmended(position: number): void {
		this.#lastAmendment = position;
		this.clear();
	}

	/** Returns all messages after a position, or undefined if some of them are not in memory. */
	latest(after: number): readonly ChatMessage[] | undefined {
		if (after < this.#start) return undefined;
		const {messages} = this.#store.getSnapshot();
		return messages.slice(messages.findLastIndex(({position}) => position <= after) + 1);
	}

	/**
	 * Returns the latest mentions of a nick that were written or edited after a position, and satisfy `passes`.
	 */
	async mentions(
		nicks: readonly string[],
		after: number,
		passes: (message: ChatMessage) => boolean,
	): Promise<readonly ChatMessage[]> {
		const isWanted = (message: ChatMessage) =>
			(message.lastEdit ?? message.position) > after && passes(message);
		const mayBeEdited = after < Math.max(this.#start, this.#lastAmendment);
		const from = mayBeEdited ? Math.max(0, after - editedPositions) : after;
		const latest = this.latest(from)?.filter(message => isWanted(message) && isMentionOf(message, nicks));
		return (
			latest?.slice(-maxMentions) ??
			readMentions(this.#store.read, nicks, from, this.#store.receivedPosition, isWanted)
		);
	}

	/** Reads the next page of a room's messages after a position from the log. */
	async page(room: string, after: number): Promise<MessageRange> {
		// Align pages, so that clients at nearby positions share a cache entry.
		const first = after - (after % pageMessages);
		const before = this.#start + 1;
		const page = await this.#readPage({after: first, before, by: 1, limit: pageMessages, room, text: ''});
		return {...page, messages: page.messages.filter(({position}) => position > after)};
	}

	/**
	 * Reads the next page of private messages in (`after`, `end`] that the gateway may currently read. It takes
	 * one request and may be empty, so that the caller can stop as soon as its client has left. Not cached.
	 */
	async privatePage(after: number, end: number): Promise<MessageRange> {
		const wanted = {after, before: end + 1, by: 1, limit: pageMessages, room: privately, text: ''} as const;
		const {value: page} = await readParts(this.#store.read, wanted).next();
		return page ?? emptyRange(after);
	}

	/** Returns the position just before a room's last `count` messages, or before all if there are fewer. */
	async startOfLast(count: number, room: string): Promise<number> {
		const start = this.#start;
		const latest = this.latest(start)!.filter(message => !isPrivate(message) && roomOf(message) === room);
		const {messages} =
			latest.length < count
				? await this.#readPage({after: 0, before: start + 1, by: -1, limit: count, room, text: ''})
				: {messages: []};
		const [first] = [...messages, ...latest].slice(-count);
		return first ? first.position - 1 : start;
	}

	#readPage(wanted: ReadRequest): Promise<MessageRange> {
		const key = JSON.stringify(wanted);
		const page = this.#pages.get(key) ?? readAll(this.#store.read, wanted);
		// Reinsert the page to mark it most recently used.
		this.#pages.delete(key);
		this.#pages.set(key, page);
		page.catch(() => this.#pages.delete(key));
		if (this.#pages.size > keptPages) this.#pages.delete(this.#pages.keys().next().value!);
		return page;
	}
}
