import {nameKeyOf} from '../protocol/names.ts';
import {newNonce} from '../protocol/nonce.ts';
import type {Members} from '../state/members.ts';
import {createOpener, createTarget} from '../state/requests.ts';
import type {ClientRequest, Denial, Opener, Request} from '../state/types.ts';

/** Says in a request whose session it opens, or who may read a private message. Returns it as it is replicated. */
export function completeRequest(
	request: ClientRequest,
	{invitation, isTrusted, person}: Pick<Opener, 'invitation' | 'isTrusted' | 'person'>,
	{members}: {readonly members: Pick<Members, 'ownerOf'>},
	isOpen: boolean,
): Request | Denial {
	if (request.session !== 0) {
		const {target} = request;
		// Nothing is missing. Each message comes by here, so it is not copied.
		if (!target?.room?.startsWith('@')) return request as Request;
		const recipient = members.ownerOf(nameKeyOf(target.room.slice(1)));
		if (recipient === undefined) return 'nameUnknown';
		const readers = [...new Set([person, recipient])];
		return {...request, target: createTarget({...target, readers, salt: newNonce()})};
	}

	const {opening, target: _, ...rest} = request;
	const opener = createOpener({
		...(opening ?? {claimsName: true}),
		person,
		nameKey: nameKeyOf(request.nick),
		isTrusted: isOpen || isTrusted,
		invitation,
	});
	return {...rest, opener};
}
