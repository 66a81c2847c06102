import type {Monitor} from '../../source/chat/client/monitor.ts';
import {addressOf, type ClusterConfig, withReplicas} from '../../source/chat/cluster.ts';
import {secretPath} from '../../source/chat/directory/cluster-secret.ts';
import type {KnownReplicas} from '../../source/chat/protocol/events.ts';
import {tryToListen} from '../../source/chat/server/listen.ts';
import type {ReplicaPlace} from '../../source/chat/state/types.ts';
import {UserError} from '../../source/common/errors.ts';
import {isLocal, isLoopback} from '../../source/common/local-address.ts';
import {programName} from '../../source/common/program-name.ts';
import {formatAddress} from '../../source/common/sockets/address.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import {hostAndPort, parseValue} from '../arguments/argument-types.ts';
import type {Flags} from '../arguments/flags.ts';
import {changeMembers, requireAnswer, waitOut, withMonitor} from '../cluster/cluster-access.ts';
import {loadCluster, monitorAdvice, nickOf, parseReplicaId} from '../cluster/cluster-flags.ts';
import {requireSecret} from '../cluster/credentials.ts';
import {LocalReplicas} from '../cluster/local-replicas.ts';
import {log, print} from '../output.ts';

/** Which replicas leave, and the addresses of machines that become replicas. */
export type MachineChange = {readonly leaving: readonly string[]; readonly addresses: readonly string[]};

/** `paxos-chat add HOST:PORT…` */
export const add = (addresses: readonly string[], flags: Flags): Promise<number> =>
	run({leaving: [], addresses}, flags);

/** `paxos-chat remove ID…` */
export const remove = (leaving: readonly string[], flags: Flags): Promise<number> =>
	run({leaving, addresses: []}, flags);

/** `paxos-chat replace ID=HOST:PORT…`: other machines take the places of these replicas. */
export function move(changes: readonly string[], flags: Flags): Promise<number> {
	const pairs = changes.map(change => change.split(/=(.*)/s));
	return run({leaving: pairs.map(([id = '']) => id), addresses: pairs.map(([, to = '']) => to)}, flags);
}

async function run(change: MachineChange, flags: Flags): Promise<number> {
	print(`${await changeMachines(change, flags, log)}\n`);
	return 0;
}

/**
 * Writes the new list of replicas into the log, and waits until those vote that are to vote. Resolves with what is done.
 * Rejects with a UserError if the change is refused, or if nothing happens for `--timeout`.
 */
export async function changeMachines(
	{leaving: idTexts, addresses}: MachineChange,
	flags: Flags,
	report: (line: string) => void,
): Promise<string> {
	const listed = loadCluster(flags, true);
	await requireSecret(flags, 'this');
	return withMonitor(listed, flags, async monitor => {
		const {state, why} = await monitor.once();
		requireAnswer(monitor, flags);
		// Otherwise it would wait, and happen when nobody thinks of it any more.
		if (state === 'unavailable') throw new UserError(`${why}; nothing was changed`, 4);
		const {cluster, known} = monitor;
		const leaving = idTexts.map(id => parseReplicaId(cluster, 'ID', id));
		const added = newPlaces(cluster, known, addresses);
		const kept = cluster.replicas.filter(({id, isLeaving}) => !isLeaving && !leaving.includes(id));
		refuseLossOfMajority(monitor, kept.length, added.length, leaving);
		const places = [
			...cluster.replicas.map(({id, host, port, isLeaving}) => ({
				id,
				host,
				port,
				...((isLeaving || leaving.includes(id)) && ({isLeaving: true} as const)),
			})),
			...added,
		];
		await refuseUsedAddresses(withReplicas(cluster, {places}), added);
		const change = {type: 'changeReplicas', places, after: known.slot} as const;
		await changeMembers(cluster, flags, nickOf(flags, cluster), change);
		for (const place of added) await startNew(cluster, place, flags, report);
		await untilVoting(monitor, flags, added, leaving, report);
		return [
			...(added.length > 0 ? [`${namesOf(added.map(({id}) => id))}: now with a vote`] : []),
			...(leaving.length > 0
				? [`${namesOf(leaving)}: not in the cluster any more, may be switched off`]
				: []),
		].join('; ');
	});
}

