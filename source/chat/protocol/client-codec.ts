import * as v from 'valibot';
import {isCount, isRandomId} from '../../common/checks.ts';
import {safeLine} from '../../common/safe-text.ts';
import {maxDevices} from '../state/device-table.ts';
import {decodeMessageRow, encodeMessageRow} from '../state/message-codec.ts';
import {decodeClientRequest, deviceNamePattern, resultIdOf} from '../state/requests.ts';
import type {Room} from '../state/rooms.ts';
import {replicasSchema} from '../state/state-codec.ts';
import {
	type ChatMessage,
	type ClientRequest,
	type Denial,
	denials,
	type RequestResult,
	type SubmittedRequest,
} from '../state/types.ts';
import {
	type AdminRequest,
	type AttachSessions,
	type Challenge,
	type CommandResult,
	type ConfirmRequest,
	type ConfirmResponse,
	checkedNamePattern,
	type EncodedMessagePage,
	type HashRequest,
	type HashResponse,
	type Hello,
	type IndexedResult,
	type IndexedResults,
	type KnownReplicas,
	type MessagePage,
	maxTextBytes,
	nickPattern,
	type Profile,
	type Redactions,
	type Rejection,
	type ReplicaEvent,
	type ResultRow,
	type Roster,
	type ServiceState,
	type Status,
	type Subscribe,
	sessionIdPattern,
	type Welcome,
} from './events.ts';
import {invitationKinds} from './member-list.ts';
import {validateNick} from './nick-validation.ts';
import {isWord} from './nonce.ts';
import {maxTopicBytes, validateTarget} from './target-validation.ts';

/**
 * Encodes and decodes the events between clients and replicas. Each `decode…` function takes untrusted JSON
 * and builds new objects with only the expected fields. It returns undefined for invalid input and never
 * throws. One invalid item invalidates a whole list.
 */

// Requests, results and messages are on the hot path, so they are encoded as rows and decoded by hand.

/**
 * Decodes requests, checking only their shape (see `validateRequest`). `clients` maps indexes to attached
 * ids.
 */
export function decodeRequests(
	value: unknown,
	clients: ReadonlyMap<number, string>,
): readonly ClientRequest[] | undefined {
	if (!Array.isArray(value)) return undefined;
	const requests: ClientRequest[] = [];
	for (const data of value) {
		const request = decodeClientRequest(data, clients);
		if (request === undefined) return undefined;
		requests.push(request);
	}

	return requests;
}

/** Encodes a result as a row. `sessionIndex` identifies the recipient on its connection. */
export function encodeResult(sessionIndex: number, result: RequestResult | Rejection): ResultRow {
	const {status, session, sequence} = result;
	switch (status) {
		case 'ok':
			return [sessionIndex, session, sequence, result.position, result.slot];
		case 'opened':
			return [sessionIndex, session, sequence, status, result.nonce];
		case 'denied':
			return [sessionIndex, session, sequence, status, result.nonce, result.denial];
		case 'expired':
			return [sessionIndex, session, sequence, status, result.unknownThrough];
		case 'declined':
			return [sessionIndex, session, sequence, status, result.denial];
		case 'gap':
			return [sessionIndex, session, sequence, status];
		case 'busy':
		case 'refused':
			return [sessionIndex, session, sequence, status, result.reason];
	}
}

export function createRejection(
	request: ClientRequest | SubmittedRequest,
	status: Rejection['status'],
	reason: string,
): Rejection {
	const {session, sequence} = resultIdOf(request);
	return {status, client: request.client, session, sequence, reason};
}

export function decodeResults(value: unknown): IndexedResults | undefined {
	return decodeRows(value, decodeResult);
}

export const encodeMessagePage = (page: MessagePage): EncodedMessagePage => ({
	...page,
	messages: page.messages.map(encodeMessageRow),
});

