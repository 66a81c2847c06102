import {isNickOf} from '../../model/people/names.ts';
import {groupsNeedOptIn} from '../../model/protocol/event-text.ts';
import {nameKeyOf} from '../../model/protocol/names.ts';
import {isAmendment} from '../../model/state/amendments.ts';
import {namesOf, namesSeveral} from '../../model/state/group-names.ts';
import {groupsLogVersion} from '../../model/state/log-version.ts';
import {objectTo} from '../../model/state/private-targets.ts';
import type {ReplicatedState} from '../../model/state/replicated-state.ts';
import {createTarget, normalizeRequest} from '../../model/state/request-codec.ts';
import {foldName} from '../../model/state/rooms.ts';
import type {
	ClientMessage,
	ClientRequest,
	Denial,
	MessageRequest,
	Objection,
	Opener,
	RequestTarget,
	SubmittedRequest,
} from '../../model/state/types.ts';
import {imitatesGroup, isReserved, mayAppearAs, resolveNameKey} from './nicks.ts';

type Chat = Pick<ReplicatedState, 'logVersion' | 'members' | 'writerOf'>;
type Sender = Pick<Opener, 'device' | 'invitation'> & {
	readonly isTrusted: boolean;
	readonly withGroups?: true;
};
/** Why a request is not replicated: an objection, or a sentence. */
export type Refusal = Objection | string;
type Claim = Required<Pick<Opener, 'nameKey' | 'spelling'>>;
type RequestOf<Type> = Extract<ClientRequest, {readonly type: Type}>;

/**
 * Fills in the fields that only the replica may set: the authenticated sender, a name's key and spelling, or
 * a private message's readers.
 */
export function completeRequest(
	request: ClientRequest,
	sender: Sender,
	chat: Chat,
	isOpen: boolean,
	newSalt: () => string,
): SubmittedRequest | Refusal {
	const {device, invitation, isTrusted} = sender;
	const standing = isTrusted ? 'secret' : isOpen ? 'open' : 'none';
	switch (request.type) {
		case 'message':
			return senderDenial(request, device, chat) ?? completeTarget(request, sender, chat, newSalt);
		case 'openSession':
			return completeOpening(request, {device, standing, invitation}, chat);
		case 'invite':
			return completeInvite(request, device, chat);
		case 'revoke':
			return normalizeRequest({...request, device, nameKey: nameKeyOf(request.nick)});
		case 'redact':
		case 'changeReplicas':
			return normalizeRequest({...request, device});
		case 'addDevice':
			return normalizeRequest({...request, device, invitation});
		case 'link':
		case 'removeDevice':
			return normalizeRequest({...request, device, standing});
	}
}

/** Returns why `device` may not use the message's session or nick, or undefined if it may. */
function senderDenial(message: ClientMessage, device: string, chat: Chat): Denial | undefined {
	const {members} = chat;
	const writer = chat.writerOf(message);
	const opener = writer && 'device' in writer ? writer.device : device;
	// The message will be the opener's, but it is the sender whose rights were checked.
	if (opener !== device && members.personOf(opener) !== members.personOf(device)) return 'otherName';
	if (writer?.kind === 'person' && !mayAppearAs({key: writer.nameKey, nick: message.nick}, members))
		return 'nameTaken';
	return undefined;
}

/**
 * Resolves the names in a room such as `@ann,bob`, and salts every message that may be private. That includes
 * all references, since their original may be private; the state machine drops the salt if it is not.
 */
function completeTarget(
	message: ClientMessage,
	{device, withGroups}: Sender,
	{logVersion, members}: Chat,
	newSalt: () => string,
): MessageRequest | Refusal {
	const {target} = message;
	// Hot path: a public message needs no extra fields, so avoid copying it.
	if (!target?.reference && !target?.room?.startsWith('@')) return message as MessageRequest;
	const hasGroups = logVersion.version >= groupsLogVersion;
	const complete = (fields?: RequestTarget): MessageRequest => ({
		...message,
		target: createTarget({
			...target,
			...fields,
			...(target.reference && withGroups && hasGroups && {withGroups}),
			salt: newSalt(),
		}),
	});
	if (!target.room?.startsWith('@')) return complete();
	if (namesSeveral(target.room) && !withGroups) return groupsNeedOptIn;
	if (namesSeveral(target.room) && !hasGroups) return 'groupsUnsupported';

	const names = namesOf(target.room);
	const keys = names.map(nick => resolveNameKey({key: nameKeyOf(nick), nick}, members));
	const owners = keys.map(key => members.ownerOf(key));
	const unknown = names.find((nick, index) => {
		const owner = owners[index];
		if (owner === undefined) return !target.reference;
		// A key also finds the owner of a look-alike, whom the sender has not named.
		return !isAmendment(message) && !isNickOf(members.namesOf(owner), nick);
	});
	if (unknown !== undefined) return objectTo(unknown, 'nameUnknown', names);
	const nameKey = keys.length > 1 ? keys : keys[0]!;
	// A reference takes its readers from the original.
	if (target.reference) return complete({nameKey});
	const sender = members.personOf(device) || device;
	const named = owners.filter(owner => owner !== undefined);
	return complete({nameKey, readers: named[0] === sender ? named : [sender, ...named]});
}

function completeOpening(
	{claimsName, intent, ...request}: RequestOf<'openSession'>,
	sender: Pick<Opener, 'device' | 'standing' | 'invitation'>,
	chat: Chat,
): SubmittedRequest | Refusal {
	const name = claimsName
		? nameToClaim(request.nick, chat, sender.invitation)
		: {nameKey: nameKeyOf(request.nick)};
	if (typeof name === 'string') return name;
	return normalizeRequest({...request, opener: {claimsName, ...(intent && {intent}), ...sender, ...name}});
}

function completeInvite(
	request: RequestOf<'invite'>,
	device: string,
	chat: Chat,
): SubmittedRequest | Refusal {
	const claimsName = request.access === 'write' || request.access === 'gateway';
	const name = claimsName ? nameToClaim(request.nick, chat) : {nameKey: nameKeyOf(request.nick)};
	if (typeof name === 'string') return name;

	// If the inviter's own nick is taken, the invitation stands, but does not claim that nick.
	const inviter = request.inviter === undefined ? undefined : nameToClaim(request.inviter, chat);
	return normalizeRequest({
		...request,
		device,
		...name,
		...(typeof inviter === 'object' && {inviterKey: inviter.nameKey, inviterSpelling: inviter.spelling}),
	});
}

/** Returns the fields with which a request claims `nick`, or why its spelling is not available. */
function nameToClaim(nick: string, {members}: Chat, invitation: string | null = null): Claim | string {
	const nameKey = nameKeyOf(nick);
	// The log compares only stamped spellings, so the names that have no stamp rely on this check.
	if (!mayAppearAs({key: nameKey, nick}, members)) return 'nameTaken';
	if (isReserved({key: nameKey, nick}, members, invitation)) return 'nameTaken';
	// After `nameTaken`, clients would try the same nick with a number.
	if (imitatesGroup({key: nameKey, nick}, members, invitation))
		return 'a nick cannot have a letter that looks like a comma or a plus: choose another';
	return {nameKey, spelling: foldName(nick)};
}
