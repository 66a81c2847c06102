import type {Message} from '../../source/chat/protocol/messages.ts';
import {logStart} from '../../source/chat/state/log-walk.ts';
import type {JournalEntry, Request} from '../../source/chat/state/types.ts';
import type {UserError} from '../../source/common/errors.ts';
import type {Replica, ReplicaId, Slot} from '../../source/consensus/index.ts';
import type {JournalStart} from '../../source/replication/journal/journal.ts';
import {loseStorage} from './fault-schedule.ts';
import {ReplicaRun} from './replica-run.ts';
import {type DiskFaultPlan, type Image, SimulatedFileSystem} from './simulated-file-system.ts';
import type {Simulation} from './simulation.ts';

/** The storage of a replica, from which it starts. */
type DataDirectory = {
	readonly storageId: string;
	files: SimulatedFileSystem;
	/** How many journal records of each storage are noted on the disk. */
	notedRecords: ReadonlyMap<string, number>;
	copy: DirectoryCopy | undefined;
	isDamaged: boolean;
	/** Records in the older copy that is in use instead of the original; undefined if there is none. */
	olderCopyRecords: number | undefined;
};
type DirectoryCopy = Pick<DataDirectory, 'notedRecords'> & {
	readonly contents: Image;
	readonly durableRecords: number;
};

/** Interval at which the lengths of journals are saved. */
const saveLengthsUnits = 500;

/**
 * A computer with a disk and a clock. It outlives the runs of its replica. Each run starts from the files on the disk.
 */
export class Node {
	readonly id: ReplicaId;
	currentRun: ReplicaRun | undefined;
	/** Error of its time of day. */
	clockSkewMs = 0;
	isDiskStalled = false;
	/** Factor for the duration of writes. */
	writeSlowdown = 1;
	isDiskFull = false;
	/** What has happened to synced data. */
	damage: 'a flipped bit' | 'a misdirected write' | undefined;
	/** The storage is lost or damaged. No replica starts here until there is other storage. */
	isStorageUnusable = false;
	#directory: DataDirectory;
	/** The directory that was in use before, if it can be restored. */
	#formerDirectory: DataDirectory | undefined;
	#directoryCount = 0;
	#isPaused = false;
	#deferredWhilePaused: (() => void)[] = [];
	/** Syncs that are not finished. */
	#syncs = new Set<() => void>();
	/** Syncs that would have finished if the disk was not stalled. */
	#stalledSyncs: (() => void)[] = [];
	/** Called when the disk fails. */
	#onDiskFailure: (() => void) | undefined;
	#lengthsSavedAt = 0;
	/** Durable records at the last crash, if more was appended. */
	#recordsAtCrash: number | undefined;
	/** Slots that the next run skips. */
	skipSlots: readonly Slot[] = [];
	readonly #simulation: Simulation;

	constructor(simulation: Simulation, id: ReplicaId) {
		this.#simulation = simulation;
		this.id = id;
		this.#directory = this.#newDirectory();
	}

	get files(): SimulatedFileSystem {
		return this.#directory.files;
	}

	/** An older copy of the storage is in use, and no peer has refused it yet. */
	get isOlderCopy(): boolean {
		return this.#directory.olderCopyRecords !== undefined && !this.isStorageUnusable;
	}

	get storageId(): string {
		return this.#directory.storageId;
	}

	/** Whether this storage is in use here, with everything that it knew. */
	hasStorage(storageId: string): boolean {
		return storageId === this.storageId && !this.isStorageUnusable && !this.isOlderCopy;
	}

	loseStorage(): void {
		this.isStorageUnusable = true;
	}

	/** Creates other storage, which has no vote. Does nothing if the storage is usable. */
	replaceStorage(): void {
		if (!this.isStorageUnusable) return;
		this.#setDirectoryAside();
		this.#directory = this.#newDirectory();
		this.isStorageUnusable = false;
		this.start();
	}

