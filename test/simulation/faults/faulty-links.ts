import type {ReplicaId} from '../../../source/consensus/index.ts';
import type {Links} from '../../../source/simulation/simulated-network.ts';
import type {World} from '../world.ts';

/** A fault for messages of one type on one link. `held` messages wait for `release`. */
export type MessageFault = {
	readonly type: string;
	readonly from: ReplicaId;
	readonly to: ReplicaId;
	readonly effect: 'lost' | 'always lost' | 'held';
};

/** One direction of the link between two machines. */
type Link = {
	readonly from: number;
	readonly to: number;
	/** The key of this link in `slowdowns` and `bandwidths`, written 'from>to'. */
	readonly name: string;
	isCut: boolean;
	/** Reliable transmissions that are retried once the link is restored. */
	readonly waiting: Array<() => void>;
	/** The time until which earlier transmissions occupy the link. */
	busyUntil: number;
	/** The arrival time of the last packet that was not delayed by a fault. */
	lastArrival: number;
};

/** A message on the wire: its type, followed by its fields. */
export type Row = readonly [type: string, ...fields: unknown[]];

/** A narrow link delivers a packet in TCP segments of this size. */
const segmentBytes = 1448;

/** The host name of a simulated machine. */
export const hostOf = (machine: number): string => String(machine);

/** Links with limited bandwidth that can be cut, and that lose, duplicate, delay and reorder messages. */
export class FaultyLinks implements Links {
	/** Replicas that lose all their outgoing messages except heartbeats. */
	readonly heartbeatsOnly = new Set<ReplicaId>();
	/** Per-replica loss rates. Each applies only if it exceeds the rate of the fault profile. */
	readonly lossRates = new Map<ReplicaId, number>();
	/** Delay factors per link, written 'from>to'. */
	readonly slowdowns = new Map<string, number>();
	/** Per-link overrides of the fault profile's bandwidth, in bytes per time unit. */
	readonly bandwidths = new Map<string, number>();
	/** If set, proposals to all other replicas are lost. */
	proposalReceivers: readonly ReplicaId[] | undefined;
	messageFaults: MessageFault[] = [];
	/** If set, selects further messages to be lost or held. */
	effectOf: ((message: Row, from: ReplicaId, to: ReplicaId) => 'lost' | 'held' | undefined) | undefined;
	/** Called before a packet is handed to a connection. */
	onArrival: (from: number, to: number, packet: string) => void = () => {};
	readonly #heldMessages: (() => void)[] = [];
	readonly #world: World;
	readonly #links: ReadonlyArray<readonly Link[]>;

