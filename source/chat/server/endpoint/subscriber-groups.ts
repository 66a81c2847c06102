import type {SubscribeRequest} from '../../model/protocol/events.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import type {ClientConnection} from './client-connection.ts';
import {Subscriptions, type SubscriptionsOptions} from './subscriptions.ts';

type SubscriberGroupsOptions = Omit<SubscriptionsOptions, 'room'> & {
	/** Returns a message without its text if that has been deleted or redacted. */
	readonly withoutErasedText: (message: ChatMessage) => ChatMessage;
};

type Group = {
	readonly subscriptions: Subscriptions;
	/**
	 * The consecutive messages that wait for the group's next broadcast, which is scheduled if there are any.
	 */
	waiting: ChatMessage[];
	/** The earliest time of that broadcast, on the replica's `Clock.now`. */
	restsUntil: number;
};

/**
 * Partitions a replica's subscribers into groups, so that a large broadcast does not block the event loop,
 * and decides when each group is served.
 *
 * A packet costs both ends far more than a message in it, so a group rests after each broadcast, the longer
 * the more subscribers there are, and then gets all messages that were published in the meantime. A message
 * in a quiet room finds every group rested: the first gets it immediately, and each of the others in a turn
 * of the scheduler.
 */
export class SubscriberGroups {
	readonly #options: SubscriberGroupsOptions;
	readonly #groups: Group[] = [];
	readonly #groupOf = new Map<ClientConnection, Subscriptions>();

	constructor(options: SubscriberGroupsOptions) {
		this.#options = options;
	}

	get connections(): Iterable<ClientConnection> {
		return this.#groupOf.keys();
	}

	subscribe(connection: ClientConnection, request: SubscribeRequest): void {
		const group = this.#groupOf.get(connection) ?? this.#groupWithRoom();
		this.#groupOf.set(connection, group);
		group.subscribe(connection, request);
	}

	unsubscribe(connection: ClientConnection): void {
		this.#groupOf.get(connection)?.unsubscribe(connection);
		this.#groupOf.delete(connection);
	}

	/** Publishes the next log messages. They must already be on disk, where slow subscribers will read them. */
	publish(messages: readonly ChatMessage[]): void {
		if (messages.length === 0) return;
		for (const group of this.#groups) {
			const {waiting} = group;
			const isNext = waiting.at(-1)?.position === messages[0]!.position - 1;
			// A group that has waited too long misses messages, which its subscribers then read from the log.
			if (isNext && waiting.length < this.#options.limits.bufferedMessages)
				for (const message of messages) waiting.push(message);
			else group.waiting = [...messages];
			if (waiting.length === 0) this.#schedule(group);
		}
	}

	flush(connection: ClientConnection): void {
		this.#groupOf.get(connection)?.flush(connection);
	}

	sweep(): void {
		for (const {subscriptions} of this.#groups) subscriptions.sweep();
	}

	#schedule(group: Group): void {
		const {clock, scheduler} = this.#options;
		const broadcast = () => this.#broadcast(group);
		const isImmediate = group === this.#groups[0] || group.subscriptions.size === 0;
		const start = isImmediate ? broadcast : () => scheduler.addBroadcast(broadcast);
		const restMs = group.restsUntil - clock.now();
		if (restMs < 1) start();
		else clock.schedule(start, restMs);
	}

	#broadcast(group: Group): void {
		const {clock, limits, withoutErasedText} = this.#options;
		const restMs = Math.min(limits.maxRestMs, this.#groupOf.size / limits.packetsPerMs);
		group.restsUntil = clock.now() + restMs;
		group.subscriptions.publish(group.waiting.splice(0).map(withoutErasedText));
	}

	#groupWithRoom(): Subscriptions {
		const {connectionsPerTurn} = this.#options.limits;
		const group = this.#groups.find(({subscriptions}) => subscriptions.size < connectionsPerTurn);
		if (group) return group.subscriptions;
		const subscriptions = new Subscriptions({...this.#options, room: `chat ${this.#groups.length}`});
		this.#groups.push({subscriptions, waiting: [], restsUntil: 0});
		return subscriptions;
	}
}
