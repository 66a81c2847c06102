import type {Request} from '../../source/chat/model/state/types.ts';
import {
	newChatLogPath,
	type ReplicaPaths,
	replicaPath,
	replicaPaths,
} from '../../source/chat/storage/directory/paths.ts';
import {UserError} from '../../source/common/errors.ts';
import type {Replica, ReplicaId, Slot} from '../../source/consensus/index.ts';
import {decodeChecksummed} from '../../source/replication/disk/checksummed-json.ts';
import {type DiskFaultPlan, type Image, SimulatedDisk} from '../../source/simulation/simulated-disk.ts';
import {loseStorage} from './faults/fault-schedule.ts';
import {dataDirectory, initialFiles, storageIdOf} from './founding.ts';
import {RunningChatReplica} from './running-chat-replica.ts';
import {type Crash, SimulatedMachine} from './simulated-machine.ts';
import type {Simulation} from './simulation.ts';

/** The simulator's bookkeeping for the storage on one disk. */
type Storage = {
	readonly storageId: string;
	/** The number of the last journal record that was synced. */
	durableRecords: number;
	copy: {readonly contents: Image; readonly durableRecords: number} | undefined;
	isDamaged: boolean;
	/** True if this storage is an older copy that has replaced the original. */
	isOlderCopy: boolean;
};

/** A machine that runs one chat replica. Each start recovers from the files on its disk. */
export class ReplicaMachine extends SimulatedMachine {
	readonly paths: ReplicaPaths;
	currentRun: RunningChatReplica | undefined;
	isDiskFull = false;
	/** The corruption injected into synced data, until the next start has dealt with it. */
	damage: 'a flipped bit' | 'a misdirected write' | undefined;
	/** True if the storage is lost or corrupt. The replica cannot start until it is replaced. */
	isStorageUnusable = false;
	/** Slots that the next run skips. */
	skipSlots: readonly Slot[] = [];
	readonly #simulation: Simulation;
	#storage: Storage;
	/** The storage that was in use before, if it can be restored. */
	#former: {readonly storage: Storage; readonly disk: SimulatedDisk} | undefined;
	#storageCount = 0;
	/** Called when a planned disk failure has stopped the replica. */
	#onDiskFailure: (() => void) | undefined;

	constructor(simulation: Simulation, id: ReplicaId) {
		super(simulation, id, initialFiles(id, simulation.founders));
		this.#simulation = simulation;
		const directory = replicaPath(dataDirectory, id);
		this.paths = {...replicaPaths(directory), chatLog: newChatLogPath(directory)};
		this.#storage = this.#newStorage();
	}

	/** The consensus core; undefined unless the replica has started. */
	get core(): Replica<Request> | undefined {
		return this.currentRun?.isStarted ? this.currentRun.core : undefined;
	}

	get storageId(): string {
		return this.#storage.storageId;
	}

	/** True while an older copy of the storage is in use and no peer has refused it. */
	get isOlderCopy(): boolean {
		return this.#storage.isOlderCopy && !this.isStorageUnusable;
	}

