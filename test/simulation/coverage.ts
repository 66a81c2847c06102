import type {ChatPeerMessage} from '../../source/chat/protocol/messages.ts';
import type {ChatInput, ChatJournalEntry, ChatValue} from '../../source/chat/state/types.ts';
import type {Configuration, ProtocolEvent, ReplicaId, Slot, View} from '../../source/consensus/index.ts';
import {storageIdOf} from './founding.ts';
import type {ReplicaMachine} from './replica-machine.ts';
import type {ReplicaRun} from './replica-run.ts';
import type {Simulation} from './simulation.ts';

/** Rare situations that a campaign must reach, because bugs tend to hide where two of them coincide. */
export const coveragePoints = [
	'a view changed while a log was being fetched',
	'the journal was truncated during a view change',
	'a log was fetched from a peer',
	'a log was fetched by a candidate',
	'a candidate was behind what a peer had compacted',
	'a transfer continued with another peer',
	'a part of a log ended within a slot',
	'a promise came in pages',
	'a no-op was proposed beside a value that was proposed again',
	'a value that was decided already was proposed again',
	'a skipped slot was closed by a no-op',
	'a hole was fetched, not filled',
	'an accept arrived for a slot before the journal',
	'a decision was learned without a vote of our own',
	'the window was full above a hole',
	'two candidates at once',
	'a campaign was superseded',
	'a replica led again in a later run',
	'a leader crashed with proposals in flight',
	'a leader that had been paused came back in an older view',
	'a late request was broadcast',
	'a request was in two slots and applied once',
	'a retry was answered from the session table',
	'a retry was answered from the session table of an earlier run',
	'a client was told expired',
	'a client was told denied',
	'a client was told declined',
	'a deleted text was overwritten',
	'a client restarted with its secret',
	'busy',
	'a crash while a journal record was not synced',
	'a power cut lost some sectors',
	'a power cut garbled a sector',
	'a crash tore a line of the chat log',
	'a crash while the log was synced',
	'a crash while journal segments were added or removed',
	'a crash while the state was cached',
	'a crash while a fetched log was only in the file',
	'started from the cached state',
	'started from an older cache',
	'started from the log alone',
	'a vote had to wait for a checkpoint',
	'a sync failed, and the replica stopped',
	'the disk was full, and the replica stopped',
	'a replica could not start on a full disk',
	'a replica with unusable storage was not started',
	'the voters changed',
	'the end of an epoch was proposed again by the next leader',
	'new storage got a vote',
	'an old directory was restored',
	'all replicas crashed at once',
	'a torn tail was cut',
	'the power went while a write was only in the cache',
	'a flipped bit was refused',
	'a flipped bit did no harm',
	'a misdirected write was refused',
	'a misdirected write did no harm',
	'an older copy was refused',
	'an idle replica slept',
	'a node fetched a snapshot',
	'a node started from a snapshot',
	'a released member stopped',
	'a dead member was replaced',
	'a change of members was cancelled',
	'a running cluster was founded',
	'a majority was replaced at once',
	'all members were replaced at once',
	'a member caught up with a large backlog',
	'a command was retried with its id',
	'a request was refused during the founding',
	'a proposal went to only one follower at first',
] as const;
export type CoveragePoint = (typeof coveragePoints)[number];

/** Detects coverage points. It only observes and draws no random numbers, so it cannot affect a run. */
export class CoverageTracker {
	readonly #simulation: Simulation;
	/** The replicas that are currently collecting promises. */
	readonly #candidates = new Set<ReplicaId>();
	/** For each replica, the number of the last run in which it was the leader. */
	readonly #lastLeadingRun = new Map<ReplicaId, number>();
	readonly #skippedSlots = new Set<Slot>();
	/** The view in which each change of voters was first proposed. */
	readonly #firstEndingViews = new Map<string, View>();

	constructor(simulation: Simulation) {
		this.#simulation = simulation;
	}

	onEvents({id, currentRun}: ReplicaMachine, events: readonly ProtocolEvent[]): void {
		for (const event of events) this.#onEvent(id, event, currentRun);
		const types = new Set(events.map(({type}) => type));
		if (types.has('noOpProposed') && types.has('reproposed'))
			this.#simulation.cover('a no-op was proposed beside a value that was proposed again');
	}

	onReceived({core}: ReplicaMachine, messages: readonly ChatPeerMessage[]): void {
		if (!core) return;
		const {learner, acceptor} = core;
		for (const message of messages) {
			if (message.type === 'logBytes' && message.hash === null && message.data !== '')
				this.#simulation.cover('a part of a log ended within a slot');
			if (message.type === 'logEntries' && message.values.length > 0 && learner.hasHole) {
				const isNext = message.fromSlot <= learner.deliveredSlot + 1;
				if (isNext) this.#simulation.cover('a hole was fetched, not filled');
			}

			if (message.type === 'accept' && message.view >= core.view) {
				if (message.slot <= acceptor.compactedThrough)
					this.#simulation.cover('an accept arrived for a slot before the journal');
				if (learner.isBacklogFull) this.#simulation.cover('a vote had to wait for a checkpoint');
			}
		}
	}

