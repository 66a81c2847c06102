import type {LogLevel} from '../../../common/logger.ts';
import {countOf} from '../../../common/text/count-of.ts';
import {joinWithAnd} from '../../../common/text/join-with-and.ts';
import type {
	PendingWork,
	ReplicaId,
	Slot,
	SuspicionReason,
	ViewChangeReason,
} from '../../../consensus/index.ts';
import {fullViewName, viewName} from '../../../consensus/index.ts';
import type {SlowSync} from '../../../replication/index.ts';
import {maxEditsPerMessage, maxReactionsPerMessage} from '../state/amendments.ts';
import {maxDevices, maxRenames} from '../state/authorize.ts';
import {maxPeople} from '../state/group-names.ts';
import type {Denial} from '../state/types.ts';
import {safeNick} from '../text/safe-nick.ts';
import type {ClientLimitedEvent, ReportedEvent} from './events.ts';

/**
 * Describes an event as a sentence without a subject or full stop; callers show the replicas and the view
 * next to it. `slotName` is how to refer to the event's slot. `replicaCount` is the number of replicas that
 * reported the event, and selects singular or plural verbs.
 */
export function describeEvent(event: ReportedEvent, slotName = 'this slot', replicaCount = 1): string {
	const {lastSlot, suppressed} = event;
	const series = lastSlot === undefined ? '' : `, and likewise for each slot up to ${lastSlot}`;
	return `${sentenceOf(event, slotName, replicaCount > 1)}${series}${suppressed === undefined ? '' : ` (and ${suppressed} similar earlier events)`}`;
}

/** Events that only the leader of a view can report have no plural form. */
function sentenceOf(event: ReportedEvent, slotName: string, isPlural: boolean): string {
	const inflect = (singular: string, plural: string) => (isPlural ? plural : singular);
	switch (event.type) {
		case 'viewEntered': {
			const name = event.reason.type === 'voters' ? fullViewName(event.view) : viewName(event.view);
			return `${inflect('enters', 'enter')} view ${name}: ${viewChangeReason(event.reason)}`;
		}
		case 'leaderSuspected':
			return `${inflect('suspects', 'suspect')} the leader of view ${viewName(event.view)}: ${suspicionReason(event.reason)}`;
		case 'electionStarted':
			return `requests promises from slot ${event.fromSlot}`;
		case 'promiseReceived':
			return `has ${event.promises} of ${event.needed} required promises`;
		case 'leading':
			return `leads from slot ${event.fromSlot} with ${countOf(event.promises, 'promise')}`;
		case 'following':
			return `${inflect('follows', 'follow')} r${event.leader}`;
		case 'holeFound':
			return `blocked on ${slotName}: it is undecided, but slot ${event.highestDecidedSlot} is decided`;
		case 'holeFilled':
			return 'the hole is filled';
		case 'noOpProposed':
			return `proposes a no-op: no promise reported ${slotName}`;
		case 'reproposed':
			return `reproposes the value from view ${viewName(event.previousView)}`;
		case 'slotSkipped':
			return `skips ${slotName}, as requested`;
		case 'skipMissed':
			return `cannot skip ${slotName}: it was decided earlier, or under another leader`;
		case 'snapshotNeeded':
			return `${inflect('is too far behind: fetches', 'are too far behind: fetch')} the chat log of r${event.peer}, at least up to slot ${event.compactedThrough}`;
		case 'snapshotInstalled':
			return inflect('resumes from the fetched chat log', 'resume from the fetched chat log');
		case 'votersProposed':
			return `proposes ${listOf(event.voters)} as the voters from the next slot`;
		case 'queueFull':
			return `${inflect('has', 'have')} ${event.pending} pending requests, and ${inflect('rejects', 'reject')} new ones`;
		case 'backlogFull':
			return `${inflect('accepts nothing until its', 'accept nothing until their')} chat log is synced: the backlog is full`;
		case 'diskSpaceLow':
			return `${inflect('its disk has', 'their disks have')} ${event.freeBytes} bytes left, less than ${event.freeBytes < event.reserveBytes ? '' : 'twice '}reserveBytes (${event.reserveBytes}): free some space there`;
		case 'inodesLow':
			return `${inflect('its disk is', 'their disks are')} running out of inodes (${event.freeInodes} left): delete some files there`;
		case 'diskSpaceFreed':
			return `${inflect('its disk has', 'their disks have')} enough space again: ${event.freeBytes} bytes`;
		case 'diskSlow':
			return `${inflect('its disk', 'each of their disks')} ${describeSlowSync(event)}`;
		case 'diskFast':
			return `${inflect('its disk is', 'their disks are')} no longer slow`;
		case 'messagesRefused':
			return `${inflect('accepts', 'accept')} ${event.isForStrangers ? `new messages only from ${writersOfReserve}` : 'no new messages'}: ${describeFullDisks(event.fullDisks, event.f)}`;
		case 'messagesAccepted':
			return `${inflect('accepts', 'accept')} new messages again`;
		case 'clockDiffers':
			return clockDifference(event.differenceMs, isPlural);
		case 'connectionRefused':
			return `${inflect('refuses', 'refuse')} connections from ${event.network}; see ${inflect('its log', 'their logs')} for the reason`;
		case 'clientLimited':
			return `${inflect('throttles', 'throttle')} ${event.nick}, who ${clientLimitReasons[event.reason]}`;
		case 'faultInjected':
			return `${{kill: 'killed', isolate: 'isolated', heal: 'healed'}[event.fault]} by ${event.by}`;
		case 'lossInjected':
			return `${inflect('drops', 'drop')} ${Math.round(event.probability * 100)}% of received messages, as requested by ${event.by}`;
		case 'skipRequested':
			return `will skip ${slotName}, as requested by ${event.by}`;
		case 'started':
			return event.ownSlot === 0
				? `${inflect('starts', 'start')} with an empty log`
				: `${inflect('starts', 'start')} with the log up to slot ${event.ownSlot} from ${ownDisk(isPlural)}`;
		case 'recovered':
			return describeRecovery(event.ownSlot, event.appliedSlot, isPlural);
	}
}

