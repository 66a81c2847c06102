import type {Configuration, ReplicaId, Slot} from '../../../consensus/index.ts';
import type {
	Checkpoint,
	Clock,
	LogPoint,
	LogVersion,
	RunningReplica,
	StateMachine,
	TransferChannel,
} from '../../../replication/index.ts';
import type {ClusterConfig} from '../../model/configuration/cluster.ts';
import type {LogTransfer} from '../../model/protocol/messages.ts';
import type {LoggedFounding} from '../../model/state/foundings.ts';
import {type RedactedSlot, withoutBlanks} from '../../model/state/redaction.ts';
import type {ApplyResult, ReplicatedState, StateSnapshot} from '../../model/state/replicated-state.ts';
import type {ChatDecision, ChatMessage, ChatValue, Request, RequestResult} from '../../model/state/types.ts';
import type {LogPart} from './chat-log.ts';
import {ErasureSchedule} from './erasure-schedule.ts';
import {type FetchedSlot, LogFetcher} from './log-fetcher.ts';
import {type ChatReplicaSet, replicaSetOf} from './replica-set.ts';

/** A slot as it is written to the chat log. */
type AppliedSlot = {readonly text: string; readonly end: LogPoint};
/** The maximum length of one append, unless a single slot is longer. */
const maxAppended = 65_536;

/**
 * Whether a slot may hold a copy of an erased text, in a request that was not posted in it. Clearing the
 * journal is expensive, so requests that cannot have been posted before do not count.
 */
function mayRepeatErasedText(
	{slot, value: {requests}}: Pick<ChatDecision, 'slot' | 'value'>,
	{messages, results}: ApplyResult,
	erased: ReadonlySet<number>,
): boolean {
	if (erased.size === 0 || messages.length === requests.length) return false;
	const resultsByClient = Map.groupBy(results, ({client}) => client);
	return requests.some(request => {
		if (request.type !== 'message' || request.text === '' || request.session > slot) return false;
		const result = resultsByClient
			.get(request.client)
			?.find(({session, sequence}) => session === request.session && sequence === request.sequence);
		if (result?.status === 'ok') return erased.has(result.position);
		if (result?.status !== 'declined') return result?.status !== 'gap' && result?.status !== 'busy';
		const reference = request.target?.reference;
		return reference?.kind === 'edit' && erased.has(reference.position);
	});
}

/** A replica's chat log. Callbacks run in call order, and never after the replica has stopped. */
export type ChatStorage = {
	/**
	 * Appends whole slots that end at `end`, and calls `done` once readers can see them. `redacted` lists the
	 * slots that arrived with texts already erased.
	 */
	append(text: string, end: LogPoint, done: () => void, redacted?: readonly RedactedSlot[]): void;
	/** Returns a checkpoint that makes the chat log durable up to `state` and erases redacted texts. */
	checkpoint(state: StateSnapshot): Checkpoint;
	/** Reads the chat log for a peer; see `ChatLog.readPart`. */
	read(fromByte: number, maxBytes: number, done: (part: LogPart) => void): void;
	close(): Promise<void>;
};

/** Notifications about the chat's state, for the endpoint and for monitors. */
export type ChatListener = {
	/** Called after a decided slot is applied, with the resulting state. */
	onApplied?(slot: Slot, value: ChatValue, result: ApplyResult, state: ReplicatedState): void;
	/** Called after slots fetched from a peer's chat log are applied. */
	onFetched?(slots: readonly FetchedSlot[]): void;
	/** Called once the messages are in the chat log, and so may be published and acknowledged. */
	onResults?(messages: readonly ChatMessage[], results: readonly RequestResult[]): void;
};

export type MachineReplica = RunningReplica<Request, LogTransfer, ChatMachine>;

type ChatMachineOptions<Storage> = {
	/** The recovered state, at the start of the journal. */
	readonly state: ReplicatedState;
	/** The hash chain after the first slot, if `state` has applied any. */
	readonly founding?: string | undefined;
	readonly storage: Storage;
	readonly cluster: ClusterConfig;
	readonly transfers: TransferChannel<LogTransfer>;
	readonly clock: Pick<Clock, 'now' | 'schedule'>;
	/** Returns the requests that this replica has proposed but has not seen results for. */
	pendingRequests(): readonly Request[];
};

/**
 * The chat as a replicated state machine. Its checkpoint is the chat log itself, which is never truncated; a
 * replica that is far behind fetches the rest of that file from a peer.
 */
