import {createHash} from 'node:crypto';
import {isDeepStrictEqual} from 'node:util';
import type {Slot} from '../../../consensus/index.ts';
import {type LogPoint, logStart, readAt} from '../../../replication/index.ts';
import {type LogSlot, LogWalk} from '../../model/state/log-walk.ts';
import {type RedactedSlots, withoutTexts} from '../../model/state/redaction.ts';
import {ReplicatedState, type StateSnapshot} from '../../model/state/replicated-state.ts';
import type {ChatValue} from '../../model/state/types.ts';
import {linesOf, readSlots, walkFile, type withRedactions} from '../../storage/log/log-file.ts';
import type {JournalValues} from './journal-values.ts';

export type LogSummary = {
	readonly messages: number;
	/** Size of the log, excluding an incomplete last line. */
	readonly bytes: number;
	readonly sha256: string;
	/** The log's last slot. `hash` is the hash chain's value after that slot, recomputed from the file. */
	readonly hashSlot: Slot;
	readonly hash: string;
};

/** The start of a log that was replayed and found sound. Another log that starts alike can resume from it. */
export type ReplayedPrefix = {
	readonly state: StateSnapshot;
	readonly sha256: string;
	readonly redacted: RedactedSlots;
	/** The checkpoints of all logs that have led up to this one, oldest first. */
	readonly checkpoints: readonly LogPoint[];
};

type RedactedLog = ReturnType<typeof withRedactions>;

const hashedChunkBytes = 1 << 20;

/** Replays the slots of a chat.jsonl in order, and summarizes those that were sound. */
export class LogReplay {
	readonly #path: string;
	readonly #log: RedactedLog;
	readonly #sessions: number;
	#chat!: ReplicatedState;
	#sha256 = createHash('sha256');
	#end = logStart;

	constructor(path: string, log: RedactedLog, sessions: number) {
		this.#path = path;
		this.#log = log;
		this.#sessions = sessions;
	}

	/**
	 * Replays up to the checkpoint, skipping `known` if the log starts with it. Rejects with a UserError on
	 * damage.
	 */
	async replayTo(checkpoint: LogPoint, known: ReplayedPrefix | undefined): Promise<ReplayedPrefix> {
		if (known && known.state.end.bytes <= checkpoint.bytes)
			try {
				if (!(await this.#skipCopy(known))) await this.#skipByHashChain(known.state.end);
				return await this.#replayRest(checkpoint, known);
			} catch {
				// The log differs or is damaged. Start over, so that the report does not depend on other logs.
				this.#sha256 = createHash('sha256');
				this.#end = logStart;
			}

		return this.#replayRest(checkpoint);
	}

	/** Skips a prefix if the log has the same bytes and redaction records. Resolves with whether it does. */
	async #skipCopy({state: {end}, sha256, redacted}: ReplayedPrefix): Promise<boolean> {
		const hash = createHash('sha256');
		const memory = Buffer.allocUnsafe(Math.min(hashedChunkBytes, end.bytes));
		for (let at = 0; at < end.bytes; at += hashedChunkBytes)
			hash.update(await readAt(this.#log, at, Math.min(hashedChunkBytes, end.bytes - at), memory));
		if (hash.copy().digest('hex') !== sha256) return false;
		if (!isDeepStrictEqual(this.#redactedUpTo(end), redacted)) return false;
		this.#sha256 = hash;
		this.#end = end;
		return true;
	}

	/** Skips a prefix in which other texts may have been erased. Rejects if it differs in anything else. */
	async #skipByHashChain(end: LogPoint): Promise<void> {
		for await (const slots of this.#readTo(end))
			for (const slot of slots) {
				// The hash of a slot with erased texts does not show that its lines can still be decoded.
				if (this.#log.redacted.has(slot.end.slot)) linesOf(this.#path, slot);
				this.#advancePast(slot);
			}
	}

	async #replayRest(checkpoint: LogPoint, skipped?: ReplayedPrefix): Promise<ReplayedPrefix> {
		// A state shares its objects with its snapshots, and changes them.
		this.#chat = new ReplicatedState({sessions: this.#sessions}, structuredClone(skipped?.state));
		for await (const slots of this.#readTo(checkpoint)) for (const slot of slots) this.#replayAsWritten(slot);
		if (skipped?.state.end.bytes === checkpoint.bytes) return skipped;
		return {
			state: structuredClone(this.#chat.state()),
			sha256: this.#sha256.copy().digest('hex'),
			redacted: this.#redactedUpTo(checkpoint),
			checkpoints: [...(skipped?.checkpoints ?? []), this.#end],
		};
	}

	#readTo(end: LogPoint): ReturnType<typeof readSlots> {
		return readSlots(this.#path, this.#log, this.#end, end, this.#log.redacted);
	}

	#redactedUpTo(end: LogPoint): RedactedSlots {
		return new Map([...this.#log.redacted].filter(([slot]) => slot <= end.slot));
	}

	/**
	 * Replays the slots from `start` to `toByte`. Stops at the first that is malformed or contradicts a
	 * decision in the journal, and resolves with its offset, if there is one.
	 */
	async replayUntilDamage(
		start: LogPoint,
		toByte: number,
		journal: JournalValues | undefined,
	): Promise<number | undefined> {
		const walk = new LogWalk(start, this.#log.redacted);
		for await (const slots of walkFile(walk, this.#log, toByte))
			for (const slot of slots) {
				const decided = journal?.decided(slot.end.slot);
				if (!decided) this.#replayAsWritten(slot);
				else if (!this.#replayDecided(slot, decided)) return this.#end.bytes;
			}

		return walk.damagedAt;
	}

	/** Ends the replay, and describes the part of the log that it has covered. */
	summarize(): LogSummary {
		const {position: messages, bytes, slot: hashSlot, hash} = this.#end;
		return {messages, bytes, sha256: this.#sha256.digest('hex'), hashSlot, hash};
	}

	#replayAsWritten(slot: LogSlot): void {
		this.#chat.replay(linesOf(this.#path, slot), slot.end);
		this.#advancePast(slot);
	}

	/**
	 * Applies a slot's decided value, and returns whether the slot has the resulting lines, or a prefix of
	 * them.
	 */
	#replayDecided(slot: LogSlot, value: ChatValue): boolean {
		const {logText} = this.#chat.apply(slot.end.slot, value);
		const redaction = this.#log.redacted.get(slot.end.slot) ?? {texts: []};
		const expected = withoutTexts(Buffer.from(logText), this.#end.bytes, redaction);
		if (!expected.subarray(0, slot.lines.length).equals(slot.lines)) return false;
		this.#advancePast(slot);
		return true;
	}

	#advancePast({lines, end}: LogSlot): void {
		this.#sha256.update(lines);
		this.#end = end;
	}
}
