import {lookup} from 'node:dns/promises';
import {once} from 'node:events';
import {createServer, type Server} from 'node:net';
import {resolve} from 'node:path';
import {toError, UserError} from '../../common/errors.ts';
import {isLoopback} from '../../common/sockets/local-address.ts';
import {codeOf} from '../../common/system-errors.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {programName} from '../../program/program-name.ts';
import {addressOf, allAddresses, type ClusterConfig} from '../model/configuration/cluster.ts';
import type {ServerOptions} from './server-options.ts';

/** Checks that a replica's address can be bound, and releases it again. Rejects like `listen`. */
export async function tryToListen(id: ReplicaId, cluster: ClusterConfig): Promise<void> {
	const server = createServer(socket => socket.destroy());
	await listen(server, id, cluster);
	server.close();
}

/**
 * Listens on a replica's address. Rejects with a UserError if the port is in use or the address is not local.
 */
export async function listen(server: Server, id: ReplicaId, {replicas}: ClusterConfig): Promise<void> {
	const {bind, port} = addressOf({replicas}, id)!;
	// Without a host, Node falls back to IPv4 on a machine that has no IPv6.
	server.listen(port, bind === allAddresses ? undefined : bind);
	await once(server, 'listening').catch(error => {
		throw listenError(error, id, bind, port);
	});
}

/**
 * Returns a warning if a replica binds to a loopback address although it has remote peers. This is common on
 * Debian, whose /etc/hosts maps the machine's own name to a loopback address.
 */
export async function findUnreachable(id: ReplicaId, {replicas}: ClusterConfig): Promise<string | undefined> {
	const {bind, host} = addressOf({replicas}, id)!;
	const {address} = await lookup(bind).catch(() => ({address: bind}));
	if (!isLoopback(address)) return undefined;
	if (replicas.every(replica => replica.host === host || isLoopback(replica.host))) return undefined;
	const where = address === bind ? address : `${bind} (${address} on this machine)`;
	const addresses = isLoopback(host) ? 'an address of this machine as "host", and ' : '';
	return `other machines cannot reach r${id} at ${where}: in cluster.json, give r${id} ${addresses}"bind": "0.0.0.0"`;
}

/** Returns a warning if other machines can reach a replica that does not use TLS. */
export function findUnencrypted(id: ReplicaId, cluster: ClusterConfig): string | undefined {
	const {bind, certificate} = addressOf(cluster, id)!;
	if (certificate !== undefined || isLoopback(bind)) return undefined;
	return `accepts unencrypted connections on ${bind}, because every "host" is a loopback address: add "tls": true to cluster.json, run \`${programName} secret\`, and restart the cluster`;
}

function listenError(error: unknown, id: ReplicaId, bind: string, port: number): UserError {
	const code = codeOf(error);
	const where = `r${id} cannot listen on ${bind}:${port}`;
	if (code === 'EADDRINUSE')
		return new UserError(
			`${where}: another program is using the port; stop it and restart r${id}, or change cluster.json`,
		);
	if (code === 'EADDRNOTAVAIL')
		return new UserError(
			`${where}: this machine does not have that address; start r${id} where it belongs, or, behind NAT, give it "bind": "0.0.0.0" in cluster.json`,
		);
	return new UserError(`${where}: ${toError(error).message}`);
}

/** Returns the data directory's absolute path for the handshake, if all replicas bind to loopback. */
export const localDirectory = ({cluster, dataDirectory}: Pick<ServerOptions, 'cluster' | 'dataDirectory'>) =>
	cluster.replicas.every(({bind}) => isLoopback(bind)) ? resolve(dataDirectory) : undefined;
