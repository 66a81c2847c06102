import {nameKeyOf} from '../protocol/names.ts';
import {newNonce} from '../protocol/nonce.ts';
import type {Members} from '../state/members.ts';
import {createTarget, normalizeRequest} from '../state/requests.ts';
import type {ClientRequest, Denial, MessageRequest, Opener, SubmittedRequest} from '../state/types.ts';

/** Adds what only the replica may state: the authenticated sender, or the readers of a private message. */
export function completeRequest(
	request: ClientRequest,
	{invitation, isTrusted, person}: Pick<Opener, 'invitation' | 'isTrusted' | 'person'>,
	{members}: {readonly members: Pick<Members, 'ownerOf'>},
	isOpen: boolean,
): SubmittedRequest | Denial {
	if (request.type === 'message') {
		const {target} = request;
		// Only the log knows whether the original is private. It adds the readers, or drops the salt.
		if (target?.reference) return {...request, target: createTarget({...target, salt: newNonce()})};
		// The hot path: a public message is complete, so it is not copied.
		if (!target?.room?.startsWith('@')) return request as MessageRequest;
		const recipient = members.ownerOf(nameKeyOf(target.room.slice(1)));
		if (recipient === undefined) return 'nameUnknown';
		const readers = [...new Set([person, recipient])];
		return {...request, target: createTarget({...target, readers, salt: newNonce()})};
	}

	if (request.type === 'redact' || request.type === 'changeReplicas')
		return normalizeRequest({...request, person});
	const nameKey = nameKeyOf(request.nick);
	if (request.type !== 'openSession') return normalizeRequest({...request, person, nameKey});
	const {claimsName, ...rest} = request;
	const opener = {claimsName, person, nameKey, isTrusted: isOpen || isTrusted, invitation};
	return normalizeRequest({...rest, opener});
}
