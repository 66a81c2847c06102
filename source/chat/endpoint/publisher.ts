import type {KnownReplicas, ReplicaEvent, ServiceState, Status} from '../protocol/events.ts';
import {changesBetween} from '../protocol/status-changes.ts';
import {noChange} from '../state/replica-list.ts';
import type {ReplicatedState} from '../state/replicated-state.ts';
import type {Rooms} from '../state/rooms.ts';
import type {ClientConnection} from './client-connection.ts';
import type {ClientNetwork} from './client-network.ts';
import type {EndpointLimits} from './limits.ts';

/** How many recent redactions to send on connect, since the client may still have the originals cached. */
const latestRedactions = 100;
const maxRecentEvents = 100;

type PublisherOptions = {
	readonly limits: Pick<EndpointLimits, 'listCharactersPerMs'>;
	readonly network: Pick<ClientNetwork, 'publish' | 'isOccupied'>;
	readonly connections: ReadonlySet<ClientConnection>;
	/** Returns the replicated state. Do not keep its parts: applying a slot may replace them. */
	readonly chat: () => Pick<ReplicatedState, 'redacted' | 'rooms'>;
	readonly status: () => Status;
};

/**
 * Sends the replica's and the chat's state to clients and monitors, after the handshake and on every change.
 */
export class Publisher {
	readonly #options: PublisherOptions;
	#replicas: KnownReplicas = noChange;
	/** The latest replica events, replayed to new monitors. */
	#recentEvents: readonly ReplicaEvent[] = [];
	/** The service state that was last sent, and the current one. */
	#sentState: ServiceState | undefined;
	#state: ServiceState | undefined;
	/** The status that each monitor was last sent. */
	readonly #sentStatuses = new WeakMap<ClientConnection, Status>();
	#sentRooms: Rooms | undefined;
	#sentVersion = 0;
	#pausedUntil = 0;
	#sentRedactions: number | undefined;

	constructor(options: PublisherOptions) {
		this.#options = options;
	}

	get hasMonitors(): boolean {
		return this.#options.network.isOccupied('monitors');
	}

	/** Sends the initial state to a connection that has just completed the handshake. */
	greet(connection: ClientConnection): void {
		const {role, socket} = connection;
		if (this.#replicas.places.length > 0) socket.emit('replicas', this.#replicas);
		if (role === 'client') {
			socket.join('clients');
			const {redacted, rooms} = this.#options.chat();
			socket.emit('rooms', rooms.state());
			if (redacted.size > 0) socket.emit('redacted', [...redacted].slice(-latestRedactions));
		} else if (role === 'monitor') {
			socket.join('monitors');
			this.#sendStatusTo([connection], this.#options.status());
			if (this.#recentEvents.length > 0) socket.emit('events', this.#recentEvents);
		}
	}

	/** Announces the replicas' addresses to all current and future clients and monitors. */
	sendReplicas(replicas: KnownReplicas): void {
		this.#replicas = replicas;
		this.#options.network.publish(['clients', 'monitors'], 'replicas', replicas);
	}

	/**
	 * Updates the service state. Significant changes and new redactions are sent immediately; if only the log
	 * has grown, the update waits for `sendChanges`. Call often, so redacted texts disappear promptly.
	 */
	setServiceState(state: ServiceState): void {
		this.#state = state;
		const {redacted} = this.#options.chat();
		const sent = this.#sentRedactions ?? redacted.size;
		this.#sentRedactions = redacted.size;
		if (redacted.size > sent)
			this.#options.network.publish(['clients'], 'redacted', [...redacted].slice(sent));
		if (hasServiceStateChanged(this.#sentState, state))
			this.#sendServiceState(state, ['clients', 'monitors']);
	}

	/** Sends a status to the monitors. Slow monitors are skipped, since the next status supersedes this one. */
	sendStatus(status: Status): void {
		const monitors = [...this.#options.connections].filter(each => each.role === 'monitor' && !each.isSlow);
		this.#sendStatusTo(monitors, status);
	}

	/** Sends only what has changed, because the whole statuses of three idle replicas take 100 kbit/s. */
	#sendStatusTo(monitors: readonly ClientConnection[], current: Status): void {
		const {network} = this.#options;
		// Copy the status, because its counters keep changing.
		const status = structuredClone(current);
		for (const [sent, group] of Map.groupBy(monitors, monitor => this.#sentStatuses.get(monitor))) {
			const ids = group.map(({socket}) => socket.id);
			const changes = sent && changesBetween(sent, status);
			if (changes) network.publish(ids, 'statusChanges', changes);
			else network.publish(ids, 'status', status);
			for (const monitor of group) this.#sentStatuses.set(monitor, status);
		}
	}

	/** Sends replica events to all monitors except slow ones. */
	sendEvents(events: readonly ReplicaEvent[]): void {
		if (events.length === 0) return;
		this.#recentEvents = [...this.#recentEvents, ...events].slice(-maxRecentEvents);
		this.#options.network.publish(['monitors'], 'events', events, this.#slowMonitors());
	}

	/**
	 * Sends the service state to monitors if the log has grown, and room changes to clients. Call periodically,
	 * with the number of connected clients and the time in milliseconds on a monotonic clock.
	 */
	sendChanges(clients: number, now: number): void {
		if (this.#state && hasLogGrown(this.#sentState, this.#state))
			this.#sendServiceState(this.#state, ['monitors']);
		const {rooms} = this.#options.chat();
		const isSent = rooms === this.#sentRooms && rooms.version === this.#sentVersion;
		if (isSent || now < this.#pausedUntil) return;
		const list = rooms.state();
		this.#options.network.publish(['clients'], 'rooms', list);
		this.#pausedUntil =
			now + (JSON.stringify(list).length * clients) / this.#options.limits.listCharactersPerMs;
		this.#sentRooms = rooms;
		this.#sentVersion = rooms.version;
	}

	#sendServiceState(state: ServiceState, rooms: string[]): void {
		this.#sentState = state;
		this.#options.network.publish(rooms, 'serviceState', state);
	}

	/**
	 * Returns the socket ids of slow monitors. socket.io's `volatile` flag is no substitute: it drops all but
	 * the first packet of a tick, and so would drop the events that accompany a status.
	 */
	#slowMonitors(): string[] {
		const slow: string[] = [];
		for (const {isSlow, role, socket} of this.#options.connections)
			if (role === 'monitor' && isSlow) slow.push(socket.id);
		return slow;
	}
}

/** Whether the service state has changed in a way that clients must learn about immediately. */
const hasServiceStateChanged = (lastSent: ServiceState | undefined, state: ServiceState): boolean =>
	lastSent === undefined || significantPartOf(lastSent) !== significantPartOf(state);

/** Serializes a service state without the counts that change with every slot. */
const significantPartOf = (state: ServiceState): string =>
	JSON.stringify({...state, position: 0, appliedSlot: 0, slotsBehind: state.slotsBehind > 0});

const hasLogGrown = (lastSent: ServiceState | undefined, state: ServiceState): boolean =>
	lastSent?.position !== state.position || lastSent.appliedSlot !== state.appliedSlot;
