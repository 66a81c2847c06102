import type {Message} from '../../chat/protocol/messages.ts';
import {sizeOf} from '../../chat/state/requests.ts';
import type {LogEntries, Value} from '../../chat/state/types.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {RateEstimator} from './rate-estimator.ts';
import type {Transport} from './transport.ts';

/**
 * Limits the traffic to peers that are behind. The core answers them with log entries of a fixed size and
 * repeats the answer at every heartbeat. Here such a message is cut to the bandwidth of the connection, and
 * dropped while the same entries are still in flight. The core tolerates that: messages may get lost, and a
 * short answer is followed by another request. Who sends a part of the chat log asks `bytesFor` before.
 */
export class CatchUpFlowControl implements Transport<Message> {
	readonly #transport: Transport<Message>;
	readonly #now: () => number;
	readonly #logEntryRates = new Map<ReplicaId, RateEstimator>();
	readonly #chatLogRates = new Map<ReplicaId, RateEstimator>();

	/** `now` gives milliseconds of a monotonic clock. */
	constructor(transport: Transport<Message>, now: () => number) {
		this.#transport = transport;
		this.#now = now;
	}

	/** How many bytes of the chat log a peer may get from this byte on; 0 while they are in flight. */
	bytesFor(peer: ReplicaId, fromByte: number): number {
		return estimatorFor(this.#chatLogRates, peer).bytesFor(fromByte, this.#now());
	}

	broadcast(messages: readonly Message[]) {
		this.#transport.broadcast(messages);
	}

	send(to: ReplicaId, messages: readonly Message[]) {
		const outgoing: Message[] = [];
		for (const message of messages) {
			if (message.type === 'logBytes') {
				const {fromByte, data, logBytes} = message;
				const next = fromByte + data.length;
				estimatorFor(this.#chatLogRates, to).onSent(
					fromByte,
					next,
					data.length,
					next < logBytes,
					this.#now(),
				);
			}

			const trimmed = message.type === 'logEntries' ? this.#trimLogEntries(to, message) : message;
			if (trimmed) outgoing.push(trimmed);
		}

		if (outgoing.length > 0) this.#transport.send(to, outgoing);
	}

	#trimLogEntries(to: ReplicaId, page: LogEntries): LogEntries | undefined {
		const estimator = estimatorFor(this.#logEntryRates, to);
		const now = this.#now();
		const maxBytes = estimator.bytesFor(page.fromSlot, now);
		if (maxBytes === 0) return undefined;
		const values: Value[] = [];
		let bytes = 0;
		for (const value of page.values) {
			if (bytes >= maxBytes) break;
			values.push(value);
			bytes += sizeOf(value);
		}

		const next = page.fromSlot + values.length;
		estimator.onSent(page.fromSlot, next, bytes, next <= page.deliveredSlot, now);
		return {...page, values};
	}
}

function estimatorFor(estimators: Map<ReplicaId, RateEstimator>, peer: ReplicaId): RateEstimator {
	const estimator = estimators.get(peer) ?? new RateEstimator();
	estimators.set(peer, estimator);
	return estimator;
}
