import {formatAddress} from '../../../common/sockets/address.ts';
import {setBackMs, steadyTime} from '../../../common/steady-time.ts';
import type {ReplicaId, Slot} from '../../../consensus/index.ts';
import {ClientError} from '../../client/client-error.ts';
import {
	connectTimeoutAfter,
	ReplicaConnection,
	type ServerEvent,
} from '../../client/connection/connection.ts';
import {type ConnectionFailure, isRefusal} from '../../client/connection/connection-failure.ts';
import {needsOwnAccount} from '../../client/connection/own-account.ts';
import {
	addressOf,
	type ClusterConfig,
	type ReplicaAddress,
	withReplicas,
} from '../../model/configuration/cluster.ts';
import {type Credentials, helloOf, newCredentials} from '../../model/people/credentials.ts';
import type {
	Challenge,
	ConfirmResponse,
	HashResponse,
	KnownReplicas,
	Status,
} from '../../model/protocol/events.ts';
import {isCutOff} from '../../model/protocol/events.ts';
import {diagnoseCluster, healthOf} from './cluster-health.ts';
import {compareLogs} from './log-comparison.ts';
import {createReport, type MonitorReport} from './monitor-report.ts';
import {type Agreement, type MonitoredReplica, MonitorStore} from './monitor-store.ts';
import {neededVoters} from './needed-voters.ts';

export type MonitorOptions = {
	readonly cluster: ClusterConfig;
	/** The user's identity and rights. Default: a new identity. */
	readonly credentials?: Credentials;
	/** How often the logs are compared, in milliseconds. Default: 1,000. */
	readonly compareIntervalMs?: number;
};

const scanMs = 200;
/** The scan interval while all replicas report on time, since their status reports trigger scans anyway. */
const quietScanMs = 600;
/**
 * A longer gap between scans means that this process was paused, so silence says nothing about the replicas.
 */
const maxScanDelayMs = quietScanMs + scanMs;
const answerTimeoutMs = 1000;
/** Replicas are compared at least this often, even if their statuses have not changed. */
const maxComparisonAgeMs = 10_000;
/**
 * The lag at which a replica counts as `behind`. `once` also waits this long for elections and holes to
 * resolve.
 */
const behindMs = 2000;
const probeIntervalMs = 5000;
const minReconnectMs = 100;
const maxReconnectMs = 500;

/** Receives status reports from every replica, and compares their logs. */
export class Monitor {
	readonly store: MonitorStore;
	/** The cluster configuration, updated with the current replica list. */
	cluster: ClusterConfig;
	/** The replica list according to the log. */
	known: KnownReplicas = {slot: 0, places: [], nextId: 0};
	readonly #credentials: Credentials;
	readonly #replicaMonitors: Map<ReplicaId, ReplicaMonitor>;
	readonly #compareIntervalMs: number;
	#timer: NodeJS.Timeout;
	#scannedAt = steadyTime();
	#comparedAt = Number.NEGATIVE_INFINITY;
	#isComparing = false;
	/** The cluster id reported by each replica that has responded. */
	readonly #clusterIds = new Map<ReplicaId, string>();
	/** The replicas that were live at the last comparison. */
	#comparedIds = '';
	/** A fingerprint of the slots and hashes at the last comparison, or '' if that needs to be repeated. */
	#comparedStatuses = '';
	/** The number of the latest `confirm` request. */
	#lastRound = 0;
	#isClosed = false;

	constructor({cluster, credentials = newCredentials(), compareIntervalMs = 1000}: MonitorOptions) {
		this.cluster = cluster;
		this.#credentials = credentials;
		this.#compareIntervalMs = compareIntervalMs;
		this.store = new MonitorStore(cluster.replicas, steadyTime());
		this.#replicaMonitors = new Map(cluster.replicas.map(address => [address.id, this.#watch(address)]));
		this.#timer = setTimeout(() => this.#scan(), scanMs);
	}

