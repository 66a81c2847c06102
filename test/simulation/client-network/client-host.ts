import type {ClientEnvironment} from '../../../source/chat/client/client-environment.ts';
import {createIdentity, type Identity, newWord} from '../../../source/chat/model/protocol/identity.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {SimulatedDisk} from '../../../source/simulation/simulated-disk.ts';
import {SimulatedProcess} from '../../../source/simulation/simulated-process.ts';
import type {World} from '../world.ts';
import {Bottleneck} from './bottleneck.ts';
import {SimulatedConnection} from './simulated-connection.ts';

type WireTap = (event: string, data: unknown, connection: SimulatedConnection) => void;

/**
 * A user's computer. It provides the environment for any number of clients, and the faults of their network.
 */
export class ClientHost {
	/** The remote address that replicas see. */
	readonly address: string;
	readonly environment: ClientEnvironment;
	/** The least and the most time that a packet takes, in units of simulated time. */
	delay: readonly [least: number, most: number] = [1, 3];
	readonly uplink = new Bottleneck();
	readonly downlink = new Bottleneck();
	/** Called with each event that a client sends. */
	onSent: WireTap = () => {};
	/** Called with each event from a replica, before the client handles it. */
	onReceived: WireTap = () => {};
	readonly #world: World;
	readonly #cuts = new Set<ReplicaId>();
	#allowed: readonly ReplicaId[];
	#isReading = true;

	constructor(world: World, address: string) {
		const {ids, network, random} = world;
		this.#world = world;
		this.address = address;
		this.#allowed = ids;
		const disk = new SimulatedDisk(random, new Map());
		const process = new SimulatedProcess({network, host: address, disk, random, time: () => world.timeMs});
		this.environment = {
			...process.environment,
			dial: ({id}, query, listener) => new SimulatedConnection(world, this, id, query, listener),
		};
	}

	/** Returns a key that is derived from the seed. */
	newIdentity(): Identity {
		return createIdentity(newWord(this.environment.randomBytes(32)));
	}

	get isReading(): boolean {
		return this.#isReading;
	}

	isCutFrom(replica: ReplicaId): boolean {
		return this.#cuts.has(replica);
	}

	mayConnectTo(replica: ReplicaId): boolean {
		return this.#allowed.includes(replica);
	}

	/** Resets and refuses the connections to all other replicas, like a firewall. */
	restrictTo(replicas: readonly ReplicaId[]): void {
		this.#allowed = replicas;
		for (const connection of this.#connections)
			if (!this.mayConnectTo(connection.replica)) connection.break();
	}

	breakConnections(): void {
		for (const connection of this.#connections) connection.break();
	}

	/** Silently holds all data to and from these replicas, until `heal` or until the keep-alive expires. */
	cut(replicas: readonly ReplicaId[]): void {
		for (const replica of replicas) this.#cuts.add(replica);
	}

	/** Leaves all data in the replicas' send queues, until `heal` or until the keep-alive expires. */
	stopReading(): void {
		this.#isReading = false;
	}

	/** Undoes `cut` and `stopReading`, and lifts the limits on bandwidth. */
	heal(): void {
		for (const link of [this.uplink, this.downlink]) link.kilobitsPerSecond = Number.POSITIVE_INFINITY;
		this.#cuts.clear();
		this.#isReading = true;
		for (const connection of this.#connections) connection.resume();
	}

	get #connections(): readonly SimulatedConnection[] {
		return [...this.#world.clientNetwork.connections].filter(({host}) => host === this);
	}
}
