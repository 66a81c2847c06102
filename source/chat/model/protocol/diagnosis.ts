/**
 * The one place that decides why the chat waits. Replicas, clients and monitors call `diagnose` with the
 * facts that they have, and diagnosis-text.ts puts the result into words.
 */

import {majorityOf, type ReplicaId, type Slot, type View, viewInEpoch} from '../../../consensus/index.ts';
import {isCutOff, type ServiceState, type SlowDisk, type Status} from './events.ts';

/** A replica's report on its own state. Clients are not told the optional fields. */
type SelfReport = Omit<ServiceState, 'position'> &
	Partial<Pick<Status, 'isSuspecting' | 'faults' | 'isDiskLow'>>;

/** The state of one replica, as far as an observer knows it. */
export type ReplicaFacts = {readonly id: ReplicaId} & (
	| {readonly contact: 'reporting'; readonly report: SelfReport}
	/**
	 * - `stopped`: its machine says that nothing listens on its port.
	 * - `unreachable`: it does not answer, which may be the fault of the process or of the network.
	 * - `unseen`: it does not answer the observer, but is connected to its peers.
	 * - `voteless`: the observer, another replica, hears it, but its storage has no vote.
	 * - `unknown`: the observer has not asked it.
	 */
	| {readonly contact: 'stopped' | 'unreachable' | 'unseen' | 'voteless' | 'unknown'}
);

type Replicas = {readonly replicas: readonly ReplicaId[]};
/** How many of the `voters` are known to be available, and how many are `needed` for a decision. */
type Count = {readonly available: number; readonly voters: number; readonly needed: number};
type SlowDisks = {readonly code: 'slowDisk'; readonly disks: readonly SlowDisk[]};

/** The reason why no message can be decided. */
export type Outage =
	/** A new cluster waits for its replicas to be started or, if `replicasToStart` is 0, to get their votes. */
	| {readonly code: 'founding'; readonly replicasToStart: number; readonly f: number}
	/** Too few voters are left, because these are stopped. */
	| ({readonly code: 'tooFewRunning'} & Replicas & Count)
	/** Enough replicas are running, but these have no vote. The `absent` voters, if any, do not answer. */
	| ({readonly code: 'tooFewVoting'; readonly absent: readonly ReplicaId[]} & Replicas & Count)
	/** Enough voters are running, but these do not hear a majority. */
	| ({readonly code: 'cutOff'} & Replicas)
	/** These voters are not heard from, and the facts do not show why. */
	| ({readonly code: 'noQuorum'} & Replicas & Count)
	| SlowDisks
	| ({readonly code: 'fullDisk'; readonly f: number} & Replicas)
	/** `isSkipped` is true if the leader has left the hole by fault injection. */
	| {readonly code: 'hole'; readonly slot: Slot; readonly isSkipped: boolean}
	/** `view` has no leader yet or, if `isLeaderLost`, its leader has failed or is suspected. */
	| {readonly code: 'electing'; readonly view: View; readonly isLeaderLost: boolean};

/** A problem of single replicas, which need not stop the chat. */
export type Warning =
	| SlowDisks
	| {readonly code: 'catchingUp'; readonly replica: ReplicaId; readonly slots: number}
	| {
			readonly code: 'down' | 'noVote' | 'cutOff' | 'leaderless' | 'messageLoss' | 'lowDisk';
			readonly replica: ReplicaId;
	  };

/** `outage` is null if messages are decided, as far as the observer can tell. */
export type Diagnosis = {readonly outage: Outage | null; readonly warnings: readonly Warning[]};

type Witness = SelfReport & {readonly id: ReplicaId};

/**
 * Diagnoses a cluster that tolerates `f` failures, from the facts about each of its replicas. It names a
 * cause only if the facts show it.
 */
export function diagnose(replicas: readonly ReplicaFacts[], f: number): Diagnosis {
	const witnesses = replicas.flatMap(each => ('report' in each ? [{...each.report, id: each.id}] : []));
	const disks = slowDisksOf(witnesses);
	const slowDisks: readonly Warning[] = disks.length > 0 ? [{code: 'slowDisk', disks}] : [];
	return {
		outage: findOutage(replicas, witnesses, disks, f),
		warnings: [...slowDisks, ...replicas.flatMap(each => warningOf(each, disks) ?? [])],
	};
}

/** Merges the reports of slow disks. A replica knows its own disk better than its peers do. */
function slowDisksOf(witnesses: readonly Witness[]): readonly SlowDisk[] {
	const disks = witnesses.flatMap(({id, slowDisks}) =>
		slowDisks.filter(({replica}) => replica === id || !witnesses.some(other => other.id === replica)),
	);
	return [...new Map(disks.map(disk => [disk.replica, disk])).values()].sort(
		(one, other) => one.replica - other.replica,
	);
}

