import type {Slot} from '../../../consensus/index.ts';
import {
	type MessageRange,
	maxConcurrentReads,
	type NumberedRead,
	type ReadRequest,
	type SlotReport,
} from '../../model/protocol/events.ts';
import {estimateBytes} from '../../model/protocol/slow-links.ts';
import {decodeLogLines} from '../../model/state/log-lines.ts';
import {
	createEditTest,
	createPrefilter,
	createTest,
	decodeCandidates,
	type MessageTest,
	type Prefilter,
	type ResolvedFilter,
} from '../../model/state/message-filter.ts';
import {isUnbounded, type Period, reachesInto, timeSpanOf} from '../../model/state/period.ts';
import {type ReadableLines, readableLines} from '../../model/state/readable-lines.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import type {ClientConnection} from './client-connection.ts';
import {isNewcomerShare} from './fair-share.ts';
import type {EndpointLimits} from './limits.ts';
import type {MessageGate} from './message-gate.ts';
import type {ReadMessages} from './subscriptions.ts';
import type {WorkScheduler} from './work-scheduler.ts';

/** The positions in (`after`, `end`]. */
type Positions = {readonly after: number; readonly end: number};

const positionsOf = ({position}: ChatMessage): Positions => ({after: position - 1, end: position});

/** The raw lines of the messages at a range of positions. */
type Section = Positions & {readonly bytes: Buffer};

/** A section as one connection may see it. Its lines are filtered on first use, within a scheduler turn. */
type ReadableSection = Positions & {readonly lines: () => ReadableLines};

/** A lower bound on the length of a message's line. */
const minLineBytes = 64;

