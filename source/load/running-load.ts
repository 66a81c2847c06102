import type {Client} from '../chat/client/client.ts';
import type {ClientOptions} from '../chat/client/client-options.ts';
import type {Session} from '../chat/client/session/session.ts';
import type {SubmitResult} from '../chat/client/session/session-results.ts';
import type {ConnectionStatus} from '../chat/client/store/client-store.ts';
import type {ClusterConfig} from '../chat/model/configuration/cluster.ts';
import type {Credentials} from '../chat/model/people/credentials.ts';
import {loadRoom} from '../chat/model/state/rooms.ts';
import {monotonicMs} from '../common/monotonic.ts';
import {steadyTime} from '../common/steady-time.ts';
import {type ReplicaId, type View, viewsBetween} from '../consensus/index.ts';
import {LoadMeter} from './load-meter.ts';
import type {Latency, LoadMetrics} from './load-metrics.ts';
import type {Operation} from './operation-log.ts';

export type LoadOptions = {
	readonly cluster: ClusterConfig;
	/** The identity and permissions of the clients. Default: a new identity. */
	readonly credentials?: Credentials;
	/** Total number of messages. */
	readonly messages: number;
	/** Number of sessions, each with one message in flight at a time. */
	readonly clients: number;
	/** The size of each text. Without it, a text names its client and its sequence number. */
	readonly messageBytes?: number | undefined;
	readonly nick: string;
	/**
	 * The replica to try first. Default: 0. Connecting to the leader avoids forwarding, which saved the cluster
	 * a quarter of its CPU time compared with spreading 64 connections over three replicas.
	 */
	readonly via?: ReplicaId;
	/** Ends the load if no message is acknowledged for this long. */
	readonly timeoutMs: number;
	/** See `ClientOptions.waitsForSkips`. */
	readonly waitsForSkips?: boolean;
	/** The number of sessions that share one connection. Default: 1. */
	readonly sessionsPerConnection?: number;
	/** How long `stop` waits for in-flight messages to complete. Default: 1500. */
	readonly drainMs?: number;
	/** Called when the status of any connection changes. */
	readonly onConnectionStatus?: ClientOptions['onConnectionStatus'];
	/** Called with the result of each message. */
	readonly onOperation?: (operation: Operation) => void;
};

/** Output of `--batch --json`. */
export type LoadReport = {
	readonly requested: number;
	readonly acknowledged: number;
	/** The number of messages whose outcome is unknown: they may or may not be in the log. */
	readonly unknown: number;
	readonly failed: number;
	readonly clients: number;
	/** The number of messages that were sent more than once. */
	readonly retried: number;
	/** Time from the start of the load to the last acknowledgement. */
	readonly seconds: number;
	readonly throughput: number;
	/**
	 * The time from submission to acknowledgement. For a session's first message, it includes opening the
	 * session.
	 */
	readonly latencyMs: Readonly<Record<Exclude<keyof Latency, 'counts'>, number | null>>;
	/** The number of view changes since the first acknowledgement. */
	readonly viewChanges: number;
};
export type LoadResult = {
	readonly report: LoadReport;
	/** Why the load ended. `silent` means that no message was acknowledged for `timeoutMs`. */
	readonly reason: 'done' | 'silent' | 'aborted';
	/** True if at least one replica accepted a connection. */
	readonly wasReached: boolean;
	readonly firstError: string | null;
	/** Human-readable final state of the first connection. */
	readonly description: string;
};

const target = {room: loadRoom};
const defaultDrainMs = 1500;
/**
 * Limit on concurrent connection attempts. A thousand at once would queue until they time out, and then fail
 * over to replicas other than the leader.
 */
const maxConnecting = 64;

/** The subset of `Client` that a load uses. */
export type LoadClient = Pick<Client, 'close' | 'remove' | 'session' | 'wasReached'> & {
	readonly store: Pick<Client['store'], 'getSnapshot'>;
};

/** A closed-loop load generator: each session sends its next message when the previous one has completed. */
export class RunningLoad {
	readonly messages: number;
	readonly clients: number;
	/** Start time of the load, in Unix milliseconds. */
	readonly startedAt = steadyTime();
	/** Resolves with the result when the load ends. Never rejects. */
	readonly ended: Promise<LoadResult>;
	readonly #options: LoadOptions;
	readonly #connect: (options: ClientOptions) => LoadClient;
	readonly #clients: LoadClient[] = [];
	/** The connections that have not received their first result yet. */
	readonly #connecting = new Set<LoadClient>();
	/** The number of sessions still to be opened. Each has one of the load's messages reserved for it. */
	#unopened: number;
	readonly #meter = new LoadMeter(monotonicMs());
	#submitted = 0;
	#completed = 0;
	#retried = 0;
	#firstView: View | null = null;
	#firstError: string | null = null;
	#isStopping = false;
	#drain: NodeJS.Timeout | undefined;
	readonly #end = Promise.withResolvers<LoadResult['reason']>();

	constructor(options: LoadOptions, connect: (options: ClientOptions) => LoadClient) {
		this.messages = options.messages;
		this.clients = options.clients;
		this.#options = options;
		this.#connect = connect;
		this.#unopened = Math.min(options.clients, options.messages);
		this.ended = this.#run();
	}

