import type {Slot} from '../../consensus/index.ts';
import {
	type MessageRange,
	maxConcurrentReads,
	type NumberedRead,
	type ReadRequest,
	type SlotReport,
} from '../protocol/events.ts';
import {estimateBytes} from '../protocol/slow-links.ts';
import {decodeLogLines} from '../state/log-lines.ts';
import {createEditTest, createPattern, createTest, decodeCandidates} from '../state/message-filter.ts';
import {type ReadableLines, readableLines} from '../state/readable-lines.ts';
import type {ChatMessage} from '../state/types.ts';
import type {ClientConnection} from './client-connection.ts';
import {isNewcomerShare} from './fair-share.ts';
import type {EndpointLimits} from './limits.ts';
import type {MessageGate} from './message-gate.ts';
import type {ReadMessages} from './subscriptions.ts';
import type {WorkScheduler} from './work-scheduler.ts';

/** The raw lines of the messages at the positions in (`after`, `end`]. */
type Section = {readonly after: number; readonly end: number; readonly bytes: Buffer};

/** A section as one connection may see it. Its lines are filtered on first use, within a scheduler turn. */
type ReadableSection = Omit<Section, 'bytes'> & {readonly lines: () => ReadableLines};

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
	/** Returns the position of the last message in the log. Called when the first client subscribes. */
	readonly lastPosition: () => number;
	/** Reports that a handler failed because of a bug or a disk error. */
	readonly onError: (error: unknown) => void;
};

export type LogReaderOptions = LogHandlers & {
	readonly gate: MessageGate;
	readonly scheduler: Pick<WorkScheduler, 'add'>;
	readonly limits: Pick<EndpointLimits, 'pageBytes' | 'searchedBytes'>;
	/** Returns the id of the person who owns a nick. */
	readonly ownerOf: (nick: string) => string | undefined;
};

