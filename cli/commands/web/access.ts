import {type Credentials, newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {deriveWord} from '../../../source/chat/model/people/invitation.ts';
import {clusterIdOf} from '../../../source/chat/model/protocol/authentication.ts';
import {newWord} from '../../../source/chat/model/protocol/identity.ts';
import {messageOf} from '../../../source/common/errors.ts';
import {programName} from '../../../source/program/program-name.ts';
import {administer} from '../../cluster/cluster-access.ts';
import {clusterFlags} from '../../cluster/cluster-flags.ts';
import {type Context, secretOf} from '../../cluster/context.ts';
import {requireSecret} from '../../cluster/credentials.ts';
import {dayMs, defaultDays, newInvitation} from '../../cluster/invitations.ts';
import {findHolders, type NameHolders} from '../../cluster/name-holders.ts';
import {
	createLink,
	hasExpired,
	readLink,
	saveTerms,
	viewersName,
	type WebLink,
} from '../../cluster/web-link.ts';
import {log} from '../../output.ts';

/** How `paxos-chat web` reads a chat, and who may read it there. */
export type WebAccess = {
	/** The credentials of an anonymous guest, who receives no private messages. */
	readonly credentials: Credentials;
	/** The key in the link, which grants access to this web server only; null for an open chat. */
	readonly key: string | null;
	/** Returns why the link is no longer valid, as far as this machine can tell by itself. */
	readonly findEnd?: () => string | undefined;
};

/**
 * Decides on the link. Its terms are the previous ones, unless those were revoked, have expired, or have
 * another --expires. Only with --keep-link is its key the previous one too.
 */
export async function accessTo(context: Context): Promise<WebAccess> {
	const {cluster, flags} = context;
	const secret = await secretOf(context);
	const guest: Credentials = {...newCredentials(), secret, isGuest: true};
	const invited = (invitation: string): WebAccess => ({
		credentials: {...guest, invitation},
		// Whoever takes the port of a stopped server learns the key from the next reload.
		key: flags.keepLink ? deriveWord('web', invitation) : newWord(),
	});
	if (cluster.open) return {credentials: guest, key: null};
	if (cluster.invitation) return invited(cluster.invitation.word);
	const link = cluster.isPersonal
		? personalLink(context, secret ? clusterIdOf(secret) : null)
		: await invitedLink(context);
	const ends = [
		flags.keepLink ? [] : 'this command ends',
		link.expiresAt === null ? [] : new Date(link.expiresAt).toLocaleString(),
	].flat();
	const until = ends.length === 0 ? '' : ` until ${ends.join(', at the latest ')}`;
	const isStored = () => readLink(context)?.word === link.word;
	const wasStored = isStored();
	if (wasStored || !cluster.isPersonal)
		log(
			`anyone with this link can read the chat${until}; to revoke it: ${programName} revoke ${viewersName}${clusterFlags(flags)}`,
		);
	const findEnd = () => {
		if (hasExpired(link)) return 'the link has expired';
		return wasStored && !isStored() ? 'the link was revoked or replaced' : undefined;
	};
	return {...invited(link.word), ...(cluster.isPersonal && {credentials: guest}), findEnd};
}

/**
 * Returns the link to a chat that admits only this account, to which a browser cannot prove that it belongs.
 */
function personalLink(context: Context, cluster: string | null): WebLink {
	const previous = previousLink(context);
	const isCurrent = previous?.listedExpiry === null && (cluster === null || cluster === previous.cluster);
	return isCurrent ? previous : newLink(context, context.flags.expires ?? null, cluster);
}

/** Returns the link to a closed chat, whose word is that of a read-only invitation. */
async function invitedLink(context: Context): Promise<WebLink> {
	await requireSecret(context, 'web');
	// A majority confirms this list, so a replica that has missed a revocation cannot revive the link.
	const expiriesIn = (holders: NameHolders | undefined) =>
		(holders?.invitations ?? []).map(({expiresAt}) => expiresAt);
	const holders = await findHolders(context, viewersName);
	const before = expiriesIn(holders);
	const stored = readLink(context);
	if (before.some(expiry => expiry === stored?.listedExpiry)) {
		const previous = previousLink(context);
		if (previous) return previous;
		// The log revokes by name only, which would also hit a person of that name, and the links of other
		// operators.
		if (holders?.owner === 'nobody' && before.length === 1)
			await administer(context, viewersName, {type: 'revoke'});
		else
			log(
				`the previous link has ended, but its invitation stays listed, because others have the name ${viewersName} too`,
			);
	}

	const link = newLink(context, context.flags.expires ?? defaultDays);
	await newInvitation(context, viewersName, 'read', link.word);
	const listedExpiry =
		expiriesIn(await findHolders(context, viewersName)).findLast(expiry => !before.includes(expiry)) ?? null;
	if (readLink(context)?.word === link.word) saveTerms(context, {...link, listedExpiry});
	return link;
}

function previousLink(context: Context): WebLink | undefined {
	const link = readLink(context);
	return link && !hasExpired(link) && (context.flags.expires ?? link.days) === link.days ? link : undefined;
}

function newLink(context: Context, days: number | null, cluster: string | null = null): WebLink {
	const terms = {
		days,
		expiresAt: days === null ? null : Date.now() + days * dayMs,
		listedExpiry: null,
		cluster,
	};
	try {
		return createLink(context, terms);
	} catch (error) {
		log(`the link works only until this command ends, because its key cannot be stored: ${messageOf(error)}`);
		return {...terms, word: newWord()};
	}
}
