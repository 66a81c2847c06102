import {isNickOf} from '../client/names.ts';
import {nameKeyOf} from '../protocol/names.ts';
import {isAmendment} from '../state/amendments.ts';
import {spellingLogVersion} from '../state/log-version.ts';
import type {ReplicatedState} from '../state/replicated-state.ts';
import {createTarget, normalizeRequest} from '../state/requests.ts';
import {toRoomName} from '../state/rooms.ts';
import type {ClientRequest, Denial, MessageRequest, Opener, SubmittedRequest} from '../state/types.ts';
import {mayAppearAs, resolveNameKey} from './nicks.ts';

/**
 * Fills in the fields that only the replica may set: the authenticated sender, a name's key and spelling, or a
 * private message's readers.
 */
export function completeRequest(
	request: ClientRequest,
	{device, invitation, isTrusted}: Pick<Opener, 'device' | 'invitation'> & {readonly isTrusted: boolean},
	chat: Pick<ReplicatedState, 'members' | 'logVersion' | 'writerOf'>,
	isOpen: boolean,
	newSalt: () => string,
): SubmittedRequest | Denial {
	const {members, logVersion} = chat;
	if (request.type === 'message') {
		const writer = chat.writerOf(request);
		const opener = writer && 'device' in writer ? writer.device : device;
		// The message will be the opener's, but it is the sender whose rights were checked.
		if (opener !== device && members.personOf(opener) !== members.personOf(device)) return 'otherName';
		if (writer?.kind === 'person' && !mayAppearAs({key: writer.nameKey, nick: request.nick}, members))
			return 'nameTaken';
		const {target} = request;
		const nick = target?.room?.startsWith('@') ? target.room.slice(1) : undefined;
		const named =
			nick === undefined ? undefined : {nameKey: resolveNameKey({key: nameKeyOf(nick), nick}, members)};
		const recipient = named && members.ownerOf(named.nameKey);
		// A key also finds the owner of a look-alike, whom the sender has not named.
		if (recipient !== undefined && !isAmendment(request) && !isNickOf(members.namesOf(recipient), nick!))
			return 'nameUnknown';
		// Always add a salt, since the original may be private. The state machine drops it if not.
		if (target?.reference) return {...request, target: createTarget({...target, ...named, salt: newSalt()})};
		// Hot path: a public message needs no extra fields, so avoid copying it.
		if (!named) return request as MessageRequest;
		if (recipient === undefined) return 'nameUnknown';
		const readers = [...new Set([members.personOf(device) || device, recipient])];
		return {...request, target: createTarget({...target, ...named, readers, salt: newSalt()})};
	}

	if (request.type === 'redact' || request.type === 'changeReplicas')
		return normalizeRequest({...request, device});
	if (request.type === 'addDevice') return normalizeRequest({...request, device, invitation});
	const standing = isTrusted ? 'secret' : isOpen ? 'open' : 'none';
	if (request.type === 'link' || request.type === 'removeDevice')
		return normalizeRequest({...request, device, standing});
	const nameKey = nameKeyOf(request.nick);
	// The log compares only stamped spellings, so the names that have no stamp rely on this check.
	const isSpellingFree = (nick: string) => mayAppearAs({key: nameKeyOf(nick), nick}, members);
	if (isClaim(request) && !isSpellingFree(request.nick)) return 'nameTaken';
	// An older replica would drop the stamps, and write a different log.
	const mayStamp = logVersion.version >= spellingLogVersion;
	const name = {nameKey, ...(mayStamp && isClaim(request) && {spelling: toRoomName(request.nick)})};
	if (request.type === 'invite' && request.inviter !== undefined && isSpellingFree(request.inviter))
		return normalizeRequest({
			...request,
			device,
			...name,
			inviterKey: nameKeyOf(request.inviter),
			...(mayStamp && {inviterSpelling: toRoomName(request.inviter)}),
		});
	if (request.type !== 'openSession') return normalizeRequest({...request, device, ...name});
	const {claimsName, intent, ...rest} = request;
	return normalizeRequest({
		...rest,
		opener: {claimsName, ...(intent && {intent}), device, standing, ...name, invitation},
	});
}

const isClaim = (request: ClientRequest): boolean =>
	request.type === 'invite'
		? request.access === 'write' || request.access === 'gateway'
		: request.type === 'openSession' && request.claimsName;
