import {existsSync} from 'node:fs';
import {join} from 'node:path';
import * as storage from '../../source/chat/backup/restore.ts';
import {serverKeyPath} from '../../source/chat/directory/certificate.ts';
import {secretPath} from '../../source/chat/directory/cluster-secret.ts';
import {countOf} from '../../source/common/count-of.ts';
import {storageLostCode} from '../../source/common/errors.ts';
import {programName} from '../../source/common/program-name.ts';
import type {Flags} from '../arguments/flags.ts';
import {clusterFlags, loadCluster} from '../cluster/cluster-flags.ts';
import {localReplicaIds} from '../cluster/local-cluster.ts';
import {log, print} from '../output.ts';

/** `paxos-chat restore SOURCE`: begins a new cluster in DATA with the chat of a backup. */
export async function restore([source = '']: readonly string[], flags: Flags): Promise<number> {
	const cluster = loadCluster(flags);
	const localReplicas = await localReplicaIds(cluster);
	const {data, last} = flags;
	const restored = await storage.restoreBackup({source, dataDirectory: data, cluster, last, log});
	const {messages, gaps, isDamaged, absentReplicas} = restored;
	const what = last === undefined ? 'chat' : `last ${countOf(Math.min(last, messages), 'message')}`;
	print(`${data} is a new cluster with the ${what} of ${source}, up to message ${messages}\n`);
	for (const gap of gaps) log(`not everything was restored: ${gap}`);
	if (absentReplicas.length > 0) {
		const names = absentReplicas.map(id => `replica-${id}`).join(' and ');
		log(
			`the last messages may be missing, as ${source} does not have ${names}: to be sure, restore a directory that has the storage of all replicas`,
		);
	}

	const secrets = [secretPath(data), serverKeyPath(data)].filter(existsSync).join(' and ');
	for (const {id, host} of cluster.replicas) {
		if (localReplicas.includes(id)) continue;
		print(
			`r${id} lives on ${host}: before it starts, move ${join(data, `replica-${id}`)} to its --data there, with a copy of ${secrets}\n`,
		);
	}

	print(
		`to start it: ${programName}${localReplicas.length < cluster.replicas.length ? ' cluster' : ''}${clusterFlags(flags)}\n`,
	);
	return isDamaged ? storageLostCode : 0;
}
