import {hash} from 'node:crypto';
import {fingerprintOf} from './fingerprint.ts';
import type {Outcome} from './outcome.ts';
import {maxMessageLength} from './outcome.ts';
import type {IdentifiedCommand} from './requests.ts';

/**
 * The limits of the retry window. They are part of the protocol: nodes that evict ids at different times
 * would diverge.
 */
const maxEntries = 100_000;
const maxBytes = 16_777_216;
/**
 * The size limit for results that are kept for retries. A larger result would evict too many ids, so it is
 * returned only to the original call.
 */
const maxResultSize = 1_048_576;

/** An id, the hash of its command, and the outcome. */
export type RetryEntry = readonly [id: string, commandHash: string, outcome: Outcome];

/**
 * Deduplicates commands by the ids that their callers have chosen. It is part of the replicated state, so a
 * retry is recognized on every node. The oldest ids are forgotten first.
 */
export class RetryWindow {
	readonly #entries = new Map<string, RetryEntry>();
	/**
	 * An iterator at the oldest entry, reused across evictions because a new one would have to skip all deleted
	 * entries. It is created lazily, because an idle iterator keeps the Map's old hash tables alive.
	 */
	#oldest: Iterator<RetryEntry> | undefined;
	#bytes = 0;

	/** Creates a window, optionally restoring the `entries` of a snapshot. */
	constructor(entries: readonly RetryEntry[] = []) {
		for (const entry of entries) this.#add(entry);
	}

	/** The remembered ids, oldest first. */
	get entries(): readonly RetryEntry[] {
		return [...this.#entries.values()];
	}

	/** Returns the recorded outcome for a known id, or calls `apply` and records its outcome for a new one. */
	applyOnce({command, id}: IdentifiedCommand, apply: () => Outcome): Outcome {
		// A cyclic command has no fingerprint, so its retry must serialize to the same text.
		const commandHash = hash('sha256', fingerprintOf(command)?.digest ?? `cyclic ${command}`, 'base64');
		const known = this.#entries.get(id);
		if (known) {
			const [, knownHash, outcome] = known;
			if (knownHash === commandHash) return outcome;
			return {code: 'ID_CONFLICT', message: `the id ${JSON.stringify(id)} belongs to a different command`};
		}

		const outcome = apply();
		// The command was not applied, so a retry after the upgrade must get its chance.
		if ('code' in outcome && outcome.code === 'UNKNOWN_COMMAND') return outcome;
		const isTooLarge = 'result' in outcome && outcome.size > maxResultSize;
		this.#add([id, commandHash, isTooLarge ? resultNotKept : outcome]);
		return outcome;
	}

	#add(entry: RetryEntry): void {
		this.#entries.set(entry[0], entry);
		this.#bytes += sizeOf(entry);
		while (this.#entries.size > maxEntries || this.#bytes > maxBytes) {
			this.#oldest ??= this.#entries.values();
			const oldest: RetryEntry = this.#oldest.next().value;
			this.#entries.delete(oldest[0]);
			this.#bytes -= sizeOf(oldest);
		}
	}
}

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
