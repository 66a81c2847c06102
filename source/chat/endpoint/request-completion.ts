import {nameKeyOf} from '../protocol/names.ts';
import {newNonce} from '../protocol/nonce.ts';
import type {Members} from '../state/members.ts';
import {createTarget, normalizeRequest} from '../state/requests.ts';
import type {ClientRequest, Denial, MessageRequest, Opener, SubmittedRequest} from '../state/types.ts';

/**
 * Fills in the fields that only the replica may set: the authenticated sender, or a private message's
 * readers.
 */
export function completeRequest(
	request: ClientRequest,
	{invitation, isTrusted, person}: Pick<Opener, 'invitation' | 'isTrusted' | 'person'>,
	{members}: {readonly members: Pick<Members, 'ownerOf'>},
	isOpen: boolean,
	newSalt = newNonce,
): SubmittedRequest | Denial {
	if (request.type === 'message') {
		const {target} = request;
		// Always add a salt, since the original may be private. The state machine drops it if not.
		if (target?.reference) return {...request, target: createTarget({...target, salt: newSalt()})};
		// Hot path: a public message needs no extra fields, so avoid copying it.
		if (!target?.room?.startsWith('@')) return request as MessageRequest;
		const recipient = members.ownerOf(nameKeyOf(target.room.slice(1)));
		if (recipient === undefined) return 'nameUnknown';
		const readers = [...new Set([person, recipient])];
		return {...request, target: createTarget({...target, readers, salt: newSalt()})};
	}

	if (request.type === 'redact' || request.type === 'changeReplicas')
		return normalizeRequest({...request, person});
	const nameKey = nameKeyOf(request.nick);
	if (request.type !== 'openSession') return normalizeRequest({...request, person, nameKey});
	const {claimsName, ...rest} = request;
	const opener = {claimsName, person, nameKey, isTrusted: isOpen || isTrusted, invitation};
	return normalizeRequest({...rest, opener});
}
