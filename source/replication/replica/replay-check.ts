/**
 * Detects a state machine whose code has changed the past. A replica records its hash for a slot that its
 * journal can replay, and the next start compares the replay with that record.
 */
import {join} from 'node:path';
import {isCount} from '../../common/checks.ts';
import type {Logger} from '../../common/logger.ts';
import {toUserError} from '../../common/system-errors.ts';
import type {Decision, Slot} from '../../consensus/index.ts';
import {decodeChecksummed, encodeChecksummed} from '../disk/checksummed-json.ts';
import {type Disk, writeAtomically} from '../disk/disk.ts';
import type {DurableLog} from '../journal/durable-log.ts';
import type {StateMachine} from '../state-machine.ts';
import type {Lifecycle} from './lifecycle.ts';

const recordPath = (directory: string): string => join(directory, 'results');

type ReplayOptions<Command> = {
	readonly disk: Disk;
	/** The storage directory. */
	readonly directory: string;
	/** The state machine, at the checkpoint from which the journal starts. */
	readonly machine: Pick<StateMachine<Command, never>, 'apply' | 'hashAt'>;
	/** The decisions in the journal, in order. */
	readonly decisions: readonly Decision<Command>[];
	/** See `ReplicaSetup.replayDiffers`. */
	replayDiffers(slot: Slot): Error;
	readonly log: Logger;
};

/** Applies the decisions, and rejects as soon as the hash differs from the recorded one. Writes nothing. */
export async function replayAndCompare<Command>(options: ReplayOptions<Command>): Promise<void> {
	const {decisions, machine, replayDiffers} = options;
	const record = await readRecord(options);
	// Compare on the way, because a state machine keeps only its recent hashes.
	const recordedCount = decisions.findIndex(({slot}) => slot === record?.slot) + 1;
	if (record && recordedCount > 0) {
		machine.apply(decisions.slice(0, recordedCount));
		if (machine.hashAt(record.slot) !== record.hash) throw replayDiffers(record.slot);
	}

	if (recordedCount < decisions.length) machine.apply(decisions.slice(recordedCount));
}

async function readRecord({disk, directory, log}: Pick<ReplayOptions<never>, 'disk' | 'directory' | 'log'>) {
	const path = recordPath(directory);
	const file = await disk.readPrivateFile(path);
	if (!file) return undefined;
	const {slot, hash} = decodeChecksummed(file.text) ?? {};
	if (isCount(slot)) return {slot, hash};
	log(`${path} is damaged: this replay cannot be compared with the earlier results`, 'warn');
	return undefined;
}

type ResultRecorderOptions = {
	readonly disk: Disk;
	/** The storage directory. */
	readonly directory: string;
	readonly journal: Pick<DurableLog<never>, 'append'>;
	readonly machine: Pick<StateMachine<never, never>, 'hashAt'>;
	readonly lifecycle: Pick<Lifecycle, 'fail' | 'guard' | 'hasFailed'>;
};

/** Writes the record that `replayAndCompare` reads. */
export class ResultRecorder {
	readonly #options: ResultRecorderOptions;
	#journaledSlot: Slot = 0;
	#recordedSlot: Slot = 0;
	/** The write in progress. Never rejects. */
	#writing: Promise<void> | undefined;

	constructor(options: ResultRecorderOptions) {
		this.#options = options;
	}

	/** Notes that the decisions up to `slot` have been handed to the journal. They may not be durable yet. */
	onJournaled(slot: Slot): void {
		this.#journaledSlot = slot;
	}

	/** Records the last journaled slot once it is durable. Call it periodically. */
	record(): void {
		const {journal, lifecycle} = this.#options;
		const slot = this.#journaledSlot;
		if (slot === this.#recordedSlot) return;
		const onDurable = () => {
			this.#writing ??= this.#write(slot)
				.catch(lifecycle.fail)
				.finally(() => (this.#writing = undefined));
		};
		journal.append([], lifecycle.guard(onDurable));
	}

	/** Writes the last record, unless the replica has failed. Call it once the journal is closed. */
	async close(): Promise<void> {
		await this.#writing;
		if (!this.#options.lifecycle.hasFailed) await this.#write(this.#journaledSlot);
	}

	async #write(slot: Slot): Promise<void> {
		const {directory, disk, machine} = this.#options;
		const hash = machine.hashAt(slot);
		if (hash === undefined || slot <= this.#recordedSlot) return;
		const path = recordPath(directory);
		this.#recordedSlot = slot;
		await writeAtomically(path, encodeChecksummed({slot, hash}), disk).catch((error: unknown) => {
			throw toUserError(path, error);
		});
	}
}
