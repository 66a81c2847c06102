import {messageOf} from '../common/errors.ts';
import type {Logger} from '../common/logger.ts';
import type {Slot} from '../consensus/index.ts';
import type {Clock} from '../replication/index.ts';
import {deserialize} from './encoding/serialization.ts';
import type {AppliedEvent, ApplyContext, NodeOptions} from './options.ts';
import {type Outcome, resultOf} from './state/outcome.ts';
import type {NodeError, NodeStatus} from './types.ts';

type Listeners = Pick<NodeOptions<unknown, unknown, unknown>, 'onApplied' | 'onStatus'>;

/**
 * Calls the application's `onApplied` and `onStatus`. The calls are made in a later turn of the event loop
 * and get copies, so that nothing they do can reach into a step of the replica.
 */
export class Notifier {
	readonly #listeners: Listeners;
	readonly #clock: Pick<Clock, 'defer'>;
	readonly #log: Logger;
	/** The undelivered events. They are decoded on delivery, because a replay may queue a whole journal. */
	#queue: Array<() => AppliedEvent<unknown, unknown>> = [];
	/** Returns the node's status; undefined until the node has started. */
	#status: (() => NodeStatus) | undefined;
	/** The part of the status whose changes are reported, as of the last report. */
	#reported: string | undefined;
	#isScheduled = false;

	constructor(listeners: Listeners, clock: Pick<Clock, 'defer'>, log: Logger) {
		this.#listeners = listeners;
		this.#clock = clock;
		this.#log = log;
	}

	/** Begins to deliver. Events are delayed until then, so that a start that fails has no side effects. */
	start(status: () => NodeStatus): void {
		this.#status = status;
		this.#schedule();
	}

	/** Reports that `apply` has run for a serialized command. */
	commandApplied(command: string, outcome: Outcome, context: ApplyContext, isReplayed: boolean): void {
		this.#add(() => ({
			type: 'command',
			command: deserialize(command),
			...settle(outcome),
			...context,
			isReplayed,
		}));
	}

	/** Reports that the version has been raised to `context.version`. */
	upgraded(from: number, context: ApplyContext, isReplayed: boolean): void {
		this.#add(() => ({type: 'upgrade', from, ...context, isReplayed}));
	}

	snapshotRestored(slot: Slot): void {
		this.#add(() => ({type: 'snapshot', slot}));
	}

	/** Reports the status soon, if it has changed. */
	checkStatus(): void {
		if (this.#listeners.onStatus) this.#schedule();
	}

	#add(event: () => AppliedEvent<unknown, unknown>): void {
		if (!this.#listeners.onApplied) return;
		this.#queue.push(event);
		this.#schedule();
	}

	#schedule(): void {
		const {onApplied, onStatus} = this.#listeners;
		if (this.#isScheduled || !this.#status || !(onApplied || onStatus)) return;
		this.#isScheduled = true;
		this.#clock.defer(() => this.#deliver());
	}

	#deliver(): void {
		const listeners = this.#listeners;
		const queue = this.#queue;
		this.#isScheduled = false;
		this.#queue = [];
		for (const event of queue) void this.#call('onApplied', () => listeners.onApplied!(event()));
		if (!listeners.onStatus) return;
		const status = this.#status!();
		const members = status.members.map(({address, isVoting, isLeaving}) => [address, isVoting, isLeaving]);
		const summary = JSON.stringify([status.leader, status.hasQuorum, status.version, members]);
		if (summary === this.#reported) return;
		this.#reported = summary;
		void this.#call('onStatus', () => listeners.onStatus!(status));
	}

	/** Calls a listener at once, and logs its exception or rejection. */
	async #call(name: keyof Listeners, run: () => unknown): Promise<void> {
		try {
			await run();
		} catch (error) {
			this.#log(`\`${name}\` failed: ${messageOf(error)}; the node continues`);
		}
	}
}

function settle(outcome: Outcome) {
	try {
		return {result: resultOf(outcome)};
	} catch (error) {
		return {error: error as NodeError};
	}
}
