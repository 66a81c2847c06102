/** Decides whether `restore --replace` may set the chat in DATA aside. */

import {realpathSync} from 'node:fs';
import {readOrigin} from '../../../source/chat/admin/backup/origin.ts';
import {replaceCluster} from '../../../source/chat/admin/backup/replace-cluster.ts';
import {
	type FoundChat,
	optionsOf,
	type RestoredChat,
	type RestoreOptions,
	restoreBackup,
} from '../../../source/chat/admin/backup/restore.ts';
import {savedConfigPath} from '../../../source/chat/admin/backup/restore-config.ts';
import {findReplaced} from '../../../source/chat/admin/backup/set-aside.ts';
import type {ClusterConfig, ReplicaAddress} from '../../../source/chat/model/configuration/cluster.ts';
import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import {
	knownReplicasPath,
	readKnownReplicas,
} from '../../../source/chat/model/configuration/known-replicas.ts';
import type {ReplicaPlace} from '../../../source/chat/model/state/types.ts';
import {hasRun, hasStorage} from '../../../source/chat/storage/directory/local-storage.ts';
import {replicaIds} from '../../../source/chat/storage/directory/paths.ts';
import {UsageError, UserError} from '../../../source/common/errors.ts';
import {exitCodes} from '../../../source/common/exit-codes.ts';
import {formatAddress} from '../../../source/common/sockets/address.ts';
import {attempt} from '../../../source/common/system-errors.ts';
import {systemDisk} from '../../../source/replication/index.ts';
import type {Flags} from '../../arguments/flags.ts';
import {probe} from '../../cluster/cluster-probe.ts';

/** Whether both paths exist, and lead to the same place. */
export const isSamePath = (one: string, other: string): boolean =>
	attempt(() => realpathSync(one) === realpathSync(other)) ?? false;

/** Ends a restore whose result is already in place. */
class AlreadyRestored extends UserError {}

/**
 * Does the work of `restore --replace`. Resolves with undefined if it repeats the restore that has made the
 * chat in DATA. Rejects with a UserError if a replica answers, if the source is damaged, or if only the
 * options are new. In these cases, nothing is changed.
 */
export async function restoreInPlace(
	options: RestoreOptions & {readonly cluster: ClusterConfig},
	flags: Pick<Flags, 'data' | 'secretFile' | 'config' | 'force'>,
): Promise<RestoredChat | undefined> {
	const {source, cluster} = options;
	const {data, force} = flags;
	const saved = attempt(() => readConfig(savedConfigPath(source)));
	const knownIn = (directory: string) => readKnownReplicas(knownReplicasPath(directory))?.places ?? [];
	const refuseLive = liveChatGuard([cluster, saved ?? cluster]);
	await refuseLive([...cluster.replicas, ...knownIn(data)]);
	const copyAdvice =
		'; but if that chat is to go on, and you want a copy, keep a cluster.json with other addresses, and restore into an empty --data without --replace';
	return replaceCluster(flags, async dataDirectory => {
		await refuseLive([...(saved?.replicas ?? []), ...knownIn(source)], copyAdvice);
		return restoreBackup({
			...options,
			dataDirectory,
			replaced: {data, mayChangeId: force},
			async onCopied(found, staging) {
				await refuseLive(found.loggedReplicas, copyAdvice);
				if (!force) await refuseRepeat(found, options, data);
				if (!force && found.isDamaged)
					throw new UserError(
						`${[`${source} is damaged`, ...found.gaps].join('; ')}; nothing was changed: use another copy, or add --force to restore what is left`,
						exitCodes.storageLost,
					);
				await options.onCopied?.(found, staging);
			},
		});
	}).catch((error: unknown) => {
		if (error instanceof AlreadyRestored) return undefined;
		throw error;
	});
}

/**
 * Rejects if the chat in DATA was restored from this log, or is itself the source and has not run since its
 * restore.
 */
async function refuseRepeat(found: FoundChat, options: RestoreOptions, data: string): Promise<void> {
	const {source, id} = options;
	const origin = await readOrigin(data);
	if (origin.hash === '' || (await replicaIds(systemDisk, data)).length === 0) return;
	const isItself = isSamePath(source, data);
	if (isItself ? await hasRun(data) : origin.hash !== found.hash) return;
	const hasOtherId = id !== undefined && !hasStorage(data, id);
	if (origin.options === optionsOf(options) && !hasOtherId) throw new AlreadyRestored('');
	const how = hasOtherId
		? 'for another --id'
		: `with ${origin.options ?? (origin.last ? 'no options' : 'options that an earlier release has not recorded')}`;
	const former = isItself ? await findReplaced(data) : undefined;
	throw new UsageError(
		isItself
			? `${data} was just restored ${how}; nothing was changed: add --force to restore it once more${former ? `, or, to start from the chat as it was before, restore ${former} with --force` : ''}`
			: `${data} was already restored from ${source}, ${how}; nothing was changed: add --force to restore it again, which loses all later messages`,
	);
}

/**
 * Returns a function that rejects with a UserError if a replica answers at one of the places, since it may
 * still accept messages. It asks each address once, with the certificate of each configuration.
 */
function liveChatGuard(configurations: readonly ClusterConfig[]) {
	const asked = new Set<string>();
	const isNew = (address: ReplicaAddress) => {
		const key = `${formatAddress(address)} ${address.certificate}`;
		return !asked.has(key) && asked.add(key);
	};
	return async (places: readonly ReplicaPlace[], advice = ''): Promise<void> => {
		const addresses = configurations.flatMap(({replicas: [first]}) =>
			places.map(({id, host, port}) => ({...first!, id, host, port})),
		);
		const live = (await Promise.all(addresses.filter(isNew).map(probe))).find(({challenge}) => challenge);
		if (live)
			throw new UserError(
				`r${live.challenge!.id} is still running at ${formatAddress(live.address)}: stop the replicas on every machine, and try again${advice}`,
			);
	};
}