/** Decodes a page of messages. Also rejects pages whose messages are out of order or outside the range. */
export function decodeMessagePage(value: unknown): MessagePage | undefined {
	if (typeof value !== 'object' || value === null) return undefined;
	const {after, end, isLive, messages: rows} = {...value} as Record<keyof MessagePage, unknown>;
	const messages = decodeRows(rows, decodeMessage);
	if (!isCount(after) || !isCount(end) || typeof isLive !== 'boolean' || !messages) return undefined;
	let last = after;
	for (const {position} of messages) {
		if (position <= last) return undefined;
		last = position;
	}

	if (last > end) return undefined;
	return {after, end, messages, isLive};
}

const requestsWithoutSecret = new Set<ClientRequest['type']>([
	'openSession',
	'link',
	'addDevice',
	'removeDevice',
]);

/**
 * Returns a human-readable reason why a request is invalid, or undefined. Clients also call it before
 * sending.
 */
export function validateRequest(request: ClientRequest, isTrusted = false): string | undefined {
	const inviter = request.type === 'invite' ? request.inviter : undefined;
	const nickProblem =
		validateNick(request.nick) ?? (inviter === undefined ? undefined : validateNick(inviter));
	if (nickProblem !== undefined) return nickProblem;
	if (request.type !== 'message') {
		if (!isTrusted && !requestsWithoutSecret.has(request.type))
			return 'this requires the cluster secret: see --data';
		return isRandomId(request.nonce)
			? undefined
			: 'a request outside a session must have a nonce of 32 hex digits';
	}

	const {session, sequence, text, target} = request;
	if (session === 0 || sequence === 0) return 'a request must have a session and a positive sequence number';
	const kind = target?.reference?.kind;
	const needsText = kind !== 'delete' && kind !== 'react';
	if (needsText && text === '') return 'the text is empty';
	if (!needsText && text !== '') return 'a deletion or a reaction cannot have text';
	if (!text.isWellFormed()) return 'the text is not well-formed Unicode';
	// A UTF-16 code unit takes at most three bytes in UTF-8, so short texts can skip the byte count.
	if (text.length * 3 > maxTextBytes && Buffer.byteLength(text) > maxTextBytes)
		return `the text is longer than ${maxTextBytes} bytes`;
	return target && validateTarget(target, text);
}

function decodeResult(row: readonly unknown[]): IndexedResult | undefined {
	const [sessionIndex, session, sequence, outcome, detail, denial] = row;
	if (!isCount(sessionIndex) || !isCount(session) || !isCount(sequence)) return undefined;
	if (isPositiveInteger(outcome)) {
		if (row.length !== 5 || !isPositiveInteger(detail)) return undefined;
		return {status: 'ok', sessionIndex, session, sequence, position: outcome, slot: detail};
	}

	switch (outcome) {
		case 'opened':
			if (row.length !== 5 || !isRandomId(detail)) return undefined;
			return {status: outcome, sessionIndex, nonce: detail, session, sequence};
		case 'denied':
			if (row.length !== 6 || session !== 0 || sequence !== 0 || !isRandomId(detail)) return undefined;
			if (!denials.includes(denial as Denial)) return undefined;
			return {status: outcome, sessionIndex, nonce: detail, session, sequence, denial: denial as Denial};
		case 'expired':
			if (row.length !== 5 || !isCount(detail)) return undefined;
			return {status: outcome, sessionIndex, session, sequence, unknownThrough: detail};
		case 'declined':
			if (row.length !== 5 || !denials.includes(detail as Denial)) return undefined;
			return {status: outcome, sessionIndex, session, sequence, denial: detail as Denial};
		case 'gap':
			return row.length === 4 ? {status: outcome, sessionIndex, session, sequence} : undefined;
		case 'busy':
		case 'refused':
			if (row.length !== 5 || typeof detail !== 'string' || detail.length > maxReasonLength) return undefined;
			return {status: outcome, sessionIndex, session, sequence, reason: safeLine(detail)};
		default:
			return undefined;
	}
}

