import {checkFoundingIds, readConfig} from '../../source/chat/model/configuration/config.ts';
import {
	knownReplicasPath,
	requireKnownReplicas,
	writeKnownReplicas,
} from '../../source/chat/model/configuration/known-replicas.ts';
import {createDataDirectory, refuseHalfReplaced} from '../../source/chat/storage/directory/founding.ts';
import {hasStorage} from '../../source/chat/storage/directory/local-storage.ts';
import {recordedIds, refuseOtherSetup} from '../../source/chat/storage/directory/stored-setup.ts';
import {UsageError} from '../../source/common/errors.ts';
import {programName} from '../../source/program/program-name.ts';
import type {Flags} from '../arguments/flags.ts';
import {isOnOneMachine} from './context.ts';

/** Applies `--replicas N` by saving the replica addresses in DATA, where later commands will find them. */
export async function applyReplicaCount(flags: Flags): Promise<void> {
	const {replicas: count, config, data} = flags;
	if (count === undefined) return;
	refuseHalfReplaced(data);
	const cluster = readConfig(config);
	await refuseOtherSetup(cluster, flags);
	if (cluster.invitation || !isOnOneMachine(cluster))
		throw new UsageError(`--replicas only applies to a local cluster, but ${config} lists other machines`);
	const path = knownReplicasPath(data);
	const saved = requireKnownReplicas(path)?.places;
	const listed = (saved ?? cluster.replicas).map(({id}) => id);
	const known = saved ? listed : ((await recordedIds(data)) ?? listed);
	const existing = known.some(id => hasStorage(data, id)) ? known : undefined;
	if (existing && existing.length !== Number(count))
		throw new UsageError(
			`the cluster in ${data} has ${existing.length} replicas: change that with \`${programName} add\` or \`remove\`, or start a new cluster with another --data`,
		);
	// The log does not hold a list that --replicas has made, so no replica could write a lost one again.
	const isLost = known.length !== listed.length && known.every((id, at) => id === at);
	if (existing && !isLost) return;
	checkFoundingIds(cluster, config);
	const {host, port} = cluster.replicas[0]!;
	const places = Array.from({length: Number(count)}, (_, id) => ({id, host, port: port + id}));
	await createDataDirectory(data);
	writeKnownReplicas(path, {slot: 0, places, nextId: places.length});
}
