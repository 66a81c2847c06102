import {UserError} from '../../common/errors.ts';
import {exitCodes} from '../../common/exit-codes.ts';
import {toUserError} from '../../common/system-errors.ts';
import {joinWithAnd} from '../../common/text/join-with-and.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {programName} from '../../program/program-name.ts';
import type {Disk, Divergence, Environment, ReplicaSetup, RunningReplica} from '../../replication/index.ts';
import {startReplica} from '../../replication/runtime.ts';
import {explainPeerProblem} from '../model/advice.ts';
import {type ClusterConfig, rulesHash} from '../model/configuration/cluster.ts';
import {protocolVersion, type ReportedEvent} from '../model/protocol/events.ts';
import type {LogTransfer} from '../model/protocol/messages.ts';
import {chatCodecs} from '../model/protocol/peer-codec.ts';
import {oldestProtocolVersion} from '../model/protocol/versions.ts';
import {chatVersioning} from '../model/state/log-version.ts';
import type {ReplicatedState} from '../model/state/replicated-state.ts';
import type {Request, RequestResult} from '../model/state/types.ts';
import type {ReplicaDirectory} from '../storage/directory/replica-directory.ts';
import {ChatFiles} from '../storage/log/chat-files.ts';
import {type ChatListener, ChatMachine} from '../storage/log/chat-machine.ts';
import {recoverChat} from '../storage/log/recover-chat.ts';
import {ChatVoters} from './chat-voters.ts';
import {DiskSpace} from './disk-space.ts';
import {OperatorCommands} from './operator-commands.ts';
import {ReferenceLookups} from './reference-lookups.ts';
import {StaleVotes} from './stale-votes.ts';

export type ChatReplicaOptions = Pick<
	ReplicaSetup<Request, LogTransfer>,
	'skipSlots' | 'sleptMs' | 'traceCore' | 'log'
> & {
	readonly cluster: ClusterConfig;
	readonly id: ReplicaId;
	/** Observes applied slots, including those replayed from the journal at startup. */
	readonly listener?: ChatListener;
	/** Called when a connection that claims to be a peer is refused. */
	onRefused?(address: string, reason: string): void;
};

/**
 * Starts one chat replica without its clients: the replication library running `ChatMachine`. The server, the
 * simulator and the playground all use this function, each with its own environment.
 *
 * Takes ownership of the directory, and unlocks it on failure. Rejects with a UserError if the storage is
 * damaged, or its log contradicts cluster.json.
 */
export async function startChatReplica(
	environment: Environment,
	directory: ReplicaDirectory,
	options: ChatReplicaOptions,
): Promise<ChatReplica> {
	const {cluster, id, log} = options;
	const setup: ReplicaSetup<Request, LogTransfer> = {
		environment,
		settings: cluster,
		directory,
		identity: {cluster: directory.clusterId, id, storageId: directory.storageId},
		isCheckpointFile: path => path === directory.chatLog || path === directory.redactions,
		peers: cluster.replicas,
		secret: directory.secret,
		protocol: {
			...chatCodecs,
			version: protocolVersion,
			oldestVersion: oldestProtocolVersion,
			rules: rulesHash(cluster),
		},
		versioning: chatVersioning,
		skipSlots: options.skipSlots,
		sleptMs: options.sleptMs,
		traceCore: options.traceCore,
		log,
		onPeerProblem: (peer, problem) => log(`${peer} ${explainPeerProblem(problem)}`, 'warn'),
		onRefused: (address, problem) => options.onRefused?.(address, explainPeerProblem(problem)),
		diverged: divergence => stateDiverged(directory, id, divergence),
	};
	let initialFreeBytes = Number.POSITIVE_INFINITY;
	const replica: RunningChat = await startReplica(setup, async ({start, disk, transfers, guard, fail}) => {
		const {clock} = environment;
		// Measure before listening, so that a replica with a full disk never accepts a message.
		if (cluster.reserveBytes > 0) initialFreeBytes = await measure(disk, 'freeBytes', directory);
		const {state, founding, chatLog} = await recoverChat({
			disk,
			paths: directory,
			start,
			sessions: cluster.sessions,
			onError: fail,
			log,
		});
		const machine = new ChatMachine({
			state,
			founding,
			storage: new ChatFiles({
				chatLog,
				paths: directory,
				host: {clock, disk},
				scrubMs: cluster.scrubMs,
				guard,
				fail,
			}),
			cluster,
			transfers,
			clock: {now: clock.now, schedule: (run, ms) => clock.schedule(guard(run), ms)},
			pendingRequests: () => replica.core.requests.commands,
		});
		if (options.listener) machine.listeners.push(options.listener);
		return machine;
	});
	const chat = new ChatReplica({environment, directory, cluster, replica, initialFreeBytes, log});
	const {configError} = chat.voters;
	if (!configError) return chat;
	await replica.stop();
	throw configError;
}

