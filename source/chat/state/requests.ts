import * as v from 'valibot';
import {isCount} from '../../common/checks.ts';
import {type CommandFunctions, type Slot, sizeOfValue} from '../../consensus/index.ts';
import {foundingIdSchema} from './foundings.ts';
import {maxPeople, namesSeveral, recipientPattern} from './group-names.ts';
import {latestLogVersion} from './log-version.ts';
import {
	type ChatValue,
	type ClientRequest,
	emojiNames,
	type MessageRequest,
	type Original,
	type Request,
	type RequestTarget,
	type SessionlessRequest,
	type Target,
} from './types.ts';

/**
 * Caches the deduplication key of each client's latest message. The leader looks it up three times, and V8
 * would have to hash a newly built string each time.
 */
const latestKeys = new Map<
	string,
	{readonly session: Slot; readonly sequence: number; readonly key: string}
>();
const maxLatestKeys = 4096;

function keyOf(request: Request): string {
	if (request.type === 'raiseLogVersion') return `version ${request.version}`;
	if (request.type === 'fillSlot') return `slot ${request.slot}`;
	// Key by nonce, so that a retry of an earlier request cannot suppress the client's next one.
	if (request.type !== 'message') return `${request.client}/${request.nonce}`;
	const {client, session, sequence} = request;
	// A copy that lacks the original has no effect, and must not suppress the retry that carries it.
	if (request.original !== undefined) return `${client}/${session}/${sequence}/original`;
	const latest = latestKeys.get(client);
	if (latest?.session === session && latest.sequence === sequence) return latest.key;
	if (latestKeys.size >= maxLatestKeys) latestKeys.clear();
	const key = `${client}/${session}/${sequence}`;
	latestKeys.set(client, {session, sequence, key});
	return key;
}

/** The functions with which the consensus core identifies and measures requests. */
export const requestFunctions: CommandFunctions<Request> = {
	keyOf,
	// The constants approximate the size of the bounded fields.
	sizeOf: request => (request.type === 'message' ? Buffer.byteLength(request.text) + 100 : 132),
};

/** Estimates the encoded size of a value, in bytes. */
export const sizeOf = (value: ChatValue): number => sizeOfValue(value, requestFunctions);

/**
 * Returns the session and sequence number that identify a request in results. Both are 0 unless it is a
 * message.
 */
export const resultIdOf = (request: ClientRequest | Request): Pick<MessageRequest, 'session' | 'sequence'> =>
	request.type === 'message' ? request : {session: 0, sequence: 0};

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

/** The maximum length of a name key, in UTF-16 code units. */
export const maxNameKeyLength = 128;
export const maxDeviceNameLength = 32;
/** The format of a device's name, which is usually its host name. */
export const deviceNamePattern = new RegExp(`^[\\w.-]{0,${maxDeviceNameLength}}$`);
const maxRoomLength = 64;
const hash = v.pipe(v.string(), v.regex(/^[0-9a-f]{32}$/));
const maxReplicas = 99;
export const placesSchema = v.pipe(
	v.array(
		v.object({
			id: v.custom<number>(isCount),
			host: v.pipe(v.string(), v.regex(/^[\w.:-]{1,253}$/)),
			port: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65_535)),
			isLeaving: v.exactOptional(v.literal(true)),
		}),
	),
	v.maxLength(maxReplicas),
);
/** Whether `value` is a log version that this release can read. */
export const isLogVersion = (value: unknown): value is number => isCount(value) && value <= latestLogVersion;

