import {createHash, X509Certificate} from 'node:crypto';
import {crc32, deflateRawSync, inflateRawSync} from 'node:zlib';
import {UsageError} from '../../common/errors.ts';
import type {ClusterConfig, Invitation} from '../cluster.ts';
import {parseConfig} from '../config.ts';
import {createIdentity, type Identity, newWord} from '../protocol/identity.ts';
import {toRoomName} from '../state/rooms.ts';

/** Derives a secret by hashing `parts`, so it cannot be computed without knowing all of them. */
export const deriveWord = (...parts: readonly string[]): string =>
	newWord(createHash('sha256').update(JSON.stringify(parts)).digest());

/** Derives the identity of a user whose only password is an invitation, as in an IRC client. */
export const identityOfInvitation = (word: string): Identity =>
	createIdentity(deriveWord('invitation', word));

/** Derives the identity of a second person who shares the account whose identity has the secret `word`. */
export const identityOfNick = (word: string, nick: string): Identity =>
	createIdentity(deriveWord('nick', word, toRoomName(nick)));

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
	return prefix + Buffer.concat([body, checksumOf(body)]).toString('base64url');
}

export type DecodedInvitation = {readonly cluster: ClusterConfig; readonly invitation: Invitation};

/** Decodes an untrusted invitation line. Throws a UserError, which never quotes the line because it is secret. */
export function decodeInvitation(line: string): DecodedInvitation {
	if (line.startsWith('paxos-chat-SECRET-'))
		throw new UsageError(
			"this is a ticket, which holds the cluster's secret: give it to `paxos-chat enroll` only, and join with a line from `paxos-chat invite`",
		);
	if (/^paxos-chat-\d+-/.test(line) && !line.startsWith(prefix))
		throw new UsageError('this invitation is from another version of paxos-chat: install that version');
	const text = line.startsWith(prefix) ? unpack(line.slice(prefix.length)) : undefined;
	if (text === undefined)
		throw new UsageError('this invitation is incomplete or mistyped: copy the whole line');
	const cluster = parseConfig(text, 'this invitation');
	if (cluster.invitation === undefined)
		throw new UsageError('this invitation has no token: ask for a new one');
	return {cluster, invitation: cluster.invitation};
}

/** Decompresses an invitation's payload. Returns undefined if it is truncated or corrupted. */
function unpack(data: string): string | undefined {
	const bytes = Buffer.from(data, 'base64url');
	const body = bytes.subarray(0, -checksumBytes);
	// Re-encode and compare, because Node silently skips characters that are not base64url.
	if (bytes.toString('base64url') !== data || !bytes.subarray(-checksumBytes).equals(checksumOf(body)))
		return undefined;
	try {
		return inflateRawSync(body, {dictionary, maxOutputLength: maxBytes}).toString();
	} catch {
		return undefined;
	}
}

function checksumOf(bytes: Buffer): Buffer {
	const checksum = Buffer.alloc(checksumBytes);
	checksum.writeUInt32BE(crc32(bytes));
	return checksum;
}
