import type {ChatJournalEntry, SubmittedRequest} from '../../source/chat/model/state/types.ts';
import type {Configuration, ReplicaOptions, Slot} from '../../source/consensus/index.ts';
import {epochOf, firstViewOf} from '../../source/consensus/index.ts';
import {findViolation} from './invariants.ts';
import type {Scope} from './scopes.ts';
import {type NodeState, StateSpace, type StepResult} from './state-space.ts';
import type {Step} from './stepped-replica.ts';

export const clientNames = ['ada', 'bob'] as const;
export type ClientName = (typeof clientNames)[number];

/** The shortest timeouts that the core allows. */
const options: Omit<ReplicaOptions, 'id' | 'storageId'> = {
	heartbeatTicks: 1,
	suspicionTimeoutTicks: 2,
	staggerTicks: 4,
	holeTimeoutTicks: 2,
	skipHoldTicks: 3,
	windowSlots: 4,
	batchRequests: 4,
	batchBytes: 2000,
	retainBytes: 0,
	backlogBytes: 1_000_000,
	queueRequests: 8,
	skipSlots: [],
};

/** Parses voters from a string such as '0a 1b': replica 0 with storage a, and replica 1 with storage b. */
export const parseVoters = (text: string): Configuration['voters'] =>
	text.split(' ').map(name => ({id: Number(name[0]), storageId: name.slice(1).repeat(32)}));

/**
 * A state of the whole cluster: its nodes, the packets in transit, and the remaining budget of each event. A
 * node is a replica with a particular storage; several nodes may share a replica id and run at the same time.
 */
export type ClusterState = {
	readonly nodeStates: readonly NodeState[];
	/**
	 * The sorted indices of the distinct packets in transit. Sending one that is already in transit changes
	 * nothing.
	 */
	readonly packets: readonly number[];
	readonly remaining: readonly number[];
};
const boundedEvents = [
	'crashes',
	'suspicions',
	'campaigns',
	'heartbeats',
	'duplicates',
	'logRequests',
	'checkpoints',
	'faultCommands',
] as const satisfies readonly (keyof Scope)[];
/**
 * A kind of event that may occur only a limited number of times. A number stands for one client's submissions
 * or for one change of voters.
 */
type BoundedEvent = (typeof boundedEvents)[number] | number;

/** A transition: consecutive steps of one node, and the event budgets that they consume. */
export type Transition = {
	/** The index of the node that takes the steps. */
	readonly owner: number;
	readonly steps: readonly number[];
	readonly costs: readonly BoundedEvent[];
	/** The packet that the node receives, if any. */
	readonly packet?: number;
};

/** Enumerates the transitions of a state within the bounds of a scope, and their results. */
export class Transitions {
	readonly space: StateSpace;
	/** The slot that opened the session of each client. */
	readonly sessionSlots = new Map<string, Slot>();
	readonly first: Configuration;
	readonly #scope: Scope;
	readonly #receiveSteps: number[] = [];
	readonly #write: number;
	readonly #changes: readonly number[];