const count = v.custom<number>(isCount);
const nameKey = v.pipe(v.string(), v.maxLength(maxNameKeyLength));
const spelling = v.exactOptional(v.string());
const sessionless = <const Type extends string>(type: Type) => ({
	type: v.literal(type),
	client: v.string(),
	nonce: v.string(),
	nick: v.string(),
});
const openSession = sessionless('openSession');
const invite = {
	...sessionless('invite'),
	invitation: hash,
	access: v.picklist(['write', 'read', 'gateway', 'recovery']),
	validForMs: count,
	inviter: v.exactOptional(v.string()),
	reissues: v.exactOptional(v.literal(true)),
};
const revoke = sessionless('revoke');
const redact = {...sessionless('redact'), position: count};
const changeReplicas = {
	...sessionless('changeReplicas'),
	places: v.pipe(placesSchema, v.minLength(1)),
	after: count,
};
const link = {...sessionless('link'), invitation: hash};
const addDevice = {...sessionless('addDevice'), name: v.pipe(v.string(), v.regex(deviceNamePattern))};
const removeDevice = {...sessionless('removeDevice'), removed: hash};
const sender = {device: hash, standing: v.picklist(['secret', 'open', 'none'])};
const naming = {claimsName: v.boolean(), intent: v.exactOptional(v.literal('rename'))};
const openerSchema = v.object({
	...naming,
	...sender,
	nameKey,
	spelling,
	invitation: v.nullable(hash),
});

const clientRequestSchema = v.variant('type', [
	v.object({...openSession, ...naming}),
	v.object(invite),
	v.object(revoke),
	v.object(redact),
	v.object(changeReplicas),
	v.object(link),
	v.object(addDevice),
	v.object(removeDevice),
]);
const sessionlessSchema = v.variant('type', [
	v.object({...openSession, opener: v.exactOptional(openerSchema)}),
	v.object({
		...invite,
		device: hash,
		nameKey,
		spelling,
		inviterKey: v.exactOptional(nameKey),
		inviterSpelling: spelling,
	}),
	v.object({...revoke, device: hash, nameKey}),
	v.object({...redact, device: hash}),
	v.object({...changeReplicas, device: hash}),
	v.object({...link, ...sender}),
	v.object({...addDevice, device: hash, invitation: v.nullable(hash)}),
	v.object({...removeDevice, ...sender}),
]);
const requestSchema = v.variant('type', [
	sessionlessSchema,
	v.object({
		type: v.literal('raiseLogVersion'),
		version: v.custom<number>(isLogVersion),
		founding: v.exactOptional(foundingIdSchema),
	}),
	v.object({type: v.literal('fillSlot'), slot: count}),
]);

const referenced = {position: count, nick: v.exactOptional(v.pipe(v.string(), v.maxLength(maxRoomLength)))};
const referenceSchema = v.variant('kind', [
	v.object({kind: v.picklist(['reply', 'edit', 'delete']), ...referenced}),
	v.object({
		kind: v.literal('react'),
		...referenced,
		emoji: v.picklist(emojiNames),
		undoes: v.exactOptional(count),
	}),
]);

const fitsRoom = (room: string): boolean =>
	room.length <= maxRoomLength * (namesSeveral(room) ? maxPeople : 1);

export const targetSchema = v.object({
	room: v.exactOptional(v.pipe(v.string(), v.check(fitsRoom))),
	recipient: v.exactOptional(v.pipe(v.string(), v.regex(recipientPattern))),
	nameKey: v.exactOptional(
		v.union([nameKey, v.pipe(v.array(nameKey), v.maxLength(maxPeople), v.readonly())]),
	),
	// In a request, the sender may be among the names as well.
	readers: v.exactOptional(v.pipe(v.array(hash), v.maxLength(maxPeople + 1))),
	withGroups: v.exactOptional(v.literal(true)),
	salt: v.exactOptional(hash),
	isTopic: v.exactOptional(v.literal(true)),
	isNotice: v.exactOptional(v.literal(true)),
	reference: v.exactOptional(referenceSchema),
});

const originalSchema = v.nullable(
	v.object({
		author: v.string(),
		nick: v.string(),
		room: v.string(),
		readers: v.nullable(v.array(v.string())),
	}),
);

/** A target as clients may send it. Only the replica may set the other fields. */
export const clientTargetSchema = v.omit(targetSchema, ['nameKey', 'readers', 'salt', 'withGroups']);
