import * as v from 'valibot';
import {isCount} from '../../../common/checks.ts';
import type {Slot} from '../../../consensus/index.ts';
import {
	clientRequestSchema,
	clientTargetSchema,
	maxRoomLength,
	originalSchema,
	requestSchema,
	sessionlessSchema,
	targetSchema,
} from './request-schemas.ts';
import type {
	ClientRequest,
	MessageRequest,
	Original,
	Request,
	RequestTarget,
	SessionlessRequest,
	Target,
} from './types.ts';

/**
 * The JSON form of a request: a compact row for a message, and an object for all other types. In values,
 * `client` is the session id; on a client connection, it is the index of the session's secret.
 */
export type EncodedRequest<Client> =
	| readonly [
			client: Client,
			session: Slot,
			sequence: number,
			nick: string,
			text: string,
			target?: Target,
			original?: Original | null,
	  ]
	| {readonly type: string; readonly client: Client};

export function encodeRequest<Client>(
	client: Client,
	request: Request | ClientRequest,
): EncodedRequest<Client> {
	if (request.type !== 'message') return {...request, client};
	const {session, sequence, nick, text, target} = request;
	if (!target) return [client, session, sequence, nick, text];
	const row = [client, session, sequence, nick, text, target] as const;
	return 'original' in request ? [...row, request.original] : row;
}

/** Returns the request exactly as other replicas will decode it. Throws if it is invalid. */
export const normalizeRequest = (request: SessionlessRequest): SessionlessRequest =>
	v.parse(sessionlessSchema, request);

/** Returns the target exactly as other replicas will decode it. Throws if it is invalid. */
export const createTarget = (target: RequestTarget): RequestTarget => v.parse(targetSchema, target);

/**
 * The last decoded room target. Consecutive messages in one room share this object, saving memory and time.
 */
let latestRoom: Target & {readonly room: string} = {room: ''};

/** Decodes an untrusted message target. Returns undefined if it is invalid or empty. */
export function decodeTarget(
	target: unknown,
	schema: v.GenericSchema<unknown, Target> = targetSchema,
): Target | undefined {
	// Fast path for the common case: the schema would cost more than all other processing of a message.
	if (isRoomOnly(target)) {
		if (target.room !== latestRoom.room) latestRoom = {room: target.room};
		return latestRoom;
	}

	const result = v.safeParse(schema, target);
	return result.success && Object.keys(result.output).length > 0 ? result.output : undefined;
}

const isRoomOnly = (target: unknown): target is {readonly room: string} =>
	typeof target === 'object' &&
	target !== null &&
	'room' in target &&
	typeof target.room === 'string' &&
	target.room.length <= maxRoomLength &&
	Object.keys(target).length === 1;

/** Decodes a request in a value, checking only its shape. Returns undefined if it is invalid. */
export function decodeRequest(data: unknown): Request | undefined {
	if (!Array.isArray(data)) return decodeWith(requestSchema, data);
	if (data.length !== 7) return decodeMessageRequest(data[0], data, targetSchema);
	// Only values carry an original. A client's row with one is invalid.
	const request = decodeMessageRequest(data[0], data.slice(0, 6), targetSchema);
	const original = decodeWith(originalSchema, data[6]);
	return request && original !== undefined ? {...request, original} : undefined;
}

/** Decodes a session-opening or administrative request. Returns undefined if its shape is invalid. */
export const decodeSessionless = (data: unknown): SessionlessRequest | undefined =>
	decodeWith(sessionlessSchema, data);

function decodeWith<T>(schema: v.GenericSchema<unknown, T>, data: unknown): T | undefined {
	const result = v.safeParse(schema, data, {abortEarly: true});
	return result.success ? result.output : undefined;
}

/**
 * Decodes a request from a client, checking only its shape. `clients` maps indexes to the attached client
 * ids.
 */
export function decodeClientRequest(
	data: unknown,
	clients: ReadonlyMap<unknown, string>,
): ClientRequest | undefined {
	if (Array.isArray(data)) return decodeMessageRequest(clients.get(data[0]), data, clientTargetSchema);
	if (typeof data !== 'object' || data === null || !('client' in data)) return undefined;
	return decodeWith(clientRequestSchema, {...data, client: clients.get(data.client)});
}

/** Decodes a message row. This is the hot path, so it avoids schemas and object spread. */
function decodeMessageRequest(
	client: unknown,
	row: readonly unknown[],
	schema: v.GenericSchema<unknown, Target>,
): MessageRequest | undefined {
	const [, session, sequence, nick, text] = row;
	if (typeof client !== 'string' || !isCount(session) || !isCount(sequence)) return undefined;
	if (typeof nick !== 'string' || typeof text !== 'string') return undefined;
	if (row.length === 5) return {type: 'message', client, session, sequence, nick, text};
	const target = row.length === 6 ? decodeTarget(row[5], schema) : undefined;
	return target && {type: 'message', client, session, sequence, nick, text, target};
}
