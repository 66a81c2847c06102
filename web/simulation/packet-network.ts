import type {ReplicaId} from '../../source/consensus/index.ts';

/** `clients`: all of them. */
export type Place = ReplicaId | 'clients';

/** What is on its way from one place to another. */
export type Packet = {
	/** From 1, in the order in which they were sent. */
	readonly id: number;
	readonly from: Place;
	readonly to: Place;
	/** What is in it, as `accept 12`. */
	readonly labels: readonly string[];
	readonly sentAt: number;
	/** Undefined: it is held back until somebody lets it go on. */
	readonly arrivesAt: number | undefined;
	readonly deliver: () => void;
};

/** Milliseconds that a packet takes. */
const minLatencyMs = 8;
const jitterMs = 6;

/** A network whose packets can be seen, held back and lost. Those of one link stay in order, as long as nobody holds one. */
export class PacketNetwork {
	/** By id. A packet that is held back or let go is replaced by another object. */
	readonly #packets = new Map<number, Packet>();
	readonly #lastArrivals = new Map<string, number>();
	#lastId = 0;

	/** Those with labels. */
	get visible(): readonly Packet[] {
		return [...this.#packets.values()].filter(({labels}) => labels.length > 0);
	}

	send(from: Place, to: Place, labels: readonly string[], deliver: () => void): void {
		const sentAt = performance.now();
		const arrivesAt = this.#reserveArrival(from, to, minLatencyMs + Math.floor(Math.random() * jitterMs));
		this.#carry({id: ++this.#lastId, from, to, labels, sentAt, arrivesAt, deliver});
	}

	/** Carries what is not drawn, such as a handshake. It takes no time, but does not overtake packets. */
	signal(from: Place, to: Place, deliver: () => void): void {
		setTimeout(deliver, this.#reserveArrival(from, to, 0) - performance.now());
	}

	hold(id: number): void {
		const packet = this.#packets.get(id);
		if (packet) this.#packets.set(id, {...packet, arrivesAt: undefined});
	}

	/** Lets a packet that was held arrive. */
	release(id: number): void {
		const packet = this.#packets.get(id);
		if (packet?.arrivesAt !== undefined || !packet) return;
		const sentAt = performance.now();
		this.#carry({...packet, sentAt, arrivesAt: sentAt + minLatencyMs});
	}

	lose(id: number): void {
		this.#packets.delete(id);
	}

	#reserveArrival(from: Place, to: Place, latencyMs: number): number {
		const link = `${from}>${to}`;
		const arrivesAt = Math.max(performance.now() + latencyMs, this.#lastArrivals.get(link) ?? 0);
		this.#lastArrivals.set(link, arrivesAt);
		return arrivesAt;
	}

	#carry(packet: Packet & {readonly arrivesAt: number}): void {
		const {id, arrivesAt, deliver} = packet;
		this.#packets.set(id, packet);
		setTimeout(() => {
			// It may have been held or lost meanwhile.
			if (this.#packets.get(id) !== packet) return;
			this.#packets.delete(id);
			deliver();
		}, arrivesAt - performance.now());
	}
}