	/** Stops sending. `ended` resolves once the in-flight messages have completed, or after `drainMs`. */
	readonly stop = (): void => {
		if (this.#isStopping) return;
		this.#isStopping = true;
		this.#finishIfDone();
		this.#drain = setTimeout(() => this.#end.resolve('aborted'), this.#options.drainMs ?? defaultDrainMs);
	};

	getMetrics(): LoadMetrics {
		return this.#meter.metricsAt(monotonicMs(), {
			view: this.#highestView(),
			description: this.#description(),
			inFlight: this.#submitted - this.#completed,
			retried: this.#retried,
		});
	}

	async #run(): Promise<LoadResult> {
		const {timeoutMs, waitsForSkips} = this.#options;
		let skipSeenAt = Number.NEGATIVE_INFINITY;
		const silence = setInterval(
			() => {
				const now = monotonicMs();
				if (waitsForSkips && this.#connection?.isHeldBySkip) skipSeenAt = now;
				if (now - Math.max(this.#meter.lastAckAt, skipSeenAt) > timeoutMs) this.#end.resolve('silent');
			},
			Math.min(100, timeoutMs / 4),
		);
		while (this.#unopened > 0 && this.#connecting.size < maxConnecting) this.#openConnection();
		const reason = await this.#end.promise;
		this.#isStopping = true;
		clearInterval(silence);
		clearTimeout(this.#drain);
		const description = this.#description();
		const wasReached = this.#clients.some(client => client.wasReached);
		// Closing completes the in-flight messages as `unknown`, so it must precede the report.
		for (const client of this.#clients) client.close();
		return {report: this.#createReport(), reason, wasReached, firstError: this.#firstError, description};
	}

	#openConnection(): void {
		const {cluster, credentials, sessionsPerConnection = 1, via} = this.#options;
		const client = this.#connect({
			cluster,
			...(credentials && {credentials}),
			via: via ?? 0,
			subscribeFrom: null,
			onConnectionStatus: status => {
				this.#options.onConnectionStatus?.(status);
				if (!status.isDenied) return;
				this.#firstError ??= status.description;
				this.#end.resolve('done');
			},
		});
		this.#clients.push(client);
		this.#connecting.add(client);
		const own = Math.min(sessionsPerConnection, this.#unopened);
		this.#unopened -= own;
		for (let count = 0; count < own; count++) this.#submitNext(client, this.#newSession(client));
	}

	/** Opens a session without claiming the nick, so that all clients can share it and it stays available. */
	#newSession(client: LoadClient): Session {
		return client.session(this.#options.nick, {claimsName: false});
	}

	/**
	 * Returns a text that the session has not sent before, so that the history checker can match it against the
	 * log.
	 */
	#nextText({id, progress}: Session): string {
		const {messageBytes} = this.#options;
		if (messageBytes === undefined) return `client ${id.slice(0, 6)}, message ${progress.sequence + 1}`;
		return `${this.#submitted.toString(36)} ${id} `.padEnd(messageBytes, 'x').slice(0, messageBytes);
	}

	#submitNext(client: LoadClient, session: Session): void {
		if (this.#isStopping || this.#submitted + this.#unopened >= this.messages) return;
		const text = this.#nextText(session);
		this.#submitted++;
		const start = monotonicMs();
		const onResult = (result: SubmitResult) => {
			this.#onResult({client: session.id, text, start}, result);
			// After an error the next sequence number is uncertain, so continue with a new session.
			if (result.status !== 'ok') client.remove(session);
			if (this.#connecting.delete(client) && this.#unopened > 0 && !this.#isStopping) this.#openConnection();
			this.#submitNext(client, result.status === 'ok' ? session : this.#newSession(client));
			this.#finishIfDone();
		};
		session.submitUntracked(text, onResult, target);
	}

	#onResult({client, text, start}: Pick<Operation, 'client' | 'text' | 'start'>, result: SubmitResult): void {
		this.#completed++;
		if (result.retries > 0) this.#retried++;
		if (result.status === 'ok') this.#firstView ??= this.#highestView();
		else this.#firstError ??= result.reason;
		const {sequence, status} = result;
		const answer =
			result.status === 'ok'
				? {end: monotonicMs(), position: result.position, slot: result.slot}
				: {end: null, position: null, slot: null};
		const operation = {client, sequence, text, start, ...answer, status};
		this.#meter.add(operation);
		this.#options.onOperation?.(operation);
	}

	#finishIfDone(): void {
		if (this.#completed < this.#submitted) return;
		if (this.#submitted === this.#options.messages) this.#end.resolve('done');
		else if (this.#isStopping) this.#end.resolve('aborted');
	}

	#highestView(): View | null {
		const views = this.#clients.flatMap(client => client.store.getSnapshot().serviceState?.view ?? []);
		return views.length === 0 ? null : Math.max(...views);
	}

	/** The status of the first connection, which stands for all of them. */
	get #connection(): ConnectionStatus | undefined {
		return this.#clients[0]?.store.getSnapshot().connection;
	}

	#description(): string {
		return this.#connection?.description ?? '';
	}

	#createReport(): LoadReport {
		const {acknowledged, elapsedMs, failed, latency, sinceLastAckMs, unknown} = this.#meter.metricsAt(
			monotonicMs(),
		);
		const {p50, p95, p99, max} = latency;
		const seconds = (elapsedMs - sinceLastAckMs) / 1000;
		const view = this.#highestView();
		return {
			requested: this.messages,
			acknowledged,
			unknown,
			failed,
			clients: this.clients,
			retried: this.#retried,
			seconds: roundToThousandths(seconds),
			throughput: seconds > 0 ? roundToThousandths(acknowledged / seconds) : 0,
			latencyMs: acknowledged > 0 ? {p50, p95, p99, max} : {p50: null, p95: null, p99: null, max: null},
			viewChanges: view === null || this.#firstView === null ? 0 : viewsBetween(this.#firstView, view),
		};
	}
}

const roundToThousandths = (value: number): number => Math.round(value * 1000) / 1000;
