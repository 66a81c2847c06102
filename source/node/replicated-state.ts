import {type Configuration, noVoters, type ReplicaId, type Slot, type Value} from '../consensus/index.ts';
import {chainStart, nextHash} from '../replication/replica/hash-chain.ts';
import {RecentHashes} from '../replication/replica/recent-hashes.ts';
import {type NodeOptions, refusePromise} from './options.ts';
import type {Change, Member, Request} from './requests.ts';
import {toJson} from './to-json.ts';

/** What the cluster replicates. */
export type StateMachine = Pick<NodeOptions<unknown, unknown, unknown>, 'apply' | 'snapshot' | 'restore'>;

/** What a request has led to, on all nodes: the result as JSON, if there is one, or why it has failed. */
export type Outcome = {readonly result?: string} | {readonly error: string};

/** The requests of a node that were applied, so that each is applied once. */
type Session = {
	readonly run: number;
	/** The node has the outcomes up to this sequence number. */
	answered: number;
	/** Those that it may still ask for. */
	readonly outcomes: Map<number, Outcome>;
};

type Content = {
	readonly slot: Slot;
	readonly hash: string;
	readonly configuration: Configuration;
	readonly members: readonly Member[];
	readonly nextId: ReplicaId;
	readonly sessions: ReadonlyArray<
		readonly [ReplicaId, run: number, answered: number, outcomes: ReadonlyArray<readonly [number, Outcome]>]
	>;
	readonly state: unknown;
};

/** Slots whose hashes are kept, so that nodes that are not equally far can be compared. */
const retainedHashes = 10_000;

/**
 * The replicated state of a node: applies decided values in slot order, each request once. Everything here is deterministic, as
 * long as the state machine is.
 */
export class ReplicatedState {
	readonly #machine: StateMachine;
	#slot: Slot = 0;
	#hash = chainStart;
	readonly #hashes = new RecentHashes(retainedHashes);
	/** The voters that decide the next slot (rule R12). */
	configuration = noVoters;
	members: readonly Member[] = [];
	/** Lower ids are or were in use. */
	nextId: ReplicaId = 0;
	#sessions = new Map<ReplicaId, Session>();

	constructor(machine: StateMachine) {
		this.#machine = machine;
	}

	get appliedSlot(): Slot {
		return this.#slot;
	}

	/** Undefined if the slot is not applied yet, or too old. */
	hashAt(slot: Slot): string | undefined {
		return this.#hashes.at(slot);
	}

	/** Applies the next slot. Calls back for each request that was not applied before. */
	apply(
		slot: Slot,
		{at, requests, next}: Value<Request>,
		onOutcome: (request: Request, outcome: Outcome) => void,
	): void {
		if (slot !== this.#slot + 1) throw new Error(`cannot apply slot ${slot} after slot ${this.#slot}`);
		const outcomes: Outcome[] = [];
		for (const request of requests) {
			if (this.isObsolete(request)) continue;
			const session = this.#sessionOf(request);
			session.answered = Math.max(session.answered, request.answered);
			for (const sequence of session.outcomes.keys())
				if (sequence <= session.answered) session.outcomes.delete(sequence);
			const outcome = this.#change(request.change, {slot, time: at});
			// It may have removed the member.
			session.outcomes.set(request.sequence, outcome);
			// The words of an error may differ, for example between versions of Node.
			outcomes.push('error' in outcome ? {error: ''} : outcome);
			onOutcome(request, outcome);
		}

		if (next) this.#setVoters(next);
		this.#slot = slot;
		this.#hash = nextHash(this.#hash, JSON.stringify(outcomes));
		this.#hashes.add(slot, this.#hash);
	}

	/** True if this request was applied, or can never be. A node that is behind may not know its sender yet. */
	isObsolete({node, run, sequence}: Request): boolean {
		if (this.members.length === 0) return false;
		if (!this.members.some(({id, isLeaving}) => id === node && !isLeaving)) return node < this.nextId;
		const session = this.#sessions.get(node);
		if (!session || session.run < run) return false;
		return session.run > run || sequence <= session.answered || session.outcomes.has(sequence);
	}

	/** Those that the node has not got in this run, after the state of another node was taken over. */
	outcomesFor(node: ReplicaId, run: number): ReadonlyMap<number, Outcome> {
		const session = this.#sessions.get(node);
		return session?.run === run ? session.outcomes : new Map();
	}

	/** The whole state as JSON. */
	encode(): string {
		const content: Content = {
			slot: this.#slot,
			hash: this.#hash,
			configuration: this.configuration,
			members: this.members,
			nextId: this.nextId,
			sessions: [...this.#sessions].map(([id, {run, answered, outcomes}]) => [
				id,
				run,
				answered,
				[...outcomes],
			]),
			state: this.#machine.snapshot(),
		};
		return toJson(content, 'the result of `snapshot`');
	}

	/** Takes over a state, perhaps that of another node. */
	restore(encoded: string): void {
		const {slot, hash, configuration, members, nextId, sessions, state}: Content = JSON.parse(encoded);
		refusePromise('restore', this.#machine.restore(state));
		this.#slot = slot;
		this.#hash = hash;
		this.#hashes.add(slot, hash);
		this.configuration = configuration;
		this.members = members;
		this.nextId = nextId;
		this.#sessions = new Map(
			sessions.map(([id, run, answered, outcomes]) => [id, {run, answered, outcomes: new Map(outcomes)}]),
		);
	}

	#sessionOf({node, run}: Request): Session {
		const known = this.#sessions.get(node);
		if (known?.run === run) return known;
		const session = {run, answered: 0, outcomes: new Map()};
		this.#sessions.set(node, session);
		return session;
	}

	#change(change: Change, context: {readonly slot: Slot; readonly time: number}): Outcome {
		if (change === null) return {};
		try {
			const value =
				typeof change === 'string'
					? refusePromise('apply', this.#machine.apply(JSON.parse(change), context))
					: 'join' in change
						? this.#join(change.join)
						: this.#remove(change.remove);
			const result = JSON.stringify(value);
			return result === undefined ? {} : {result};
		} catch (error) {
			return {error: error instanceof Error ? error.message : String(error)};
		}
	}

	/** Returns the id of the member. Whoever had this address has lost its storage, and leaves. */
	#join({address, storageId}: Pick<Member, 'address' | 'storageId'>): ReplicaId {
		const known = this.members.find(member => member.storageId === storageId);
		if (known?.isLeaving) throw new Error('this storage has left the cluster');
		if (known) return known.id;
		const id = this.nextId++;
		this.#leave(member => member.address === address);
		this.members = [...this.members, {id, address, storageId}];
		return id;
	}

	#remove(address: string): void {
		const present = this.members.filter(({isLeaving}) => !isLeaving);
		if (!present.some(member => member.address === address))
			throw new Error(`no member has the address ${address}`);
		if (present.length === 1) throw new Error('the last member cannot be removed');
		this.#leave(member => member.address === address);
	}

	#leave(isMeant: (member: Member) => boolean): void {
		for (const member of this.members.filter(isMeant)) this.#sessions.delete(member.id);
		this.members = this.members.map(member => (isMeant(member) ? {...member, isLeaving: true} : member));
		this.#setVoters(this.configuration);
	}

	/** A node that leaves stays a member for as long as it has a vote. */
	#setVoters(configuration: Configuration): void {
		this.configuration = configuration;
		this.members = this.members.filter(
			({id, isLeaving}) => !isLeaving || configuration.voters.some(voter => voter.id === id),
		);
	}
}
