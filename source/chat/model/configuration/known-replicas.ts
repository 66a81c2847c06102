import {join} from 'node:path';
import {isDeepStrictEqual} from 'node:util';
import {decodeText} from '../../../common/files/decode-text.ts';
import {ignoreUnlessSpecial, openRegularSync} from '../../../common/files/regular-file.ts';
import {maxSettingsBytes, readSmallFile} from '../../../common/files/small-file.ts';
import {writeUserFile} from '../../../common/files/user-file.ts';
import {attempt, isMissingPath, isSystemError, lookupError, withPath} from '../../../common/system-errors.ts';
import {serverDecoders} from '../protocol/client-codec.ts';
import type {KnownReplicas} from '../protocol/events.ts';
import {type ClusterConfig, withReplicas} from './cluster.ts';

/**
 * Path of the replica list that running replicas maintain, so that local commands can find the whole cluster.
 */
export const knownReplicasPath = (data: string): string => join(data, 'replicas');

/** Returns the content of the file, for a caller that must notice if the write fails. */
export const encodeKnownReplicas = (replicas: KnownReplicas): string => `${JSON.stringify(replicas)}\n`;

/**
 * Durably saves the replicas' addresses for the next start, where an added replica needs them to find its
 * own. Never overwrites a newer list, since a replica that is catching up replays old changes. Errors are
 * ignored; the next change rewrites the file.
 */
export function writeKnownReplicas(path: string, replicas: KnownReplicas): void {
	try {
		const known = readKnownReplicas(path);
		if (known && known.cluster === replicas.cluster && replicas.slot > 0 && replicas.slot < known.slot)
			return;
		// Clients get the list on every connection, and must not wait for their disk each time.
		if (known && isDeepStrictEqual(known, serverDecoders.replicas(replicas))) return;
		// A link in DATA must not redirect the write.
		writeUserFile(path, encodeKnownReplicas(replicas), {replaceLink: true});
	} catch {}
}

/**
 * Reads a saved replica list; undefined if it is missing or damaged. Throws a UserError if the file cannot be
 * read, or is not a regular file.
 */
export function requireKnownReplicas(path: string): KnownReplicas | undefined {
	try {
		const text = decodeText(readSmallFile(path, maxSettingsBytes, openRegularSync));
		return attempt(() => serverDecoders.replicas(JSON.parse(text)));
	} catch (error) {
		if (isMissingPath(error)) return undefined;
		if (!isSystemError(error)) throw error;
		throw lookupError(
			'cannot tell which replicas the chat has',
			withPath(error, path),
			'remove that file, once cluster.json lists them all',
		);
	}
}

/**
 * Like `requireKnownReplicas`, but an unreadable file counts as missing. A client learns the list from any
 * replica.
 */
export function readKnownReplicas(path: string): KnownReplicas | undefined {
	try {
		return requireKnownReplicas(path);
	} catch (error) {
		return ignoreUnlessSpecial(error);
	}
}

/**
 * Applies the replica list that is saved at `path`, since the replicas may have changed after cluster.json
 * was written.
 */
export function withKnownReplicas(
	cluster: ClusterConfig,
	path: string,
	read = readKnownReplicas,
): ClusterConfig {
	const known = read(path);
	return known ? withReplicas(cluster, known) : cluster;
}
