import type {Logger} from '../../../common/logger.ts';
import {countOf} from '../../../common/text/count-of.ts';
import type {Slot} from '../../../consensus/index.ts';
import {viewName} from '../../../consensus/index.ts';
import type {Clock} from '../../../replication/index.ts';
import type {ClusterConfig} from '../../model/configuration/cluster.ts';
import {type Diagnosis, diagnose, type ReplicaFacts} from '../../model/protocol/diagnosis.ts';
import {describeOutage} from '../../model/protocol/diagnosis-text.ts';
import {describeEvent, levelOf} from '../../model/protocol/event-text.ts';
import type {
	HashResponse,
	ReplicaEvent,
	ReportedEvent,
	ServiceState,
	Status,
} from '../../model/protocol/events.ts';
import {latestLogVersion} from '../../model/state/log-version.ts';
import type {ChatReplica} from '../chat-replica.ts';
import {EventThrottle} from './event-throttle.ts';
import {isNoOp, slotSummaryOf} from './slot-summary.ts';

type StatusSources = {
	readonly chat: ChatReplica;
	readonly clock: Pick<Clock, 'now' | 'time'>;
	readonly cluster: ClusterConfig;
	readonly hasFaultInjection: boolean;
	/** Returns the number of connected clients. */
	readonly clients: () => number;
	readonly log: Logger;
	readonly hasMonitors: () => boolean;
	/** Sends events to the connected monitors. */
	readonly sendEvents: (events: readonly ReplicaEvent[]) => void;
	readonly sendStatus: (status: Status) => void;
};

/**
 * Interval between status updates while busy. Idle replicas use `maxStatusIntervalMs`, as a heartbeat for
 * monitors.
 */
const statusIntervalMs = 200;
const maxStatusIntervalMs = 600;

/** Minimum interval between progress lines in the log. */
const progressIntervalMs = 2000;
/** The events that are routine in a new cluster. */
const foundingSteps: ReadonlySet<ReportedEvent['type']> = new Set([
	'started',
	'viewEntered',
	'electionStarted',
	'promiseReceived',
	'following',
	'recovered',
]);

/** Whether a replica starting at this slot has never run before. Slot 1 only names the initial voters. */
const isNew = (ownSlot: Slot): boolean => ownSlot <= 1;

/** Reports a replica's status and events to clients, monitors and the operator's log. */
export class StatusReporter {
	/** Counters since the process started. */
	readonly counts = {retriesAnswered: 0, viewsEntered: 0, noOps: 0};
	readonly #eventThrottle = new EventThrottle(() => this.#sources.clock.now());
	/**
	 * Tracks catch-up after a start; null once complete. `leaderSlot` is the target, or null until a leader is
	 * found.
	 */
	#recovery: {readonly ownSlot: Slot; readonly leaderSlot: Slot | null} | null = null;
	/** The skipped slot in the latest heartbeat from a leader; 0 if there is none. */
	#announcedSkip: Slot = 0;
	/** Whether the core's latest hole was only a slot that this replica had yet to fetch. */
	#isHoleLag = false;
	/**
	 * The state of the quorum; null before the first one. `lostAtMs` is the uptime when its loss was noticed.
	 */
	#quorum: {readonly lostAtMs: number | null; readonly isLossLogged: boolean} | null = null;
	#publishedAtMs = 0;
	#appliedSlot: Slot = 0;
	/** When `#appliedSlot` last changed, in milliseconds on the monotonic clock. */
	#appliedAtMs = 0;
	/** The latest progress line: its slot, and its time on the monotonic clock. */
	#logged = {slot: 0, atMs: Number.NEGATIVE_INFINITY};
	readonly #sources: StatusSources;

	constructor(sources: StatusSources) {
		this.#sources = sources;
	}

	/** Subscribes to the replica's events and reports that it has started. */
	start(): void {
		const {chat} = this.#sources;
		const {replica} = chat;
		chat.onEvents = events => this.report(events);
		replica.machine.listeners.push({
			onApplied: (_slot, value, {retries}) => {
				this.counts.retriesAnswered += retries;
				if (isNoOp(value)) this.counts.noOps++;
			},
		});
		replica.observe({
			onHeartbeat: (_from, {isLeading, deliveredSlot, skippedSlot}) => {
				if (!isLeading) return;
				this.#setRecoveryEnd(deliveredSlot);
				this.#announcedSkip = skippedSlot;
			},
			wakeInMs: () => this.#dueInMs,
			onWake: () => this.#onWake(),
		});
		const ownSlot = chat.state.appliedSlot;
		this.#recovery = {ownSlot, leaderSlot: null};
		this.report([
			{type: 'started', view: Math.max(0, replica.core.view), ownSlot: isNew(ownSlot) ? 0 : ownSlot},
		]);
	}

