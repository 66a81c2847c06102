import type {ProtocolEvent, Replica, ReplicaId, Slot} from '../../consensus/index.ts';
import type {DurableLog} from '../../replication/journal/durable-log.ts';
import type {Transport} from '../../replication/peers/transport.ts';
import {type DriverCallbacks, ReplicaDriver, type StepObserver} from '../../replication/replica/driver.ts';
import type {LogMessage, Message} from '../protocol/messages.ts';
import type {LogPoint} from '../state/log-walk.ts';
import type {RedactedSlot} from '../state/redaction.ts';
import type {ApplyResult, ReplicatedState, StateSnapshot} from '../state/replicated-state.ts';
import type {ChatMessage, Decision, JournalEntry, Request, RequestResult, Value} from '../state/types.ts';
import type {LogPart} from './chat-log.ts';
import {type FetchedSlot, LogFetcher, type LogFetcherCallbacks} from './log-fetcher.ts';

/** What connects the core with the chat. */
export type ChatDriver = ReplicaDriver<Request, LogMessage>;

/** A slot as it stands in the chat log. */
type AppliedSlot = {readonly text: string; readonly end: LogPoint};
/** Longest text that is appended at once, apart from single slots. */
const maxAppended = 65_536;

/** The chat log and the journal of one replica. Calls back in the order of the calls, and never after the replica has stopped. */
export type ServiceStorage = {
	/**
	 * Appends whole slots to the chat log, up to `end`. Calls back when readers can see them. `redacted`: those that have lost
	 * texts.
	 */
	append(text: string, end: LogPoint, done: () => void, redacted?: readonly RedactedSlot[]): void;
	/**
	 * Makes the chat log durable up to this state, and lets the journal begin there. Texts that were removed are in neither
	 * afterwards. `entries` is called when the journal is ready, so that votes given meanwhile are in it.
	 */
	compact(state: StateSnapshot, entries: () => readonly JournalEntry[], done: () => void): void;
	/** Reads the chat log for a peer; see `ChatLog.readPart`. */
	read(fromByte: number, maxBytes: number, done: (part: LogPart) => void): void;
};

/** What happens in a service, for clients and observers. */
export type ServiceCallbacks = {
	/** `chat` is the state after this slot. */
	onApplied(slot: Slot, value: Value, result: ApplyResult, chat: ReplicatedState): void;
	/** These slots came from the log of a peer. */
	onFetched(slots: readonly FetchedSlot[]): void;
	/** The chat log has these messages, so that their clients may be answered. */
	onResults(messages: readonly ChatMessage[], results: readonly RequestResult[]): void;
	/** The queue is full: these requests were not taken. */
	onRejected(requests: readonly Request[]): void;
	onEvents(events: readonly ProtocolEvent[]): void;
};

export type ServiceOptions = {
	readonly replica: Replica<Request>;
	/** The state from which this run starts. */
	readonly chat: ReplicatedState;
	/** If `chat` has more than the chat log had when the journal began: its length then, and how many texts were removed. */
	readonly journalStart?: {readonly bytes: number; readonly redactions: number} | undefined;
	readonly journal: DurableLog<Request>;
	readonly storage: ServiceStorage;
	readonly transport: Transport<Message>;
	/** Unix milliseconds. */
	readonly time: () => number;
	/** `now` and `schedule` are a clock that does not jump. */
	readonly fetcher: Pick<LogFetcherCallbacks, 'bytesFor' | 'leader' | 'onMismatch' | 'now' | 'schedule'>;
	readonly callbacks: ServiceCallbacks;
	readonly observer?: StepObserver<Request> | undefined;
};

/**
 * A replica with its state machine: applies decisions, truncates the journal behind the chat log, and fetches the log of a
 * peer when it is too far behind.
 *
 * It has no timers, promises or files of its own. The server, the simulator and the model checker run this class on
 * different storage and clocks.
 */
export class ReplicaService implements DriverCallbacks<Request, LogMessage> {
	readonly driver: ChatDriver;
	/** The replicated state. It may be ahead of what the core has delivered, after the log of a peer was fetched. */
	readonly chat: ReplicatedState;
	readonly #options: ServiceOptions;
	readonly #fetcher: LogFetcher;
	/** The journal is being truncated. */
	#isCompacting = false;
	#compactedBytes: number;
	/** How many messages had lost their texts at the last compaction but one, and at the last one. */
	#compactedRedactions: readonly [number, number];

