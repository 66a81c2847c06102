import type {ChatPeerMessage} from '../../source/chat/model/protocol/messages.ts';
import type {ChatJournalEntry} from '../../source/chat/model/state/types.ts';
import type {ReplicaOptions, Slot, View} from '../../source/consensus/index.ts';
import {epochOf} from '../../source/consensus/index.ts';
import type {ObservedNode} from './invariants.ts';
import {nameOf, type SentPacket, type Step, SteppedReplica} from './stepped-replica.ts';

/**
 * The state of one replica, shared by all paths that reach the same fingerprint. `previous` and `step` record
 * the first such path.
 */
export type NodeState = ObservedNode & {
	/** Index in `StateSpace.nodeStates`. */
	readonly number: number;
	/** The index of the node that is in this state. */
	readonly owner: number;
	readonly fingerprint: string;
	readonly previous: NodeState | undefined;
	readonly step: Step | undefined;
	readonly isAlive: boolean;
	readonly isWriting: boolean;
	readonly canCheckpoint: boolean;
	readonly isLeading: boolean;
	readonly deliveredSlot: Slot;
	readonly view: View;
	readonly promisedView: View;
	readonly results: Map<number, StepResult>;
};

/** The result of a step: the next state and the packets sent, or the violated invariant. */
export type StepResult =
	| {readonly next: NodeState; readonly sent: readonly number[]; readonly broken?: undefined}
	| {readonly broken: string};

/** A node's options, and in `first` the initial entries of its journal. */
export type NodeSetup = {readonly options: ReplicaOptions; readonly first: readonly ChatJournalEntry[]};

export type Packet = {
	/** The index of the sending node; `to` is that of the receiver. */
	readonly from: number;
	readonly to: number;
	readonly messages: readonly ChatPeerMessage[];
	/**
	 * The highest view among the packet's messages; infinite if any has no view, and so never becomes stale.
	 */
	readonly view: View;
};

/**
 * The maximum number of replica instances cached by state, which saves replaying the path for the next step.
 */
const maxCachedReplicas = 3000;
/** When two paths reach the same state, one such case in this many is kept for `recheck`. */
const mergeSampleInterval = 3;

/**
 * All replica states found so far, and the results of their steps. Clusters have far fewer distinct replica
 * states than cluster states. So the real code runs once per replica state and step, and a cluster state is
 * only a few numbers.
 */
export class StateSpace {
	readonly nodeStates: NodeState[] = [];
	readonly packets: Packet[] = [];
	readonly steps: Step[] = [];
	/**
	 * A sample of the states that were reached by a second path, each with its predecessor and step on that
	 * path.
	 */
	readonly #merges: {readonly known: NodeState; readonly before: NodeState; readonly step: Step}[] = [];
	#mergeCount = 0;
	readonly #nodes: readonly NodeSetup[];
	readonly #nodeStatesByFingerprint = new Map<string, NodeState>();
	readonly #packetsByText = new Map<string, number>();
	readonly #stepsByText = new Map<string, number>();
	readonly #cachedReplicas = new Map<NodeState, SteppedReplica>();

	constructor(nodes: readonly NodeSetup[]) {
		this.#nodes = nodes;
	}

	get storages(): readonly ObservedNode['storage'][] {
		return this.#nodes.map(({options}) => options);
	}

