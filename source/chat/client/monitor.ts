import {formatAddress} from '../../common/sockets/address.ts';
import type {ReplicaId, Slot} from '../../consensus/index.ts';
import {addressOf, type ClusterConfig, type ReplicaAddress, withReplicas} from '../cluster.ts';
import type {
	Challenge,
	ConfirmResponse,
	HashResponse,
	KnownReplicas,
	ServiceState,
	Status,
} from '../protocol/events.ts';
import {assessHealth, findLeader, isVoting, type ObservedReplica} from './cluster-health.ts';
import {connectTimeoutAfter, ReplicaConnection, type ServerEvent} from './connection.ts';
import {type Credentials, helloOf, newCredentials, unprovenSecret} from './credentials.ts';
import {compareLogs} from './log-comparison.ts';
import {createReport, type MonitorReport} from './monitor-report.ts';
import {type Agreement, type MonitoredReplica, MonitorStore} from './monitor-store.ts';
import {neededVoters} from './needed-voters.ts';

export type MonitorOptions = {
	readonly cluster: ClusterConfig;
	/** The identity and the rights of the user. Default: a new identity. */
	readonly credentials?: Credentials;
	/** Default 1,000. */
	readonly compareIntervalMs?: number;
};

/** `isOtherSecret`: the user has the secret of another cluster. Otherwise the user is not a member. */
type Refusal = {readonly reason: string; readonly isOtherSecret: boolean};

const scanMs = 200;
/** The same while the status of each replica comes in time, and leads to a scan, too. */
const quietScanMs = 600;
/** After a longer time between two scans, silence says nothing about the replicas. */
const maxScanDelayMs = quietScanMs + scanMs;
const answerTimeoutMs = 1000;
/** Replicas are compared at least this often, even if their statuses have not changed. */
const maxComparisonAgeMs = 10_000;
/** Limit of state `behind`. `once` waits this long to find out whether a replica exceeds it, and for elections and holes. */
const behindMs = 2000;
const probeIntervalMs = 5000;
const minReconnectMs = 100;
const maxReconnectMs = 500;

/** Receives the status of every replica, and compares their logs. */
export class Monitor {
	readonly store: MonitorStore;
	/** With the replicas that there are now. */
	#cluster: ClusterConfig;
	/** What the log says about them. */
	known: KnownReplicas = {slot: 0, places: [], nextId: 0};
	readonly #credentials: Credentials;
	readonly #replicaMonitors: Map<ReplicaId, ReplicaMonitor>;
	readonly #compareIntervalMs: number;
	#timer: NodeJS.Timeout;
	#scannedAt = now();
	#comparedAt = Number.NEGATIVE_INFINITY;
	#isComparing = false;
	/** To which cluster each replica belongs that has answered. */
	readonly #clusterIds = new Map<ReplicaId, string>();
	/** Replicas, slots and hashes of the last comparison. */
	#comparedStatuses = '';
	/** The number of the latest `confirm` request. */
	#lastRound = 0;

	constructor({cluster, credentials = newCredentials(), compareIntervalMs = 1000}: MonitorOptions) {
		this.#cluster = cluster;
		this.#credentials = credentials;
		this.#compareIntervalMs = compareIntervalMs;
		this.store = new MonitorStore(cluster.replicas, now());
		this.#replicaMonitors = new Map(cluster.replicas.map(address => [address.id, this.#watch(address)]));
		this.#timer = setTimeout(() => this.#scan(), scanMs);
	}

