import type {Message} from '../../source/chat/protocol/messages.ts';
import * as wire from '../../source/chat/protocol/peer-codec.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import type {Simulation} from './simulation.ts';
import {describeMessage} from './trace-format.ts';

/** A fault for messages of one type on one link. `held` messages wait for `release`. */
export type MessageFault = {
	readonly type: string;
	readonly from: ReplicaId;
	readonly to: ReplicaId;
	readonly effect: 'lost' | 'always lost' | 'held';
};

/**
 * The simulated network. It loses, duplicates, delays and reorders messages. Every message is encoded and
 * decoded as on the wire. Receivers share the decoded copy, because they never change it.
 */
export class SimulatedNetwork {
	/** Directed links, written 'from>to'. */
	readonly cutLinks = new Set<string>();
	/** Replicas whose other messages are lost. */
	readonly heartbeatsOnly = new Set<ReplicaId>();
	/** Loss per replica, if higher than that of the simulation. */
	readonly lossRates = new Map<ReplicaId, number>();
	/** Delay factors per link, written 'from>to'. */
	readonly slowdowns = new Map<string, number>();
	messageFaults: MessageFault[] = [];
	readonly #heldMessages: (() => void)[] = [];
	sentCount = 0;
	readonly #simulation: Simulation;
	/** Names of links by sender and receiver. They are needed for every message, so they are built once. */
	readonly #linkNames: ReadonlyArray<readonly string[]>;

	constructor(simulation: Simulation) {
		this.#simulation = simulation;
		this.#linkNames = simulation.ids.map(from => simulation.ids.map(to => `${from}>${to}`));
	}

	cut(from: readonly ReplicaId[], to: readonly ReplicaId[]): void {
		for (const a of from) for (const b of to) if (a !== b) this.cutLinks.add(`${a}>${b}`);
	}

	mend(from: readonly ReplicaId[], to: readonly ReplicaId[]): void {
		for (const a of from) for (const b of to) this.cutLinks.delete(`${a}>${b}`);
	}

	/** Cuts a link in both directions. */
	disconnect(a: ReplicaId, b: ReplicaId): void {
		this.cut([a], [b]);
		this.cut([b], [a]);
	}

	connect(a: ReplicaId, b: ReplicaId): void {
		this.mend([a], [b]);
		this.mend([b], [a]);
	}

	isolate(id: ReplicaId): void {
		this.cut([id], this.#simulation.ids);
		this.cut(this.#simulation.ids, [id]);
	}

	rejoin(id: ReplicaId): void {
		this.mend([id], this.#simulation.ids);
		this.mend(this.#simulation.ids, [id]);
	}

	/** Cuts all links except these, which work in both directions. */
	connectOnly(...links: readonly (readonly [ReplicaId, ReplicaId])[]): void {
		this.cut(this.#simulation.ids, this.#simulation.ids);
		for (const [a, b] of links) this.connect(a, b);
	}

	send(from: ReplicaId, runNumber: number, to: readonly ReplicaId[], messages: readonly Message[]): void {
		const {checker, trace} = this.#simulation;
		for (const message of messages) checker.onSent(from, runNumber, message);
		this.sentCount += messages.length;
		this.#simulation.coverageTracker.onSent(to, messages);
		trace.add(
			'message',
			() => `${from}>${to} ${encode(messages)}`,
			() => {
				const words = messages.filter(({type}) => type !== 'heartbeat').map(describeMessage);
				if (words.length === 0) return '';
				return `r${from} to ${to.map(id => `r${id}`).join(' ')}: ${words.join(' | ')}`;
			},
		);
		const copy = once(() => decode(encode(messages)));
		for (const peer of to) this.#transmit(from, runNumber, peer, messages, copy);
	}

	/** `copy` decodes the messages. */
	#transmit(
		from: ReplicaId,
		runNumber: number,
		to: ReplicaId,
		messages: readonly Message[],
		copy: LazyMessages,
	): void {
		const {random, faults} = this.#simulation;
		const link = this.#linkNames[from]![to]!;
		if (this.cutLinks.has(link)) return;
		const loss = Math.max(faults.loss, this.lossRates.get(from) ?? 0, this.lossRates.get(to) ?? 0);
		const isHeartbeatsOnly = this.heartbeatsOnly.has(from);
		if (loss + faults.duplicate + faults.late + this.messageFaults.length === 0 && !isHeartbeatsOnly) {
			const [least, most] = faults.messageDelay;
			this.#deliver(from, runNumber, to, copy, random.between(least, most) * (this.slowdowns.get(link) ?? 1));
			return;
		}

		for (const [index, message] of messages.entries()) {
			if (random.chance(loss)) {
				this.#simulation.cover('fault: loss');
				continue;
			}

			if (isHeartbeatsOnly && message.type !== 'heartbeat') continue;
			const alone = () => [copy()[index]!];
			if (this.#applyMessageFault(from, runNumber, to, message, alone)) continue;
			const copies = random.chance(faults.duplicate) ? 2 : 1;
			for (let nth = 0; nth < copies; nth++) {
				if (nth > 0) this.#simulation.cover('fault: duplicate');
				const isLate = random.chance(faults.late);
				if (isLate) this.#simulation.cover('fault: late');
				const [least, most] = faults.messageDelay;
				const delay = random.between(least, isLate ? 200 : most);
				// A duplicate is an object of its own.
				const read = nth === 0 ? alone : () => decode(encode([message]));
				this.#deliver(from, runNumber, to, read, delay * (this.slowdowns.get(link) ?? 1));
			}
		}
	}

	/** Delivers the held messages. */
	release(): void {
		for (const deliver of this.#heldMessages.splice(0)) deliver();
	}

	#applyMessageFault(
		from: ReplicaId,
		runNumber: number,
		to: ReplicaId,
		message: Message,
		copy: LazyMessages,
	): boolean {
		const {type} = message;
		const fault = this.messageFaults.find(each => each.type === type && each.from === from && each.to === to);
		if (!fault) return false;
		if (fault.effect !== 'always lost')
			this.messageFaults = this.messageFaults.filter(each => each !== fault);
		if (fault.effect === 'held') this.#heldMessages.push(() => this.#deliver(from, runNumber, to, copy, 1));
		this.#simulation.trace.add('replica', () => `${type} from r${from} to r${to} is ${fault.effect}`);
		return true;
	}

	#deliver(from: ReplicaId, runNumber: number, to: ReplicaId, copy: LazyMessages, delay: number): void {
		this.#simulation.eventQueue.schedule(delay, () => {
			// A link that is cut also loses the messages in transit.
			if (this.cutLinks.has(this.#linkNames[from]![to]!)) return;
			this.#simulation.nodes[to]!.receive(from, runNumber, copy());
		});
	}
}

type LazyMessages = () => readonly Message[];

/** Decodes at the first use, because many messages never arrive. */
function once(read: LazyMessages): LazyMessages {
	let messages: readonly Message[] | undefined;
	return () => {
		messages ??= read();
		return messages;
	};
}

const encode = (messages: readonly Message[]): string => JSON.stringify(wire.encodePacket(messages));

function decode(packet: string): readonly Message[] {
	const messages = wire.decodePacket(JSON.parse(packet));
	if (!messages) throw new Error(`the wire does not know its own words: ${packet}`);
	return messages;
}
