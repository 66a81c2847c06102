/**
 * The files in the user's folder that hold the terms of the link of `paxos-chat web`, and let it survive a
 * restart. The link is derived from a key that only this account can read, and from the link's terms, so
 * changing either file only ends the link.
 */
import {rmSync} from 'node:fs';
import {join} from 'node:path';
import * as v from 'valibot';
import {deriveWord} from '../../source/chat/model/people/invitation.ts';
import {decodeText} from '../../source/common/files/decode-text.ts';
import {ensureKeyFile, readKeyFile} from '../../source/common/files/key-file.ts';
import {readSmallFile} from '../../source/common/files/small-file.ts';
import {writeUserFile} from '../../source/common/files/user-file.ts';
import {attempt} from '../../source/common/system-errors.ts';
import type {Context} from './context.ts';

/** The name under which the link is invited and revoked. */
export const viewersName = 'web';

const termsSchema = v.object({
	/** For how many days the link is valid, and until when in Unix milliseconds; null if it does not expire. */
	days: v.nullable(v.number()),
	expiresAt: v.nullable(v.number()),
	/**
	 * The expiry by the cluster's clock, which identifies the invitation in its list; null if there is none.
	 */
	listedExpiry: v.nullable(v.number()),
	/**
	 * The id of the cluster, if its secret was at hand. A later chat may have the same addresses, and so this
	 * folder.
	 */
	cluster: v.nullable(v.string()),
});
export type LinkTerms = v.InferOutput<typeof termsSchema>;
/** `word` is the secret behind the link, which viewers never see. */
export type WebLink = LinkTerms & {readonly word: string};

type WithFolder = Pick<Context, 'folder'>;
const keyPath = ({folder}: WithFolder): string => join(folder.path, 'web-key');
const termsPath = ({folder}: WithFolder): string => join(folder.path, 'web-link.json');
const portPath = ({folder}: WithFolder): string => join(folder.path, 'web-port');

const linkOf = (key: Buffer, terms: LinkTerms): WebLink => ({
	...terms,
	word: deriveWord('web link', key.toString('hex'), String(terms.expiresAt)),
});

export const hasExpired = ({expiresAt}: LinkTerms): boolean => expiresAt !== null && Date.now() >= expiresAt;

/** Returns the stored link, or undefined if it is missing or damaged, or if others may have read its key. */
export const readLink = (context: WithFolder): WebLink | undefined =>
	attempt(() =>
		linkOf(
			readKeyFile(keyPath(context)),
			v.parse(termsSchema, JSON.parse(decodeText(readSmallFile(termsPath(context))))),
		),
	);

/** Replaces the stored link with one that has a new key. Throws the system's error. */
export function createLink(context: WithFolder, terms: LinkTerms): WebLink {
	removeLink(context);
	const link = linkOf(ensureKeyFile(keyPath(context)), terms);
	saveTerms(context, terms);
	return link;
}

export function saveTerms(context: WithFolder, {days, expiresAt, listedExpiry, cluster}: LinkTerms): void {
	writeUserFile(termsPath(context), `${JSON.stringify({days, expiresAt, listedExpiry, cluster})}\n`);
}

/** Ends the stored link for good. Throws the system's error. */
export function removeLink(context: WithFolder): void {
	// Unlike the removal, this write is flushed, so a power failure cannot bring the link back.
	writeUserFile(termsPath(context), '');
	rmSync(keyPath(context), {force: true});
}

/** Returns the port that the system last chose for the server, or 0. */
export const readPort = (context: WithFolder): number =>
	attempt(() => Number(decodeText(readSmallFile(portPath(context))))) || 0;

/** Stores the port if possible. Without it, the next server takes another. */
export const savePort = (context: WithFolder, port: number): void =>
	attempt(() => writeUserFile(portPath(context), `${port}\n`));