	neverStarted(): readonly NodeState[] {
		return this.#nodes.map((_, owner) =>
			this.#internNodeState(this.#create(owner), owner, undefined, undefined),
		);
	}

	#create(owner: number): SteppedReplica {
		const {options, first} = this.#nodes[owner]!;
		return new SteppedReplica(options, first);
	}

	/** Interns a step and returns its index, for `resultOf`. */
	numberOf(step: Step): number {
		return intern(this.#stepsByText, this.steps, JSON.stringify(step), () => step);
	}

	resultOf(nodeState: NodeState, step: number): StepResult {
		const known = nodeState.results.get(step);
		if (known) return known;
		const result = this.#execute(nodeState, step);
		nodeState.results.set(step, result);
		return result;
	}

	/** Returns the steps that lead from the start to this state. */
	static pathTo(nodeState: NodeState): Step[] {
		const steps: Step[] = [];
		for (let at: NodeState | undefined = nodeState; at?.step; at = at.previous) steps.push(at.step);
		return steps.reverse();
	}

	/**
	 * Checks that equal fingerprints mean equal behaviour. For a sample of states that two paths reach, replays
	 * the second path and repeats every step that was tried after the first. Returns the number of steps
	 * checked; throws if a result differs.
	 */
	recheck(): number {
		let checked = 0;
		for (const {known, before, step} of this.#merges) {
			for (const [next, result] of known.results) {
				const replica = this.#replay([...StateSpace.pathTo(before), step], known.owner);
				checked++;
				const found = this.#describeResult(replica, this.steps[next]!, known.owner);
				const expected = result.broken ?? `${result.sent.join(' ')} ${result.next.fingerprint}`;
				if (found !== expected)
					throw new Error(`not the same after ${JSON.stringify(this.steps[next])}: ${found}, ${expected}`);
			}
		}

		return checked;
	}

	#describeResult(replica: SteppedReplica, step: Step, owner: number): string {
		try {
			const sent = replica.takeStep(step).flatMap(each => this.#internPackets(owner, each));
			return `${sent.join(' ')} ${owner}${replica.fingerprint()}`;
		} catch (error) {
			return (error as Error).message;
		}
	}

	#onMerge(known: NodeState, before: NodeState, step: Step) {
		if (this.#mergeCount++ % mergeSampleInterval === 0) this.#merges.push({known, before, step});
	}

	#replay(steps: readonly Step[], owner: number): SteppedReplica {
		const replica = this.#create(owner);
		for (const step of steps) replica.takeStep(step);
		return replica;
	}

	#execute(nodeState: NodeState, step: number): StepResult {
		const replica = this.#replicaAt(nodeState);
		try {
			const sent = replica
				.takeStep(this.steps[step]!)
				.flatMap(each => this.#internPackets(nodeState.owner, each));
			const next = this.#internNodeState(replica, nodeState.owner, nodeState, this.steps[step]);
			if (next.previous !== nodeState && next !== nodeState)
				this.#onMerge(next, nodeState, this.steps[step]!);
			this.#cache(next, replica);
			return {next, sent};
		} catch (error) {
			return {broken: (error as Error).message};
		}
	}

	#replicaAt(nodeState: NodeState): SteppedReplica {
		const cached = this.#cachedReplicas.get(nodeState);
		if (cached) {
			this.#cachedReplicas.delete(nodeState);
			return cached;
		}

		return this.#replay(StateSpace.pathTo(nodeState), nodeState.owner);
	}

	#cache(nodeState: NodeState, replica: SteppedReplica) {
		this.#cachedReplicas.set(nodeState, replica);
		if (this.#cachedReplicas.size <= maxCachedReplicas) return;
		const [oldest] = this.#cachedReplicas.keys();
		this.#cachedReplicas.delete(oldest!);
	}

	#internNodeState(
		replica: SteppedReplica,
		owner: number,
		previous: NodeState | undefined,
		step: Step | undefined,
	): NodeState {
		const fingerprint = `${owner}${replica.fingerprint()}`;
		const known = this.#nodeStatesByFingerprint.get(fingerprint);
		if (known) return known;
		const {voted, proposed, applied} = replica;
		const storage = this.#nodes[owner]!.options;
		const nodeState: NodeState = {
			number: this.nodeStates.length,
			owner,
			name: nameOf(storage),
			storage,
			fingerprint,
			previous,
			step,
			isAlive: replica.isAlive,
			isWriting: replica.isWriting,
			canCheckpoint: replica.can('checkpoint'),
			isLeading: replica.isLeading,
			deliveredSlot: replica.deliveredSlot,
			view: replica.view,
			promisedView: replica.promisedView,
			observations: {voted: new Map(voted), proposed: new Map(proposed), applied: new Map(applied)},
			results: new Map(),
		};
		this.nodeStates.push(nodeState);
		this.#nodeStatesByFingerprint.set(fingerprint, nodeState);
		return nodeState;
	}

	/** Interns one packet for each receiving node. Nodes that share a replica id each get a copy. */
	#internPackets(from: number, {to, messages}: SentPacket): number[] {
		const text = JSON.stringify(messages);
		const view = Math.max(
			...messages.map(message => ('view' in message ? message.view : Number.POSITIVE_INFINITY)),
		);
		return this.#nodes.flatMap(({options, first}, receiver) => {
			const isReceiver = to === 'all' ? options.id !== this.#nodes[from]!.options.id : options.id === to;
			// Non-voters get no epoch 0 packets, and catch up by requesting the log. This prunes states soundly,
			// since packets may be lost anyway.
			if (!isReceiver || (first.length === 0 && epochOf(view) === 0)) return [];
			return intern(this.#packetsByText, this.packets, `${from}>${receiver} ${text}`, () => ({
				from,
				to: receiver,
				messages: JSON.parse(text) as readonly ChatPeerMessage[],
				view,
			}));
		});
	}
}

function intern<Item>(numbers: Map<string, number>, items: Item[], text: string, make: () => Item): number {
	const known = numbers.get(text);
	if (known !== undefined) return known;
	numbers.set(text, items.length);
	return items.push(make()) - 1;
}
