/**
 * Checks and copies the arguments of the client library. The client behind it trusts its callers: there, a
 * missing room means #main, and an event that replicas cannot decode is sent again forever.
 *
 * The message of each schema completes the sentence "NAME must be …".
 */

import type {KeyObject} from 'node:crypto';
import {isKeyObject, isUint8Array} from 'node:util/types';
import * as v from 'valibot';
import {isRandomId} from '../../../common/checks.ts';
import {pinOf} from '../../../common/sockets/key-pin.ts';
import {attempt} from '../../../common/system-errors.ts';
import {joinedChats} from '../../device/config-path.ts';
import {localDate} from '../../model/argument-types.ts';
import type {ClusterConfig} from '../../model/configuration/cluster.ts';
import {secretBytes} from '../../model/configuration/cluster-secret.ts';
import {isHost} from '../../model/configuration/config.ts';
import {toConversationName} from '../../model/people/names.ts';
import type {Presence, ReadRequest} from '../../model/protocol/events.ts';
import {publicKeyOf} from '../../model/protocol/identity.ts';
import {
	isCheckedRoom,
	maxAwayLength,
	maxCount,
	maxRealNameLength,
	maxSearchLength,
	maxUserNameLength,
	userNamePattern,
} from '../../model/protocol/limits.ts';
import {isWord} from '../../model/protocol/nonce.ts';
import {checkedName, hexId, id, isBoundedCount, type Schema} from '../../model/protocol/schema-parts.ts';
import {targetSchema} from '../../model/state/request-schemas.ts';
import {isPrivate, mainRoom} from '../../model/state/rooms.ts';
import {type Destination, emojiNames} from '../../model/state/types.ts';
import {ClientError} from '../client-error.ts';
import {defaultFilters, separateDates} from '../reading/filtered-reads.ts';

/**
 * An argument too many may hold a room or credentials, so only the index that `Array.map` passes is ignored.
 */
const harmlessSurplus = v.optional(v.number());

/**
 * Returns a copy of the argument of `call`, or throws a ClientError with the code `invalid`. `surplus` is
 * whatever follows the last argument that the call takes.
 */
export function checkArgument<Value>(
	call: string,
	schema: Schema<Value>,
	argument: unknown,
	surplus?: unknown,
): Value {
	if (!v.is(harmlessSurplus, surplus))
		throw new ClientError(
			'invalid',
			`${call}: there are too many arguments, and the last would have no effect`,
		);
	// Valibot's own messages quote the value, which may be a key or an invitation.
	const result = v.safeParse(schema, argument, {abortEarly: true, message: 'valid'});
	if (result.success) return result.output;
	throw new ClientError('invalid', `${call}: ${describeIssue(result.issues[0])}`);
}

