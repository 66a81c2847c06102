import {isCount, isRandomId} from '../../common/checks.ts';
import {storageLostError} from '../../common/errors.ts';
import type {Logger} from '../../common/logger.ts';
import {toUserError} from '../../common/system-errors.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {decodeChecksummed, encodeChecksummed} from '../disk/checksummed-json.ts';
import {writeAtomically} from '../disk/disk.ts';
import type {Host} from '../environment.ts';
import type {StorageClaim} from '../wire/peer-events.ts';
import type {RecordId} from './record.ts';

const format = 6;
/** Interval at which the growth of journals is saved. */
const saveMs = 1000;

type JournalLength = Omit<StorageClaim, 'run'>;

type JournalLengthsOptions = {
	readonly host: Pick<Host, 'clock' | 'disk'>;
	readonly path: string;
	/** Called with a UserError if the disk fails. */
	readonly onError: (error: Error) => void;
	readonly log: Logger;
};

/**
 * How long journals were. One that is shorter has forgotten votes, and could contradict them, although it may look intact:
 * - The own journal, if it was cut between two records, or has lost a segment. The file names a record that it has had. No
 *   write waits for that, so if only the last second under load is missing, this passes for a crash.
 * - The journals of the peers, if an older copy of a directory was restored. Of each storage the file has the number of
 *   records that it last reported.
 *
 * If the file is missing or damaged, it begins anew. That alone loses nothing, because an intact journal has all votes.
 */
export class JournalLengths {
	readonly #options: JournalLengthsOptions;
	readonly #lengths: Map<string, number>;
	#own: RecordId | undefined;
	#lastWrite: Promise<void> = Promise.resolve();
	#savedAt = Number.NEGATIVE_INFINITY;
	#hasUnsavedChanges = false;

	private constructor(options: JournalLengthsOptions, {journals, own}: Content) {
		this.#options = options;
		this.#lengths = new Map(Object.entries(journals));
		this.#own = own;
	}

	static async open(options: JournalLengthsOptions): Promise<JournalLengths> {
		const {host, path, log} = options;
		const file = await host.disk.readPrivateFile(path);
		const content = file && decode(file.text);
		if (file && !content)
			log(
				`${path} is damaged, and was reset: older copies cannot be detected until the peers have reported again`,
				'warn',
			);
		return new JournalLengths(options, content ?? {journals: {}});
	}

	/** A record that the own journal has had. Recovery does not discard it, because another one was durable after it. */
	get own(): RecordId | undefined {
		return this.#own;
	}

	/** Call it when the record after this one is durable, too. Saves it at once if the journal is idle. */
	updateOwn(record: RecordId, isIdle: boolean): void {
		this.#own = record;
		this.#hasUnsavedChanges = true;
		this.#saveWhenDue(isIdle);
	}

	/** 0 if this storage is unknown. */
	of(storageId: string): number {
		return this.#lengths.get(storageId) ?? 0;
	}

	/** False for an older copy. The last record may be missing, because recovery can discard it. */
	isCurrent({storageId, durableRecords}: JournalLength): boolean {
		return durableRecords + 1 >= this.of(storageId);
	}

	update({storageId, durableRecords}: JournalLength): void {
		if (durableRecords > this.of(storageId)) {
			this.#lengths.set(storageId, durableRecords);
			this.#hasUnsavedChanges = true;
		}

		this.#saveWhenDue(false);
	}

	#saveWhenDue(isUrgent: boolean): void {
		const now = this.#options.host.clock.now();
		if (!this.#hasUnsavedChanges || (!isUrgent && now - this.#savedAt < saveMs)) return;
		this.#savedAt = now;
		void this.save();
	}

	/** Resolves when all changes are saved, or the disk has failed. */
	save(): Promise<void> {
		this.#lastWrite = this.#lastWrite.then(() => this.#write());
		return this.#lastWrite;
	}

	async #write(): Promise<void> {
		const {host, path, onError} = this.#options;
		if (!this.#hasUnsavedChanges) return;
		this.#hasUnsavedChanges = false;
		const text = encodeChecksummed({format, journals: Object.fromEntries(this.#lengths), own: this.#own});
		await writeAtomically(path, text, host.disk).catch((error: unknown) => onError(toUserError(path, error)));
	}
}

/** Creates the error for a replica whose journal is shorter than `peer` knows it to have been. */
export const olderCopyError = (path: string, id: ReplicaId, peer: ReplicaId) =>
	storageLostError(`${path} is an older copy: replica ${peer} has seen replica ${id} with a longer journal`);

type Content = {readonly journals: Readonly<Record<string, number>>; readonly own?: RecordId | undefined};

function decode(text: string): Content | undefined {
	const content = decodeChecksummed(text) as (Content & {readonly format: unknown}) | undefined;
	if (content?.format !== format || typeof content.journals !== 'object' || content.journals === null)
		return undefined;
	const isValid = Object.entries(content.journals).every(([id, count]) => isRandomId(id) && isCount(count));
	return isValid ? content : undefined;
}