	/**
	 * True if a copy exists and is old enough for every peer to detect it from its recorded journal lengths.
	 */
	get hasOlderCopy(): boolean {
		const {copy, storageId} = this.#storage;
		if (!copy) return false;
		// The copy may hold one record that was not synced yet, and peers tolerate the loss of one more.
		return this.#simulation.machines.every(
			peer => peer === this || peer.#storedLengthOf(storageId) > copy.durableRecords + 2,
		);
	}

	/** Returns true if this machine uses the given storage and the storage has lost no data. */
	hasStorage(storageId: string): boolean {
		return storageId === this.storageId && !this.isStorageUnusable && !this.isOlderCopy;
	}

	loseStorage(): void {
		this.isStorageUnusable = true;
	}

	/** Starts the replica on an empty disk, without a vote. Does nothing if the storage is usable. */
	replaceStorage(): void {
		if (!this.isStorageUnusable) return;
		this.#setStorageAside();
		this.#storage = this.#newStorage();
		this.disk = new SimulatedDisk(this.#simulation.random, initialFiles(this.id, 0));
		this.start();
	}

	/** Swaps the current storage with the previous one. Returns false if there is no previous storage. */
	restoreStorage(): boolean {
		const former = this.#former;
		if (!former) return false;
		this.crash();
		this.#simulation.cover('an old directory was restored');
		this.#setStorageAside();
		this.#storage = former.storage;
		this.disk = former.disk;
		this.#simulation.checker.onStorageChanged(this.id, this.storageId);
		return true;
	}

	/** Copies the storage of a running replica. */
	copyDirectory(): void {
		const {durableRecords} = this.#storage;
		if (this.currentRun) this.#storage.copy = {contents: this.disk.contents(), durableRecords};
	}

	/** Rolls the storage back to the copy made by `copyDirectory`. */
	restoreCopy(): void {
		const {copy} = this.#storage;
		if (!copy) return;
		this.crash();
		this.#storage = {
			...this.#storage,
			durableRecords: copy.durableRecords,
			copy: undefined,
			isOlderCopy: true,
		};
		this.disk = new SimulatedDisk(this.#simulation.random, copy.contents);
		this.#simulation.checker.onOlderCopyRestored(this.id);
	}

	start(): void {
		const simulation = this.#simulation;
		if (this.currentRun) return;
		if (this.isStorageUnusable) simulation.cover('a replica with unusable storage was not started');
		else if (this.isDiskFull) simulation.cover('a replica could not start on a full disk');
		else {
			this.currentRun = new RunningChatReplica(simulation, this, this.spawn());
			void this.currentRun.start(this.skipSlots);
			this.skipSlots = [];
		}
	}

	override crash(crash: Crash = {}): void {
		const {trace, coverageTracker} = this.#simulation;
		if (this.core) coverageTracker.onCrash(this);
		if (this.currentRun) trace.add('replica', () => `r${this.id} crashes`);
		this.currentRun = undefined;
		this.#onDiskFailure = undefined;
		super.crash({
			...crash,
			damage: image => {
				coverageTracker.onPowerCut(image.get(this.paths.chatLog));
				crash.damage?.(image);
			},
		});
	}

	override unpause(): void {
		if (this.process?.isPaused) this.#simulation.coverageTracker.onUnpause(this);
		super.unpause();
	}

	/** Ends all faults except lost storage, and starts the replica. */
	override repair(): void {
		this.isDiskFull = false;
		super.repair();
		this.start();
	}

	/** Makes the disk fail, which stops the replica. */
	failDisk(plan: DiskFaultPlan, onStopped: () => void): void {
		this.disk.planFaults(plan);
		this.#onDiskFailure = onStopped;
	}

	/** Called when recovery has finished. From then on, syncs take simulated time. */
	onRecovered(): void {
		if (this.damage) this.#simulation.cover(`${this.damage} did no harm`);
		this.damage = undefined;
		this.slowDownSyncs();
	}

	/** Records that the journal is durable up to and including record `number`. */
	onRecordSynced(number: number): void {
		const storage = this.#storage;
		storage.durableRecords = Math.max(storage.durableRecords, number);
		if (!this.isOlderCopy) return;
		// An older copy becomes undetectable once it has written as many records as it was missing, so stop it
		// first.
		const lengths = this.#simulation.machines.flatMap(peer =>
			peer === this ? [] : peer.#storedLengthOf(storage.storageId),
		);
		if (storage.durableRecords + 2 < Math.min(...lengths)) return;
		this.crash();
		this.loseStorage();
	}

	/**
	 * Handles a replica that has refused to start or has stopped itself, which only an injected fault may
	 * cause.
	 */
	onFailure(error: Error): void {
		const simulation = this.#simulation;
		const {damage} = this;
		const onStopped = this.#onDiskFailure;
		this.crash();
		if (onStopped && /ENOSPC|EIO/.test(error.message)) onStopped();
		else if (!(error instanceof UserError)) simulation.fail(error);
		else if (this.isOlderCopy && error.message.includes('older copy')) {
			simulation.cover('an older copy was refused');
			this.loseStorage();
		} else if (damage) {
			simulation.cover(`${damage} was refused`);
			this.damage = undefined;
			this.#storage.isDamaged = true;
			loseStorage(simulation, this);
		} else simulation.checker.noFalseAlarm(this.id, error.message);
	}

	/** Returns the journal length that this machine has stored durably for the storage of a peer. */
	#storedLengthOf(storageId: string): number {
		const text = this.disk.durableContentOf(this.paths.journalLengths)?.toString() ?? '';
		const content = decodeChecksummed(text) as {journals: Record<string, number>} | undefined;
		return content?.journals[storageId] ?? 0;
	}

	/** Keeps the current storage for `restoreStorage`, unless it is corrupt or an older copy. */
	#setStorageAside(): void {
		const storage = this.#storage;
		this.#former = storage.isDamaged || storage.isOlderCopy ? undefined : {storage, disk: this.disk};
		this.isStorageUnusable = false;
	}

	#newStorage(): Storage {
		const storageId = storageIdOf(this.id, this.#storageCount++);
		this.#simulation.checker.onStorageChanged(this.id, storageId);
		return {storageId, durableRecords: 0, copy: undefined, isDamaged: false, isOlderCopy: false};
	}
}