function describeIssue({expected, message, path}: v.BaseIssue<unknown>): string {
	const keys = path?.map(({key}) => (typeof key === 'number' ? `[${key}]` : String(key))) ?? [];
	const key = path?.at(-1)?.origin === 'key' ? keys.pop() : undefined;
	const rule = `${keys.join('.').replaceAll('.[', '[') || 'the argument'} must be ${message}`;
	if (key === undefined) return rule;
	if (expected !== 'never') return `${rule}, but has no \`${key}\``;
	// A longer key is no misspelling, and may be a secret.
	return `${rule}, but has ${/^\w{1,20}$/.test(key) ? `the unknown key \`${key}\`` : 'an unknown key'}`;
}

type Defined<Value> = {[Key in keyof Value]: Exclude<Value[Key], undefined>};
const withoutUndefined = <Value extends object>(value: Value) =>
	Object.fromEntries(Object.entries(value).filter(([, field]) => field !== undefined)) as Defined<Value>;

/** An object without unknown keys. Its copy leaves out those that are undefined. */
const optionsOf = <Entries extends v.ObjectEntries>(entries: Entries, form: string) =>
	v.pipe(
		// Valibot would take a promise, a Map or an array for an empty object.
		v.custom<object>(value => Object.prototype.toString.call(value) === '[object Object]', form),
		v.strictObject(entries, form),
		v.transform(withoutUndefined),
	);

const text = v.string('a string');
const count = v.custom<number>(isBoundedCount, `a whole number from 0 to ${maxCount}`);
/** A bound that is cut to the length of the chat before it is sent. */
const bound = v.custom<number>(
	value => Number.isInteger(value) || value === Number.POSITIVE_INFINITY,
	'a whole number',
);
const callback = v.custom<() => void>(value => typeof value === 'function', 'a function');
const flag = v.optional(
	v.pipe(
		v.boolean('true or false'),
		v.transform(isSet => isSet || undefined),
	),
);

// Sessions check the contents of texts, nicks and rooms, so these schemas need to check only their types.

const emoji = v.picklist(emojiNames, `one of: ${emojiNames.join(' ')}`);
const referenceForm = "like {kind: 'reply', position: 12}";
const reference = v.variant(
	'kind',
	[
		v.object({kind: v.picklist(['reply', 'edit', 'delete']), position: count}, referenceForm),
		v.object({kind: v.literal('react'), position: count, emoji}, referenceForm),
	],
	({path}) => (path ? 'reply, edit, delete or react' : referenceForm),
);

const roomForm = "a room or a person, as in {room: '#ops'} or {room: '@bob'}";
const room = v.pipe(v.string(roomForm), v.regex(/^[#@]/, roomForm));

const target = v.pipe(
	optionsOf(
		{room, recipient: v.optional(text), reference: v.optional(reference), isTopic: flag, isNotice: flag},
		"like {room: '#main'} or {room: '@bob', isNotice: true}",
	),
	v.transform(({room, ...kind}): Destination | undefined => {
		if (room !== mainRoom) return {room, ...kind};
		// The protocol has neither a name for #main nor an empty target.
		return Object.keys(kind).length > 0 ? kind : undefined;
	}),
);

// The arguments of a session's methods are checked as one object, so that an error can name them.
export const openArguments = v.object({nick: v.optional(text)});
export const renameArguments = v.object({nick: text});
export const submitArguments = v.object({text, target});
export const replyArguments = v.object({position: count, text});
export const deleteArguments = v.object({position: count});
export const reactArguments = v.object({position: count, emoji});

/**
 * The nick of a new session. Anything but a string becomes an invalid nick, which the session's calls report.
 */
export const nickArgument = v.fallback(text, '');
/** The reason for closing. `close` may serve as a listener, so anything but a string is ignored. */
export const reasonArgument = v.fallback(v.optional(text), undefined);
export const listenerArgument = callback;
/** The word of an identity. Anybody could guess a short one, such as the '' of an unset variable. */
export const wordArgument = v.pipe(text, v.minLength(32));

/** A whole message of the library, whose target names its room; see `withRoom`. */
export const messageArgument = v.pipe(
	v.looseObject({
		position: count,
		slot: count,
		client: text,
		sequence: count,
		author: text,
		nick: text,
		text,
		at: count,
		target: targetSchema,
	}),
	v.check(({target}) => target.room !== undefined && isPrivate({target}) === target.room.startsWith('@')),
);

const searchText = v.optional(
	v.pipe(text, v.maxLength(maxSearchLength, `at most ${maxSearchLength} characters long`)),
);

const orDate = (position: typeof count) =>
	v.custom<number | string>(
		value => (typeof value === 'string' ? localDate.parse(value) !== undefined : v.is(position, value)),
		`${position.message}, or ${localDate.expected}`,
	);

const readForm = "as in {room: '#ops'} or, for a private conversation, {...replyTo(message), limit: 10}";

export const filtersArgument = v.pipe(
	optionsOf(
		{
			// An undefined room is refused, because a read without one covers all public rooms.
			room: v.exactOptional(
				v.message(
					v.pipe(v.string(), v.regex(/^[#@]./), v.transform(toConversationName), v.check(isCheckedRoom)),
					`a room or a person, ${readForm}`,
				),
			),
			recipient: v.optional(
				v.custom<string>(
					value => typeof value === 'string' && value.split(',').every(isRandomId),
					`a message's \`author\`, ${readForm}`,
				),
			),
			text: searchText,
			from: searchText,
			after: v.optional(orDate(count)),
			before: v.optional(orDate(bound)),
			by: v.optional(v.picklist([-1, 1], '-1 or 1')),
			limit: v.optional(count),
		},
		"like {room: '#ops', text: 'release', limit: 10}",
	),
	v.check(
		({room = mainRoom, recipient}) => room.startsWith('@') === (recipient !== undefined),
		`a public room without \`recipient\` or a person with it, ${readForm}`,
	),
	v.transform((filters): ReadRequest & Pick<Destination, 'recipient'> => {
		const {after: _after, before: _before, ...others} = filters;
		const {positions, period} = separateDates<number>(filters);
		return {...defaultFilters, ...others, ...positions, ...period};
	}),
);

/** A text that is cut to `length` UTF-16 code units, but not within a character. */
const cutText = (length: number) =>
	v.pipe(
		text,
		v.transform(whole => whole.slice(0, length).replace(/\p{Surrogate}$/u, '')),
	);

const presenceForm = "{nick: 'clock', rooms: ['#main']}";

/**
 * A presence list. Only a wrong shape is refused, because its texts and rooms may be the words of a member.
 */
