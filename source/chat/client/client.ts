import type {ReplicaId} from '../../consensus/index.ts';
import {type Cancel, randomId} from '../../replication/index.ts';
import {type ClusterConfig, withReplicas} from '../cluster.ts';
import type {
	HashResponse,
	IndexedResults,
	Presence,
	Profile,
	ReadMarks,
	ServiceState,
	Welcome,
} from '../protocol/events.ts';
import {createIdentity, deviceIdOf, newWord} from '../protocol/identity.ts';
import {isAmendment} from '../state/amendments.ts';
import {type EncodedRequest, encodeRequest} from '../state/requests.ts';
import type {AdminChange, DeviceChange} from '../state/types.ts';
import {announcePresence, announceReadMarks} from './announcement.ts';
import {AttachedSessions} from './attached-sessions.ts';
import type {ClientEnvironment} from './client-environment.ts';
import type {ClientOptions} from './client-options.ts';
import {ClientStore, type ConnectionStatus} from './client-store.ts';
import type {ReplicaConnection, ServerEvent} from './connection.ts';
import {describeConnection, isStalled} from './connection-state.ts';
import type {Credentials} from './credentials.ts';
import {LogReads} from './log-reads.ts';
import {OwnMessages} from './own-messages.ts';
import {ReplicaSelector} from './replica-selector.ts';
import {RoundTrip} from './round-trip.ts';
import {type OpenFailure, Session, type SessionClient, type SessionOptions} from './session.ts';
import {Subscription, type SubscriptionStart} from './subscription.ts';
import {systemClientEnvironment} from './system-client-environment.ts';

/** The interval of the periodic checks while work is pending, and while the client is idle. */
const scanMs = 100;
const idleScanMs = 500;
/** Caps how far the client's clock advances per scan, so that suspending the process causes no timeouts. */
const maxScanMs = 500;
const probeIntervalMs = 1000;
/** How long a hole, a lag or a missing leader must persist before it is reported. */
const minReportedMs = 300;
/** The request timeout doubles after each timeout, up to this factor. */
const maxTimeoutFactor = 4;
/** Retries after `busy`: exponential backoff with full jitter. */
const minBusyRetryMs = 50;
const maxBusyRetryMs = 2000;

/**
 * A chat client: multiplexes sessions and a subscription over one connection, which fails over between
 * replicas. Unanswered requests are retried with the same sequence number until the client is closed.
 */