/** On this machine it is started at once. */
async function startNew(
	cluster: ClusterConfig,
	{id, host}: ReplicaPlace,
	flags: Flags,
	report: (line: string) => void,
): Promise<void> {
	if (!(await isLocal(host))) {
		report(
			`r${id} is to run on ${host}: put copies of ${secretPath(flags.data)} and ${flags.config} there, and type: ${programName} cluster`,
		);
		return;
	}

	await new LocalReplicas(cluster, {...flags, leaveRunning: true}).startNew(id);
}

function newPlaces(
	{replicas}: ClusterConfig,
	{nextId}: KnownReplicas,
	addresses: readonly string[],
): readonly ReplicaPlace[] {
	const firstId = Math.max(nextId, ...replicas.map(({id}) => id + 1));
	return addresses.map((text, index) => {
		const {host, port} = parseValue('HOST:PORT', hostAndPort, text);
		if (!isLoopback(host) && replicas[0]?.certificate === undefined)
			throw new UserError(
				`${text}: the replicas of this cluster are on one machine, and do not encrypt; to use several, found a cluster with their addresses, and restore this chat there`,
				2,
			);
		return {id: firstId + index, host, port};
	});
}

/** What the log says cannot be taken back. Other machines cannot be asked. */
async function refuseUsedAddresses(cluster: ClusterConfig, added: readonly ReplicaPlace[]): Promise<void> {
	for (const place of added) {
		if (!(await isLocal(place.host))) continue;
		await tryToListen(place.id, cluster).catch(() => {
			throw new UserError(`${formatAddress(place)}: this address is in use; choose another port`);
		});
	}
}

/** Replicas that leave are missed if others are down. */
function refuseLossOfMajority(
	monitor: Monitor,
	kept: number,
	added: number,
	leaving: readonly ReplicaId[],
): void {
	const {replicas} = monitor.store.getSnapshot();
	const up = replicas.filter(({id, state}) => state !== 'down' && !leaving.includes(id)).length;
	if (added === 0 && 2 * up <= kept)
		throw new UserError(
			`only ${up} of the ${kept} that would be left answer, and they could decide nothing: start the others first`,
		);
}

async function untilVoting(
	monitor: Monitor,
	flags: Flags,
	added: readonly ReplicaPlace[],
	leaving: readonly ReplicaId[],
	report: (line: string) => void,
): Promise<void> {
	const findObstacle = () => {
		const {replicas} = monitor.store.getSnapshot();
		const {leader} = monitor;
		const hasNoVote = ({id}: ReplicaPlace) => !leader?.voters.includes(id);
		// The log drops a replica from the list once the new voters have confirmed that they have taken over.
		const remaining = leaving.filter(id => addressOf(monitor.cluster, id));
		if (leader && remaining.length === 0 && !added.some(hasNoVote)) return undefined;
		// Nobody loses a vote before all others have theirs.
		const missing = leader
			? monitor.cluster.replicas.filter(place => !place.isLeaving && hasNoVote(place))
			: added;
		const all = Math.max(...replicas.map(({status}) => status?.messages ?? 0));
		const progress = missing.map(place => {
			const {status, state, description} = replicas.find(({id}) => id === place.id) ?? {};
			const why = state === 'down' ? ` (${description})` : '';
			if (!status) return `r${place.id} at ${formatAddress(place)} does not answer yet${why}`;
			const share = all === 0 ? 100 : Math.floor((100 * status.messages) / all);
			return `r${place.id} has ${share} % of the chat`;
		});
		return progress.join(', ') || 'waiting for the others to decide without them';
	};
	const obstacle = await waitOut(flags, findObstacle, {report, intervalMs: 100});
	if (obstacle !== undefined)
		throw new UserError(
			`${obstacle}: this goes on without this command, and is done when they run; ${monitorAdvice(flags)}`,
			4,
		);
}

const namesOf = (ids: readonly ReplicaId[]): string => ids.map(id => `r${id}`).join(' ');