/**
 * Answers clients' `read` requests by scanning the log one section at a time. Only the messages that may
 * match are verified and decoded. Every step is a turn of the scheduler, so the reads of one connection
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

	async #answer(connection: ClientConnection, {id, bytes, ...request}: NumberedRead): Promise<void> {
		try {
			const {limit, slot} = request;
			const range = await (slot === undefined
				? this.#read(connection, request, bytes)
				: this.#inTurn(connection, () => this.#readSlot(connection, slot, limit)));
			// A read takes several turns, during which a person may lose access or leave a gateway.
			const messages = range.messages.filter(message => connection.mayRead(message));
			this.#options.gate.answer(connection, id, {...range, messages});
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
		const {lastEditOf, limits, ownerOf, readSection} = this.#options;
		const filter = {...wanted, author: wanted.from === undefined ? undefined : ownerOf(wanted.from)};
		const [pattern, passes, editPasses] = [createPattern(filter), createTest(filter), createEditTest(filter)];
		const messages: ChatMessage[] = [];
		let [messageBytes, searchedBytes] = [0, 0];
		/** The bytes that JSON adds to the texts, up to five per character. They count against the send queue. */
		let escapeBytes = 0;
		const isFull = () =>
			messages.length >= limit || messageBytes >= Math.min(maxBytes, limits.pageBytes - escapeBytes);
		const end = before === undefined ? (await readSection(Number.POSITIVE_INFINITY)).end : before - 1;
		const scanned = new SectionBuffer(readSection, connection);
		const edits = new SectionBuffer(readSection, connection);

		/** Whether an edit may make its message match. Also true if its line is damaged or not written yet. */
		const mayEditMatch = (edit: ChatMessage | undefined) => !edit || editPasses(edit);

		/** Returns the positions in (`from`, `to`] that may match, in any order. */
		const findCandidates = async (
			section: ReadableSection,
			from: number,
			to: number,
		): Promise<readonly number[]> => {
			/** The edited messages whose latest edit is in a later section. */
			const distant: Array<{position: number; edit: number}> = [];
			const candidates = await this.#inTurn(connection, () => {
				const {bytes, hidden} = section.lines();
				// The first section of a trimmed log may span millions of positions that it does not hold.
				const first = Math.max(from + 1, section.end - hidden.size - Math.ceil(bytes.length / minLineBytes));
				const lines = pattern && decodeCandidates(bytes.toString(), pattern);
				if (!lines) return Array.from({length: to - first + 1}, (_, index) => first + index);
				for (let position = first; filter.text && position <= to; position++) {
					const edit = hidden.has(position) ? undefined : lastEditOf(position);
					if (edit !== undefined && edit > section.end) distant.push({position, edit});
				}

				return lines
					.flatMap(line => {
						const reference = line.target?.reference;
						if (reference?.kind === 'edit') return mayEditMatch(line) ? [reference.position] : [];
						return passes(line) ? [line.position] : [];
					})
					.filter(position => position > from && position <= to);
			});
			for (const {position, edit} of distant.sort((one, other) => one.edit - other.edit)) {
				const later = await edits.read(edit);
				if (await this.#inTurn(connection, () => mayEditMatch(messageIn(later.lines(), edit))))
					candidates.push(position);
			}

			return candidates;
		};

		/** The range of positions that remains to be searched. */
		let rest = {after, end};
		/** How many candidates to read at once. It doubles as long as too few of them match. */
		let batchSize = limit;
		while (rest.after < rest.end && searchedBytes < limits.searchedBytes && !isFull()) {
			const next = by < 0 ? rest.end : rest.after + 1;
			const section = await scanned.read(next);
			// Stop if this replica has not applied that part of the log yet, or if the client has disconnected.
			if (section.end < next || connection.isClosed) break;
			const from = Math.max(rest.after, section.after);
			const to = Math.min(rest.end, section.end);
			const candidates = [...new Set(await findCandidates(section, from, to))];
			candidates.sort((one, other) => by * (one - other));
			searchedBytes = scanned.bytesRead + edits.bytesRead;
			rest = by < 0 ? {after, end: from} : {after: to, end};
			for (; candidates.length > 0 && !isFull(); batchSize *= 2) {
				const current = await this.#readCurrent(connection, candidates.splice(0, batchSize));
				const found = await this.#inTurn(connection, () => current.filter(passes));
				for (const message of by < 0 ? found.reverse() : found) {
					messageBytes += estimateBytes(message);
					escapeBytes += JSON.stringify(message.text).length - message.text.length;
					messages.push(message);
					if (!isFull()) continue;
					const {position} = message;
					rest = by < 0 ? {after, end: position - 1} : {after: position, end};
					break;
				}
			}
		}

		return by < 0 ? {after: rest.end, end, messages: messages.reverse()} : {after, end: rest.after, messages};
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
		for (const first of sorted) {
			if (first <= end) continue;
			if (connection.isClosed) break;
			const range = await this.#inTurn(connection, () =>
				this.#options.readMessages(first - 1, sorted.at(-1)! - first + 1, Number.POSITIVE_INFINITY, isWanted),
			);
			messages.push(...range.messages.filter(isWanted));
			end = range.end;
		}

		return messages;
	}
}

/** Holds one section of the log at a time, and reuses its memory, since a search reads thousands. */
class SectionBuffer {
	readonly #readSection: LogHandlers['readSection'];
	readonly #isReader: (person: string) => boolean;
	#memory: Buffer = Buffer.alloc(0);
	#section: ReadableSection | undefined;
	bytesRead = 0;

	constructor(readSection: LogHandlers['readSection'], connection: ClientConnection) {
		this.#readSection = readSection;
		this.#isReader = person => connection.findPerson(person) !== undefined;
	}

	/** Returns the section that contains `position`, or the last one. It is valid until the next call. */
	async read(position: number): Promise<ReadableSection> {
		const held = this.#section;
		if (held && held.after < position && position <= held.end) return held;
		const {after, end, bytes} = await this.#readSection(position, this.#memory);
		let lines: ReadableLines | undefined;
		this.#section = {after, end, lines: () => (lines ??= readableLines(bytes, this.#isReader))};
		if (bytes.length > this.#memory.length) this.#memory = bytes;
		this.bytesRead += bytes.length;
		return this.#section;
	}
}

/** Decodes the message at `position` without verifying it. Returns undefined if it is missing or damaged. */
function messageIn({bytes}: ReadableLines, position: number): ChatMessage | undefined {
	// A message is the first line with its position. No text can imitate this, because quotes are escaped.
	const start = bytes.indexOf(`{"position":${position},"slot":`);
	if (start === -1) return undefined;
	const [line] = decodeLogLines(bytes.toString('utf8', start, bytes.indexOf('\n', start) + 1)) ?? [];
	return line && 'text' in line ? line : undefined;
}