function findOutage(
	replicas: readonly ReplicaFacts[],
	witnesses: readonly Witness[],
	disks: readonly SlowDisk[],
	f: number,
): Outage | null {
	// Replicas may be joining or leaving, so the longest log names the voters.
	const [newest] = witnesses.toSorted((one, other) => other.appliedSlot - one.appliedSlot);
	const founder = witnesses.find(({replicasToStart}) => replicasToStart !== null);
	if (founder && founder.appliedSlot === newest!.appliedSlot)
		return {code: 'founding', replicasToStart: founder.replicasToStart!, f};
	const voters = newest?.voters.length ? newest.voters : replicas.map(({id}) => id);
	const shortage = findShortage(voters, replicas, witnesses);
	if (shortage || witnesses.length === 0) return shortage;

	// A slow disk holds back heartbeats and votes, which looks like a broken link, an election or a hole.
	const slowDisk: Outage = {code: 'slowDisk', disks};
	const slow = disks.map(({replica}) => replica);
	const needed = majorityOf(voters.length);
	const witness = bestOf(witnesses.filter(each => each.hasQuorum && !isCutOff(each.faults ?? null)));
	if (witness === undefined) {
		const isStalled = witnesses.some(
			({activeVoters}) =>
				voters.filter(id => activeVoters.includes(id) || slow.includes(id)).length >= needed,
		);
		return isStalled && slow.length > 0 ? slowDisk : explainSilence(voters, witnesses);
	}

	const {activeVoters, fullDisks, hole, isHoleSkipped, view} = witness;
	if (fullDisks.length > 0) return {code: 'fullDisk', replicas: fullDisks, f};
	if (hole !== null && isHoleSkipped) return {code: 'hole', slot: hole, isSkipped: true};
	const stall = findStall(witness, replicas);
	if (stall === null) return null;
	const expectedLeader = witness.voters[viewInEpoch(view) % witness.voters.length];
	const isDelayed =
		activeVoters.filter(id => !slow.includes(id)).length < needed || slow.some(id => id === expectedLeader);
	return isDelayed && slow.length > 0 ? slowDisk : stall;
}

/** Returns the witness in the newest view, preferably its leader. */
const bestOf = (witnesses: readonly Witness[]): Witness | undefined =>
	witnesses.toSorted(
		(one, other) =>
			other.view - one.view || Number(other.leader === other.id) - Number(one.leader === one.id),
	)[0];

/** Finds out whether the voters that are known to be unavailable leave too few for a majority. */
function findShortage(
	voters: readonly ReplicaId[],
	replicas: readonly ReplicaFacts[],
	witnesses: readonly Witness[],
): Outage | null {
	const votersIn = (list: ReadonlyArray<{readonly id: ReplicaId}>) =>
		list.map(({id}) => id).filter(id => voters.includes(id));
	const stopped = votersIn(replicas.filter(({contact}) => contact === 'stopped'));
	const unreachable = votersIn(replicas.filter(({contact}) => contact === 'unreachable'));
	const voteless = votersIn(
		replicas.filter(each =>
			'report' in each ? each.report.role === 'nonVoting' : each.contact === 'voteless',
		),
	);
	const isolated = votersIn(witnesses.filter(({faults = null}) => isCutOff(faults)));
	const needed = majorityOf(voters.length);
	const without = (...lists: ReadonlyArray<readonly ReplicaId[]>): Count => ({
		available: voters.length - new Set(lists.flat()).size,
		voters: voters.length,
		needed,
	});
	const count = without(stopped, unreachable, voteless, isolated);
	if (count.available >= needed) return null;
	if (without(stopped).available < needed)
		return {code: 'tooFewRunning', replicas: stopped, ...without(stopped)};
	const absent = voters.filter(id => stopped.includes(id) || unreachable.includes(id));
	if (without(absent).available < needed) return {code: 'noQuorum', replicas: absent, ...without(absent)};
	return without(absent, voteless).available < needed
		? {code: 'tooFewVoting', replicas: voteless, absent, ...without(absent, voteless)}
		: {code: 'cutOff', replicas: isolated};
}

/** Explains why no witness hears a majority, although no shortage of voters is known. */
function explainSilence(voters: readonly ReplicaId[], witnesses: readonly Witness[]): Outage {
	const needed = majorityOf(voters.length);
	const running = witnesses.filter(({id, role}) => voters.includes(id) && role !== 'nonVoting');
	const {activeVoters, view, isStarting} = bestOf(witnesses)!;
	if (isStarting || running.some(each => each.isStarting))
		return {code: 'electing', view, isLeaderLost: false};
	if (running.length >= needed) return {code: 'cutOff', replicas: running.map(({id}) => id)};
	const replicas = voters.filter(id => !activeVoters.includes(id) && !witnesses.some(each => each.id === id));
	return {code: 'noQuorum', replicas, available: activeVoters.length, voters: voters.length, needed};
}

/** Finds what keeps a witness that hears a majority from making progress. */
function findStall(witness: Witness, replicas: readonly ReplicaFacts[]): Outage | null {
	const {hole, isSuspecting, leader, view} = witness;
	if (leader === null) return {code: 'electing', view, isLeaderLost: false};
	const facts = replicas.find(({id}) => id === leader);
	const hasFailed =
		facts?.contact === 'reporting'
			? !facts.report.hasQuorum || isCutOff(facts.report.faults ?? null)
			: facts?.contact === 'stopped' || facts?.contact === 'unreachable';
	if (hole !== null && !hasFailed) return {code: 'hole', slot: hole, isSkipped: false};
	return hasFailed || isSuspecting ? {code: 'electing', view, isLeaderLost: true} : null;
}

function warningOf(facts: ReplicaFacts, disks: readonly SlowDisk[]): Warning | undefined {
	const replica = facts.id;
	if (facts.contact === 'unknown' || facts.contact === 'voteless') return undefined;
	if (facts.contact !== 'reporting') return {code: 'down', replica};
	const {faults = null, hasQuorum, isDiskLow, isStarting, leader, role, slotsBehind} = facts.report;
	if (role === 'nonVoting') return {code: 'noVote', replica};
	if (isCutOff(faults) || (!hasQuorum && !isStarting && disks.length === 0)) return {code: 'cutOff', replica};
	if (slotsBehind > 0) return {code: 'catchingUp', replica, slots: slotsBehind};
	if (leader === null) return {code: 'leaderless', replica};
	if (faults?.loss) return {code: 'messageLoss', replica};
	return isDiskLow ? {code: 'lowDisk', replica} : undefined;
}
