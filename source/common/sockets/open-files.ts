import type {Logger} from '../logger.ts';

/** Returns this process's soft limit on open files, or Infinity if unknown. Takes a few milliseconds. */
export function maxOpenFiles(): number {
	// Without this, the report makes a DNS query for each connection.
	Object.assign(process.report, {excludeNetwork: true});
	const {userLimits} = process.report.getReport() as {userLimits?: {open_files?: {soft?: unknown}}};
	const limit = userLimits?.open_files?.soft;
	return typeof limit === 'number' ? limit : Number.POSITIVE_INFINITY;
}

/** File descriptors that a server without storage keeps for its own files, replicas and Node itself. */
const reservedFiles = 64;
const minConnections = 8;

/**
 * Returns `wanted`, or with a warning fewer connections if the open file limit is too low. A quota above that
 * limit would never evict anybody, so one client could take all descriptors.
 */
export function fitConnections(wanted: number, log: Logger): number {
	const files = maxOpenFiles();
	const connections = Math.min(wanted, Math.max(minConnections, files - reservedFiles));
	if (connections < wanted) log(describeFileLimit(files, connections, wanted), 'warn');
	return connections;
}

/** Returns the warning that a server accepts fewer connections than it should. */
export const describeFileLimit = (files: number, connections: number, wanted: number): string =>
	`the open file limit is ${files}: accepting ${connections} connections instead of ${wanted}; raise it with ulimit -n`;