const ownDisk = (isPlural: boolean): string => (isPlural ? 'their own disks' : 'its own disk');

function clockDifference(differenceMs: number, isPlural: boolean): string {
	if (differenceMs === 0)
		return `${isPlural ? 'their clocks agree' : 'its clock agrees'} with the majority again`;
	const seconds = Math.round(Math.abs(differenceMs) / 1000);
	const [count, unit] =
		seconds < 120
			? [seconds, 'seconds']
			: seconds < 7200
				? [Math.round(seconds / 60), 'minutes']
				: seconds < 172_800
					? [Math.round(seconds / 3600), 'hours']
					: [Math.round(seconds / 86_400), 'days'];
	return `${isPlural ? 'their clocks are' : 'its clock is'} ${count} ${unit} ${differenceMs > 0 ? 'ahead of' : 'behind'} the majority, whose time is used instead: correct ${isPlural ? 'them' : 'it'}`;
}

function viewChangeReason(reason: ViewChangeReason): string {
	if (reason.type === 'voters') return `the voters are now ${listOf(reason.voters)}`;
	if (reason.type === 'message') return `learned of it from r${reason.peer}`;
	return `a majority suspects the leader of view ${viewName(reason.previousView)}`;
}

function suspicionReason(reason: SuspicionReason): string {
	switch (reason.type) {
		case 'notSeenSinceStart':
			return 'no heartbeat from a leader since this replica started';
		case 'notSeenInView':
			return 'no heartbeat from the leader in this view yet';
		case 'silent':
			return 'its heartbeats have stopped';
		case 'disconnected':
			return 'its connection closed, and its address refuses new ones';
		case 'noProgress':
			return `it sends heartbeats but makes no progress: ${pendingWork(reason.pending)}`;
	}
}

function describeRecovery(ownSlot: Slot, appliedSlot: Slot, isPlural: boolean): string {
	const [has, its] = isPlural ? ['have', 'their'] : ['has', 'its'];
	if (ownSlot >= appliedSlot) return `${has} recovered ${its} log from ${ownDisk(isPlural)}`;
	const others = slotRange(ownSlot + 1, appliedSlot);
	return ownSlot === 0
		? `${has} fetched ${others} from the other replicas`
		: `${has} recovered ${slotRange(1, ownSlot)} from ${ownDisk(isPlural)}, ${others} from the others`;
}

/** Names replicas, as in `r0 r2`. */
export const listOf = (replicas: readonly ReplicaId[]): string => replicas.map(id => `r${id}`).join(' ');

const slotRange = (first: Slot, last: Slot): string =>
	first === last ? `slot ${first}` : `slots ${first} to ${last}`;

function pendingWork(pending: PendingWork): string {
	if (pending.type === 'hole') return `slot ${pending.slot} is a hole`;
	if (pending.type === 'requests')
		return pending.count === 1 ? '1 request is pending' : `${pending.count} requests are pending`;
	return `it has delivered slot ${pending.leaderSlot}, this replica slot ${pending.ownSlot}`;
}

