import {replaceCluster} from '../../../source/chat/backup/replace-cluster.ts';
import {type RestoredChat, type RestoreOptions, restoreBackup} from '../../../source/chat/backup/restore.ts';
import type {ClusterConfig} from '../../../source/chat/cluster.ts';
import {knownReplicasPath, withKnownReplicas} from '../../../source/chat/directory/known-replicas.ts';
import {decodeOrigin, encodeOrigin, originPath} from '../../../source/chat/directory/origin.ts';
import {markerPath, replicaIds} from '../../../source/chat/directory/paths.ts';
import {UserError} from '../../../source/common/errors.ts';
import {exitCodes} from '../../../source/common/exit-codes.ts';
import {pathExists} from '../../../source/common/regular-file.ts';
import {formatAddress} from '../../../source/common/sockets/address.ts';
import {readMountedFile, systemDisk, writeAtomically} from '../../../source/replication/index.ts';
import type {Flags} from '../../arguments/flags.ts';
import {probe} from '../../cluster/cluster-probe.ts';

/** Ends a restore whose result is already in place. */
class AlreadyRestored extends UserError {}

/**
 * Does the work of `restore --replace`. Resolves with undefined if the chat in DATA was restored from the same log.
 * Rejects with a UserError if a replica answers or the source is damaged. In these cases, nothing is changed.
 */
export async function restoreInPlace(
	options: RestoreOptions & {readonly cluster: ClusterConfig},
	flags: Pick<Flags, 'data' | 'secretFile' | 'config' | 'force'>,
): Promise<RestoredChat | undefined> {
	const {source, cluster} = options;
	const {data, force} = flags;
	await refuseLiveChat(withKnownReplicas(cluster, knownReplicasPath(data)));
	return replaceCluster(flags, dataDirectory =>
		restoreBackup({
			...options,
			dataDirectory,
			replaced: {data, mayChangeId: force},
			async onCopied(found, staging) {
				if (!force && (await isRestoredFrom(found.hash, data))) throw new AlreadyRestored('');
				if (!force && found.isDamaged)
					throw new UserError(
						`${[`${source} is damaged`, ...found.gaps].join('; ')}; nothing was changed: use another copy, or add --force to restore what is left`,
						exitCodes.storageLost,
					);
				// No replica has run in a backup, whose restore is meant to lose the later messages.
				const ids = await replicaIds(systemDisk, source).catch(() => []);
				const mayLag = !found.hasMajority && ids.some(id => pathExists(markerPath(source, id)));
				const origin = encodeOrigin({hash: found.hash, lastPosition: mayLag ? found.messages : undefined});
				await writeAtomically(originPath(staging), origin, systemDisk);
				await options.onCopied?.(found, staging);
			},
		}),
	).catch((error: unknown) => {
		if (error instanceof AlreadyRestored) return undefined;
		throw error;
	});
}

const isRestoredFrom = async (hash: string, data: string): Promise<boolean> =>
	(await replicaIds(systemDisk, data)).length > 0 &&
	decodeOrigin(await readMountedFile(originPath(data))).hash === hash;

/** Rejects with a UserError if a replica answers at one of the addresses, since it may still accept messages. */
async function refuseLiveChat({replicas}: ClusterConfig): Promise<void> {
	const live = (await Promise.all(replicas.map(probe))).find(({challenge}) => challenge);
	if (live)
		throw new UserError(
			`r${live.challenge!.id} is still running at ${formatAddress(live.address)}: stop the replicas on every machine, and try again`,
		);
}
