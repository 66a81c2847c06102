import {hash} from 'node:crypto';
import {fingerprintOf} from '../encoding/fingerprint.ts';
import type {IdentifiedCommand} from '../requests.ts';
import {DisplacedIds} from './displaced-ids.ts';
import {maxMessageLength, type Outcome} from './outcome.ts';

/**
 * The retry window's limits are part of the protocol: nodes that evict ids at different times would diverge.
 */
const protocolLimits = {
	/** The number and the total size of the ids that are kept with their results, whatever their age. */
	entries: 100_000,
	bytes: 16_777_216,
	/** The number of remembered ids at which new ones are refused. */
	ids: 2_000_000,
};
/** The minimum time for which an id is remembered. */
const retentionMs = 120_000;
/**
 * The size limit for results that are kept for retries. A larger result would evict too many ids, so it is
 * returned only to the original call.
 */
const maxResultSize = 1_048_576;

/** An id, the hash of its command, the outcome, and the window's `elapsedMs`, which format 1 lacks. */
type RetryEntry = readonly [id: string, commandHash: string, outcome: Outcome, timeMs?: number];

/** A clock that follows the cluster's time, but never runs backwards. */
type RetryClock = {
	/** The time since the first timed command. */
	readonly elapsedMs: number;
	/** The cluster's time from which `elapsedMs` advances, in Unix milliseconds. */
	readonly time: number;
};

/** The serializable form of a window, as stored in snapshots. */
export type RetryContent = {
	readonly entries: readonly RetryEntry[];
	readonly clock: RetryClock | undefined;
	/** See `DisplacedIds.rows`. */
	readonly displaced: Buffer;
};

/**
 * Deduplicates commands by the ids that their callers have chosen. It is part of the replicated state, so a
 * retry is recognized on every node. The newest ids are kept with their results. One that they displace loses
 * its result, and is forgotten once it is `retentionMs` old.
 */
export class RetryWindow {
	readonly #limits: typeof protocolLimits;
	readonly #entries = new Map<string, RetryEntry>();
	/**
	 * An iterator at the oldest entry, reused across evictions because a new one would have to skip all deleted
	 * entries. It is created lazily, because an idle iterator keeps the Map's old hash tables alive.
	 */
	#oldest: Iterator<RetryEntry> | undefined;
	#bytes = 0;
	readonly #displaced: DisplacedIds;
	/** Undefined until the log has a timed command. Until then, a displaced id is forgotten at once. */
	#clock: RetryClock | undefined;

	/** Creates a window, optionally restoring the `content` of a snapshot. */
	constructor({entries = [], clock, displaced}: Partial<RetryContent> = {}, limits = protocolLimits) {
		this.#limits = limits;
		this.#clock = clock;
		this.#displaced = new DisplacedIds(displaced);
		for (const entry of entries) this.#add(entry);
	}

	get content(): RetryContent {
		return {entries: [...this.#entries.values()], clock: this.#clock, displaced: this.#displaced.rows};
	}

	/**
	 * Returns the recorded outcome for a known id, or calls `apply` and records its outcome for a new one.
	 * `time` is that of the command's slot.
	 */
	applyOnce({command, id, isTimed}: IdentifiedCommand, time: number, apply: () => Outcome): Outcome {
		if (isTimed) this.#clock ??= {elapsedMs: 0, time};
		if (this.#clock) {
			this.#clock = advance(this.#clock, time);
			this.#displaced.expire(this.#clock.elapsedMs, retentionMs);
		}

		// A cyclic command has no fingerprint, so its retry must serialize to the same text.
		const commandHash = hash('sha256', fingerprintOf(command)?.digest ?? `cyclic ${command}`, 'base64');
		const known = this.#entries.get(id);
		const isSame = known ? known[1] === commandHash : this.#displaced.matches(id, commandHash);
		if (isSame) return known?.[2] ?? resultDisplaced;
		if (isSame === false)
			return {code: 'ID_CONFLICT', message: `the id ${JSON.stringify(id)} belongs to a different command`};
		if (this.#entries.size + this.#displaced.size >= this.#limits.ids)
			return {
				code: 'QUEUE_FULL',
				message: `the cluster remembers ${this.#limits.ids} ids from the last two minutes, which is its limit: retry later, or put more work into each command`,
			};

		const outcome = apply();
		// The command was not applied, so a retry after the upgrade must get its chance.
		if ('code' in outcome && outcome.code === 'UNKNOWN_COMMAND') return outcome;
		const isTooLarge = 'result' in outcome && outcome.size > maxResultSize;
		this.#add([id, commandHash, isTooLarge ? resultNotKept : outcome, this.#clock?.elapsedMs ?? 0]);
		return outcome;
	}

	#add(entry: RetryEntry): void {
		this.#entries.set(entry[0], entry);
		this.#bytes += sizeOf(entry);
		while (this.#entries.size > this.#limits.entries || this.#bytes > this.#limits.bytes) {
			this.#oldest ??= this.#entries.values();
			const oldest: RetryEntry = this.#oldest.next().value;
			const [id, commandHash, , timeMs = 0] = oldest;
			this.#entries.delete(id);
			this.#bytes -= sizeOf(oldest);
			if (this.#clock && this.#clock.elapsedMs - timeMs < retentionMs)
				this.#displaced.add(id, commandHash, timeMs);
		}
	}
}

/**
 * Advances the clock to the cluster's time. A small step back is waited out, so that no interval counts
 * twice. After a large one the clock continues from there, or a corrected date could block new ids for years.
 */
function advance(clock: RetryClock, time: number): RetryClock {
	const stepMs = time - clock.time;
	if (stepMs <= 0 && stepMs > -retentionMs) return clock;
	// A longer step would expire nothing more, and could overflow the times of the displaced ids.
	return {elapsedMs: clock.elapsedMs + Math.min(Math.max(stepMs, 0), retentionMs), time};
}

const resultDisplaced: Outcome = {
	code: 'RESULT_LOST',
	message: 'the command was applied before, and newer results have displaced its own',
};

const resultNotKept: Outcome = {
	code: 'RESULT_LOST',
	message: 'the command was applied before, and its result was too large to keep for a retry',
};

/**
 * Returns the size of an entry. Errors count as a fixed size, because messages may differ between Node
 * versions.
 */
const sizeOf = ([id, commandHash, outcome]: RetryEntry): number =>
	id.length + commandHash.length + ('result' in outcome ? outcome.size : maxMessageLength);
