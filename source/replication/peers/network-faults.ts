import type {ReplicaId} from '../../consensus/index.ts';
import type {Transport} from './transport.ts';

/**
 * Injects network faults between a replica and its peers: loss of received messages, and isolation in both
 * directions. Connections stay open, so the peers cannot tell a fault from a bad network. Wraps any
 * transport, real or simulated.
 */
export class NetworkFaults<Message> {
	/** Messages dropped since start, in both directions. */
	dropped = 0;
	readonly #random: () => number;
	readonly #receive: (from: ReplicaId, messages: readonly Message[]) => void;
	readonly #disconnected: (peer: ReplicaId) => void;
	/** Peers that disconnected while this replica was isolated, and have sent nothing since. */
	readonly #disconnectedPeers = new Set<ReplicaId>();
	#loss = 0;
	#isIsolated = false;

	/** `random` returns a number in [0, 1). The two callbacks receive whatever the faults let through. */
	constructor(options: {
		random: () => number;
		receive(from: ReplicaId, messages: readonly Message[]): void;
		disconnected(peer: ReplicaId): void;
	}) {
		this.#random = options.random;
		this.#receive = options.receive;
		this.#disconnected = options.disconnected;
	}

	/** The fraction of received messages that is dropped, from 0 to 1. */
	get loss(): number {
		return this.#loss;
	}

	get isIsolated(): boolean {
		return this.#isIsolated;
	}

	/** Throws a RangeError unless `probability` is between 0 and 1. */
	setLoss(probability: number) {
		if (!(probability >= 0 && probability <= 1))
			throw new RangeError('a probability must be between 0 and 1');
		this.#loss = probability;
	}

	isolate() {
		this.#isIsolated = true;
	}

	/** Ends loss and isolation, and reports the peers that disconnected in the meantime. */
	heal() {
		this.#loss = 0;
		this.#isIsolated = false;
		const disconnected = [...this.#disconnectedPeers];
		this.#disconnectedPeers.clear();
		for (const peer of disconnected) this.#disconnected(peer);
	}

	/** Returns a transport that sends through these faults. */
	wrap(transport: Transport<Message>): Transport<Message> {
		const isDropped = (messages: readonly Message[]) => this.#isIsolated && this.#drop(messages);
		return {
			broadcast: messages => {
				if (!isDropped(messages)) transport.broadcast(messages);
			},
			send: (to, messages) => {
				if (!isDropped(messages)) transport.send(to, messages);
			},
		};
	}

	/** Passes on received messages. Each one is dropped or kept independently, even within a packet. */
	receive(from: ReplicaId, messages: readonly Message[]) {
		this.#disconnectedPeers.delete(from);
		if (this.#isIsolated) {
			this.#drop(messages);
			return;
		}

		const delivered = this.#loss === 0 ? messages : messages.filter(message => !this.#isLost(message));
		if (delivered.length > 0) this.#receive(from, delivered);
	}

	/** Passes on a disconnection. While the replica is isolated, it is delayed until `heal`. */
	disconnected(peer: ReplicaId) {
		if (this.#isIsolated) this.#disconnectedPeers.add(peer);
		else this.#disconnected(peer);
	}

	#isLost(message: Message): boolean {
		return this.#random() < this.#loss && this.#drop([message]);
	}

	#drop(messages: readonly Message[]): true {
		this.dropped += messages.length;
		return true;
	}
}
