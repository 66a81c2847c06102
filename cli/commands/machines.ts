import type {Monitor} from '../../source/chat/admin/monitor/monitor.ts';
import {anyReplicaId, hostAndPort, parseValue} from '../../source/chat/model/argument-types.ts';
import {
	addressOf,
	type ClusterConfig,
	withLowerCaseHost,
	withReplicas,
} from '../../source/chat/model/configuration/cluster.ts';
import {knownReplicasPath, writeKnownReplicas} from '../../source/chat/model/configuration/known-replicas.ts';
import {listOf} from '../../source/chat/model/protocol/event-text.ts';
import type {KnownReplicas} from '../../source/chat/model/protocol/events.ts';
import {cancelChange, isChangePending, withLeaving} from '../../source/chat/model/state/replica-list.ts';
import type {ReplicaPlace} from '../../source/chat/model/state/types.ts';
import {UsageError, UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {formatAddress} from '../../source/common/sockets/address.ts';
import {isLoopback} from '../../source/common/sockets/local-address.ts';
import type {ReplicaId, Slot} from '../../source/consensus/index.ts';
import {programName} from '../../source/program/program-name.ts';
import type {Flags} from '../arguments/flags.ts';
import {monitorAdvice} from '../cluster/advice.ts';
import {administer, pollUntilClear, requireAnswer, withMonitor} from '../cluster/cluster-access.ts';
import {clusterFlags, enrollmentFlags} from '../cluster/cluster-flags.ts';
import {type Context, loadContext, nickOf, patientAtTerminal} from '../cluster/context.ts';
import {requireSecret} from '../cluster/credentials.ts';
import {LocalReplicas} from '../cluster/local-replicas.ts';
import {checkNewAddress, isOwnAddress} from '../cluster/new-address.ts';
import {parseReplicaId} from '../cluster/replica-ids.ts';
import {log, printLine} from '../output.ts';

/** `paxos-chat add HOST:PORT…` */
export const add = (addresses: readonly string[], flags: Flags) => changeMachines([], addresses, flags);

/** `paxos-chat remove ID…` */
export const remove = (ids: readonly string[], flags: Flags) => changeMachines(ids, [], flags);

/** `paxos-chat replace ID=HOST:PORT…`: replaces the given replicas with new ones on other machines. */
export function move(changes: readonly string[], flags: Flags): Promise<void> {
	const pairs = changes.map(change => change.split(/=(.*)/s));
	const ids = pairs.map(([id = '']) => id);
	const addresses = pairs.map(([, to = '']) => to);
	return changeMachines(ids, addresses, flags);
}

/**
 * Commits the new replica list to the log, and waits until the change has taken effect. Prints a summary,
 * also if an earlier command has made the change. Rejects with a UserError if the change is refused or times
 * out.
 */
function changeMachines(
	idTexts: readonly string[],
	addresses: readonly string[],
	flags: Flags,
): Promise<void> {
	return withWorkingCluster(flags, async (monitor, context) => {
		const leaving = idTexts.map(text => parseLeavingId(monitor, text));
		const wanted = newPlaces(monitor.cluster, monitor.known, addresses);
		const started = findStartedChange(monitor, leaving, wanted);
		if (started && isComplete(monitor, {added: started, leaving}))
			return printLine(`${describeChange(started, 'already', leaving)}; nothing was changed`);
		const {slot} = monitor.known;
		const added = started ?? (await startChange(monitor, leaving, wanted, context));
		for (const place of added) await startNew(monitor, place, flags);
		// Somebody may first have to set the new machines up.
		const waiting = added.length > 0 ? patientAtTerminal(flags) : flags;
		if (waiting.timeout !== flags.timeout)
			log(`Ctrl+C only stops the waiting; to undo the change, run: ${cancelCommand(flags)}`);
		await untilVoting(monitor, waiting, {added, leaving, after: slot});
		printLine(describeChange(added, 'now', leaving));
	});
}

const hasLeft = ({cluster, known}: Monitor, id: ReplicaId): boolean =>
	id < known.nextId && !addressOf(cluster, id);

/** Also accepts the id of a former replica, which a repeated command names. */
function parseLeavingId(monitor: Monitor, text: string): ReplicaId {
	const id = anyReplicaId.parse(text);
	return id !== undefined && hasLeft(monitor, id) ? id : parseReplicaId(monitor.cluster, 'ID', text);
}

/**
 * `paxos-chat cancel`: resets the replica list to the current voters, which is an ordinary change in the log.
 */
export function cancel(flags: Flags): Promise<void> {
	return withWorkingCluster(flags, async (monitor, context) => {
		const {known, leader, cluster} = monitor;
		const voters = leader?.voters ?? [];
		if (!isChangePending(known, voters))
			throw new UserError('no added replica is waiting for its vote, so there is nothing to cancel');
		const places = cancelChange(
			known,
			voters,
			(cluster.listed ?? []).map(({id}) => id),
		);
		if (!places)
			throw new UserError(
				`only ${listOf(voters)} vote, so cancelling would shrink the cluster: correct the address with \`replace ID=HOST:PORT\`, or use \`remove\``,
			);
		const kept = places.filter(({isLeaving}) => !isLeaving).map(({id}) => id);
		const dropped = places.filter(({isLeaving}) => isLeaving).map(({id}) => id);
		await decide(monitor, places, context);
		await untilVoting(monitor, flags, {added: [], leaving: dropped, after: known.slot});
		printLine(`the replicas are ${listOf(kept)}; ${describeReleased(dropped)}`);
	});
}

/**
 * Runs `use` with a monitor, unless the cluster has no majority: a change would then stay pending and take
 * effect unexpectedly later.
 */
async function withWorkingCluster(
	flags: Flags,
	use: (monitor: Monitor, context: Context) => Promise<void>,
): Promise<void> {
	const context = await loadContext(flags, {needsData: true});
	await requireSecret(context, 'this');
	return withMonitor(context, async monitor => {
		const {state, why} = await monitor.once();
		requireAnswer(monitor, context);
		// The advice names no command, because a restore during a mere outage would create a second live chat.
		if (state === 'unavailable')
			throw new UserError(`${why}; nothing was changed`, exitCodes.unavailable, {
				advice: 'if a majority is gone for good, see "Backup and restore" in the documentation on storage',
			});
		return use(monitor, context);
	});
}

/**
 * Returns the replicas in the log, or else those in cluster.json, whose addresses may work only from here.
 */
const placesOf = ({known, cluster}: Monitor): readonly ReplicaPlace[] =>
	known.places.length > 0
		? known.places.map(withLowerCaseHost)
		: cluster.replicas.map(place => withLeaving(place, false));

function decide({cluster, known}: Monitor, places: readonly ReplicaPlace[], context: Context): Promise<void> {
	return administer({...context, cluster}, nickOf(context.flags, cluster), {
		type: 'changeReplicas',
		places,
		after: known.slot,
	});
}

/** Returns the new replicas if the log already has this change, so that the command can be repeated. */
function findStartedChange(
	monitor: Monitor,
	leaving: readonly ReplicaId[],
	wanted: readonly ReplicaPlace[],
): readonly ReplicaPlace[] | undefined {
	const places = placesOf(monitor);
	const addresses = wanted.map(formatAddress);
	// A successor has a higher id than the replica that it replaces.
	const added = places.filter(
		place =>
			!place.isLeaving && addresses.includes(formatAddress(place)) && leaving.every(id => id < place.id),
	);
	const areLeaving = leaving.every(id => !places.some(place => place.id === id && !place.isLeaving));
	return added.length === wanted.length && areLeaving ? added : undefined;
}

/** Validates the change and commits it to the log. Resolves with the new replicas. */
async function startChange(
	monitor: Monitor,
	leaving: readonly ReplicaId[],
	added: readonly ReplicaPlace[],
	context: Context,
): Promise<readonly ReplicaPlace[]> {
	const {cluster} = monitor;
	const former = leaving.find(id => hasLeft(monitor, id));
	if (former !== undefined)
		throw new UsageError(
			`r${former} has already left the cluster, whose replicas are ${listOf(cluster.replicas.map(({id}) => id))}`,
		);
	const before = placesOf(monitor).map(place =>
		withLeaving(place, place.isLeaving || leaving.includes(place.id)),
	);
	refuseLossOfMajority(monitor, before.filter(({isLeaving}) => !isLeaving).length, added.length, leaving);
	const places = [...before, ...added];
	const next = withReplicas(cluster, {places});
	for (const {id} of added) await checkNewAddress(addressOf(next, id)!, cluster, context.flags.force, log);
	await decide(monitor, places, context);
	return added;
}

/** Starts a new replica if its address is on this machine, and otherwise reports how to start it. */
async function startNew(monitor: Monitor, place: ReplicaPlace, flags: Flags): Promise<void> {
	const {id, host} = place;
	const seen = monitor.store.replica(id);
	if (seen?.status && seen.state !== 'down') return;
	if (!(await isOwnAddress(place))) {
		const there = enrollmentFlags(flags);
		log(`to start r${id} on ${host}, get a ticket here: ${programName} ticket${clusterFlags(flags)}`);
		log(
			`paste it there, and start the replica: ${programName} enroll --id ${id}${there} && ${programName} cluster ${id}${there}`,
		);
		return;
	}

	// The new process reads its address from DATA. Write it here, as there may be no running replica to do so.
	await pollUntilClear(flags, () =>
		addressOf(monitor.cluster, id) ? undefined : 'the new list has not arrived',
	);
	writeKnownReplicas(knownReplicasPath(flags.data), monitor.known);
	await new LocalReplicas(monitor.cluster, flags, {leaveRunning: true}).restart(id);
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
			throw new UsageError(
				`${text}: this is a single-machine cluster without encryption; to use several machines, create a cluster with their addresses and restore this chat into it`,
			);
		return {id: firstId + index, host, port};
	});
}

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
			`only ${up} of the ${kept} remaining replicas would be up, which is not a majority: start the others first`,
		);
}

