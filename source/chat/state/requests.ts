import * as v from 'valibot';
import {isCount} from '../../common/checks.ts';
import {type CommandFunctions, type Slot, sizeOfValue} from '../../consensus/index.ts';
import {latestLogVersion} from './log-version.ts';
import {
	type ChatValue,
	type ClientRequest,
	emojiNames,
	type MessageRequest,
	type Request,
	type SessionlessRequest,
	type Target,
} from './types.ts';

/** The key of the latest message of each client. A leader needs it three times, and each new string would have to be hashed. */
const latestKeys = new Map<
	string,
	{readonly session: Slot; readonly sequence: number; readonly key: string}
>();
const maxLatestKeys = 4096;

function keyOf(request: Request): string {
	if (request.type === 'raiseLogVersion') return `version ${request.version}`;
	// By nonce, so that a retry of an earlier request cannot suppress the client's next one.
	if (request.type !== 'message') return `${request.client}/${request.nonce}`;
	const {client, session, sequence} = request;
	const latest = latestKeys.get(client);
	if (latest?.session === session && latest.sequence === sequence) return latest.key;
	if (latestKeys.size >= maxLatestKeys) latestKeys.clear();
	const key = `${client}/${session}/${sequence}`;
	latestKeys.set(client, {session, sequence, key});
	return key;
}

/** How the consensus core identifies and measures requests. */
export const requestFunctions: CommandFunctions<Request> = {
	keyOf,
	// The constants stand for the fields of bounded size.
	sizeOf: request => (request.type === 'message' ? request.text.length + 100 : 132),
};

/** Approximate size of a value in a message, in bytes. */
export const sizeOf = (value: ChatValue): number => sizeOfValue(value, requestFunctions);

/** The session and sequence number by which results refer to a request: both 0 unless it is a message. */
export const resultIdOf = (request: ClientRequest | Request): Pick<MessageRequest, 'session' | 'sequence'> =>
	request.type === 'message' ? request : {session: 0, sequence: 0};

/**
 * A request in JSON: a compact row for a message, and the request object for all other types. In values, `client`
 * is the client id; from a client, it is the index of its secret among those sent on the connection.
 */
export type EncodedRequest<Client> =
	| readonly [client: Client, session: Slot, sequence: number, nick: string, text: string, target?: Target]
	| {readonly type: string; readonly client: Client};

export function encodeRequest<Client>(
	client: Client,
	request: Request | ClientRequest,
): EncodedRequest<Client> {
	if (request.type !== 'message') return {...request, client};
	const {session, sequence, nick, text, target} = request;
	return target ? [client, session, sequence, nick, text, target] : [client, session, sequence, nick, text];
}

/** Returns the request as other replicas will decode it. Throws if they could not. */
export const normalizeRequest = (request: SessionlessRequest): SessionlessRequest =>
	v.parse(sessionlessSchema, request);

/** Normalizes a target like `normalizeRequest`. */
export const createTarget = (target: Target): Target => v.parse(targetSchema, target);

/** Thousands of messages in a row are in the same room. They share this object, which takes less memory and time. */
let latestRoom: Target & {readonly room: string} = {room: ''};

/** Undefined if it is invalid. */
export function decodeTarget(
	target: unknown,
	schema: v.GenericSchema<unknown, Target> = targetSchema,
): Target | undefined {
	// The usual case: the schema takes longer than everything else that a message needs.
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

/** Decodes a request of a value. Checks only its form, and returns undefined if that is invalid. */
export function decodeRequest(data: unknown): Request | undefined {
	if (Array.isArray(data)) return decodeMessageRequest(data[0], data, targetSchema);
	return decodeWith(requestSchema, data);
}

/** Decodes a request that opens a session or makes a change, likewise. */
export const decodeSessionless = (data: unknown): SessionlessRequest | undefined =>
	decodeWith(sessionlessSchema, data);

function decodeWith<T>(schema: v.GenericSchema<unknown, T>, data: unknown): T | undefined {
	const result = v.safeParse(schema, data, {abortEarly: true});
	return result.success ? result.output : undefined;
}

/** Decodes a request from a client, likewise. `clients`: the ids attached to its connection, by index. */
export function decodeClientRequest(
	data: unknown,
	clients: ReadonlyMap<unknown, string>,
): ClientRequest | undefined {
	if (Array.isArray(data)) return decodeMessageRequest(clients.get(data[0]), data, clientTargetSchema);
	if (typeof data !== 'object' || data === null || !('client' in data)) return undefined;
	return decodeWith(clientRequestSchema, {...data, client: clients.get(data.client)});
}

/** The hot path, hence without a schema or a spread. */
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

/** In UTF-16 units. */
export const maxNameKeyLength = 128;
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
/** False for the versions of later releases, whose logs this program cannot read. */
export const isLogVersion = (value: unknown): value is number => isCount(value) && value <= latestLogVersion;

const count = v.custom<number>(isCount);
const nameKey = v.pipe(v.string(), v.maxLength(maxNameKeyLength));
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
	access: v.picklist(['write', 'read', 'gateway']),
	validForMs: count,
};
const revoke = sessionless('revoke');
const redact = {...sessionless('redact'), position: count};
const changeReplicas = {
	...sessionless('changeReplicas'),
	places: v.pipe(placesSchema, v.minLength(1)),
	after: count,
};
const openerSchema = v.object({
	claimsName: v.boolean(),
	person: hash,
	nameKey,
	isTrusted: v.boolean(),
	invitation: v.nullable(hash),
});

const clientRequestSchema = v.variant('type', [
	v.object({...openSession, claimsName: v.boolean()}),
	v.object(invite),
	v.object(revoke),
	v.object(redact),
	v.object(changeReplicas),
]);
const sessionlessSchema = v.variant('type', [
	v.object({...openSession, opener: v.exactOptional(openerSchema)}),
	v.object({...invite, person: hash, nameKey}),
	v.object({...revoke, person: hash, nameKey}),
	v.object({...redact, person: hash}),
	v.object({...changeReplicas, person: hash}),
]);
const requestSchema = v.variant('type', [
	sessionlessSchema,
	v.object({type: v.literal('raiseLogVersion'), version: v.custom<number>(isLogVersion)}),
]);

const original = {position: count, nick: v.exactOptional(v.pipe(v.string(), v.maxLength(maxRoomLength)))};
const referenceSchema = v.variant('kind', [
	v.object({kind: v.picklist(['reply', 'edit', 'delete']), ...original}),
	v.object({
		kind: v.literal('react'),
		...original,
		emoji: v.picklist(emojiNames),
		undoes: v.exactOptional(count),
	}),
]);

const targetSchema = v.object({
	room: v.exactOptional(v.pipe(v.string(), v.maxLength(maxRoomLength))),
	readers: v.exactOptional(v.pipe(v.array(hash), v.maxLength(2))),
	salt: v.exactOptional(hash),
	isTopic: v.exactOptional(v.literal(true)),
	isNotice: v.exactOptional(v.literal(true)),
	reference: v.exactOptional(referenceSchema),
});

/** The replica says who may read a message. */
const clientTargetSchema = v.omit(targetSchema, ['readers', 'salt']);
