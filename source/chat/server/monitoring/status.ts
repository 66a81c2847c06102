import {countOf} from '../../../common/count-of.ts';
import type {Logger} from '../../../common/logger.ts';
import type {Heartbeat, ReplicaId, Slot} from '../../../consensus/index.ts';
import {viewName} from '../../../consensus/index.ts';
import type {NetworkFaults} from '../../../replication/peers/fault-injection.ts';
import type {ClusterConfig} from '../../cluster.ts';
import type {ReplicaService} from '../../log/chat-machine.ts';
import {describeEvent, levelOf} from '../../protocol/event-text.ts';
import type {HashResponse, ReplicaEvent, ReportedEvent, ServiceState, Status} from '../../protocol/events.ts';
import {latestLogVersion} from '../../state/log-version.ts';
import type {DiskSpace} from '../disk-space.ts';
import type {VoterChanges} from '../voter-changes.ts';
import {EventThrottle} from './event-throttle.ts';
import {slotSummaryOf} from './slot-summary.ts';

export type StatusSources = {
	readonly id: ReplicaId;
	readonly cluster: ClusterConfig;
	readonly service: () => ReplicaService;
	readonly voterChanges: VoterChanges;
	readonly diskSpace: Pick<DiskSpace, 'fullDisks' | 'isLow'>;
	readonly networkFaults: NetworkFaults;
	readonly hasFaultInjection: boolean;
	/** Clients that are connected. */
	readonly clients: () => number;
	readonly log: Logger;
	readonly hasMonitors: () => boolean;
	/** To the monitors. */
	readonly sendEvents: (events: readonly ReplicaEvent[]) => void;
	readonly sendStatus: (status: Status) => void;
};

/** Between two statuses of a busy replica, and at most, so that monitors see that this one answers. */
const statusIntervalMs = 200;
const maxStatusIntervalMs = 600;

/** The shortest time between two progress lines in the log. */
const progressIntervalMs = 2000;

/** Whether a replica that starts with this slot has never run: slot 1 names the first voters. */
const isNew = (ownSlot: Slot): boolean => ownSlot <= 1;

/** What a replica tells about itself: to its clients, to monitors, and to itself. */
export class StatusReporter {
	/** Since the start of the process. */
	readonly counts = {retriesAnswered: 0, viewsEntered: 0, noOps: 0};
	readonly #eventThrottle = new EventThrottle(() => performance.now());
	/** The core runs before the replica listens. Its events wait, so that they follow `started`. Null after that. */
	#earlyEvents: ReportedEvent[] | null = [];
	/** From the start until the replica has what the leader had then. `leaderSlot`: null until the leader is found. */
	#recovery: {readonly ownSlot: Slot; readonly leaderSlot: Slot | null} | null = null;
	#publishedAtMs = 0;
	#appliedSlot: Slot = 0;
	/** When `#appliedSlot` changed, in milliseconds of the monotonic clock. */
	#appliedAtMs = 0;
	/** The latest progress line: its slot, and its time on the monotonic clock. */
	#logged = {slot: 0, atMs: Number.NEGATIVE_INFINITY};
	readonly #sources: StatusSources;

	constructor(sources: StatusSources) {
		this.#sources = sources;
	}

	onHeartbeat({isLeading, deliveredSlot}: Heartbeat): void {
		if (isLeading) this.#setRecoveryEnd(deliveredSlot);
	}

	/** After a start: up to which slot the leader had the log. */
	#setRecoveryEnd(leaderSlot: Slot): void {
		if (this.#recovery?.leaderSlot === null) this.#recovery = {...this.#recovery, leaderSlot};
	}

	/** Writes events to the log of this replica, and sends them to the monitors. */
	report(events: readonly ReportedEvent[]): void {
		const leading = events.find(event => event.type === 'leading');
		if (leading) this.#setRecoveryEnd(leading.fromSlot - 1);
		this.counts.viewsEntered += events.filter(({type}) => type === 'viewEntered').length;
		if (this.#earlyEvents === null) this.#send(events);
		else this.#earlyEvents.push(...events);
	}

	#send(events: readonly ReportedEvent[]): void {
		const {id, log, sendEvents} = this.#sources;
		const at = Date.now();
		const reported = this.#eventThrottle.filter(events);
		if (reported.length === 0) return;
		for (const event of reported)
			log(
				`view ${viewName(event.view)}${'slot' in event ? ` slot ${event.slot}:` : ''} ${describeEvent(event)}`,
				levelOf(event),
			);
		// First, so that monitors show no event beside an older state.
		this.#publish();
		sendEvents(reported.map(event => ({...event, replica: id, at})));
	}