	/** Exchanges the storage for the former one; false if there is none. */
	restoreStorage(): boolean {
		const former = this.#formerDirectory;
		if (!former) return false;
		this.#simulation.crash(this.id);
		this.#simulation.cover('an old directory was restored');
		this.#setDirectoryAside();
		this.#directory = former;
		this.isStorageUnusable = false;
		this.#simulation.checker.onStorageChanged(this.id, this.storageId);
		return true;
	}

	/** What was refused is never restored. */
	#setDirectoryAside(): void {
		this.#recordsAtCrash = undefined;
		const {isDamaged, olderCopyRecords} = this.#directory;
		this.#formerDirectory = isDamaged || olderCopyRecords !== undefined ? undefined : this.#directory;
	}

	/** Copies the directory of a running replica. */
	copyDirectory(): void {
		const {files, notedRecords} = this.#directory;
		if (!this.currentRun) return;
		// One more may be written already.
		const durableRecords = this.currentRun.durableRecords + 1;
		this.#directory.copy = {contents: files.contents(), durableRecords, notedRecords};
	}

	/** There is a copy, and every peer has stored that this replica had more records. */
	get hasOlderCopy(): boolean {
		const {copy, storageId} = this.#directory;
		if (!copy) return false;
		return this.#simulation.nodes.every(
			node => node === this || (node.#directory.notedRecords.get(storageId) ?? 0) > copy.durableRecords + 1,
		);
	}

	/** Replaces the storage by its copy. */
	restoreCopy(): void {
		const {copy} = this.#directory;
		if (!copy) return;
		const {contents, durableRecords, notedRecords} = copy;
		this.#simulation.crash(this.id);
		this.#directory = {
			...this.#directory,
			files: new SimulatedFileSystem(this.#simulation.random, contents),
			notedRecords,
			copy: undefined,
			olderCopyRecords: durableRecords,
		};
		this.#recordsAtCrash = undefined;
		this.#simulation.checker.onOlderCopyRestored(this.id);
	}

	#newDirectory(): DataDirectory {
		const storageId = storageIdOf(this.id, this.#directoryCount++);
		this.#simulation.checker.onStorageChanged(this.id, storageId);
		return {
			storageId,
			files: new SimulatedFileSystem(this.#simulation.random, new Map()),
			notedRecords: new Map(),
			copy: undefined,
			isDamaged: false,
			olderCopyRecords: undefined,
		};
	}

	get replica(): Replica<Request> | undefined {
		return this.currentRun?.replica;
	}

	start(): void {
		if (this.currentRun) return;
		if (this.isStorageUnusable || this.isDiskFull) {
			this.#simulation.cover(
				this.isStorageUnusable
					? 'a replica with unusable storage was not started'
					: 'a replica could not start on a full disk',
			);
			return;
		}

		this.#simulation.isSettled = false;
		this.currentRun = new ReplicaRun(this.#simulation, this, this.#simulation.nextRunNumber());
		void this.currentRun.start().then(() => {
			this.skipSlots = [];
		});
	}

	/** With what the journal is created. Other storage than the first has no vote. */
	get foundingStart(): JournalStart<Request> {
		const first: JournalEntry = {type: 'decided', slot: 1, value: this.#simulation.firstValue};
		return {start: logStart, entries: this.storageId === storageIdOf(this.id, 0) ? [first] : []};
	}

	/** The replica refuses to start with its storage. */
	onRefused(error: UserError): void {
		this.currentRun = undefined;
		const {damage} = this;
		this.damage = undefined;
		if (damage) {
			this.#simulation.cover(`${damage} was refused`);
			this.#directory.isDamaged = true;
			loseStorage(this.#simulation, this);
		} else {
			this.#simulation.checker.noFalseAlarm(this.id, error.message);
		}
	}

	/** With `isPowerCut`, only what was synced survives for sure. `change` may damage the rest. */
	crash(isPowerCut = false, change: (image: Image) => void = () => {}): void {
		const {trace, coverageTracker} = this.#simulation;
		if (this.replica) {
			coverageTracker.onCrash(this);
			const {unsyncedCount, durableRecords} = this.currentRun!;
			if (unsyncedCount > 0) this.#recordsAtCrash = durableRecords;
		}

		if (this.currentRun) trace.add('replica', () => `r${this.id} crashes`);
		this.currentRun = undefined;
		this.isDiskStalled = false;
		this.#isPaused = false;
		this.#deferredWhilePaused = [];
		this.#syncs.clear();
		this.#stalledSyncs = [];
		this.#onDiskFailure = undefined;
		const files = this.files.killProcess();
		this.#directory.files = files;
		if (!isPowerCut) return;
		const image = files.crashImage();
		coverageTracker.onPowerCut(files, image);
		change(image);
		this.#directory.files = new SimulatedFileSystem(this.#simulation.random, image);
	}

	/** Makes the disk fail, which stops the replica. */
	failDisk(plan: DiskFaultPlan, onStopped: () => void): void {
		this.files.planFaults(plan);
		this.#onDiskFailure = onStopped;
	}

	onDiskError(error: Error): void {
		const onStopped = this.#onDiskFailure;
		if (!onStopped || !/ENOSPC|EIO/.test(error.message)) {
			this.#simulation.fail(error);
			return;
		}

		this.#simulation.crash(this.id);
		onStopped();
	}

	/** Ends all faults except lost storage, and starts the replica. */
	repair(): void {
		this.isDiskFull = false;
		this.writeSlowdown = 1;
		this.files.planFaults({});
		this.#onDiskFailure = undefined;
		this.resumeDisk();
		this.unpause();
		this.start();
	}

	/** From now on syncs take time. They take none during a start. */
	onStarted(): void {
		if (this.damage) this.#simulation.cover(`${this.damage} did no harm`);
		this.damage = undefined;
		if (this.#recordsAtCrash !== undefined)
			this.#simulation.coverageTracker.onRecovered(this.currentRun!.durableRecords, this.#recordsAtCrash);
		this.#recordsAtCrash = undefined;
		this.files.schedule = (run, isSync) => {
			this.#simulation.isSettled = false;
			if (isSync) this.#sync(run);
			else queueMicrotask(run);
		};
	}

	get isWriting(): boolean {
		return this.#syncs.size > 0;
	}

	#sync(run: () => void): void {
		const {random, faults} = this.#simulation;
		this.#syncs.add(run);
		this.schedule(random.between(...faults.writeDelay) * this.writeSlowdown, () => {
			if (!this.#syncs.has(run)) return;
			if (this.isDiskStalled) {
				this.#stalledSyncs.push(run);
				return;
			}

			this.#syncs.delete(run);
			this.#simulation.isSettled = false;
			run();
		});
	}

	/** Defers all events, as if the process were stopped by SIGSTOP. */
	pause(): void {
		this.#isPaused = this.currentRun !== undefined;
	}

	/** Runs the deferred events at once. */
	unpause(): void {
		if (!this.#isPaused) return;
		this.#simulation.coverageTracker.onUnpause(this);
		this.#isPaused = false;
		// Any of them may crash the replica, which drops the rest.
		for (let next = this.#deferredWhilePaused.shift(); next; next = this.#deferredWhilePaused.shift()) next();
	}

	/** Runs something after a delay. During a pause it waits for the end of the pause. */
	schedule(delayUnits: number, run: () => void): void {
		this.#simulation.eventQueue.schedule(delayUnits, () => this.#runUnlessPaused(run));
	}

	/** `runNumber`: the run of the peer that sent the messages. */
	receive(from: ReplicaId, runNumber: number, messages: readonly Message[]): void {
		if (!this.currentRun || !this.#acceptsMessagesFrom(this.#simulation.nodes[from]!, runNumber)) return;
		this.#simulation.eventCount++;
		this.#runUnlessPaused(() => {
			this.#simulation.coverageTracker.onReceived(this, messages);
			this.currentRun?.onMessages(from, runNumber, messages);
			this.currentRun?.driver.receive(from, messages);
		});
	}

	/** Like the handshake of real connections, both replicas verify the storage of the other one first. */
	#acceptsMessagesFrom(peer: Node, runNumber: number): boolean {
		const isRunning = peer.currentRun?.number === runNumber;
		const {verifiedRuns} = this.currentRun!;
		if (!verifiedRuns.has(runNumber)) {
			// The last messages of a run may arrive after its crash, but not those of an older copy.
			const isVerified = isRunning
				? this.#verifyPeer(peer) && peer.#verifyPeer(this)
				: !this.isOlderCopy && !this.#simulation.olderCopyRuns.has(runNumber);
			if (!isVerified) return false;
			verifiedRuns.add(runNumber);
		}

		if (isRunning) this.#noteRecords(peer);
		return true;
	}

	#noteRecords({storageId, currentRun}: Node): void {
		const {journalLengths} = this.currentRun!;
		journalLengths.update({storageId, durableRecords: currentRun!.durableRecords});
		const {eventQueue, nodes} = this.#simulation;
		const run = this.currentRun;
		if (eventQueue.now - this.#lengthsSavedAt < saveLengthsUnits) return;
		this.#lengthsSavedAt = eventQueue.now;
		this.#simulation.isSettled = false;
		const directory = this.#directory;
		const noted = new Map(nodes.map(node => [node.storageId, journalLengths.of(node.storageId)]));
		void journalLengths.save().then(() => {
			if (run === this.currentRun) directory.notedRecords = noted;
		});
	}

	/** Accepts the storage of a peer, unless it is an older copy. Then the peer stops. */
	#verifyPeer(peer: Node): boolean {
		const {checker} = this.#simulation;
		const {journalLengths} = this.currentRun!;
		const {durableRecords} = peer.currentRun!;
		const {storageId} = peer;
		if (journalLengths.isCurrent({storageId, durableRecords})) {
			const {olderCopyRecords} = peer.#directory;
			if (olderCopyRecords === undefined) return true;
			if (journalLengths.isCurrent({storageId, durableRecords: olderCopyRecords}))
				checker.noOlderCopyIsAccepted(peer.id, this.id);
			// A copy that has written as many records as it lacked cannot be detected. The simulation ends its run.
		} else if (!peer.isOlderCopy) {
			checker.noFalseAlarm(
				peer.id,
				`its journal has ${durableRecords} records, and r${this.id} knows of ${journalLengths.of(storageId)}`,
			);
		} else {
			this.#simulation.cover('an older copy was refused');
		}

		this.#simulation.crash(peer.id);
		peer.loseStorage();
		return false;
	}

	submit(request: Request): void {
		if (!this.currentRun) return;
		this.#simulation.eventCount++;
		this.#runUnlessPaused(() => this.currentRun?.submit(request));
	}

	onDisconnected(peer: ReplicaId): void {
		this.#runUnlessPaused(() => this.currentRun?.driver.onDisconnected(peer));
	}

	#runUnlessPaused(run: () => void): void {
		const handle = () => (this.currentRun ? this.currentRun.handle(run) : run());
		if (this.#isPaused) this.#deferredWhilePaused.push(handle);
		else handle();
	}

	stallDisk(): void {
		this.isDiskStalled = true;
	}

	resumeDisk(): void {
		this.isDiskStalled = false;
		const stalled = this.#stalledSyncs;
		this.#stalledSyncs = [];
		for (const run of stalled) this.#sync(run);
	}
}

/** `number` counts the directories of a node. It has a fixed width, so that ids of different nodes never collide. */
export const storageIdOf = (id: ReplicaId, number: number): string =>
	`${id}${String(number).padStart(4, '0')}`.padStart(32, '0');