export const presenceArgument = v.array(
	v.pipe(
		v.object(
			{
				nick: text,
				rooms: v.pipe(
					v.array(v.unknown(), "a list, such as ['#main']"),
					v.transform(rooms => rooms.filter((each): each is string => v.is(checkedName, each))),
				),
				away: v.nullish(cutText(maxAwayLength), null),
				userName: v.fallback(
					v.optional(v.pipe(cutText(maxUserNameLength), v.regex(userNamePattern))),
					undefined,
				),
				realName: v.optional(cutText(maxRealNameLength)),
			},
			`like ${presenceForm}`,
		),
		v.transform((entry): Presence => withoutUndefined(entry)),
	),
	`a list, such as [${presenceForm}]`,
);

const invitationWord = v.custom<string>(
	value => typeof value === 'string' && isWord(value),
	'the word of an invitation, which has 32 lowercase letters and digits',
);

const isPrivateKey = (key: unknown): key is KeyObject =>
	isKeyObject(key) && key.type === 'private' && key.asymmetricKeyType === 'ed25519';

const identity = v.message(
	v.pipe(
		v.object({
			word: v.optional(v.string(), ''),
			publicKey: v.string(),
			privateKey: v.custom<KeyObject>(isPrivateKey),
		}),
		v.check(({privateKey, publicKey}) => publicKeyOf(privateKey) === publicKey),
	),
	'as `createIdentity` returns it',
);

const secret = v.pipe(
	v.custom<Uint8Array>(
		value => isUint8Array(value) && value.length === secretBytes,
		`a Buffer of ${secretBytes} bytes, as from Buffer.from(digits, 'hex')`,
	),
	v.transform(bytes => Buffer.from(bytes)),
);

const place = {
	host: v.custom<string>(isHost),
	port: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65_535)),
};
const addresses = v.pipe(
	v.array(
		v.looseObject({
			id,
			...place,
			fallback: v.optional(v.object(place)),
			certificate: v.optional(
				v.pipe(
					v.string(),
					v.check(certificate => attempt(() => pinOf(certificate)) !== undefined),
				),
			),
		}),
	),
	v.nonEmpty(),
);

/** A configuration. Only the fields that a client uses are checked. */
const cluster = v.message(
	v.pipe(
		v.looseObject({
			f: count,
			replicas: addresses,
			listed: v.optional(addresses),
			invitation: v.optional(v.object({cluster: hexId, word: invitationWord, nick: v.optional(text)})),
		}),
		// Only the raw cluster.json has this key, and a client that ignored it would connect without TLS.
		v.check(config => !('certificate' in config)),
		v.transform(config => config as typeof config & ClusterConfig),
	),
	'as `readConfig` returns it',
);

const chatNames = () => joinedChats().map(({name}) => name);
const chat = v.custom<string>(
	value => chatNames().some(name => name === value),
	() => `the name of a joined chat; you have joined ${chatNames().join(', ') || 'none'}`,
);

const amount = v.pipe(bound, v.minValue(0, 'at least 0'));
const subscriptionStart = v.pipe(
	v.union(
		[
			v.literal('now'),
			v.strictObject({after: count, cluster: v.optional(text)}),
			v.strictObject({last: amount, cluster: v.optional(v.never())}),
			v.strictObject({recent: amount}),
		],
		"'now', {last: count} or {after: position, cluster}, with a whole number from 0",
	),
	// A restored chat reuses positions, so a position alone could skip messages.
	v.check(
		from => from === 'now' || !('after' in from) || from.after === 0 || from.cluster !== undefined,
		'{after: position, cluster}, with the `client.clusterId` that was stored with the position',
	),
);

/** The options of `connect`. A bot whose `credentials` were misspelled or undefined would act as the user. */
export const connectArgument = v.pipe(
	optionsOf(
		{
			chat: v.optional(chat),
			cluster: v.optional(cluster),
			credentials: v.exactOptional(
				optionsOf(
					{identity, invitation: v.optional(invitationWord), secret: v.optional(secret), isGuest: flag},
					'like {identity: createIdentity(word)}',
				),
			),
			subscribeFrom: v.nullish(subscriptionStart),
			withAmendments: flag,
			withGroups: flag,
			readTimeoutMs: v.optional(v.message(v.pipe(v.number(), v.gtValue(0)), 'a positive number')),
			onMessages: v.optional(callback),
			onRedacted: v.optional(callback),
			onDenied: v.optional(callback),
			onThrottled: v.optional(callback),
		},
		"like {chat: 'clock'} or {cluster, credentials}",
	),
	v.check(
		({chat, cluster}) => (chat === undefined) !== (cluster === undefined),
		'an object with either `chat` or `cluster`',
	),
);
