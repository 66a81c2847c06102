import {type Configuration, noVoters, type ReplicaId, type Slot, type Value} from '../consensus/index.ts';
import {chainStart, nextHash, RecentHashes} from '../replication/index.ts';
import {assertSynchronous, type NodeOptions} from './options.ts';
import type {Change, Member, NodeRequest} from './requests.ts';
import {toJson} from './to-json.ts';

/** The application's state machine. */
type Application = Pick<NodeOptions<unknown, unknown, unknown>, 'apply' | 'snapshot' | 'restore'>;

/** The outcome of a request, identical on all nodes: its result as JSON, if any, or an error message. */
export type Outcome = {readonly result?: string} | {readonly error: string};

/** The deduplication state for the requests of one node. */
type Session = {
	readonly run: number;
	/** The node has received all outcomes up to this sequence number. */
	answered: number;
	/** The outcomes that the node may still need, by sequence number. */
	readonly outcomes: Map<number, Outcome>;
};

/** The JSON content of a snapshot. */
type SnapshotContent = {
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

/** The number of recent hashes kept, so that nodes at different slots can be compared. */
const retainedHashes = 10_000;

/**
 * The replicated state of a node. Applies decided values in slot order, and each request exactly once. It is
 * deterministic as long as the application is.
 */
export class NodeState {
	readonly #application: Application;
	#slot: Slot = 0;
	#hash = chainStart;
	readonly #hashes = new RecentHashes(retainedHashes);
	/** The voters that decide the next slot (rule R12). */
	configuration = noVoters;
	members: readonly Member[] = [];
	/** The lowest id that has never been used. */
	nextId: ReplicaId = 0;
	#sessions = new Map<ReplicaId, Session>();

	constructor(application: Application) {
		this.#application = application;
	}

	get appliedSlot(): Slot {
		return this.#slot;
	}

	/** Returns the hash after a slot; undefined if the slot is not applied yet, or too old. */
	hashAt(slot: Slot): string | undefined {
		return this.#hashes.at(slot);
	}

	/** Applies the next slot, and calls `onOutcome` for each request that is not a duplicate. */
	apply(
		slot: Slot,
		{at, requests, next}: Value<NodeRequest>,
		onOutcome: (request: NodeRequest, outcome: Outcome) => void,
	): void {
		if (slot !== this.#slot + 1) throw new Error(`cannot apply slot ${slot} after slot ${this.#slot}`);
		const outcomes: Outcome[] = [];
		for (const request of requests) {
			if (this.isObsolete(request)) continue;
			const session = this.#sessionOf(request);
			session.answered = Math.max(session.answered, request.answered);
			for (const sequence of session.outcomes.keys())
				if (sequence <= session.answered) session.outcomes.delete(sequence);
			const outcome = this.#applyChange(request.change, {slot, time: at});
			// If the change removed its own sender, the session is already deleted and this has no effect.
			session.outcomes.set(request.sequence, outcome);
			// Error messages are not hashed, because they may differ, for example between versions of Node.
			outcomes.push('error' in outcome ? {error: ''} : outcome);
			onOutcome(request, outcome);
		}

		if (next) this.#setVoters(next);
		this.#slot = slot;
		this.#hash = nextHash(this.#hash, JSON.stringify(outcomes));
		this.#hashes.add(slot, this.#hash);
	}

	/**
	 * Returns true if the request has been applied, or never can be. A lagging node may not know the sender
	 * yet.
	 */
	isObsolete({node, run, sequence}: NodeRequest): boolean {
		if (this.members.length === 0) return false;
		if (!this.members.some(({id, isLeaving}) => id === node && !isLeaving)) return node < this.nextId;
		const session = this.#sessions.get(node);
		if (!session || session.run < run) return false;
		return session.run > run || sequence <= session.answered || session.outcomes.has(sequence);
	}

	/** Returns the outcomes that a run of a node may not have received, for use after installing a snapshot. */
	outcomesFor(node: ReplicaId, run: number): ReadonlyMap<number, Outcome> {
		const session = this.#sessions.get(node);
		return session?.run === run ? session.outcomes : new Map();
	}

	/** Encodes the whole state as JSON. */
	encode(): string {
		const content: SnapshotContent = {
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
			state: this.#application.snapshot(),
		};
		return toJson(content, 'the result of `snapshot`');
	}

	/** Replaces the state with the result of `encode`, which may come from another node. */
	restore(encoded: string): void {
		const {slot, hash, configuration, members, nextId, sessions, state}: SnapshotContent =
			JSON.parse(encoded);
		assertSynchronous('restore', this.#application.restore(state));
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

	#sessionOf({node, run}: NodeRequest): Session {
		const known = this.#sessions.get(node);
		if (known?.run === run) return known;
		const session = {run, answered: 0, outcomes: new Map()};
		this.#sessions.set(node, session);
		return session;
	}

	#applyChange(change: Change, context: {readonly slot: Slot; readonly time: number}): Outcome {
		if (change === null) return {};
		try {
			const value =
				typeof change === 'string'
					? assertSynchronous('apply', this.#application.apply(JSON.parse(change), context))
					: 'join' in change
						? this.#join(change.join)
						: this.#remove(change.remove);
			const result = JSON.stringify(value);
			return result === undefined ? {} : {result};
		} catch (error) {
			return {error: error instanceof Error ? error.message : String(error)};
		}
	}

	/**
	 * Adds a member and returns its id. A previous member at the same address has lost its storage, and leaves.
	 */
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

	#leave(matches: (member: Member) => boolean): void {
		for (const member of this.members.filter(matches)) this.#sessions.delete(member.id);
		this.members = this.members.map(member => (matches(member) ? {...member, isLeaving: true} : member));
		this.#setVoters(this.configuration);
	}

	/** Sets the voters. A leaving node remains a member for as long as it has a vote. */
	#setVoters(configuration: Configuration): void {
		this.configuration = configuration;
		this.members = this.members.filter(
			({id, isLeaving}) => !isLeaving || configuration.voters.some(voter => voter.id === id),
		);
	}
}
