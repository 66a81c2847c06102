import {EventEmitter} from 'node:events';
import type {AddressInfo} from 'node:net';
import {UserError} from '../../common/errors.ts';
import {isSystemError, toUserError} from '../../common/system-errors.ts';
import type {ReplicaId, Slot} from '../../consensus/index.ts';
import {realFileSystem} from '../../replication/disk/file-system.ts';
import {type ReplicaPart, ReplicaRun} from '../../replication/replica/running-replica.ts';
import {addressOf, rulesHash} from '../cluster.ts';
import {serverCertificate} from '../directory/certificate.ts';
import {ensureFounded} from '../directory/founding.ts';
import {openReplicaDirectory} from '../directory/replica-directory.ts';
import {chooseConnectionLimits} from '../gateway/connection-limits.ts';
import {chatPackets} from '../protocol/peer-codec.ts';
import {ChatClients, type ChatClientsOptions} from './chat-clients.ts';
import {ChatMembership} from './chat-membership.ts';
import {
	type ChatAssembly,
	ChatMachine,
	type RecoveredChat,
	recoverChat,
	type ServerContext,
} from './chat-replica.ts';
import {ClusterClock} from './cluster-clock.ts';
import {DiskSpace} from './disk-space.ts';
import {tryBeforeFirstStart} from './listen.ts';
import {stateDiverged} from './server-errors.ts';
import type {ServerOptions} from './server-options.ts';

/** One replica of the chat on real files and sockets, with its clients. */
export type Server = {
	readonly id: ReplicaId;
	readonly port: number;
	readonly appliedSlot: Slot;
	/** Resolves when all peers were tried: false if one has proved that this replica has lost its storage. */
	readonly isAccepted: Promise<boolean>;
	/** Refuses new requests of clients, so that all logs become equal before the operator stops the whole cluster. */
	quiesce(): void;
	/** Closes connections and files. Resolves when everything is closed. */
	stop(): Promise<void>;
};

/** Opens and applies the storage, then accepts connections. Rejects with a UserError if the replica must not start. */
export async function startServer(options: ServerOptions): Promise<Server> {
	const {cluster, id, dataDirectory, log} = options;
	const own = addressOf(cluster, id);
	if (!own) throw new UserError(`there is no replica ${id} in this cluster`, 2);
	const connectionLimits = chooseConnectionLimits(cluster, log);
	await tryBeforeFirstStart(id, cluster, dataDirectory);
	await ensureFounded(dataDirectory, cluster);
	const directory = await openReplicaDirectory({dataDirectory, id});
	const {run, machine, membership, clients} = await ReplicaRun.start({
		directory,
		recover: async onError => ({
			certificate: await serverCertificate(own, dataDirectory, directory.secret),
			...(await recoverChat(options, directory, onError)),
		}),
		assemble: (run: ServerContext['run'], recovered) =>
			assemble({...options, directory, run, events: new EventEmitter()}, {...recovered, connectionLimits}),
	});
	return {
		id,
		port: (clients.httpServer.address() as AddressInfo).port,
		get appliedSlot() {
			return machine.state.appliedSlot;
		},
		isAccepted: run.peers.allTried.then(() => !run.isStopped),
		quiesce() {
			membership.voterChanges.quiesce();
			clients.quiesce();
		},
		stop: () => run.stop(),
	};
}

/** The parts of the server. Each gets what it needs of those before it, and tells later ones by `context.events`. */
function assemble(
	context: ServerContext,
	{
		certificate,
		connectionLimits,
		...recovered
	}: RecoveredChat & Pick<ChatClientsOptions, 'certificate' | 'connectionLimits'>,
) {
	const {cluster, directory, events, id, log, run} = context;
	const identity = {cluster: directory.clusterId, rules: rulesHash(cluster)};
	const clock = new ClusterClock({
		wallClock: Date.now,
		steadyClock: () => performance.now(),
		report: event => events.emit('report', [{...event, view: run.replica.view}]),
	});
	const machine = new ChatMachine(context, recovered, clock);
	const membership = new ChatMembership(context, machine);
	const {diskSpace, ...disk} = watchDisk(context, membership);
	const clients = new ChatClients({
		...context,
		...{identity, certificate, connectionLimits, machine, membership, clock, diskSpace},
	});
	run.faults.setLoss(context.loss);
	const assembly: ChatAssembly = {
		machine,
		parts: [{onReport: () => clock.check()}, membership, disk, clients],
		timing: cluster,
		transport: {
			...{cluster, identity, log},
			httpServer: clients.httpServer,
			packets: chatPackets,
			secret: directory.secret,
			logVersion: () => machine.state.logVersion,
			freeReserves: () => diskSpace.freeReserves,
			onReport: (peer, {freeReserves, time}) => {
				diskSpace.updatePeer(peer, freeReserves);
				clock.updatePeer(peer, time);
			},
			otherEvents: clients.peerEvents,
			onIdentified: socket => clients.places.free(socket),
			onRefused: (address, reason) => clients.accessLog.refuse(address, `as a replica, it ${reason}`),
		},
		replicas: () => membership.cluster.replicas.length,
		diverged: (slot, against) => stateDiverged(directory, id, slot, against),
		onFatal: error => context.onFatal(isSystemError(error) ? toUserError(directory.path, error) : error),
	};
	return {...assembly, run, machine, membership, clients};
}

function watchDisk(
	{cluster, directory, events, fileSystem = realFileSystem, id, run}: ServerContext,
	{voterChanges}: ChatMembership,
): ReplicaPart & {readonly diskSpace: DiskSpace} {
	const diskSpace = new DiskSpace({
		id,
		reserveBytes: cluster.reserveBytes,
		f: () => run.replica.voters.majority - 1,
		freeBytes: () =>
			fileSystem.freeBytes(directory.path).catch((error: unknown) => {
				throw toUserError(directory.path, error);
			}),
		onChange: () => run.peers.sendReport(),
		report: event => events.emit('report', [{...event, view: run.replica.view}]),
	});
	return {
		diskSpace,
		start: () => diskSpace.measure(),
		onDue() {
			diskSpace.measureWhenDue(run.replica.nextDueTick === 1).catch(error => run.fail(error));
			diskSpace.evaluate(voterChanges.active);
		},
	};
}