	constructor(world: World) {
		const {ids} = world;
		this.#world = world;
		this.#links = ids.map(from =>
			ids.map(to => ({
				from,
				to,
				name: `${from}>${to}`,
				isCut: false,
				waiting: [],
				busyUntil: 0,
				lastArrival: 0,
			})),
		);
	}

	cut(from: readonly ReplicaId[], to: readonly ReplicaId[]): void {
		for (const a of from) for (const b of to) this.#links[a]![b]!.isCut = a !== b;
	}

	restore(from: readonly ReplicaId[], to: readonly ReplicaId[]): void {
		for (const link of from.flatMap(a => to.map(b => this.#links[a]![b]!))) {
			link.isCut = false;
			for (const attempt of link.waiting.splice(0)) this.#world.eventQueue.schedule(1, attempt);
		}
	}

	restoreAll(): void {
		this.restore(this.#world.ids, this.#world.ids);
	}

	/** Cuts a link in both directions. */
	disconnect(a: ReplicaId, b: ReplicaId): void {
		this.cut([a], [b]);
		this.cut([b], [a]);
	}

	connect(a: ReplicaId, b: ReplicaId): void {
		this.restore([a], [b]);
		this.restore([b], [a]);
	}

	isolate(id: ReplicaId): void {
		this.cut([id], this.#world.ids);
		this.cut(this.#world.ids, [id]);
	}

	rejoin(id: ReplicaId): void {
		this.restore([id], this.#world.ids);
		this.restore(this.#world.ids, [id]);
	}

	/** Cuts all links except these, which work in both directions. */
	connectOnly(...links: readonly (readonly [ReplicaId, ReplicaId])[]): void {
		this.cut(this.#world.ids, this.#world.ids);
		for (const [a, b] of links) this.connect(a, b);
	}

	/** Limits the links from some machines to others to this many bytes per time unit. */
	narrow(from: readonly ReplicaId[], to: readonly ReplicaId[], bandwidth: number): void {
		for (const a of from) for (const b of to) this.bandwidths.set(this.#links[a]![b]!.name, bandwidth);
	}

	/** Narrows the links to a machine, those from it, or all links. */
	narrowAtRandom(id: ReplicaId, bandwidth: number): void {
		const {ids, random} = this.#world;
		const direction = random.pick(['to', 'from', 'all']);
		this.narrow(direction === 'from' ? [id] : ids, direction === 'to' ? [id] : ids, bandwidth);
	}

	/**
	 * Restores all cut links, and clears their slowdowns, bandwidth limits, loss of proposals and `effectOf`.
	 */
	heal(): void {
		this.restoreAll();
		this.slowdowns.clear();
		this.bandwidths.clear();
		this.proposalReceivers = undefined;
		this.effectOf = undefined;
	}

	/** Delivers the held messages. */
	release(): void {
		for (const deliver of this.#heldMessages.splice(0)) deliver();
	}

	transmit(from: string, to: string, bytes: number, arrive: () => void): void {
		const {eventQueue, faults, random} = this.#world;
		const link = this.#linkOf(from, to);
		const attempt = () => {
			if (link.isCut) link.waiting.push(attempt);
			else arrive();
		};
		const delay = this.#delayOf(link, bytes, random.between(...faults.controlDelay));
		// A connection close must not overtake the last packets of the connection.
		eventQueue.schedule(Math.max(delay, link.lastArrival - eventQueue.now), attempt);
	}

	carry(
		from: string,
		to: string,
		packet: string,
		arrive: (packet: string) => void,
		onBytes: (count: number) => void,
	): void {
		const {faults, random} = this.#world;
		const link = this.#linkOf(from, to);
		if (link.isCut) return;
		const loss = Math.max(faults.loss, this.lossRates.get(link.from) ?? 0, this.lossRates.get(link.to) ?? 0);
		const isHeartbeatsOnly = this.heartbeatsOnly.has(link.from);
		const losesProposals = this.proposalReceivers?.includes(link.to) === false;
		const isFiltered =
			isHeartbeatsOnly || losesProposals || this.messageFaults.length > 0 || this.effectOf !== undefined;
		if (loss + faults.duplicate + faults.late === 0 && !isFiltered) {
			this.#send(link, packet, arrive, onBytes);
			return;
		}

		for (const row of JSON.parse(packet) as readonly Row[]) {
			const [type] = row;
			const single = JSON.stringify([row]);
			if (random.chance(loss)) this.#world.cover('fault: loss');
			else if (isHeartbeatsOnly && type !== 'heartbeat') continue;
			else if (losesProposals && type === 'accept') continue;
			else if (!this.#applyMessageFault(link, row, () => this.#deliver(link, single, 1, arrive))) {
				this.#send(link, single, arrive, onBytes);
				if (!random.chance(faults.duplicate)) continue;
				this.#world.cover('fault: duplicate');
				this.#send(link, single, arrive, onBytes);
			}
		}
	}

	#linkOf(from: string, to: string): Link {
		return this.#links[Number(from)]![Number(to)]!;
	}

	/**
	 * Reserves the link for `bytes`, and returns the sum of the queueing, transmission and propagation delays.
	 */
	#delayOf(link: Link, bytes: number, latency: number): number {
		const {eventQueue, faults} = this.#world;
		const bandwidth = this.bandwidths.get(link.name) ?? faults.bandwidth;
		link.busyUntil = Math.max(link.busyUntil, eventQueue.now) + bytes / bandwidth;
		return Math.floor(link.busyUntil - eventQueue.now) + latency * (this.slowdowns.get(link.name) ?? 1);
	}

	#send(
		link: Link,
		packet: string,
		arrive: (packet: string) => void,
		onBytes: (count: number) => void,
	): void {
		const {eventQueue, faults, random} = this.#world;
		const [least, most] = faults.messageDelay;
		const isLate = random.chance(faults.late);
		const bandwidth = this.bandwidths.get(link.name);
		const bytes = Buffer.byteLength(packet);
		let delay = this.#delayOf(link, bytes, random.between(least, isLate ? 200 : most));
		// The queue of a narrow link keeps the packets in order.
		if (bandwidth !== undefined) delay = Math.max(delay, link.lastArrival - eventQueue.now);
		if (isLate) this.#world.cover('fault: late');
		else link.lastArrival = Math.max(link.lastArrival, eventQueue.now + delay);
		if (bandwidth !== undefined)
			for (let left = bytes - segmentBytes; left > 0; left -= segmentBytes)
				eventQueue.schedule(
					Math.max(0, delay - Math.ceil(left / bandwidth)),
					() => link.isCut || onBytes(segmentBytes),
				);
		this.#deliver(link, packet, delay, arrive);
	}

	/** Returns true if a `MessageFault` or `effectOf` has dropped or held the message. */
	#applyMessageFault({from, to}: Link, row: Row, deliver: () => void): boolean {
		const [type] = row;
		const fault = this.messageFaults.find(each => each.type === type && each.from === from && each.to === to);
		const effect = fault?.effect ?? this.effectOf?.(row, from, to);
		if (!effect) return false;
		if (effect !== 'always lost') this.messageFaults = this.messageFaults.filter(each => each !== fault);
		if (effect === 'held') this.#heldMessages.push(deliver);
		this.#world.trace.add('replica', () => `${type} from r${from} to r${to} is ${effect}`);
		return true;
	}

	#deliver(link: Link, packet: string, delay: number, arrive: (packet: string) => void): void {
		this.#world.eventQueue.schedule(delay, () => {
			// A link that is cut also loses the messages in transit.
			if (link.isCut) return;
			this.#world.eventCount++;
			this.onArrival(link.from, link.to, packet);
			arrive(packet);
		});
	}
}
