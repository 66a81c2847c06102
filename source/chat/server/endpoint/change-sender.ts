import {type ChangingEvent, changeEvents, changesBetween} from '../../model/protocol/changes.ts';
import type {PayloadOf} from './client-network.ts';

/**
 * How many earlier payloads one `send` compares with, which bounds its CPU time. Other receivers get it
 * whole.
 */
const maxComparisons = 16;

/** A connection to a client or a peer. */
export type Receiver<Id> = {readonly socket: {readonly id: Id}};
type NameOf<Event extends ChangingEvent> = Event | (typeof changeEvents)[Event];
type Network<Event extends ChangingEvent, Id> = {
	publish(ids: readonly Id[], event: NameOf<Event>, data: PayloadOf<NameOf<Event>>): void;
};

/**
 * Sends an event whole the first time, and then as the changes since the payload that each connection was
 * last sent, so a connection may be left out of any `send`. Payloads are plain JSON, are told apart by
 * identity, and must not be modified afterwards.
 */
export class ChangeSender<Event extends ChangingEvent, Payload = PayloadOf<Event>, Id = string> {
	readonly #event: Event;
	readonly #network: Network<Event, Id>;
	readonly #sent = new WeakMap<Receiver<Id>, Payload>();

	/** `network` must deliver every event, in order. */
	constructor(event: Event, network: Network<NoInfer<Event>, Id>) {
		this.#event = event;
		this.#network = network;
	}

	/**
	 * Sends the whole payload to a new connection. Unlike a broadcast, it counts toward the connection's quota.
	 */
	greet(
		receiver: Receiver<Id> & {readonly socket: {emit(event: Event, payload: Payload): void}},
		payload: Payload,
	): void {
		this.setSent(receiver, payload);
		receiver.socket.emit(this.#event, payload);
	}

	/** Records a payload that the receiver gets by other means. */
	setSent(receiver: Receiver<Id>, payload: Payload): void {
		this.#sent.set(receiver, payload);
	}

	/** Brings the receivers up to date, and returns the total number of characters that they were sent. */
	send(receivers: readonly Receiver<Id>[], payload: Payload): number {
		const whole: Receiver<Id>[] = [];
		const behind = receivers.filter(each => this.#sent.get(each) !== payload);
		let comparisons = 0;
		let characters = 0;
		for (const [sent, group] of Map.groupBy(behind, each => this.#sent.get(each))) {
			const changes = sent && comparisons++ < maxComparisons ? changesBetween(sent, payload) : undefined;
			if (changes === undefined) whole.push(...group);
			else characters += this.#publish(group, changeEvents[this.#event], changes);
		}

		for (const receiver of behind) this.#sent.set(receiver, payload);
		return whole.length > 0 ? characters + this.#publish(whole, this.#event, payload) : characters;
	}

	#publish(receivers: readonly Receiver<Id>[], event: NameOf<Event>, data: unknown): number {
		const ids = receivers.map(({socket}) => socket.id);
		this.#network.publish(ids, event, data as PayloadOf<typeof event>);
		return JSON.stringify(data).length * ids.length;
	}
}
