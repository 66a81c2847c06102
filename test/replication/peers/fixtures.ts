import {createServer, type Server as HttpServer} from 'node:http';
import type {AddressInfo, Socket as TcpSocket} from 'node:net';
import {setTimeout as pause} from 'node:timers/promises';
import {defaults, type ReplicaAddress} from '../../../source/chat/cluster.ts';
import type {ClusterIdentity} from '../../../source/chat/protocol/events.ts';
import type {Message, StorageClaim} from '../../../source/chat/protocol/messages.ts';
import {chatPackets} from '../../../source/chat/protocol/peer-codec.ts';
import {firstLogVersion} from '../../../source/chat/state/log-version.ts';
import {AccessLog} from '../../../source/common/access-log.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import type {OtherEvents} from '../../../source/replication/peers/peer-connection.ts';
import {SocketTransport} from '../../../source/replication/peers/peer-transport.ts';
import {closeAfterTest} from '../../support/cleanup.ts';

export const secret = Buffer.from('5e'.repeat(32), 'hex');
/** The storage of a replica that never lost it. */
export const storageIdOf = (id: ReplicaId): string => String(id).padStart(32, '0');
export const storageClaimOf = (id: ReplicaId): StorageClaim => ({
	storageId: storageIdOf(id),
	durableRecords: 0,
	run: '0'.repeat(32),
});
export const identity: ClusterIdentity = {cluster: 'cluster', rules: 'rules'};

/** A transport with an HTTP server of its own, and all that it reported. */
export class TestPeer {
	readonly id: ReplicaId;
	readonly port: number;
	readonly http: HttpServer;
	readonly connections = new Set<TcpSocket>();
	readonly received: Array<{readonly from: ReplicaId; readonly message: Message}> = [];
	readonly disconnected: ReplicaId[] = [];
	/** Peers that know a longer journal of this one. */
	readonly storageLostFor: ReplicaId[] = [];
	/** The lengths of journals, by storage id. */
	readonly durableRecords = new Map<string, number>();
	readonly freeReservesByReplica = new Map<ReplicaId, number>();
	/** The last other event of each peer; null if it is gone. */
	readonly notes = new Map<ReplicaId, unknown>();
	logVersion = firstLogVersion;
	/** Free space on its own disk. */
	freeReserves = 2;
	readonly logLines: string[] = [];
	readonly accessLog = new AccessLog(line => this.logLines.push(line));
	readonly connectedPeersHistory: Array<readonly ReplicaId[]> = [];
	#transport: SocketTransport<Message> | undefined;

	private constructor(id: ReplicaId, http: HttpServer) {
		this.id = id;
		this.http = http;
		this.port = (http.address() as AddressInfo).port;
		http.on('connection', tcp => {
			this.connections.add(tcp);
			tcp.on('close', () => this.connections.delete(tcp));
		});
	}

	/** Port 0 is any free port. */
	static async listen(id: ReplicaId, port = 0): Promise<TestPeer> {
		const http = createServer((_request, response) => response.writeHead(404).end());
		await new Promise<void>((resolve, reject) => {
			http.once('error', reject);
			http.listen(port, '127.0.0.1', resolve);
		});
		return closeAfterTest(new TestPeer(id, http));
	}

	readonly events: OtherEvents = {
		greeting: () => [['note', 'hello']],
		receive: (peer, event, data) => event === 'note' && Boolean(this.notes.set(peer, data)),
		onGone: peer => this.notes.set(peer, null),
	};

	get transport(): SocketTransport<Message> {
		if (this.#transport === undefined) throw new Error('not open');
		return this.#transport;
	}

	open(
		addresses: readonly ReplicaAddress[],
		overrides: Partial<ClusterIdentity> & {secret?: Buffer; storage?: StorageClaim} = {},
	): this {
		const {secret: otherSecret, storage = storageClaimOf(this.id), ...otherIdentity} = overrides;
		this.#transport = new SocketTransport({
			packets: chatPackets,
			id: this.id,
			cluster: {...defaults, replicas: addresses},
			identity: {...identity, ...otherIdentity},
			logVersion: () => this.logVersion,
			storageId: storage.storageId,
			durableRecords: () => storage.durableRecords,
			freeReserves: () => this.freeReserves,
			journalLengths: {
				of: storageId => this.durableRecords.get(storageId) ?? 0,
				isCurrent: ({storageId, durableRecords}) =>
					durableRecords + 1 >= (this.durableRecords.get(storageId) ?? 0),
				update: ({storageId, durableRecords}) => this.durableRecords.set(storageId, durableRecords),
			},
			secret: otherSecret ?? secret,
			httpServer: this.http,
			onMessages: (from, messages) => {
				for (const message of messages) this.received.push({from, message});
			},
			onReport: (peer, {freeReserves}) => this.freeReservesByReplica.set(peer, freeReserves),
			otherEvents: this.events,
			onDisconnected: peer => this.disconnected.push(peer),
			onStorageLost: peer => this.storageLostFor.push(peer),
			onConnectionChange: () => {
				const {connectedPeers} = this.transport;
				if (connectedPeers.join() !== (this.connectedPeersHistory.at(-1) ?? []).join())
					this.connectedPeersHistory.push(connectedPeers);
			},
			onRefused: (address, reason) => this.accessLog.add(address, `it ${reason}`),
			log: text => this.logLines.push(text),
		});
		this.#transport.start();
		return this;
	}

	async close(): Promise<void> {
		await this.#transport?.close();
		if (!this.http.listening) return;
		const closed = new Promise<void>(resolve => this.http.close(() => resolve()));
		for (const tcp of this.connections) tcp.destroy();
		await closed;
	}
}

export const addressesOf = (
	peers: ReadonlyArray<{readonly id: ReplicaId; readonly port: number}>,
): ReplicaAddress[] => peers.map(({id, port}) => ({id, host: '127.0.0.1', port, bind: '127.0.0.1'}));

/** Polls the condition. Rejects after `timeoutMs` with the description. */
export async function until(
	condition: () => boolean,
	description = 'a condition',
	timeoutMs = 5000,
): Promise<void> {
	const end = performance.now() + timeoutMs;
	while (!condition()) {
		if (performance.now() > end) throw new Error(`waited ${timeoutMs} ms for ${description}`);
		await pause(2);
	}
}