	/**
	 * Reports the current state of the cluster. Waits until no replica is `unknown`, which takes at
	 * most three seconds, and two more if a replica is behind, there is no leader, or a slot is a hole.
	 */
	async once(): Promise<MonitorReport> {
		await this.#waitUntil(Number.POSITIVE_INFINITY, () =>
			this.#replicas.every(({state}) => state !== 'unknown'),
		);
		const mark = this.store.appliedSlot;
		const hole = this.#findHole();
		const deadline = now() + behindMs;
		const [freshThrough] = await Promise.all([
			this.#confirm(deadline),
			// A replica that does not reach the current slot within `behindMs` is at least that far behind.
			this.#waitUntil(
				deadline,
				() =>
					this.#liveReplicas().every(
						({status, state}) => status!.appliedSlot >= mark || state === 'behind',
					) &&
					!this.#isElecting() &&
					(hole === null || hole !== this.#findHole()),
			),
		]);
		this.store.setAgreement(await this.#compare());
		this.store.refresh(now());
		const health = assessHealth(
			this.#observedReplicas,
			this.#cluster,
			this.#findHole() === hole ? hole : null,
		);
		// The snapshot may be up to 100 ms old if the store has listeners.
		return {...health, freshThrough, ...createReport(this.#replicas, this.store.agreement)};
	}

	/**
	 * Asks the live replicas for a linearizable read, and waits until the status of one includes its result. Returns the
	 * slot up to which the log has everything that was acknowledged before this call; null if too few voters answer, or a
	 * slot stays undecided.
	 */
	async #confirm(deadline: number): Promise<Slot | null> {
		const live = this.#liveReplicas();
		if (live.filter(({status}) => status!.role !== 'nonVoting').length < neededVoters(this.#replicas))
			return null;
		const round = ++this.#lastRound;
		const asked = live.map(({id}) => this.#replicaMonitors.get(id)!);
		for (const monitor of asked) monitor.requestConfirmation(round);
		const findSlot = () =>
			asked
				.flatMap(({confirmed}) => (confirmed && confirmed.round >= round ? [confirmed.slot] : []))
				.find(slot => this.#liveReplicas().some(({status}) => status!.appliedSlot >= slot));
		await this.#waitUntil(deadline, () => findSlot() !== undefined);
		return findSlot() ?? null;
	}

	/** The status of the replica that leads the newest view; undefined if it cannot be reached, or cannot reach the others. */
	get leader(): Status | undefined {
		return findLeader(this.#observedReplicas)?.status ?? undefined;
	}

	/** Why the replicas do not admit this user; undefined if one does, or if none has answered. */
	get refusal(): Refusal | undefined {
		if (this.#replicas.some(({state}) => state !== 'down')) return undefined;
		return [...this.#replicaMonitors.values()].find(({refusal}) => refusal)?.refusal;
	}

	/** The cluster with the replicas that there are now. */
	get cluster(): ClusterConfig {
		return this.#cluster;
	}

	#watch(address: ReplicaAddress): ReplicaMonitor {
		return new ReplicaMonitor(address, this.#credentials, this.store, {
			onStatus: () => {
				if (now() - this.#scannedAt >= scanMs) this.#scan();
			},
			onChallenge: ({cluster}) => this.#onClusterId(address.id, cluster),
			onClosed: () => {
				this.#scanIn(scanMs);
				return this.#checkPause();
			},
			onReplicas: replicas => this.#setReplicas(replicas),
		});
	}

	/** A replica of another cluster may use an address of this one, which is the cluster of most replicas. */
	#onClusterId(id: ReplicaId, cluster: string): string | undefined {
		this.#clusterIds.set(id, cluster);
		const [own, ...others] = this.#clusters();
		const foreign = others.filter(({length}) => length < own!.length).flat();
		const reason = 'belongs to another cluster';
		for (const each of foreign) if (each !== id) this.#replicaMonitors.get(each)?.disconnect(reason);
		return foreign.includes(id) ? reason : undefined;
	}

	/** The replicas of each cluster that answers at these addresses, the largest one first. */
	#clusters(): ReadonlyArray<readonly ReplicaId[]> {
		const groups = Map.groupBy(this.#clusterIds.keys(), id => this.#clusterIds.get(id));
		return [...groups.values()].toSorted((one, other) => other.length - one.length);
	}

	/** Machines have come or gone, as a replica says: perhaps one that is behind. */
	#setReplicas(known: KnownReplicas): void {
		// The first list always counts, because the one that this monitor began with may predate a restore.
		if (known.slot <= this.known.slot && this.known.places.length > 0) return;
		this.known = known;
		this.#cluster = withReplicas(this.#cluster, known);
		const {replicas} = this.#cluster;
		for (const [id, monitor] of this.#replicaMonitors) {
			const address = addressOf(this.#cluster, id);
			if (address && formatAddress(address) === formatAddress(monitor.address)) continue;
			monitor.close();
			this.#replicaMonitors.delete(id);
		}

		this.store.setReplicas(replicas, now());
		for (const address of replicas)
			if (!this.#replicaMonitors.has(address.id)) this.#replicaMonitors.set(address.id, this.#watch(address));
	}

	/** Connects to a replica that was just started, without waiting for the next attempt. */
	dial(id: ReplicaId): void {
		this.#replicaMonitors.get(id)?.dial();
	}

	close(): void {
		for (const monitor of this.#replicaMonitors.values()) monitor.close();
		clearTimeout(this.#timer);
	}

	/** Returns the time. If this process was stopped or busy, what the replicas sent is not read yet. */
	#checkPause(): number {
		const nowMs = now();
		if (nowMs - this.#scannedAt > maxScanDelayMs) this.store.onResumed(nowMs);
		this.#scannedAt = nowMs;
		return nowMs;
	}

	#scanIn(ms: number): void {
		clearTimeout(this.#timer);
		this.#timer = setTimeout(() => this.#scan(), ms);
	}

	#scan(): void {
		const nowMs = this.#checkPause();
		for (const monitor of this.#replicaMonitors.values()) monitor.tick(nowMs);
		this.store.refresh(nowMs);
		const isQuiet = this.#replicas.every(
			({state, lastSeenAt}) => state === 'up' && nowMs - lastSeenAt! <= quietScanMs,
		);
		this.#scanIn(isQuiet ? quietScanMs : scanMs);
		this.#compareWhenDue(nowMs);
	}

	#compareWhenDue(nowMs: number): void {
		if (this.#isComparing || nowMs - this.#comparedAt < this.#compareIntervalMs) return;
		// Skip the comparison while statuses are unchanged.
		const statuses = this.#liveReplicas()
			.map(({id, status}) => `${id} ${status!.appliedSlot} ${status!.hash}`)
			.join();
		if (statuses === this.#comparedStatuses && nowMs - this.#comparedAt < maxComparisonAgeMs) return;
		this.#comparedAt = nowMs;
		this.#isComparing = true;
		void this.#compare().then(agreement => {
			this.#isComparing = false;
			this.#comparedStatuses = agreement.state === 'identical' ? statuses : '';
			this.store.setAgreement(agreement);
		});
	}

	#compare(): Promise<Agreement> {
		const live = this.#liveReplicas().map(({id, status}) => ({id, appliedSlot: status!.appliedSlot}));
		return compareLogs(
			live,
			(id, slot) => this.#replicaMonitors.get(id)?.requestHash(slot) ?? Promise.resolve(null),
		);
	}

	/** The slot that everything waits for, if there is one. */
	#findHole(): Slot | null {
		return findLeader(this.#observedReplicas)?.serviceState?.hole ?? null;
	}

	#isElecting(): boolean {
		const replicas = this.#observedReplicas;
		return findLeader(replicas) === undefined && replicas.filter(isVoting).length >= neededVoters(replicas);
	}

	get #observedReplicas(): readonly ObservedReplica[] {
		return this.#replicas.map(replica => ({
			...replica,
			serviceState: this.#replicaMonitors.get(replica.id)!.serviceState,
		}));
	}

	get #replicas(): readonly MonitoredReplica[] {
		return this.#cluster.replicas.map(({id}) => this.store.replica(id)!);
	}

	#liveReplicas(): readonly MonitoredReplica[] {
		// As long as no cluster has more replicas here than the others, those of another one stay connected.
		const [own = []] = this.#clusters();
		return this.#replicas.filter(
			({id, state, status}) => state !== 'down' && status !== null && own.includes(id),
		);
	}

	async #waitUntil(deadline: number, isTrue: () => boolean): Promise<void> {
		while (!isTrue() && now() < deadline) await new Promise(resolve => setTimeout(resolve, 20));
	}
}