	/** Sets the catch-up target to the leader's last slot, unless it is already set. */
	#setRecoveryEnd(leaderSlot: Slot): void {
		if (this.#recovery?.leaderSlot === null) this.#recovery = {...this.#recovery, leaderSlot};
	}

	/** Writes events to the operator's log and sends them to the monitors. */
	report(events: readonly ReportedEvent[]): void {
		const leading = events.find(event => event.type === 'leading');
		if (leading) this.#setRecoveryEnd(leading.fromSlot - 1);
		this.counts.viewsEntered += events.filter(({type}) => type === 'viewEntered').length;
		const {chat, log, sendEvents} = this.#sources;
		const {id} = chat.replica.core.options;
		const at = this.#sources.clock.time();
		const reported = this.#eventThrottle.filter(events.filter(event => this.#isNews(event)));
		if (reported.length === 0) return;
		for (const event of reported)
			log(
				`view ${viewName(event.view)}${'slot' in event ? ` slot ${event.slot}:` : ''} ${describeEvent(event)}`,
				this.#isFounding && foundingSteps.has(event.type) ? 'debug' : levelOf(event),
			);
		// Send the status first, so that monitors never show an event next to an older state.
		this.#publish();
		sendEvents(reported.map(event => ({...event, replica: id, at})));
	}

