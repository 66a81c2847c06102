import {loadRoom} from '../chat/rooms.ts';
import type {Client} from '../client/client.ts';
import type {ClientOptions} from '../client/client-options.ts';
import type {Credentials} from '../client/credentials.ts';
import type {Session, SubmitResult} from '../client/session.ts';
import type {ClusterConfig} from '../cluster.ts';
import {monotonicMs} from '../common/monotonic.ts';
import {type ReplicaId, type View, viewsBetween} from '../consensus/index.ts';
import {LatencyHistogram} from './latency-histogram.ts';
import type {Operation} from './operation-log.ts';

export type LoadOptions = {
	readonly cluster: ClusterConfig;
	/** Identity and rights of the writers. Default: a new identity. */
	readonly credentials?: Credentials;
	/** Total number of messages. */
	readonly messages: number;
	/** Number of sessions, each with one message in flight at a time. */
	readonly clients: number;
	readonly messageBytes: number;
	readonly nick: string;
	/**
	 * The replica to try first. Default 0. Clients of the leader need a quarter less CPU of the
	 * cluster than clients of all three replicas, whose requests are forwarded (64 sockets).
	 */
	readonly via?: ReplicaId;
	/** Ends the load if no message is acknowledged for this long. */
	readonly timeoutMs: number;
	/** Default 1. */
	readonly sessionsPerConnection?: number;
	/** After an abort no new messages are sent. Messages in flight have `drainMs` to get their results. */
	readonly signal?: AbortSignal;
	readonly drainMs?: number;
	/** Called with the result of each message. */
	readonly onOperation?: (operation: Operation) => void;
	readonly onProgress?: (progress: LoadProgress) => void;
};
export type LoadProgress = {
	readonly requested: number;
	readonly acknowledged: number;
	/** Acknowledged in the last second. */
	readonly perSecond: number;
	readonly view: View | null;
	readonly description: string;
	readonly inFlight: number;
	/** Messages with a result that were sent more than once. */
	readonly retried: number;
};

/** Output of `--batch --json`. */
export type LoadReport = {
	readonly requested: number;
	readonly acknowledged: number;
	/** Messages that may or may not be in the log. */
	readonly unknown: number;
	readonly failed: number;
	readonly clients: number;
	/** Messages that were sent more than once. */
	readonly retried: number;
	/** From the start to the last acknowledgement. */
	readonly seconds: number;
	readonly throughput: number;
	/** From submission to acknowledgement. The first message of a session includes opening the session. */
	readonly latencyMs: {
		readonly p50: number | null;
		readonly p95: number | null;
		readonly p99: number | null;
		readonly max: number | null;
	};
	/** By how much the view grew during the load. */
	readonly viewChanges: number;
};
export type LoadResult = {
	readonly report: LoadReport;
	/** `silent`: no message was acknowledged for `timeoutMs`. */
	readonly reason: 'done' | 'silent' | 'aborted';
	/** At least one replica accepted a connection. */
	readonly wasReached: boolean;
	readonly firstError: string | null;
	/** Final state of the first connection, for people. */
	readonly description: string;
};

const target = {room: loadRoom};
const defaultDrainMs = 1500;
/**
 * Connections that are opened at the same time. A thousand at once would wait for each other until they give up, and try
 * other replicas than the leader.
 */
const maxConnecting = 64;

/** What a load needs of its connections. */
export type LoadClient = Pick<Client, 'close' | 'remove' | 'session' | 'wasReached'> & {
	readonly store: Pick<Client['store'], 'getSnapshot'>;
};

/** Sends messages in a closed loop per session: the next one after the result of the last. */
export class ClosedLoop {
	readonly #options: LoadOptions;
	readonly #connect: (options: ClientOptions) => LoadClient;
	readonly #clients: LoadClient[] = [];
	/** Those without a result yet. */
	readonly #connecting = new Set<LoadClient>();
	/** Sessions that will be opened. Each sends at least one message. */
	#unopened = 0;
	readonly #latencies = new LatencyHistogram();
	#submitted = 0;
	#completed = 0;
	#acknowledged = 0;
	#unknown = 0;
	#failed = 0;
	#retried = 0;
	#startedAt = 0;
	#lastAcknowledgedAt = 0;
	#firstView: View | null = null;
	#firstError: string | null = null;
	#isStopping = false;
	#finish: (reason: LoadResult['reason']) => void = () => {};

	constructor(options: LoadOptions, connect: (options: ClientOptions) => LoadClient) {
		this.#options = options;
		this.#connect = connect;
	}

