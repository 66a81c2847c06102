import {shellQuote} from '../../../common/platform.ts';
import {assert, type ReplicaId} from '../../../consensus/index.ts';
import {programName} from '../../../program/program-name.ts';
import {addressOf, type ClusterConfig, type ReplicaAddress} from '../../model/configuration/cluster.ts';
import {type Credentials, helloOf} from '../../model/people/credentials.ts';
import {otherSecretAdvice} from '../../model/protocol/event-text.ts';
import type {Challenge, ServiceState, Welcome} from '../../model/protocol/events.ts';
import {type LoggedFounding, withFounding, withoutFounding} from '../../model/state/foundings.ts';
import type {ClientEnvironment} from '../client-environment.ts';
import {ClientError} from '../client-error.ts';
import type {ClientOptions} from '../client-options.ts';
import {connectTimeoutAfter, ReplicaConnection, type ServerEvent} from './connection.ts';
import {type ConnectionFailure, isRefusal} from './connection-failure.ts';
import {needsOwnAccount} from './own-account.ts';

/** How a client dials, and which replicas suit it. */
export type ReplicaCriteria = Pick<ClientOptions, 'via' | 'minSlot' | 'withGroups' | 'withGuests'> & {
	readonly environment: ClientEnvironment;
	readonly credentials: Credentials;
	/** The id of the cluster that a stored position belongs to, if the client resumes from one. */
	readonly resumedCluster: string | undefined;
	/**
	 * Whether to ask the other replicas where the chat ends if the first one may lag; see `highestPosition`.
	 */
	readonly needsEnd: boolean;
};

type ReplicaSelectorOptions = ReplicaCriteria & {
	/** Returns the configuration with the current replica list. */
	readonly cluster: () => ClusterConfig;
	/** Called for each new connection. Unanswered requests must be resent on it. */
	readonly onConnected: (connection: ReplicaConnection, welcome: Welcome) => void;
	/** Called when the connection is lost and the search for another replica has started. */
	readonly onDisconnected: () => void;
	readonly onServerEvent: (event: ServerEvent) => void;
	/** Called when `dialing`, `attempts` or `nextRoundAt` changes. */
	readonly onChange: () => void;
	/** Called when a round of attempts finds no better replica than the current one. */
	readonly onNoBetterReplica: () => void;
};

/** The delay after a failed round: exponential backoff with full jitter. */
const minRoundPauseMs = 50;
const maxRoundPauseMs = 2000;
/** The number of rounds for which a pending lookup keeps the client from calling itself offline. */
const lookupRounds = 3;
/** If a connection lasts less than this, the current round continues with the remaining replicas. */
const shortLivedMs = 1000;

/**
 * Advises a user who has the secret of another cluster. Only replicas on this machine name their directory.
 */
function describeForeignSecret(directory: string | undefined): string {
	const problem = 'the replicas are running, but with another secret';
	if (directory === undefined) return `${problem}: ${otherSecretAdvice}`;
	const flag = `--data ${shellQuote(directory)}`;
	return `${problem}: use them with ${flag}, or stop them: ${programName} stop ${flag}`;
}

/** Returns the id of a replica's cluster; undefined if the replica has yet to learn of its founding. */
const clusterIdIn = ({cluster}: Challenge, {foundings = []}: Welcome): string | undefined =>
	foundings === null ? undefined : withFounding(cluster, foundings);

/**
 * Maintains a connection to one replica of the cluster. Replicas are tried in id order, which is also the
 * order of leader succession, so after a leader failure the first attempt usually finds the new leader. The
 * old connection is closed only after the new one is open.
 */