type ReplicaMonitorCallbacks = {
	readonly onStatus: () => void;
	/** Returns why the replica must not be used. */
	readonly onChallenge: (challenge: Challenge) => string | undefined;
	/** Returns the time. */
	readonly onClosed: () => number;
	readonly onReplicas: (replicas: KnownReplicas) => void;
};

class ReplicaMonitor {
	readonly id: ReplicaId;
	serviceState: ServiceState | null = null;
	/** The latest answer to `requestConfirmation`. */
	confirmed: ConfirmResponse | null = null;
	/** Set if the last attempt reached the replica, which did not admit this user. */
	refusal: Refusal | undefined;
	readonly address: ReplicaAddress;
	readonly #credentials: Credentials;
	readonly #store: MonitorStore;
	readonly #callbacks: ReplicaMonitorCallbacks;
	#connection: ReplicaConnection | null = null;
	#isOpen = false;
	#isClosed = false;
	/** Failed attempts since the last open connection. */
	#failures = 0;
	#dialAt = 0;
	#probedAt = 0;
	/** Oldest first. Each has an answer of its own, which tells more than the hash. */
	#pendingHashes: Array<{readonly slot: Slot; readonly answer: (hash: HashResponse | null) => void}> = [];

	constructor(
		address: ReplicaAddress,
		credentials: Credentials,
		store: MonitorStore,
		callbacks: ReplicaMonitorCallbacks,
	) {
		this.address = address;
		this.#credentials = credentials;
		this.id = address.id;
		this.#store = store;
		this.#callbacks = callbacks;
		this.dial();
	}

