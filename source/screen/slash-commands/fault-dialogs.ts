import {neededVoters} from '../../chat/admin/monitor/needed-voters.ts';
import {type ReplicaId, type Slot, viewName} from '../../consensus/index.ts';
import {
	availableVoters,
	currentLeader,
	describeProblem,
	hasQuorum,
	isAccessDenied,
	isNonVoting,
	isUp,
	replicaNames,
	replicaOf,
	type ScreenInput,
	stateOf,
	undecidedMessages,
} from '../cluster-view.ts';

export type Fault =
	| {readonly kind: 'kill' | 'restart' | 'isolate' | 'heal'; readonly ids: readonly ReplicaId[]}
	| {readonly kind: 'loss'; readonly probability: number; readonly ids: readonly ReplicaId[]}
	/** A null `slot` means the leader's next free slot. */
	| {readonly kind: 'skip'; readonly slot: Slot | null};
type FaultOfReplicas = Exclude<Fault, {kind: 'skip'}>;

/** The content of a confirmation dialog, which spells out the consequences of an action. */
export type Confirmation = {
	readonly title: string;
	readonly lines: readonly string[];
	/** Null if the dialog only explains, and has nothing to confirm. */
	readonly confirmLabel: string | null;
	/** Set if the action would leave the cluster without a quorum. */
	readonly stopsService?: true;
};

/** Returns the confirmation dialog for a fault, or the reason why it cannot be injected. */
export function confirmationOf(fault: Fault, input: ScreenInput): Confirmation | {readonly refusal: string} {
	const refusal = refusalOf(fault, input);
	if (refusal !== null) return {refusal};
	if (fault.kind === 'restart' && fault.ids.every(id => isElsewhere(id, input))) {
		const lines = fault.ids.map(id => refusalForReplica(fault, id, input)!);
		return {title: `${replicaNames(fault.ids)} cannot be restarted from here`, lines, confirmLabel: null};
	}

	const confirmation =
		fault.kind === 'skip' ? confirmationForSkip(fault, input) : confirmationForReplicas(fault, input);
	const pending = undecidedMessages(input.client).length;
	const retried = `${pending} of your messages ${pending === 1 ? 'has' : 'have'} no result yet, and will be sent again.`;
	return pending === 0 ? confirmation : {...confirmation, lines: [...confirmation.lines, retried]};
}

function confirmationForSkip(fault: Fault & {kind: 'skip'}, input: ScreenInput): Confirmation {
	const {id, view} = currentLeader(input.monitor);
	const slot = fault.slot === null ? 'its next free slot' : `slot ${fault.slot}`;
	return {
		title: `Skip ${fault.slot === null ? 'a slot' : `slot ${fault.slot}`}?`,
		lines: [
			`r${id}, the leader of view ${viewName(view!)}, skips ${slot}.`,
			`Later messages are decided, but not applied until a no-op fills the hole: r${id} fills it if you heal, and the next leader does if r${id} is killed or times out.`,
		],
		confirmLabel: 'skip it',
	};
}

/** Whether a replica has to be restarted on another machine. */
export const isElsewhere = (id: ReplicaId, {info}: ScreenInput): boolean =>
	Boolean(info.refusalToRestart?.(id));

/** Narrows a fault to the replicas into which it can be injected. */
export const applicablePart = (fault: Fault, input: ScreenInput): Fault =>
	fault.kind === 'skip'
		? fault
		: {...fault, ids: fault.ids.filter(id => refusalForReplica(fault, id, input) === null)};

/** Returns why a fault cannot be injected now, or null if it can. */
export function refusalOf(fault: Fault, input: ScreenInput): string | null {
	const {info, monitor} = input;
	if (hasQuorum(monitor) === null && !isAccessDenied(monitor))
		return 'too few replicas have answered yet: wait a moment';
	if (fault.kind === 'restart') {
		if (fault.ids.length === 0) return 'no replica is down';
		// The dialog has room for the commands to run elsewhere.
		if (fault.ids.every(id => isElsewhere(id, input))) return null;
	} else if (info.faultsDisabledReason !== null) return info.faultsDisabledReason;
	if (fault.kind === 'skip') {
		const {id, view} = currentLeader(monitor);
		if (id === null)
			return view === null ? 'no replica is up' : `view ${viewName(view!)} has no leader yet: wait a moment`;
		return unreachableReason(id, monitor);
	}

	const reasons = fault.ids.map(id => refusalForReplica(fault, id, input));
	return reasons.includes(null) ? null : (reasons[0] ?? 'no replica is up');
}

function refusalForReplica(
	{kind, ids}: FaultOfReplicas,
	id: ReplicaId,
	{info, monitor}: ScreenInput,
): string | null {
	if (kind === 'restart' && replicaOf(monitor, id) !== undefined) return info.refusalToRestart?.(id) ?? null;
	const reason = unreachableReason(id, monitor);
	return reason === null && kind === 'heal' && ids.length === 1 ? skipElsewhereReason(id, monitor) : reason;
}

/** If `healed` has nothing to heal but another replica skips a slot, suggests healing that one. */
function skipElsewhereReason(healed: ReplicaId, {replicas}: ScreenInput['monitor']): string | null {
	const {faults} = replicas.find(({id}) => id === healed)!.status!;
	if (faults === null || faults.isIsolated || faults.loss > 0) return null;
	const other = replicas.find(each => each.id !== healed && isUp(each) && each.status!.skippedSlot !== null);
	return other === undefined
		? null
		: `r${healed} has no faults: r${other.id} skips slot ${other.status!.skippedSlot!.slot}; /heal r${other.id} clears that`;
}

