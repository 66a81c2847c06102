import {hash} from 'node:crypto';
import {fingerprintOf} from './fingerprint.ts';
import type {Outcome} from './outcome.ts';
import {maxMessageLength} from './outcome.ts';
import type {IdentifiedCommand} from './requests.ts';

/** The limits are part of the protocol: nodes that forget ids at different times would diverge. */
const maxEntries = 100_000;
const maxBytes = 16_777_216;
/** A larger result would evict too many other ids, so only the first call gets it. */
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
	 * Walks the entries as they are evicted, because a new iterator would have to skip all deleted ones each time.
	 * Created at the first eviction: an iterator that does not advance keeps every outgrown hash table alive.
	 */
	#oldest: Iterator<RetryEntry> | undefined;
	#bytes = 0;

	/** `entries` come from a snapshot. */
	constructor(entries: readonly RetryEntry[] = []) {
		for (const entry of entries) this.#add(entry);
	}

	/** The remembered ids, oldest first. */
	get entries(): readonly RetryEntry[] {
		return [...this.#entries.values()];
	}

	/** Returns the outcome that this id has had before. If the id is new, calls `apply` to get one. */
	applyOnce({command, id}: IdentifiedCommand, apply: () => Outcome): Outcome {
		// A command with a cycle has no fingerprint, so its retry has to share objects in the same way.
		const commandHash = hash('sha256', fingerprintOf(command)?.digest ?? `cyclic ${command}`, 'base64');
		const known = this.#entries.get(id);
		if (known) {
			const [, knownHash, outcome] = known;
			if (knownHash === commandHash) return outcome;
			return {code: 'ID_CONFLICT', message: `the id ${JSON.stringify(id)} belongs to a different command`};
		}

		const outcome = apply();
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

/** An error counts with a fixed size, because its message may differ between versions of Node. */
const sizeOf = ([id, commandHash, outcome]: RetryEntry): number =>
	id.length + commandHash.length + ('result' in outcome ? outcome.size : maxMessageLength);
