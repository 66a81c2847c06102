import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {MissingCertificate, readConfig} from '../../source/chat/config.ts';
import {ensureCertificate} from '../../source/chat/directory/certificate.ts';
import {readSecret, secretPath} from '../../source/chat/directory/cluster-secret.ts';
import {found} from '../../source/chat/directory/founding.ts';
import {metricsTokenOf} from '../../source/chat/protocol/authentication.ts';
import {UserError} from '../../source/common/errors.ts';
import type {Flags} from '../arguments/flags.ts';
import {requireSecret} from '../cluster/credentials.ts';
import {localReplicaIds} from '../cluster/local-cluster.ts';
import {print} from '../output.ts';

/**
 * `paxos-chat secret`: founds a cluster with DATA/secret, which it never prints, and one replica of this machine. The others
 * get their votes when they start, with whatever directory. An existing secret is kept. If the cluster encrypts its
 * connections, writes a certificate that belongs to the secret into cluster.json. With `--metrics`, only prints a token that is
 * made from the secret.
 */
export async function secret(flags: Flags): Promise<number> {
	const {data, config, metrics} = flags;
	if (metrics) {
		print(`${metricsTokenOf(await requireSecret(flags, '--metrics'))}\n`);
		return 0;
	}

	const path = secretPath(data);
	if (await readSecret(data)) print(`${path}: exists already, and is unchanged\n`);
	else {
		const cluster = readReplicas(config);
		const ids = await localReplicaIds(cluster);
		if (ids.length === 0)
			throw new UserError(
				`${config}: no replica belongs to this machine; run this on the machine of a replica, or select another file with --config`,
				2,
			);
		await found(data, ids.slice(0, 1));
		print(`${path}: created; copy it to the other machines of the cluster\n`);
	}

	if (await ensureCertificate(config, data, (await readSecret(data))!))
		print(`${config}: has a new certificate; copy it to the other machines of the cluster\n`);
	return 0;
}

/** The certificate is made from the secret, so it may still be missing. */
function readReplicas(path: string): Pick<ClusterConfig, 'replicas' | 'invitation'> {
	try {
		return readConfig(path);
	} catch (error) {
		if (error instanceof MissingCertificate) return error;
		throw error;
	}
}
