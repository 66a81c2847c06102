import {dirname} from 'node:path';
import type {Logger} from '../common/logger.ts';
import {toUserError} from '../common/system-errors.ts';
import {joinWithAnd} from '../common/text/join-with-and.ts';
import {majorityOf} from '../consensus/index.ts';
import {createStorage, type ReplicaIdentity, randomId, readReplicaIdentity} from '../replication/index.ts';
import {unlessAborted} from './abort.ts';
import {type ClusterDescription, handleJoinRequest, JoinClient, type JoinWelcome} from './joining/join.ts';
import {foundCluster, lockNodeDirectory} from './node-directory.ts';
import type {NodeEnvironment} from './node-environment.ts';
import {abortedStartError, refusal, toNodeError} from './node-errors.ts';
import type {NodeOptions} from './options.ts';
import {type Member, nodeCodecs} from './requests.ts';
import {RunningNode} from './running-node.ts';

type Application = NodeOptions<unknown, unknown, unknown>;

/**
 * Starts a node in the given environment: locks the directory, creates or joins a cluster if the directory is
 * empty, and starts the replica. On failure, closes everything and rejects. `absoluteDirectory` is the
 * application's `directory`, resolved, so that the working directory may change.
 */
export async function openNode(
	application: Application,
	absoluteDirectory: string,
	environment: NodeEnvironment,
	log: Logger,
): Promise<RunningNode> {
	const {signal} = application;
	const {key} = environment;
	const client = new JoinClient(environment, key, log);
	const directory = await lockNodeDirectory(environment.disk, absoluteDirectory, log).catch(
		(error: unknown) => {
			throw toNodeError(error);
		},
	);
	let node: RunningNode | undefined;
	// Set only once the node has started. Until then, join requests are answered with "not ready".
	let member: RunningNode | undefined;
	let isNewMember = false;
	try {
		signal?.throwIfAborted();
		await environment.joinChannel.listen(body => handleJoinRequest(body, key, member, client));
		const {identity, isNew, seeds} = await loadOrCreateIdentity(
			application,
			environment,
			directory.path,
			client,
		);
		isNewMember = isNew;
		node = await RunningNode.start(application, {
			environment,
			directory,
			identity,
			seeds,
			log,
			findMembers: known => findMembers(application, known, client),
		});
		checkAddress(application, identity, node.description);
		if (seeds.length === 0) await unlessAborted(node.searchMembers(), signal);
		signal?.throwIfAborted();
		await node.activate();
		member = node;
		return node;
	} catch (error) {
		await (node ? node.stop() : Promise.all([environment.network.close(), directory.unlock()])).catch(
			() => {},
		);
		if (!signal?.aborted) throw toNodeError(error);
		const joinOutcome = client.hasAskedToJoin ? 'unknown' : 'not applied';
		throw abortedStartError(signal, isNewMember ? 'applied' : joinOutcome, application.address);
	}
}

/** Returns the identity stored in the directory. If there is none yet, creates a new cluster or joins one. */
async function loadOrCreateIdentity(
	application: Application,
	environment: NodeEnvironment,
	path: string,
	client: JoinClient,
): Promise<{readonly identity: ReplicaIdentity; readonly isNew: boolean; readonly seeds: readonly Member[]}> {
	const {disk} = environment;
	const hasStorage = await disk.exists(path).catch((error: unknown) => {
		throw toUserError(path, error);
	});
	if (hasStorage) {
		// The process that created the storage may have died before syncing the directory entry.
		await disk.syncDirectory(dirname(path));
		return {identity: await readReplicaIdentity(path, disk), isNew: false, seeds: []};
	}

	if (application.found) {
		await assertNoCluster(application, environment);
		return {identity: await foundCluster(environment, path, application), isNew: true, seeds: []};
	}

	const storageId = randomId(environment);
	const {cluster, id, members} = await joinCluster(application, client, storageId);
	const identity = {cluster, id, storageId};
	await createStorage(disk, nodeCodecs.values, path, identity);
	return {identity, isNew: true, seeds: members};
}

/**
 * Rejects if a running cluster has a member at this node's address, so that founding would create a second
 * one.
 */
async function assertNoCluster(
	{address, directory, signal}: Application,
	{joinChannel}: NodeEnvironment,
): Promise<void> {
	const isDialed = joinChannel.isDialedByMember?.();
	if (isDialed && (await unlessAborted(isDialed, signal)))
		throw refusal(
			'OTHER_CLUSTER',
			`${directory} holds no log, but a running cluster has a member at ${address}: correct \`directory\`, or, if the log is lost, replace \`found\` with \`join\`; if that cluster has no majority left, see \`recoverCluster\``,
		);
}

function joinCluster(application: Application, client: JoinClient, storageId: string): Promise<JoinWelcome> {
	// Spreading the options would lose the methods and getters of a class.
	const {address, apply, directory, join = [], oldestVersion, signal, version} = application;
	const others = join.filter(other => other !== address);
	if (others.length > 0)
		return client.join(others, {address, storageId, apply, version, oldestVersion}, signal);
	throw new TypeError(
		`${directory} holds no log yet: start the first node of a new cluster with \`found: true\`, and all others with \`join: ['HOST:PORT']\` of another node`,
	);
}

/** Throws if the log has a different address for this node. */
function checkAddress(
	{address}: Application,
	identity: ReplicaIdentity,
	{members}: ClusterDescription,
): void {
	const own = members.find(({id}) => id === identity.id);
	if (own && own.address !== address)
		throw refusal(
			'MISCONFIGURED',
			`the cluster knows this node as ${own.address}: start it with that address, or with an empty directory and \`join\``,
		);
}

/**
 * Asks other nodes for the current members, because this node's log may list only nodes that have since left.
 *
 * Rejects if no node of this directory's cluster answers but another cluster does, either at an address in
 * `join` or at a majority of the members' addresses. A single member is not enough, because it may have
 * created another cluster by mistake.
 */
async function findMembers(
	{address: own, directory, join = []}: Application,
	{cluster, members}: ClusterDescription,
	client: JoinClient,
): Promise<readonly Member[]> {
	const known = members.map(({address}) => address);
	const asked = [...new Set([...join, ...known])].filter(address => address !== own);
	const answers = await Promise.all(asked.map(address => client.describe(address)));
	const found = answers.flatMap(answer => (answer?.cluster === cluster ? [answer] : []));
	if (found.length > 0) return found.flatMap(answer => answer.members);
	const others = asked.filter((_, index) => answers[index] !== undefined);
	if (others.length < majorityOf(known.length) && others.every(address => known.includes(address))) return [];
	throw refusal(
		'OTHER_CLUSTER',
		`${directory} belongs to a different cluster than ${joinWithAnd(others)}: start this node with its own directory, or with an empty one and \`join\``,
	);
}
