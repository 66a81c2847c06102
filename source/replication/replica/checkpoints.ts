import type {Configuration, Slot} from '../../consensus/index.ts';
import type {Journal} from '../journal/journal.ts';
import type {Checkpoint, StateMachine} from '../state-machine.ts';
import type {ReplicaDriver} from './driver.ts';
import type {FileKeeper} from './file-keeper.ts';
import type {Lifecycle} from './lifecycle.ts';

type CheckpointsOptions<Command> = {
	readonly machine: Pick<
		StateMachine<Command, unknown>,
		'appliedSlot' | 'configuration' | 'checkpoint' | 'isCheckpointDue'
	>;
	readonly journal: Pick<Journal<Command>, 'bytesSinceRotation' | 'readyToRotate' | 'rotate'>;
	readonly compact: ReplicaDriver<Command, never>['compact'];
	readonly files: Pick<FileKeeper, 'check'>;
	readonly lifecycle: Pick<Lifecycle, 'isStopped' | 'fail'>;
};

/**
 * Takes checkpoints one at a time, and truncates the journal after each. The order follows rule R8: the state
 * becomes durable, the core drops the slots it covers, a new journal starts with the rest, and only then may
 * older data be deleted. A crash at any point leaves a journal together with the checkpoint that it names.
 */
export class Checkpoints<Command> {
	readonly #options: CheckpointsOptions<Command>;
	/** Resolves when the checkpoint in progress has ended. Never rejects. */
	#running: Promise<void> | undefined;
	#isRequested = false;

	constructor(options: CheckpointsOptions<Command>) {
		this.#options = options;
	}

	get isRunning(): boolean {
		return this.#running !== undefined;
	}

	/** Takes a checkpoint now, or after the one in progress. */
	request(): void {
		this.#isRequested = true;
		this.takeIfDue();
	}

	/** Takes a checkpoint if one was requested or the state machine asks for it, unless one is in progress. */
	takeIfDue(): void {
		const {journal, lifecycle, machine} = this.#options;
		if (this.isRunning || lifecycle.isStopped) return;
		if (!this.#isRequested && !machine.isCheckpointDue(journal.bytesSinceRotation)) return;
		this.#isRequested = false;
		const {appliedSlot, configuration} = machine;
		const checkpoint = machine.checkpoint();
		if (!checkpoint) return;
		this.#running = this.#take(checkpoint, appliedSlot, configuration)
			.then(() => {
				this.#running = undefined;
				this.takeIfDue();
			})
			.catch(lifecycle.fail);
	}

	/** Waits for the checkpoint in progress. Call it after the replica has stopped. */
	async close(): Promise<void> {
		await this.#running;
	}

	async #take(checkpoint: Checkpoint, appliedSlot: Slot, configuration: Configuration): Promise<void> {
		const {compact, files, journal, lifecycle} = this.#options;
		const point = {slot: appliedSlot, configuration, extraRetainBytes: checkpoint.extraRetainBytes};
		const start = await checkpoint.persist();
		// Wait for the next segment first, or votes would queue up behind the rotation.
		await journal.readyToRotate();
		// The journal may hold the only other copy of what a deleted file contains.
		await files.check();
		if (lifecycle.isStopped) return;
		// The entries are collected last, so that they include the votes cast in the meantime.
		await compact(point, entries => journal.rotate({start, entries}));
		await checkpoint.release(start);
	}
}
