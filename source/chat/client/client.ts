import type {ReplicaId} from '../../consensus/index.ts';
import {type Clock, randomId} from '../../replication/index.ts';
import type {ClusterConfig} from '../model/configuration/cluster.ts';
import type {Presence, Profile, ReadMarks, ReadRequest, Welcome} from '../model/protocol/events.ts';
import {createIdentity, newWord} from '../model/protocol/identity.ts';
import {checkedNamePattern, maxSessionsPerConnection} from '../model/protocol/limits.ts';
import {allWithRedactions, withoutAmendments} from '../model/state/amendments.ts';
import type {LoggedFounding} from '../model/state/foundings.ts';
import {privately} from '../model/state/rooms.ts';
import type {AdminChange, ChatMessage, DeviceChange} from '../model/state/types.ts';
import {credentialRefusal} from '../model/text/invitations.ts';
import {ClientError} from './client-error.ts';
import type {ClientOptions} from './client-options.ts';
import {announcePresence, announceReadMarks} from './connection/announcement.ts';
import type {ReplicaConnection, ServerEvent} from './connection/connection.ts';
import {Failover} from './connection/failover.ts';
import {defaultClientLimits} from './limits.ts';
import {FreshStart} from './reading/fresh-start.ts';
import {LogReads, type ReadPart, readMatching} from './reading/log-reads.ts';
import {Subscription, type SubscriptionStart} from './reading/subscription.ts';
import {Outbox} from './session/outbox.ts';
import {OwnMessages} from './session/own-messages.ts';
import {Profiles} from './session/profiles.ts';
import {RequestsInFlight} from './session/requests-in-flight.ts';
import {Session, type SessionClient, type SessionOptions} from './session/session.ts';
import type {OpenFailure} from './session/session-results.ts';
import {ClientStore} from './store/client-store.ts';
import {systemClientEnvironment} from './system-client-environment.ts';
import {Ticker} from './ticker.ts';

/**
 * A chat client: multiplexes sessions and a subscription over one connection, which fails over between
 * replicas. This class only connects the parts that own the state:
 *
 * - `Failover` keeps a connection to a healthy replica.
 * - Each `Session` turns its user's calls into requests, which `RequestsInFlight` sends until they are
 *   answered.
 * - `Subscription`, `LogReads` and `Profiles` receive new messages, older messages and the users' names.
 * - `FreshStart` finds the first new message for a subscription from `'now'`.
 * - `Outbox` keeps unacknowledged messages across restarts.
 * - `ClientStore` presents all of this to user interfaces.
 */
export class Client {
	readonly store: ClientStore;
	readonly outbox: Outbox | undefined;
	readonly #options: ClientOptions;
	readonly #requestTimeoutMs: number;
	readonly #ticker: Ticker;
	readonly #failover: Failover;
	readonly #requests: RequestsInFlight;
	readonly #reads: LogReads;
	readonly #profiles: Profiles;
	readonly #sessionClient: SessionClient;
	readonly #subscription: Subscription | null;
	readonly #freshStart: FreshStart | null;
	readonly #ownMessages: OwnMessages | null;
	readonly #presence = announcePresence();
	readonly #readMarks = announceReadMarks();
	/** The session that follows the person's nick; see `userSession`. */
	#userSession: Session | undefined;
	/** Since when messages have been pending, in the ticker's time; see `ClientOptions.timeoutMs`. */
	#pendingSince: number | null = null;
	#hasTimedOut = false;
	/** The highest position of this client's own messages. */
	#acknowledgedPosition = 0;
	#closeError: ClientError | null = null;
	/**
	 * The reads of `#readPrivateMessages`, by the credentials of a gateway's user, or by this client for its
	 * own.
	 */
	readonly #privateReads = new WeakMap<object, Promise<unknown>>();

