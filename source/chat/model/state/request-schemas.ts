import * as v from 'valibot';
import {isCount} from '../../../common/checks.ts';
import {foundingIdSchema} from './foundings.ts';
import {maxPeople, namesSeveral, recipientPattern} from './group-names.ts';
import {latestLogVersion} from './log-version.ts';
import {emojiNames} from './types.ts';

/** The maximum length of a name key, in UTF-16 code units. */
export const maxNameKeyLength = 128;
export const maxDeviceNameLength = 32;
/** The format of a device's name, which is usually its host name. */
export const deviceNamePattern = new RegExp(`^[\\w.-]{0,${maxDeviceNameLength}}$`);
export const maxRoomLength = 64;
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

export const clientRequestSchema = v.variant('type', [
	v.object({...openSession, ...naming}),
	v.object(invite),
	v.object(revoke),
	v.object(redact),
	v.object(changeReplicas),
	v.object(link),
	v.object(addDevice),
	v.object(removeDevice),
]);
export const sessionlessSchema = v.variant('type', [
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
export const requestSchema = v.variant('type', [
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

export const originalSchema = v.nullable(
	v.object({
		author: v.string(),
		nick: v.string(),
		room: v.string(),
		readers: v.nullable(v.array(v.string())),
	}),
);

/** A target as clients may send it. Only the replica may set the other fields. */
export const clientTargetSchema = v.omit(targetSchema, ['nameKey', 'readers', 'salt', 'withGroups']);
