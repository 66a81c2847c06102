import {UserError} from '../../common/errors.ts';
import type {Logger} from '../../common/logger.ts';
import type {ClusterConfig} from '../cluster.ts';

/**
 * File descriptors for storage, connections to peers and Node: about forty in a cluster of seven, doubled.
 */
const reservedFiles = 96;
/** With fewer connections a replica does not start. */
const minConnections = 32;
/** More than one of everybody who knows the cluster secret: replicas, administrators and load tests. */
const trustedConnections = 1100;

/** Returns the limit of open files of this process, or Infinity if it is unknown. Takes some milliseconds. */
function maxOpenFiles(): number {
	// Without this, the report makes a DNS query for each connection.
	Object.assign(process.report, {excludeNetwork: true});
	const {userLimits} = process.report.getReport() as {userLimits?: {open_files?: {soft?: unknown}}};
	const limit = userLimits?.open_files?.soft;
	return typeof limit === 'number' ? limit : Number.POSITIVE_INFINITY;
}

/** Maximum numbers of connections. */
export type ConnectionLimits = {
	/** Connections of people who have not proved the cluster secret, and those that have not said yet what they are. */
	readonly places: number;
	/** All of these, and others that only those can use who know the secret. */
	readonly total: number;
};

/**
 * The limits for a replica of this cluster in this process. If it may not open that many files, both are lower in
 * proportion, as connections must not use up the descriptors that storage needs. Throws a UserError if too few are left.
 */
export function chooseConnectionLimits(
	{connections}: Pick<ClusterConfig, 'connections'>,
	log: Logger,
	files = maxOpenFiles(),
): ConnectionLimits {
	const wanted = connections + trustedConnections;
	const total = Math.min(wanted, files - reservedFiles);
	if (total < Math.min(wanted, minConnections))
		throw new UserError(
			`a replica needs ${reservedFiles + minConnections} open files, and this process may have ${files}: raise the limit (ulimit -n), then start again`,
			2,
		);
	const places = Math.max(1, Math.floor((connections * total) / wanted));
	if (places < connections)
		log(
			`may have ${files} files open: takes ${places} connections, not ${connections}; for more raise the limit (ulimit -n)`,
			'warn',
		);
	return {places, total};
}