export class ReplicaSelector {
	connection: ReplicaConnection | null = null;
	/** Never changes once it is known, because positions and sessions are invalid in any other cluster. */
	clusterId: string | undefined;
	/** The foundings of that cluster's chat, once one of its replicas has been adopted. */
	foundings: readonly LoggedFounding[] = [];
	/** For each replica tried in this search, the failure or the state that it answered with. */
	readonly attempts = new Map<ReplicaId, ConnectionFailure | ServiceState>();
	/** When the next round starts, on the clock passed to `tick`. Null during a round. */
	nextRoundAt: number | null = null;
	/** Whether any replica has accepted the client, even one that was then postponed. */
	wasReached = false;
	readonly #options: ReplicaSelectorOptions;
	/** The denial reason from each replica whose last response denied this user access. */
	readonly #denials = new Map<ReplicaId, ClientError>();
	/**
	 * The replicas that were passed over once before the first connection, because they may lag or be strays.
	 */
	readonly #postponed = new Set<ReplicaId>();
	/**
	 * The highest position with which a replica of each cluster has welcomed the client, by the cluster's id.
	 */
	readonly #positions = new Map<string | undefined, number>();
	#needsEnd: boolean;
	#candidate: ReplicaConnection | null = null;
	#round: ReplicaId[] = [];
	#requestedReplica: ReplicaId | null = null;
	#isSearching = false;
	#acceptsAnyReplica = true;
	#failedRounds = 0;
	/** Whether a whole round of attempts has failed since the last working connection. */
	hasTriedAll = false;
	#connectedAt = 0;
	#now = 0;
	#isClosed = false;

	constructor(options: ReplicaSelectorOptions) {
		this.#options = options;
		this.#needsEnd = options.needsEnd;
		this.clusterId = options.resumedCluster;
	}

	start(): void {
		this.#isSearching = true;
		this.#beginRound(this.#options.via ?? 0);
	}

	/** The highest position with which a replica of the client's cluster has welcomed it. */
	get highestPosition(): number {
		return this.#positions.get(this.clusterId) ?? 0;
	}