/** The endpoint's interface to the chat log. */
export type LogHandlers = {
	readonly readMessages: ReadMessages;
	/** Returns the position of a message's latest edit, if it has one. */
	readonly lastEditOf: (position: number) => number | undefined;
	/** See `ChatLog.readSlot`. */
	readonly readSlot: (slot: Slot) => Promise<SlotReport & {readonly after: number; readonly end: number}>;
	/** See `ChatLog.readSection`. */
	readonly readSection: (position: number, spare?: Buffer) => Promise<Section>;
	/** See `ChatLog.skipTo`. */
	readonly skipTo: (period: Period, position: number, by: -1 | 1) => number;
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
 * Answers clients' `read` requests by scanning the log one section at a time. Only the messages that may
 * match are decoded. Every step is a turn of the scheduler, so the reads of one connection
 * advance side by side, and yield to other clients.
 *
 * Other people's private messages are removed before anything is matched. Otherwise, the time that a search
 * takes would reveal their texts.
 */
export class LogReader {
	readonly #options: LogReaderOptions;
	/** The unanswered reads of each connection, oldest first. */
	readonly #reads = new WeakMap<ClientConnection, Set<Promise<void>>>();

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
		{after, before, by, limit, ...wanted}: ReadRequest,
		maxBytes = Number.POSITIVE_INFINITY,
	): Promise<MessageRange> {
		const {lastEditOf, limits, ownerOf, readSection, skipTo} = this.#options;
		const filter = {...wanted, author: wanted.from === undefined ? undefined : ownerOf(wanted.from)};
		const passes = createTest(filter);
		const end = before === undefined ? (await readSection(Number.POSITIVE_INFINITY)).end : before - 1;
		const scanned = new SectionBuffer(readSection, connection);
		const edits = new SectionBuffer(readSection, connection);
		const finder = new CandidateFinder(filter, edits, lastEditOf, work => this.#inTurn(connection, work));
		const page = new Page({limit, maxBytes, pageBytes: limits.pageBytes});
		const isBackward = by < 0;
		/** Returns the part of the requested range that comes after `searched` in the direction of the read. */
		const beyond = (searched: Positions): Positions =>
			isBackward ? {after, end: searched.after} : {after: searched.end, end};

		let rest: Positions = {after, end};
		/** How many candidates to read at once. It doubles as long as too few of them match. */
		let batchSize = limit;
		while (rest.after < rest.end && !page.isFull) {
			if (scanned.bytesRead + edits.bytesRead >= limits.searchedBytes) break;
			const next = skipTo(filter, isBackward ? rest.end : rest.after + 1, by);
			rest = isBackward ? {after, end: Math.max(after, next)} : {after: Math.min(end, next - 1), end};
			if (rest.after === rest.end) break;
			const section = await scanned.read(next);
			// Stop if this replica has not applied that part of the log yet, or if the client has disconnected.
			if (section.end < next || connection.isClosed) break;

			const range = {after: Math.max(rest.after, section.after), end: Math.min(rest.end, section.end)};
			const candidates = await finder.find(section, range);
			candidates.sort((one, other) => by * (one - other));
			for (; candidates.length > 0 && !page.isFull; batchSize *= 2) {
				const current = await this.#readCurrent(connection, candidates.splice(0, batchSize));
				const found = await this.#inTurn(connection, () => current.filter(passes));
				page.fill(isBackward ? found.reverse() : found);
			}

			// A full page ends at its last message, because the section may have further matches.
			rest = beyond(page.isFull ? positionsOf(page.messages.at(-1)!) : range);
		}

		const {messages} = page;
		return isBackward
			? {after: rest.end, end, messages: messages.reverse()}
			: {after, end: rest.after, messages};
	}

	/**
	 * Reads the messages at these positions that the connection may see, verified, with their current texts and
	 * in log order. It takes several turns if their edits are far apart.
	 */
	async #readCurrent(connection: ClientConnection, positions: readonly number[]): Promise<ChatMessage[]> {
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
				this.#options.readMessages(first - 1, count, Number.POSITIVE_INFINITY, isWanted, sorted.slice(index)),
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
		const {limit, maxBytes, pageBytes} = this.#limits;
		return (
			this.messages.length >= limit || this.#bytes >= maxBytes || this.#bytes + this.#escapeBytes >= pageBytes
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

/** Runs `work` as one turn of the scheduler. */
type InTurn = <Result>(work: () => Result) => Promise<Result>;

/** The positions of a message, and of its latest edit, which is in a later section. */
type DistantEdit = {readonly position: number; readonly edit: number};

/** Finds the messages that may pass a filter, as written or as edited. */
class CandidateFinder {
	readonly #period: Period;
	readonly #prefilter: Prefilter | undefined;
	readonly #passes: MessageTest;
	readonly #editPasses: MessageTest;
	readonly #searchesText: boolean;
	readonly #edits: SectionBuffer;
	readonly #lastEditOf: LogHandlers['lastEditOf'];
	readonly #inTurn: InTurn;

	/** `edits` reads the later sections in which messages were edited. */
	constructor(
		filter: ResolvedFilter,
		edits: SectionBuffer,
		lastEditOf: LogHandlers['lastEditOf'],
		inTurn: InTurn,
	) {
		this.#period = filter;
		this.#prefilter = createPrefilter(filter);
		this.#passes = createTest(filter);
		this.#editPasses = createEditTest(filter);
		this.#searchesText = Boolean(filter.text);
		this.#edits = edits;
		this.#lastEditOf = lastEditOf;
		this.#inTurn = inTurn;
	}

	/** Resolves with the positions in a range of the section that may match, once each and in any order. */
	async find(section: ReadableSection, range: Positions): Promise<number[]> {
		const {candidates, distantEdits} = await this.#inTurn(() => this.#scan(section, range));
		for (const {position, edit} of distantEdits.sort((one, other) => one.edit - other.edit)) {
			const later = await this.#edits.read(edit);
			if (await this.#inTurn(() => this.#mayEditMatch(later, edit))) candidates.push(position);
		}

		return [...new Set(candidates)];
	}

	/** Returns the candidates that the section itself shows, and the edits that remain to be looked up. */
	#scan(
		section: ReadableSection,
		{after, end}: Positions,
	): {candidates: number[]; distantEdits: DistantEdit[]} {
		const {bytes, hidden} = section.lines();
		if (!isUnbounded(this.#period) && !reachesInto(timeSpanOf(bytes), this.#period))
			return {candidates: [], distantEdits: []};
		// The first section of a trimmed log may span millions of positions that it does not hold.
		const maxMessages = hidden.size + Math.ceil(bytes.length / minLineBytes);
		const first = Math.max(after + 1, section.end - maxMessages);
		const lines = this.#prefilter && decodeCandidates(bytes, this.#prefilter);
		// Without a prefilter, or with a damaged line, no message can be ruled out.
		if (!lines)
			return {
				candidates: Array.from({length: end - first + 1}, (_, index) => first + index),
				distantEdits: [],
			};

		const distantEdits: DistantEdit[] = [];
		for (let position = first; this.#searchesText && position <= end; position++) {
			const edit = hidden.has(position) ? undefined : this.#lastEditOf(position);
			if (edit !== undefined && edit > section.end) distantEdits.push({position, edit});
		}

		const matches = lines.flatMap(line => this.#matchOf(line) ?? []);
		return {candidates: matches.filter(position => position > after && position <= end), distantEdits};
	}

	/** If a line passes the filter, returns its position or, for an edit, that of the edited message. */
	#matchOf(line: ChatMessage): number | undefined {
		const reference = line.target?.reference;
		if (reference?.kind === 'edit') return this.#editPasses(line) ? reference.position : undefined;
		return this.#passes(line) ? line.position : undefined;
	}

	/** Whether an edit may make its message match. Also true if its line is damaged or not written yet. */
	#mayEditMatch(section: ReadableSection, position: number): boolean {
		const edit = messageIn(section.lines(), position);
		return !edit || this.#editPasses(edit);
	}
}

/** Holds one section of the log at a time, and reuses its memory, since a search reads thousands. */
class SectionBuffer {
	readonly #readSection: LogHandlers['readSection'];
	readonly #mayRead: (readers: readonly string[]) => boolean;
	#memory: Buffer = Buffer.alloc(0);
	#section: ReadableSection | undefined;
	bytesRead = 0;

	constructor(readSection: LogHandlers['readSection'], connection: ClientConnection) {
		this.#readSection = readSection;
		this.#mayRead = readers => connection.isAmong(readers);
	}

	/** Returns the section that contains `position`, or the last one. It is valid until the next call. */
	async read(position: number): Promise<ReadableSection> {
		const held = this.#section;
		if (held && held.after < position && position <= held.end) return held;
		const {after, end, bytes} = await this.#readSection(position, this.#memory);
		let lines: ReadableLines | undefined;
		this.#section = {after, end, lines: () => (lines ??= readableLines(bytes, this.#mayRead))};
		if (bytes.length > this.#memory.length) this.#memory = bytes;
		this.bytesRead += bytes.length;
		return this.#section;
	}
}

/** Decodes the message at `position`. Returns undefined if it is missing or damaged. */
function messageIn({bytes}: ReadableLines, position: number): ChatMessage | undefined {
	// A message is the first line with its position. No text can imitate this, because quotes are escaped.
	const start = bytes.indexOf(`{"position":${position},"slot":`);
	if (start === -1) return undefined;
	const [line] = decodeLogLines(bytes.toString('utf8', start, bytes.indexOf('\n', start) + 1)) ?? [];
	return line && 'text' in line ? line : undefined;
}