/** The fatal error of a replica with whose state no majority of the voters can agree. */
function stateDiverged({path}: ReplicaDirectory, id: ReplicaId, {slot, against, isTie}: Divergence) {
	const problem = `replica ${id} diverged after slot ${slot} from ${joinWithAnd(against.map(peer => `r${peer}`))}`;
	if (isTie)
		return new UserError(
			`${problem}, half of the voters: either side may be damaged; it is stopping; delete nothing, and run \`${programName} verify\` on each machine`,
		);
	return new UserError(
		`${problem}, which agree: ${path} is damaged; it stays stopped until its storage is replaced with \`${programName} replace ${id}\` and your usual --data and --config, and the others continue without it`,
		exitCodes.storageLost,
	);
}

const measure = (disk: Disk, what: 'freeBytes' | 'freeInodes', {path}: ReplicaDirectory): Promise<number> =>
	disk[what](path).catch((error: unknown) => {
		throw toUserError(path, error);
	});

export type RunningChat = RunningReplica<Request, LogTransfer, ChatMachine<ChatFiles>>;

type ChatReplicaParts = Pick<ChatReplicaOptions, 'cluster' | 'log'> & {
	readonly environment: Environment;
	readonly directory: ReplicaDirectory;
	readonly replica: RunningChat;
	readonly initialFreeBytes: number;
};

/** A running chat replica, with the checks that decide whether it accepts requests. */
export class ChatReplica {
	readonly replica: RunningChat;
	readonly state: ReplicatedState;
	readonly voters: ChatVoters;
	readonly commands: OperatorCommands;
	readonly diskSpace: DiskSpace;
	readonly lookups: ReferenceLookups;
	/** Returns the time since the replica started, in milliseconds. */
	readonly uptimeMs: () => number;
	/** Receives protocol, clock and disk events. */
	onEvents: (events: readonly ReportedEvent[]) => void = () => {};

	constructor({environment, directory, cluster, replica, initialFreeBytes, log}: ChatReplicaParts) {
		const {core} = replica;
		const startedAtMs = environment.clock.now();
		this.uptimeMs = () => environment.clock.now() - startedAtMs;
		this.replica = replica;
		this.state = replica.machine.state;
		this.voters = new ChatVoters(replica, log, this.uptimeMs);
		this.commands = new OperatorCommands(replica, environment);
		this.lookups = new ReferenceLookups({
			state: this.state,
			log: replica.machine.storage.chatLog,
			// Another copy of the request may have been decided during the lookup.
			onStamped: replica.guard(request => replica.machine.publishResults(replica.propose([request]))),
			onError: replica.guard(error => replica.fail(error)),
		});
		const diskSpace = new DiskSpace({
			id: core.options.id,
			reserveBytes: cluster.reserveBytes,
			f: () => core.voters.majority - 1,
			now: environment.clock.now,
			initialFreeBytes,
			freeBytes: () => measure(environment.disk, 'freeBytes', directory),
			freeInodes: () => measure(environment.disk, 'freeInodes', directory),
			onChange: () => replica.peers.setFreeReserves(diskSpace.freeReserves),
			report: event => this.onEvents([{...event, view: core.view}]),
		});
		this.diskSpace = diskSpace;
		replica.peers.setFreeReserves(diskSpace.freeReserves);
		const staleVotes = new StaleVotes(replica, () => this.voters.isUpToDate && !replica.voters.isPaused);
		replica.observe({
			onEvents: events => this.onEvents(events),
			onPeerReport: (peer, {freeReserves}) => diskSpace.updatePeer(peer, freeReserves),
			onClockDifference: differenceMs =>
				this.onEvents([{type: 'clockDiffers', differenceMs, view: core.view}]),
			onReport: () => {
				this.voters.check();
				// New storage learns the voters from its peers, and passes through earlier ones while it catches up.
				const error = this.voters.isUpToDate && this.voters.configError;
				if (error) replica.fail(error);
			},
			onSlowSync: sync =>
				this.onEvents([
					sync ? {type: 'diskSlow', view: core.view, ...sync} : {type: 'diskFast', view: core.view},
				]),
			onWake() {
				diskSpace.measureWhenDue(core.nextDueTick === 1).catch(error => replica.fail(error));
				diskSpace.evaluate(replica.voters.active);
				staleVotes.check();
			},
		});
	}

	/**
	 * Proposes client requests, and returns the stored results of duplicates. If `refusal` is given, nothing is
	 * proposed, and the requests without a stored result are returned as `refused`. Replies and amendments are
	 * proposed after their lookups.
	 */
	submit(
		requests: readonly Request[],
		refusal?: string,
	): {readonly results: readonly RequestResult[]; readonly refused: readonly Request[]} {
		const obsolete =
			refusal === undefined
				? this.replica.propose(requests.filter(each => !this.lookups.add(each)))
				: requests;
		const results: RequestResult[] = [];
		const refused: Request[] = [];
		for (const request of obsolete) {
			const result = this.state.resultOf(request);
			if (result) results.push(result);
			else if (refusal !== undefined) refused.push(request);
		}

		return {results, refused};
	}
}