function decodeMessage(row: readonly unknown[]): ChatMessage | undefined {
	const message = decodeMessageRow(row);
	if (message === undefined || !sessionIdPattern.test(message.client)) return undefined;
	const {position, slot, sequence, at, text, target} = message;
	if (text.length > maxTextBytes || (target?.room !== undefined && !checkedNamePattern.test(target.room)))
		return undefined;
	const areNumbersValid = [position, slot, sequence].every(isPositiveInteger) && isBoundedCount(at);
	return areNumbersValid ? message : undefined;
}

function decodeRows<T>(
	value: unknown,
	decodeRow: (row: readonly unknown[]) => T | undefined,
): T[] | undefined {
	if (!Array.isArray(value)) return undefined;
	const items: T[] = [];
	for (const row of value as unknown[]) {
		const item = Array.isArray(row) ? decodeRow(row) : undefined;
		if (item === undefined) return undefined;
		items.push(item);
	}

	return items;
}

/**
 * The upper bound for slots, positions and timestamps, well below 2 ** 53 so that arithmetic on them stays
 * exact.
 */
export const maxCount = 2 ** 50;
function isBoundedCount(value: unknown): value is number {
	return isCount(value) && value <= maxCount;
}

/** Slots, positions and sequence numbers count from 1. */
const isPositiveInteger = (value: unknown): value is number => isBoundedCount(value) && value > 0;

// The other events are infrequent, so they are validated with schemas.

const keysOf = <Name extends string>(names: Readonly<Record<Name, true>>): Name[] =>
	Object.keys(names) as Name[];
const roles: Readonly<Record<Status['role'], true>> = {
	leader: true,
	candidate: true,
	follower: true,
	nonVoting: true,
};

const maxReasonLength = 1000;
const maxListLength = 10_000;
export const count = v.custom<number>(isBoundedCount);
const positiveInteger = v.custom<number>(isPositiveInteger);
/** A view, or `noView`. */
const view = v.union([count, v.literal(-1)]);
const version = count;
export const id = v.pipe(count, v.maxValue(1000));
const nonce = v.pipe(v.string(), v.regex(/^[0-9a-f]{32}$/));
const digest = v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/));
const name = v.pipe(v.string(), v.minLength(1), v.maxLength(128));
const nick = v.pipe(v.string(), v.regex(nickPattern));
const checkedName = v.pipe(v.string(), v.regex(checkedNamePattern));
const probability = v.pipe(v.number(), v.minValue(0), v.maxValue(1));
/** A human-readable reason from an untrusted source, sanitized for display. */
export const reason = v.pipe(v.string(), v.maxLength(maxReasonLength), v.transform(safeLine));
export const replicaIdsSchema = v.pipe(v.array(id), v.maxLength(maxListLength));
const slots = v.pipe(v.array(positiveInteger), v.maxLength(maxListLength));

const signedPerson = {
	publicKey: v.pipe(v.string(), v.regex(/^[\w-]{43}$/)),
	signature: v.pipe(v.string(), v.regex(/^[\w-]{86}$/)),
	invitation: v.nullable(v.pipe(v.string(), v.check(isWord))),
};

const identity = {cluster: name, rules: name};

const slowSync = {ms: count, isRunning: v.boolean()};

/** The fields that a service state and a status have in common. */
const selfReport = {
	view,
	leader: v.nullable(id),
	role: v.picklist(keysOf(roles)),
	voters: replicaIdsSchema,
	appliedSlot: count,
	hasQuorum: v.boolean(),
	activeVoters: replicaIdsSchema,
	isStarting: v.boolean(),
	replicasToStart: v.nullable(count),
	slotsBehind: count,
	hole: v.nullable(positiveInteger),
	isHoleSkipped: v.boolean(),
	fullDisks: replicaIdsSchema,
	slowDisks: v.pipe(v.array(v.object({replica: id, ...slowSync})), v.maxLength(maxListLength)),
};

const serviceState = v.object({...selfReport, position: count});

