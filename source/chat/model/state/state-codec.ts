import * as v from 'valibot';
import {isCount} from '../../../common/checks.ts';
import type {Configuration, Slot} from '../../../consensus/index.ts';
import {decodeConfiguration, type LogVersion} from '../../../replication/index.ts';
import type {ChangeOutcomesState} from './change-outcomes.ts';
import {foundingsSchema, type LoggedFounding} from './foundings.ts';
import type {MembersState} from './members.ts';
import {reactionSchema} from './message-codec.ts';
import type {ReferencesState} from './references.ts';
import type {ReplicaListState} from './replica-list.ts';
import {isLogVersion, placesSchema} from './request-schemas.ts';
import type {Room} from './rooms.ts';
import type {SessionState} from './session-table.ts';
import {denials} from './types.ts';

/** The serializable replicated state after a slot, excluding the log itself. */
export type StateContent = {
	/** The sessions, in the order of `SessionTable.state`. */
	readonly sessions: readonly SessionState[];
	readonly evictedThrough: Slot;
	/** The voters that decide the next slot (rule R12). */
	readonly configuration: Configuration;
	readonly members: MembersState;
	readonly rooms: readonly Room[];
	readonly replicas: ReplicaListState;
	readonly logVersion: LogVersion;
	readonly foundings: readonly LoggedFounding[];
	/** The position of each redacted message, with the nick that redacted it. */
	readonly redacted: ReadonlyArray<readonly [position: number, by: string]>;
	readonly references: ReferencesState;
	readonly changes: ChangeOutcomesState;
	/** The people who were revoked before `lastingChangesLogVersion`. Empty from that version on. */
	readonly revoked: readonly string[];
};

/** Converts a state to compact JSON-compatible data, with sessions as rows. */
export const encodeState = ({sessions, ...rest}: StateContent) => ({
	...rest,
	sessions: sessions.map(one => [
		one.client,
		one.session,
		one.nonce,
		one.sequence,
		one.position,
		one.slot,
		one.nick,
		one.writer,
		one.isRegular,
		...(one.denial === null ? [] : [one.denial]),
	]),
});

/** Decodes an untrusted state. Returns undefined if it is invalid. */
export function decodeState(data: unknown): StateContent | undefined {
	const result = v.safeParse(stateSchema, data);
	const configuration = result.success ? decodeConfiguration(result.output.configuration) : undefined;
	if (!result.success || !configuration) return undefined;
	return {...result.output, configuration};
}

const text = v.string();
const count = v.custom<number>(isCount);
const name = v.object({key: text, nick: text, spelling: v.exactOptional(text)});
const people = v.array(v.tuple([text, count, count]));

const token = {hash: text, madeAt: count, validForMs: count, usedBy: v.nullable(text)};
const invitationSchema = v.variant('access', [
	v.object({...token, access: v.picklist(['write', 'read', 'gateway']), name}),
	v.object({...token, access: v.literal('link'), person: text, madeBy: v.nullable(text)}),
]);

const sender = {person: text, device: text, standing: v.picklist(['secret', 'open', 'none'])};
const writerSchema = v.variant('kind', [
	v.object({kind: v.literal('person'), ...sender, nameKey: text}),
	v.object({kind: v.literal('load'), ...sender}),
	v.object({kind: v.picklist(['unchecked', 'nobody'])}),
]);

const devicesSchema = v.object({
	people: v.array(
		v.object({
			person: text,
			devices: v.array(v.object({id: text, name: text, addedAt: count})),
		}),
	),
	retired: v.array(text),
	unlinked: v.array(text),
	detached: v.optional(v.array(v.tuple([text, text])), []),
});

const sessionSchema = v.pipe(
	v.strictTuple([
		text,
		count,
		text,
		count,
		count,
		count,
		text,
		writerSchema,
		v.boolean(),
		v.nullish(v.union([v.picklist(denials), v.object({denial: v.picklist(denials), name: text})]), null),
	]),
	v.transform(([client, session, nonce, sequence, position, slot, ...opener]): SessionState => {
		const [nick, writer, isRegular, denial] = opener;
		return {client, session, nonce, sequence, position, slot, nick, writer, isRegular, denial};
	}),
);

const roomsSchema = v.array(
	v.object({name: text, topic: text, topicBy: text, topicAt: count, position: v.exactOptional(count)}),
);

export const replicasSchema = v.object({
	slot: count,
	places: placesSchema,
	nextId: count,
	restoredAt: v.exactOptional(count),
});

const referencesSchema = v.object({
	edits: v.array(v.tuple([count, v.array(count)])),
	reactions: v.array(v.tuple([count, v.array(v.object({...reactionSchema.entries, person: text}))])),
	erased: v.array(count),
});

const stateSchema = v.object({
	sessions: v.array(sessionSchema),
	evictedThrough: count,
	configuration: v.unknown(),
	members: v.object({
		members: people,
		strangers: people,
		gateways: v.array(text),
		renamed: v.array(text),
		devices: devicesSchema,
		denials: v.array(v.tuple([text, v.picklist(denials)])),
		recentRenames: v.optional(v.array(text), []),
		names: v.object({
			owned: v.array(v.tuple([text, v.array(name)])),
			retired: v.array(name),
			givenUp: v.exactOptional(v.array(text)),
			formerOwners: v.exactOptional(v.array(v.tuple([text, text]))),
			droppedContacts: v.exactOptional(v.array(v.tuple([text, text, text, v.number()]))),
		}),
		invitations: v.array(invitationSchema),
	}),
	rooms: roomsSchema,
	replicas: replicasSchema,
	logVersion: v.object({version: v.custom<number>(isLogVersion), slot: count}),
	foundings: v.optional(foundingsSchema, []),
	redacted: v.array(v.tuple([count, text])),
	references: referencesSchema,
	changes: v.optional(v.array(v.tuple([text, v.union([count, v.picklist(denials)])])), []),
	revoked: v.optional(v.array(text), []),
});
