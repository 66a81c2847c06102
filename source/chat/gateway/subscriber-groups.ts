import type {ChatMessage} from '../state/types.ts';
import type {ClientConnection} from './client-connection.ts';
import {Subscriptions, type SubscriptionsOptions} from './subscriptions.ts';

/** Messages that are kept for groups that wait for their turn. A group that misses more reads them from disk. */
const maxKeptMessages = 4096;

/**
 * Deals out the subscribers of a replica to groups. The first group gets a new message at once. Each other one gets it in a
 * turn, together with all messages since its last turn. So nothing waits until a large crowd has everything, and the
 * larger the crowd, the more messages go with one packet.
 */
export class SubscriberGroups {
	readonly #options: Omit<SubscriptionsOptions, 'room'>;
	readonly #groups: Subscriptions[] = [];
	readonly #groupOf = new Map<ClientConnection, Subscriptions>();
	/** Groups that wait for their turn, and the messages since the first of them does. */
	readonly #waiting = new Set<Subscriptions>();
	#messages: readonly ChatMessage[] = [];

	constructor(options: Omit<SubscriptionsOptions, 'room'>) {
		this.#options = options;
	}

	get connections(): Iterable<ClientConnection> {
		return this.#groupOf.keys();
	}

	/** See `Subscriptions.subscribe`. */
	subscribe(connection: ClientConnection, after: number, hasLoads?: boolean): void {
		const group = this.#groupOf.get(connection) ?? this.#groupWithRoom();
		this.#groupOf.set(connection, group);
		group.subscribe(connection, after, hasLoads);
	}

	unsubscribe(connection: ClientConnection): void {
		this.#groupOf.get(connection)?.unsubscribe(connection);
		this.#groupOf.delete(connection);
	}

	/** Publishes the next messages of the log. They must be on disk already, for slow subscribers. */
	publish(messages: readonly ChatMessage[]): void {
		if (messages.length === 0) return;
		for (const [index, group] of this.#groups.entries()) {
			if (index === 0 || group.size === 0) group.publish(messages);
			else if (!this.#waiting.has(group)) {
				this.#waiting.add(group);
				this.#options.time.addForMany(() => this.#publishTo(group));
			}
		}

		if (this.#waiting.size === 0) return;
		// After a gap in the log, which a state transfer leaves, a group has to read in any case.
		const isNext = this.#messages.at(-1)?.position === messages[0]!.position - 1;
		this.#messages = isNext ? [...this.#messages, ...messages].slice(-maxKeptMessages) : messages;
	}

	/** To be called at intervals. */
	retry(): void {
		for (const group of this.#groups) group.retry();
	}

	#publishTo(group: Subscriptions): void {
		this.#waiting.delete(group);
		group.publish(this.#messages);
		if (this.#waiting.size === 0) this.#messages = [];
	}

	#groupWithRoom(): Subscriptions {
		const group = this.#groups.find(({size}) => size < this.#options.limits.connectionsPerTurn);
		if (group) return group;
		const added = new Subscriptions({...this.#options, room: `chat ${this.#groups.length}`});
		this.#groups.push(added);
		return added;
	}
}
