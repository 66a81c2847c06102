import {messageOf} from '../../../source/common/errors.ts';
import {
	defaultOptions,
	type Input,
	InvariantError,
	type JournalEntry,
	type Message,
	type Output,
	type Proposal,
	Replica,
	type ReplicaId,
	type Slot,
	type Value,
	type View,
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
import {type Arrow, noOpName, type Phrase, Trace} from '../diagram/trace.ts';
import type {MessageKind, MessageSelector, Move} from './moves.ts';

export type Envelope = {readonly from: ReplicaId; readonly to: ReplicaId; readonly message: Message<string>};

/** Switches a rule of Paxos off from outside the core, by corrupting its network or its disk. */
export type Tampering = {
	/** Returns what the receiver gets in place of a message, even of one to itself. */
	readonly wire?: (envelope: Envelope) => readonly Envelope[];
	/** The type of journal entry that the disk silently discards. */
	readonly lostWrites?: JournalEntry<string>['type'];
};

export type SandboxOptions = {
	/** Default: 3. */
	readonly replicas?: number;
	/** The number of slots that leaders may fill. Default: 1. */
	readonly slots?: number;
	/** Whether the trace mentions views. Default: true. */
	readonly showsViews?: boolean;
	readonly tampering?: Tampering;
};

/** A replica's claim that a value is chosen. With a rule off, the claim may be false. */
export type Verdict = {readonly replica: ReplicaId; readonly slot: Slot; readonly value: string};

type Machine = {
	core: Replica<string>;
	isDown: boolean;
	readonly journal: JournalEntry<string>[];
	/** The senders of the genuine votes that have arrived since the last start, by view and slot. */
	readonly votes: Map<string, Set<ReplicaId>>;
};

type InFlight = Envelope & Arrow & {readonly selector: MessageSelector};

const commands = {keyOf: (text: string) => text, sizeOf: (text: string) => text.length};
/** The shortest timeouts that the core allows, because an election has to tick through them. */
const timeouts = {heartbeatTicks: 1, staggerTicks: 4};
const kinds: readonly MessageKind[] = ['prepare', 'promise', 'accept', 'accepted'];
const nameOf = ({requests}: Value<string>): string => requests.join('+') || noOpName;

/** Returns the first two entries that give one slot different values. */
function findConflict<Entry extends {readonly slot: Slot; readonly value: string}>(
	entries: readonly Entry[],
): readonly [Entry, Entry] | undefined {
	for (const first of entries) {
		const second = entries.find(({slot, value}) => slot === first.slot && value !== first.value);
		if (second) return [first, second];
	}

	return undefined;
}

/**
 * A cluster of unmodified consensus cores in which nothing happens unless a move makes it happen. It starts
 * with r0 leading view 0. The same moves always produce the same state, so undo is a replay.
 *
 * To keep the diagram small, the network loses heartbeats and retransmissions, and carries votes only to the
 * leader. Paxos must be safe under any message loss, so this switches no rule off.
 */
export class Sandbox {
	trace = new Trace();
	inFlight: InFlight[] = [];
	moveCount = 0;
	readonly choices = new Choices();
	/** The views whose leaders have gathered promises and proposed a value. */
	readonly proposingViews = new Set<View>();
	/** Everything learned so far, recorded outside the replicas so that a restart cannot erase it. */
	readonly verdicts: Verdict[] = [];
	/** The message of the failed assertion, for each replica that the core has stopped. */
	readonly failures = new Map<ReplicaId, string>();
	readonly ids: readonly ReplicaId[];
	readonly slots: number;
	readonly #machines: readonly Machine[];
	readonly #tampering: Tampering;
	readonly #naming: Naming<string>;
	/** Messages of the current move that have not been routed yet. */
	readonly #outbox: Envelope[] = [];
	#proposalCount = 0;

	constructor(
		{replicas = 3, slots = 1, showsViews = true, tampering = {}}: SandboxOptions = {},
		moves: readonly Move[] = [],
	) {
		this.ids = Array.from({length: replicas}, (_, id) => id);
		this.slots = slots;
		this.#tampering = tampering;
		this.#naming = {nameOf, showsSlots: slots > 1, showsViews};
		this.#machines = this.ids.map(id => ({
			core: this.#boot(id, []),
			isDown: false,
			journal: [],
			votes: new Map(),
		}));
		for (const id of this.ids) this.#step(id, {type: 'tick', now: 0});
		this.#route();
		while (this.inFlight[0]) this.play({type: 'deliver', ...this.inFlight[0].selector});
		this.trace = new Trace();
		this.moveCount = 0;
		for (const move of moves) this.play(move);
	}

	core(id: ReplicaId): Replica<string> {
		return this.#machines[id]!.core;
	}

	isDown(id: ReplicaId): boolean {
		return this.#machines[id]!.isDown;
	}

	/** The name of the value that a replica has accepted for a slot, and the view in which it did. */
	accepted(id: ReplicaId, slot: Slot): {readonly value: string; readonly view: View} | undefined {
		const proposal = this.core(id).acceptor.accepted.get(slot);
		return proposal && {value: nameOf(proposal.value), view: proposal.view};
	}

	learned(id: ReplicaId, slot: Slot): string | undefined {
		const value = this.core(id).learner.decided.get(slot);
		return value && nameOf(value);
	}

	/** Two verdicts that contradict each other, if there are any. */
	get disagreement(): readonly [Verdict, Verdict] | undefined {
		return findConflict(this.verdicts);
	}

	/** Whether two values are chosen for one slot, or two replicas have learned different ones. */
	get isBroken(): boolean {
		return (findConflict(this.choices.all) ?? this.disagreement) !== undefined;
	}

	/**
	 * Returns the view that a replica's next election would start. Views are assigned to replicas round-robin.
	 */
	nextViewOf(id: ReplicaId): View {
		const {view, voters} = this.core(id);
		return view + 1 + voters.rankOf(view);
	}

	/** The moves that a reader could make now. */
	get possibleMoves(): readonly Move[] {
		const value = String.fromCodePoint('A'.codePointAt(0)! + (this.#proposalCount % 26));
		const ofReplicas = this.ids.flatMap((replica): Move[] => {
			if (this.failures.has(replica)) return [];
			const restart = {type: 'restart', replica} as const;
			if (this.#canPropose(replica)) return [{type: 'propose', replica, value}, restart];
			// Offer no election to a replica that has learned the value, because it would only prepare later slots.
			return this.learned(replica, this.slots) ? [restart] : [{type: 'elect', replica}, restart];
		});
		const ofMessages = this.inFlight.flatMap(({selector}): Move[] => [
			{type: 'deliver', ...selector},
			{type: 'drop', ...selector},
		]);
		return [...ofReplicas, ...ofMessages];
	}

	/** Plays a move. An impossible move, as in a replay under other rules, only leaves a note in the trace. */
	play(move: Move): void {
		this.moveCount++;
		switch (move.type) {
			case 'propose':
				this.#propose(move.replica, move.value);
				break;
			case 'elect':
				this.#elect(move.replica);
				break;
			case 'crash':
				this.#machines[move.replica]!.isDown = true;
				this.trace.addNote(move.replica, ['crashes'], 'down');
				break;
			case 'restart':
				this.#restart(move.replica);
				break;
			case 'catchUp':
				this.#catchUp(move.from, move.to);
				break;
			case 'deliver':
			case 'drop':
				this.#take(move, move.type === 'drop');
		}

		this.#route();
	}

	#boot(id: ReplicaId, journal: readonly JournalEntry<string>[]): Replica<string> {
		const voters = this.ids.map(each => ({id: each, storageId: `disk ${each}`}));
		const options = {...defaultOptions, ...timeouts, ...voters[id]!};
		return new Replica(options, commands, journal, {slot: 0, configuration: {epoch: 0, voters}});
	}

	#canPropose(id: ReplicaId): boolean {
		const {phase, nextFreeSlot} = this.core(id).proposer;
		return phase === 'leading' && nextFreeSlot <= this.slots;
	}

	#propose(id: ReplicaId, value: string): void {
		this.#proposalCount++;
		if (!this.#canPropose(id)) {
			const reason = this.core(id).proposer.phase === 'leading' ? 'one value per view' : 'not the leader';
			this.trace.addNote(id, ['cannot propose ', {value}, `: ${reason}`], 'bad');
			return;
		}

		this.#step(id, {type: 'messages', now: 0, from: id, messages: [{type: 'request', requests: [value]}]});
		// The client gives up at once. Otherwise the replica would offer the value to every later leader.
		this.#step(id, {type: 'obsolete', requests: [value]});
	}

	/** Tells the replica that all peers suspect the leader, and ticks it until it campaigns. */
	#elect(id: ReplicaId): void {
		const core = this.core(id);
		const {view} = core;
		const suspicion = {
			type: 'heartbeat',
			view,
			deliveredSlot: 0,
			isLeading: false,
			isSuspecting: true,
			skippedSlot: 0,
		} as const;
		while (core.view === view && !this.isDown(id)) {
			for (const from of this.ids) this.#step(id, {type: 'messages', now: 0, from, messages: [suspicion]});
			if (core.view === view) this.#step(id, {type: 'tick', now: 0});
		}

		// Discard the messages of the old view that the ticks retransmitted.
		const fresh = this.#outbox.splice(0).filter(({message}) => 'view' in message && message.view > view);
		this.#outbox.push(...fresh);
	}

	#restart(id: ReplicaId): void {
		const machine = this.#machines[id]!;
		const before = machine.core;
		this.#stopOnFailure(id, () => {
			const core = this.#boot(id, machine.journal);
			machine.core = core;
			machine.isDown = false;
			machine.votes.clear();
			this.trace.addNote(id, ['restarts'], 'up');
			if (Math.max(0, core.view) < before.view)
				this.trace.addNote(id, [`forgot promise ${before.view}`], 'bad');
			for (const [slot, {value}] of before.acceptor.accepted)
				if (!core.acceptor.accepted.has(slot))
					this.trace.addNote(id, ['forgot ', ...describeValue(this.#naming, value, slot)], 'bad');
		});
		this.#step(id, {type: 'tick', now: 0});
	}

	#catchUp(from: ReplicaId, to: ReplicaId): void {
		this.#step(from, {type: 'messages', now: 0, from: to, messages: [{type: 'logRequest', fromSlot: 1}]});
		for (const envelope of this.#outbox.splice(0)) {
			this.trace.addArrow('arrived', this.#arrowOf(envelope));
			this.#receive(envelope);
		}
	}

	#take({kind, from, to, view, slot}: MessageSelector, isDropped: boolean): void {
		const found = this.inFlight.find(
			({selector}) =>
				selector.kind === kind &&
				selector.from === from &&
				selector.to === to &&
				selector.view === (view ?? selector.view) &&
				selector.slot === (slot ?? selector.slot),
		);
		if (!found) {
			this.trace.addNote(from, [`never sent “${kind}”`]);
			return;
		}

		this.inFlight = this.inFlight.filter(each => each !== found);
		const isLost = isDropped || this.isDown(to);
		this.trace.addArrow(isLost ? 'lost' : 'arrived', found);
		if (!isLost) this.#receive(found);
	}

	#receive(envelope: Envelope): void {
		const {from, to, message} = envelope;
		const {core, votes} = this.#machines[to]!;
		const refusal = describeRefusal(message, core.view);
		if (refusal) this.trace.addNote(to, refusal, 'bad');
		// A candidate's promise to itself has no arrow, so show the proposals that it reports as notes.
		if (message.type === 'promise' && from === to)
			for (const {value, slot, view} of message.accepted)
				this.trace.addNote(to, [
					'itself reports ',
					...describeValue(this.#naming, value, slot),
					` from view ${view}`,
				]);
		if (message.type === 'accepted') {
			const key = `${message.view} ${message.slot}`;
			votes.set(key, (votes.get(key) ?? new Set<ReplicaId>()).add(from));
		}

		for (const each of this.#tampering.wire?.(envelope) ?? [envelope])
			this.#step(to, {type: 'messages', now: 0, from: each.from, messages: [each.message]}, message);
	}

	/** Delivers each replica's messages to itself at once, and puts those for other replicas in flight. */
	#route(): void {
		const sent: Envelope[] = [];
		for (let envelope = this.#outbox.shift(); envelope; envelope = this.#outbox.shift()) {
			const {from, to, message} = envelope;
			if (!kinds.some(kind => kind === message.type) || this.isDown(to)) continue;
			if (message.type === 'accepted' && to !== this.core(from).voters.leaderOf(message.view)) continue;
			if (from === to) this.#receive(envelope);
			else sent.push(envelope);
		}

		for (const envelope of sent) {
			const {from, to} = envelope;
			const message = envelope.message as Extract<Message<string>, {type: MessageKind}>;
			const selector = {
				kind: message.type,
				from,
				to,
				view: message.view,
				...('slot' in message && {slot: message.slot}),
			};
			this.inFlight.push({...this.#arrowOf(envelope), message, selector});
		}
	}

	#arrowOf({from, to, message}: Envelope): Arrow {
		const votedFor =
			'slot' in message ? this.core(from).acceptor.accepted.get(message.slot)?.value : undefined;
		return {from, to, sentAfter: this.trace.lastId, label: describeMessage(this.#naming, message, votedFor)};
	}

	/**
	 * Runs one step of a core: stores its writes, queues its messages and notes what changed. `cause` is the
	 * message that it handles.
	 */
	#step(id: ReplicaId, input: Input<string>, cause?: Message<string>): void {
		const {core, journal, isDown} = this.#machines[id]!;
		if (isDown) return;
		const decidedBefore = new Set(core.learner.decided.keys());
		this.#stopOnFailure(id, () => {
			const output = core.step(input);
			journal.push(...output.writes.filter(({type}) => type !== this.#tampering.lostWrites));
			for (const {to, message} of output.messages)
				for (const peer of to === 'all' ? this.ids : [to]) this.#outbox.push({from: id, to: peer, message});
			this.#noteProgress(id, output);
			for (const entry of output.writes) if (entry.type === 'accepted') this.#noteVote(id, entry);
			for (const [slot, value] of core.learner.decided)
				if (!decidedBefore.has(slot)) this.#noteLearned(id, slot, value, cause?.type === 'accepted');
		});
	}

	#noteProgress(id: ReplicaId, {events}: Output<string>): void {
		const {proposer} = this.core(id);
		const note = (...text: Phrase) => this.trace.addNote(id, text);
		const proposed = (slot: Slot) => describeValue(this.#naming, proposer.inFlight.get(slot)!.value, slot);
		for (const event of events) {
			if (event.type === 'viewEntered' && event.reason.type === 'message') note(`promised ${event.view}`);
			else if (event.type === 'electionStarted') note(`starts view ${event.view}`);
			else if (event.type === 'leading') note(`${event.promises} of ${this.ids.length} promised`);
			else if (event.type === 'reproposed') note('takes over ', ...proposed(event.slot));
			else if (event.type === 'noOpProposed') note(`nobody reports slot ${event.slot}`);
		}
	}

	/** Counts a vote that a replica has really cast, whatever its disk and the network make of it. */
	#noteVote(id: ReplicaId, {slot, view, value}: Proposal<string>): void {
		const {proposer, voters} = this.core(id);
		const choice = this.choices.addVote(id, {slot, view, value: nameOf(value)}, voters.majority);
		// A single server has nobody to agree with, so its diagram needs none of the terms of Paxos.
		if (this.ids.length === 1) return;
		const subject = describeValue(this.#naming, value, slot);
		if (proposer.phase === 'leading') {
			this.proposingViews.add(view);
			this.trace.addNote(id, ['proposes ', ...subject, this.#tallyOf(1)]);
		} else this.trace.addNote(id, ['accepted ', ...subject]);
		if (choice) this.trace.addChoice(describeChoice(this.#naming, choice));
	}

	#noteLearned(id: ReplicaId, slot: Slot, value: Value<string>, isByVotes: boolean): void {
		const {core, votes} = this.#machines[id]!;
		const subject = describeValue(this.#naming, value, slot);
		const tally = isByVotes ? this.#tallyOf(votes.get(`${core.view} ${slot}`)!.size) : '';
		const text = this.ids.length === 1 ? ['puts ', ...subject, ' first'] : ['learned ', ...subject, tally];
		this.verdicts.push({replica: id, slot, value: nameOf(value)});
		this.trace.addNote(id, text, 'learned');
	}

	#tallyOf(votes: number): string {
		return ` · ${describeTally(votes, this.ids.length)}`;
	}

	/** A failed assertion stops the replica, as in production. Any other exception is a bug in this page. */
	#stopOnFailure(id: ReplicaId, run: () => void): void {
		try {
			run();
		} catch (error) {
			if (!(error instanceof InvariantError)) throw error;
			this.#machines[id]!.isDown = true;
			this.failures.set(id, messageOf(error));
			this.trace.addNote(id, ['stops: assertion failed'], 'down');
		}
	}
}
