import {setImmediate as turn} from 'node:timers/promises';
import {type ClusterConfig, defaults} from '../../../../source/chat/model/configuration/cluster.ts';
import type {ChatPeerMessage} from '../../../../source/chat/model/protocol/messages.ts';
import {chatCodecs} from '../../../../source/chat/model/protocol/peer-codec.ts';
import {chatValues} from '../../../../source/chat/model/protocol/value-codec.ts';
import {type ChatReplica, startChatReplica} from '../../../../source/chat/server/chat-replica.ts';
import {newChatLogPath, replicaPath, replicaPaths} from '../../../../source/chat/storage/directory/paths.ts';
import type {ChatListener} from '../../../../source/chat/storage/log/chat-machine.ts';
import type {ReplicaId} from '../../../../source/consensus/index.ts';
import type {Clock, Disk, Network} from '../../../../source/replication/index.ts';
import {createStorage, systemHost} from '../../../../source/replication/index.ts';
import {createPacketCodec} from '../../../../source/replication/wire/packet-codec.ts';
import {EventQueue} from '../../../../source/simulation/event-queue.ts';
import {Random} from '../../../../source/simulation/random.ts';
import {SimulatedDisk} from '../../../../source/simulation/simulated-disk.ts';
import {replicas} from './sample-replica.ts';

export const dataDirectory = '/data';
export const identity = {cluster: 'c'.repeat(32), id: 1, storageId: '1'.repeat(32)};
export const path = replicaPath(dataDirectory, identity.id);
export const paths = {...replicaPaths(path), chatLog: newChatLogPath(path)};

const packets = createPacketCodec(chatCodecs);

type LoneReplicaOptions = {
	readonly settings?: Partial<ClusterConfig>;
	readonly listener?: ChatListener;
	/** Called with the messages that the replica sends to any peer. */
	onSent?(messages: readonly ChatPeerMessage[]): void;
};

/** Returns an empty disk with the storage of a `LoneReplica`. */
export async function createDisk(): Promise<SimulatedDisk> {
	const disk = new SimulatedDisk(new Random(1), new Map());
	await createStorage(disk, chatValues, path, identity);
	return disk;
}

/** Replica 1 of three, started by the production code. The test acts as its peers and controls its clock. */
export class LoneReplica {
	readonly chat: ChatReplica;
	readonly #timers: EventQueue;

	private constructor(chat: ChatReplica, timers: EventQueue) {
		this.chat = chat;
		this.#timers = timers;
	}

	/** Starts the replica from the storage at `path`. */
	static async start(disk: Disk, options: LoneReplicaOptions = {}): Promise<LoneReplica> {
		const {settings, listener = {}, onSent = () => {}} = options;
		const timers = new EventQueue();
		const environment = {...systemHost, clock: clockOf(timers), disk, network: networkOf(onSent)};
		const directory = {
			...paths,
			path,
			secret: Buffer.alloc(32),
			clusterId: identity.cluster,
			storageId: identity.storageId,
			unlock: async () => {},
			lost: new Promise<never>(() => {}),
		};
		const cluster = {...defaults, f: 1, open: true, replicas, segmentBytes: 4096, scrubMs: 0, ...settings};
		const chat = await startChatReplica(environment, directory, {
			cluster,
			id: identity.id,
			listener,
			log: () => {},
		});
		const started = new LoneReplica(chat, timers);
		started.advance(0);
		return started;
	}

	receive(from: ReplicaId, ...messages: readonly ChatPeerMessage[]): void {
		const {replica} = this.chat;
		replica.guard(() => replica.faults.receive(from, messages))();
	}

	/** Advances the clock, and runs the timers that come due. */
	advance(ms: number): void {
		const end = this.#timers.now + ms;
		this.#timers.schedule(ms, () => {});
		while (this.#timers.runNext(end));
	}

	/** Lets pending operations on the simulated disk finish. Rejects if the replica has failed. */
	async settle(): Promise<void> {
		const error = await Promise.race([this.chat.replica.failure, turn()]);
		if (error) throw error;
	}
}

function clockOf(timers: EventQueue): Clock {
	return {
		now: () => timers.now,
		time: () => timers.now,
		schedule(run, ms) {
			let isCancelled = false;
			timers.schedule(ms, () => isCancelled || run());
			return () => {
				isCancelled = true;
			};
		},
		defer: run => timers.schedule(0, run),
	};
}

/** A network in which no connection ever opens, and every packet goes to `onSent`. */
const networkOf = (onSent: (messages: readonly ChatPeerMessage[]) => void): Network => ({
	listen: async () => {},
	publish(_room, _event, data) {
		const messages = packets.decode(data);
		if (messages) onSent(messages);
	},
	dial: () => ({send: () => {}, close: () => {}}),
	close: async () => {},
});
