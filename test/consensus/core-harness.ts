import {requestFunctions} from '../../source/chat/model/state/requests.ts';
import type {MessageRequest, Request} from '../../source/chat/model/state/types.ts';
import type {ProtocolEvent} from '../../source/consensus/events.ts';
import type * as core from '../../source/consensus/index.ts';
import {Replica} from '../../source/consensus/replica.ts';
import type {ReplicaId, Slot, View} from '../../source/consensus/views.ts';
import {noVoters} from '../../source/consensus/voters.ts';

type Message = core.Message<Request>;
type Value = core.Value<Request>;

const storageIdOf = (id: ReplicaId) => `${id}`.repeat(32);
/** Returns the initial configuration of a cluster of this size. */
export const firstVoters = (count: number): core.Configuration => ({
	epoch: 0,
	voters: Array.from({length: count}, (_, id) => ({id, storageId: storageIdOf(id)})),
});

export const options: core.ReplicaOptions = {
	id: 0,
	storageId: storageIdOf(0),
	heartbeatTicks: 2,
	suspicionTimeoutTicks: 6,
	staggerTicks: 6,
	holeTimeoutTicks: 8,
	skipHoldTicks: 40,
	windowSlots: 4,
	batchRequests: 2,
	batchBytes: 1000,
	retainBytes: 0,
	backlogBytes: 1_000_000,
	queueRequests: 4,
	skipSlots: [],
};

export const request = (sequence: number, client = 'ada'): MessageRequest => ({
	type: 'message',
	client,
	session: 1,
	sequence,
	nick: client,
	text: `${client} ${sequence}`,
});
export const value = (...requests: readonly Request[]): Value => ({at: 1000, requests});

/** The output that a replica has accumulated since the last `takeOutput`. */
type HarnessOutput = {
	readonly writes: core.JournalEntry<Request>[];
	readonly messages: core.OutgoingMessage<Request>[];
	readonly decisions: core.Decision<Request>[];
	readonly rejected: Request[];
	readonly events: ProtocolEvent[];
};

/**
 * Runs a single replica, by default one of three, with no peers. Its messages to itself are looped back, as a
 * driver would do.
 */
export class CoreHarness {
	readonly replica: Replica<Request>;
	#output: HarnessOutput = {writes: [], messages: [], decisions: [], rejected: [], events: []};
	readonly #id: ReplicaId;

	/** `appliedSlot` is the slot of the snapshot from which the replica starts. */
	constructor(
		id: ReplicaId,
		{replicas = 3, ...overrides}: Partial<core.ReplicaOptions> & {readonly replicas?: number} = {},
		entries: readonly core.JournalEntry<Request>[] = [],
		appliedSlot: Slot = 0,
	) {
		this.#id = id;
		const start = {slot: appliedSlot, configuration: replicas > 0 ? firstVoters(replicas) : noVoters};
		const all = {...options, storageId: storageIdOf(id), ...overrides, id};
		this.replica = new Replica(all, requestFunctions, entries, start);
	}

	takeOutput(): HarnessOutput {
		const output = this.#output;
		this.#output = {writes: [], messages: [], decisions: [], rejected: [], events: []};
		return output;
	}

	/** Takes the accumulated output, and returns its messages of this type. */
	takeMessages<Type extends Message['type']>(type: Type): Extract<Message, {type: Type}>[] {
		const messages = this.takeOutput().messages.map(({message}) => message);
		return messages.filter((message): message is Extract<Message, {type: Type}> => message.type === type);
	}

	tick(count = 1): this {
		for (let index = 0; index < count; index++) this.step({type: 'tick', now: 1000});
		return this;
	}

	submit(...requests: readonly Request[]): this {
		return this.step({type: 'request', now: 1000, requests});
	}

	receive(from: ReplicaId, ...messages: readonly Message[]): this {
		return this.step({type: 'messages', now: 1000, from, messages});
	}

	/** Tells the replica that a snapshot of this slot is durable. */
	compact(slot: Slot, configuration = firstVoters(3)): this {
		return this.step({type: 'compact', slot, configuration});
	}

	/**
	 * Feeds the replica suspicions from its peers until it campaigns for `view`, which must be one of its own.
	 */
	campaign(view: View = 0): this {
		while (this.replica.view < view) {
			for (const peer of [0, 1, 2])
				if (peer !== this.#id && this.replica.view < view)
					this.receive(peer, heartbeat(this.replica.view, {isSuspecting: true}));
			if (this.replica.view < view) this.tick();
		}

		return this;
	}

	/** Makes the replica the leader of `view`, with one promise besides its own. */
	lead(view: View = 0, accepted: readonly core.Proposal<Request>[] = [], unknownThrough: Slot = 0): this {
		this.campaign(view);
		const fromSlot = this.replica.learner.deliveredSlot + 1;
		const other = (this.#id + 1) % 3;
		return this.receive(other, promise(view, fromSlot, {accepted, unknownThrough}));
	}

	step(input: core.Input<Request>): this {
		const queue = [input];
		for (let next = queue.shift(); next; next = queue.shift()) {
			const output = this.replica.step(next);
			this.#output.writes.push(...output.writes);
			this.#output.messages.push(...output.messages);
			this.#output.decisions.push(...output.decisions);
			this.#output.rejected.push(...output.rejected);
			this.#output.events.push(...output.events);
			const own = output.messages.filter(({to}) => to === 'all' || to === this.#id);
			const messages = own.map(({message}) => message);
			if (messages.length > 0) queue.push({type: 'messages', now: 1000, from: this.#id, messages});
		}

		return this;
	}
}

export const heartbeat = (view: View, rest: Partial<core.Heartbeat> = {}): Message => ({
	type: 'heartbeat',
	view,
	deliveredSlot: 0,
	isLeading: false,
	isSuspecting: false,
	skippedSlot: 0,
	...rest,
});
export const prepare = (view: View, fromSlot: Slot): Message => ({type: 'prepare', view, fromSlot});
/** Builds a promise from an acceptor that has accepted and compacted nothing. `rest` overrides fields. */
export const promise = (
	view: View,
	fromSlot: Slot,
	rest: Partial<core.Promised<Request>> = {},
): core.Promised<Request> => ({
	type: 'promise',
	view,
	fromSlot,
	untilSlot: null,
	accepted: [],
	unknownThrough: 0,
	...rest,
});
export const accept = (view: View, slot: Slot, proposed: Value): core.Accept<Request> => ({
	type: 'accept',
	view,
	slot,
	value: proposed,
});
export const accepted = (view: View, slot: Slot): Message => ({type: 'accepted', view, slot});
