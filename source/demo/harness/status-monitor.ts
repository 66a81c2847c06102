import {Monitor} from '../../chat/admin/monitor/monitor.ts';
import type {MonitorStore} from '../../chat/admin/monitor/monitor-store.ts';
import type {ClusterConfig} from '../../chat/model/configuration/cluster.ts';
import type {Status} from '../../chat/model/protocol/events.ts';
import {monotonicMs} from '../../common/monotonic.ts';
import {fullViewName, type ReplicaId, type View} from '../../consensus/index.ts';
import type {Read} from '../../load/history-checker.ts';

/** Collects the statuses of all replicas and checks the invariants on each one. */
export class StatusMonitor {
	/** Each status, recorded as a possibly stale read for the history checker. */
	readonly reads: Read[] = [];
	highestMessageCount = 0;
	highestView: View = 0;
	readonly #monitor: Monitor;
	readonly #onViolation: (error: Error) => void;
	readonly #lastSeenAt = new Map<ReplicaId, number>();
	/** The starts of each replica, after which it may report a shorter log than before. */
	readonly #runs = new Map<ReplicaId, number>();
	readonly #views = new Map<ReplicaId, View>();
	readonly #unsubscribe: () => void;

	constructor(cluster: ClusterConfig, onViolation: (error: Error) => void) {
		this.#monitor = new Monitor({cluster});
		this.#onViolation = onViolation;
		this.#unsubscribe = this.store.subscribe(() => this.#readStatuses());
	}

	/** The cluster configuration with the current replica set. */
	get cluster(): ClusterConfig {
		return this.#monitor.cluster;
	}

	get store(): MonitorStore {
		return this.#monitor.store;
	}

	close(): void {
		this.#unsubscribe();
		this.#monitor.close();
	}

	/** Returns the latest status of a replica's current process, or undefined if it is disconnected. */
	status(id: ReplicaId): Status | undefined {
		const replica = this.store.replica(id);
		return replica?.isConnected ? (replica.status ?? undefined) : undefined;
	}

	/** Begins a replica's next run. Call it before the launch: the monitor may connect before `onStarted`. */
	beginRun(id: ReplicaId): void {
		// First consume any status of the previous run that the monitor's store has not yet emitted.
		this.#readStatuses();
		this.#runs.set(id, (this.#runs.get(id) ?? 0) + 1);
	}

	/** Connects immediately to a replica that has just started listening. */
	onStarted(id: ReplicaId): void {
		this.#monitor.dial(id);
	}

	/** Forgets a replica's log length and view, because its storage has been replaced. */
	onStorageChanged(id: ReplicaId): void {
		this.beginRun(id);
		this.#views.delete(id);
	}

	#readStatuses(): void {
		const at = monotonicMs();
		const {agreement} = this.store;
		if (agreement.state === 'diverged') this.#onViolation(new Error(agreement.description));
		for (const {id} of this.cluster.replicas) {
			const {status, lastSeenAt} = this.store.replica(id)!;
			if (status === null || lastSeenAt === null || lastSeenAt === this.#lastSeenAt.get(id)) continue;
			this.#lastSeenAt.set(id, lastSeenAt);
			this.highestMessageCount = Math.max(this.highestMessageCount, status.messages);
			this.highestView = Math.max(this.highestView, status.view);
			const reader = `replica ${id} in run ${this.#runs.get(id)}`;
			this.reads.push({reader, start: at, end: at, length: status.messages, isFresh: false});
			this.#checkView(id, status.view);
		}
	}

	/** Checks that the view of a replica never decreases (rule R1). */
	#checkView(id: ReplicaId, view: View): void {
		const before = this.#views.get(id) ?? view;
		this.#views.set(id, view);
		if (view < before)
			this.#onViolation(
				new Error(`replica ${id} went back from view ${fullViewName(before)} to view ${fullViewName(view)}`),
			);
	}
}
