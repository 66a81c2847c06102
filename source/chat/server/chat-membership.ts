import type {Heartbeat, ReplicaId} from '../../consensus/index.ts';
import type {ReplicaPart} from '../../replication/replica/running-replica.ts';
import {type ClusterConfig, withReplicas} from '../cluster.ts';
import {knownReplicasPath, writeKnownReplicas} from '../directory/known-replicas.ts';
import {noChange} from '../state/replica-list.ts';
import type {ChatMachine, ServerContext} from './chat-replica.ts';
import {VoterChanges} from './voter-changes.ts';

/** Lets the peers and the voters follow the replicas that the chat log names. */
export class ChatMembership implements ReplicaPart {
	readonly voterChanges: VoterChanges;
	/** With the replicas that the log names. */
	cluster: ClusterConfig;
	readonly #context: ServerContext;
	readonly #machine: ChatMachine;
	#known = noChange;

	constructor(context: ServerContext, machine: ChatMachine) {
		const {cluster, events, log, run} = context;
		this.#context = context;
		this.#machine = machine;
		this.cluster = cluster;
		this.voterChanges = new VoterChanges({
			electionTimeoutMs: cluster.electionTimeoutMs,
			cluster: () => this.cluster,
			hasChanged: () => this.#known.slot > 0,
			driver: () => machine.service.driver,
			senderOf: peer => run.peers.senderOf(peer),
			logVersion: () => machine.state.logVersion,
			now: () => performance.now(),
			log,
		});
		events.on('applied', () => this.#update()).on('fetched', () => this.#update());
	}

	start(): void {
		this.#update();
	}

	onHeartbeat(from: ReplicaId, {deliveredSlot}: Heartbeat): void {
		this.voterChanges.onHeartbeat(from, deliveredSlot);
	}

	onReport(): void {
		this.voterChanges.check();
	}

	#update(): void {
		const {state} = this.#machine.state.replicas;
		if (state === this.#known || state.slot === 0) return;
		const {cluster, dataDirectory, events, run} = this.#context;
		this.#known = state;
		this.cluster = withReplicas(cluster, state);
		run.peers.setReplicas(this.cluster.replicas, state.nextId);
		events.emit('replicas', state);
		writeKnownReplicas(knownReplicasPath(dataDirectory), state);
	}
}