	/** Never rejects. */
	async run(): Promise<LoadResult> {
		const {signal, timeoutMs, drainMs = defaultDrainMs} = this.#options;
		this.#startedAt = monotonicMs();
		this.#lastAcknowledgedAt = this.#startedAt;
		const ended = new Promise<LoadResult['reason']>(resolve => {
			this.#finish = resolve;
		});
		const silence = setInterval(
			() => {
				if (monotonicMs() - this.#lastAcknowledgedAt > timeoutMs) this.#finish('silent');
			},
			Math.min(100, timeoutMs / 4),
		);
		const progress = this.#startProgressReports();
		let drain: NodeJS.Timeout | undefined;
		const abort = () => {
			this.#isStopping = true;
			if (this.#completed === this.#submitted) this.#finish('aborted');
			drain = setTimeout(() => this.#finish('aborted'), drainMs);
		};
		if (signal?.aborted) abort();
		else signal?.addEventListener('abort', abort, {once: true});
		this.#openSessions();
		const reason = await ended;
		this.#isStopping = true;
		for (const timer of [silence, progress, drain]) clearInterval(timer);
		signal?.removeEventListener('abort', abort);
		const viewChanges = this.#viewChanges();
		const description = this.#description();
		const wasReached = this.#clients.some(client => client.wasReached);
		// Messages in flight end as unknown now, and are part of the report.
		for (const client of this.#clients) client.close();
		return {
			report: this.#createReport(viewChanges),
			reason,
			wasReached,
			firstError: this.#firstError,
			description,
		};
	}

	#openSessions(): void {
		const {clients, messages} = this.#options;
		this.#unopened = Math.min(clients, messages);
		while (this.#unopened > 0 && this.#connecting.size < maxConnecting) this.#openConnection();
	}

	#openConnection(): void {
		const {cluster, credentials, sessionsPerConnection = 1, via} = this.#options;
		const client = this.#connect({
			cluster,
			...(credentials && {credentials}),
			via: via ?? 0,
			subscribeFrom: null,
			onConnectionStatus: ({description, isDenied}) => {
				if (!isDenied) return;
				this.#firstError ??= description;
				this.#finish('done');
			},
		});
		this.#clients.push(client);
		this.#connecting.add(client);
		const own = Math.min(sessionsPerConnection, this.#unopened);
		this.#unopened -= own;
		for (let count = 0; count < own; count++) this.#submitNext(client, this.#newSession(client));
	}

	/** Many clients share the name, which belongs to nobody afterwards. */
	#newSession(client: LoadClient): Session {
		return client.session(this.#options.nick, {claimsName: false});
	}

	#submitNext(client: LoadClient, session: Session): void {
		const {messages, messageBytes} = this.#options;
		if (this.#isStopping || this.#submitted + this.#unopened >= messages) return;
		// Each text is another one, for those who compare what was sent with the log.
		const text = `${(this.#submitted++).toString(36)} ${session.client} `
			.padEnd(messageBytes, 'x')
			.slice(0, messageBytes);
		const start = monotonicMs();
		const onResult = (result: SubmitResult) => {
			this.#onResult({client: session.client, text, start}, result);
			// After an error the next sequence is uncertain: continue with a new session.
			if (result.status !== 'ok') client.remove(session);
			if (this.#connecting.delete(client) && this.#unopened > 0 && !this.#isStopping) this.#openConnection();
			this.#submitNext(client, result.status === 'ok' ? session : this.#newSession(client));
			this.#finishIfDone();
		};
		session.submitUntracked(text, onResult, target);
	}

	#onResult(
		{client, text, start}: {client: string; text: string; start: number},
		result: SubmitResult,
	): void {
		const end = monotonicMs();
		this.#completed++;
		if (result.retries > 0) this.#retried++;
		if (result.status === 'ok') {
			this.#acknowledged++;
			this.#lastAcknowledgedAt = end;
			this.#latencies.record(end - start);
			if (this.#firstView === null) this.#firstView = this.#highestView();
		} else {
			if (result.status === 'failed') this.#failed++;
			else this.#unknown++;
			this.#firstError ??= result.reason;
		}

		const {sequence, status} = result;
		const answer =
			result.status === 'ok'
				? {end, position: result.position, slot: result.slot}
				: {end: null, position: null, slot: null};
		this.#options.onOperation?.({client, sequence, text, start, ...answer, status});
	}

	#finishIfDone(): void {
		if (this.#completed < this.#submitted) return;
		if (this.#submitted === this.#options.messages) this.#finish('done');
		else if (this.#isStopping) this.#finish('aborted');
	}

	#highestView(): View | null {
		const views = this.#clients.flatMap(client => client.store.getSnapshot().serviceState?.view ?? []);
		return views.length === 0 ? null : Math.max(...views);
	}

	#viewChanges(): number {
		const view = this.#highestView();
		return view === null || this.#firstView === null ? 0 : viewsBetween(this.#firstView, view);
	}

	#description(): string {
		return this.#clients[0]?.store.getSnapshot().connection.description ?? '';
	}

	#startProgressReports(): NodeJS.Timeout | undefined {
		const {onProgress, messages: requested} = this.#options;
		if (onProgress === undefined) return undefined;
		let before = 0;
		let reportedAt = this.#startedAt;
		return setInterval(() => {
			const now = monotonicMs();
			const perSecond = Math.round(((this.#acknowledged - before) * 1000) / (now - reportedAt));
			before = this.#acknowledged;
			reportedAt = now;
			onProgress({
				requested,
				acknowledged: before,
				perSecond,
				view: this.#highestView(),
				description: this.#description(),
				inFlight: this.#submitted - this.#completed,
				retried: this.#retried,
			});
		}, 1000);
	}

	#createReport(viewChanges: number): LoadReport {
		const latencies = this.#latencies;
		const seconds = (this.#lastAcknowledgedAt - this.#startedAt) / 1000;
		return {
			requested: this.#options.messages,
			acknowledged: this.#acknowledged,
			unknown: this.#unknown,
			failed: this.#failed,
			clients: this.#options.clients,
			retried: this.#retried,
			seconds: roundToThousandths(seconds),
			throughput: seconds > 0 ? roundToThousandths(this.#acknowledged / seconds) : 0,
			latencyMs: {
				p50: latencies.quantile(0.5),
				p95: latencies.quantile(0.95),
				p99: latencies.quantile(0.99),
				max: latencies.quantile(1),
			},
			viewChanges,
		};
	}
}

const roundToThousandths = (value: number): number => Math.round(value * 1000) / 1000;
