import type {ReplicaEvent, Status} from '../../chat/model/protocol/events.ts';
import {monotonicMs} from '../../common/monotonic.ts';
import {type ReplicaId, type Slot, type View, viewName, viewsBetween} from '../../consensus/index.ts';
import type {Operation} from '../../load/operation-log.ts';
import {assume, expect, NoVerdictError} from './expectations.ts';
import type {Answer, LoadClientsOptions} from './load-clients.ts';
import type {Caption} from './presenter.ts';

type WaitOptions = {
	/** Timeout in seconds. Default: 20. */
	readonly seconds?: number;
	/** The timeout restarts whenever this value changes, which accommodates slow machines. */
	readonly progress?: () => unknown;
};

/** Starts measuring CPU usage. The returned function reports whether the CPUs have been saturated since. */
export type WatchProcessors = () => () => boolean;

const pollMs = 20;
/** A longer gap between two polls means that this process was suspended, for example by Ctrl+Z. */
const maxPauseMs = 1000;

/** A group of load-generating clients, as seen by a scenario. */
export type ClientGroup = {
	/** Returns the number of clients that have received an acknowledgement after `since`. */
	answeredClients(since?: number): number;
};

/** An independent chat client that records the messages it receives. */
export type Witness = {
	/** Asserts that the recorded messages match the acknowledged `operations`. */
	expectMessages(cluster: ScenarioCluster, operations: readonly Operation[]): Promise<void>;
};

/** The actions, waits and assertions available to a scenario. Subclasses run real or simulated replicas. */
export abstract class ScenarioCluster {
	/** The outages that `outageAfter` has measured, in milliseconds. */
	readonly outagesMs: number[] = [];
	readonly #watchProcessors: WatchProcessors;
	readonly #wasMachineBusy: () => boolean;

	constructor(watchProcessors: WatchProcessors) {
		this.#watchProcessors = watchProcessors;
		this.#wasMachineBusy = watchProcessors();
	}

	/** The initial number of replicas. Reconfigurations do not update it. */
	abstract readonly replicaCount: number;
	/** The running replicas, sorted by id. */
	abstract get alive(): readonly ReplicaId[];
	abstract get down(): readonly ReplicaId[];
	/** Returns the latest status of a replica, or undefined while the replica is down. */
	abstract status(id: ReplicaId): Status | undefined;
	/** The highest view that a replica has reported. */
	abstract get view(): View;
	/** The highest message count that any replica has reported. */
	abstract get messages(): number;
	/** The events that the replicas have reported, in order of arrival. */
	abstract get events(): readonly ReplicaEvent[];
	/** Returns the requests acknowledged after `moment`, a monotonic time in milliseconds. */
	abstract answersSince(moment: number): readonly Answer[];
	abstract chatLog(id: ReplicaId): string;
	/** Starts clients that send requests until the phase ends. */
	abstract startClients(options?: LoadClientsOptions): ClientGroup;
	/** Stops all clients and resolves with every operation they submitted. */
	abstract stopClients(): Promise<readonly Operation[]>;
	/** Starts a witness. Resolves with undefined if none is available in this environment. */
	abstract startWitness(): Promise<Witness | undefined>;
	/** Kills a replica and resolves with the monotonic time of the kill, in milliseconds. */
	abstract kill(id: ReplicaId): Promise<number>;
	/** Starts a replica and waits for its first status. */
	abstract restart(id: ReplicaId): Promise<void>;
	/** Makes the leader skip its next free slot, and resolves with that slot. */
	abstract skip(leader: ReplicaId): Promise<Slot>;
	/** Makes the given replicas (default: all running ones) drop each peer message with this probability. */
	abstract setLoss(probability: number, ids?: readonly ReplicaId[]): Promise<void>;
	/**
	 * Explains the next step to the audience, if there is one, and waits until the step may begin. With
	 * `pausesClients`, the clients then stay paused until the next explanation ends, so the log does not grow.
	 */
	abstract explain(caption: Caption, options?: {readonly pausesClients?: boolean}): Promise<void>;
	abstract log(line: string): void;
	/** Throws if a background error has made it impossible to continue the phase. */
	protected abstract checkErrors(): void;

	/** The leader of the running replicas' highest view; undefined if it has none yet. */
	get leader(): ReplicaId | undefined {
		const statuses = this.alive.map(id => this.status(id));
		const highest = Math.max(...statuses.map(status => status?.view ?? 0));
		return statuses.find(status => status?.role === 'leader' && status.view === highest)?.id;
	}

