import type {
	CommandFunctions,
	LogEntries,
	LogRequest,
	Message,
	ReplicaId,
	Value,
} from '../../consensus/index.ts';
import {sizeOfValue} from '../../consensus/index.ts';
import type {Page} from '../state-machine.ts';
import type {Tagged} from '../wire/messages.ts';
import {RateEstimator} from './rate-estimator.ts';
import {TransferSource} from './transfer-source.ts';
import type {Transport} from './transport.ts';

/** The minimum time that a source may be silent before the log is requested from another peer. */
const sourceTimeoutMs = 500;
/** A page of up to this size costs so little that several peers may send it. */
const maxSmallPageBytes = 2048;

/**
 * Limits the traffic to peers that are catching up, whether by log entries or by a state transfer.
 *
 * The core answers such a peer with a fixed amount of log, and repeats the answer at every heartbeat. Here
 * the answer is cut to the bandwidth of the connection, and dropped while the same entries are in flight. The
 * core tolerates both: messages may be lost, and a short answer is followed by another request. When this
 * replica is the one that is behind, it asks only one peer at a time.
 */
export class FlowControl<Command, Other extends Tagged> implements Transport<Message<Command> | Other> {
	readonly #transport: Transport<Message<Command> | Other>;
	readonly #commands: CommandFunctions<Command>;
	readonly #now: () => number;
	readonly #logSource: TransferSource;
	readonly #logRates = new Map<ReplicaId, RateEstimator>();
	readonly #stateRates = new Map<ReplicaId, RateEstimator>();

	/** `now` returns monotonic time in milliseconds. For `isReceivingFrom`, see `BusyLinks`. */
	constructor(
		transport: Transport<Message<Command> | Other>,
		commands: CommandFunctions<Command>,
		now: () => number,
		isReceivingFrom?: (peer: ReplicaId) => boolean,
	) {
		this.#transport = transport;
		this.#commands = commands;
		this.#now = now;
		this.#logSource = new TransferSource(now, sourceTimeoutMs, isReceivingFrom);
	}

	broadcast(messages: readonly (Message<Command> | Other)[]): void {
		this.#transport.broadcast(messages);
	}

	send(to: ReplicaId, messages: readonly (Message<Command> | Other)[]): void {
		const outgoing: (Message<Command> | Other)[] = [];
		for (const message of messages) {
			if (isLogRequest(message) && !this.#logSource.tryRequest(to, message.fromSlot)) continue;
			const trimmed = isLogEntries<Command>(message) ? this.#trimLogEntries(to, message) : message;
			if (trimmed) outgoing.push(trimmed);
		}

		if (outgoing.length > 0) this.#transport.send(to, outgoing);
	}

	/** Observes a received message. Call it before passing the message to the core. */
	onMessage(from: ReplicaId, message: Tagged): void {
		if (!isLogEntries<Command>(message)) return;
		const {fromSlot, values, deliveredSlot} = message;
		const bytes = values.reduce((sum, value) => sum + sizeOfValue(value, this.#commands), 0);
		this.#logSource.onPage(from, fromSlot + values.length <= deliveredSlot, bytes > maxSmallPageBytes);
	}

	/** See `TransferChannel.pageBytes`. */
	pageBytes(to: ReplicaId, offset: number): number {
		return estimatorFor(this.#stateRates, to).bytesFor(offset, this.#now());
	}

	/** See `TransferChannel.sendPage`. */
	sendPage(to: ReplicaId, message: Other, {offset, bytes, hasMore}: Page): void {
		estimatorFor(this.#stateRates, to).onSent(offset, offset + bytes, bytes, hasMore, this.#now());
		this.#transport.send(to, [message]);
	}

	#trimLogEntries(to: ReplicaId, page: LogEntries<Command>): LogEntries<Command> | undefined {
		const estimator = estimatorFor(this.#logRates, to);
		const now = this.#now();
		const maxBytes = estimator.bytesFor(page.fromSlot, now);
		if (maxBytes === 0) return undefined;
		const values: Value<Command>[] = [];
		let bytes = 0;
		for (const value of page.values) {
			if (bytes >= maxBytes) break;
			values.push(value);
			bytes += sizeOfValue(value, this.#commands);
		}

		const next = page.fromSlot + values.length;
		estimator.onSent(page.fromSlot, next, bytes, next <= page.deliveredSlot, now);
		return {...page, values};
	}
}

const isLogEntries = <Command>(message: Tagged): message is LogEntries<Command> =>
	message.type === 'logEntries';

const isLogRequest = (message: Tagged): message is LogRequest => message.type === 'logRequest';

function estimatorFor(estimators: Map<ReplicaId, RateEstimator>, peer: ReplicaId): RateEstimator {
	const estimator = estimators.get(peer) ?? new RateEstimator();
	estimators.set(peer, estimator);
	return estimator;
}