	/** Whether the log holds only slots that name voters, each of which begins an epoch. */
	get #isFounding(): boolean {
		const {replica, state} = this.#sources.chat;
		return state.appliedSlot <= replica.core.voters.epoch + 1;
	}

	/** Returns false for an event of the core that would suggest a problem that does not exist. */
	#isNews(event: ReportedEvent): boolean {
		const {options, voters} = this.#sources.chat.replica.core;
		switch (event.type) {
			// The core applies one rule to all replicas, so a candidate that waits for its peers suspects itself.
			case 'leaderSuspected':
				return event.reason.type === 'noProgress' || voters.leaderOf(event.view) !== options.id;
			// A slot that a peer has delivered is only missing here, and is being fetched.
			case 'holeFound':
				this.#isHoleLag = this.lag > 0;
				return !this.#isHoleLag;
			case 'holeFilled':
				return !this.#isHoleLag;
			default:
				return true;
		}
	}

	/**
	 * Logs when the replica has been without its quorum for an election timeout, and when it has one again. The
	 * time counts from when the loss is noticed, because a process that was suspended has heard nobody.
	 */
	#logQuorum(): void {
		const {chat, cluster, log} = this.#sources;
		if (chat.voters.hasQuorum) {
			if (this.#quorum?.isLossLogged) log('hears a majority of the voters again');
			this.#quorum = {lostAtMs: null, isLossLogged: false};
		} else if (this.#quorum?.isLossLogged === false) {
			const nowMs = chat.uptimeMs();
			const lostAtMs = this.#quorum.lostAtMs ?? nowMs;
			this.#quorum = {lostAtMs, isLossLogged: nowMs - lostAtMs >= cluster.electionTimeoutMs};
			const outage = this.#quorum.isLossLogged && this.diagnosis().outage;
			if (outage) log(describeOutage(outage), 'warn');
		}
	}

	/** Milliseconds until the monitors need the next status. */
	get #dueInMs(): number {
		if (!this.#sources.hasMonitors()) return Number.POSITIVE_INFINITY;
		return this.#publishedAtMs + maxStatusIntervalMs - this.#sources.clock.now();
	}

	#onWake(): void {
		this.#reportRecovery();
		const {appliedSlot} = this.#sources.chat.state;
		const now = this.#sources.clock.now();
		const hasProgress = appliedSlot !== this.#appliedSlot;
		// Monitors compare replicas, so report the first progress after an idle period immediately.
		const isFirst = hasProgress && now - this.#appliedAtMs >= statusIntervalMs;
		if (isFirst || now - this.#publishedAtMs >= statusIntervalMs) this.#publish();
		if (hasProgress) this.#appliedAtMs = now;
		this.#appliedSlot = appliedSlot;
		this.#logProgress(now);
		this.#logQuorum();
	}

	/** Logs the applied slot and log hash while the log grows. Replicas in sync log the same final line. */
	#logProgress(nowMs: number): void {
		const {state: chat} = this.#sources.chat;
		if (chat.appliedSlot === this.#logged.slot || nowMs - this.#logged.atMs < progressIntervalMs) return;
		this.#logged = {slot: chat.appliedSlot, atMs: nowMs};
		this.#sources.log(
			`applied slot ${chat.appliedSlot}: ${countOf(chat.position, 'message')}, log hash ${chat.hash.slice(0, 8)}`,
			this.#isFounding ? 'debug' : 'info',
		);
	}

	/** Reports, once per start, that this replica has caught up and which slots it fetched from its peers. */
	#reportRecovery(): void {
		if (this.#recovery === null) return;
		const {core} = this.#sources.chat.replica;
		const {state: chat} = this.#sources.chat;
		const {ownSlot, leaderSlot} = this.#recovery;
		if (leaderSlot === null || chat.appliedSlot < leaderSlot) return;
		this.#recovery = null;
		// Slots that this replica had accepted count as its own, even if it learned the decision only after the
		// start.
		let storedSlot = ownSlot;
		while (core.acceptor.accepted.has(storedSlot + 1)) storedSlot++;
		if (isNew(ownSlot) && storedSlot >= leaderSlot) return;
		this.report([
			{
				type: 'recovered',
				view: core.view,
				ownSlot: isNew(ownSlot) ? 0 : storedSlot,
				appliedSlot: leaderSlot,
			},
		]);
	}

	serviceState(): ServiceState {
		const {chat, cluster} = this.#sources;
		const {diskSpace, replica, state, voters} = chat;
		const {core} = replica;
		const skippedSlot = core.proposer.phase === 'leading' ? core.proposer.skippedSlot : this.#announcedSkip;
		const nextSlot = core.learner.deliveredSlot + 1;
		const lag = this.lag;
		// Any other hole counts only once it has lasted, because votes often arrive out of order.
		const isHoleSkipped = core.learner.hasHole && nextSlot === skippedSlot && replica.voters.leader !== null;
		return {
			view: Math.max(0, core.view),
			leader: core.leader,
			role: core.role,
			voters: core.voters.ids,
			position: state.position,
			appliedSlot: state.appliedSlot,
			hasQuorum: voters.hasQuorum,
			activeVoters: replica.voters.active,
			isStarting: !voters.hasQuorum && chat.uptimeMs() < cluster.electionTimeoutMs,
			replicasToStart: voters.replicasToStart,
			slotsBehind: core.hole !== null || lag > cluster.windowSlots ? lag : 0,
			hole: isHoleSkipped ? nextSlot : lag > 0 ? null : core.hole,
			isHoleSkipped,
			fullDisks: diskSpace.fullDisks,
			slowDisks: core.voters.ids.flatMap(id => {
				const sync = replica.slowSyncOf(id);
				return sync ? [{replica: id, ...sync}] : [];
			}),
		};
	}

	/** The number of slots by which this replica trails its most advanced peer. */
	get lag(): number {
		const {replica, state} = this.#sources.chat;
		const slots = Array.from(replica.voters.livePeers.values(), ({deliveredSlot}) => deliveredSlot);
		return Math.max(state.appliedSlot, ...slots) - state.appliedSlot;
	}

	/** Diagnoses the cluster from what this replica knows. */
	diagnosis(): Diagnosis {
		const {chat, cluster} = this.#sources;
		const {core, machine, voters} = chat.replica;
		const report = {...this.serviceState(), isSuspecting: core.failureDetector.isSuspecting};
		const facts = machine.replicaSet.peers.map(({id}): ReplicaFacts => {
			if (id === core.options.id) return {id, contact: 'reporting', report};
			const isVoteless = voters.livePeers.has(id) && !report.activeVoters.includes(id);
			return {id, contact: isVoteless ? 'voteless' : 'unknown'};
		});
		return diagnose(facts, cluster.f);
	}

	status(): Status {
		const {hasFaultInjection, clients} = this.#sources;
		const {diskSpace, replica, state: chat} = this.#sources.chat;
		const {core} = replica;
		const {loss, isIsolated, dropped} = replica.faults;
		const {position, ...serviceState} = this.serviceState();
		return {
			...serviceState,
			...core.status(),
			id: core.options.id,
			now: this.#sources.clock.time(),
			messages: position,
			hash: chat.hash,
			hashSlot: chat.appliedSlot,
			compactedThrough: core.acceptor.compactedThrough,
			clients: clients(),
			connectedPeers: [...replica.voters.livePeers.keys()],
			faults: hasFaultInjection || loss > 0 ? {loss, isIsolated, dropped} : null,
			counts: this.counts,
			slotStates: slotSummaryOf(core),
			skippedSlot: this.#skippedSlot(),
			isDiskLow: diskSpace.isLow,
			logVersion: {...chat.logVersion, latest: latestLogVersion},
		};
	}

	/** Sends the current status to the monitors, if there are any. */
	#publish(): void {
		this.#publishedAtMs = this.#sources.clock.now();
		if (this.#sources.hasMonitors()) this.#sources.sendStatus(this.status());
	}

	hashAt(slot: number): HashResponse {
		const {state} = this.#sources.chat;
		return {slot, hash: state.hashAt(slot) ?? null, appliedSlot: state.appliedSlot, position: state.position};
	}

	#skippedSlot(): Status['skippedSlot'] {
		const hold = this.#sources.chat.replica.core.skipHold;
		if (hold === null) return null;
		const {slot, ticks} = hold;
		return {slot, remainingMs: Number.isFinite(ticks) ? ticks * this.#sources.cluster.tickMs : null};
	}
}