	constructor(options: ServiceOptions) {
		const {replica, chat, transport, storage, fetcher} = options;
		const {bytes, redactions} = options.journalStart ?? {
			bytes: chat.end.bytes,
			redactions: chat.redacted.size,
		};
		this.#options = options;
		this.chat = chat;
		this.#compactedBytes = bytes;
		this.#compactedRedactions = [0, redactions];
		this.#fetcher = new LogFetcher({
			...fetcher,
			end: () => chat.end,
			apply: (...fetched) => this.#applyFetched(...fetched),
			onCaughtUp: () => this.compact(),
			read: (fromByte, maxBytes, done) =>
				storage.read(fromByte, maxBytes, ({bytes, hash = null, ...rest}) =>
					done({data: bytes.toString('latin1'), hash, ...rest}),
				),
			send: (to, message) => transport.send(to, [message]),
			onProgress: () => this.driver.onFetchProgress(),
		});
		// The constructor applies what the journal holds, by its first tick.
		this.driver = new ReplicaDriver(
			replica,
			options.journal,
			transport,
			this,
			options.time,
			options.observer,
		);
		this.#removeTexts();
	}

	get replica(): Replica<Request> {
		return this.driver.replica;
	}

	get isCompacting(): boolean {
		return this.#isCompacting;
	}

	/** By how much the chat log has grown since the last compaction, or since the start. */
	get bytesSinceCompaction(): number {
		return this.chat.end.bytes - this.#compactedBytes;
	}

	/**
	 * Submits requests of clients. Returns the results of those that were applied before. `refusal`: a reason to take
	 * nothing new; it is returned with the requests that it concerns.
	 */
	submit(
		requests: readonly Request[],
		refusal?: string,
	): {readonly results: readonly RequestResult[]; readonly refused: readonly Request[]} {
		const obsolete = refusal === undefined ? this.driver.propose(requests) : requests;
		const results: RequestResult[] = [];
		const refused: Request[] = [];
		for (const request of obsolete) {
			const result = this.chat.resultOf(request);
			if (result) results.push(result);
			else if (refusal !== undefined) refused.push(request);
		}

		return {results, refused};
	}

	/**
	 * Lets the journal begin at the present end of the chat log, unless that is under way. First the chat log is durable, then
	 * the core drops what it covers, then a new journal begins with what is left. A crash before that finds the whole journal.
	 */
	compact(): void {
		if (this.#isCompacting) return;
		this.#isCompacting = true;
		const state = this.chat.state();
		this.#compactedBytes = state.end.bytes;
		this.#compactedRedactions = [this.#compactedRedactions[1], state.redacted.length];
		const entries = () => {
			const {end, configuration} = state;
			this.driver.compact(end.slot, configuration);
			return this.replica.toEntries();
		};
		this.#options.storage.compact(state, entries, () => {
			this.#isCompacting = false;
			this.#removeTexts();
		});
	}

	/** A journal may begin with a late vote that has a removed text. The next one is without it. */
	#removeTexts(): void {
		if (this.chat.redacted.size > this.#compactedRedactions[0]) this.compact();
	}

	// DriverCallbacks

	apply(decisions: readonly Decision[]): void {
		const {callbacks} = this.#options;
		const slots: AppliedSlot[] = [];
		const messages: ChatMessage[] = [];
		const results: RequestResult[] = [];
		for (const {slot, value} of decisions) {
			// A peer may have sent the log up to here before.
			if (slot > this.chat.appliedSlot) {
				const result = this.chat.apply(slot, value);
				slots.push({text: result.logText, end: this.chat.end});
				messages.push(...result.messages);
				results.push(...result.results);
				callbacks.onApplied(slot, value, result, this.chat);
			}
		}

		this.#append(slots, () => callbacks.onResults(messages, results));
		this.#removeTexts();
	}

	isObsolete(request: Request): boolean {
		return this.chat.isObsolete(request);
	}

	reject(requests: readonly Request[]): void {
		this.#options.callbacks.onRejected(requests);
	}

	fetchState(from: ReplicaId): void {
		this.#fetcher.requestFrom(from);
	}

	onPeerMessage(from: ReplicaId, message: LogMessage): void {
		if (message.type === 'logBytes') this.#fetcher.onBytes(from, message);
		else if (message.type === 'logBytesRequest') this.#fetcher.onRequest(from, message);
	}

	onEvents(events: readonly ProtocolEvent[]): void {
		this.#options.callbacks.onEvents(events);
	}

	#applyFetched(slots: readonly FetchedSlot[], redacted: readonly RedactedSlot[]): void {
		const {callbacks} = this.#options;
		const messages = slots.flatMap(({lines, end}) => this.chat.replay(lines, end));
		callbacks.onFetched(slots);
		// The core may learn these slots later, but gives no results then.
		const results = this.replica.requests.commands.flatMap(request => this.chat.resultOf(request) ?? []);
		this.#append(slots, () => callbacks.onResults(messages, results), redacted);
		this.#removeTexts();
	}

	/** Appends slots to the chat log, many together. Not all, as it finds its messages by the ends of what was appended. */
	#append(slots: readonly AppliedSlot[], done: () => void, redacted?: readonly RedactedSlot[]): void {
		const {storage} = this.#options;
		const last = slots.at(-1);
		let text = '';
		for (const slot of slots) {
			text += slot.text;
			if (slot !== last && text.length < maxAppended) continue;
			storage.append(text, slot.end, slot === last ? done : () => {}, redacted);
			text = '';
		}
	}
}
