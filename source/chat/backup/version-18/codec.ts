/** The requests and log lines of version 18. Those that have not changed since use the current codecs. */
import * as v from 'valibot';
import {createValueCodec} from '../../../replication/index.ts';
import {decodeLogLines, type LogLine} from '../../state/log-lines.ts';
import {latestLogVersion} from '../../state/log-version.ts';
import {noMembers} from '../../state/members.ts';
import {decodeRequest, placesSchema} from '../../state/requests.ts';
import {decodeState, type StateContent} from '../../state/state-codec.ts';
import type {Request} from '../../state/types.ts';

const text = v.string();
const texts = v.array(text);
const count = v.number();
const sender = {client: text, nick: text, nonce: text};

// The order of the keys is that of the log, whose bytes are hashed.
const openingSchema = v.object({
	...sender,
	claimsName: v.boolean(),
	intent: v.exactOptional(text),
	device: text,
	nameKey: text,
	isTrusted: v.boolean(),
	invitation: v.nullable(text),
});
const access = v.picklist(['write', 'read', 'gateway']);
const changeSchema = v.object({
	...sender,
	change: v.variant('type', [
		v.object({
			type: v.literal('invite'),
			invitation: text,
			access: v.union([access, v.literal('recovery')]),
			validForMs: count,
		}),
		v.object({type: v.literal('revoke')}),
		v.object({type: v.literal('redact'), position: count}),
		v.object({type: v.literal('replicas'), places: placesSchema, after: count}),
		v.object({type: v.literal('link'), invitation: text, standing: text}),
		v.object({type: v.literal('addDevice'), name: text, invitation: v.nullable(text)}),
		v.object({type: v.literal('removeDevice'), removed: text, standing: text}),
	]),
	device: text,
	nameKey: v.optional(text),
});
const sessionlessSchema = v.union([changeSchema, openingSchema, v.strictObject(sender)]);

const people = v.array(
	v.tupleWithRest([text, count], v.tuple([text, text, v.picklist(['nick', 'former', 'alias'])])),
);
const link = v.object({hash: text, madeBy: text, madeAt: count, validForMs: count, usedBy: v.nullable(text)});
const device = v.object({id: text, name: text, addedAt: count});
const membersSchema = v.object({
	members: people,
	strangers: people,
	gateways: texts,
	renamed: texts,
	devices: v.object({
		people: v.array(v.object({person: text, devices: v.array(device), links: v.array(link)})),
		retired: texts,
		unlinked: texts,
	}),
	denials: v.array(v.tuple([text])),
	invitations: v.array(v.tuple([text, access, count, count, text, v.nullable(text)])),
});
const stateSchema = v.looseObject({
	members: membersSchema,
	sessions: v.array(v.tuple([text, count, text, count])),
	logVersion: v.object({slot: count}),
});

const head = {position: count, slot: count};
const requestLineSchema = v.object({...head, at: count, openSession: sessionlessSchema});
const changedLineSchema = v.pipe(
	text,
	v.parseJson(),
	v.union([requestLineSchema, v.object({...head, state: stateSchema})]),
);

export type OldOpening = v.InferOutput<typeof openingSchema>;
export type OldChange = v.InferOutput<typeof changeSchema>;
export type OldSessionless = v.InferOutput<typeof sessionlessSchema>;
export type OldMembersState = v.InferOutput<typeof membersSchema>;
export type OldRequest =
	| Extract<Request, {type: 'message' | 'fillSlot' | 'raiseLogVersion'}>
	| OldSessionless;

/** A state line. `state` has the current format and lacks the members and sessions, which are in `old`. */
export type OldStateLine = Pick<LogLine, 'position' | 'slot'> & {
	readonly state: StateContent;
	readonly old: v.InferOutput<typeof stateSchema>;
};
export type OldLine = LogLine | OldStateLine | v.InferOutput<typeof requestLineSchema>;

/** Decodes one line without its newline. Returns undefined if it is invalid. */
export function decodeOldLine(json: string): OldLine | undefined {
	if (!/^\{"position":\d+,"slot":\d+,"(?:at|state)":/.test(json)) return decodeLogLines(`${json}\n`)?.[0];
	const {success, output: line} = v.safeParse(changedLineSchema, json);
	if (!success) return undefined;
	if ('openSession' in line) return line;
	const old = line.state;
	const logVersion = {version: latestLogVersion, slot: old.logVersion.slot};
	const state = decodeState({...old, members: noMembers, sessions: [], logVersion});
	return state && {...line, state, old};
}

/** Decodes a request of a journal. One without a session gets the shape that it has in the log. */
function decodeOldRequest(data: unknown): OldRequest | undefined {
	if (!v.is(v.looseObject({...sender, type: text, opener: v.optional(v.object({}))}), data))
		return decodeRequest(data) as OldRequest | undefined;
	const {type, opener, ...fields} = data;
	const change = {...fields, type: type === 'changeReplicas' ? 'replicas' : type};
	const result = v.safeParse(sessionlessSchema, {...fields, ...(type === 'openSession' ? opener : {change})});
	return result.success ? result.output : undefined;
}

export const oldValues = createValueCodec<OldRequest>({
	encode() {
		throw new Error('values of log version 18 are never written');
	},
	decode: decodeOldRequest,
	mayAccompanyVoterChange: () => true,
});
