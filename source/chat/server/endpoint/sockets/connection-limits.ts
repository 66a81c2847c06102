import {UsageError} from '../../../../common/errors.ts';
import type {Logger} from '../../../../common/logger.ts';
import {describeFileLimit, maxOpenFiles} from '../../../../common/sockets/open-files.ts';
import type {ClusterConfig} from '../../../model/configuration/cluster.ts';

/** Descriptors for storage, peers and Node itself: about twice what a cluster of seven needs. */
const reservedFiles = 96;
/** A replica refuses to start if it cannot accept at least this many connections. */
const minConnections = 32;
/** Extra connections for holders of the cluster secret: replicas, administrators and load tests. */
const trustedConnections = 1100;

export type ConnectionLimits = {
	/** Quota for untrusted connections, including those that have not authenticated yet. */
	readonly untrusted: number;
	/** Limit on all connections. The excess over `untrusted` is reserved for holders of the cluster secret. */
	readonly total: number;
};

/**
 * Derives the connection limits from the cluster configuration. If the open file limit is too low, both
 * limits are scaled down, so that connections cannot exhaust the descriptors that storage needs. Throws a
 * UserError if too few connections remain.
 */
export function chooseConnectionLimits(
	{connections}: Pick<ClusterConfig, 'connections'>,
	log: Logger,
	files = maxOpenFiles(),
): ConnectionLimits {
	const wanted = connections + trustedConnections;
	const total = Math.min(wanted, files - reservedFiles);
	if (total < Math.min(wanted, minConnections))
		throw new UsageError(
			`a replica needs ${reservedFiles + minConnections} open files, but the limit is ${files}: raise the limit (ulimit -n), then start again`,
		);
	const untrusted = Math.max(1, Math.floor((connections * total) / wanted));
	if (untrusted < connections) log(describeFileLimit(files, untrusted, connections), 'warn');
	return {untrusted, total};
}