/** Returns the level at which a replica logs an event. */
export const levelOf = ({type}: Pick<ReportedEvent, 'type'>): LogLevel =>
	warnings.has(type) ? 'warn' : 'info';

const warnings: ReadonlySet<ReportedEvent['type']> = new Set([
	'leaderSuspected',
	'holeFound',
	'slotSkipped',
	'skipMissed',
	'queueFull',
	'backlogFull',
	'diskSpaceLow',
	'inodesLow',
	'diskSlow',
	'messagesRefused',
	'clientLimited',
	'connectionRefused',
	'clockDiffers',
	'faultInjected',
	'lossInjected',
]);

/** Returns the event's category, a short label used for grouping and filtering. */
export const eventKind = (event: Pick<ReportedEvent, 'type'>): EventKind => eventKinds[event.type];

export type EventKind = (typeof eventKinds)[ReportedEvent['type']];

const eventKinds = {
	viewEntered: 'view',
	leaderSuspected: 'suspect',
	electionStarted: 'election',
	promiseReceived: 'election',
	leading: 'leader',
	following: 'leader',
	holeFound: 'hole',
	holeFilled: 'filled',
	noOpProposed: 'no-op',
	reproposed: 'reproposal',
	slotSkipped: 'skip',
	skipMissed: 'skip',
	snapshotNeeded: 'lag',
	snapshotInstalled: 'lag',
	votersProposed: 'voters',
	queueFull: 'busy',
	backlogFull: 'busy',
	diskSpaceLow: 'busy',
	inodesLow: 'busy',
	diskSpaceFreed: 'busy',
	diskSlow: 'busy',
	diskFast: 'busy',
	messagesRefused: 'busy',
	messagesAccepted: 'busy',
	clientLimited: 'busy',
	connectionRefused: 'busy',
	clockDiffers: 'clock',
	faultInjected: 'fault',
	lossInjected: 'fault',
	skipRequested: 'skip',
	started: 'start',
	recovered: 'start',
} as const satisfies Record<ReportedEvent['type'], string>;

/** Explains each reason for throttling a client, naming the relevant cluster.json key. */
export const clientLimitReasons = {
	openRequests: 'has too many pending requests',
	person: 'exceeds the write rate (writeBytesPerSecond)',
	network: 'shares a network that exceeds the write rate (writeBytesPerSecond)',
} as const satisfies Record<ClientLimitedEvent['reason'], string>;

/** Describes who may still write once the disk space available to strangers is used up; see `DiskSpace`. */
export const writersOfReserve = 'members and holders of the cluster secret';

/** Explains that messages are refused because of full disks. `f` is the number of tolerated failures. */
export function describeFullDisks(replicas: readonly ReplicaId[], f: number): string {
	const ids = joinWithAnd(replicas.map(id => `r${id}`));
	const disks = replicas.length === 1 ? `the disk of ${ids} is` : `the disks of ${ids} are`;
	return `${disks} nearly full${replicas.length > f ? '' : ' and too few others are connected'}; free some space or inodes there`;
}

/** Describes a slow sync, phrased to follow the name of a disk. */
export function describeSlowSync({ms, isRunning}: SlowSync): string {
	const duration = `${(ms / 1000).toFixed(1)} s`;
	return isRunning ? `has been syncing for more than ${duration}` : `took ${duration} to sync`;
}

/** Tells the operator of a new cluster that tolerates `f` failures how many more replicas to start. */
export function describeFounding(replicasToStart: number, f: number): string {
	const more = replicasToStart === 1 ? 'one more replica' : `${replicasToStart} more replicas`;
	return `a new cluster needs ${2 * f} of its ${2 * f + 1} replicas for the first start: start ${more}`;
}

