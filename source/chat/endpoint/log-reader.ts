import type {Slot} from '../../consensus/index.ts';
import {encodeMessagePage} from '../protocol/client-codec.ts';
import type {MessageRange, ReadRequest, SlotReport} from '../protocol/events.ts';
import {createPattern, createTest, hasMatch} from '../state/message-filter.ts';
import type {ChatMessage} from '../state/types.ts';
import type {ClientConnection} from './client-connection.ts';
import type {EndpointLimits} from './limits.ts';
import {estimateBytes, type ReadMessages} from './subscriptions.ts';
import type {WorkScheduler} from './work-scheduler.ts';

/** The endpoint's interface to the chat log. */
export type LogHandlers = {
	readonly readMessages: ReadMessages;
	/** See `References.hasEdits`. */
	readonly hasEdits: (after: number, end: number) => boolean;
	/** See `ChatLog.readSlot`. */
	readonly readSlot: (slot: Slot) => Promise<SlotReport & {readonly after: number; readonly end: number}>;
	/**
	 * Reads the raw lines of the log section that contains `position`, or of the last section. The section
	 * covers the positions in (`after`, `end`]. `spare` is a buffer that may be reused for the result.
	 */
	readonly readSection: (
		position: number,
		spare?: Buffer,
	) => Promise<{readonly after: number; readonly end: number; readonly bytes: Buffer}>;
	/** Returns the position of the last message in the log. Called when the first client subscribes. */
	readonly lastPosition: () => number;
	/** Reports that a handler failed because of a bug or a disk error. */
	readonly onError: (error: unknown) => void;
};

export type LogReaderOptions = LogHandlers & {
	readonly scheduler: WorkScheduler;
	readonly limits: Pick<EndpointLimits, 'pageBytes' | 'searchedBytes'>;
};

/**
 * Answers clients' `read` requests by scanning the log one section at a time, yielding to other clients
 * between sections. Sections that cannot contain a match are not decoded.
 */
export class LogReader {
	readonly #options: LogReaderOptions;
	/** Connections with a read in progress. Further read requests from them are ignored until it completes. */
	readonly #reading = new Set<ClientConnection>();

	constructor(options: LogReaderOptions) {
		this.#options = options;
	}

	async answer(connection: ClientConnection, request: ReadRequest): Promise<void> {
		if (this.#reading.has(connection)) return;
		this.#reading.add(connection);
		try {
			const {limit, slot} = request;
			const range = await (slot === undefined
				? this.#read(connection, request)
				: this.#readSlot(connection, slot, limit));
			this.#reading.delete(connection);
			connection.socket.emit('read', encodeMessagePage({...range, isLive: false}));
		} catch (error) {
			this.#reading.delete(connection);
			connection.refuse('this replica cannot read its chat log: try another');
			this.#options.onError(error);
		}
	}

	async #readSlot(connection: ClientConnection, slot: Slot, limit: number): Promise<MessageRange> {
		const {limits, readMessages, readSlot, scheduler} = this.#options;
		await new Promise<void>(resolve => scheduler.add(connection.sharePath, resolve));
		const {after, end, ...report} = await readSlot(slot);
		const {messages} = await readMessages(after, Math.min(limit, end - after), limits.pageBytes);
		return {after, end, messages: messages.filter(message => connection.mayRead(message)), slot: report};
	}

	async #read(
		connection: ClientConnection,
		{after, before, by, limit, ...filter}: ReadRequest,
	): Promise<MessageRange> {
		const {hasEdits, limits, readMessages, readSection, scheduler} = this.#options;
		const pattern = createPattern(filter);
		const passes = createTest(filter);
		const test = (message: ChatMessage) => connection.mayRead(message) && passes(message);
		const messages: ChatMessage[] = [];
		let [messageBytes, searchedBytes] = [0, 0];
		const isFull = () => messages.length >= limit || messageBytes >= limits.pageBytes;
		const end = before === undefined ? (await readSection(Number.POSITIVE_INFINITY)).end : before - 1;
		let spare: Buffer = Buffer.alloc(0);
		/** The range of positions that remains to be searched. */
		let rest = {after, end};
		while (rest.after < rest.end && searchedBytes < limits.searchedBytes && !isFull()) {
			const section = await readSection(by < 0 ? rest.end : rest.after + 1, spare);
			// Stop if this replica has not applied that part of the log yet, or if the client has disconnected.
			if (section.end < (by < 0 ? rest.end : rest.after + 1) || connection.isClosed) break;
			const {bytes} = section;
			if (bytes.length > spare.length) spare = bytes;
			searchedBytes += bytes.length;
			const hasHit = await new Promise<boolean>(resolve =>
				scheduler.add(connection.sharePath, () =>
					resolve(!pattern || hasMatch(bytes.toString('latin1'), pattern, test)),
				),
			);
			const from = Math.max(rest.after, section.after);
			const to = Math.min(rest.end, section.end);
			rest = by < 0 ? {after, end: from} : {after: to, end};
			// Don't skip a section with edited messages: their current text is in later lines, and may match.
			if (!hasHit && !(filter.text && hasEdits(from, to))) continue;
			// Read the range again with checksums verified, which `ChatLog.readSection` skips.
			const range = await readMessages(from, to - from, Number.POSITIVE_INFINITY);
			// If the log starts after `from`, the result can extend past `to`.
			const found = range.messages.filter(message => message.position <= to && test(message));
			for (const message of by < 0 ? found.reverse() : found) {
				messageBytes += estimateBytes(message);
				messages.push(message);
				if (!isFull()) continue;
				const {position} = message;
				rest = by < 0 ? {after, end: position - 1} : {after: position, end};
				break;
			}
		}

		return by < 0 ? {after: rest.end, end, messages: messages.reverse()} : {after, end: rest.after, messages};
	}
}
