import type {
	CommandFunctions,
	Message,
	OutgoingMessage,
	ReplicaId,
	Slot,
	View,
} from '../../consensus/index.ts';
import {noView} from '../../consensus/index.ts';
import type {Clock} from '../environment.ts';
import type {Probe} from '../wire/messages.ts';
import {payloadBytesOf, payloadKeyOf} from './payload.ts';

/** Retransmissions of up to this size need no probe, until they add up to `maxUnprobedBytes` for a peer. */
const maxSmallBytes = 1024;
const maxUnprobedBytes = 4096;
/**
 * A pong does not wait for the disk, so it overtakes the vote. Where a needless copy would be costly, because
 * the probe took this many pings, the vote is given a few more heartbeats.
 */
const slowProbePings = 10;
const voteHeartbeats = 3;
/** The maximum number of outstanding probes. An evicted probe is simply restarted. */
const maxProbes = 64;
/**
 * The pause between a lagging replica's retransmissions of a large command, which has probably been decided.
 */
const laggingPauseMs = 30_000;

type OutstandingProbe = {
	readonly number: number;
	pings: number;
	/** The retransmissions that are still to be dropped; undefined until the probe is answered. */
	skips: number | undefined;
};

type RetransmissionLimiterOptions<Command> = Pick<Clock, 'now'> & {
	readonly self: ReplicaId;
	readonly commands: CommandFunctions<Command>;
	/** Returns whether a live peer has delivered more slots than this replica. */
	isBehind(): boolean;
	peers(): readonly ReplicaId[];
	send(to: ReplicaId, probe: Probe): void;
};

/**
 * Holds back retransmissions while the first copy may still be in transit. The core retransmits pending
 * proposals, commands and promises on every heartbeat. On a slow link the copies would be queued faster than
 * they can be sent, and the queue would never drain.
 *
 * A connection delivers in order, so the peer is sent a `ping` instead, and its `pong` proves that the first
 * copy has either arrived or been lost. If the core retransmits the same message after that, it is sent.
 *
 * A replica that is behind cannot tell whether its commands have been decided, and their copies would delay
 * its requests for the log. Only its first retransmission is prompt, since that reaches a leader to which it
 * has no link.
 */
export class RetransmissionLimiter<Command> {
	readonly #options: RetransmissionLimiterOptions<Command>;
	/** The outstanding probes, keyed by peer and retransmitted message, oldest first. */
	readonly #probes = new Map<string, OutstandingProbe>();
	/** The bytes that each peer has been sent again since it last answered a probe. */
	readonly #unprobedBytes = new Map<ReplicaId, number>();
	/** The first slot of the last log page for each peer. */
	readonly #logPages = new Map<OutgoingMessage<Command>['to'], Slot>();
	/** The last retransmission of large commands to each peer. */
	readonly #resentCommands = new Map<ReplicaId, {readonly key: string; readonly at: number}>();
	#lastNumber = 0;
	/** The first slots of the promise pages already sent, which the core does not mark with `isRepeat`. */
	#promised: {readonly view: View; readonly pages: Set<number>} = {view: noView, pages: new Set()};

	constructor(options: RetransmissionLimiterOptions<Command>) {
		this.#options = options;
	}

	/** Returns the messages of one step without the retransmissions that have to wait. */
	filter(messages: readonly OutgoingMessage<Command>[]): readonly OutgoingMessage<Command>[] {
		const repeats = messages.filter(
			outgoing =>
				outgoing.isRepeat || this.#isRepeatedPromise(outgoing.message) || this.#isRepeatedLogPage(outgoing),
		);
		if (repeats.length === 0) return messages;

		const {self, peers} = this.#options;
		const allowed = messages.filter(outgoing => !repeats.includes(outgoing));
		let isAnyOmitted = false;
		for (const group of Map.groupBy(repeats, ({message}) => message.type).values()) {
			for (const peer of [self, ...peers()]) {
				const addressed = group.filter(({to}) => to === 'all' || to === peer).map(({message}) => message);
				if (addressed.length === 0) continue;
				if (peer !== self && !this.#admit(peer, addressed)) isAnyOmitted = true;
				else for (const message of addressed) allowed.push({to: peer, message, isRepeat: true});
			}
		}

		return isAnyOmitted ? allowed : messages;
	}

	onProbe(from: ReplicaId, {type, number}: Probe): void {
		if (type === 'ping') {
			this.#options.send(from, {type: 'pong', number});
			return;
		}

		for (const probe of this.#probes.values()) {
			if (probe.number !== number || probe.skips !== undefined) continue;
			probe.skips = probe.pings < slowProbePings ? 0 : voteHeartbeats;
			this.#unprobedBytes.delete(from);
		}
	}

	/** Returns whether these retransmissions, oldest first, may be sent to the peer now. */
	#admit(peer: ReplicaId, messages: readonly Message<Command>[]): boolean {
		const {commands} = this.#options;
		const bytes = messages.reduce((sum, message) => sum + payloadBytesOf(message, commands), 0);
		const unprobedBytes = (this.#unprobedBytes.get(peer) ?? 0) + bytes;
		const key = `${peer} ${payloadKeyOf(messages[0]!, commands)}`;
		if (bytes > maxSmallBytes && messages[0]!.type === 'request') return this.#admitCommands(peer, key);
		if (bytes > maxSmallBytes || unprobedBytes > maxUnprobedBytes) return this.#probe(peer, key);
		this.#probes.delete(key);
		this.#unprobedBytes.set(peer, unprobedBytes);
		return true;
	}

	#admitCommands(peer: ReplicaId, key: string): boolean {
		const {isBehind, now} = this.#options;
		const last = this.#resentCommands.get(peer);
		if (last?.key === key && now() - last.at < laggingPauseMs && isBehind()) return false;
		if (!this.#probe(peer, key)) return false;
		this.#resentCommands.set(peer, {key, at: now()});
		return true;
	}

	/**
	 * If the peer has answered the probe with this key, consumes the answer and returns true. Otherwise
	 * sends the probe.
	 */
	#probe(peer: ReplicaId, key: string): boolean {
		const probe = this.#probes.get(key) ?? {number: ++this.#lastNumber, pings: 0, skips: undefined};
		this.#probes.delete(key);
		if (probe.skips === 0) return true;
		this.#probes.set(key, probe);
		if (probe.skips !== undefined) {
			probe.skips--;
			return false;
		}

		probe.pings++;
		if (this.#probes.size > maxProbes) this.#probes.delete(this.#probes.keys().next().value!);
		this.#options.send(peer, {type: 'ping', number: probe.number});
		return false;
	}

	/** Only pages with a large first value count, because `FlowControl` fits the others to the link. */
	#isRepeatedLogPage({to, message}: OutgoingMessage<Command>): boolean {
		if (message.type !== 'logEntries') return false;
		const isRepeated = this.#logPages.get(to) === message.fromSlot;
		this.#logPages.set(to, message.fromSlot);
		return isRepeated && payloadBytesOf(message, this.#options.commands) > maxUnprobedBytes;
	}

	#isRepeatedPromise(message: Message<Command>): boolean {
		if (message.type !== 'promise') return false;
		if (message.view !== this.#promised.view) this.#promised = {view: message.view, pages: new Set()};
		const isRepeated = this.#promised.pages.has(message.fromSlot);
		this.#promised.pages.add(message.fromSlot);
		return isRepeated;
	}
}
