import type {ReplicaId} from '../../../source/consensus/index.ts';
import type {Arrow} from '../diagram/trace.ts';

/** An endpoint of the network. All clients share one. */
type Host = ReplicaId | 'clients';

type Packet = {
	/** Counts from 1, in the order of sending. */
	readonly id: number;
	/** Undefined if the diagram does not show the packet. */
	readonly arrow: Arrow | undefined;
	/** Simulated milliseconds; undefined while the user keeps the packet stopped. */
	readonly arrivesAt: number | undefined;
	readonly deliver: () => void;
};

const minLatencyMs = 8;
const jitterMs = 6;

/** A network whose packets the user can stop and drop. Otherwise each link delivers in order. */
export class PacketNetwork {
	/** Keyed by id. Holding or releasing a packet replaces its object, which cancels the pending delivery. */
	readonly #packets = new Map<number, Packet>();
	readonly #lastArrivals = new Map<string, number>();
	readonly #onLost: (arrow: Arrow) => void;
	#lastId = 0;

	/** `onLost` is called when the user drops a visible packet. */
	constructor(onLost: (arrow: Arrow) => void) {
		this.#onLost = onLost;
	}

	/** The packets in flight that have an arrow. */
	get visible(): readonly Packet[] {
		return [...this.#packets.values()].filter(({arrow}) => arrow);
	}

	send(from: Host, to: Host, deliver: () => void, arrow?: Arrow): void {
		const arrivesAt = this.#reserveArrival(from, to, minLatencyMs + Math.floor(Math.random() * jitterMs));
		this.#carry({id: ++this.#lastId, arrow, arrivesAt, deliver});
	}

	/** Carries connection events, such as handshakes. They have no latency, but do not overtake packets. */
	signal(from: Host, to: Host, deliver: () => void): void {
		setTimeout(deliver, this.#reserveArrival(from, to, 0) - performance.now());
	}

	hold(id: number): void {
		const packet = this.#packets.get(id);
		if (packet) this.#packets.set(id, {...packet, arrivesAt: undefined});
	}

	/** Sends a stopped packet on its way again. */
	release(id: number): void {
		const packet = this.#packets.get(id);
		if (packet && packet.arrivesAt === undefined)
			this.#carry({...packet, arrivesAt: performance.now() + minLatencyMs});
	}

	lose(id: number): void {
		const arrow = this.#packets.get(id)?.arrow;
		this.#packets.delete(id);
		if (arrow) this.#onLost(arrow);
	}

	#reserveArrival(from: Host, to: Host, latencyMs: number): number {
		const link = `${from}>${to}`;
		const arrivesAt = Math.max(performance.now() + latencyMs, this.#lastArrivals.get(link) ?? 0);
		this.#lastArrivals.set(link, arrivesAt);
		return arrivesAt;
	}

	#carry(packet: Packet & {readonly arrivesAt: number}): void {
		const {id, arrivesAt, deliver} = packet;
		this.#packets.set(id, packet);
		setTimeout(() => {
			// The packet may have been stopped or dropped in the meantime.
			if (this.#packets.get(id) !== packet) return;
			this.#packets.delete(id);
			deliver();
		}, arrivesAt - performance.now());
	}
}
