import {createServer, type Server as HttpServer} from 'node:http';
import type {AddressInfo, Socket as TcpSocket} from 'node:net';
import {defaults} from '../../../source/chat/model/configuration/cluster.ts';
import {protocolVersion} from '../../../source/chat/model/protocol/events.ts';
import type {ChatPeerMessage} from '../../../source/chat/model/protocol/messages.ts';
import {chatCodecs} from '../../../source/chat/model/protocol/peer-codec.ts';
import {firstLogVersion} from '../../../source/chat/model/state/log-version.ts';
import {AccessLog} from '../../../source/common/sockets/access-log.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {PeerTransport, type SideChannel} from '../../../source/replication/peers/peer-transport.ts';
import {systemHost} from '../../../source/replication/system-environment.ts';
import type {Network, PeerAddress} from '../../../source/replication/wire/network.ts';
import {createPacketCodec} from '../../../source/replication/wire/packet-codec.ts';
import type {ClusterIdentity, Founding, StorageClaim} from '../../../source/replication/wire/peer-events.ts';
import {SocketNetwork} from '../../../source/replication/wire/socket-network.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {pollUntil} from '../../support/wait.ts';

export const secret = Buffer.from('5e'.repeat(32), 'hex');
/** Returns the id of a replica's original storage. */
export const storageIdOf = (id: ReplicaId): string => String(id).padStart(32, '0');
export const storageClaimOf = (id: ReplicaId): StorageClaim => ({
	storageId: storageIdOf(id),
	durableRecords: 0,
	run: '0'.repeat(32),
});
export const identity: ClusterIdentity = {cluster: 'cluster', rules: 'rules'};
const packets = createPacketCodec(chatCodecs);
export const encodePacket = packets.encode;

/** An upper bound on the replica ids used in these tests. */
const maxPeers = 100;

/** A `PeerTransport` with its own HTTP server, which records every callback. */
export class TestPeer {
	readonly id: ReplicaId;
	readonly port: number;
	readonly http: HttpServer;
	readonly connections = new Set<TcpSocket>();
	readonly received: Array<{readonly from: ReplicaId; readonly message: ChatPeerMessage}> = [];
	readonly disconnected: ReplicaId[] = [];
	/** The peers that have reported this replica's storage as an older copy. */
	readonly storageLostFor: ReplicaId[] = [];
	/** The lengths of journals, by storage id. */
	readonly durableRecords = new Map<string, number>();
	readonly freeReservesByReplica = new Map<ReplicaId, number>();
	/** The last side-channel event from each peer; null once the peer has disconnected. */
	readonly notes = new Map<ReplicaId, unknown>();
	/** The bytes that have counted as a sign of life. */
	receivedBytes = 0;
	logVersion = firstLogVersion;
	oldestVersion: number | undefined;
	supportedVersion = 1;
	founding: Founding = null;
	readonly logLines: string[] = [];
	readonly accessLog = new AccessLog(line => this.logLines.push(line));
	readonly connectedPeersHistory: Array<readonly ReplicaId[]> = [];
	#transport: PeerTransport<ChatPeerMessage> | undefined;

	private constructor(id: ReplicaId, http: HttpServer) {
		this.id = id;
		this.http = http;
		this.port = (http.address() as AddressInfo).port;
		http.on('connection', tcp => {
			this.connections.add(tcp);
			tcp.on('close', () => this.connections.delete(tcp));
		});
	}

	/** Creates a peer that listens on the port of a former one, or on a new port that stays reserved. */
	static async listen(id: ReplicaId, formerPort?: number): Promise<TestPeer> {
		const port = formerPort ?? (await freePorts(1))[0];
		const http = createServer((_request, response) => response.writeHead(404).end());
		await new Promise<void>((resolve, reject) => {
			http.once('error', reject);
			http.listen(port, '127.0.0.1', resolve);
		});
		return closeAfterTest(new TestPeer(id, http));
	}

