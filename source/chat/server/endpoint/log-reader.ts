import type {Slot} from '../../../consensus/index.ts';
import {
	type MessageRange,
	maxConcurrentReads,
	type NumberedRead,
	type ReadRequest,
	type SlotReport,
} from '../../model/protocol/events.ts';
import {estimateBytes} from '../../model/protocol/slow-links.ts';
import {
	createSectionTest,
	createTest,
	type ResolvedFilter,
	type SectionTest,
} from '../../model/state/message-filter.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import {CandidateFinder, type LastEditOf} from './candidate-finder.ts';
import type {ClientConnection} from './client-connection.ts';
import {isNewcomerShare} from './fair-share.ts';
import type {EndpointLimits} from './limits.ts';
import type {MessageGate} from './message-gate.ts';
import {
	type InTurn,
	type Positions,
	type ReadableSection,
	type ReadSection,
	type Section,
	SectionBuffer,
} from './section-buffer.ts';
import type {ReadMessages} from './subscriptions.ts';
import {ThreadWalk} from './thread-walk.ts';
import type {WorkScheduler} from './work-scheduler.ts';

const positionsOf = ({position}: ChatMessage): Positions => ({after: position - 1, end: position});

/** How one read finds its messages. */
type Finder = {
	/** Selects the sections to read. */
	readonly isWanted: SectionTest;
	/** Resolves with the positions in a range of a section that may match, once each and in any order. */
	readonly find: (section: ReadableSection, range: Positions) => Promise<number[]>;
};

/** The endpoint's interface to the chat log. */
export type LogHandlers = {
	readonly readMessages: ReadMessages;
	readonly lastEditOf: LastEditOf;
	/** See `ChatLog.readSlot`. */
	readonly readSlot: (slot: Slot) => Promise<SlotReport & {readonly after: number; readonly end: number}>;
	readonly readSection: ReadSection;
	/** See `ChatLog.skipTo`. */
	readonly skipTo: (isWanted: SectionTest, position: number, by: -1 | 1) => number;
	/** Returns the position of the last message in the log. Called when the first client subscribes. */
	readonly lastPosition: () => number;
	/** Reports that a handler failed because of a bug or a disk error. */
	readonly onError: (error: unknown) => void;
};

export type LogReaderOptions = Omit<LogHandlers, 'lastPosition'> & {
	readonly gate: MessageGate;
	readonly scheduler: Pick<WorkScheduler, 'add'>;
	readonly limits: Pick<EndpointLimits, 'pageBytes' | 'searchedBytes'>;
	/** Returns the id of the person who owns a nick. */
	readonly ownerOf: (nick: string) => string | undefined;
	readonly ownersOf: (nick: string, isAsking: (person: string) => boolean) => Partial<MessageRange>;
};

/**
 * Answers clients' `read` requests by scanning the log one section at a time. Only the sections that the
 * index cannot rule out are read, and only the messages that may match are decoded. Every step is a turn of
 * the scheduler, so the reads of one connection advance side by side, and yield to other clients.
 *
 * Other people's private messages are removed before anything is matched. Otherwise, the time that a search
 * takes would reveal their texts.
 */
export class LogReader {
	readonly #options: LogReaderOptions;
	/** The unanswered reads of each connection, oldest first. */
	readonly #reads = new WeakMap<ClientConnection, Set<Promise<void>>>();
	/** The thread that each connection has begun to read. */
	readonly #threads = new WeakMap<ClientConnection, ThreadWalk>();

	constructor(options: LogReaderOptions) {
		this.#options = options;
	}