const status = v.object({
	...selfReport,
	isSuspecting: v.boolean(),
	accepted: count,
	decided: count,
	delivered: count,
	holes: slots,
	waiting: count,
	skips: slots,
	id,
	now: count,
	messages: count,
	hash: digest,
	hashSlot: count,
	compactedThrough: count,
	clients: count,
	connectedPeers: replicaIdsSchema,
	faults: v.nullable(
		v.object({
			loss: probability,
			isIsolated: v.boolean(),
			dropped: count,
		}),
	),
	counts: v.object({retriesAnswered: count, viewsEntered: count, noOps: count}),
	slotStates: v.exactOptional(
		v.object({
			from: positiveInteger,
			states: v.pipe(v.string(), v.regex(/^[END^A-]{0,1000}$/)),
			views: v.pipe(v.array(view), v.maxLength(1000)),
		}),
	),
	skippedSlot: v.nullable(v.object({slot: positiveInteger, remainingMs: v.nullable(count)})),
	isDiskLow: v.boolean(),
	logVersion: v.object({version: count, slot: count, latest: count}),
});

const viewChangeReason = v.variant('type', [
	v.object({type: v.literal('voters'), voters: replicaIdsSchema}),
	v.object({type: v.literal('suspected'), previousView: view}),
	v.object({type: v.literal('message'), peer: id}),
]);

const suspicionReason = v.variant('type', [
	v.object({type: v.picklist(['notSeenSinceStart', 'notSeenInView', 'silent', 'disconnected'])}),
	v.object({
		type: v.literal('noProgress'),
		pending: v.variant('type', [
			v.object({type: v.literal('hole'), slot: count}),
			v.object({type: v.literal('requests'), count}),
			v.object({type: v.literal('lag'), leaderSlot: count, ownSlot: count}),
		]),
	}),
]);

const reported = {
	view,
	replica: id,
	at: count,
	lastSlot: v.exactOptional(count),
	suppressed: v.exactOptional(count),
};

const replicaEvent = v.variant('type', [
	v.object({...reported, type: v.literal('viewEntered'), reason: viewChangeReason}),
	v.object({...reported, type: v.literal('leaderSuspected'), reason: suspicionReason}),
	v.object({...reported, type: v.literal('electionStarted'), fromSlot: count}),
	v.object({...reported, type: v.literal('promiseReceived'), promises: count, needed: count}),
	v.object({...reported, type: v.literal('leading'), fromSlot: count, promises: count}),
	v.object({...reported, type: v.literal('following'), leader: id}),
	v.object({...reported, type: v.literal('holeFound'), slot: count, highestDecidedSlot: count}),
	v.object({
		...reported,
		type: v.picklist(['holeFilled', 'noOpProposed', 'slotSkipped', 'skipMissed', 'snapshotInstalled']),
		slot: count,
	}),
	v.object({...reported, type: v.literal('reproposed'), slot: count, previousView: view}),
	v.object({...reported, type: v.literal('snapshotNeeded'), slot: count, peer: id, compactedThrough: count}),
	v.object({...reported, type: v.literal('votersProposed'), slot: count, voters: replicaIdsSchema}),
	v.object({...reported, type: v.literal('queueFull'), pending: count}),
	v.object({...reported, type: v.picklist(['backlogFull', 'messagesAccepted', 'diskFast'])}),
	v.object({...reported, type: v.literal('diskSlow'), ...slowSync}),
	v.object({...reported, type: v.literal('clockDiffers'), differenceMs: v.pipe(v.number(), v.safeInteger())}),
	v.object({...reported, type: v.literal('diskSpaceLow'), freeBytes: count, reserveBytes: count}),
	v.object({...reported, type: v.literal('diskSpaceFreed'), freeBytes: count}),
	v.object({
		...reported,
		type: v.literal('connectionRefused'),
		network: v.pipe(v.string(), v.regex(/^[\w.:%/-]{1,64}$/)),
	}),
	v.object({
		...reported,
		type: v.literal('clientLimited'),
		nick: checkedName,
		reason: v.picklist(['openRequests', 'person', 'network']),
	}),
	v.object({
		...reported,
		type: v.literal('messagesRefused'),
		fullDisks: replicaIdsSchema,
		f: count,
		isForStrangers: v.boolean(),
	}),
	v.object({
		...reported,
		type: v.literal('faultInjected'),
		by: checkedName,
		fault: v.picklist(['kill', 'isolate', 'heal']),
	}),
	v.object({...reported, type: v.literal('lossInjected'), by: checkedName, probability}),
	v.object({...reported, type: v.literal('skipRequested'), by: checkedName, slot: count}),
	v.object({...reported, type: v.literal('started'), ownSlot: count}),
	v.object({...reported, type: v.literal('recovered'), ownSlot: count, appliedSlot: count}),
]);

