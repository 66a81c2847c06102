import {createHash, X509Certificate} from 'node:crypto';
import {crc32, deflateRawSync, inflateRawSync} from 'node:zlib';
import {UserError} from '../../common/errors.ts';
import type {ClusterConfig, Invitation} from '../cluster.ts';
import {parseConfig} from '../config.ts';
import {createIdentity, type Identity, newWord} from '../protocol/identity.ts';

/** The word of another identity, which only those can make who know these parts. */
export const deriveWord = (...parts: readonly string[]): string =>
	newWord(createHash('sha256').update(JSON.stringify(parts)).digest());

/** The identity of somebody whose only password is an invitation, such as in an IRC client. */
export const identityOfInvitation = (word: string): Identity =>
	createIdentity(deriveWord('invitation', word));

/** Marks an invitation, and its format. */
const prefix = 'paxos-chat-1-';
/** What most invitations contain, so that it needs no space in them. Part of the format. */
const dictionary = Buffer.from(
	'{"id":2,"host":"192.168.","port":7100}{"id":1,"host":"10.0.","port":7100},{"id":2,"host":""}],"tls":true,"certificate":"","invitation":{"cluster":"","word":"","nick":""}}{"f":1,"replicas":[{"id":0,"host":"',
);
const maxBytes = 65_536;
const checksumBytes = 4;

/** The cluster and the right to take part in it, in one line without spaces that people can send to each other. */
export function encodeInvitation({f, replicas}: ClusterConfig, invitation: Invitation): string {
	const certificate = replicas[0]?.certificate;
	const text = JSON.stringify({
		f,
		replicas: replicas.flatMap(({id, host, port, isLeaving}) => (isLeaving ? [] : [{id, host, port}])),
		...(certificate !== undefined && {
			tls: true,
			certificate: new X509Certificate(certificate).raw.toString('base64'),
		}),
		invitation,
	});
	const body = deflateRawSync(text, {dictionary, level: 9});
	return prefix + Buffer.concat([body, checksumOf(body)]).toString('base64url');
}

/**
 * Decodes untrusted text. `text` is the content of cluster.json for whoever is invited. Throws a UserError that does
 * not repeat the line, because it is a secret.
 */
export function decodeInvitation(line: string): {
	readonly text: string;
	readonly cluster: ClusterConfig;
	readonly invitation: Invitation;
} {
	if (/^paxos-chat-\d+-/.test(line) && !line.startsWith(prefix))
		throw new UserError('this invitation is from another version of paxos-chat: install that version', 2);
	const text = line.startsWith(prefix) ? unpack(line.slice(prefix.length)) : undefined;
	if (text === undefined)
		throw new UserError('this invitation is incomplete or mistyped: copy the whole line', 2);
	const cluster = parseConfig(text, 'this invitation');
	if (cluster.invitation === undefined)
		throw new UserError('this invitation has no word: ask for a new one', 2);
	return {text, cluster, invitation: cluster.invitation};
}

/** Undefined if a character is missing, wrong or too many. */
function unpack(data: string): string | undefined {
	const bytes = Buffer.from(data, 'base64url');
	const body = bytes.subarray(0, -checksumBytes);
	// Node ignores characters that are not base64url.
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
