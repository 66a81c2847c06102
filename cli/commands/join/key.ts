import {renameSync, rmSync} from 'node:fs';
import {hasLostKey, separateMarkerPath} from '../../../source/chat/device/chat-folder.ts';
import {
	hasIdentity,
	identityPath,
	readStoredIdentity,
	replaceIdentity,
} from '../../../source/chat/device/identity-file.ts';
import {recordPerson} from '../../../source/chat/device/typed-texts.ts';
import {identityOfInvitation} from '../../../source/chat/model/people/invitation.ts';
import type {Identity} from '../../../source/chat/model/protocol/identity.ts';
import {UserError} from '../../../source/common/errors.ts';
import {flushParent, writeUserFile} from '../../../source/common/files/user-file.ts';
import {secretOf} from '../../cluster/context.ts';
import {type JoinPlan, separateAdvice} from './plan.ts';
import {type CheckedKey, checkKey, DeniedError} from './requests.ts';

export function installKey(
	{context, invited, isNew, staging}: JoinPlan,
	identity: Identity,
	person: string,
): void {
	const {folder, flags} = context;
	// Only a link gives a new key to an existing person.
	if (invited.invitation.isLink) recordPerson({folder: isNew ? staging : folder}, identity, person);
	if (isNew) {
		if (flags.chat !== undefined) writeUserFile(separateMarkerPath(staging), '');
		renameSync(staging.path, folder.path);
		flushParent(folder.path);
	} else replaceIdentity(folder.path, identity);
}

/** Resolves with the key that the folder uses, or with undefined if the folder needs a new one. */
export async function keyToKeep(plan: JoinPlan): Promise<CheckedKey | undefined> {
	const {context, invited, isNew, stored} = plan;
	const {folder, identityDirectory} = context;
	if (isNew || hasLostKey(context)) return undefined;
	const identity = await readStoredIdentity(identityDirectory);
	// A key may work through the secret alone, in which case the invitation would get it refused.
	const key = await checkKey(invited, identity, await secretOf(context)).catch(async (error: unknown) => {
		const denial = error instanceof DeniedError ? error.denial : undefined;
		// If an interrupted `join` has used the invitation for a new key, that one replaces this key. Any other
		// use is an error.
		const isReplaced = denial === 'invitationUsed' && (await hasStagedKeyRedeemed(plan));
		if (denial !== 'deviceRemoved' && !isReplaced) throw error;
	});
	if (!key || key.profile.person === '') return undefined;
	if (key.profile.nick !== null) return key;
	const {isLink} = invited.invitation;
	if (!hasIdentity(folder.path)) return isLink ? undefined : key;
	// Older folders may hold the key that IRC derives from an invitation, and whoever has seen that one knows
	// it.
	const isDerived =
		stored?.invitation && identityOfInvitation(stored.invitation.word).word === key.identity.word;
	if (!stored || isDerived) return undefined;
	if (!isLink) return key;
	throw new UserError(
		`"${folder.name}" already has a key, which a link would hand to its maker: ${separateAdvice}`,
	);
}

/** Resolves with a random key, which is the same for every attempt with this invitation and this folder. */
export async function stagedKey({invited, staging}: JoinPlan): Promise<CheckedKey> {
	const identity = await readStoredIdentity(staging.path);
	// An earlier attempt may have written the key, and then failed to sync it.
	flushParent(identityPath(staging.path));
	return checkKey(invited, identity).catch((error: unknown) => {
		if (error instanceof DeniedError && error.denial) rmSync(staging.path, {recursive: true});
		throw error;
	});
}

/**
 * Whether an earlier attempt has redeemed the invitation, which is the only way for a staged key to get a
 * nick.
 */
const hasStagedKeyRedeemed = async (plan: JoinPlan): Promise<boolean> =>
	hasIdentity(plan.staging.path) && (await stagedKey(plan)).profile.nick !== null;