/**
 * Turns a schema into a decoder. It stops at the first error, because a hostile payload may contain very
 * many.
 */
export const createDecoder =
	<T>(schema: v.GenericSchema<unknown, T>) =>
	(value: unknown): T | undefined => {
		const result = v.safeParse(schema, value, {abortEarly: true});
		return result.success ? result.output : undefined;
	};

export type EndpointHello = Exclude<Hello, {readonly role: 'replica'}>;

export const decodeHello: (value: unknown) => EndpointHello | undefined = createDecoder(
	v.variant('role', [
		v.object({
			role: v.picklist(['client', 'monitor']),
			version,
			...signedPerson,
			proof: v.nullable(digest),
		}),
		v.object({role: v.literal('administrator'), version, nonce, proof: digest}),
	]),
);

/**
 * A hello that the endpoint cannot accept: from another protocol version, or from a replica that dialed it by
 * mistake.
 */
export type OtherHello = {
	readonly role: 'client' | 'monitor' | 'administrator' | 'replica';
	readonly version: number;
};
export const decodeOtherHello: (value: unknown) => OtherHello | undefined = createDecoder(
	v.object({role: v.picklist(['client', 'monitor', 'administrator', 'replica']), version}),
);

/**
 * Decodes an `attachSessions` event. Secrets must have 16 to 128 characters, so that they cannot be guessed.
 */
export const decodeAttachSessions: (value: unknown) => AttachSessions | undefined = createDecoder(
	v.object({
		secrets: v.pipe(
			v.array(v.pipe(v.string(), v.minLength(16), v.maxLength(128))),
			v.maxLength(maxListLength),
		),
		person: v.exactOptional(v.object(signedPerson)),
	}),
);

export const decodeDetachSessions: (value: unknown) => readonly number[] | undefined = createDecoder(
	v.pipe(v.array(count), v.maxLength(maxListLength)),
);

export const decodeSubscribe: (value: unknown) => Subscribe | undefined = createDecoder(
	v.object({after: count, hasLoads: v.exactOptional(v.literal(true))}),
);
export const decodeConfirmRequest: (value: unknown) => ConfirmRequest | undefined = createDecoder(
	v.object({round: count}),
);
export const decodeHashRequest: (value: unknown) => HashRequest | undefined = createDecoder(
	v.object({slot: count}),
);

export const decodeFaultCommand: (value: unknown) => AdminRequest | undefined = createDecoder(
	v.variant('kind', [
		v.object({by: nick, kind: v.picklist(['kill', 'isolate', 'heal'])}),
		v.object({by: nick, kind: v.literal('skip'), slot: v.nullable(positiveInteger)}),
		v.object({by: nick, kind: v.literal('loss'), probability}),
		v.object({by: nick, kind: v.literal('replace'), ids: replicaIdsSchema}),
		v.object({by: nick, kind: v.literal('reserveRestart'), id}),
		v.object({by: nick, kind: v.picklist(['found', 'listMembers'])}),
	]),
);

export const decodeChallenge: (value: unknown) => Challenge | undefined = createDecoder(
	v.object({
		...identity,
		version,
		id,
		nonce,
		directory: v.exactOptional(v.pipe(v.string(), v.maxLength(4096))),
		proof: v.exactOptional(digest),
	}),
);

