import {closeSync, mkdirSync, renameSync, writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {ignoreUnlessSpecial, openRegularSync, readAndClose} from '../../common/regular-file.ts';
import {decodeReplicas} from '../protocol/client-codec.ts';
import type {KnownReplicas} from '../protocol/events.ts';

/** Written by the replicas of DATA, so that commands there find all others. */
export const knownReplicasPath = (data: string): string => join(data, 'replicas');

/**
 * Stores where the replicas are, for the next start of a program: cluster.json has the addresses to try first. A replica that
 * catches up comes to earlier changes, and must not undo later ones here. An error is ignored: the next change is written again.
 */
export function writeKnownReplicas(path: string, replicas: KnownReplicas): void {
	const newPath = `${path}.${process.pid}`;
	try {
		const known = replicas.slot > 0 ? readKnownReplicas(path) : undefined;
		if (known && known.cluster === replicas.cluster && replicas.slot < known.slot) return;
		mkdirSync(dirname(path), {recursive: true, mode: 0o700});
		const fd = openRegularSync(newPath, 'overwrite');
		try {
			writeFileSync(fd, `${JSON.stringify(replicas)}\n`);
		} finally {
			closeSync(fd);
		}

		renameSync(newPath, path);
	} catch {}
}

/** Undefined if there is none, or if it cannot be read. Throws a SpecialFileError if it is not regular. */
export function readKnownReplicas(path: string): KnownReplicas | undefined {
	try {
		return decodeReplicas(JSON.parse(readAndClose(openRegularSync(path))));
	} catch (error) {
		return ignoreUnlessSpecial(error);
	}
}
