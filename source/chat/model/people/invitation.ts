import {createHash, X509Certificate} from 'node:crypto';
import {crc32, deflateRawSync, inflateRawSync, type Zlib} from 'node:zlib';
import {UsageError} from '../../../common/errors.ts';
import {attempt} from '../../../common/system-errors.ts';
import type {ClusterConfig, Invitation} from '../configuration/cluster.ts';
import {parseConfig} from '../configuration/config.ts';
import {createIdentity, type Identity, newWord} from '../protocol/identity.ts';
import {foldName} from '../state/rooms.ts';
import {ircPassword} from '../text/invitations.ts';
import {candidatesIn, findToken} from '../text/pasted-token.ts';

/** Derives a secret by hashing `parts`, so it cannot be computed without knowing all of them. */
export const deriveWord = (...parts: readonly string[]): string =>
	newWord(createHash('sha256').update(JSON.stringify(parts)).digest());

/** Derives the identity of a user whose only password is an invitation, as in an IRC client. */
export const identityOfInvitation = (word: string): Identity =>
	createIdentity(deriveWord('invitation', word));

/** Derives the identity of a second person who shares the account whose identity has the secret `word`. */
export const identityOfNick = (word: string, nick: string): Identity =>
	createIdentity(deriveWord('nick', word, foldName(nick)));

/** Identifies a string as an invitation, and gives its format version. */
const prefix = 'paxos-chat-1-';
/** A preset deflate dictionary of the strings common to most invitations. Changing it changes the format. */
const dictionary = Buffer.from(
	'{"id":2,"host":"192.168.","port":7100}{"id":1,"host":"10.0.","port":7100},{"id":2,"host":""}],"tls":true,"certificate":"","invitation":{"cluster":"","word":"","nick":""}}{"f":1,"replicas":[{"id":0,"host":"',
);
const maxBytes = 65_536;
const checksumBytes = 4;

/** Returns the content of an invitee's cluster.json: the addresses, the certificate and the invitation. */
export function inviteeConfig({f, replicas}: ClusterConfig, invitation: Invitation): object {
	const certificate = replicas[0]?.certificate;
	return {
		f,
		replicas: replicas.flatMap(({id, host, port, isLeaving}) => (isLeaving ? [] : [{id, host, port}])),
		...(certificate !== undefined && {
			tls: true,
			certificate: new X509Certificate(certificate).raw.toString('base64'),
		}),
		invitation,
	};
}

/** Encodes a cluster's addresses and an invitation as a single shareable line without spaces. */
export function encodeInvitation(cluster: ClusterConfig, invitation: Invitation): string {
	const text = JSON.stringify(inviteeConfig(cluster, invitation));
	const body = deflateRawSync(text, {dictionary, level: 9});
	return prefix + withChecksum(body);
}

export type DecodedInvitation = {readonly cluster: ClusterConfig; readonly invitation: Invitation};

/**
 * Decodes the invitation in an untrusted text. Throws a UserError, which never quotes the text because it is
 * secret.
 */
export function decodeInvitation(pasted: string): DecodedInvitation {
	if (candidatesIn(pasted, 'invitation').length === 0) refuseOtherCredential(pasted);
	const text = findToken(pasted, 'invitation', prefix, unpack);
	const cluster = parseConfig(text, 'this invitation');
	if (cluster.invitation === undefined)
		throw new UsageError('this invitation has no token: ask for a new one');
	return {cluster, invitation: cluster.invitation};
}

function refuseOtherCredential(pasted: string): void {
	if (candidatesIn(pasted, 'ticket').length > 0)
		throw new UsageError(
			"this is a ticket, which holds the cluster's secret: give it to `paxos-chat enroll` only, and join with a line from `paxos-chat invite`",
		);
	if (ircPassword.test(pasted))
		throw new UsageError(
			'this is a password for an IRC client: to join here instead, ask for a line from `paxos-chat invite NAME`, with --recover if you have used the password',
		);
}

/** Decompresses the payload at the start of `data`. Returns undefined if it is truncated or corrupted. */
function unpack(data: string): string | undefined {
	const bytes = Buffer.from(data, 'base64url');
	const options = {dictionary, maxOutputLength: maxBytes, info: true};
	const inflated = attempt(() => inflateRawSync(bytes, options) as unknown as Inflated);
	if (!inflated) return undefined;
	const body = bytes.subarray(0, inflated.engine.bytesWritten);
	return data.startsWith(withChecksum(body)) ? inflated.buffer.toString() : undefined;
}

/**
 * The result of `inflateRawSync` with `info`. The engine has counted the bytes up to the end of the
 * compressed data.
 */
type Inflated = {readonly buffer: Buffer; readonly engine: Zlib};

/** Appends a checksum, and encodes the result in base64url. */
function withChecksum(bytes: Buffer): string {
	const checksum = Buffer.alloc(checksumBytes);
	checksum.writeUInt32BE(crc32(bytes));
	return Buffer.concat([bytes, checksum]).toString('base64url');
}