/** The IRC gateway shows these to strangers, so they do not use `programName`, which may be a local path. */
const denialTexts: Readonly<Record<Denial, string>> = {
	unrecognized: 'denied for a reason that this version does not know: upgrade paxos-chat to see it',
	nameTaken: 'this name, or one that looks like it, is taken: choose another',
	nameOwned:
		'this name, or one that looks like it, belongs to somebody: choose another; only if that is the person whom you are inviting, add --recover, which replaces their devices',
	nameRetired: 'this name belonged to a person who was revoked',
	notInvitedName:
		'this invitation is for another name: join under that name, and change it afterwards with /nick',
	tooManyRenames: `you have taken ${maxRenames} new nicks, which is the limit: you can still return to a former one`,
	recipientChanged:
		'this name no longer belongs to the same person: to write to its new owner, first send them the private message "!new"',
	otherConversation:
		'the original message is not in your conversation with this person: send a new message instead',
	groupTooLarge: `a private conversation can have ${maxPeople} people, including you`,
	groupsUnsupported:
		'this chat cannot have groups until all of its replicas are upgraded: write to each person instead',
	loadOnly: 'a load session can only send plain messages to #load',
	notMember: 'this chat is members-only: ask for an invitation, then run `paxos-chat join`',
	readOnly: 'your invitation is read-only',
	invitationUnknown:
		'your access was revoked, or this invitation was replaced or never existed here: ask for a new one',
	invitationExpired: 'this invitation has expired: ask for a new one',
	invitationUsed:
		'this invitation has already been used: to add a device, run `paxos-chat link` on one that is in the chat; otherwise ask for a new invitation or, if you have lost your key, for `paxos-chat invite NAME --recover`',
	invitationIsLink: 'this invitation adds a device to a person: give it to `paxos-chat join` on that device',
	linkForbidden: 'a gateway cannot add or remove devices: run `paxos-chat link` on a device of your own',
	deviceRemoved:
		'this device was removed from the chat: to return, join with a line from `paxos-chat link` or `invite NAME --recover`',
	deviceTaken:
		'this device already belongs to another person in this chat: run `paxos-chat join --chat NAME` with a new name',
	deviceUnknown: 'you have no such device: `paxos-chat devices` lists yours',
	lastDevice:
		'this is your only device, so it cannot be removed: add another with `paxos-chat link` first; if its key is stolen, have an operator run `paxos-chat invite NAME --recover`, not `revoke`',
	tooManyDevices: `you have ${maxDevices} devices, which is the limit: remove one with \`paxos-chat unlink\``,
	noName: 'you have no name in this chat yet: open the chat once, and try again',
	otherName:
		'you already have another name in this chat: change it with /nick; a bot needs its own identity, and in a closed chat its own invitation',
	nameUnknown: 'nobody has this name',
	replicasChanged: 'the replicas were changed concurrently: see `paxos-chat monitor --once`, and try again',
	addressUsed: 'another replica has this address',
	replicasEven:
		'the number of replicas would be even, which tolerates no more failures than one fewer: add or remove two',
	messageUnknown: 'there is no message with this number',
	messageRedacted: 'this message has already been removed',
	notAuthor: 'only the author can edit or delete a message',
	tooManyEdits: `this message has been edited ${maxEditsPerMessage} times, which is the limit: send a new one`,
	tooManyReactions: `this message has ${maxReactionsPerMessage} reactions, which is the limit`,
	tooManyPeople: 'too many users on one connection: join with an invitation made with --gateway',
};

/** The advice for a user whose secret is not that of the running replicas. */
export const otherSecretAdvice =
	'to keep their chat, pass their directory with --data and their cluster.json with --config, or stop any replica here, and run `paxos-chat enroll` with a ticket from one of their machines; to finish a restore instead, stop them on every machine, which discards all their messages since the backup';

/** Explains the refusal `secretDiffers` by this replica. */
export const describeDifferentSecret = (id: ReplicaId): string =>
	`invalid proof: the secret differs from that of replica ${id}`;

export const isDenial = (reason: string): reason is Denial => Object.hasOwn(denialTexts, reason);

/** Returns the denial that a refusal names, or undefined if its reason is a sentence rather than a code. */
export function denialIn(reason: string): Denial | undefined {
	if (isDenial(reason)) return reason;
	return /^[a-z]+[A-Z][A-Za-z]*$/.test(reason) ? 'unrecognized' : undefined;
}

/** The denials that concern one of several names. */
const namedDenialTexts: Partial<Record<Denial, (name: string) => string>> = {
	nameUnknown: name => `nobody has the name ${name}, so the message went to nobody`,
	recipientChanged: name =>
		`the name ${name} no longer belongs to the same person, so the message went to nobody: to include its new owner, first send the private message "!new" to ${name} alone`,
	otherConversation: name =>
		`the original message is in a conversation with other people (check ${name}): send a new message instead`,
};

/**
 * Returns a human-readable explanation of a denial, with advice where there is any. `name` is the one at
 * fault.
 */
export const describeDenial = (denial: Denial, name?: string): string =>
	(name && namedDenialTexts[denial]?.(safeNick(name))) || denialTexts[denial];

export const groupsNeedOptIn =
	'writing to several people requires the option withGroups, or --groups with --json';
