import type {ClientSnapshot} from '../../source/chat/client/client-store.ts';
import type {MonitoredReplica, MonitorSnapshot} from '../../source/chat/client/monitor-store.ts';
import {neededVoters} from '../../source/chat/client/needed-voters.ts';
import {isCutOff, type ReplicaEvent} from '../../source/chat/protocol/events.ts';
import type {ReplicaId, Slot} from '../../source/consensus/index.ts';

export type SessionInfo = {
	readonly replicaCount: number;
	/** Client id of this screen's session, to recognise own messages. */
	readonly client: string;
	/** The user has no cluster secret, and runs no replicas: the screen leaves out what only an operator needs. */
	readonly isMember: boolean;
	/** The chat is subscribed: not with --batch. */
	readonly hasChat: boolean;
	readonly isReadOnly: boolean;
	readonly isAscii: boolean;
	/** The replicas were started by this screen, and stop with it. */
	readonly ownsReplicas: boolean;
	/** Whether this program is checking for running replicas, or starting its own; null: neither. */
	readonly startupStatus: 'looking' | 'starting' | null;
	/** Why fault commands are not available; null if they are. */
	readonly faultsDisabledReason: string | null;
	/** What to do if no replica answers. */
	readonly startAdvice: string;
};

/** Everything that is drawn besides `UiState`. */
export type ScreenInput = {
	readonly client: ClientSnapshot;
	readonly monitor: MonitorSnapshot;
	readonly info: SessionInfo;
	readonly columns: number;
	readonly rows: number;
	/** Unix milliseconds. */
	readonly now: number;
};

/**
 * State as shown. A replica that sends nothing to this monitor is one of:
 * `down`: there is no connection to it;
 * `silent`: there is a connection without data, for example to a frozen process;
 * `unseen`: other replicas are connected to it, so only the path from here is broken.
 */
export type ReplicaState = MonitoredReplica['state'] | 'silent' | 'unseen';
export function stateOf({state, reachedBy, isConnected}: MonitoredReplica): ReplicaState {
	if (state !== 'down') return state;
	if (reachedBy.length > 0) return 'unseen';
	return isConnected ? 'silent' : 'down';
}

/** Why a replica is not up; empty if it is. */
export function describeProblem(replica: MonitoredReplica): string {
	const {killedBy, description, reachedBy} = replica;
	if (stateOf(replica) === 'unseen') return `${description}; connected to ${replicaNames(reachedBy)}`;
	if (killedBy !== null) return `killed by ${killedBy}`;
	return stateOf(replica) === 'down' && description === 'refused' ? 'is not running' : description;
}

/** Describes the connection. A member learns only whether the chat works, and not what the replicas are doing. */
export function connectionText({client: {connection}, info}: ScreenInput): string {
	const {state, description, isDenied} = connection;
	if (!info.isMember || isDenied) return description.replace(/\b(r\d+) refused/g, '$1 is not running');
	return state === 'online' ? 'online' : 'the chat is not available; your messages wait';
}

export const isUp = ({state, status}: MonitoredReplica): boolean => state !== 'down' && status !== null;
export const isIsolated = (replica: MonitoredReplica): boolean =>
	isUp(replica) && isCutOff(replica.status!.faults);
/** True if its figures may be out of date: nothing arrives from it, or injected faults cut it off from the others. */
export const isOutdated = (replica: MonitoredReplica): boolean => !isUp(replica) || isIsolated(replica);
export const lastAppliedSlot = ({replicas}: MonitorSnapshot): Slot =>
	Math.max(0, ...replicas.map(({status}) => status?.appliedSlot ?? 0));
/** Slots that keep later ones from being applied, as far as its figures are up to date. */
export const holesOf = (replica: MonitoredReplica): readonly Slot[] =>
	isOutdated(replica) ? [] : replica.status!.holes;
/** True if the log gives no vote to the storage that it uses. */
export const isNonVoting = (replica: MonitoredReplica): boolean =>
	isUp(replica) && replica.status!.role === 'nonVoting';
/** Replicas that can be part of a majority: running, voting and not isolated. `unseen` ones are included. */
export const availableVoters = (monitor: MonitorSnapshot): readonly ReplicaId[] =>
	monitor.replicas
		.filter(
			each =>
				!['unknown', 'down', 'silent'].includes(stateOf(each)) && !isIsolated(each) && !isNonVoting(each),
		)
		.map(({id}) => id);
/** Whether a majority is up; null while that depends on replicas whose state is unknown. */
export function hasQuorum(monitor: MonitorSnapshot): boolean | null {
	const needed = neededVoters(monitor.replicas);
	const up = availableVoters(monitor).length;
	if (up >= needed) return true;
	const unknown = monitor.replicas.filter(({state}) => state === 'unknown').length;
	return up + unknown < needed ? false : null;
}

/** Shown until the state of the cluster is known. */
export const waitingText = ({startupStatus}: SessionInfo): string =>
	startupStatus === 'starting' ? 'starting the replicas' : 'looking for the replicas';

