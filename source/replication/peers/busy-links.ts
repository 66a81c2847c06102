import type {CommandFunctions, ReplicaId} from '../../consensus/index.ts';
import type {Clock} from '../environment.ts';
import {isCoreMessage, type Receipt, type Tagged} from '../wire/messages.ts';
import {payloadKeyOf} from './payload.ts';

/** The minimum rate of a connection, 32 kbit/s. A slower one earns less time than it takes. */
const minBytesPerMs = 4;
/** Fewer bytes than this may be just a heartbeat or a report, and earn nothing yet. */
const minEarningBytes = 1024;
/** How long a link counts as busy after it has last earned time. TCP stalls while it recovers from a loss. */
const maxStallMs = 3000;

type BusyLinksOptions<Command> = Pick<Clock, 'now'> & {
	readonly commands: CommandFunctions<Command>;
	readonly heartbeatMs: number;
	/** Returns a key that changes whenever the replica delivers a slot or enters a view. */
	progress(): string;
	send(to: ReplicaId, receipt: Receipt): void;
	/** Called with the milliseconds of silence that a transmission from or to this peer accounts for. */
	onBusy(peer: ReplicaId, direction: 'from' | 'to', ms: number): void;
};

/** The data that has been arriving from a peer since its last heartbeat. */
type Transmission = {
	readonly startedAtMs: number;
	/** The bytes that have not earned time yet, and those for which no receipt has been sent. */
	newBytes: number;
	unreportedBytes: number;
	earnedAtMs: number | undefined;
	reportedAtMs: number;
};

/**
 * Tells a slow peer from a silent one. Heartbeats queue behind large messages, so while a peer's heartbeat is
 * overdue, each byte that arrives from it earns the time that it would take at the minimum rate. The sender
 * cannot see through the buffers on the way, and is told of the progress in receipts.
 *
 * Retransmissions could keep a link busy forever, so a peer that has sent the same commands twice earns
 * nothing more until the replica makes progress.
 */
export class BusyLinks<Command> {
	readonly #options: BusyLinksOptions<Command>;
	readonly #transmissions = new Map<ReplicaId, Transmission>();
	/** The payloads that have earned time since the last progress, and the peers that have repeated one. */
	#earners = {progress: '', payloads: new Set<string>(), repeatingPeers: new Set<ReplicaId>()};

	constructor(options: BusyLinksOptions<Command>) {
		this.#options = options;
	}

	/** Returns true if an answer from this peer would have to wait behind data that is still arriving. */
	isReceivingFrom(peer: ReplicaId): boolean {
		const earnedAtMs = this.#transmissions.get(peer)?.earnedAtMs;
		return earnedAtMs !== undefined && this.#options.now() - earnedAtMs < maxStallMs;
	}

	/** Records bytes from an authenticated peer. Call it before passing on the messages that they complete. */
	onBytes(peer: ReplicaId, count: number): void {
		const {heartbeatMs, now, onBusy, send} = this.#options;
		const nowMs = now();
		const transmission = this.#transmissions.get(peer) ?? this.#start(peer, nowMs);
		if (nowMs - transmission.startedAtMs < 1.5 * heartbeatMs) return;
		transmission.newBytes += count;
		const bytes = transmission.newBytes;
		if (bytes < minEarningBytes || this.#currentEarners().repeatingPeers.has(peer)) return;
		transmission.newBytes = 0;
		transmission.unreportedBytes += bytes;
		transmission.earnedAtMs = nowMs;
		onBusy(peer, 'from', bytes / minBytesPerMs);

		if (nowMs - transmission.reportedAtMs < heartbeatMs) return;
		send(peer, {type: 'receipt', bytes: transmission.unreportedBytes});
		transmission.unreportedBytes = 0;
		transmission.reportedAtMs = nowMs;
	}

	/** Observes a received packet. Call it before passing the messages to the core. */
	onMessages(peer: ReplicaId, messages: readonly Tagged[]): void {
		if (this.isReceivingFrom(peer)) this.#checkForRepeat(peer, messages);
		if (messages.some(({type}) => type === 'heartbeat') || !messages.some(isCoreMessage)) this.reset(peer);
	}

	onReceipt(peer: ReplicaId, {bytes}: Receipt): void {
		this.#options.onBusy(peer, 'to', bytes / minBytesPerMs);
	}

	/**
	 * Ends the peer's current transmission. Anything that does not come from its core must do so, because such
	 * data keeps flowing while a stalled disk holds back the heartbeats.
	 */
	reset(peer: ReplicaId): void {
		this.#transmissions.delete(peer);
	}

	#start(peer: ReplicaId, nowMs: number): Transmission {
		const transmission = {
			startedAtMs: nowMs,
			newBytes: 0,
			unreportedBytes: 0,
			earnedAtMs: undefined,
			reportedAtMs: nowMs,
		};
		this.#transmissions.set(peer, transmission);
		return transmission;
	}

	#checkForRepeat(peer: ReplicaId, messages: readonly Tagged[]): void {
		const {payloads, repeatingPeers} = this.#currentEarners();
		const keys = messages
			.filter(isCoreMessage<Command>)
			.flatMap(message => payloadKeyOf(message, this.#options.commands) ?? [])
			.map(key => `${peer} ${key}`);
		if (keys.length > 0 && keys.every(key => payloads.has(key))) repeatingPeers.add(peer);
		for (const key of keys) payloads.add(key);
	}

	#currentEarners() {
		const progress = this.#options.progress();
		if (progress !== this.#earners.progress)
			this.#earners = {progress, payloads: new Set(), repeatingPeers: new Set()};
		return this.#earners;
	}
}
