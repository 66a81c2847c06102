import {isLoad} from '../../../source/chat/model/state/rooms.ts';
import type {Request} from '../../../source/chat/model/state/types.ts';
import {safeLine} from '../../../source/common/text/safe-text.ts';
import {
	type Message,
	type Proposal,
	type Replica,
	type ReplicaId,
	type Slot,
	type Value,
	type View,
	viewName,
} from '../../../source/consensus/index.ts';
import {Choices} from '../diagram/choices.ts';
import {
	describeChoice,
	describeMessage,
	describeRefusal,
	describeTally,
	describeValue,
	type Naming,
} from '../diagram/labels.ts';
import {type Arrow, type NoteTone, noOpName, type Phrase, Trace} from '../diagram/trace.ts';

const maxRows = 40;
const maxLabelLines = 5;
const maxNameLength = 10;

function nameOf({next, requests}: Value<Request>): string {
	const [request] = requests;
	if (!request) return next ? 'voters' : noOpName;
	if (requests.length > 1) return `${requests.length} requests`;
	if (request.type === 'fillSlot') return noOpName;
	if (request.type !== 'message') return request.type === 'openSession' ? 'session' : 'setup';
	// Load test messages have random text, which is not worth showing.
	if (isLoad(request)) return '1 request';
	const characters = [...safeLine(request.text)];
	return characters.slice(0, maxNameLength).join('') + (characters.length > maxNameLength ? '…' : '');
}

const naming: Naming<Request> = {nameOf, showsSlots: true, showsViews: true};

/** The state of one run of a replica that the trace has already reported. */
type Reported = {
	view: View;
	isLeading: boolean;
	deliveredSlot: Slot;
	/** For slots after `deliveredSlot`: the view of the accepted proposal, or `decided`. */
	readonly slots: Map<Slot, View | 'decided'>;
};

/** Records a simulated cluster for the diagram: its messages, and the changes of its cores between them. */
export class ClusterTrace {
	readonly #trace = new Trace(maxRows);
	readonly #choices = new Choices();
	readonly #cores: () => ReadonlyArray<Replica<Request> | undefined>;
	readonly #reported = new WeakMap<Replica<Request>, Reported>();

	/** `cores` returns the core of each replica by id, or undefined for a replica that is down. */
	constructor(cores: () => ReadonlyArray<Replica<Request> | undefined>) {
		this.#cores = cores;
	}

	/** Returns the latest rows, including all changes up to now. */
	currentRows(): Trace['rows'] {
		this.#noteChanges();
		return this.#trace.rows;
	}

	addNote(id: ReplicaId, text: Phrase, tone?: NoteTone): void {
		this.#noteChanges();
		this.#trace.addNote(id, text, tone);
	}

	/** Returns the arrow for messages that are being sent now. */
	onSent(from: ReplicaId, to: ReplicaId, messages: ReadonlyArray<Message<Request>>): Arrow {
		this.#noteChanges();
		const accepted = this.#cores()[from]?.acceptor.accepted;
		for (const vote of messages.filter(message => message.type === 'accepted')) {
			const proposal = accepted?.get(vote.slot);
			if (proposal?.view === vote.view) this.#countVote(from, proposal);
		}

		// A packet can hold a message and its retransmission.
		const distinct = new Map(messages.map(message => [JSON.stringify(message), message]));
		const lines = [...distinct.values()].flatMap(message =>
			describeMessage(naming, message, 'slot' in message ? accepted?.get(message.slot)?.value : undefined),
		);
		const label = lines.length > maxLabelLines ? [...lines.slice(0, 2), ['and more']] : lines;
		return {from, to, sentAfter: this.#trace.lastId, label};
	}

	/** Call this before the receiver handles the messages. */
	onArrived(arrow: Arrow, messages: ReadonlyArray<Message<Request>>): void {
		const core = this.#cores()[arrow.to];
		if (!core) {
			this.onLost(arrow);
			return;
		}

		// Every replica gets every vote, and those after the decision would only double the rows.
		if (messages.every(each => each.type === 'accepted' && core.learner.isDecided(each.slot))) return;
		this.#noteChanges();
		this.#trace.addArrow('arrived', arrow);
		const refusal = messages.map(message => describeRefusal(message, core.view)).find(Boolean);
		if (refusal) this.#trace.addNote(arrow.to, refusal, 'bad');
	}

	onLost(arrow: Arrow): void {
		this.#noteChanges();
		this.#trace.addArrow('lost', arrow);
	}

	#noteChanges(): void {
		for (const [id, core] of this.#cores().entries()) {
			if (!core) continue;
			const {view, proposer, learner} = core;
			// Do not report the state that a replica recovers from its disk as a change.
			const reported = this.#reported.get(core) ?? {
				view,
				isLeading: false,
				deliveredSlot: learner.deliveredSlot,
				slots: new Map(),
			};
			this.#reported.set(core, reported);
			const isLeading = proposer.phase === 'leading';
			if (view > reported.view)
				this.#trace.addNote(id, [
					`${proposer.phase === 'idle' ? 'promised' : 'starts view'} ${viewName(view)}`,
				]);
			if (isLeading && !reported.isLeading) this.#trace.addNote(id, [`${majorityTextOf(core)} promised`]);
			this.#noteSlots(id, core, reported);
			Object.assign(reported, {view, isLeading, deliveredSlot: learner.deliveredSlot});
		}
	}

	#noteSlots(id: ReplicaId, core: Replica<Request>, {deliveredSlot, slots}: Reported): void {
		const {acceptor, learner} = core;
		const lastSlot = Math.max(acceptor.highestAcceptedSlot, learner.highestDecidedSlot);
		for (let slot = deliveredSlot + 1; slot <= lastSlot; slot++) {
			const accepted = acceptor.accepted.get(slot);
			const decided = learner.decided.get(slot);
			const state = decided ? 'decided' : accepted?.view;
			if (state !== undefined && state !== slots.get(slot)) {
				const value = describeValue(naming, decided ?? accepted!.value, slot);
				// Show the tally only if the slot was decided by votes, in which case the core stores the accepted
				// object itself. Catch-up stores a copy.
				const tally = decided === accepted?.value ? ` · ${majorityTextOf(core)}` : '';
				// If the votes that were sent are no majority yet, the replica has counted its own.
				if (tally) this.#countVote(id, accepted!);
				if (decided) this.#trace.addNote(id, ['learned ', ...value, tally], 'learned');
				else this.#trace.addNote(id, ['accepted ', ...value]);
				slots.set(slot, state);
			}

			if (slot <= learner.deliveredSlot) slots.delete(slot);
		}
	}

	/** Counts a vote that is known to be durable. One that is only in memory could still be lost in a crash. */
	#countVote(id: ReplicaId, {slot, view, value}: Proposal<Request>): void {
		const {majority} = this.#cores()[id]!.voters;
		const choice = this.#choices.addVote(id, {slot, view, value: nameOf(value)}, majority);
		if (choice) this.#trace.addChoice(describeChoice(naming, choice));
	}
}

const majorityTextOf = ({voters}: Replica<Request>): string =>
	describeTally(voters.majority, voters.ids.length);
