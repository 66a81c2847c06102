import * as v from 'valibot';
import {
	checkedName,
	count,
	digest,
	fraction,
	id,
	ids,
	knownName,
	list,
	matching,
	object,
	positiveInteger,
	variant,
	view,
} from './schema-parts.ts';

// The schemas of a replica's reports about itself. The table in schemas.ts says which events carry them.

const slowSync = {ms: count, isRunning: v.boolean()};

/**
 * The fields that a service state and a status have in common. `ReplicaStatus` describes those of the core.
 */
const selfReport = {
	view,
	leader: v.nullable(id),
	role: knownName(['leader', 'candidate', 'follower', 'nonVoting']),
	voters: ids,
	appliedSlot: count,
	/** Whether the replica is connected to a majority, counting itself. */
	hasQuorum: v.boolean(),
	/** The voters from which the replica has a recent heartbeat, including itself. */
	activeVoters: ids,
	/** Whether the replica started less than an election timeout ago, and may not have heard its peers yet. */
	isStarting: v.boolean(),
	/** How many more replicas must be started for a new cluster; null once it accepts messages. */
	replicasToStart: v.nullable(count),
	/** How far the replica trails its peers, if it has to fetch slots from them; otherwise 0. */
	slotsBehind: count,
	/** The lowest slot that no replica has delivered, if it blocks later, decided slots; otherwise null. */
	hole: v.nullable(positiveInteger),
	/** Whether a working leader announces that it has skipped `hole` by fault injection. */
	isHoleSkipped: v.boolean(),
	/** Replicas whose disks are nearly full, if new messages are refused for that reason; otherwise empty. */
	fullDisks: ids,
	slowDisks: list(object({replica: id, ...slowSync})),
};

export const serviceState = object({...selfReport, position: count});

export const status = object({
	...selfReport,
	isSuspecting: v.boolean(),
	accepted: count,
	decided: count,
	delivered: count,
	holes: list(positiveInteger),
	waiting: count,
	skips: list(positiveInteger),
	id,
	now: count,
	/** The number of messages in the replica's chat log. */
	messages: count,
	/** The log hash after `hashSlot`, in hex. */
	hash: digest,
	hashSlot: count,
	/** The slot up to which the journal has been compacted. */
	compactedThrough: count,
	clients: count,
	connectedPeers: ids,
	faults: v.nullable(
		object({
			loss: fraction,
			isIsolated: v.boolean(),
			dropped: count,
		}),
	),
	/** Totals since startup: retries answered from the session table, views entered and no-ops applied. */
	counts: object({retriesAnswered: count, viewsEntered: count, noOps: count}),
	/** States of the latest slots, for the log grid. */
	slotStates: v.exactOptional(
		object({
			from: positiveInteger,
			states: matching(/^[!-~]{0,1000}$/),
			views: list(view, 1000),
		}),
	),
	/**
	 * The slot skipped by fault injection, and how much longer followers tolerate the hole; null means forever.
	 */
	skippedSlot: v.nullable(object({slot: positiveInteger, remainingMs: v.nullable(count)})),
	/** Whether the free disk space is below twice the reserve. */
	isDiskLow: v.boolean(),
	/** The log's current version. `latest` is the newest version that this replica supports. */
	logVersion: object({version: count, slot: count, latest: count}),
});

const viewChangeReason = variant('type', [
	v.object({type: v.literal('voters'), voters: ids}),
	v.object({type: v.literal('suspected'), previousView: view}),
	v.object({type: v.literal('message'), peer: id}),
]);

const suspicionReason = variant('type', [
	v.object({type: v.picklist(['notSeenSinceStart', 'notSeenInView', 'silent', 'disconnected'])}),
	v.object({
		type: v.literal('noProgress'),
		pending: variant('type', [
			v.object({type: v.literal('hole'), slot: count}),
			v.object({type: v.literal('requests'), count}),
			v.object({type: v.literal('lag'), leaderSlot: count, ownSlot: count}),
		]),
	}),
]);

const reported = {
	view,
	replica: id,
	/** In Unix milliseconds. */
	at: count,
	/** If set, the event applies to every slot from `slot` to `lastSlot`. */
	lastSlot: v.exactOptional(count),
	/** The number of events of this kind that were suppressed before this one. */
	suppressed: v.exactOptional(count),
};

const event = <const Type extends string, Fields extends v.ObjectEntries>(type: Type, fields: Fields) =>
	v.object({...reported, type: v.literal(type), ...fields});

/** The core's `ProtocolEvent`s, followed by the events of the chat. */
export const replicaEvent = variant('type', [
	event('viewEntered', {reason: viewChangeReason}),
	event('leaderSuspected', {reason: suspicionReason}),
	event('electionStarted', {fromSlot: count}),
	event('promiseReceived', {promises: count, needed: count}),
	event('leading', {fromSlot: count, promises: count}),
	event('following', {leader: id}),
	event('holeFound', {slot: count, highestDecidedSlot: count}),
	v.object({
		...reported,
		type: v.picklist(['holeFilled', 'noOpProposed', 'slotSkipped', 'skipMissed', 'snapshotInstalled']),
		slot: count,
	}),
	event('reproposed', {slot: count, previousView: view}),
	event('snapshotNeeded', {slot: count, peer: id, compactedThrough: count}),
	event('votersProposed', {slot: count, voters: ids}),
	event('queueFull', {pending: count}),
	v.object({...reported, type: v.picklist(['backlogFull', 'diskFast'])}),
	event('messagesAccepted', {}),
	// The replica's disk has become slow, or much slower.
	event('diskSlow', {...slowSync}),
	// The replica's clock differs from the majority's, whose time is used instead. 0 clears the warning.
	event('clockDiffers', {differenceMs: v.pipe(v.number(), v.safeInteger())}),
	// New messages are refused before a disk fills up; see `DiskSpace`.
	event('diskSpaceLow', {freeBytes: count, reserveBytes: count}),
	event('inodesLow', {freeInodes: count}),
	event('diskSpaceFreed', {freeBytes: count}),
	// Connections from a network are being refused or closed. The replica's log gives the reason.
	event('connectionRefused', {network: matching(/^[\w.:%/-]{0,64}$/)}),
	// A client has too many open requests, or its user or network exceeds the write rate.
	event('clientLimited', {nick: checkedName, reason: v.picklist(['openRequests', 'person', 'network'])}),
	// Messages are refused unless more than `f` replicas have free space.
	event('messagesRefused', {
		fullDisks: ids,
		f: count,
		/** True if only strangers are refused, while members and holders of the secret can still write. */
		isForStrangers: v.boolean(),
	}),
	// In injected faults, `by` is the nick that the administrator supplied.
	event('faultInjected', {by: checkedName, fault: v.picklist(['kill', 'isolate', 'heal'])}),
	event('lossInjected', {by: checkedName, probability: fraction}),
	event('skipRequested', {by: checkedName, slot: count}),
	// `ownSlot` is the last slot found on the replica's own disk.
	event('started', {ownSlot: count}),
	// The replica has caught up to `appliedSlot`, which the leader had reached at first contact.
	event('recovered', {ownSlot: count, appliedSlot: count}),
]);