const personNames = {
	person: nonce,
	nick: v.nullable(checkedName),
	formerNicks: v.pipe(v.array(checkedName), v.maxLength(maxListLength)),
};
const linkedDevice = v.object({
	id: nonce,
	name: v.pipe(v.string(), v.regex(deviceNamePattern)),
	addedAt: count,
});
const devices = v.pipe(v.array(linkedDevice), v.maxLength(maxDevices));
const profile = v.object({
	...personNames,
	person: v.union([nonce, v.literal('')]),
	slot: count,
	device: nonce,
	devices,
	isChatOpen: v.boolean(),
});

export const decodeDevices: (value: unknown) => Profile['devices'] | undefined = createDecoder(devices);
export const decodeProfile: (value: unknown) => Profile | undefined = createDecoder(profile);
export const decodeRoster: (value: unknown) => Roster | undefined = createDecoder(
	v.object({
		slot: count,
		people: v.pipe(v.array(v.object(personNames)), v.maxLength(maxListLength)),
		members: v.pipe(v.array(checkedName), v.maxLength(maxListLength)),
	}),
);

export const decodeWelcome: (value: unknown) => Welcome | undefined = createDecoder(
	v.object({
		id,
		proof: v.nullable(digest),
		serviceState,
		hasFaultInjection: v.boolean(),
		profile: v.exactOptional(profile),
	}),
);

/** Decodes the reason that the server gives before it closes the connection. */
export const decodeRefused: (value: unknown) => string | undefined = createDecoder(reason);
export const decodeServiceState: (value: unknown) => ServiceState | undefined = createDecoder(serviceState);
export const decodeStatus: (value: unknown) => Status | undefined = createDecoder(status);
/**
 * Causes a compile error if the schema lacks an event type, which would make monitors drop the whole batch.
 */
type CompleteEvent = ReplicaEvent['type'] extends v.InferOutput<typeof replicaEvent>['type']
	? ReplicaEvent
	: never;
export const decodeEvents: (value: unknown) => readonly ReplicaEvent[] | undefined = createDecoder<
	readonly CompleteEvent[]
>(v.pipe(v.array(replicaEvent), v.maxLength(maxListLength)));

export const decodeReplicas: (value: unknown) => KnownReplicas | undefined = createDecoder(
	v.object({...replicasSchema.entries, cluster: v.exactOptional(identity.cluster)}),
);
export const decodeRooms: (value: unknown) => readonly Room[] | undefined = createDecoder(
	v.pipe(
		v.array(
			v.object({
				name: checkedName,
				topic: v.pipe(v.string(), v.maxLength(maxTopicBytes)),
				topicBy: reason,
				topicAt: count,
			}),
		),
		v.maxLength(maxListLength),
	),
);

export const decodeRedactions: (value: unknown) => Redactions | undefined = createDecoder(
	v.pipe(v.array(v.tuple([positiveInteger, nick])), v.maxLength(maxListLength)),
);

export const decodePeopleDenied: (value: unknown) => readonly string[] | undefined = createDecoder(
	v.pipe(v.array(nonce), v.maxLength(maxListLength)),
);

export const decodeHashResponse: (value: unknown) => HashResponse | undefined = createDecoder(
	v.object({slot: count, hash: v.nullable(digest), appliedSlot: count, position: count}),
);
export const decodeConfirmResponse: (value: unknown) => ConfirmResponse | undefined = createDecoder(
	v.object({round: count, slot: count}),
);

const memberList = v.object({
	members: v.array(v.object({person: nonce, nick: v.nullable(checkedName), isGateway: v.boolean(), devices})),
	invitations: v.array(
		v.object({name: v.nullable(checkedName), kind: v.picklist(invitationKinds), expiresAt: count}),
	),
});

export const decodeCommandResult: (value: unknown) => CommandResult | undefined = createDecoder(
	v.variant('ok', [
		v.object({
			ok: v.literal(true),
			slot: v.exactOptional(positiveInteger),
			list: v.exactOptional(memberList),
		}),
		v.object({
			ok: v.literal(false),
			reason,
			slot: v.exactOptional(positiveInteger),
			absent: v.exactOptional(replicaIdsSchema),
		}),
	]),
);