	get dialing(): ReplicaAddress | null {
		return (this.#candidate && this.#addressOf(this.#candidate.id)) ?? null;
	}

	/**
	 * Why the user is denied access. Null unless more than f replicas deny it, since f may be lying or
	 * outdated.
	 */
	get denial(): ClientError | null {
		return this.#denials.size > this.#options.cluster().f ? [...this.#denials.values()].at(-1)! : null;
	}

	/** Looks for another replica, which must have a quorum unless `acceptsAnyReplica` is set. */
	search(acceptsAnyReplica: boolean): void {
		if (this.#isClosed) return;
		this.#acceptsAnyReplica = acceptsAnyReplica;
		if (this.#isSearching) return;
		this.#isSearching = true;
		this.attempts.clear();
		this.#beginRound(this.#nextId());
	}

	/**
	 * Switches to a replica, by default the next one. The current connection stays until the new one is open.
	 */
	switchTo(wanted?: ReplicaId): void {
		if (this.#isClosed || (wanted !== undefined && this.connection?.id === wanted)) return;
		const id = wanted ?? this.#nextId();
		this.#cancelCandidate();
		this.attempts.clear();
		this.#isSearching = true;
		this.#acceptsAnyReplica = true;
		this.nextRoundAt = null;
		this.#requestedReplica = id;
		// If there is no connection to fall back on, try the other replicas as well.
		if (this.connection === null) this.#beginRound(id);
		else {
			this.#round = [id];
			this.#dialNext();
		}
	}

	/** Stops searching, because the current replica works. */
	keepCurrent(): void {
		if (this.connection === null || this.#requestedReplica !== null) return;
		this.#failedRounds = 0;
		this.hasTriedAll = false;
		if (!this.#isSearching) return;
		this.#isSearching = false;
		this.nextRoundAt = null;
		this.#cancelCandidate();
	}

	/** Switches to another replica if the current one was removed from the cluster. */
	onReplicasChanged(): void {
		if (this.connection && !this.#addressOf(this.connection.id)) this.switchTo();
	}

	tick(now: number): void {
		this.#now = now;
		if (this.#isClosed || this.nextRoundAt === null || now < this.nextRoundAt) return;
		this.#beginRound(this.#nextId());
	}

	close(): void {
		this.#isClosed = true;
		this.#cancelCandidate();
		this.connection?.close();
		this.connection = null;
	}

	/**
	 * Starts a round over all replicas. The current one is last, since a fresh connection to it may still help.
	 */
	#beginRound(first: ReplicaId): void {
		this.nextRoundAt = null;
		this.#round = this.#allFrom(first);
		if (this.connection !== null && !this.#acceptsAnyReplica) this.#round.pop();
		this.#dialNext();
	}

	#dialNext(): void {
		if (this.#isClosed) return;
		assert(this.#candidate === null, 'one replica is dialed at a time');
		const id = this.#round.shift();
		if (id === undefined) {
			this.#endRound();
			return;
		}

		const address = this.#addressOf(id);
		if (!address) {
			// The replica was removed from the cluster during this round.
			this.#dialNext();
			return;
		}

		const {credentials, environment, withGroups, withGuests} = this.#options;
		let isOtherFounding = false;
		const connection: ReplicaConnection = new ReplicaConnection({
			environment,
			address,
			connectTimeoutMs: connectTimeoutAfter(this.#failedRounds),
			// One slow name must not keep the client from the other replicas.
			lookupTimeoutMs: connectTimeoutAfter(this.#failedRounds),
			secret: credentials.secret,
			needsOwnAccount: needsOwnAccount(this.#options.cluster(), credentials),
			hello: challenge => ({
				...helloOf('client', credentials, challenge, address.certificate),
				...(withGroups && {withGroups: true}),
				...(!withGuests && {withoutGuests: true}),
			}),
			validateReplica: (challenge, welcome) => {
				const verdict = this.#judge(challenge, welcome);
				isOtherFounding = welcome !== null && verdict === 'belongs to another cluster';
				return verdict;
			},
			onWelcome: welcome => this.#onWelcome(connection, welcome),
			// Events need no filtering by connection: all others are closed on their welcome or when they are
			// replaced.
			onServerEvent: this.#options.onServerEvent,
			onClosed: failure => {
				const denial = this.#denialOf(connection, failure, isOtherFounding);
				if (denial === undefined) this.#denials.delete(connection.id);
				else this.#denials.set(connection.id, denial);
				this.#onClosed(connection, failure);
			},
		});
		this.#candidate = connection;
		this.#options.onChange();
	}

	/** Returns why a replica turns this user away, or undefined if another attempt may succeed. */
	#denialOf(
		connection: ReplicaConnection,
		failure: ConnectionFailure,
		isOtherFounding: boolean,
	): ClientError | undefined {
		if (!isRefusal(failure) && (isOtherFounding || this.#hasOtherId(connection.challenge)))
			return this.#otherClusterError();
		if (failure.kind === 'otherSecret' && connection.hasOtherSecret)
			return new ClientError('denied', describeForeignSecret(connection.challenge?.directory));
		return isRefusal(failure) ? new ClientError('denied', failure.reason) : undefined;
	}

	#hasOtherId(challenge: Challenge | null): boolean {
		return (
			this.clusterId !== undefined &&
			challenge !== null &&
			challenge.cluster !== withoutFounding(this.clusterId)
		);
	}

	/**
	 * Returns why a replica must not be used, if so. An empty one is harmless, since it has nothing to send.
	 */
	#judge(
		challenge: Challenge,
		welcome: Welcome | null,
	): 'belongs to another cluster' | 'has not caught up' | undefined {
		if (this.#hasOtherId(challenge)) return 'belongs to another cluster';
		if (welcome === null) return undefined;
		const {appliedSlot} = welcome.serviceState;
		const id = clusterIdIn(challenge, welcome);
		// A replica that lags may be in the part of a restored log that an earlier cluster wrote.
		if (id !== undefined && id !== (this.clusterId ?? id))
			return welcome.mayLag ? 'has not caught up' : 'belongs to another cluster';
		const isBehind = appliedSlot < (this.#options.minSlot?.() ?? 0) || (id === undefined && appliedSlot > 0);
		return isBehind ? 'has not caught up' : undefined;
	}

	/**
	 * This also meets a client that has started without a quorum, and settled on a replica from before a
	 * restore.
	 */
	#otherClusterError(): ClientError {
		const problem = 'the chat was restored from a backup, or replaced by another one';
		const firstStep = this.#options.resumedCluster === undefined ? '' : 'discard the stored position, and ';
		return new ClientError('otherCluster', `${problem}: ${firstStep}restart this program`);
	}

	#onWelcome(connection: ReplicaConnection, welcome: Welcome): void {
		assert(connection === this.#candidate, 'only the replica being dialed can welcome the client');
		this.attempts.set(connection.id, welcome.serviceState);
		// A replica without a quorum may have missed a revocation, so it cannot overrule the others.
		const {hasQuorum} = welcome.serviceState;
		if (hasQuorum) this.#denials.clear();
		else this.#denials.delete(connection.id);
		this.#candidate = null;
		// Queue the other replicas in case the requested one fails right away.
		if (this.#requestedReplica === connection.id) this.#round = this.#allFrom(connection.id).slice(1);
		this.#requestedReplica = null;
		if (this.denial !== null || (this.connection !== null && !this.#acceptsAnyReplica && !hasQuorum)) {
			connection.close();
			this.#dialNext();
			return;
		}

		this.wasReached = true;
		const cluster = clusterIdIn(connection.challenge!, welcome);
		this.#positions.set(cluster, Math.max(this.#positions.get(cluster) ?? 0, welcome.serviceState.position));
		// A replica without a quorum may be left over from before a restore, or may have been restored alone.
		if (hasQuorum) this.clusterId ??= cluster;
		const isDoubtful = this.clusterId === undefined || (this.#needsEnd && welcome.mayLag);
		if (isDoubtful && this.#round.length > 0 && !this.#postponed.has(connection.id))
			this.#postpone(connection);
		else this.#adopt(connection, welcome);
	}

	/** Moves a replica to the end of the round. */
	#postpone(connection: ReplicaConnection): void {
		this.#postponed.add(connection.id);
		this.#round.push(connection.id);
		connection.close();
		this.#dialNext();
	}

	#adopt(connection: ReplicaConnection, welcome: Welcome): void {
		this.connection?.close();
		this.connection = connection;
		this.clusterId ??= clusterIdIn(connection.challenge!, welcome);
		this.foundings = welcome.foundings ?? this.foundings;
		this.#needsEnd = false;
		this.#isSearching = false;
		this.nextRoundAt = null;
		this.#connectedAt = this.#now;
		this.#options.onConnected(connection, welcome);
	}

	#onClosed(connection: ReplicaConnection, failure: ConnectionFailure): void {
		if (connection === this.#candidate) {
			this.attempts.set(connection.id, failure);
			this.#candidate = null;
			if (this.denial !== null && this.connection) this.connection.fail(this.denial.message);
			else this.#dialNext();
		} else if (connection === this.connection) {
			const isShortLived = this.#now - this.#connectedAt < shortLivedMs;
			if (!isShortLived && !this.#isSearching) this.attempts.clear();
			this.attempts.set(connection.id, failure);
			this.connection = null;
			this.#acceptsAnyReplica = true;
			this.#isSearching = true;
			this.#options.onDisconnected();
			if (this.#candidate !== null) return;
			if (isShortLived) this.#dialNext();
			else this.#beginRound(this.#nextId(connection.id));
		}
	}

	#endRound(): void {
		this.#requestedReplica = null;
		const pauseMs = Math.min(maxRoundPauseMs, minRoundPauseMs * 2 ** this.#failedRounds);
		this.#failedRounds++;
		const isLookingUp = [...this.attempts.values()].some(
			each => 'kind' in each && each.kind === 'slowLookup',
		);
		this.hasTriedAll ||= !isLookingUp || this.#failedRounds >= lookupRounds;
		this.nextRoundAt = this.#now + this.#options.environment.random() * pauseMs;
		if (this.connection === null) this.#options.onChange();
		else this.#options.onNoBetterReplica();
	}

	#cancelCandidate(): void {
		this.#candidate?.close();
		this.#candidate = null;
		this.#round = [];
	}

	#addressOf(id: ReplicaId): ReplicaAddress | undefined {
		return addressOf({replicas: this.#candidates}, id);
	}

	/**
	 * The replicas to try. Offline, they include those in cluster.json, which a restore may have put back in
	 * use.
	 */
	get #candidates(): readonly ReplicaAddress[] {
		const cluster = this.#options.cluster();
		const {replicas, listed = []} = cluster;
		if (this.connection !== null || !this.hasTriedAll) return replicas;
		return [...replicas, ...listed.filter(({id}) => !addressOf(cluster, id))];
	}

	/** Returns all replica ids in cyclic order from `first`, which may have been removed. */
	#allFrom(first: ReplicaId): ReplicaId[] {
		const ids = this.#candidates.map(({id}) => id).sort((one, other) => one - other);
		return [...ids.filter(id => id >= first), ...ids.filter(id => id < first)];
	}

	/** Returns the id that follows `last`, or without one, the first to try. */
	#nextId(last = this.connection?.id): ReplicaId {
		return this.#allFrom(last === undefined ? (this.#options.via ?? 0) : last + 1)[0]!;
	}
}