/** Before the replicas are started, a refused connection is expected: such replicas are shown as unknown. */
export const beforeStart = (monitor: MonitorSnapshot): MonitorSnapshot => ({
	...monitor,
	replicas: monitor.replicas.map(replica =>
		replica.state === 'down' && replica.lastSeenAt === null
			? {...replica, state: 'unknown', description: 'not started yet'}
			: replica,
	),
});

export const replicaOf = ({replicas}: Pick<MonitorSnapshot, 'replicas'>, id: ReplicaId) =>
	replicas.find(replica => replica.id === id);

/** Ids are below this. Some of them may belong to machines that have left. */
export const idLimitOf = ({replicas}: Pick<MonitorSnapshot, 'replicas'>): number =>
	1 + Math.max(-1, ...replicas.map(({id}) => id));

/**
 * The newest view of the replicas that can vote, and its leader. Null if that is unknown, if there is no quorum, or if
 * the leader is down, silent or isolated: it may still believe that it leads.
 */
export function currentLeader(monitor: MonitorSnapshot): {
	readonly id: ReplicaId | null;
	readonly view: number | null;
} {
	const reports = monitor.replicas.flatMap(replica =>
		isOutdated(replica) || isNonVoting(replica) || replica.status!.view < 0 ? [] : [replica.status!],
	);
	if (reports.length === 0) return {id: null, view: null};
	const view = Math.max(...reports.map(report => report.view));
	const id = reports.find(report => report.view === view && report.leader !== null)?.leader ?? null;
	const leader = id === null ? undefined : replicaOf(monitor, id);
	const canLead =
		leader !== undefined &&
		hasQuorum(monitor) !== false &&
		!['down', 'silent'].includes(stateOf(leader)) &&
		!isIsolated(leader);
	return {id: canLead ? id : null, view};
}

/** Own messages without a result. */
export const undecidedMessages = ({pending}: ClientSnapshot): ClientSnapshot['pending'] =>
	pending.filter(({completedAt}) => completedAt === undefined);

/** Number of clients of all replicas, without this one. */
export function otherClientCount({client, monitor}: ScreenInput): number {
	const clients = monitor.replicas.reduce((sum, each) => sum + (isUp(each) ? each.status!.clients : 0), 0);
	// A replica may count this client before the client knows that it is connected.
	const own = client.connection.state === 'offline' ? 0 : 1;
	return Math.max(0, clients - own);
}

export const replicaNames = (ids: readonly ReplicaId[]): string =>
	ids.map(id => `r${id}`).join(' ') || 'none';

/** The ids of replicas by what they have in common, in order of the first one. Those without a key are left out. */
export function groupReplicas<Key>(
	{replicas}: MonitorSnapshot,
	keyOf: (replica: MonitoredReplica) => Key | undefined,
): ReadonlyArray<readonly [Key, readonly ReplicaId[]]> {
	return [...Map.groupBy(replicas, keyOf)].flatMap(([key, group]) =>
		key === undefined ? [] : [[key, group.map(({id}) => id)]],
	);
}

/** `340ms`, `12s`, `3m`, `2h` */
export function formatDuration(ms: number): string {
	if (ms < 1000) return `${Math.max(0, Math.round(ms))}ms`;
	const seconds = Math.floor(ms / 1000);
	if (seconds < 60) return `${seconds}s`;
	return seconds < 3600 ? `${Math.floor(seconds / 60)}m` : `${Math.floor(seconds / 3600)}h`;
}

/** Suffix for a hole that a fault command requested; empty for other holes. */
export function requestedSkipText({replicas}: MonitorSnapshot, slot?: Slot): string {
	for (const replica of replicas) {
		const skipped = isOutdated(replica) ? null : replica.status!.skippedSlot;
		if (skipped === null || (slot !== undefined && skipped.slot !== slot)) continue;
		return skipped.remainingMs === null
			? ' (skipped)'
			: ` (skipped, ${formatDuration(skipped.remainingMs)} left)`;
	}

	return '';
}

/** Local time. */
export const formatTime = (at: number, withSeconds = true): string =>
	new Date(at).toTimeString().slice(0, withSeconds ? 8 : 5);

export const formatTimeMs = (at: number): string =>
	`${formatTime(at)}.${String(Math.floor(at) % 1000).padStart(3, '0')}`;

/** `Mon 2 Nov 2026` */
export function formatDate(at: number): string {
	const [weekday, month, day, year] = new Date(at).toDateString().split(' ');
	return `${weekday} ${Number(day)} ${month} ${year}`;
}

/** Events that the chat shows, too. A replica that has nothing on its disk joins a new cluster. */
export const isShownInChat = (event: ReplicaEvent): boolean =>
	event.type === 'recovered' ? event.ownSlot > 0 : chatEventTypes.has(event.type);
const chatEventTypes: ReadonlySet<ReplicaEvent['type']> = new Set([
	'noOpProposed',
	'votersProposed',
	'leading',
	'faultInjected',
	'lossInjected',
	'skipRequested',
	'skipMissed',
]);
