import {assert} from '../../../consensus/index.ts';
import {type IndexedResults, throttledReasons} from '../../model/protocol/events.ts';
import {type EncodedRequest, encodeRequest} from '../../model/state/request-codec.ts';
import type {ClientMessage} from '../../model/state/types.ts';
import type {ClientEnvironment} from '../client-environment.ts';
import type {ClientOptions} from '../client-options.ts';
import type {ReplicaConnection} from '../connection/connection.ts';
import type {Ticker} from '../ticker.ts';
import type {Session} from './session.ts';

/** The request timeout doubles after each timeout, up to this factor. */
const maxTimeoutFactor = 4;
/** Retries after `busy`: exponential backoff with full jitter. */
const minBusyRetryMs = 50;
const maxBusyRetryMs = 2000;

type RequestsOptions = Pick<ClientOptions, 'onThrottled'> & {
	readonly environment: ClientEnvironment;
	readonly ticker: Ticker;
	/** Milliseconds after which an unanswered request is overdue. */
	readonly timeoutMs: number;
	readonly onAcknowledged: (request: ClientMessage, position: number) => void;
};

/** A session and its state on the current connection. Times are the ticker's. */
type Entry = {
	readonly session: Session;
	/** The session index, which is the order in which the secrets were sent; null if it is not attached. */
	index: number | null;
	/** When the request was first sent on this connection. */
	sentAt: number | null;
	/** When to retry the request after a `busy` result. */
	busyUntil: number | null;
	/** Whether the request goes out with the next batch. */
	isQueued: boolean;
};

/**
 * Carries the requests of a client's sessions over its current connection, in one batch per turn of the event
 * loop, and resends each until it is answered.
 */
export class RequestsInFlight {
	readonly #options: RequestsOptions;
	readonly #ticker: Ticker;
	readonly #byId = new Map<string, Entry>();
	#connection: ReplicaConnection | null = null;
	/** The attached sessions. The replica limits how many there can be. */
	readonly #byIndex = new Map<number, Entry>();
	#nextIndex = 0;
	/** Session indexes that were detached locally but not yet reported to the replica. */
	#detached: number[] = [];
	#batch: Entry[] = [];
	#isFlushScheduled = false;
	#timeoutFactor = 1;
	#wasThrottled = false;
	retries = 0;
	/** When the last final result arrived, in the ticker's time. */
	answeredAt = 0;

	constructor(options: RequestsOptions) {
		this.#options = options;
		this.#ticker = options.ticker;
	}

