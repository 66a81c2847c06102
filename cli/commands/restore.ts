import {type RestoredChat, restoreBackup} from '../../source/chat/backup/restore.ts';
import {addressOf, type ClusterConfig} from '../../source/chat/cluster.ts';
import {findServerKey} from '../../source/chat/directory/certificate.ts';
import {secretPath} from '../../source/chat/directory/cluster-secret.ts';
import {knownReplicasPath} from '../../source/chat/directory/known-replicas.ts';
import {countOf} from '../../source/common/count-of.ts';
import {storageLostCode} from '../../source/common/errors.ts';
import {joinWithAnd} from '../../source/common/join-with-and.ts';
import {programName} from '../../source/common/program-name.ts';
import {formatAddress} from '../../source/common/sockets/address.ts';
import type {Flags} from '../arguments/flags.ts';
import {clusterFlags, loadContext} from '../cluster/cluster-flags.ts';
import {log, printLine} from '../output.ts';

/** `paxos-chat restore SOURCE`: creates a new cluster in DATA from a backup. */
export async function restore([source = '']: readonly string[], flags: Flags): Promise<number> {
	const {cluster} = await loadContext(flags);
	const {data, secretFile, id, last, asConfigured} = flags;
	const restored = await restoreBackup({
		source,
		dataDirectory: data,
		cluster,
		secretFile,
		id,
		last,
		asConfigured,
		log,
	});
	const {messages, gaps, isDamaged, absentReplicas, members} = restored;
	const what = last === undefined ? 'chat' : `last ${countOf(Math.min(last, messages), 'message')}`;
	printLine(`${data} is a new cluster with the ${what} of ${source}, up to message ${messages}`);
	for (const gap of gaps) log(`not everything was restored: ${gap}`);
	if (absentReplicas.length > 0) {
		const names = joinWithAnd(absentReplicas.toSorted((a, b) => a - b).map(id => `replica-${id}`));
		log(
			`the last messages may be missing, as ${source} does not have ${names}: to be sure, restore a directory that has the storage of all replicas`,
		);
	}

	printLine(
		`anything revoked, unlinked or redacted after ${source} was written is back: repeat \`revoke\`, \`unlink\` and \`redact\``,
	);
	if (members.length > 0) printLine(`members: ${members.join(', ')}`);
	for (const step of await nextSteps(restored, cluster, flags)) printLine(step);
	return isDamaged ? storageLostCode : 0;
}

async function nextSteps(
	{replicas, areReplicasLogged, founders}: RestoredChat,
	cluster: ClusterConfig,
	flags: Flags,
): Promise<readonly string[]> {
	const {data, secretFile} = flags;
	const steps: string[] = [];
	if (areReplicasLogged) {
		const list = replicas.map(
			place => `r${place.id} at ${formatAddress(addressOf(cluster, place.id) ?? place)}`,
		);
		steps.push(
			`replicas, as in the backup: ${list.join(', ')} (--as-configured uses those of ${flags.config})`,
		);
	}

	if (secretFile !== undefined)
		steps.push(
			`the cluster has a new secret: before any replica starts, replace ${secretFile} with ${secretPath({data})}`,
		);
	const {certificate} = cluster.replicas[0]!;
	if (certificate !== undefined && !(await findServerKey(certificate, {data})))
		steps.push(
			`the backup lacks the certificate's private key: delete "certificate" from ${flags.config}, run ${programName} secret${clusterFlags(flags)}, and invite everyone again`,
		);
	const others = replicas.filter(({id}) => !founders.includes(id));
	const files = [
		flags.config,
		secretPath({data}),
		...(areReplicasLogged ? [knownReplicasPath(data)] : []),
	].join(' and ');
	for (const place of others) {
		const {id, host} = addressOf(cluster, place.id) ?? place;
		steps.push(
			secretFile === undefined
				? `on ${host}: move the old DATA aside, copy ${files} there, and run: ${programName} cluster ${id}`
				: `on ${host}: start r${id} with an empty DATA`,
		);
	}

	if (others.length === 0) return [...steps, `to start it: ${programName}${clusterFlags(flags)}`];
	return [...steps, `to start r${founders[0]} here: ${programName} cluster${clusterFlags(flags)}`];
}
