import type {ChatMessage} from '../../model/state/types.ts';
import type {ClientConnection} from './client-connection.ts';
import {Subscriptions, type SubscriptionsOptions} from './subscriptions.ts';

/**
 * Partitions a replica's subscribers into groups, so a large broadcast does not block the event loop. The
 * first group gets new messages immediately. The others each wait for a scheduler turn and then get all
 * messages published in the meantime, so batches grow with the number of subscribers.
 */
export class SubscriberGroups {
	readonly #options: Omit<SubscriptionsOptions, 'room'>;
	readonly #groups: Subscriptions[] = [];
	readonly #groupOf = new Map<ClientConnection, Subscriptions>();
	/** The groups waiting for a turn, and the messages published since the first of them started waiting. */
	readonly #waiting = new Set<Subscriptions>();
	#messages: readonly ChatMessage[] = [];

	constructor(options: Omit<SubscriptionsOptions, 'room'>) {
		this.#options = options;
	}

	get connections(): Iterable<ClientConnection> {
		return this.#groupOf.keys();
	}

	subscribe(connection: ClientConnection, after: number, hasLoads?: boolean, bytes?: number): void {
		const group = this.#groupOf.get(connection) ?? this.#groupWithRoom();
		this.#groupOf.set(connection, group);
		group.subscribe(connection, after, hasLoads, bytes);
	}

	unsubscribe(connection: ClientConnection): void {
		this.#groupOf.get(connection)?.unsubscribe(connection);
		this.#groupOf.delete(connection);
	}

	/** Publishes the next log messages. They must already be on disk, where slow subscribers will read them. */
	publish(messages: readonly ChatMessage[]): void {
		if (messages.length === 0) return;
		for (const [index, group] of this.#groups.entries()) {
			if (index === 0 || group.size === 0) group.publish(messages);
			else if (!this.#waiting.has(group)) {
				this.#waiting.add(group);
				this.#options.scheduler.addBroadcast(() => this.#publishTo(group));
			}
		}

		if (this.#waiting.size === 0) return;
		// The buffer holds consecutive messages. A waiting group reads those that it no longer holds from disk.
		const isNext = this.#messages.at(-1)?.position === messages[0]!.position - 1;
		const {bufferedMessages} = this.#options.limits;
		this.#messages = isNext ? [...this.#messages, ...messages].slice(-bufferedMessages) : messages;
	}

	flush(connection: ClientConnection): void {
		this.#groupOf.get(connection)?.flush(connection);
	}

	sweep(): void {
		for (const group of this.#groups) group.sweep();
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