	/**
	 * Polls `condition` until it returns a value other than false or undefined, and resolves with that value.
	 * The timeout restarts if this process is suspended.
	 * @throws Error on timeout, or `NoVerdictError` if an overloaded machine may be the cause.
	 */
	async waitUntil<Value>(
		what: string,
		condition: () => Value,
		{seconds = 20, progress = () => undefined}: WaitOptions = {},
	): Promise<Exclude<Value, false | undefined>> {
		const newDeadline = () => ({at: monotonicMs() + seconds * 1000, wasMachineBusy: this.#watchProcessors()});
		let deadline = newDeadline();
		let polledAt = monotonicMs();
		for (let last = progress(); ; ) {
			this.checkErrors();
			const value = condition();
			if (value !== undefined && value !== false) return value as Exclude<Value, false | undefined>;
			const current = progress();
			if (current !== last || monotonicMs() - polledAt > maxPauseMs) deadline = newDeadline();
			last = current;
			polledAt = monotonicMs();
			if (polledAt > deadline.at) {
				const reason = `timeout after ${seconds} s, waiting until ${what}`;
				throw deadline.wasMachineBusy()
					? new NoVerdictError(`${reason}; the machine was too busy`)
					: new Error(reason);
			}

			await new Promise(resolve => setTimeout(resolve, pollMs));
		}
	}

	waitForLeader(): Promise<ReplicaId> {
		return this.waitUntil('a replica leads', () => this.leader);
	}

	/**
	 * Waits until `messages` newly sent requests are acknowledged and a replica reports as many new messages.
	 * The second condition is needed because later steps read statuses, which can be up to 200 ms old.
	 */
	async waitForMessages(messages: number): Promise<void> {
		const since = monotonicMs();
		const goal = this.messages + messages;
		const acknowledged = () => this.answersSince(since).filter(({start}) => start > since).length;
		await this.waitUntil(
			`${messages} more messages are acknowledged`,
			() => this.messages >= goal && acknowledged() >= messages,
			{progress: () => this.messages},
		);
	}

	/** Waits until replica `id` reaches the highest message count reported at the time of the call. */
	async waitForCatchUp(id: ReplicaId, seconds = 20): Promise<void> {
		const goal = this.messages;
		const progress = () => this.status(id)?.messages ?? 0;
		await this.waitUntil(`replica ${id} has caught up`, () => progress() >= goal, {seconds, progress});
	}

	/** Lets the cluster run for a fixed time, in order to verify that something does not happen. */
	async runFor(durationMs: number): Promise<void> {
		const end = monotonicMs() + durationMs;
		const seconds = durationMs / 1000 + 1;
		await this.waitUntil(`${durationMs} ms have passed`, () => monotonicMs() >= end, {seconds});
	}

	/**
	 * Measures an outage: the milliseconds from `faultAt` to the first acknowledgement of a request sent after
	 * it. The scenario is inconclusive unless requests were in flight at the time of the fault.
	 */
	async outageAfter(faultAt: number): Promise<number> {
		const end = await this.waitUntil('a request that was sent after the fault is acknowledged', () =>
			this.answersSince(faultAt).reduce<number | undefined>(
				(first, answer) => (answer.start > faultAt ? Math.min(first ?? answer.end, answer.end) : first),
				undefined,
			),
		);
		const inFlight = this.answersSince(faultAt).filter(({start}) => start < faultAt).length;
		assume('requests were in flight at the fault, and answered later', inFlight > 0, 'none');
		const outageMs = Math.round(end - faultAt);
		this.outagesMs.push(outageMs);
		return outageMs;
	}

	/** Like `expect`, for timing-dependent guarantees: on an overloaded machine a violation is inconclusive. */
	expectInTime(what: string, isTrue: boolean, seen: string | number): void {
		if (this.#wasMachineBusy()) assume(what, isTrue, `${seen}; the machine was too busy`);
		else expect(what, isTrue, seen);
	}

	/** Asserts a limit on the view changes after `since`, and returns their number. */
	expectViewChanges(since: View, atMost = 0): number {
		const count = viewsBetween(since, this.view);
		this.expectInTime(`at most ${atMost} view changes after view ${viewName(since)}`, count <= atMost, count);
		return count;
	}

	async restartAll(): Promise<void> {
		await Promise.all(this.down.map(id => this.restart(id)));
	}
}
