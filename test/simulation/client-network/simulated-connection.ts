import type {Channel, ChannelListener, DialQuery} from '../../../source/chat/client/client-environment.ts';
import {
	type ConnectionFailure,
	notRunning,
} from '../../../source/chat/client/connection/connection-failure.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import type {World} from '../world.ts';
import type {ClientHost} from './client-host.ts';
import {Pipe} from './pipe.ts';
import type {SimulatedSocket} from './simulated-socket.ts';

const connectionLost: ConnectionFailure = {kind: 'other', reason: 'connection lost'};

/** A connection from a client to a replica, and the client's end of it. Data is copied through JSON. */
export class SimulatedConnection implements Channel {
	readonly host: ClientHost;
	readonly replica: ReplicaId;
	readonly toReplica: Pipe;
	readonly toClient: Pipe;
	readonly #world: World;
	/** Undefined once the client's end has closed. */
	#listener: ChannelListener | undefined;
	/** The replica's end; undefined until the request to connect has arrived. */
	#socket: SimulatedSocket | undefined;

	constructor(
		world: World,
		host: ClientHost,
		replica: ReplicaId,
		query: DialQuery,
		listener: ChannelListener,
	) {
		const {clientNetwork, eventQueue, random} = world;
		this.#world = world;
		this.host = host;
		this.replica = replica;
		this.#listener = listener;
		const link = {eventQueue, delay: () => random.between(...host.delay), onTimeout: () => this.break()};
		this.toReplica = new Pipe({
			...link,
			bottleneck: host.uplink,
			onBytes: count => this.#socket?.onBytes(count),
			isBlocked: () => host.isCutFrom(replica) || clientNetwork.isSilent(replica),
		});
		this.toClient = new Pipe({
			...link,
			bottleneck: host.downlink,
			onBytes: count => this.#listener?.onBytes(count),
			isBlocked: () => host.isCutFrom(replica) || !host.isReading,
			onDrained: () => this.#socket?.onDrained(),
		});
		clientNetwork.connections.add(this);
		this.toReplica.send(0, () => {
			if (host.mayConnectTo(replica)) this.#socket = clientNetwork.portOf(replica)?.accept(this, query);
			if (!this.#socket) this.closeFromReplica(notRunning);
		});
	}

	send(event: string, data: unknown): void {
		if (!this.#listener) return;
		const json = JSON.stringify(data);
		this.host.onSent(event, JSON.parse(json), this);
		this.toReplica.send(Buffer.byteLength(json), () => {
			if (event === 'submit') this.#world.eventCount++;
			this.#socket?.onEvent(event, JSON.parse(json));
		});
	}

	/** Closes the client's end. What it has sent is still delivered, however late. */
	close(): void {
		if (!this.#listener) return;
		this.#listener = undefined;
		this.toReplica.send(0, () => this.#end(connectionLost));
	}

	sendFromReplica(event: string, json: string): void {
		const {host, replica} = this;
		this.toClient.send(Buffer.byteLength(json), () => {
			if (!this.#listener) return;
			this.#world.trace.add(
				'client',
				() => `${replica}>${host.address} ${event} ${json}`,
				() => '',
			);
			const data: unknown = JSON.parse(json);
			host.onReceived(event, data, this);
			this.#listener?.onEvent(event, data);
		});
	}

	/** Tells the client that the replica's end has closed, after everything that the replica has sent. */
	closeFromReplica(failure = connectionLost): void {
		this.toClient.send(0, () => this.#end(failure));
	}

	/** Resets the connection. Data in transit is lost, and each end finds out in its own time. */
	break(): void {
		const {eventQueue, random} = this.#world;
		const socket = this.#socket;
		this.#socket = undefined;
		socket?.disconnect();
		this.toReplica.clear();
		this.toClient.clear();
		eventQueue.schedule(random.between(...this.host.delay), () => this.#end(connectionLost));
		eventQueue.schedule(random.between(...this.host.delay), () => socket?.onClosed());
	}

	/** Delivers the data that was waiting for a fault to end. */
	resume(): void {
		for (const pipe of [this.toReplica, this.toClient])
			this.#world.eventQueue.schedule(1, () => pipe.flush());
	}

	#end(failure: ConnectionFailure): void {
		const listener = this.#listener;
		this.#listener = undefined;
		this.#world.clientNetwork.connections.delete(this);
		this.#socket?.onClosed();
		listener?.onClosed(failure);
	}
}
