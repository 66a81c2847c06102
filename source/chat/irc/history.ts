import type {ClientStore} from '../client/client-store.ts';
import {readAll} from '../client/log-reads.ts';
import {isUnloaded} from '../client/message-history.ts';
import type {MessageRange, ReadRequest} from '../protocol/events.ts';
import {isPrivate, privately, roomOf} from '../state/rooms.ts';
import type {ChatMessage} from '../state/types.ts';

const pageMessages = 500;
/** Many clients that return at once read the same pages. */
const keptPages = 20;

/** The messages that were written before somebody joined or returned: from memory, and from the log in pages. */
export class History {
	readonly #store: ClientStore;
	readonly #pages = new Map<string, Promise<MessageRange>>();

	constructor(store: ClientStore) {
		this.#store = store;
	}

	/** Everything after this position is in memory, so that whoever has read the log up to there can go on without a gap. */
	get #start(): number {
		const [first] = this.#store.getSnapshot().entries;
		return isUnloaded(first) ? first.position : 0;
	}

	/** Messages have lost their texts: what was read before has them. */
	onRedacted(): void {
		this.#pages.clear();
	}

	/** All messages after a position; undefined if the log has to be read first. */
	latest(after: number): readonly ChatMessage[] | undefined {
		if (after < this.#start) return undefined;
		const {messages} = this.#store.getSnapshot();
		return messages.slice(messages.findLastIndex(({position}) => position <= after) + 1);
	}

	/** Some of the messages of a room after a position. */
	async page(room: string, after: number): Promise<MessageRange> {
		// Clients that have received nearly the same get the same page.
		const first = after - (after % pageMessages);
		const before = this.#start + 1;
		const page = await this.#readPage({after: first, before, by: 1, limit: pageMessages, room, text: ''});
		return {...page, messages: page.messages.filter(({position}) => position > after)};
	}

	/** Some of the messages after a position, up to another one, that the gateway may read now and not everybody. */
	privatePage(after: number, end: number): Promise<MessageRange> {
		const before = end + 1;
		return readAll(this.#store.read, {after, before, by: 1, limit: pageMessages, room: privately, text: ''});
	}

	/** The position after which there are the last `count` messages of a room, or all of them. */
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
		// The pages that were used last are last.
		this.#pages.delete(key);
		this.#pages.set(key, page);
		page.catch(() => this.#pages.delete(key));
		if (this.#pages.size > keptPages) this.#pages.delete(this.#pages.keys().next().value!);
		return page;
	}
}