	/** Answers a request, unless the connection already has `maxConcurrentReads` in progress. */
	async answer(connection: ClientConnection, request: NumberedRead): Promise<void> {
		const reads = this.#reads.get(connection) ?? new Set();
		if (reads.size >= maxConcurrentReads) return;
		// Each running read holds up to a page in memory, so a newcomer's reads run one after another.
		const previous = isNewcomerShare(connection.sharePath[0] ?? '') ? [...reads].at(-1) : undefined;
		const read = Promise.resolve(previous).then(() => this.#answer(connection, request));
		this.#reads.set(connection, reads.add(read));
		await read;
		reads.delete(read);
	}

	async #answer(connection: ClientConnection, {id, bytes, name, ...request}: NumberedRead): Promise<void> {
		try {
			const {limit, slot} = request;
			const range = await (slot === undefined
				? this.#read(connection, request, bytes)
				: this.#inTurn(connection, () => this.#readSlot(connection, slot, limit)));
			// A read takes several turns, during which a person may lose access or leave a gateway.
			const messages = range.messages.filter(message => connection.mayRead(message));
			const owners =
				name !== undefined && this.#options.ownersOf(name, person => connection.isAmong([person]));
			connection.announcePage(messages);
			this.#options.gate.answer(connection, id, {...range, messages, ...owners});
		} catch (error) {
			connection.refuse('this replica cannot read its chat log: try another');
			this.#options.onError(error);
		}
	}

	/** Runs `work` as one turn of the scheduler. */
	#inTurn<Result>({sharePath}: ClientConnection, work: () => Result | Promise<Result>): Promise<Result> {
		return new Promise((resolve, reject) => {
			this.#options.scheduler.add(sharePath, () => Promise.resolve().then(work).then(resolve, reject));
		});
	}

	async #readSlot(connection: ClientConnection, slot: Slot, limit: number): Promise<MessageRange> {
		const {limits, readMessages, readSlot} = this.#options;
		const {after, end, ...report} = await readSlot(slot);
		const mayRead = (message: ChatMessage) => connection.mayRead(message);
		const {messages} = await readMessages(after, Math.min(limit, end - after), limits.pageBytes, mayRead);
		return {after, end, messages: messages.filter(mayRead), slot: report};
	}

	async #read(
		connection: ClientConnection,
		{after, before, by, limit, thread, ...wanted}: ReadRequest,
		maxBytes = Number.POSITIVE_INFINITY,
	): Promise<MessageRange> {
		const {limits, ownerOf, readSection, skipTo} = this.#options;
		const filter = {...wanted, author: wanted.from === undefined ? undefined : ownerOf(wanted.from)};
		const passes = createTest(filter);
		const end = before === undefined ? (await readSection(Number.POSITIVE_INFINITY)).end : before - 1;
		const mayRead = (readers: readonly string[]) => connection.isAmong(readers);
		const scanned = new SectionBuffer(readSection, mayRead);
		const others = new SectionBuffer(readSection, mayRead);
		const finder =
			thread === undefined || after >= end
				? this.#filterFinder(connection, filter, others)
				: await this.#threadFinder(connection, thread, others);
		const page = new Page({limit, maxBytes, pageBytes: limits.pageBytes});
		const isBackward = by < 0;
		/** Returns the part of the requested range that comes after `searched` in the direction of the read. */
		const beyond = (searched: Positions): Positions =>
			isBackward ? {after, end: searched.after} : {after: searched.end, end};

		let rest: Positions = {after, end};
		/** How many candidates to read at once. It doubles as long as too few of them match. */
		let batchSize = limit;
		while (rest.after < rest.end && !page.isFull) {
			if (scanned.bytesRead > 0 && scanned.bytesRead + others.bytesRead >= limits.searchedBytes) break;
			// Several searches page through much of the log, so their pages end where the next one rereads nothing.
			if (filter.any && page.isHalfFull) break;
			const next = skipTo(finder.isWanted, isBackward ? rest.end : rest.after + 1, by);
			rest = isBackward ? {after, end: Math.max(after, next)} : {after: Math.min(end, next - 1), end};
			if (rest.after === rest.end) break;
			const section = await scanned.read(next);
			// Stop if this replica has not applied that part of the log yet, or if the client has disconnected.
			if (section.end < next || connection.isClosed) break;

			const range = {after: Math.max(rest.after, section.after), end: Math.min(rest.end, section.end)};
			const candidates = await finder.find(section, range);
			candidates.sort((one, other) => by * (one - other));
			for (; candidates.length > 0 && !page.isFull; batchSize *= 2) {
				const current = await this.#readCurrent(connection, section.whole, candidates.splice(0, batchSize));
				const found = await this.#inTurn(connection, () => current.filter(passes));
				page.fill(isBackward ? found.reverse() : found);
			}

			// A full page ends at its last message, because the section may have further matches.
			rest = beyond(page.isFull ? positionsOf(page.messages.at(-1)!) : range);
		}

		if (thread !== undefined && rest.after === rest.end) this.#threads.delete(connection);
		const {messages} = page;
		return isBackward
			? {after: rest.end, end, messages: messages.reverse()}
			: {after, end: rest.after, messages};
	}

	/** `others` reads the sections in which messages were edited. */
	#filterFinder(connection: ClientConnection, filter: ResolvedFilter, others: SectionBuffer): Finder {
		const inTurn: InTurn = work => this.#inTurn(connection, work);
		const finder = new CandidateFinder(filter, others, this.#options.lastEditOf, inTurn);
		return {
			isWanted: createSectionTest(filter, readers => connection.isAmong(readers)),
			find: (section, range) => finder.find(section, range),
		};
	}

	/** `others` reads the thread's sections that precede the requested range. */
	async #threadFinder(connection: ClientConnection, asked: number, others: SectionBuffer): Promise<Finder> {
		const inTurn: InTurn = work => this.#inTurn(connection, work);
		const known = this.#threads.get(connection);
		const walk = known?.asked === asked ? known : await ThreadWalk.begin(asked, others, inTurn);
		this.#threads.set(connection, walk);
		const mayHaveThread = createSectionTest(walk.filter, readers => connection.isAmong(readers));
		const isWanted: SectionTest = (summary, end) => end >= walk.root && mayHaveThread(summary, end);
		const find: Finder['find'] = async (section, range) => {
			while (walk.through < section.after && !connection.isClosed) {
				const next = this.#options.skipTo(isWanted, walk.through + 1, 1);
				if (next > section.after) break;
				const earlier = await others.read(next);
				await inTurn(() => walk.add(earlier));
			}

			await inTurn(() => walk.add(section));
			return walk.positionsIn(range);
		};
		return {isWanted, find};
	}

	/**
	 * Reads the messages at these positions of a section that the connection may see, verified, with their
	 * current texts and in log order. It takes several turns if their edits are far apart.
	 */
	async #readCurrent(
		connection: ClientConnection,
		section: Section,
		positions: readonly number[],
	): Promise<ChatMessage[]> {
		const wanted = new Set(positions);
		const isWanted = (message: ChatMessage) => connection.mayRead(message) && wanted.has(message.position);
		const messages: ChatMessage[] = [];
		const sorted = positions.toSorted((one, other) => one - other);
		let end = 0;
		for (const [index, first] of sorted.entries()) {
			if (first <= end) continue;
			if (connection.isClosed) break;
			const count = sorted.at(-1)! - first + 1;
			const range = await this.#inTurn(connection, () =>
				this.#options.readMessages(first - 1, count, Number.POSITIVE_INFINITY, isWanted, {
					section,
					positions: sorted.slice(index),
				}),
			);
			messages.push(...range.messages.filter(isWanted));
			end = range.end;
		}

		return messages;
	}
}

