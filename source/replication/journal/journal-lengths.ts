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
/** Minimum interval between two saves while the journal is busy. */
const saveMs = 1000;

type JournalLength = Omit<StorageClaim, 'run'>;

/** The number of records that each storage is known to have had, by storage id. */
export type KnownLengths = ReadonlyMap<string, number>;

type JournalLengthsOptions = {
	readonly host: Pick<Host, 'clock' | 'disk'>;
	readonly path: string;
	/** Called with a UserError if the disk fails. */
	readonly onError: (error: Error) => void;
	readonly log: Logger;
};

/**
 * Records the known lengths of journals. A journal that is shorter may look intact, but it has forgotten
 * votes and could contradict them. Two cases are detected:
 *
 * - This replica's journal was truncated at a record boundary, or has lost a segment. The file names a record
 *   that the journal is known to contain. Writes do not wait for the file, so under load the loss of the last
 *   second is indistinguishable from a crash.
 * - A peer was restored from an older copy of its directory. The file holds the number of records that each
 *   storage last reported.
 *
 * A missing or damaged file is started afresh. That alone loses nothing, since an intact journal has all
 * votes.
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

	/**
	 * A record that this replica's journal must contain. Recovery cannot discard it as torn, because a later
	 * record was durable.
	 */
	get own(): RecordId | undefined {
		return this.#own;
	}

	/**
	 * Sets `own`, and saves it immediately if the journal is idle. Call it only when the following record is
	 * also durable.
	 */
	updateOwn(record: RecordId, isIdle: boolean): void {
		this.#own = record;
		this.#hasUnsavedChanges = true;
		this.#saveWhenDue(isIdle);
	}

	/** Returns the number of records that a storage is known to have had; 0 if the storage is unknown. */
	of(storageId: string): number {
		return this.#lengths.get(storageId) ?? 0;
	}

	/**
	 * Returns false if the reported length shows that the storage is an older copy. Tolerates one missing
	 * record, because recovery may discard the last one. `known` is an earlier `snapshot` to compare with.
	 */
	isCurrent({storageId, durableRecords}: JournalLength, known: KnownLengths = this.#lengths): boolean {
		return durableRecords + 1 >= (known.get(storageId) ?? 0);
	}

	snapshot(): KnownLengths {
		return new Map(this.#lengths);
	}

	/** Records the length that a peer has reported. */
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