function unreachableReason(id: ReplicaId, monitor: ScreenInput['monitor']): string | null {
	const replica = replicaOf(monitor, id);
	if (replica === undefined) return `there is no r${id}`;
	if (isUp(replica))
		return replica.status?.faults === null
			? `r${id} does not accept fault commands: start it with --faults`
			: null;
	const problem = describeProblem(replica);
	const reason = problem === '' ? '' : ` (${problem})`;
	const state = stateOf(replica);
	if (state === 'denied') return `r${id} denies access${reason}`;
	if (state === 'unseen') return `r${id} does not answer${reason}`;
	return state === 'silent'
		? `r${id} is silent${reason}: /restart r${id} kills and restarts it`
		: `r${id} is ${state === 'down' ? 'already ' : ''}${state}${reason}`;
}

/**
 * Describes a fault's effect, worded for one replica and for several. `areUp` says whether the affected
 * replicas count towards a quorum afterwards; it is undefined if that does not change.
 */
function effectOf(
	fault: FaultOfReplicas,
	ids: readonly ReplicaId[],
	input: ScreenInput,
): {readonly one: string; readonly several: string; readonly areUp?: boolean} {
	switch (fault.kind) {
		case 'kill':
			return {one: 'It stops immediately.', several: 'They stop immediately.', areUp: false};
		case 'restart': {
			const states = ids.map(id => stateOf(replicaOf(input.monitor, id)!));
			if (states.every(state => state === 'down'))
				return {
					one: 'It recovers from its disk.',
					several: 'They recover from their disks.',
					areUp: true,
				};
			return {
				one: 'It is killed, and recovers from its disk.',
				several: 'They are killed and recover from their disks, one after the other.',
				areUp: true,
			};
		}
		case 'heal':
			return {
				one: 'Its isolation, loss and skips are cleared.',
				several: 'Isolation, loss and skips are cleared.',
				areUp: true,
			};
		case 'isolate':
			return {
				one: 'It receives nothing from other replicas; its clients stay connected.',
				several: 'They receive nothing from other replicas; their clients stay connected.',
				areUp: false,
			};
		case 'loss': {
			const {probability} = fault;
			if (probability === 1) return effectOf({kind: 'isolate', ids}, ids, input);
			const all = 'all messages from other replicas again';
			if (probability === 0)
				return {one: `It receives ${all}.`, several: `They receive ${all}.`, areUp: true};
			const share = `${lossText(probability)}. The service slows down but keeps working`;
			return {one: `Inbound, ${share}.`, several: `Inbound, ${share}.`};
		}
	}
}

function confirmationForReplicas(fault: FaultOfReplicas, input: ScreenInput): Confirmation {
	const {monitor, info} = input;
	const ids = fault.ids.filter(id => refusalForReplica(fault, id, input) === null);
	const {one, several, areUp} = effectOf(fault, ids, input);
	const before = availableVoters(monitor);
	const leaving = before.filter(id => ids.includes(id));
	// Running replicas are restarted one by one, so only one is unavailable at a time.
	const missing = fault.kind === 'restart' ? leaving.slice(0, 1) : areUp === false ? leaving : [];
	const after = [...new Set([...before, ...(areUp ? ids : [])])].filter(id => !missing.includes(id));
	const needed = neededVoters(monitor.replicas);
	const stopsService = before.length >= needed && after.length < needed;
	const {id: leader, view} = currentLeader(monitor);
	const roleOf = (id: ReplicaId) => {
		const replica = replicaOf(monitor, id)!;
		if (id === leader) return `the LEADER of view ${viewName(view!)}`;
		if (!isUp(replica)) return stateOf(replica);
		return isNonVoting(replica) ? 'a replica without a vote' : 'a follower';
	};
	const [first = 0] = ids;
	const isOne = ids.length === 1;
	const names = replicaNames(ids);
	const verb = verbOf(fault);
	const title = `${verb.charAt(0).toUpperCase()}${verb.slice(1)} ${isOne ? 'replica' : 'replicas'} ${names}?`;
	return {
		title: stopsService ? `${title}  THIS STOPS THE SERVICE` : title,
		lines: [
			isOne
				? `r${first} is ${roleOf(first)}. ${one}`
				: `${several}${ids.some(id => id === leader) ? ` r${leader} is ${roleOf(leader!)}.` : ''}`,
			...fault.ids.filter(id => !ids.includes(id)).map(id => refusalForReplica(fault, id, input)!),
			`Up now: ${before.length} of ${info.replicaCount} (${replicaNames(before)}). After: ${after.length} of ${info.replicaCount}, ${after.length >= needed ? 'quorum OK' : 'NO QUORUM'}.`,
			...(stopsService ? ['Nothing can be decided until enough replicas are back.'] : []),
		],
		confirmLabel: `${verb} ${isOne ? names : `${ids.length} replicas`}`,
		...(stopsService ? {stopsService} : {}),
	};
}

const verbOf = (fault: FaultOfReplicas): string =>
	fault.kind === 'loss' ? `lose ${formatPercent(fault.probability)} at` : fault.kind;

const formatPercent = (share: number): string => `${Math.round(share * 1000) / 10}%`;
/** Phrases a loss rate as a ratio: `1 in 5 messages does not arrive`. */
function lossText(share: number): string {
	const denominator =
		[2, 3, 4, 5, 10, 20].find(each => Math.abs(share * each - Math.round(share * each)) < 0.001) ?? 100;
	const lost = Math.round(share * denominator);
	return `${lost} in ${denominator} messages ${lost === 1 ? 'does' : 'do'} not arrive`;
}

/** Describes a fault for notices and events, for example `kill r0 r1`. */
export const describeFault = (fault: Fault): string =>
	fault.kind === 'skip'
		? `skip ${fault.slot === null ? 'the next slot' : `slot ${fault.slot}`}`
		: `${verbOf(fault)} ${replicaNames(fault.ids)}`;