	constructor(scope: Scope) {
		this.#scope = scope;
		const storages = parseVoters(scope.nodes);
		this.first = {epoch: 0, voters: storages.slice(0, scope.firstVoters)};
		const founding: ChatJournalEntry = {
			type: 'decided',
			slot: 1,
			value: {at: 0, requests: [], next: this.first},
		};
		this.space = new StateSpace(
			storages.map((storage, index) => ({
				options: {...options, ...storage},
				first: index < scope.firstVoters ? [founding] : [],
			})),
		);
		this.#write = this.space.numberOf({type: 'write'});
		this.#changes = scope.changes.map(text =>
			this.space.numberOf({type: 'change', voters: parseVoters(text)}),
		);
	}

	/** The state in which no replica has ever run and all budgets are full. */
	get neverStarted(): ClusterState {
		const scope = this.#scope;
		const remaining = [
			...boundedEvents.map(kind => scope[kind]),
			...scope.submissions,
			...this.#changes.map(() => 1),
		];
		return {nodeStates: this.space.neverStarted(), packets: [], remaining};
	}

	/** Returns the client's message, or a request to open its session if it has none. */
	requestOf(client: string): SubmittedRequest {
		const session = this.sessionSlots.get(client);
		if (session === undefined) return openingOf(client);
		return {
			type: 'message',
			client: sessionIdOf(client),
			session,
			sequence: 1,
			nick: client,
			text: `${client} speaks`,
		};
	}

	/** Yields all transitions from a state, with their results. */
	*transitionsFrom(state: ClusterState): Generator<readonly [Transition, StepResult]> {
		for (const first of this.#firstTransitions(state)) yield* this.#completeWrites(state, first);
	}

	*#firstTransitions({nodeStates, packets, remaining}: ClusterState): Generator<Transition> {
		const isLeft = (kind: BoundedEvent) => remaining[indexOf(kind)]! > 0;
		const bounded = (owner: number, kind: BoundedEvent, ...steps: readonly Step[]): Transition[] =>
			isLeft(kind) ? [{owner, steps: steps.map(step => this.space.numberOf(step)), costs: [kind]}] : [];
		for (const nodeState of nodeStates) {
			const {owner, isWriting, isLeading} = nodeState;
			if (!nodeState.isAlive) {
				yield {owner, steps: [this.space.numberOf({type: 'start'})], costs: []};
				continue;
			}

			if (isWriting) yield {owner, steps: [this.#write], costs: []};
			for (const isKept of [false, true]) yield* bounded(owner, 'crashes', {type: 'crash', isKept});
			yield* bounded(owner, 'suspicions', {type: 'suspect'});
			yield* bounded(owner, 'campaigns', {type: 'campaign'});
			yield* bounded(owner, 'heartbeats', {type: 'heartbeat'});
			if (nodeState.canCheckpoint) yield* bounded(owner, 'checkpoints', {type: 'checkpoint'});
			if (isLeading)
				for (const type of ['skip', 'heal'] as const) yield* bounded(owner, 'faultCommands', {type});
			for (const [index, client] of clientNames.entries())
				yield* bounded(owner, index, {type: 'submit', request: this.requestOf(client)});
			if (isLeading)
				for (const [index, step] of this.#changes.entries()) {
					const cost = clientNames.length + index;
					if (isLeft(cost)) yield {owner, steps: [step], costs: [cost]};
				}

			yield* this.#logRequests(nodeState, nodeStates, bounded);
		}

		for (const packet of packets) {
			const owner = this.space.packets[packet]!.to;
			if (!nodeStates[owner]!.isAlive) continue;
			const steps = [this.receiveStepOf(packet)];
			yield {owner, steps, packet, costs: []};
			if (isLeft('duplicates')) yield {owner, steps, packet, costs: ['duplicates']};
		}
	}

	/** Yields a log request from this node to every live peer that is ahead of it. */
	*#logRequests(
		{owner, storage, deliveredSlot}: NodeState,
		nodeStates: readonly NodeState[],
		bounded: (owner: number, kind: BoundedEvent, ...steps: readonly Step[]) => Transition[],
	): Generator<Transition> {
		for (const peer of nodeStates) {
			if (peer.owner === owner || peer.storage.id === storage.id) continue;
			if (!peer.isAlive || peer.deliveredSlot <= deliveredSlot) continue;
			const messages = [{type: 'logRequest', fromSlot: deliveredSlot + 1} as const];
			yield* bounded(peer.owner, 'logRequests', {type: 'receive', from: storage.id, messages});
		}
	}

	/**
	 * If the scope has `writes: 'first'`, a transition continues until all writes are done, or until a crash
	 * during one of them.
	 */
	*#completeWrites(state: ClusterState, first: Transition): Generator<readonly [Transition, StepResult]> {
		let transition = first;
		const [step, ...steps] = transition.steps;
		let result: StepResult = this.space.resultOf(state.nodeStates[transition.owner]!, step!);
		for (const next of steps) if (result.broken === undefined) result = this.#continueWith(result, next);
		const crashes = first.costs.includes('crashes') ? 1 : 0;
		const mayCrash = state.remaining[indexOf('crashes')]! > crashes && this.#scope.writes === 'first';
		while (this.#scope.writes === 'first' && result.broken === undefined && result.next.isWriting) {
			for (const isKept of mayCrash ? [false, true] : []) {
				const crash = this.space.numberOf({type: 'crash', isKept});
				yield [
					{...transition, steps: [...transition.steps, crash], costs: [...transition.costs, 'crashes']},
					this.#continueWith(result, crash),
				];
			}

			transition = {...transition, steps: [...transition.steps, this.#write]};
			result = this.#continueWith(result, this.#write);
		}

		yield [transition, result];
	}

	#continueWith({next, sent}: Exclude<StepResult, {broken: string}>, step: number): StepResult {
		const result = this.space.resultOf(next, step);
		return result.broken === undefined ? {next: result.next, sent: [...sent, ...result.sent]} : result;
	}

	/**
	 * Returns the state after a transition, or undefined if it exceeds the scope's bounds or the transition
	 * only consumed a packet.
	 */
	nextState(
		state: ClusterState,
		{owner, costs, packet}: Transition,
		result: StepResult,
	): ClusterState | undefined {
		if (result.broken !== undefined) return undefined;
		const {next, sent} = result;
		if (next.view - firstViewOf(epochOf(next.view)) >= this.#scope.views) return undefined;
		if (next === state.nodeStates[owner] && sent.every(each => state.packets.includes(each)))
			return undefined;
		const remaining = [...state.remaining];
		for (const cost of costs) remaining[indexOf(cost)]!--;
		const nodeStates = state.nodeStates.with(owner, next);
		const packets = new Set(state.packets);
		if (packet !== undefined && !costs.includes('duplicates')) packets.delete(packet);
		for (const each of sent) packets.add(each);
		for (const each of packets) {
			const isNew = sent.includes(each) || this.space.packets[each]!.to === owner;
			if (isNew && this.#isObsolete(nodeStates, each)) packets.delete(each);
		}

		return {nodeStates, packets: [...packets].sort((one, other) => one - other), remaining};
	}

	/** Returns true if the packet is from an older view than its receiver's, and the real code ignores it. */
	#isObsolete(nodeStates: readonly NodeState[], packet: number): boolean {
		const {to, view} = this.space.packets[packet]!;
		const nodeState = nodeStates[to]!;
		if (view >= nodeState.promisedView || !nodeState.isAlive) return false;
		const result = this.space.resultOf(nodeState, this.receiveStepOf(packet));
		return result.broken === undefined && result.next === nodeState && result.sent.length === 0;
	}

	receiveStepOf(packet: number): number {
		const known = this.#receiveSteps[packet];
		if (known !== undefined) return known;
		const {from, messages} = this.space.packets[packet]!;
		const step = this.space.numberOf({type: 'receive', from: this.space.storages[from]!.id, messages});
		this.#receiveSteps[packet] = step;
		return step;
	}

	/**
	 * Returns the invariant that a transition violates, if any. Skips the check if the transition added no
	 * observations.
	 */
	findViolation({nodeStates}: ClusterState, owner: number, result: StepResult): string | undefined {
		if (result.broken !== undefined) return result.broken;
		const before = nodeStates[owner]!.observations;
		const {voted, proposed, applied} = result.next.observations;
		const isSame =
			voted.size === before.voted.size &&
			proposed.size === before.proposed.size &&
			applied.size === before.applied.size;
		return isSame ? undefined : findViolation(nodeStates.with(owner, result.next), this.first);
	}
}

const indexOf = (kind: BoundedEvent): number =>
	typeof kind === 'number' ? boundedEvents.length + kind : boundedEvents.indexOf(kind);

const sessionIdOf = (client: string) => Buffer.from(client).toString('hex').padEnd(32, '0');
export const openingOf = (client: string): SubmittedRequest => ({
	type: 'openSession',
	client: sessionIdOf(client),
	nonce: `${client} is here`,
	nick: client,
});