export class ChatMachine<Storage extends ChatStorage = ChatStorage>
	implements StateMachine<Request, LogTransfer>
{
	readonly state: ReplicatedState;
	readonly storage: Storage;
	readonly listeners: ChatListener[] = [];
	/** The hash chain after the first slot, in which `found` names the founder's random storage id. */
	founding: string | undefined;
	readonly #options: ChatMachineOptions<Storage>;
	readonly #fetcher: LogFetcher;
	#replicaSet: ChatReplicaSet;
	/** The highest `restoredAt` reported by a peer that this replica has fetched the log from. */
	#restoredAt: Slot = 0;
	/** The length of the chat log at the last checkpoint. */
	#checkpointBytes: number;
	readonly #erasure: ErasureSchedule;
	/** The number of erased texts that `#erasure` knows of. */
	#erasedCount = 0;

	constructor(options: ChatMachineOptions<Storage>) {
		const {state, storage, cluster, transfers, clock} = options;
		this.state = state;
		this.storage = storage;
		this.founding = options.founding;
		this.#options = options;
		this.#replicaSet = replicaSetOf(cluster, state.replicas.state);
		this.#checkpointBytes = state.end.bytes;
		this.#erasure = new ErasureSchedule(clock.now);
		this.#fetcher = new LogFetcher({
			transfers,
			clock,
			end: () => state.end,
			apply: (slots, redacted) => this.#applyFetched(slots, redacted),
			read: (fromByte, maxBytes, done) =>
				storage.read(fromByte, maxBytes, ({bytes, hash = null, ...rest}) =>
					done({
						data: bytes.toString('latin1'),
						hash,
						restoredAt: this.replicaSet.replicas.restoredAt ?? 0,
						...rest,
					}),
				),
		});
	}

	get appliedSlot(): Slot {
		return this.state.appliedSlot;
	}

	get configuration(): Configuration {
		return this.state.configuration;
	}

	get logVersion(): LogVersion {
		return this.state.logVersion;
	}

	get replicaSet(): ChatReplicaSet {
		const {state: replicas} = this.state.replicas;
		if (replicas !== this.#replicaSet.replicas && !this.#isBeforeRestore)
			this.#replicaSet = replicaSetOf(this.#options.cluster, replicas);
		return this.#replicaSet;
	}

	apply(decisions: readonly ChatDecision[]): void {
		const slots: AppliedSlot[] = [];
		const messages: ChatMessage[] = [];
		const results: RequestResult[] = [];
		for (const {slot, value} of decisions) {
			const result = this.state.apply(slot, value);
			slots.push({text: result.logText, end: this.state.end});
			// An election can decide a request again after its message has been deleted.
			if (mayRepeatErasedText({slot, value}, result, this.state.references.erased)) this.clearJournal();
			// There are no listeners during journal replay, and collecting its results would waste memory.
			if (this.listeners.length === 0) continue;
			messages.push(...result.messages);
			results.push(...result.results);
			for (const listener of this.listeners) listener.onApplied?.(slot, value, result, this.state);
		}

		this.#append(slots, () => this.#publish(messages, results));
	}

	isObsolete(request: Request): boolean {
		return this.state.isObsolete(request);
	}

	/** Gives the listeners the stored results of obsolete requests, after the pending appends. */
	publishResults(requests: readonly Request[]): void {
		const results = requests.flatMap(request => this.state.resultOf(request) ?? []);
		if (results.length > 0) this.storage.append('', this.state.end, () => this.#publish([], results));
	}

	hashAt(slot: Slot): string | undefined {
		return this.state.hashAt(slot);
	}

	/**
	 * Schedules the checkpoints that remove the votes and decisions up to the applied slot from the journal,
	 * because they may hold an erased text. Does nothing in a chat that has never erased one.
	 */
	clearJournal(): void {
		if (this.state.references.erased.size > 0) this.#erasure.request();
	}

	isCheckpointDue(journalBytes: number): boolean {
		const {size} = this.state.references.erased;
		if (size !== this.#erasedCount) this.clearJournal();
		this.#erasedCount = size;
		if (this.#erasure.isDue) return true;
		// Check both sizes: elections grow only the journal, and a state transfer grows only the chat log.
		const logBytes = this.state.end.bytes - this.#checkpointBytes;
		return Math.max(journalBytes, logBytes) > this.#options.cluster.checkpointBytes;
	}

	checkpoint(): Checkpoint | undefined {
		if (this.#isBeforeRestore) return undefined;
		const state = this.state.state();
		this.#checkpointBytes = state.end.bytes;
		this.#erasure.onCheckpoint();
		return this.storage.checkpoint(state);
	}

	fetchState(from: ReplicaId): void {
		this.#fetcher.requestFrom(from);
	}

	onTransfer(from: ReplicaId, message: LogTransfer): void {
		if (message.type === 'logBytesRequest') this.#fetcher.onRequest(from, message);
		else {
			this.#restoredAt = Math.max(this.#restoredAt, message.restoredAt);
			this.#fetcher.onBytes(from, message);
		}
	}

	close(): Promise<void> {
		return this.storage.close();
	}

	/** The chat's foundings, or null until this replica has applied that of its own cluster. */
	get foundings(): readonly LoggedFounding[] | null {
		const {appliedSlot, foundings, replicas} = this.state;
		return appliedSlot > Math.max(this.#restoredAt, replicas.state.restoredAt ?? 0) ? foundings : null;
	}

	/**
	 * True while this replica replays slots from before the cluster was restored. The old cluster's replicas
	 * and epochs must not reach the transport or the core, because it may have removed a replica with this id.
	 */
	get #isBeforeRestore(): boolean {
		return this.state.appliedSlot < this.#restoredAt;
	}

	#applyFetched(slots: readonly FetchedSlot[], redacted: readonly RedactedSlot[]): void {
		const redactedSlots = new Set(redacted.map(({slot}) => slot));
		const messages = slots
			.flatMap(({lines, end}) => this.state.replay(lines, end))
			.map(message => withoutBlanks(message, redactedSlots));
		for (const listener of this.listeners) listener.onFetched?.(slots);
		// The core may learn these slots later, but they will not be applied again, so deliver their results now.
		const results = this.#options.pendingRequests().flatMap(request => this.state.resultOf(request) ?? []);
		this.#append(slots, () => this.#publish(messages, results), redacted);
	}

	#publish(messages: readonly ChatMessage[], results: readonly RequestResult[]): void {
		for (const listener of this.listeners) listener.onResults?.(messages, results);
	}

	/** Appends slots in chunks, because the chat log can only place index marks at the end of an append. */
	#append(slots: readonly AppliedSlot[], done: () => void, redacted?: readonly RedactedSlot[]): void {
		this.founding ??= slots[0]?.end.hash;
		const last = slots.at(-1);
		let text = '';
		for (const slot of slots) {
			text += slot.text;
			if (slot !== last && text.length < maxAppended) continue;
			this.storage.append(text, slot.end, slot === last ? done : () => {}, redacted);
			text = '';
		}
	}
}