	constructor(options: ClientOptions) {
		const {environment = systemClientEnvironment, requestTimeoutMs = 1500} = options;
		const limits = options.limits ?? defaultClientLimits;
		const credentials = options.credentials ?? {
			identity: createIdentity(newWord(environment.randomBytes(32))),
		};
		this.#options = options;
		this.#requestTimeoutMs = requestTimeoutMs;
		this.#ticker = new Ticker(environment.clock, () => this.#tick());
		this.#reads = new LogReads(options, environment.clock);
		this.store = new ClientStore(
			(...request) => this.#unlessClosed(() => this.#reads.read(...request)),
			environment.clock,
			options.outbox && {remove: key => this.outbox?.remove(key)},
			limits,
		);
		this.outbox =
			options.outbox &&
			new Outbox(options.outbox, {
				store: this.store,
				limits,
				newNonce: () => randomId(environment),
				time: () => environment.clock.time(),
				reopen: (nick, secret) => this.#reopen(nick, secret),
			});
		this.#profiles = new Profiles(credentials, profile => this.#onOwnProfile(profile));
		this.#ownMessages = options.subscribeFrom
			? new OwnMessages(reason => options.onMismatch?.(reason), limits)
			: null;
		this.#subscription = options.subscribeFrom
			? this.#createSubscription(options.subscribeFrom, environment.clock)
			: null;
		this.#freshStart = options.subscribeFrom === 'now' ? this.#createFreshStart(environment.clock) : null;
		this.#requests = new RequestsInFlight({
			environment,
			ticker: this.#ticker,
			timeoutMs: requestTimeoutMs,
			onThrottled: options.onThrottled,
			onAcknowledged: (request, position) => {
				this.#acknowledgedPosition = Math.max(this.#acknowledgedPosition, position);
				this.#ownMessages?.onAcknowledged(request, position);
				this.#freshStart?.onAcknowledged(position);
			},
		});
		this.#sessionClient = {
			store: this.store,
			word: credentials.identity.word,
			withGroups: options.withGroups,
			newNonce: () => randomId(environment),
			outbox: this.outbox,
			sendRequest: session => this.#requests.send(session),
			onSessionIdChanged: (session, oldId) => this.#requests.onSessionIdChanged(session, oldId),
			personOf: session => this.personOf(session),
			readCorrespondents: options.readsCorrespondents
				? (session, names) => Promise.all(names.map(name => this.#readCorrespondent(session, name)))
				: undefined,
		};
		this.#failover = new Failover({
			...options,
			environment,
			credentials,
			ticker: this.#ticker,
			resumedCluster: this.#subscription?.resumedCluster,
			needsEnd: this.#subscription?.needsEnd ?? false,
			silenceMs: requestTimeoutMs,
			store: this.store,
			requests: this.#requests,
			onConnected: (connection, welcome) => this.#onConnected(connection, welcome),
			onServerEvent: event => this.#onServerEvent(event),
		});
		this.#failover.selector.start();
	}

	/**
	 * Creates a session. A connection can have at most 4,096 sessions until some are removed, and without the
	 * cluster secret at most 512 can be opening at once.
	 */
	session(nick: string, options: SessionOptions = {}): Session {
		const session = new Session(this.#sessionClient, nick, options);
		if (this.#closeError) session.close(this.#closeError.message);
		// One session too many would make every replica refuse the whole connection.
		else if (this.#requests.sessionCount >= maxSessionsPerConnection)
			session.close(`a client can have ${maxSessionsPerConnection} sessions; close some first`, 'invalid');
		else return this.#requests.add(session);
		return session;
	}

	/**
	 * Creates the session in which the user writes. It uses the person's current nick, and follows it when any
	 * of their devices changes it. `nick` applies if the person has no name yet.
	 */
	userSession(nick: string, options?: SessionOptions): Session {
		this.#userSession = this.session(nick, options);
		this.#followNick();
		return this.#userSession;
	}

	/** Returns the id of a session's person if it is known, or '' if they have lost access. */
	personOf(session: Session): string | undefined {
		return this.#profiles.personOf(session);
	}

	/** Returns the latest profile of a device that has a session in this client. */
	profileOf(device: string): Profile | undefined {
		return this.#profiles.get(device);
	}

	/** The cluster configuration, with the current replica list. */
	get cluster(): ClusterConfig {
		return this.#failover.cluster;
	}

	/**
	 * The id of the cluster that this client's positions belong to; a restored or refounded chat has a new one.
	 * It is known by the time a replica that is not empty accepts the client, and never changes.
	 */
	get clusterId(): string | undefined {
		return this.#failover.selector.clusterId;
	}

	/** The chat's foundings, which are known before its first message arrives. */
	get foundings(): readonly LoggedFounding[] {
		return this.#failover.selector.foundings;
	}

	/**
	 * Resolves with the user's profile once a replica has accepted the client. Rejects with a ClientError if
	 * the client is closed or denied access before that.
	 */
	async untilProfile(): Promise<Profile> {
		return this.store.profile ?? this.#unlessClosed(() => this.#profiles.next());
	}

	/**
	 * Reads messages visible to this user: by default the latest ones, or those of a room or range (see
	 * `ReadRequest`), which may extend past the end of the chat. Rejects with a ClientError.
	 */
	readonly read = ({
		after = 0,
		by = -1,
		...wanted
	}: Partial<ReadRequest> & Pick<ReadRequest, 'limit'>): Promise<readonly ChatMessage[]> =>
		this.readMatching({after, by, ...wanted});

	/** Like `read`, but counts and returns only the messages that satisfy `passes`. */
	async readMatching(
		request: ReadRequest,
		passes?: (message: ChatMessage) => boolean,
		read = this.store.read,
	): Promise<readonly ChatMessage[]> {
		const known = this.#knownPosition;
		if (request.before === undefined || request.before <= known + 1)
			return readMatching(read, request, passes);
		// Ask where the chat ends, because it may have grown since the replica's last report.
		const {end} = await read({after: 0, by: -1, limit: 1});
		return readMatching(
			read,
			{...request, before: Math.min(request.before, Math.max(known, end) + 1)},
			passes,
		);
	}

	/**
	 * Submits an administrative change, such as inviting or revoking `nick`, which requires the cluster secret
	 * in the credentials, or a change to the user's own devices. Resolves with undefined once the change is
	 * applied, or with the reason it failed.
	 */
	administer(change: AdminChange | DeviceChange, nick: string): Promise<OpenFailure | undefined> {
		const session = this.session(nick);
		return session.change(change).finally(() => this.remove(session));
	}

	/**
	 * Announces who is online through this client, replacing the previous list. The store lists all online
	 * users. An away message or a real name is left out if it contains an invitation.
	 */
	setPresence(people: readonly Presence[]): void {
		this.#presence.set(people.map(withoutInvitations));
		this.#ticker.wake();
	}

	/** Also subscribes to the load-test room, which is skipped by default because of its volume. */
	subscribeToLoads(): void {
		this.#subscription?.addLoads();
	}

	/**
	 * Publishes this user's read positions. The highest position per room wins; the store merges all devices.
	 */
	setReadMarks(marks: ReadMarks): void {
		// A replica would close the connection. Groups go by their `groupKey`.
		const valid = marks.filter(([room]) => checkedNamePattern.test(room));
		this.#readMarks.set(valid.sort(([, one], [, other]) => other - one));
		this.#ticker.wake();
	}

	/** Whether any replica has ever accepted a connection from this client. */
	get wasReached(): boolean {
		return this.#failover.selector.wasReached;
	}

	/** The number of retried requests, including session openings. */
	get retries(): number {
		return this.#requests.retries;
	}

	/** Disconnects, and fails all waiting and future calls with the code `closed`. */
	close(reason = 'the client was closed'): void {
		this.#closeError = new ClientError('closed', reason);
		this.outbox?.close();
		this.#ticker.stop();
		const {connection} = this.#failover;
		if (connection) this.#readMarks.sendIfDue(connection, Number.POSITIVE_INFINITY);
		this.#failover.close();
		this.#fail(this.#closeError);
	}

	/** Switches to replica `id` if it accepts the connection. Without an id, switches to any new connection. */
	moveTo(id?: ReplicaId): void {
		this.#failover.switchTo(id);
	}

	/** Closes a session permanently, and completes its pending messages as `failed` or `unknown`. */
	remove(session: Session): void {
		session.close('the session was closed');
		this.#requests.remove(session);
		const {credentials} = session;
		const hasSameKey = (other: Session) =>
			other.credentials?.identity.publicKey === credentials?.identity.publicKey;
		if (credentials && !this.#requests.sessions.some(hasSameKey)) this.#profiles.forget(credentials);
	}

	/** The highest position that is known to exist. */
	get #knownPosition(): number {
		return Math.max(this.store.lastPosition, this.#acknowledgedPosition);
	}

	/** Reads for a message that is waiting. */
	readonly #lookUp: ReadPart = request => this.store.read(request, {outlastsOutages: true});

	/** See `SessionClient.readCorrespondents`. It searches the log only if the name may have changed hands. */
	async #readCorrespondent(session: Session, name: string): Promise<void> {
		// Ask for the last known message, so that a replica answers only once it has caught up with this client.
		const known = this.#knownPosition;
		const range = known > 0 ? {after: known - 1, before: known + 1} : {after: 0};
		const {
			onlyOwner,
			formerOwners = [],
			droppedContacts = [],
		} = await this.#lookUp({...range, by: 1, limit: 1, name});
		if (onlyOwner === null) return;
		const {correspondents} = this.store;
		const person = this.personOf(session);
		// The name may change hands before the message is applied, or may have done so beyond this replica's log.
		if (onlyOwner && person) return correspondents.bind(person, `@${name}`, onlyOwner);
		correspondents.addContacts(droppedContacts);
		await this.#readPrivateMessages(session.credentials ?? this);
		if (person) correspondents.addFormerOwners(person, `@${name}`, formerOwners);
	}

	/**
	 * Reads all private messages once for each user, without keeping them. The next call repeats a failed read.
	 *
	 * That is slow in a very long log. It precedes the first message to a name that may have changed hands,
	 * which is every name once `maxGivenUp` is exceeded, or if the chat was restored under log version 20.
	 */
	#readPrivateMessages(user: object): Promise<unknown> {
		const all = {room: privately, after: 0, before: Number.POSITIVE_INFINITY, by: 1, limit: 1000} as const;
		const read =
			this.#privateReads.get(user) ??
			this.readMatching(all, () => false, this.#lookUp).catch((error: unknown) => {
				this.#privateReads.delete(user);
				throw error;
			});
		this.#privateReads.set(user, read);
		return read;
	}

	async #reopen(nick: string, secret: string): Promise<Session['progress'] | undefined> {
		// The nick may no longer be the user's.
		const session = this.session(nick, {secret, claimsName: false});
		const failure = await session.open();
		this.remove(session);
		return failure ? undefined : session.progress;
	}

	/** Settles everything that waits for a replica. */
	#fail(error: ClientError): void {
		const {code, message: reason} = error;
		this.#reads.fail(error);
		this.#profiles.fail(error);
		for (const session of this.#requests.sessions) {
			if (code === 'closed') session.close(reason);
			else session.fail({code, reason});
		}
	}

	#unlessClosed<Result>(wait: () => Promise<Result>): Promise<Result> {
		return this.#closeError ? Promise.reject(this.#closeError) : wait();
	}

	#onConnected(connection: ReplicaConnection, {foundings, profile}: Welcome): void {
		if (profile) this.#profiles.onProfile(profile);
		// Attach other users' sessions before subscribing, so that the replica includes their private messages.
		this.#requests.onConnected(connection);
		this.#subscription?.onConnected(this.#failover.selector.highestPosition);
		this.#freshStart?.onConnected(connection, this.#failover.selector.highestPosition);
		const seen = Math.min(this.#subscription?.position ?? 0, this.store.lastPosition);
		this.#reads.onConnected(connection, () => this.#failover.position < seen);
		if (foundings !== null) this.outbox?.onConnected(this.clusterId!);
		this.#requests.resendAll();
		for (const each of [this.#presence, this.#readMarks]) each.onConnected(connection, this.#ticker.now);
	}

	#onOwnProfile(profile: Profile): void {
		this.store.setProfile(profile);
		this.#followNick();
		this.#options.onProfile?.(profile);
	}

	#followNick(): void {
		const {profile} = this.store;
		if (profile?.nick) this.#userSession?.adopt(profile.nick, profile.slot);
	}

	#onServerEvent(event: ServerEvent): void {
		switch (event.name) {
			case 'results':
				this.#requests.onResults(event.data);
				break;
			case 'messages':
				this.#subscription?.onMessages(event.data);
				break;
			case 'confirmed':
				this.#freshStart?.onConfirmed(event.data.slot);
				break;
			case 'read':
				this.#reads.onAnswer(event.data.id, event.data.page);
				break;
			case 'profile':
				this.#profiles.onProfile(event.data);
				break;
			case 'peopleDenied':
				this.#profiles.onDenied(event.data, this.#requests.sessions);
				this.#options.onPeopleDenied?.(event.data);
				break;
			default:
				if (event.name === 'redacted') this.#options.onRedacted?.(event.data);
				this.store.onServerEvent(event);
		}
	}

	#tick(): 'idle' | 'busy' {
		this.#failover.tick();
		const {backlogMs, connection, denial} = this.#failover;
		// New calls fail at the next tick rather than at once, so that a caller's retry loop cannot spin.
		if (denial) this.#fail(denial);
		if (connection !== null) {
			this.#requests.retryBusyRequests();
			for (const each of [this.#presence, this.#readMarks]) each.sendIfDue(connection, this.#ticker.now);
			this.#subscription?.check(this.store.lastPosition, this.#requestTimeoutMs + backlogMs);
			this.#freshStart?.check();
			this.#reads.check(this.#ticker.now, this.#failover);
		}

		this.#checkTimeout();
		const hasWork = this.#requests.sessions.some(session => session.hasPendingRequest);
		return this.#failover.isQuiet && !hasWork ? 'idle' : 'busy';
	}

	#checkTimeout(): void {
		const {timeoutMs, waitsForSkips, onTimeout} = this.#options;
		if (timeoutMs === undefined || this.#hasTimedOut) return;
		const isSuspended = waitsForSkips && this.#failover.status?.isHeldBySkip;
		// Only messages can time out, not a session that is being opened in advance.
		if (isSuspended || !this.#requests.sessions.some(session => session.hasPendingMessage)) {
			this.#pendingSince = null;
			return;
		}

		this.#pendingSince ??= this.#ticker.now;
		if (this.#ticker.now - Math.max(this.#pendingSince, this.#requests.answeredAt) < timeoutMs) return;
		this.#hasTimedOut = true;
		onTimeout?.(this.#failover.selector.wasReached ? 'no quorum' : 'unreachable');
	}

	#createFreshStart(clock: Clock): FreshStart {
		return new FreshStart({
			clock,
			read: this.store.read,
			isOwnSession: id => this.#requests.sessions.some(session => session.id === id),
			onReady: after => this.#subscription?.release(after),
		});
	}

	#createSubscription(from: SubscriptionStart, clock: Clock): Subscription {
		return new Subscription({
			from,
			now: () => clock.now(),
			read: this.store.read,
			subscribe: (after, hasLoads) => {
				const {connection} = this.#failover;
				if (!connection) return;
				const {fullPages: pages, limit} = connection.pageSize;
				connection.emit('subscribe', {
					after,
					...(hasLoads && {hasLoads}),
					...limit,
					...(pages > 1 && {pages}),
				});
			},
			onAnswered: ({messages}, ms) => this.#failover.connection?.timePage(messages, ms),
			onMessages: received => {
				if (this.#closeError) return;
				this.#ownMessages?.onMessages(received);
				const range = this.#freshStart ? this.#freshStart.newPartOf(received) : received;
				if (range === null) return;
				this.store.append(range);
				const {onMessages, withAmendments} = this.#options;
				const messages = withAmendments ? range.messages : withoutAmendments(range.messages);
				if (messages.length > 0) onMessages?.(allWithRedactions(messages, this.store.redacted));
			},
		});
	}
}

const withoutInvitations = ({realName, ...person}: Presence): Presence => ({
	...person,
	away: person.away && credentialRefusal(person.away) ? '' : person.away,
	...(realName !== undefined && !credentialRefusal(realName) && {realName}),
});
