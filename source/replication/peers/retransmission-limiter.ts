import type {CommandFunctions, Message, OutgoingMessage, ReplicaId, View} from '../../consensus/index.ts';
import {noView, sizeOfValue} from '../../consensus/index.ts';
import type {Probe} from '../wire/messages.ts';

/**
 * Retransmissions of up to this size per step are sent immediately, because a probe would save very little.
 */
const maxUnprobedBytes = 8192;
/** The maximum number of outstanding probes. An evicted probe is simply restarted. */
const maxProbes = 64;

type RetransmissionLimiterOptions<Command> = {
	readonly self: ReplicaId;
	readonly commands: CommandFunctions<Command>;
	peers(): readonly ReplicaId[];
	send(to: ReplicaId, probe: Probe): void;
};

/**
 * Holds back large retransmissions while the first copy may still be in transit. The core retransmits pending
 * proposals, commands and promises on every heartbeat. On a slow link the copies would be queued faster than
 * they can be sent, and the queue would never drain.
 *
 * A connection delivers in order, so the peer is sent a `ping` instead, and its `pong` proves that the first
 * copy has either arrived or been lost. If the core retransmits the same message after that, it is sent.
 */
export class RetransmissionLimiter<Command> {
	readonly #options: RetransmissionLimiterOptions<Command>;
	/** The outstanding probes, keyed by peer and retransmitted message, oldest first. */
	readonly #probes = new Map<string, {readonly number: number; isAnswered: boolean}>();
	#lastNumber = 0;
	/**
	 * The first slots of the promise pages already sent, tracked here because the core does not mark them with
	 * `isRepeat`.
	 */
	#promised: {readonly view: View; readonly pages: Set<number>} = {view: noView, pages: new Set()};

	constructor(options: RetransmissionLimiterOptions<Command>) {
		this.#options = options;
	}

	/** Returns the messages of one step without the retransmissions that have to wait. */
	filter(messages: readonly OutgoingMessage<Command>[]): readonly OutgoingMessage<Command>[] {
		const repeats = messages.filter(({message, isRepeat}) => isRepeat || this.#isRepeatedPromise(message));
		const bytes = repeats.reduce((sum, {message}) => sum + this.#sizeOf(message), 0);
		if (bytes <= maxUnprobedBytes) return messages;

		const {self, peers} = this.#options;
		const allowed = messages.filter(outgoing => !repeats.includes(outgoing));
		for (const group of Map.groupBy(repeats, ({message}) => message.type).values()) {
			const subject = this.#subjectOf(group[0]!.message);
			for (const peer of [self, ...peers()]) {
				const addressed = group.filter(({to}) => to === 'all' || to === peer);
				if (addressed.length === 0 || (peer !== self && !this.#probe(peer, subject))) continue;
				for (const {message} of addressed) allowed.push({to: peer, message});
			}
		}

		return allowed;
	}

	onProbe(from: ReplicaId, {type, number}: Probe): void {
		if (type === 'ping') this.#options.send(from, {type: 'pong', number});
		else for (const probe of this.#probes.values()) probe.isAnswered ||= probe.number === number;
	}

	/**
	 * If the peer has answered the probe for this subject, consumes the answer and returns true. Otherwise
	 * sends the probe.
	 */
	#probe(peer: ReplicaId, subject: string): boolean {
		const key = `${peer} ${subject}`;
		const probe = this.#probes.get(key) ?? {number: ++this.#lastNumber, isAnswered: false};
		this.#probes.delete(key);
		if (probe.isAnswered) return true;
		this.#probes.set(key, probe);
		if (this.#probes.size > maxProbes) this.#probes.delete(this.#probes.keys().next().value!);
		this.#options.send(peer, {type: 'ping', number: probe.number});
		return false;
	}

	#isRepeatedPromise(message: Message<Command>): boolean {
		if (message.type !== 'promise') return false;
		if (message.view !== this.#promised.view) this.#promised = {view: message.view, pages: new Set()};
		const isRepeated = this.#promised.pages.has(message.fromSlot);
		this.#promised.pages.add(message.fromSlot);
		return isRepeated;
	}

	/**
	 * Returns a key for the oldest retransmitted message. The key keeps changing while the cluster makes
	 * progress.
	 */
	#subjectOf(message: Message<Command>): string {
		switch (message.type) {
			case 'accept':
				return `accept ${message.view} ${message.slot}`;
			case 'promise':
				return `promise ${message.view} ${message.fromSlot}`;
			case 'request':
				return `request ${this.#options.commands.keyOf(message.requests[0]!)}`;
			default:
				return message.type;
		}
	}

	#sizeOf(message: Message<Command>): number {
		const {commands} = this.#options;
		switch (message.type) {
			case 'accept':
				return sizeOfValue(message.value, commands);
			case 'promise':
				return message.accepted.reduce((sum, {value}) => sum + sizeOfValue(value, commands), 0);
			case 'request':
				return message.requests.reduce((sum, command) => sum + commands.sizeOf(command), 0);
			default:
				return 0;
		}
	}
}
