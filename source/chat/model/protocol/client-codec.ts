import * as v from 'valibot';
import {isCount, isRandomId} from '../../../common/checks.ts';
import {decodeMessageRow, encodeMessageRow} from '../state/message-codec.ts';
import {decodeClientRequest} from '../state/request-codec.ts';
import {targetSchema} from '../state/request-schemas.ts';
import {resultIdOf} from '../state/requests.ts';
import {
	type ChatMessage,
	type ClientRequest,
	denials,
	type RequestResult,
	type SubmittedRequest,
} from '../state/types.ts';
import {denialIn} from './event-text.ts';
import type {
	EncodedMessagePage,
	Hello,
	IndexedResult,
	IndexedResults,
	MessagePage,
	Rejection,
	ResultRow,
} from './events.ts';
import {isCheckedRoom, maxTextBytes, sessionIdPattern} from './limits.ts';
import {decodeRuns, encodeRuns} from './message-runs.ts';
import {validateNick} from './nick-validation.ts';
import {
	checkedName,
	count,
	createDecoder,
	type Decoder,
	isBoundedCount,
	isPositiveInteger,
	knownName,
	nullIfUnknown,
	object,
	type Schema,
} from './schema-parts.ts';
import {
	clientEvents,
	deviceReadMarks,
	linkedDevices,
	peerPeople,
	rangeRequest,
	revisions,
	serverEvents,
} from './schemas.ts';
import {validateTarget} from './target-validation.ts';

function decodersOf<Table extends Record<string, Schema<unknown>>>(table: Table) {
	const entries = Object.entries(table).map(([name, schema]) => [name, createDecoder(schema)]);
	return Object.fromEntries(entries) as {readonly [Name in keyof Table]: Decoder<v.InferOutput<Table[Name]>>};
}

export const clientDecoders = {...decodersOf(clientEvents), submit: decodeRequests};

const bySchema = decodersOf(serverEvents);
export const serverDecoders = {
	...bySchema,
	results: decodeResults,
	messages: decodeMessagePage,
	read: decodeReadAnswer,
};

export type EndpointHello = Exclude<Hello, {readonly role: 'replica'}>;
/**
 * A hello that the endpoint cannot accept: of another version, or from a replica that dialed it by mistake.
 */
export type OtherHello = Pick<Hello, 'role' | 'version'>;
export const decodeOtherHello = createDecoder<OtherHello>(
	object({role: v.picklist(['client', 'monitor', 'administrator', 'replica']), version: count}),
);

export const decodeDevices = createDecoder(linkedDevices);
export const decodePeerPeople = createDecoder(peerPeople);
export const decodeDeviceReadMarks = createDecoder(deviceReadMarks);
/** Decodes a read request of JSON mode, which has no `id` or `slot`, and may have no unknown key. */
export const decodeRangeRequest = createDecoder(
	v.strictObject({
		...rangeRequest,
		room: v.exactOptional(v.union([rangeRequest.room.wrapped, v.pipe(v.string(), v.check(isCheckedRoom))])),
	}),
);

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
			return [sessionIndex, session, sequence, status, result.denial, ...nameColumn(result)];
		case 'gap':
			return [sessionIndex, session, sequence, status];
		case 'busy':
		case 'refused':
			return [sessionIndex, session, sequence, status, result.reason, ...nameColumn(result)];
	}
}

const nameColumn = ({name}: {readonly status: string; readonly name?: string}): [] | [string] =>
	name === undefined ? [] : [name];

export function createRejection(
	request: ClientRequest | SubmittedRequest,
	status: Rejection['status'],
	reason: string,
): Rejection {
	const {session, sequence} = resultIdOf(request);
	return {status, client: request.client, session, sequence, reason};
}

export function decodeResults(value: unknown): IndexedResults | undefined {
	if (!Array.isArray(value)) return undefined;
	const results = value.map(row => (Array.isArray(row) ? decodeResult(row) : undefined));
	return results.every(result => result !== undefined) ? results : undefined;
}

/**
 * Encodes a page as rows, or in the short form of message-runs.ts if its receivers have said that they
 * `takeRuns`.
 */
export const encodeMessagePage = (page: MessagePage, takeRuns = false): EncodedMessagePage => ({
	...page,
	messages: takeRuns ? encodeRuns(page.messages) : page.messages.map(encodeMessageRow),
});

/** Decodes a page of messages. Also rejects pages whose messages are out of order or outside the range. */
export function decodeMessagePage(value: unknown): MessagePage | undefined {
	if (typeof value !== 'object' || value === null) return undefined;
	const {after, end, isLive, messages: rows} = {...value} as Record<keyof MessagePage, unknown>;
	const messages = decodeRuns(rows, decodeMessage);
	if (!isCount(after) || !isCount(end) || typeof isLive !== 'boolean' || !messages) return undefined;
	let last = after;
	for (const {position} of messages) {
		if (position <= last) return undefined;
		last = position;
	}

	if (last > end) return undefined;
	return {after, end, messages, isLive};
}

