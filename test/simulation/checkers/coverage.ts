import type {ChatPeerMessage} from '../../../source/chat/model/protocol/messages.ts';
import {encodeValue} from '../../../source/chat/model/protocol/value-codec.ts';
import type {ChatInput, ChatJournalEntry, ChatValue} from '../../../source/chat/model/state/types.ts';
import type {Configuration, ProtocolEvent, ReplicaId, Slot, View} from '../../../source/consensus/index.ts';
import {diskFaultActions} from '../faults/disk-faults.ts';
import type {SuddenFault} from '../faults/fault-kinds.ts';
import {storageIdOf} from '../founding.ts';
import {peopleSituations} from '../people/situations.ts';
import type {ReplicaMachine} from '../replica-machine.ts';
import type {RunningChatReplica} from '../running-chat-replica.ts';
import type {Simulation} from '../simulation.ts';
import type {Reports} from './received-promises.ts';

/** Rare situations that a campaign must reach, because bugs tend to hide where two of them coincide. */
export const coveragePoints = [
	'a view changed while a log was being fetched',
	'the journal was truncated during a view change',
	'a log was fetched from a peer',
	'a log was fetched by a candidate',
	'a candidate lacked slots that a peer had compacted',
	'a log transfer resumed from another peer',
	'a bare majority served',
	'a bare majority finished an interrupted log transfer across an epoch',
	'a bare majority finished an interrupted snapshot transfer across an epoch',
	'a log chunk ended in the middle of a slot',
	'a promise was split into pages',
	'three views were reported for one slot, the highest two with different values',
	'a new leader proposed both a no-op and a recovered value',
	'an already decided value was reproposed',
	'a skipped slot was filled with a no-op',
	'a missing slot was fetched from a peer',
	'an accept arrived for a compacted slot',
	'a replica learned a decision that it had not voted for',
	'the window was full above a hole',
	'two candidates campaigned at once',
	'a campaign was superseded',
	'a former leader led again after a restart',
	'a leader crashed with proposals in flight',
	'a paused leader resumed in a stale view',
	'a late request was broadcast',
	'a request was retried at another replica',
	'a late result arrived while the next message was in flight',
	'a request was decided twice and applied once',
	'a retry was answered from the session table',
	'a retry was answered from a recovered session table',
	'a client received the status expired',
	'a client received the status denied',
	'a client received the status declined',
	'a client received the status refused',
	'a message was resent after its session expired',
	'a client removed a device',
	'a client deleted a message',
	'a crash followed a deletion',
	'a crash followed a change of devices',
	'a disk fault followed a deletion',
	'a disk fault followed a change of devices',
	'the outcome of a message was unknown',
	'a deleted text was overwritten',
	'texts were deleted in several sections of the log',
	'a client restarted with its secret',
	'a request was rejected as busy',
	'a replica crashed with an unsynced journal record',
	'a power cut lost some sectors',
	'a power cut garbled a sector',
	'a crash tore a line of the chat log',
	'a replica crashed while syncing the chat log',
	'a replica crashed while recording deletions',
	'a replica crashed while adding or removing journal segments',
	'a replica crashed while writing the state cache',
	'a replica crashed before the core learned of a fetched log',
	'a replica started from a current state cache',
	'a replica started from an older state cache',
	'a replica started without a state cache',
	'a vote had to wait for a checkpoint',
	'a sync failed, and the replica stopped',
	'the disk was full, and the replica stopped',
	'a replica could not start on a full disk',
	'a replica with unusable storage was not started',
	'the voters changed',
	'the next leader reproposed the end of an epoch',
	'a replica with undelivered decisions installed a snapshot two or more epochs ahead',
	'replacement storage became a voter',
	'an old directory was restored',
	'all replicas crashed at once',
	'a torn write was discarded',
	'power failed while a write was only in the page cache',
	'a flipped bit was refused',
	'a flipped bit did no harm',
	'a misdirected write was refused',
	'a misdirected write did no harm',
	'an older copy was refused',
	'an idle replica slept',
	'a node fetched a snapshot',
	'a node started from a snapshot',
	'a node restarted from a checkpoint that had overtaken a fetched snapshot',
	'the version was raised amid faults',
	'a node was rolled back before the upgrade',
	'code that was too old was refused',
	'a released replica stopped',
	'a dead replica was replaced',
	'a reconfiguration was cancelled',
	'a running cluster was founded',
	'a majority was replaced at once',
	'all replicas were replaced at once',
	'a replica caught up with a large backlog',
	'a command was retried with its id',
	'two reads overlapped, and a command completed between their starts',
	'a read was aborted',
	'a command was aborted before it left its node',
	'a command was aborted with an unknown outcome',
	'a request was refused during bootstrap',
	'a proposal was initially sent to only one follower',
	...peopleSituations,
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
			this.#simulation.cover('a new leader proposed both a no-op and a recovered value');
	}

	onReceived({core}: ReplicaMachine, messages: readonly ChatPeerMessage[]): void {
		if (!core) return;
		const {learner, acceptor} = core;
		for (const message of messages) {
			if (message.type === 'logBytes' && message.hash === null && message.data !== '')
				this.#simulation.cover('a log chunk ended in the middle of a slot');
			if (message.type === 'logEntries' && message.values.length > 0 && learner.hasHole) {
				const isNext = message.fromSlot <= learner.deliveredSlot + 1;
				if (isNext) this.#simulation.cover('a missing slot was fetched from a peer');
			}

			if (message.type === 'accept' && message.view >= core.view) {
				if (message.slot <= acceptor.compactedThrough)
					this.#simulation.cover('an accept arrived for a compacted slot');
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
				this.#simulation.cover('a proposal was initially sent to only one follower');
			if (message.type !== 'promise') continue;
			if (message.untilSlot !== null) this.#simulation.cover('a promise was split into pages');
			const candidate = machines[to[0]!]!.core;
			const isBehind =
				candidate?.view === message.view && candidate.learner.deliveredSlot < message.unknownThrough;
			if (isBehind) this.#simulation.cover('a candidate lacked slots that a peer had compacted');
		}
	}

	/** Called for each proposal, with what the leader's promises report about its slot. */
	onProposed(reports: Reports): void {
		const byView = new Map([...reports.values()].flatMap(vote => (vote ? [[vote.view, vote.value]] : [])));
		if (byView.size < 3) return;
		const [highest, second] = [...byView].sort(([a], [b]) => b - a).map(([, value]) => encodeValue(value));
		if (highest !== second)
			this.#simulation.cover('three views were reported for one slot, the highest two with different values');
	}

	onInput(machine: ReplicaMachine, input: ChatInput): void {
		if (input.type === 'tick') this.#onTick(machine);
		if (input.type === 'compact') this.#onCompact(machine, input.slot, input.configuration);
	}

	#onCompact({core}: ReplicaMachine, slot: Slot, {epoch}: Configuration): void {
		if (this.#candidates.size > 0) this.#simulation.cover('the journal was truncated during a view change');
		// Decisions that the snapshot covers are dropped in any case, so only later ones count.
		if (core && core.learner.highestDecidedSlot > slot && epoch >= core.voters.epoch + 2)
			this.#simulation.cover(
				'a replica with undelivered decisions installed a snapshot two or more epochs ahead',
			);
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
				this.#simulation.cover('a replica learned a decision that it had not voted for');
	}

	onApplied({next}: ChatValue, retries: number): void {
		if (next && next.epoch > 0) this.#simulation.cover('the voters changed');
		if (next?.voters.some(({id, storageId}) => storageId !== storageIdOf(id, 0)))
			this.#simulation.cover('replacement storage became a voter');
		if (retries > 0) this.#simulation.cover('a request was decided twice and applied once');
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
			this.#simulation.cover('a replica crashed with an unsynced journal record');
		const phase = currentRun?.checkpointPhase;
		if (phase) this.#simulation.cover(`a replica crashed ${phase}`);
		if (core && currentRun!.state.appliedSlot > core.learner.deliveredSlot)
			this.#simulation.cover('a replica crashed before the core learned of a fetched log');
	}

	onFault(fault: SuddenFault): void {
		if (fault !== 'crash' && !(fault in diskFaultActions)) return;
		const simulation = this.#simulation;
		const kind = fault === 'crash' ? 'a crash' : 'a disk fault';
		if (simulation.coverage.has('a client deleted a message'))
			simulation.cover(`${kind} followed a deletion`);
		if (simulation.coverage.has('a client removed a device'))
			simulation.cover(`${kind} followed a change of devices`);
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
			this.#simulation.cover(
				`a replica started from ${cachedSlot < slot ? 'an older' : 'a current'} state cache`,
			);
		else if (slot > 0) this.#simulation.cover('a replica started without a state cache');
	}

	onUnpause({core}: ReplicaMachine): void {
		if (core?.proposer.phase === 'leading' && this.#simulation.highestView > core.view)
			this.#simulation.cover('a paused leader resumed in a stale view');
	}

	#onEndingProposed(view: View, next: Configuration): void {
		const text = JSON.stringify(next);
		const first = this.#firstEndingViews.get(text) ?? view;
		this.#firstEndingViews.set(text, first);
		if (view > first) this.#simulation.cover('the next leader reproposed the end of an epoch');
	}

	#onEvent(id: ReplicaId, event: ProtocolEvent, run: RunningChatReplica | undefined): void {
		const simulation = this.#simulation;
		switch (event.type) {
			case 'viewEntered':
				if (run?.fetchingFrom !== undefined) simulation.cover('a view changed while a log was being fetched');
				if (this.#candidates.delete(id)) simulation.cover('a campaign was superseded');
				break;
			case 'electionStarted':
				if (this.#candidates.size > 0) simulation.cover('two candidates campaigned at once');
				this.#candidates.add(id);
				break;
			case 'leading':
				if (!run) break;
				this.#candidates.delete(id);
				if ((this.#lastLeadingRun.get(id) ?? run.number) !== run.number)
					simulation.cover('a former leader led again after a restart');
				this.#lastLeadingRun.set(id, run.number);
				break;
			case 'reproposed':
				if (simulation.checker.decided.has(event.slot))
					simulation.cover('an already decided value was reproposed');
				break;
			case 'slotSkipped':
				this.#skippedSlots.add(event.slot);
				break;
			case 'noOpProposed':
				if (this.#skippedSlots.has(event.slot)) simulation.cover('a skipped slot was filled with a no-op');
				break;
			default:
		}
	}
}