	onSent(to: readonly ReplicaId[], messages: readonly ChatPeerMessage[]): void {
		const {machines} = this.#simulation;
		for (const message of messages) {
			if (message.type === 'request' && to.length > 1) this.#simulation.cover('a late request was broadcast');
			if (message.type === 'accept' && message.value.next)
				this.#onEndingProposed(message.view, message.value.next);
			if (message.type === 'accept' && machines.length === 3 && to.length === 1 && messages.length === 1)
				this.#simulation.cover('a proposal went to only one follower at first');
			if (message.type !== 'promise') continue;
			if (message.untilSlot !== null) this.#simulation.cover('a promise came in pages');
			const candidate = machines[to[0]!]!.core;
			const isBehind =
				candidate?.view === message.view && candidate.learner.deliveredSlot < message.unknownThrough;
			if (isBehind) this.#simulation.cover('a candidate was behind what a peer had compacted');
		}
	}

	onInput(machine: ReplicaMachine, {type}: ChatInput): void {
		if (type === 'tick') this.#onTick(machine);
		if (type === 'compact' && this.#candidates.size > 0)
			this.#simulation.cover('the journal was truncated during a view change');
	}

	#onTick({core}: ReplicaMachine): void {
		if (core?.proposer.phase !== 'leading' || !core.learner.hasHole) return;
		const {proposer, learner, options} = core;
		const isFull = proposer.nextFreeSlot > learner.deliveredSlot + options.windowSlots;
		if (isFull) this.#simulation.cover('the window was full above a hole');
	}

	onDurable(entries: readonly ChatJournalEntry[]): void {
		for (const entry of entries)
			if (entry.type === 'decided' && entry.value)
				this.#simulation.cover('a decision was learned without a vote of our own');
	}

	onApplied({next}: ChatValue, retries: number): void {
		if (next && next.epoch > 0) this.#simulation.cover('the voters changed');
		if (next?.voters.some(({id, storageId}) => storageId !== storageIdOf(id, 0)))
			this.#simulation.cover('new storage got a vote');
		if (retries > 0) this.#simulation.cover('a request was in two slots and applied once');
	}

	onFetched({core}: ReplicaMachine): void {
		this.#simulation.cover('a log was fetched from a peer');
		if (core?.proposer.phase === 'preparing') this.#simulation.cover('a log was fetched by a candidate');
	}

	onCrash({id, core, currentRun, syncing}: ReplicaMachine): void {
		this.#candidates.delete(id);
		const isOpen = core?.proposer.phase === 'leading' && core.proposer.inFlight.size > 0;
		if (isOpen) this.#simulation.cover('a leader crashed with proposals in flight');
		if (syncing.some(path => path.includes('.segment')))
			this.#simulation.cover('a crash while a journal record was not synced');
		const phase = currentRun?.checkpointPhase;
		if (phase) this.#simulation.cover(`a crash ${phase}`);
		if (core && currentRun!.state.appliedSlot > core.learner.deliveredSlot)
			this.#simulation.cover('a crash while a fetched log was only in the file');
	}

	onPowerCut(chatLog: Buffer | undefined): void {
		if (/[^\n]$/.test(chatLog?.toString() ?? ''))
			this.#simulation.cover('a crash tore a line of the chat log');
	}

	/**
	 * Called when a replica has recovered the chat up to `slot`. `cachedSlot` is the slot of the state cache it
	 * used, if any.
	 */
	onStarted(slot: Slot, cachedSlot: Slot | undefined): void {
		if (cachedSlot !== undefined)
			this.#simulation.cover(`started from ${cachedSlot < slot ? 'an older cache' : 'the cached state'}`);
		else if (slot > 0) this.#simulation.cover('started from the log alone');
	}

	onUnpause({core}: ReplicaMachine): void {
		if (core?.proposer.phase === 'leading' && this.#simulation.highestView > core.view)
			this.#simulation.cover('a leader that had been paused came back in an older view');
	}

	#onEndingProposed(view: View, next: Configuration): void {
		const text = JSON.stringify(next);
		const first = this.#firstEndingViews.get(text) ?? view;
		this.#firstEndingViews.set(text, first);
		if (view > first) this.#simulation.cover('the end of an epoch was proposed again by the next leader');
	}

	#onEvent(id: ReplicaId, event: ProtocolEvent, run: ReplicaRun | undefined): void {
		const simulation = this.#simulation;
		switch (event.type) {
			case 'viewEntered':
				if (run?.fetchingFrom !== undefined) simulation.cover('a view changed while a log was being fetched');
				if (this.#candidates.delete(id)) simulation.cover('a campaign was superseded');
				break;
			case 'electionStarted':
				if (this.#candidates.size > 0) simulation.cover('two candidates at once');
				this.#candidates.add(id);
				break;
			case 'leading':
				if (!run) break;
				this.#candidates.delete(id);
				if ((this.#lastLeadingRun.get(id) ?? run.number) !== run.number)
					simulation.cover('a replica led again in a later run');
				this.#lastLeadingRun.set(id, run.number);
				break;
			case 'reproposed':
				if (simulation.checker.decided.has(event.slot))
					simulation.cover('a value that was decided already was proposed again');
				break;
			case 'slotSkipped':
				this.#skippedSlots.add(event.slot);
				break;
			case 'noOpProposed':
				if (this.#skippedSlots.has(event.slot)) simulation.cover('a skipped slot was closed by a no-op');
				break;
			default:
		}
	}
}