	get sessions(): readonly Session[] {
		return Array.from(this.#byId.values(), ({session}) => session);
	}

	get sessionCount(): number {
		return this.#byId.size;
	}

	/** Adds a session and returns it, or returns the one that already has its id. */
	add(session: Session): Session {
		const existing = this.#byId.get(session.id);
		if (existing) return existing.session;
		this.#byId.set(session.id, {session, index: null, sentAt: null, busyUntil: null, isQueued: false});
		return session;
	}

	/** Removes a closed session. */
	remove(session: Session): void {
		const entry = this.#byId.get(session.id);
		if (entry?.session !== session) return;
		assert(!session.hasPendingRequest, 'a removed session leaves no request waiting');
		this.#byId.delete(session.id);
		entry.isQueued = false;
		this.#detach(entry);
		this.#flushSoon();
	}

	/** Sends a session's new request. */
	send(session: Session): void {
		const entry = this.#byId.get(session.id);
		assert(entry?.session === session, 'a removed session sends no request');
		entry.busyUntil = null;
		entry.sentAt = null;
		this.#queue(entry);
	}

	onSessionIdChanged(session: Session, oldSessionId: string): void {
		const entry = this.#byId.get(oldSessionId);
		assert(entry?.session === session, 'a removed session keeps its id');
		this.#byId.delete(oldSessionId);
		this.#byId.set(session.id, entry);
		this.#detach(entry);
		// Reattach immediately, because private messages are only delivered to users with an attached session.
		this.#queue(entry);
	}

	/** Switches to a new connection, and attaches the sessions of other users than the connection's. */
	onConnected(connection: ReplicaConnection): void {
		this.#connection = connection;
		for (const entry of this.#byIndex.values()) entry.index = null;
		this.#byIndex.clear();
		this.#nextIndex = 0;
		this.#detached = [];
		this.#attach(
			connection,
			[...this.#byId.values()].filter(({session}) => session.credentials),
		);
	}

	onDisconnected(): void {
		this.#connection = null;
		for (const entry of this.#byId.values()) entry.sentAt = null;
	}

	onResults(results: IndexedResults): void {
		for (const result of results) {
			const entry = this.#byIndex.get(result.sessionIndex);
			if (!entry) continue;
			const {session} = entry;
			const {request} = session;
			session.onResult(result);
			if (result.status === 'busy' && request !== null) this.#onBusy(entry, result.reason);
			if (session.request === request) continue;
			if (result.status === 'ok' && request?.type === 'message')
				this.#options.onAcknowledged(request, result.position);
			// Any final result shows that the cluster works.
			this.answeredAt = this.#ticker.now;
			this.#timeoutFactor = 1;
			if (session.request === null) entry.sentAt = null;
		}
	}

	/** Whether any request is unanswered after its timeout, which is extended by `graceMs` and after `busy`. */
	hasOverdueRequest(graceMs = 0): boolean {
		for (const {session, sentAt} of this.#byId.values()) {
			if (sentAt === null) continue;
			const factor = session.busyCount > 0 ? maxTimeoutFactor : this.#timeoutFactor;
			if (this.#ticker.now - sentAt > this.#options.timeoutMs * factor + graceMs) return true;
		}

		return false;
	}

	resendAll(): void {
		if (this.hasOverdueRequest()) this.#timeoutFactor = Math.min(maxTimeoutFactor, this.#timeoutFactor * 2);
		this.#batch = [...this.#byId.values()];
		for (const entry of this.#batch) {
			entry.sentAt = null;
			entry.busyUntil = null;
			entry.isQueued = entry.session.hasPendingRequest;
		}

		this.#flush();
	}

	/** Resends the requests whose pause after a `busy` result is over. */
	retryBusyRequests(): void {
		for (const entry of this.#byId.values()) {
			if (entry.busyUntil === null || this.#ticker.now < entry.busyUntil) continue;
			entry.busyUntil = null;
			this.#queue(entry);
		}
	}

	#onBusy(entry: Entry, reason: string): void {
		const pause = Math.min(maxBusyRetryMs, minBusyRetryMs * 2 ** entry.session.busyCount);
		entry.busyUntil = this.#ticker.now + this.#options.environment.random() * pause;
		const share = (['person', 'network'] as const).find(each => throttledReasons[each] === reason);
		if (share === undefined || this.#wasThrottled) return;
		this.#wasThrottled = true;
		this.#options.onThrottled?.(share);
	}

	#queue(entry: Entry): void {
		if (!entry.isQueued) this.#batch.push(entry);
		entry.isQueued = true;
		this.#ticker.wake();
		this.#flushSoon();
	}

	/** Waits until all packets of this turn are handled, so that the next requests go out in one batch. */
	#flushSoon(): void {
		if (this.#isFlushScheduled) return;
		this.#isFlushScheduled = true;
		this.#options.environment.clock.defer(() => this.#flush());
	}

	#flush(): void {
		const connection = this.#connection;
		const batch = this.#batch.filter(({isQueued}) => isQueued);
		for (const entry of batch) entry.isQueued = false;
		this.#batch = [];
		this.#isFlushScheduled = false;
		// Pending requests are resent when the next connection opens.
		if (connection === null) return;
		if (this.#detached.length > 0) connection.emit('detachSessions', this.#detached.splice(0));
		this.#attach(
			connection,
			batch.filter(({index}) => index === null),
		);
		const rows: Array<EncodedRequest<number>> = [];
		for (const entry of batch) {
			const {session, index} = entry;
			// Skip sessions whose result arrived after they were queued.
			if (session.request === null) continue;
			assert(index !== null, 'a session is attached before its request is sent');
			rows.push(encodeRequest(index, session.request));
			entry.sentAt ??= this.#ticker.now;
			if (session.onSent(connection.id)) this.retries++;
		}

		connection.submit(rows);
	}

	#attach(connection: ReplicaConnection, entries: readonly Entry[]): void {
		if (entries.length === 0) return;
		for (const [credentials, group] of Map.groupBy(entries, ({session}) => session.credentials)) {
			for (const entry of group) {
				entry.index = this.#nextIndex++;
				this.#byIndex.set(entry.index, entry);
			}

			connection.attachSessions(
				group.map(({session}) => session.secret),
				credentials,
			);
		}
	}

	/** Detaches a session. The replica frees its session index with the next batch. */
	#detach(entry: Entry): void {
		if (entry.index === null) return;
		this.#byIndex.delete(entry.index);
		this.#detached.push(entry.index);
		entry.index = null;
	}
}