/**
 * A change that is in the log. Every replica list from a later slot than `after` reflects it, or has undone
 * it.
 */
type LoggedChange = {
	readonly added: readonly ReplicaPlace[];
	readonly leaving: readonly ReplicaId[];
	readonly after: Slot;
};

function isUndone({added, leaving, after}: LoggedChange, {places, slot}: KnownReplicas): boolean {
	const stays = (id: ReplicaId) => places.some(place => place.id === id && !place.isLeaving);
	return slot > after && (leaving.some(stays) || !added.every(({id}) => stays(id)));
}

/** A removed replica stays in the list until the new voters confirm that they have taken over. */
const isComplete = ({cluster, leader}: Monitor, {added, leaving}: Omit<LoggedChange, 'after'>): boolean =>
	leader !== undefined &&
	added.every(({id}) => leader.voters.includes(id)) &&
	!leaving.some(id => addressOf(cluster, id));

async function untilVoting(monitor: Monitor, flags: Flags, change: LoggedChange): Promise<void> {
	const {added} = change;
	const findObstacle = () => {
		if (isUndone(change, monitor.known))
			throw new UserError(`another command has cancelled or replaced this change; ${monitorAdvice(flags)}`);
		if (isComplete(monitor, change)) return undefined;
		const {replicas} = monitor.store.getSnapshot();
		const {leader} = monitor;
		const hasNoVote = ({id}: ReplicaPlace) => !leader?.voters.includes(id);
		// Outgoing replicas keep their votes until all incoming replicas have become voters.
		const missing = leader
			? monitor.cluster.replicas.filter(place => !place.isLeaving && hasNoVote(place))
			: added;
		const all = Math.max(...replicas.map(({status}) => status?.messages ?? 0));
		const progress = missing.map(place => {
			const {status, state, description} = replicas.find(({id}) => id === place.id) ?? {};
			const why = state === 'down' ? ` (${description})` : '';
			if (!status) return `r${place.id} at ${formatAddress(place)} is not responding yet${why}`;
			const share = all === 0 ? 100 : Math.floor((100 * status.messages) / all);
			return `r${place.id} has ${share}% of the chat`;
		});
		return progress.join(', ') || 'waiting for the remaining replicas to take over';
	};
	const obstacle = await pollUntilClear(flags, findObstacle, {report: log, intervalMs: 100});
	if (obstacle === undefined) return;
	const undoAdvice = added.length > 0 ? `, or undo it: ${cancelCommand(flags)}` : '';
	throw new UserError(
		`${obstacle}: the change stays pending, and completes once the replicas are running; ${monitorAdvice(flags)}${undoAdvice}`,
		exitCodes.unavailable,
	);
}

const cancelCommand = (flags: Flags): string => `${programName} cancel${clusterFlags(flags)}`;

function describeChange(
	added: readonly ReplicaPlace[],
	since: 'now' | 'already',
	leaving: readonly ReplicaId[],
): string {
	return [
		...(added.length > 0 ? [`${listOf(added.map(({id}) => id))}: ${since} voting`] : []),
		...(leaving.length > 0 ? [describeReleased(leaving)] : []),
	].join('; ');
}

const describeReleased = (ids: readonly ReplicaId[]): string =>
	`${listOf(ids)}: no longer in the cluster, may be switched off`;