	reportStart(): void {
		const earlyEvents = this.#earlyEvents ?? [];
		this.#earlyEvents = null;
		const {replica, chat} = this.#sources.service();
		const ownSlot = chat.appliedSlot;
		this.#recovery = {ownSlot, leaderSlot: null};
		this.#send([
			{type: 'started', view: Math.max(0, replica.view), ownSlot: isNew(ownSlot) ? 0 : ownSlot},
			...earlyEvents,
		]);
	}

	/** When `onTick` must be called. */
	get dueInMs(): number {
		if (!this.#sources.hasMonitors()) return Number.POSITIVE_INFINITY;
		return this.#publishedAtMs + maxStatusIntervalMs - performance.now();
	}

	/** To be called after each due tick of the core. */
	onTick(): void {
		this.#reportRecovery();
		const {appliedSlot} = this.#sources.service().chat;
		const now = performance.now();
		const hasProgress = appliedSlot !== this.#appliedSlot;
		// Monitors compare replicas, so each reports the end of a quiet time at once.
		const isFirst = hasProgress && now - this.#appliedAtMs >= statusIntervalMs;
		if (isFirst || now - this.#publishedAtMs >= statusIntervalMs) this.#publish();
		if (hasProgress) this.#appliedAtMs = now;
		this.#appliedSlot = appliedSlot;
		this.#logProgress(now);
	}

	/** Logs the end of the chat log while it grows. The last such line is the same on all replicas that agree. */
	#logProgress(nowMs: number): void {
		const {chat} = this.#sources.service();
		if (chat.appliedSlot === this.#logged.slot || nowMs - this.#logged.atMs < progressIntervalMs) return;
		this.#logged = {slot: chat.appliedSlot, atMs: nowMs};
		this.#sources.log(
			`applied slot ${chat.appliedSlot}: ${countOf(chat.position, 'message')}, log hash ${chat.hash.slice(0, 8)}`,
		);
	}

	/** Reports once after a start that this replica is up to date, and what it got from the others. */
	#reportRecovery(): void {
		if (this.#recovery === null) return;
		const {replica, chat} = this.#sources.service();
		const {ownSlot, leaderSlot} = this.#recovery;
		if (leaderSlot === null || chat.appliedSlot < leaderSlot) return;
		this.#recovery = null;
		// What this replica has voted for, it has stored itself, even if it learned of the decision after the start.
		let storedSlot = ownSlot;
		while (replica.acceptor.accepted.has(storedSlot + 1)) storedSlot++;
		if (isNew(ownSlot) && storedSlot >= leaderSlot) return;
		this.report([
			{
				type: 'recovered',
				view: replica.view,
				ownSlot: isNew(ownSlot) ? 0 : storedSlot,
				appliedSlot: leaderSlot,
			},
		]);
	}

	serviceState(): ServiceState {
		const {voterChanges, service, diskSpace} = this.#sources;
		const {replica, chat} = service();
		return {
			view: Math.max(0, replica.view),
			leader: replica.leader,
			position: chat.position,
			appliedSlot: chat.appliedSlot,
			hasQuorum: voterChanges.hasQuorum,
			replicasToStart: voterChanges.replicasToStart,
			hole: replica.hole,
			fullDisks: diskSpace.fullDisks,
		};
	}

	status(): Status {
		const {id, service, diskSpace, voterChanges, networkFaults, hasFaultInjection, clients} = this.#sources;
		const {replica, chat} = service();
		const {loss, isIsolated, dropped} = networkFaults;
		return {
			...replica.status(),
			id,
			now: Date.now(),
			appliedSlot: chat.appliedSlot,
			messages: chat.position,
			hash: chat.hash,
			hashSlot: chat.appliedSlot,
			compactedThrough: replica.acceptor.compactedThrough,
			clients: clients(),
			connectedPeers: [...voterChanges.heard.keys()],
			faults: hasFaultInjection || loss > 0 ? {loss, isIsolated, dropped} : null,
			counts: this.counts,
			slotStates: slotSummaryOf(replica),
			skippedSlot: this.#skippedSlot(),
			isDiskLow: diskSpace.isLow,
			logVersion: {...chat.logVersion, latest: latestLogVersion},
		};
	}

	/** To the monitors. */
	#publish(): void {
		this.#publishedAtMs = performance.now();
		if (this.#sources.hasMonitors()) this.#sources.sendStatus(this.status());
	}

	hashAt(slot: number): HashResponse {
		const {chat, replica} = this.#sources.service();
		return {
			slot,
			hash: chat.hashAt(slot) ?? null,
			appliedSlot: chat.appliedSlot,
			position: chat.position,
			accepted: replica.acceptor.highestAcceptedSlot,
		};
	}

	#skippedSlot(): Status['skippedSlot'] {
		const hold = this.#sources.service().replica.skipHold;
		if (hold === null) return null;
		const {slot, ticks} = hold;
		return {slot, remainingMs: Number.isFinite(ticks) ? ticks * this.#sources.cluster.tickMs : null};
	}
}
