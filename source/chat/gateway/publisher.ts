import type {BroadcastOperator} from 'socket.io';
import type {KnownReplicas, ReplicaEvent, ServerToClient, ServiceState, Status} from '../protocol/events.ts';
import {noChange} from '../state/replica-list.ts';
import type {ReplicatedState} from '../state/replicated-state.ts';
import type {Rooms} from '../state/rooms.ts';
import type {ClientConnection, ClientServer} from './client-connection.ts';
import {maxListCharactersPerMs} from './limits.ts';

/** Number of removed texts that are named to a client, which may have them from an earlier connection. */
const latestRedactions = 100;
const maxRecentEvents = 100;

type PublisherOptions = {
	readonly server: ClientServer;
	readonly connections: ReadonlyMap<unknown, ClientConnection>;
	/** The object is another one after a state transfer. */
	readonly chat: () => Pick<ReplicatedState, 'redacted' | 'rooms'>;
	readonly status: () => Status;
};

/** Sends clients and monitors the state of the replica and of the chat: after their welcome, and after each change. */
export class Publisher {
	readonly #options: PublisherOptions;
	#replicas: KnownReplicas = noChange;
	/** Sent to new monitors. */
	#recentEvents: readonly ReplicaEvent[] = [];
	/** The last state that was sent, and the latest one. */
	#sentState: ServiceState | undefined;
	#state: ServiceState | undefined;
	#sentRooms: Rooms | undefined;
	#sentVersion = 0;
	#pausedUntil = 0;
	#sentRedactions: number | undefined;

	constructor(options: PublisherOptions) {
		this.#options = options;
	}

	get hasMonitors(): boolean {
		return this.#options.server.sockets.adapter.rooms.has('monitors');
	}

	/** To a connection that has just got its welcome. */
	greet({role, socket}: ClientConnection): void {
		if (this.#replicas.places.length > 0) socket.emit('replicas', this.#replicas);
		if (role === 'client') {
			void socket.join('clients');
			const {redacted, rooms} = this.#options.chat();
			socket.emit('rooms', rooms.state());
			if (redacted.size > 0) socket.emit('redacted', [...redacted].slice(-latestRedactions));
		} else if (role === 'monitor') {
			void socket.join('monitors');
			socket.emit('status', this.#options.status());
			if (this.#recentEvents.length > 0) socket.emit('events', this.#recentEvents);
		}
	}

	/** Tells everybody who is connected, and everybody who comes later, where the replicas are. */
	sendReplicas(replicas: KnownReplicas): void {
		this.#replicas = replicas;
		this.#options.server.to(['clients', 'monitors']).emit('replicas', replicas);
	}

	/**
	 * Informs clients at once if the state changed, and monitors with `sendChanges` if only the log grew. To be called often, so that
	 * removed texts disappear at once.
	 */
	setServiceState(state: ServiceState): void {
		this.#state = state;
		const {redacted} = this.#options.chat();
		const sent = this.#sentRedactions ?? redacted.size;
		this.#sentRedactions = redacted.size;
		if (redacted.size > sent) this.#options.server.to('clients').emit('redacted', [...redacted].slice(sent));
		if (hasServiceStateChanged(this.#sentState, state))
			this.#sendServiceState(state, ['clients', 'monitors']);
	}

	/** To monitors. Slow ones are skipped, because the next status replaces this one. */
	sendStatus(status: Status): void {
		this.#responsiveMonitors().emit('status', status);
	}

	/** To monitors, except slow ones. */
	sendEvents(events: readonly ReplicaEvent[]): void {
		if (events.length === 0) return;
		this.#recentEvents = [...this.#recentEvents, ...events].slice(-maxRecentEvents);
		this.#responsiveMonitors().emit('events', events);
	}

	/** To be called at intervals. `clients`: how many are connected. `now`: milliseconds of a steady clock. */
	sendChanges(clients: number, now = performance.now()): void {
		if (this.#state && hasLogGrown(this.#sentState, this.#state))
			this.#sendServiceState(this.#state, ['monitors']);
		const {rooms} = this.#options.chat();
		const isSent = rooms === this.#sentRooms && rooms.version === this.#sentVersion;
		if (isSent || now < this.#pausedUntil) return;
		const list = rooms.state();
		this.#options.server.to('clients').emit('rooms', list);
		this.#pausedUntil = now + (JSON.stringify(list).length * clients) / maxListCharactersPerMs;
		this.#sentRooms = rooms;
		this.#sentVersion = rooms.version;
	}

	#sendServiceState(state: ServiceState, rooms: string[]): void {
		this.#sentState = state;
		this.#options.server.to(rooms).emit('serviceState', state);
	}

	/**
	 * The monitors that keep up. (The `volatile` flag of socket.io would drop all but the first packet of a
	 * turn, and so the events that are sent with a status.)
	 */
	#responsiveMonitors(): BroadcastOperator<ServerToClient, unknown> {
		const slow: string[] = [];
		for (const {isSlow, role, socket} of this.#options.connections.values())
			if (role === 'monitor' && isSlow) slow.push(socket.id);
		return this.#options.server.to('monitors').except(slow);
	}
}

/** Whether clients need to know at once. */
const hasServiceStateChanged = (lastSent: ServiceState | undefined, state: ServiceState): boolean =>
	lastSent?.view !== state.view ||
	lastSent.leader !== state.leader ||
	lastSent.hasQuorum !== state.hasQuorum ||
	lastSent.replicasToStart !== state.replicasToStart ||
	lastSent.hole !== state.hole ||
	lastSent.fullDisks.join() !== state.fullDisks.join();

const hasLogGrown = (lastSent: ServiceState | undefined, state: ServiceState): boolean =>
	lastSent?.position !== state.position || lastSent.appliedSlot !== state.appliedSlot;