type PageLimits = {
	/** The maximum number of messages that the client has asked for. */
	readonly limit: number;
	/** The size that the client has asked for. The message that reaches it is the last of the page. */
	readonly maxBytes: number;
	/** The replica's own limit on the size, which protects its send queue. */
	readonly pageBytes: number;
};

/** Collects the messages of one answer, in the order in which they are found. */
class Page {
	readonly messages: ChatMessage[] = [];
	readonly #limits: PageLimits;
	#bytes = 0;
	/** The bytes that JSON adds to the texts, up to five per character. They count against the send queue. */
	#escapeBytes = 0;

	constructor(limits: PageLimits) {
		this.#limits = limits;
	}

	get isFull(): boolean {
		return this.#share >= 1;
	}

	get isHalfFull(): boolean {
		return this.#share >= 0.5;
	}

	/** How much is used of the nearest limit. */
	get #share(): number {
		const {limit, maxBytes, pageBytes} = this.#limits;
		return Math.max(
			this.messages.length / limit,
			this.#bytes / maxBytes,
			(this.#bytes + this.#escapeBytes) / pageBytes,
		);
	}

	/** Adds messages until the page is full. */
	fill(messages: readonly ChatMessage[]): void {
		for (const message of messages) {
			if (this.isFull) return;
			this.#bytes += estimateBytes(message);
			this.#escapeBytes += JSON.stringify(message.text).length - message.text.length;
			this.messages.push(message);
		}
	}
}