	/**
	 * Reports the current state of the cluster. Waits until no replica is `unknown`, which takes up to three
	 * seconds unless the network is slow, and up to two more if a replica is behind, there is no leader, or a
	 * slot is a hole. Rejects with a ClientError if the monitor is closed.
	 */
	async once(): Promise<MonitorReport> {
		await this.#waitUntil(Number.POSITIVE_INFINITY, () =>
			this.#replicas.every(({state}) => state !== 'unknown'),
		);
		const mark = this.store.appliedSlot;
		const hole = this.leader?.hole ?? null;
		const deadline = steadyTime() + behindMs;
		const [freshThrough] = await Promise.all([
			this.#confirm(deadline),
			// A replica that does not reach the current slot within `behindMs` counts as behind.
			this.#waitUntil(
				deadline,
				() =>
					this.#liveReplicas().every(
						({status, state}) => status!.appliedSlot >= mark || state === 'behind',
					) &&
					!this.#isSettling() &&
					(hole === null || hole !== this.leader?.hole),
			),
		]);
		const agreement = await this.#compare(mark);
		if (this.#isClosed) throw new ClientError('closed', 'the monitor was closed');
		this.store.setAgreement(agreement);
		this.store.refresh(steadyTime());
		const {outage, warnings} = diagnoseCluster(this.#replicas);
		const isBriefHole = outage?.code === 'hole' && !outage.isSkipped && outage.slot !== hole;
		const health = healthOf({outage: isBriefHole ? null : outage, warnings});
		// Read the records directly, because the store's snapshot can be up to 100 ms old.
		return {...health, freshThrough, ...createReport(this.#replicas, this.store.agreement)};
	}

	/**
	 * Requests a linearizable read from the live replicas, and waits until a status report includes its slot.
	 * Returns that slot, which covers everything acknowledged before this call, or null if too few voters
	 * answer or a slot stays undecided.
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

	/** The status of the newest view's leader, or undefined if it is unreachable or cut off from its peers. */
	get leader(): Status | undefined {
		const statuses = this.#replicas.flatMap(({state, status}) => (state === 'down' ? [] : (status ?? [])));
		const newestView = Math.max(...statuses.map(({view}) => view));
		return statuses.find(
			({role, view, faults}) => role === 'leader' && view === newestView && !isCutOff(faults),
		);
	}

	/** Why the replicas deny this user access. Undefined if any replica grants it, or if none has responded. */
	get refusal(): ConnectionFailure | undefined {
		if (this.#replicas.some(({state}) => state !== 'down')) return undefined;
		return [...this.#replicaMonitors.values()].find(({refusal}) => refusal)?.refusal;
	}

	/**
	 * Whether the server at a replica's address has shown another certificate, or another id than `clusterId`.
	 */
	isOfOtherCluster(id: ReplicaId, clusterId: string): boolean {
		const reported = this.#clusterIds.get(id) ?? clusterId;
		return reported !== clusterId || this.#replicaMonitors.get(id)?.hasOtherCertificate === true;
	}

	#watch(address: ReplicaAddress): ReplicaMonitor {
		return new ReplicaMonitor(address, this.#credentials, this.store, {
			needsOwnAccount: () => needsOwnAccount(this.cluster, this.#credentials),
			onStatus: () => {
				this.#followNewestList();
				if (steadyTime() - this.#scannedAt >= scanMs) this.#scan();
			},
			onChallenge: ({cluster}) => this.#onClusterId(address.id, cluster),
			onClosed: () => {
				this.#scanIn(scanMs);
				return this.#checkPause();
			},
			onListChanged: () => this.#followNewestList(),
		});
	}

	/**
	 * Records a replica's cluster id, and disconnects replicas that disagree with the largest group. Returns a
	 * reason if replica `id` itself is rejected.
	 */
	#onClusterId(id: ReplicaId, cluster: string): string | undefined {
		this.#clusterIds.set(id, cluster);
		const [own, ...others] = this.#clusters();
		const foreign = others.filter(({length}) => length < own!.length).flat();
		const reason = 'belongs to another cluster';
		for (const each of foreign) {
			this.store.discardStatus(each);
			if (each !== id) this.#replicaMonitors.get(each)?.disconnect(reason);
		}

		return foreign.includes(id) ? reason : undefined;
	}

	/** Groups the responding replicas by cluster id, largest group first. */
	#clusters(): ReadonlyArray<readonly ReplicaId[]> {
		const groups = Map.groupBy(this.#clusterIds.keys(), id => this.#clusterIds.get(id));
		return [...groups.values()].toSorted((one, other) => other.length - one.length);
	}

	/**
	 * Applies the newest replica list of the cluster that has a quorum. If none has, all replicas get their
	 * chance to answer first, because the list of a stale or stray replica may omit the others.
	 */
	#followNewestList(): void {
		const withQuorum = this.#replicas.filter(({state, status}) => state !== 'down' && status?.hasQuorum);
		if (withQuorum.length === 0 && this.#replicas.some(({state}) => state === 'unknown')) return;
		const clusters = this.#clusters();
		const own = clusters.find(ids => withQuorum.some(({id}) => ids.includes(id))) ?? clusters[0] ?? [];
		const voters = own.flatMap(id => this.store.replica(id)?.status?.voters ?? []);
		// A list that is not in the log comes from a replica's cluster.json, which may be the wrong one.
		const isCredible = ({slot, places}: KnownReplicas) =>
			slot > 0 || voters.every(voter => places.some(({id}) => id === voter));
		const lists = own.flatMap(id => this.#replicaMonitors.get(id)?.list ?? []).filter(isCredible);
		const [newest] = lists.toSorted((one, other) => other.slot - one.slot);
		if (!newest) return;
		// Slots can be compared only within one cluster, and the initial configuration may predate a restore.
		const isComparable = this.known.places.length > 0 && newest.cluster === this.known.cluster;
		if (!isComparable || newest.slot > this.known.slot) this.#setReplicas(newest);
	}

	#setReplicas(known: KnownReplicas): void {
		this.known = known;
		this.cluster = withReplicas(this.cluster, known);
		const {replicas} = this.cluster;
		for (const [id, monitor] of this.#replicaMonitors) {
			const address = addressOf(this.cluster, id);
			if (address && formatAddress(address) === formatAddress(monitor.address)) continue;
			monitor.close();
			this.#replicaMonitors.delete(id);
			this.#clusterIds.delete(id);
		}

		this.store.setReplicas(replicas, steadyTime());
		for (const address of replicas)
			if (!this.#replicaMonitors.has(address.id)) this.#replicaMonitors.set(address.id, this.#watch(address));
	}

	/** Connects to a replica that was just started, without waiting for the next attempt. */
	dial(id: ReplicaId): void {
		this.#replicaMonitors.get(id)?.dial();
	}

	close(): void {
		this.#isClosed = true;
		for (const monitor of this.#replicaMonitors.values()) monitor.close();
		clearTimeout(this.#timer);
	}

	/** Detects whether this process was suspended or busy, leaving reports unread. Returns the current time. */
	#checkPause(): number {
		const nowMs = steadyTime();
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
		this.#followNewestList();
		const isQuiet = this.#replicas.every(
			({state, lastSeenAt}) => state === 'up' && nowMs - lastSeenAt! <= quietScanMs,
		);
		this.#scanIn(isQuiet ? quietScanMs : scanMs);
		this.#compareWhenDue(nowMs);
	}

	#compareWhenDue(nowMs: number): void {
		const live = this.#liveReplicas();
		const ids = live.map(({id}) => id).join();
		// A replica that comes or goes does not wait for the interval.
		const isDue = ids !== this.#comparedIds || nowMs - this.#comparedAt >= this.#compareIntervalMs;
		if (this.#isComparing || !isDue) return;
		// Skip the comparison while statuses are unchanged.
		const expectedSlot = this.store.expectedSlot(nowMs);
		const statuses = live
			.map(
				({id, status}) =>
					`${id} ${status!.appliedSlot} ${status!.hash} ${status!.appliedSlot < expectedSlot}`,
			)
			.join();
		if (statuses === this.#comparedStatuses && nowMs - this.#comparedAt < maxComparisonAgeMs) return;
		this.#comparedAt = nowMs;
		this.#comparedIds = ids;
		this.#isComparing = true;
		void this.#compare(expectedSlot).then(agreement => {
			this.#isComparing = false;
			const isComplete = agreement.state === 'identical' && agreement.leftOut.length === 0;
			this.#comparedStatuses = isComplete ? statuses : '';
			this.store.setAgreement(agreement);
		});
	}

	#compare(expectedSlot: Slot): Promise<Agreement> {
		const live = this.#liveReplicas().map(({id, status}) => ({id, appliedSlot: status!.appliedSlot}));
		return compareLogs(
			live,
			(id, slot) => this.#replicaMonitors.get(id)?.requestHash(slot) ?? Promise.resolve(null),
			expectedSlot,
		);
	}

	/** Whether the cluster is in a state that usually passes within moments. */
	#isSettling(): boolean {
		const {outage, warnings} = diagnoseCluster(this.#replicas);
		if (outage?.code === 'electing' || (outage?.code === 'founding' && outage.replicasToStart === 0))
			return true;
		// After a pause, replicas need a heartbeat to count each other as alive again.
		const isInjected = this.#liveReplicas().some(({status}) => isCutOff(status!.faults));
		const isOpenEnded = outage === null || outage.code === 'cutOff';
		return isOpenEnded && !isInjected && warnings.some(({code}) => code === 'cutOff');
	}

	get #replicas(): readonly MonitoredReplica[] {
		return this.cluster.replicas.map(({id}) => this.store.replica(id)!);
	}

	#liveReplicas(): readonly MonitoredReplica[] {
		// The configured addresses may answer for two different clusters. Report only the larger one's replicas.
		const [own = []] = this.#clusters();
		return this.#replicas.filter(
			({id, state, status}) => state !== 'down' && status !== null && own.includes(id),
		);
	}

	async #waitUntil(deadline: number, isTrue: () => boolean): Promise<void> {
		while (!this.#isClosed && !isTrue() && steadyTime() < deadline)
			await new Promise(resolve => setTimeout(resolve, 20));
	}
}