	readonly #sideChannel: SideChannel = {
		greeting: () => [['note', 'hello']],
		receive: (peer, event, data) => event === 'note' && Boolean(this.notes.set(peer, data)),
		onGone: peer => {
			this.notes.set(peer, null);
			this.#recordConnectedPeers();
		},
	};

	get transport(): PeerTransport<ChatPeerMessage> {
		if (this.#transport === undefined) throw new Error('not open');
		return this.#transport;
	}

	/** The ids of the authenticated peers that this replica receives from, in ascending order. */
	get connectedPeers(): readonly ReplicaId[] {
		return Array.from({length: maxPeers}, (_, id) => id).filter(id => this.transport.senderOf(id));
	}

	open(
		addresses: readonly PeerAddress[],
		overrides: Partial<ClusterIdentity> & {secret?: Buffer; storage?: StorageClaim} = {},
	): this {
		const {secret: otherSecret, storage = storageClaimOf(this.id), ...otherIdentity} = overrides;
		const network = new SocketNetwork({httpServer: this.http});
		this.#transport = new PeerTransport({
			environment: {...systemHost, network: this.#observed(network)},
			packets,
			id: this.id,
			peers: addresses,
			maxBurstBytes: 4 * defaults.windowSlots * defaults.batchBytes,
			version: protocolVersion,
			oldestVersion: this.oldestVersion,
			cluster: {...identity, ...otherIdentity},
			logVersion: () => this.logVersion,
			supportedVersion: this.supportedVersion,
			founding: () => this.founding,
			storageId: storage.storageId,
			durableRecords: () => storage.durableRecords,
			timings: () => ({stamp: 0, echoes: [], slowSync: null}),
			journalLengths: {
				of: storageId => this.durableRecords.get(storageId) ?? 0,
				isCurrent: ({storageId, durableRecords}, known = this.durableRecords) =>
					durableRecords + 1 >= (known.get(storageId) ?? 0),
				snapshot: () => new Map(this.durableRecords),
				update: ({storageId, durableRecords}) => this.durableRecords.set(storageId, durableRecords),
			},
			secret: otherSecret ?? secret,
			onMessages: (from, messages) => {
				for (const message of messages) this.received.push({from, message});
			},
			onReport: (peer, {freeReserves}) => this.freeReservesByReplica.set(peer, freeReserves),
			onBytes: (_peer, count) => {
				this.receivedBytes += count;
			},
			onSideEvent() {},
			onDisconnected: peer => this.disconnected.push(peer),
			onStorageLost: peer => this.storageLostFor.push(peer),
			onReleased: () => this.logLines.push('released'),
			onProblem: (peer, {text}) => this.logLines.push(`${peer} ${text}`),
			onRefused: (address, {text}) => this.accessLog.add(address, `it ${text}`),
			log: text => this.logLines.push(text),
		});
		this.#transport.sideChannel = this.#sideChannel;
		// The HTTP server is listening already, so there is nothing to wait for.
		void this.#transport.listen();
		this.#transport.start();
		return this;
	}

	/** Wraps a network to record the connected peers after each event that may complete a handshake. */
	#observed(network: Network): Network {
		return {
			listen: (accept, maxBurstBytes) => network.listen(accept, maxBurstBytes),
			publish: (room, event, data) => network.publish(room, event, data),
			close: () => network.close(),
			dial: (address, version, listener) =>
				network.dial(address, version, {
					...listener,
					onEvent: (event, data) => {
						listener.onEvent(event, data);
						if (event !== 'message') this.#recordConnectedPeers();
					},
				}),
		};
	}

	#recordConnectedPeers(): void {
		const {connectedPeers} = this;
		if (connectedPeers.join() !== (this.connectedPeersHistory.at(-1) ?? []).join())
			this.connectedPeersHistory.push(connectedPeers);
	}

	async close(): Promise<void> {
		await this.#transport?.close();
		this.http.close();
		for (const tcp of this.connections) tcp.destroy();
	}
}

export const addressesOf = (
	peers: ReadonlyArray<{readonly id: ReplicaId; readonly port: number}>,
): PeerAddress[] => peers.map(({id, port}) => ({id, host: '127.0.0.1', port}));

export const until = (condition: () => boolean, description = `${condition}`) =>
	pollUntil(condition, description, 2);
