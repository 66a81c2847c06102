import {tlsRecordBytes} from '../../../source/common/sockets/tls-records.ts';
import type {EventQueue} from '../../../source/simulation/event-queue.ts';
import type {Bottleneck} from './bottleneck.ts';

/**
 * As in production, a connection that delivers nothing for ten seconds is closed. In units of simulated time.
 */
const keepAliveUnits = 2000;

type PipeOptions = {
	readonly eventQueue: EventQueue;
	readonly bottleneck: Bottleneck;
	/** Called with each part of a packet that arrives, before the packet is delivered. */
	onBytes(count: number): void;
	/** Returns the latency of the next packet, in units of simulated time. */
	delay(): number;
	/** Whether packets have to wait. Call `Pipe.flush` when they no longer do. */
	isBlocked(): boolean;
	onTimeout(): void;
	onDrained?(): void;
};

type Packet = {
	readonly bytes: number;
	missingBytes: number;
	readonly arrivesAt: number;
	readonly deliver: () => void;
};

/** One direction of a TCP connection: packets arrive once and in order, but may take any amount of time. */
export class Pipe {
	/** The size of the packets that have not been delivered. */
	bytes = 0;
	readonly #packets: Packet[] = [];
	readonly #options: PipeOptions;
	/** The packet for which the keep-alive timer was last started. */
	#overdue: Packet | undefined;
	/** The packet of which a part is in the bottleneck. */
	#passing: Packet | undefined;

	constructor(options: PipeOptions) {
		this.#options = options;
	}

	/** The number of packets that have not been delivered. */
	get length(): number {
		return this.#packets.length;
	}

	send(bytes: number, deliver: () => void): void {
		const {delay, eventQueue} = this.#options;
		const units = delay();
		this.bytes += bytes;
		this.#packets.push({bytes, missingBytes: bytes, arrivesAt: eventQueue.now + units, deliver});
		eventQueue.schedule(units, () => this.flush());
	}

	/** Delivers the packets that are due, unless the pipe is blocked. */
	flush(): void {
		const {bottleneck, eventQueue, isBlocked, onBytes, onDrained} = this.#options;
		for (let [next] = this.#packets; next && next.arrivesAt <= eventQueue.now; [next] = this.#packets) {
			if (isBlocked()) {
				this.#startKeepAlive(next);
				return;
			}

			if (next === this.#passing) return;
			if (next.missingBytes > 0 && Number.isFinite(bottleneck.kilobitsPerSecond)) {
				this.#passPartOf(next);
				return;
			}

			this.#packets.shift();
			this.bytes -= next.bytes;
			if (next.missingBytes > 0) onBytes(next.missingBytes);
			next.deliver();
			if (this.length === 0) onDrained?.();
		}
	}

	/** Loses the packets in transit. */
	clear(): void {
		this.#packets.length = 0;
		this.bytes = 0;
	}

	#passPartOf(packet: Packet): void {
		const {bottleneck, eventQueue, onBytes} = this.#options;
		const bytes = Math.min(packet.missingBytes, tlsRecordBytes);
		this.#passing = packet;
		eventQueue.schedule(bottleneck.reserve(bytes, eventQueue.now), () => {
			if (this.#packets[0] !== packet) return;
			this.#passing = undefined;
			packet.missingBytes -= bytes;
			onBytes(bytes);
			this.flush();
		});
	}

	#startKeepAlive(packet: Packet): void {
		if (packet === this.#overdue) return;
		this.#overdue = packet;
		this.#options.eventQueue.schedule(keepAliveUnits, () => {
			if (this.#packets[0] === packet) this.#options.onTimeout();
		});
	}
}
