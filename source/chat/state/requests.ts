import * as v from 'valibot';
import {isCount} from '../../common/checks.ts';
import {type CommandFunctions, type Slot, sizeOfValue} from '../../consensus/index.ts';
import {latestLogVersion} from './log-version.ts';
import type {ClientRequest, Opener, Opening, Request, Target, Value} from './types.ts';

/** The key of the latest message of each client. A leader needs it three times, and each new string would have to be hashed. */
const latestKeys = new Map<
	string,
	{readonly session: Slot; readonly sequence: number; readonly key: string}
>();
const maxLatestKeys = 4096;

function keyOf({client, session, sequence, text}: Request): string {
	// An opening has the nonce in its text: a replica that repeats an earlier one must not keep the next one away.
	if (session === 0) return `${client}/${text}`;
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
	// The constant stands for the other fields.
	sizeOf: ({text}) => text.length + 100,
};

/** Approximate size of a value in a message, in bytes. */
export const sizeOf = (value: Value): number => sizeOfValue(value, requestFunctions);

/**
 * A request in JSON. In values it begins with the id of its client; from a client with the index of its secret
 * among all that were sent on the connection, counted from 0. The last field belongs to requests that open sessions or
 * raise the version of the log, and to messages that are not lines in #main.
 */
export type RequestRow<Client> = readonly [
	client: Client,
	session: Slot,
	sequence: number,
	nick: string,
	text: string,
	details?: Opener | Opening | Target | Pick<Request, 'logVersion'>,
];

export function encodeRequest<Client>(client: Client, request: Request | ClientRequest): RequestRow<Client> {
	const {session, sequence, nick, text, target} = request;
	const {opener, opening, logVersion} = request as Partial<Request & ClientRequest>;
	const details = target ?? opener ?? opening ?? (logVersion && {logVersion});
	return details ? [client, session, sequence, nick, text, details] : [client, session, sequence, nick, text];
}

/**
 * Returns the opener as `decodeRequest` does. The core compares values as text, so their keys must have one order, that
 * of the schema. Throws if other replicas could not read it.
 */
export const createOpener = (opener: Opener): Opener => v.parse(openerSchema, opener);

/** The same for a target. */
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

/** `client`: the id that the first field stands for; undefined if it is invalid. Checks the form only. */
export function decodeRequest(client: string | undefined, row: readonly unknown[]): Request | undefined {
	const request = decodeFields(client, row);
	if (row.length < 6 || request === undefined) return request;
	if (request.session !== 0) return withTarget(request, decodeTarget(row[5]));
	const opener = v.safeParse(openerSchema, row[5]);
	if (opener.success) return {...request, opener: opener.output};
	const raise = v.safeParse(raiseSchema, row[5]);
	return raise.success ? {...request, ...raise.output} : undefined;
}

/** The same for a request of a client. */
export function decodeClientRequest(
	client: string | undefined,
	row: readonly unknown[],
): ClientRequest | undefined {
	const request = decodeFields(client, row);
	if (row.length < 6 || request === undefined) return request;
	if (request.session !== 0) return withTarget(request, decodeTarget(row[5], clientTargetSchema));
	const opening = v.safeParse(openingSchema, row[5]);
	return opening.success ? {...request, opening: opening.output} : undefined;
}

/** Not with a spread, which takes longer: each message comes by here. */
const withTarget = (
	{client, session, sequence, nick, text}: NonNullable<ReturnType<typeof decodeFields>>,
	target: Target | undefined,
) => (target ? {client, session, sequence, nick, text, target} : undefined);

function decodeFields(client: string | undefined, row: readonly unknown[]) {
	const [, session, sequence, nick, text] = row;
	if (row.length !== 5 && row.length !== 6) return undefined;
	if (client === undefined || !isCount(session) || !isCount(sequence)) return undefined;
	if (typeof nick !== 'string' || typeof text !== 'string') return undefined;
	return {client, session, sequence, nick, text};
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
const openingEntries = {
	claimsName: v.boolean(),
	change: v.exactOptional(
		v.variant('type', [
			v.object({
				type: v.literal('invite'),
				invitation: hash,
				access: v.picklist(['write', 'read', 'gateway']),
				validForMs: v.custom<number>(isCount),
			}),
			v.object({type: v.literal('revoke')}),
			v.object({type: v.literal('redact'), position: v.custom<number>(isCount)}),
			v.object({
				type: v.literal('replicas'),
				places: v.pipe(placesSchema, v.minLength(1)),
				after: v.custom<number>(isCount),
			}),
		]),
	),
};
const openingSchema = v.object(openingEntries);
const openerSchema = v.object({
	...openingEntries,
	person: hash,
	nameKey: v.pipe(v.string(), v.maxLength(maxNameKeyLength)),
	isTrusted: v.boolean(),
	invitation: v.nullable(hash),
});
/** False for those of later releases: this program cannot read such a log. */
export const isLogVersion = (value: unknown): value is number => isCount(value) && value <= latestLogVersion;
const raiseSchema = v.object({logVersion: v.custom<number>(isLogVersion)});
const targetSchema = v.object({
	room: v.exactOptional(v.pipe(v.string(), v.maxLength(maxRoomLength))),
	readers: v.exactOptional(v.pipe(v.array(hash), v.maxLength(2))),
	salt: v.exactOptional(hash),
	isTopic: v.exactOptional(v.literal(true)),
	isNotice: v.exactOptional(v.literal(true)),
});

/** The replica says who may read a message. */
const clientTargetSchema = v.omit(targetSchema, ['readers', 'salt']);