	tick(nowMs: number): void {
		if (nowMs >= this.#dialAt) this.dial();
		if (!this.#isOpen || nowMs - this.#probedAt < probeIntervalMs) return;
		this.#probedAt = nowMs;
		const sentAt = performance.now();
		void this.requestHash(0).then(hash => {
			const ms = performance.now() - sentAt;
			// Otherwise one of the processes was paused meanwhile.
			if (hash !== null && ms <= answerTimeoutMs) this.#store.onRoundTrip(this.id, ms);
		});
	}

	/** Requests the hash after a slot; null if the replica does not answer within a second. */
	requestHash(slot: Slot): Promise<HashResponse | null> {
		return new Promise(resolve => {
			if (this.#connection === null || !this.#connection.emit('hash', {slot})) {
				resolve(null);
				return;
			}

			const timer = setTimeout(() => answer(null), answerTimeoutMs);
			const answer = (hash: HashResponse | null) => {
				clearTimeout(timer);
				resolve(hash);
			};
			this.#pendingHashes.push({slot, answer});
		});
	}

	requestConfirmation(round: number): void {
		this.#connection?.emit('confirm', {round});
	}

	close(): void {
		this.#isClosed = true;
		this.#connection?.close();
		this.#connection = null;
		this.#cancelPendingHashes();
	}

	disconnect(reason: string): void {
		if (this.#connection === null) return;
		this.#connection.close();
		this.#onClosed(reason);
	}

	dial(): void {
		if (this.#connection !== null || this.#isClosed) return;
		const {address} = this;
		const connection: ReplicaConnection = new ReplicaConnection({
			address,
			connectTimeoutMs: connectTimeoutAfter(this.#failures),
			secret: this.#credentials.secret,
			hello: challenge => helloOf('monitor', this.#credentials, challenge, address.certificate),
			validateReplica: (challenge, welcome) => (welcome ? undefined : this.#callbacks.onChallenge(challenge)),
			onWelcome: ({serviceState}) => {
				this.serviceState = serviceState;
				this.#isOpen = true;
				this.#failures = 0;
			},
			onServerEvent: event => this.#onServerEvent(event),
			onClosed: (reason, isDenied) => {
				const isOtherSecret = reason === unprovenSecret || reason.includes('the secret differs');
				this.refusal = isDenied || isOtherSecret ? {reason, isOtherSecret} : undefined;
				this.#onClosed(reason, isDenied);
			},
		});
		this.#connection = connection;
	}

	#onServerEvent(event: ServerEvent): void {
		switch (event.name) {
			case 'status':
				if (event.data.id !== this.id) return;
				this.#store.onStatus(event.data, now());
				this.#callbacks.onStatus();
				break;
			case 'events':
				this.#store.onEvents(
					event.data.filter(({replica}) => replica === this.id),
					now(),
				);
				break;
			case 'hash':
				this.#onHash(event.data);
				break;
			case 'confirmed':
				this.confirmed = event.data;
				break;
			case 'serviceState':
				this.serviceState = event.data;
				break;
			case 'replicas':
				this.#callbacks.onReplicas(event.data);
				break;
			default:
		}
	}

	#onHash(hash: HashResponse): void {
		const index = this.#pendingHashes.findIndex(({slot}) => slot === hash.slot);
		if (index >= 0) this.#pendingHashes.splice(index, 1)[0]!.answer(hash);
	}

	#onClosed(reason: string, isDenied = false): void {
		this.#connection = null;
		this.#isOpen = false;
		const pauseMs = Math.min(maxReconnectMs, minReconnectMs * 2 ** this.#failures++);
		const nowMs = this.#callbacks.onClosed();
		this.#dialAt = nowMs + pauseMs * (1 - Math.random() / 2);
		this.#store.onDisconnected(this.id, reason, nowMs, isDenied);
		this.#cancelPendingHashes();
	}

	#cancelPendingHashes(): void {
		const pending = this.#pendingHashes;
		this.#pendingHashes = [];
		for (const {answer} of pending) answer(null);
	}
}

let clockOffsetMs = performance.timeOrigin;
/** Unix milliseconds that never go back. The steady clock does not count the time that the machine sleeps. */
function now(): number {
	clockOffsetMs = Math.max(clockOffsetMs, Date.now() - performance.now());
	return clockOffsetMs + performance.now();
}
