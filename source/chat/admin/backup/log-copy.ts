import type {Configuration, Slot} from '../../../consensus/index.ts';
import {type LogPoint, logStart} from '../../../replication/index.ts';
import type {LogLine} from '../../model/state/log-lines.ts';
import type {LogSlot} from '../../model/state/log-walk.ts';
import {ReplicatedState} from '../../model/state/replicated-state.ts';
import type {ChatValue} from '../../model/state/types.ts';
import {addMark} from '../../storage/log/log-marks.ts';
import type {StateCache} from '../../storage/log/state-cache.ts';
import type {JournalValues} from './journal-values.ts';

/** A slot of a chat.jsonl whose lines this version can read. */
export type DecodedSlot = LogSlot & {readonly decoded: readonly LogLine[]};

/** A vote is `unconfirmed` because it may have lost, and the last slot of a log because it may be torn. */
type Certainty = 'decided' | 'unconfirmed';

type LogCopyOptions = {
	readonly sessions: number;
	/** The log hash after each slot at which a journal starts. */
	readonly checkpoints: ReadonlyMap<Slot, string>;
	/** Receives the lines of each appended slot. */
	readonly output: {add(lines: Buffer): void};
};

/** A chat log that is being assembled slot by slot, and the knowledge of how much of it is decided. */
export class LogCopy {
	readonly chat: ReplicatedState;
	readonly marks: LogPoint[];
	/** The slot up to which the copy is known to hold what was decided. */
	decidedSlot: Slot;
	/** The voters of the slots after `decidedSlot`, including the one that would follow the copy. */
	openConfigurations: readonly Configuration[];
	/** The first point at which the copy contradicts a checkpoint. */
	mismatch: LogPoint | undefined;
	readonly #options: LogCopyOptions;

	/** `snapshot` describes the part of the log that has already been copied. */
	constructor(options: LogCopyOptions, snapshot?: StateCache) {
		this.#options = options;
		this.chat = new ReplicatedState(options, snapshot?.state);
		this.marks = [...(snapshot?.marks ?? [logStart])];
		this.decidedSlot = this.end.slot;
		this.openConfigurations = [this.chat.configuration];
	}

	get end(): LogPoint {
		return this.chat.end;
	}

	/** Whether a journal starts at this point, which proves that the log up to there is whole and decided. */
	isCheckpoint({slot, hash}: LogPoint): boolean {
		return this.#options.checkpoints.get(slot) === hash;
	}

	/** Returns what appending a value would add to the log, without changing the copy. */
	preview(value: ChatValue): LogSlot {
		const chat = new ReplicatedState(this.#options, structuredClone(this.chat.state()));
		const {logText} = chat.apply(this.end.slot + 1, value);
		return {lines: Buffer.from(logText), end: chat.end};
	}

	/** Appends a slot of a log, which must begin at the end of the copy. */
	appendLines({lines, decoded, end}: DecodedSlot, certainty: Certainty): void {
		const start = this.end;
		this.chat.replay(decoded, end);
		this.#onAppended(start, lines, certainty);
	}

	appendValue(value: ChatValue, certainty: Certainty): void {
		const start = this.end;
		const {logText} = this.chat.apply(start.slot + 1, value);
		this.#onAppended(start, Buffer.from(logText), certainty);
	}

	/** Appends the journals' decisions for the next slots, up to `lastSlot`. */
	appendDecisions(values: JournalValues, lastSlot = Number.POSITIVE_INFINITY): void {
		while (this.end.slot < lastSlot) {
			const value = values.decided(this.end.slot + 1);
			if (!value) return;
			this.appendValue(value, 'decided');
		}
	}

	#onAppended(start: LogPoint, lines: Buffer, certainty: Certainty): void {
		const {checkpoints, output} = this.#options;
		const {end, configuration} = this.chat;
		output.add(lines);
		addMark(this.marks, lines, end, start);
		if (checkpoints.has(end.slot) && !this.isCheckpoint(end)) this.mismatch ??= end;
		if (this.isCheckpoint(end) || (certainty === 'decided' && start.slot === this.decidedSlot)) {
			this.decidedSlot = end.slot;
			this.openConfigurations = [configuration];
		} else if (configuration !== this.openConfigurations.at(-1))
			this.openConfigurations = [...this.openConfigurations, configuration];
	}
}