function decodeReadAnswer(value: unknown): {readonly id: number; readonly page: MessagePage} | undefined {
	const answer = bySchema.read(value);
	const page = decodeMessagePage(answer);
	if (!answer || !page) return undefined;
	const {id, droppedContacts, formerOwners, onlyOwner, slot} = answer;
	const owners = {
		...(onlyOwner !== undefined && {onlyOwner}),
		...(formerOwners && {formerOwners}),
		...(droppedContacts && {droppedContacts}),
	};
	return {id, page: {...page, ...(slot && {slot}), ...owners}};
}

const requestsWithoutSecret = new Set<ClientRequest['type']>([
	'openSession',
	'link',
	'addDevice',
	'removeDevice',
]);

/** Returns why a request is invalid, if it is. Clients also call it before sending. */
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

const decodeDenial = createDecoder(knownName(denials));

/** Decodes the optional last column of a refusal. Returns undefined if the row is malformed. */
function decodeNameColumn(row: readonly unknown[]): {readonly name?: string} | undefined {
	const name = row[5];
	if (row.length === 5) return {};
	return row.length === 6 && typeof name === 'string' && v.is(checkedName, name) ? {name} : undefined;
}

function decodeResult(row: readonly unknown[]): IndexedResult | undefined {
	const [sessionIndex, session, sequence, outcome, detail] = row;
	if (!isCount(sessionIndex) || !isCount(session) || !isCount(sequence)) return undefined;
	if (isPositiveInteger(outcome)) {
		if (row.length !== 5 || !isPositiveInteger(detail)) return undefined;
		return {status: 'ok', sessionIndex, session, sequence, position: outcome, slot: detail};
	}

	switch (outcome) {
		case 'opened':
			if (row.length !== 5 || !isRandomId(detail)) return undefined;
			return {status: outcome, sessionIndex, nonce: detail, session, sequence};
		case 'denied': {
			if (row.length !== 6 || session !== 0 || sequence !== 0 || !isRandomId(detail)) return undefined;
			const denial = decodeDenial(row[5]);
			return denial && {status: outcome, sessionIndex, nonce: detail, session, sequence, denial};
		}
		case 'expired':
			if (row.length !== 5 || !isCount(detail)) return undefined;
			return {status: outcome, sessionIndex, session, sequence, unknownThrough: detail};
		case 'declined': {
			const [denial, named] = [decodeDenial(detail), decodeNameColumn(row)];
			return denial && named && {status: outcome, sessionIndex, session, sequence, denial, ...named};
		}
		case 'gap':
			return row.length === 4 ? {status: outcome, sessionIndex, session, sequence} : undefined;
		case 'busy':
		case 'refused': {
			const [reason, named] = [bySchema.refused(detail), decodeNameColumn(row)];
			if (reason === undefined || !named) return undefined;
			const denial = outcome === 'refused' ? denialIn(reason) : undefined;
			return {status: outcome, sessionIndex, session, sequence, reason: denial ?? reason, ...named};
		}
		default:
			return typeof outcome === 'string'
				? {status: 'unrecognized', sessionIndex, session, sequence}
				: undefined;
	}
}

function decodeMessage(row: readonly unknown[]): ChatMessage | null | undefined {
	const message = decodeMessageRow(row) ?? decodeExtendedRow(row);
	if (!message) return message;
	if (!sessionIdPattern.test(message.client)) return undefined;
	const {position, slot, sequence, at, text, target} = message;
	if (text.length > maxTextBytes || (target?.room !== undefined && !isCheckedRoom(target.room)))
		return undefined;
	if (target?.reference && target.reference.position >= position) return undefined;
	const areNumbersValid =
		isPositiveInteger(position) && isPositiveInteger(slot) && isPositiveInteger(sequence);
	return areNumbersValid && isBoundedCount(at) ? message : undefined;
}

const decodeKnownTarget = createDecoder(nullIfUnknown(targetSchema));
const decodeRevisions = createDecoder(revisions);

/**
 * Decodes a row that has revisions, or a target from a later release. Returns null for an unknown amendment.
 */
function decodeExtendedRow(row: readonly unknown[]): ChatMessage | null | undefined {
	if (row.length > 10 || Array.isArray(row[8])) return undefined;
	const isRevised = row.length === 10;
	const message = decodeMessageRow(row.slice(0, 8));
	const target = isRevised && row[8] === null ? {} : decodeKnownTarget(row[8]);
	const revised = isRevised ? decodeRevisions(row[9]) : {};
	if (!message || !revised || target === undefined) return undefined;
	if (target === null) return null;
	const {reactions = [], ...edits} = revised;
	return {
		...message,
		...(Object.keys(target).length > 0 && {target}),
		...edits,
		...(reactions.length > 0 && {reactions}),
	};
}