export class Client implements SessionClient {
	readonly #reads: LogReads;
	readonly store: ClientStore;
	readonly newNonce = (): string => randomId(this.#environment);
	/**
	 * Reads messages visible to this user: by default the latest ones, or those of a room or range (see
	 * `ReadRequest`).
	 */
	readonly read: LogReads['readMessages'];
	/** The number of retried requests, including session openings. */
	retries = 0;

	readonly #options: ClientOptions;
	readonly #environment: ClientEnvironment;
	/** The cluster configuration, updated with the current replica list. */
	#cluster: ClusterConfig;
	readonly #credentials: Credentials;
	/** The latest profile of each user on the connection, by device id. */
	readonly #profiles = new Map<string, Profile>();
	readonly #firstProfile = Promise.withResolvers<Profile>();
	/** The session that follows the person's nick; see `userSession`. */
	#userSession: Session | undefined;
	/** The slot of the last known change to the replica list. */
	#replicasSlot = 0;
	readonly #requestTimeoutMs: number;
	readonly #selector: ReplicaSelector;
	readonly #subscription: Subscription | null;
	readonly #ownMessages: OwnMessages | null;
	readonly #presence = announcePresence();
	readonly #readMarks = announceReadMarks();
	readonly #sessions = new Map<string, Session>();
	/** Sessions whose requests will be sent at the end of this event loop turn. */
	#outbox = new Set<Session>();
	#isFlushScheduled = false;
	readonly #attachedSessions = new AttachedSessions();

	#cancelScan: Cancel;
	#isIdle = false;
	#closeReason: string | null = null;
	/** The client's clock in milliseconds, excluding time during which the process was suspended. */
	#clockMs = 0;
	#scannedAt: number;
	#seenEventCount = 0;
	#lastSeenAt = 0;
	#serviceState: ServiceState | null = null;
	/** When the replica's current stall began, on the client's clock; null if it is not stalled. */
	#stalledSince: number | null = null;
	/** The outstanding hash request, which serves as a liveness probe and measures the round-trip time. */
	#probe: {readonly slot: number; readonly at: number} | null = null;
	#probedAt = Number.NEGATIVE_INFINITY;
	#roundTrip = new RoundTrip();
	#isSilent = false;
	#timeoutFactor = 1;
	#acknowledgedAt: number | null = null;
	#wasReached = false;
	#hasTimedOut = false;
	#connectionStatus: ConnectionStatus | null = null;
	/**
	 * When the next round of connection attempts starts, on the client's clock. `#retryAt` is the same in Unix
	 * time.
	 */
	#nextRoundAt: number | null = null;
	#retryAt: number | null = null;

	constructor(options: ClientOptions) {
		this.#options = options;
		this.#environment = options.environment ?? systemClientEnvironment;
		this.#scannedAt = this.#environment.clock.now();
		this.#reads = new LogReads(options);
		this.store = new ClientStore(this.#reads.read, this.#environment.clock);
		this.read = this.#reads.readMessages;
		this.#cluster = options.cluster;
		this.#credentials = options.credentials ?? {
			identity: createIdentity(newWord(this.#environment.randomBytes(32))),
		};
		this.#requestTimeoutMs = options.requestTimeoutMs ?? 1500;
		this.#ownMessages = options.subscribeFrom
			? new OwnMessages(reason => options.onMismatch?.(reason))
			: null;
		this.#subscription = options.subscribeFrom ? this.#createSubscription(options.subscribeFrom) : null;
		this.#selector = new ReplicaSelector({
			environment: this.#environment,
			cluster: () => this.#cluster,
			credentials: () => this.#credentials,
			via: options.via ?? 0,
			onConnected: (connection, welcome) => this.#onConnected(connection, welcome),
			onDisconnected: () => this.#onDisconnected(),
			onServerEvent: event => this.#onServerEvent(event),
			onChange: () => this.#updateConnectionStatus(),
			onNoBetterReplica: () => this.#onNoBetterReplica(),
		});
		this.#cancelScan = this.#environment.clock.schedule(() => this.#scan(), scanMs);
		this.#selector.start();
	}

	/**
	 * Creates a session. A connection can have at most 4,096 sessions until some are removed, and without the
	 * cluster secret at most 512 can be opening at once.
	 */
	session(nick: string, options: SessionOptions = {}): Session {
		const session = new Session(this, nick, options);
		const existing = this.#sessions.get(session.id);
		if (existing !== undefined) return existing;
		if (this.#closeReason !== null) session.close(this.#closeReason);
		this.#sessions.set(session.id, session);
		return session;
	}

	/**
	 * Creates the session in which the user writes. It uses the person's current nick, and follows it when any of
	 * their devices changes it. `nick` applies if the person has no name yet.
	 */
	userSession(nick: string, options?: SessionOptions): Session {
		this.#userSession = this.session(nick, options);
		this.#followNick();
		return this.#userSession;
	}

	personOf({credentials = this.#credentials}: Session): string | undefined {
		return this.profileOf(deviceIdOf(credentials.identity.publicKey))?.person;
	}

	/**
	 * Returns the latest profile of a device that has a session in this client. Its `person` is '' once the
	 * device has lost access.
	 */
	profileOf(device: string): Profile | undefined {
		return this.#profiles.get(device);
	}

	/** The cluster configuration, with the current replica list. */
	get cluster(): ClusterConfig {
		return this.#cluster;
	}

	/** The id of the cluster, or undefined while the client is not connected. */
	get clusterId(): string | undefined {
		return this.#selector.connection?.challenge?.cluster;
	}

	/** Resolves with the user's profile once a replica has accepted the client. Never rejects. */
	async untilProfile(): Promise<Profile> {
		const first = await this.#firstProfile.promise;
		return this.store.profile ?? first;
	}

	/**
	 * Submits an administrative change, such as inviting or revoking `nick`, which requires the cluster secret in
	 * the credentials, or a change to the user's own devices. Resolves with undefined once the change is
	 * applied, or with the reason it failed.
	 */
	administer(change: AdminChange | DeviceChange, nick: string): Promise<OpenFailure | undefined> {
		const session = this.session(nick);
		return session.change(change).finally(() => this.remove(session));
	}

	/**
	 * Announces who is online through this client, replacing the previous list. The store lists all online
	 * users.
	 */
	setPresence(people: readonly Presence[]): void {
		this.#presence.set(people);
		if (this.#isIdle) this.#wake();
	}

	/** Also subscribes to the load-test room, which is skipped by default because of its volume. */
	subscribeToLoads(): void {
		this.#subscription?.addLoads();
	}

	/**
	 * Publishes this user's read positions. The highest position per room wins; the store merges all devices.
	 */
	setReadMarks(marks: ReadMarks): void {
		this.#readMarks.set(marks.toSorted(([, one], [, other]) => other - one));
		if (this.#isIdle) this.#wake();
	}

	/** Whether any replica has ever accepted a connection from this client. */
	get wasReached(): boolean {
		return this.#wasReached;
	}

	/** Disconnects, and completes all pending messages as `failed` or `unknown`. */
	close(reason = 'the client was closed'): void {
		this.#closeReason = reason;
		this.#cancelScan();
		const {connection} = this.#selector;
		if (connection) this.#readMarks.sendIfDue(connection, Number.POSITIVE_INFINITY);
		this.#selector.close();
		this.#reads.close();
		for (const session of this.#sessions.values()) session.close(reason);
	}

	/** Switches to replica `id` if it accepts the connection. Without an id, switches to any new connection. */
	moveTo(id?: ReplicaId): void {
		this.#selector.switchTo(id);
		if (this.#isIdle) this.#wake();
	}

	/** Closes a session permanently, and completes its pending messages as `failed` or `unknown`. */
	remove(session: Session): void {
		session.close('the session was closed');
		this.#sessions.delete(session.id);
		this.#outbox.delete(session);
		if (session.credentials) this.#forgetProfileOf(session.credentials);
		this.#attachedSessions.detach(session);
		this.#flushSoon();
	}

	onSessionIdChanged(session: Session, oldSessionId: string): void {
		this.#sessions.delete(oldSessionId);
		this.#sessions.set(session.id, session);
		this.#attachedSessions.detach(session);
		// Reattach immediately, because private messages are only delivered to users with an attached session.
		this.#queueRequest(session);
	}

	sendRequest(session: Session): void {
		session.busyUntil = null;
		session.sentAt = null;
		this.#queueRequest(session);
	}

	#onConnected(connection: ReplicaConnection, {hasFaultInjection, profile, serviceState}: Welcome): void {
		this.#wasReached = true;
		if (profile) this.#onProfile(profile);
		this.#seenEventCount = 0;
		this.#isSilent = false;
		this.#lastSeenAt = this.#clockMs;
		this.#probe = null;
		this.#probedAt = Number.NEGATIVE_INFINITY;
		this.#roundTrip = new RoundTrip();
		this.#attachedSessions.clear();
		this.#onServiceState(serviceState, hasFaultInjection);
		// Attach other users' sessions before subscribing, so that the replica includes their private messages.
		const others = [...this.#sessions.values()].filter(({credentials}) => credentials);
		this.#attachedSessions.update(connection, others);
		this.#subscription?.onConnected(serviceState.position);
		this.#reads.onConnected(connection);
		this.#resubmitAll();
		for (const each of [this.#presence, this.#readMarks]) each.onConnected(connection, this.#clockMs);
		this.#sendProbe(connection);
		this.#updateConnectionStatus();
	}

	#onProfile(profile: Profile): void {
		const previous = this.#profiles.get(profile.device);
		// Ignore an outdated profile from a replica that is lagging.
		if (previous && profile.slot < previous.slot) return;
		this.#profiles.set(profile.device, profile);
		if (profile.device === deviceIdOf(this.#credentials.identity.publicKey)) {
			this.store.setProfile(profile);
			this.#followNick();
			this.#firstProfile.resolve(profile);
			this.#options.onProfile?.(profile);
		}
	}

	#onPeopleDenied(devices: readonly string[]): void {
		for (const device of devices) {
			const profile = this.#profiles.get(device);
			if (profile) this.#profiles.set(device, {...profile, person: ''});
		}

		this.#options.onPeopleDenied?.(devices);
	}

	#forgetProfileOf({identity: {publicKey}}: Credentials): void {
		for (const {credentials} of this.#sessions.values())
			if (credentials?.identity.publicKey === publicKey) return;
		this.#profiles.delete(deviceIdOf(publicKey));
	}

	#followNick(): void {
		const {profile} = this.store;
		if (profile?.nick) this.#userSession?.adopt(profile.nick, profile.slot);
	}

	#onDisconnected(): void {
		if (this.#isIdle) this.#wake();
		for (const session of this.#sessions.values()) session.sentAt = null;
		this.#probe = null;
		this.#isSilent = false;
	}

	#onNoBetterReplica(): void {
		if (this.#hasOverdueRequest()) this.#resubmitAll();
		this.#updateConnectionStatus();
	}

	#onServerEvent(event: ServerEvent): void {
		switch (event.name) {
			case 'results':
				this.#onResults(event.data);
				break;
			case 'messages':
				this.#subscription?.onMessages(event.data);
				break;
			case 'read':
				this.#reads.onAnswer(event.data.id, event.data.page);
				break;
			case 'serviceState':
				this.#onServiceState(event.data);
				break;
			case 'profile':
				this.#onProfile(event.data);
				break;
			case 'peopleDenied':
				this.#onPeopleDenied(event.data);
				break;
			case 'replicas':
				// Ignore an outdated list from a replica that is lagging or was removed.
				if (event.data.slot < this.#replicasSlot) break;
				this.#replicasSlot = event.data.slot;
				this.#cluster = withReplicas(this.#options.cluster, event.data);
				this.#selector.onReplicasChanged();
				this.#options.onReplicas?.(event.data);
				break;
			case 'hash':
				this.#onLogGrown(event.data);
				if (this.#probe?.slot !== event.data.slot) return;
				this.#roundTrip.add(this.#environment.clock.now() - this.#probe.at);
				this.#probe = null;
				break;
			default:
				if (event.name === 'redacted') this.#options.onRedacted?.(event.data);
				this.store.onServerEvent(event);
		}
	}

	#onResults(results: IndexedResults): void {
		for (const result of results) {
			const session = this.#attachedSessions.get(result.sessionIndex);
			if (!session) continue;
			const {request} = session;
			session.onResult(result);
			if (result.status === 'busy' && request !== null) this.#onBusy(session);
			if (session.request === request) continue;
			if (result.status === 'ok' && request?.type === 'message')
				this.#ownMessages?.onAcknowledged(request, result.position);
			// Any final result shows that the cluster works.
			this.#acknowledgedAt = this.#clockMs;
			this.#timeoutFactor = 1;
			if (session.request === null) session.sentAt = null;
		}
	}

	#onBusy(session: Session): void {
		const pause = Math.min(maxBusyRetryMs, minBusyRetryMs * 2 ** session.busyCount);
		session.busyUntil = this.#clockMs + this.#environment.random() * pause;
	}

	#onServiceState(serviceState: ServiceState, hasFaultInjection?: boolean): void {
		const isOtherHole = serviceState.hole !== null && serviceState.hole !== this.#serviceState?.hole;
		this.#serviceState = serviceState;
		if (!isStalled(serviceState)) this.#stalledSince = null;
		else if (isOtherHole || this.#stalledSince === null) this.#stalledSince = this.#clockMs;
		if (this.#isIdle && this.#stalledSince !== null) this.#wake();
		this.store.setServiceState(serviceState, hasFaultInjection);
	}

	/**
	 * Updates the service state from a probe response, because replicas push no update if the only change is a
	 * longer log.
	 */
	#onLogGrown({appliedSlot, position}: HashResponse): void {
		const state = this.#serviceState;
		if (state !== null && appliedSlot > state.appliedSlot)
			this.#onServiceState({...state, appliedSlot, position: position ?? state.position});
	}

	#queueRequest(session: Session): void {
		this.#outbox.add(session);
		if (this.#isIdle) this.#wake();
		this.#flushSoon();
	}

	#flushSoon(): void {
		if (this.#isFlushScheduled) return;
		this.#isFlushScheduled = true;
		// Wait until all packets of this event loop turn are handled, so that the next requests go out in one
		// batch.
		this.#environment.clock.defer(() => this.#flush());
	}

	/** Resends all unanswered requests to the current replica. */
	#resubmitAll(): void {
		if (this.#hasOverdueRequest()) this.#timeoutFactor = Math.min(maxTimeoutFactor, this.#timeoutFactor * 2);
		this.#outbox.clear();
		for (const session of this.#sessions.values()) {
			session.sentAt = null;
			session.busyUntil = null;
			if (session.hasPendingRequest) this.#outbox.add(session);
		}

		this.#flush();
	}

	#flush(): void {
		this.#isFlushScheduled = false;
		const {connection} = this.#selector;
		const sessions = this.#outbox;
		this.#outbox = new Set();
		// Pending requests are resent when the next connection opens.
		if (connection === null) return;
		this.#attachedSessions.update(connection, sessions);
		const rows: Array<EncodedRequest<number>> = [];
		// Skip sessions whose result arrived after they were queued.
		for (const session of sessions) {
			const {sessionIndex, request} = session;
			if (request !== null && sessionIndex !== null) rows.push(encodeRequest(sessionIndex, request));
		}

		connection.submit(rows);
		for (const session of sessions) {
			if (session.request === null) continue;
			session.sentAt ??= this.#clockMs;
			if (session.onSent(connection.id)) this.retries++;
		}
	}

	#scan(): void {
		this.#advanceClock();
		this.#selector.tick(this.#clockMs);
		const {connection} = this.#selector;
		if (connection !== null) this.#checkConnection(connection);
		this.#checkTimeout();
		this.#updateConnectionStatus();
		if (this.#closeReason !== null) return;
		this.#isIdle =
			connection !== null &&
			this.#connectionStatus?.state === 'online' &&
			(this.#probe === null || this.#probedAt === this.#clockMs) &&
			![...this.#sessions.values()].some(session => session.hasPendingRequest);
		this.#cancelScan = this.#environment.clock.schedule(
			() => this.#scan(),
			this.#isIdle ? idleScanMs : scanMs,
		);
	}

	#advanceClock(): void {
		const now = this.#environment.clock.now();
		this.#clockMs += Math.min(maxScanMs, now - this.#scannedAt);
		this.#scannedAt = now;
	}

	/** Leaves idle mode, returning to the short scan interval. */
	#wake(): void {
		this.#isIdle = false;
		this.#advanceClock();
		this.#cancelScan();
		this.#cancelScan = this.#environment.clock.schedule(() => this.#scan(), scanMs);
	}

	/** Looks for another replica if the current one is silent, slow or has no quorum. */
	#checkConnection(connection: ReplicaConnection): void {
		if (connection.eventCount !== this.#seenEventCount) {
			this.#seenEventCount = connection.eventCount;
			this.#lastSeenAt = this.#clockMs;
		}

		if (this.#probe === null && this.#clockMs - this.#probedAt >= probeIntervalMs)
			this.#sendProbe(connection);
		this.#isSilent = this.#probe !== null && this.#clockMs - this.#lastSeenAt > this.#requestTimeoutMs;
		if (this.#isSilent) this.#selector.search(true);
		else if (this.#serviceState?.hasQuorum === false || this.#hasOverdueRequest())
			this.#selector.search(false);
		else this.#selector.keepCurrent();
		this.#retryBusyRequests();
		for (const each of [this.#presence, this.#readMarks]) each.sendIfDue(connection, this.#clockMs);
		this.#subscription?.check(this.store.lastPosition, this.#requestTimeoutMs);
		this.#reads.check(this.#clockMs);
	}

	/**
	 * Whether any request has been unanswered for longer than its timeout, which is extended after a `busy`
	 * result.
	 */
	#hasOverdueRequest(): boolean {
		const timeoutMs = this.#requestTimeoutMs * this.#timeoutFactor;
		for (const {sentAt, busyCount} of this.#sessions.values()) {
			if (sentAt === null) continue;
			if (this.#clockMs - sentAt > (busyCount > 0 ? this.#requestTimeoutMs * maxTimeoutFactor : timeoutMs))
				return true;
		}

		return false;
	}

	#retryBusyRequests(): void {
		for (const session of this.#sessions.values()) {
			if (session.busyUntil === null || this.#clockMs < session.busyUntil) continue;
			session.busyUntil = null;
			this.#queueRequest(session);
		}
	}

	#sendProbe(connection: ReplicaConnection): void {
		this.#probe = {slot: this.#serviceState?.appliedSlot ?? 0, at: this.#environment.clock.now()};
		this.#probedAt = this.#clockMs;
		connection.emit('hash', {slot: this.#probe.slot});
	}

	#checkTimeout(): void {
		const {timeoutMs, waitsForSkips, onTimeout} = this.#options;
		if (timeoutMs === undefined || this.#hasTimedOut) return;
		const isSuspended = waitsForSkips && this.#connectionStatus?.isHeldBySkip;
		// Only messages can time out, not a session that is being opened in advance.
		if (isSuspended || ![...this.#sessions.values()].some(session => session.hasPendingMessage)) {
			this.#acknowledgedAt = null;
			return;
		}

		this.#acknowledgedAt ??= this.#clockMs;
		if (this.#clockMs - this.#acknowledgedAt < timeoutMs) return;
		this.#hasTimedOut = true;
		onTimeout?.(this.#wasReached ? 'no quorum' : 'unreachable');
	}

	#createSubscription(from: SubscriptionStart): Subscription {
		return new Subscription({
			from,
			now: () => this.#clockMs,
			subscribe: (after, hasLoads) =>
				void this.#selector.connection?.emit('subscribe', hasLoads ? {after, hasLoads} : {after}),
			onMessages: range => {
				this.#ownMessages?.onMessages(range);
				this.store.append(range);
				const {onMessages, withAmendments} = this.#options;
				const messages = withAmendments ? range.messages : range.messages.filter(each => !isAmendment(each));
				if (messages.length > 0) onMessages?.(messages);
			},
		});
	}

	#updateConnectionStatus(): void {
		const selector = this.#selector;
		const last = this.#connectionStatus;
		const {nextRoundAt} = selector;
		if (nextRoundAt !== this.#nextRoundAt) {
			this.#nextRoundAt = nextRoundAt;
			this.#retryAt =
				nextRoundAt === null
					? null
					: Math.round(this.#environment.clock.time() + nextRoundAt - this.#clockMs);
		}

		const hasSlowDisk = Boolean(this.#serviceState?.slowDisks.length);
		const connection = describeConnection(
			{
				cluster: this.#cluster,
				connectedTo: selector.connection?.id ?? null,
				isSilent: this.#isSilent,
				roundTripMs: this.#roundTrip.ms,
				serviceState: this.#serviceState,
				isStallPersistent: this.#stalledSince !== null && this.#clockMs - this.#stalledSince >= minReportedMs,
				// A slow disk stays reported until it is fast again, so that the state does not change with every sync.
				isDelayed: last?.cause?.code === 'slowDisk' || (hasSlowDisk && this.#hasOverdueRequest()),
				dialing: selector.dialing?.id ?? null,
				attempts: selector.attempts,
				denial: selector.denial,
				hasTriedAll: selector.hasTriedAll,
				retryAt: this.#retryAt,
			},
			this.#environment.clock.time(),
		);
		const isSame = connection.state === last?.state && connection.description === last.description;
		const details = ['roundTripMs', 'retryAt', 'isHeldBySkip'] as const;
		if (isSame && details.every(key => connection[key] === last[key])) return;
		this.#connectionStatus = connection;
		this.store.setConnection(connection);
		if (!isSame) this.#options.onConnectionStatus?.(connection);
		if (connection.isDenied && this.#wasReached)
			for (const session of [...this.#sessions.values()]) session.onAccessLost(connection.description);
	}
}
