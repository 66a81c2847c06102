import {createHash} from 'node:crypto';
import {once} from 'node:events';
import {createServer} from 'node:http';
import {createServer as createEncryptedServer} from 'node:https';
import {formatAddress} from '../common/sockets/address.ts';
import {newStorageId, type ReplicaIdentity} from '../replication/disk/replica-identity.ts';
import {createStorage} from '../replication/journal/create-storage.ts';
import {answerJoin, checkOwnCertificate, join, type Welcome} from './join.ts';
import {foundCluster, lockNodeDirectory, readIdentity} from './node-directory.ts';
import {toNodeError} from './node-errors.ts';
import {checkOptions, type NodeOptions, parseAddress} from './options.ts';
import {type Member, nodeValues} from './requests.ts';
import {RunningNode} from './running-node.ts';
import type {Node} from './types.ts';

const httpTimeouts = {headersTimeout: 5000, requestTimeout: 30_000};

/**
 * Starts a node of a replicated state machine. Resolves when the node has applied what its directory holds; `submit` and `read`
 * wait for the rest. Rejects if the node must not start.
 */
export async function startNode<Command, Result, State>(
	options: NodeOptions<Command, Result, State>,
): Promise<Node<Command, Result>> {
	const {log = warn, address, tls, bind} = options;
	checkOptions(options);
	const key = keyOf(options.secret);
	const {host, port} = parseAddress(address);
	const directory = await lockNodeDirectory(options.directory, log);
	const opened = [directory.unlock];
	try {
		let node: RunningNode | undefined;
		const answer = answerJoin(key, () => node);
		const httpServer = tls
			? createEncryptedServer({...httpTimeouts, key: tls.key, cert: tls.cert, minVersion: 'TLSv1.3'}, answer)
			: createServer(httpTimeouts, answer);
		httpServer.listen(port, bind ?? host);
		await once(httpServer, 'listening');
		opened.push(async () => void httpServer.close());
		if (tls) await checkOwnCertificate(formatAddress({host: bind ?? host, port}), tls.ca ?? tls.cert);
		const ask = async (storageId: string) => {
			const addresses = options.join?.filter(other => other !== address) ?? [];
			if (addresses.length > 0) return join(addresses, {address, storageId}, key, tls?.ca ?? tls?.cert, log);
			throw new TypeError(
				`${options.directory} holds no log yet: start the first node of a new cluster with \`found: true\`, and all others with \`join: ['HOST:PORT']\` of another node`,
			);
		};
		const entry = await enter(options, directory.path, ask);
		// The directory belongs to the replica from here on.
		opened.shift();
		node = await RunningNode.open(options as NodeOptions<unknown, unknown, unknown>, {
			...entry,
			askForMembers: async () => (await ask(entry.identity.storageId)).members,
			log,
			key,
			directory,
			httpServer,
		});
		return node as Node<Command, Result>;
	} catch (error) {
		for (const close of opened.reverse()) await close();
		throw toNodeError(error);
	}
}

const warn = (line: string): void => process.emitWarning(line, 'PaxosNode');

/** The key by which nodes recognize each other. */
const keyOf = (secret = ''): Buffer => createHash('sha256').update(`paxos-chat node\n${secret}`).digest();

/** Founds a cluster, joins one, or goes on with what the directory holds. */
async function enter(
	{address, found}: Pick<NodeOptions<never, unknown, never>, 'address' | 'found'>,
	path: string,
	ask: (storageId: string) => Promise<Welcome>,
): Promise<{readonly identity: ReplicaIdentity; readonly members: readonly Member[]}> {
	const known = await readIdentity(path);
	if (known) return {identity: known, members: []};
	if (found) return {identity: await foundCluster(path, address), members: []};
	const storageId = newStorageId();
	const {cluster, id, members} = await ask(storageId);
	const identity = {cluster, id, storageId};
	await createStorage(nodeValues, path, identity);
	return {identity, members};
}
