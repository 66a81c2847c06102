import type {ReplicaEvent, Status} from '../../chat/protocol/events.ts';
import {monotonicMs} from '../../common/monotonic.ts';
import {type ReplicaId, type Slot, type View, viewName, viewsBetween} from '../../consensus/index.ts';
import type {Operation} from '../../load/operation-log.ts';
import {Deadline, type WatchProcessors} from './deadline.ts';
import {assume, expect} from './expectations.ts';
import type {Answer, LoadClientsOptions} from './load-clients.ts';
import type {Caption} from './presenter.ts';

type WaitOptions = {
	/** 20 by default. */
	readonly seconds?: number;
	/** The time starts again whenever this has a new value, as machines differ in speed. */
	readonly progress?: () => unknown;
};

const pollMs = 20;

/** The clients of a load, as scenarios see them. */
export type ClientGroup = {
	/** How many clients have had an answer since this moment. */
	answeredClients(since?: number): number;
};

/** Another program that takes part in the chat, and writes down what it gets. */
export type Witness = {
	/** Compares its notes with what the clients know. */
	expectMessages(cluster: ScenarioCluster, operations: readonly Operation[]): Promise<void>;
};

/** What a scenario does to a cluster, waits for and expects from it. The replicas are processes, or simulated. */
export abstract class ScenarioCluster {
	readonly #outagesMs: number[] = [];
	readonly #watchProcessors: WatchProcessors;
	readonly #wasMachineBusy: () => boolean;

	constructor(watchProcessors: WatchProcessors) {
		this.#watchProcessors = watchProcessors;
		this.#wasMachineBusy = watchProcessors();
	}

	/** At the start: machines may come and go. */
	abstract readonly replicaCount: number;
	/** The replicas that run, in order of id. */
	abstract get alive(): readonly ReplicaId[];
	abstract get down(): readonly ReplicaId[];
	/** Undefined while the replica does not run. */
	abstract status(id: ReplicaId): Status | undefined;
	/** The highest view that a replica has reported. */
	abstract get view(): View;
	/** The longest log that a replica has reported. */
	abstract get messages(): number;
	/** What the replicas have reported, in order of arrival. */
	abstract get events(): readonly ReplicaEvent[];
	/** Acknowledgements that have come after this moment. */
	abstract answersSince(moment: number): readonly Answer[];
	abstract chatLog(id: ReplicaId): string;
	/** Starts clients that send requests until the phase ends. */
	abstract startClients(options?: LoadClientsOptions): ClientGroup;
	/** Stops all clients, and returns all that they have sent. */
	abstract stopClients(): Promise<readonly Operation[]>;
	/** Undefined if there is none here. */
	abstract startWitness(): Promise<Witness | undefined>;
	/** Returns the moment. */
	abstract kill(id: ReplicaId): Promise<number>;
	/** Starts a replica and waits for its first status. */
	abstract restart(id: ReplicaId): Promise<void>;
	/** Makes the leader leave out its next free slot. */
	abstract skip(leader: ReplicaId): Promise<Slot>;
	/** Makes replicas drop this share of the messages from their peers. */
	abstract setLoss(probability: number, ids?: readonly ReplicaId[]): Promise<void>;
	/**
	 * Explains the next step to the audience, if there is one, and waits until it may begin. With `keepsStill`
	 * the clients send nothing from then on until the next explanation is over, so that the log stands still.
	 */
	abstract explain(caption: Caption, options?: {readonly keepsStill?: boolean}): Promise<void>;
	abstract log(line: string): void;
	/** Throws if the phase cannot go on. */
	protected abstract checkErrors(): void;

	/** See `outageAfter`. */
	get outagesMs(): readonly number[] {
		return this.#outagesMs;
	}

	/** The replica that leads in the highest view of all running ones. */
	get leader(): ReplicaId | undefined {
		const statuses = this.alive.map(id => this.status(id));
		const highest = Math.max(...statuses.map(status => status?.view ?? 0));
		return statuses.find(status => status?.role === 'leader' && status.view === highest)?.id;
	}

	/**
	 * Waits until `condition` returns anything but false and undefined, and returns that value.
	 * @throws Error on a timeout.
	 */
	async waitUntil<Value>(
		what: string,
		condition: () => Value,
		{seconds = 20, progress = () => undefined}: WaitOptions = {},
	): Promise<Exclude<Value, false | undefined>> {
		const deadline = new Deadline(seconds, this.#watchProcessors);
		for (let last = progress(); ; ) {
			this.checkErrors();
			const value = condition();
			if (value !== undefined && value !== false) return value as Exclude<Value, false | undefined>;
			const current = progress();
			if (current !== last) deadline.restart();
			last = current;
			deadline.check(what);
			await new Promise(resolve => setTimeout(resolve, pollMs));
		}
	}

	waitForLeader(): Promise<ReplicaId> {
		return this.waitUntil('a replica leads', () => this.leader);
	}

	/**
	 * Waits until this many requests that are sent from now on are acknowledged, and a replica has reported as
	 * many new messages. Both, because statuses are up to 200 ms old, and later steps read them.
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

	/** Waits until a replica has all messages that a replica has reported by now. */
	async waitForCatchUp(id: ReplicaId, seconds = 20): Promise<void> {
		const goal = this.messages;
		const progress = () => this.status(id)?.messages ?? 0;
		await this.waitUntil(`replica ${id} has caught up`, () => progress() >= goal, {seconds, progress});
	}

	/** For what must not happen for a while. */
	async runFor(durationMs: number): Promise<void> {
		const end = monotonicMs() + durationMs;
		const seconds = durationMs / 1000 + 1;
		await this.waitUntil(`${durationMs} ms have passed`, () => monotonicMs() >= end, {seconds});
	}

	/**
	 * Waits until a request that was sent after a fault is acknowledged, and returns the time from the fault until then. The
	 * fault must have met requests in flight.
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
		this.#outagesMs.push(outageMs);
		return outageMs;
	}

	/** Like `expect`, for what needs a machine that has time for the replicas. */
	expectInTime(what: string, isTrue: boolean, seen: string | number): void {
		if (this.#wasMachineBusy()) assume(what, isTrue, `${seen}; the machine was too busy`);
		else expect(what, isTrue, seen);
	}

	/** Returns how many views there were after this one. */
	expectViewChanges(since: View, atMost = 0): number {
		const count = viewsBetween(since, this.view);
		this.expectInTime(`at most ${atMost} view changes after view ${viewName(since)}`, count <= atMost, count);
		return count;
	}

	async restartAll(): Promise<void> {
		await Promise.all(this.down.map(id => this.restart(id)));
	}
}
