import type {KnownReplicas, ReplicaEvent, ServiceState, Status} from '../../model/protocol/events.ts';
import {noChange} from '../../model/state/replica-list.ts';
import type {ReplicatedState} from '../../model/state/replicated-state.ts';
import type {Room, Rooms} from '../../model/state/rooms.ts';
import {ChangeSender} from './change-sender.ts';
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

/** Sends the replica's and the chat's state to clients and monitors, at first and on every change. */
export class Publisher {
	readonly #options: PublisherOptions;
	#replicas: KnownReplicas = noChange;
	/** The latest replica events, replayed to new monitors. */
	#recentEvents: readonly ReplicaEvent[] = [];
	/** The service state that was last sent, and the current one. */
	#sentState: ServiceState | undefined;
	#state: ServiceState | undefined;
	readonly #statusSender: ChangeSender<'status'>;
	readonly #roomSender: ChangeSender<'rooms'>;
	#listed: {readonly rooms: Rooms; readonly version: number; readonly list: readonly Room[]} | undefined;
	#pausedUntil = 0;
	#sentRedactions: number | undefined;

	constructor(options: PublisherOptions) {
		this.#options = options;
		this.#statusSender = new ChangeSender('status', options.network);
		this.#roomSender = new ChangeSender('rooms', options.network);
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
			const {redacted} = this.#options.chat();
			this.#roomSender.greet(connection, this.#roomList());
			if (redacted.size > 0) socket.emit('redacted', [...redacted].slice(-latestRedactions));
		} else if (role === 'monitor') {
			socket.join('monitors');
			this.#statusSender.greet(connection, copyOf(this.#options.status()));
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
		const monitors = this.#withRole('monitor').filter(({isSlow}) => !isSlow);
		this.#statusSender.send(monitors, copyOf(status));
	}

	/** Sends replica events to all monitors except slow ones. */
	sendEvents(events: readonly ReplicaEvent[]): void {
		if (events.length === 0) return;
		this.#recentEvents = [...this.#recentEvents, ...events].slice(-maxRecentEvents);
		// socket.io's `volatile` drops all but the first packet of a tick, such as the events that accompany a
		// status.
		const slow = this.#withRole('monitor').flatMap(({isSlow, socket}) => (isSlow ? socket.id : []));
		this.#options.network.publish(['monitors'], 'events', events, slow);
	}

	/**
	 * Sends the service state to monitors if the log has grown, and room changes to clients. Call periodically,
	 * with the time in milliseconds on a monotonic clock.
	 */
	sendChanges(now: number): void {
		if (this.#state && hasLogGrown(this.#sentState, this.#state))
			this.#sendServiceState(this.#state, ['monitors']);
		if (now < this.#pausedUntil) return;
		const characters = this.#roomSender.send(this.#withRole('client'), this.#roomList());
		this.#pausedUntil = now + characters / this.#options.limits.listCharactersPerMs;
	}

	/**
	 * Returns the same list until a room or a topic changes, so that all clients can be sent the same changes.
	 */
	#roomList(): readonly Room[] {
		const {rooms} = this.#options.chat();
		if (this.#listed?.rooms !== rooms || this.#listed.version !== rooms.version)
			this.#listed = {rooms, version: rooms.version, list: rooms.state()};
		return this.#listed.list;
	}

	#sendServiceState(state: ServiceState, rooms: string[]): void {
		this.#sentState = state;
		this.#options.network.publish(rooms, 'serviceState', state);
	}

	#withRole(wanted: ClientConnection['role']): ClientConnection[] {
		return [...this.#options.connections].filter(({role}) => role === wanted);
	}
}

/** Copies a status as a monitor receives it, because its counters keep changing. */
const copyOf = (status: Status): Status => JSON.parse(JSON.stringify(status));

/** Whether the service state has changed in a way that clients must learn about immediately. */
const hasServiceStateChanged = (lastSent: ServiceState | undefined, state: ServiceState): boolean =>
	lastSent === undefined || significantPartOf(lastSent) !== significantPartOf(state);

/** Serializes a service state without the counts that change with every slot. */
const significantPartOf = (state: ServiceState): string =>
	JSON.stringify({...state, position: 0, appliedSlot: 0, slotsBehind: state.slotsBehind > 0});

const hasLogGrown = (lastSent: ServiceState | undefined, state: ServiceState): boolean =>
	lastSent?.position !== state.position || lastSent.appliedSlot !== state.appliedSlot;
