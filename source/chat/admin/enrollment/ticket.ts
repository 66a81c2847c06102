/**
 * A ticket holds, in one line, all that another machine needs to become part of a cluster, including its
 * secret.
 */

import {deflateSync, inflateSync} from 'node:zlib';
import * as v from 'valibot';
import {UsageError} from '../../../common/errors.ts';
import {attempt} from '../../../common/system-errors.ts';
import {programName} from '../../../program/program-name.ts';
import {readMountedFile} from '../../../replication/index.ts';
import {
	readSecretFile,
	type SecretFile,
	type SecretLocation,
} from '../../model/configuration/cluster-secret.ts';
import {readConfigText} from '../../model/configuration/config.ts';
import {knownReplicasPath, readKnownReplicas} from '../../model/configuration/known-replicas.ts';
import {clusterIdOf} from '../../model/protocol/authentication.ts';
import {serverDecoders} from '../../model/protocol/client-codec.ts';
import type {KnownReplicas} from '../../model/protocol/events.ts';
import {hasInvitation} from '../../model/text/invitations.ts';
import {candidatesIn, findToken, incompleteToken} from '../../model/text/pasted-token.ts';
import {originPath} from '../backup/origin.ts';

export type Ticket = SecretFile & {
	/** The text of cluster.json. */
	readonly config: string;
	readonly replicas?: KnownReplicas | undefined;
	/** The content of the file at `originPath`. */
	readonly origin?: string | undefined;
};

/** Identifies a ticket, and gives its format version. `credentialRefusal` recognizes it in a message. */
const prefix = 'paxos-chat-SECRET-1-';
/** Enough for the longest cluster.json, even if JSON escapes each of its characters. */
const maxBytes = 8 * 1024 * 1024;

const schema = v.object({
	secret: v.pipe(
		v.string(),
		v.regex(/^[0-9a-f]{64}$/),
		v.transform(hex => Buffer.from(hex, 'hex')),
	),
	privateKey: v.optional(v.string()),
	config: v.string(),
	replicas: v.optional(v.pipe(v.unknown(), v.transform(serverDecoders.replicas))),
	origin: v.optional(v.string()),
});

/** Reads a ticket from this machine's files. Resolves with undefined if there is no secret. */
export async function ticketFromFiles(
	location: SecretLocation & {readonly config: string},
): Promise<Ticket | undefined> {
	const file = await readSecretFile(location);
	if (!file) return undefined;
	const replicas = readKnownReplicas(knownReplicasPath(location.data));
	const config = readConfigText(location.config);
	// A restore on another machine replaces a shared secret, but not this data directory.
	if (replicas?.cluster !== undefined && replicas.cluster !== clusterIdOf(file.secret))
		return {...file, config};
	return {...file, config, replicas, origin: await readMountedFile(originPath(location.data))};
}

/** Encodes a ticket as a line without spaces. The zlib format ends with a checksum, which reveals a cut. */
export function encodeTicket({secret, ...rest}: Ticket): string {
	const text = JSON.stringify({secret: secret.toString('hex'), ...rest});
	return prefix + deflateSync(text, {level: 9}).toString('base64url');
}

/** Decodes the ticket in a text. Throws a UserError, which never quotes the text. */
export function decodeTicket(text: string): Ticket {
	if (candidatesIn(text, 'ticket').length === 0) {
		const what = hasInvitation(text.replaceAll(/[\s>]/g, ''))
			? `this is an invitation, for \`${programName} join\``
			: 'no ticket was given';
		throw new UsageError(`${what}: get a ticket with \`${programName} ticket\` on a machine of the cluster`);
	}

	const json = findToken(text, 'ticket', prefix, data =>
		attempt(() => inflateSync(Buffer.from(data, 'base64url'), {maxOutputLength: maxBytes}).toString()),
	);
	const ticket = attempt(() => v.parse(schema, JSON.parse(json)));
	if (!ticket) throw incompleteToken('ticket');
	return ticket;
}