type ReplicaMonitorCallbacks = {
	readonly needsOwnAccount: () => boolean;
	readonly onStatus: () => void;
	/** Returns a reason to reject the replica, or undefined. */
	readonly onChallenge: (challenge: Challenge) => string | undefined;
	/** Called when the connection ends. Returns the current time. */
	readonly onClosed: () => number;
	/** Called when `list` has been received or dropped. */
	readonly onListChanged: () => void;
};

class ReplicaMonitor {
	readonly id: ReplicaId;
	/** The latest response to `requestConfirmation`. */
	confirmed: ConfirmResponse | null = null;
	/** The replica list that arrived last on the current connection. */
	list: KnownReplicas | undefined;
	/** Set if the last attempt reached the replica, but access was denied. */
	refusal: ConnectionFailure | undefined;
	/** Whether the last failed attempt met another certificate. */
	hasOtherCertificate = false;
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
	/**
	 * Outstanding hash requests, oldest first. They are not coalesced, since each response also reports
	 * progress.
	 */
	readonly #pendingHashes: Array<{
		readonly slot: Slot;
		readonly answer: (hash: HashResponse | null) => void;
	}> = [];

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
		if (!this.#isOpen && this.#failures === 0) this.#store.onFirstAttempt(this.id, nowMs);
		if (!this.#isOpen || nowMs - this.#probedAt < probeIntervalMs) return;
		this.#probedAt = nowMs;
		const sentAt = performance.now();
		void this.requestHash(0).then(hash => {
			const ms = performance.now() - sentAt;
			// Discard round-trip times above the timeout, which mean that the monitor or the replica was paused.
			if (hash !== null && ms <= answerTimeoutMs) this.#store.onRoundTrip(this.id, ms);
		});
	}

	/**
	 * Requests the log hash after a slot. Resolves with null if the replica does not answer within a second.
	 */
	requestHash(slot: Slot): Promise<HashResponse | null> {
		if (!this.#connection?.emit('hash', {slot})) return Promise.resolve(null);
		return new Promise(resolve => {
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
		this.#onClosed({kind: 'other', reason});
	}

	dial(): void {
		if (this.#connection !== null || this.#isClosed) return;
		const {address} = this;
		const connection: ReplicaConnection = new ReplicaConnection({
			address,
			connectTimeoutMs: connectTimeoutAfter(this.#failures),
			secret: this.#credentials.secret,
			needsOwnAccount: this.#callbacks.needsOwnAccount(),
			hello: challenge => helloOf('monitor', this.#credentials, challenge, address.certificate),
			validateReplica: (challenge, welcome) => (welcome ? undefined : this.#callbacks.onChallenge(challenge)),
			onWelcome: () => {
				this.#isOpen = true;
				this.#failures = 0;
			},
			onBytes: count => this.#store.onBytes(this.id, count, steadyTime()),
			onServerEvent: event => this.#onServerEvent(event),
			onClosed: failure => {
				this.refusal = isRefusal(failure) || failure.kind === 'otherSecret' ? failure : undefined;
				this.hasOtherCertificate = failure.kind === 'otherCertificate';
				this.#onClosed(failure);
			},
		});
		this.#connection = connection;
	}

	#onServerEvent(event: ServerEvent): void {
		switch (event.name) {
			case 'status':
				if (event.data.id !== this.id) return;
				this.#store.onStatus(event.data, steadyTime());
				this.#callbacks.onStatus();
				break;
			case 'events':
				this.#store.onEvents(
					event.data.filter(({replica}) => replica === this.id),
					steadyTime(),
					setBackMs(),
				);
				break;
			case 'hash':
				this.#onHash(event.data);
				break;
			case 'confirmed':
				this.confirmed = event.data;
				break;
			case 'replicas':
				this.list = event.data;
				this.#callbacks.onListChanged();
				break;
			default:
		}
	}

	#onHash(hash: HashResponse): void {
		const index = this.#pendingHashes.findIndex(({slot}) => slot === hash.slot);
		if (index >= 0) this.#pendingHashes.splice(index, 1)[0]!.answer(hash);
	}

	#onClosed(failure: ConnectionFailure): void {
		this.#connection = null;
		this.#isOpen = false;
		const pauseMs = Math.min(maxReconnectMs, minReconnectMs * 2 ** this.#failures++);
		const nowMs = this.#callbacks.onClosed();
		this.#dialAt = nowMs + pauseMs * (1 - Math.random() / 2);
		this.#store.onDisconnected(this.id, failure, nowMs);
		this.#cancelPendingHashes();
		this.list = undefined;
		this.#callbacks.onListChanged();
	}

	#cancelPendingHashes(): void {
		for (const {answer} of this.#pendingHashes.splice(0)) answer(null);
	}
}
