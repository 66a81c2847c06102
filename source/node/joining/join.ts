import {createHmac} from 'node:crypto';
import {isCount, isRandomId} from '../../common/checks.ts';
import {messageOf} from '../../common/errors.ts';
import type {Logger} from '../../common/logger.ts';
import {attempt} from '../../common/system-errors.ts';
import {joinWithAnd} from '../../common/text/join-with-and.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {type Host, isSameDigest, randomId} from '../../replication/index.ts';
import {unlessAborted} from '../abort.ts';
import {refusal} from '../node-errors.ts';
import type {Join, Member} from '../requests.ts';
import {decodeJoin, decodeMember, decodeVersionRequest, isDialable} from '../requests.ts';
import {assertTableFits, type ProgramOptions, type VersionTypes} from '../state/command-types.ts';
import {NodeError} from '../types.ts';
import {assertImplemented, nodeProtocolVersion, versionsOf} from '../versions.ts';

/** A member's description of its cluster. */
export type ClusterDescription = {
	readonly cluster: string;
	/** The id that the next member will get. A join request includes it, and so cannot be replayed. */
	readonly nextId: ReplicaId;
	readonly members: readonly Member[];
	/** The version of the state machine that is in effect; 0 until the member has received the state. */
	readonly version: number;
	readonly commandTypes?: VersionTypes['commandTypes'];
};

/** The response to a successful join request. */
export type JoinWelcome = ClusterDescription & {readonly id: ReplicaId};

type NewMember = Pick<Member, 'address' | 'storageId'> & ProgramOptions;

/** An HTTP status and a JSON body. */
export type JoinResponse = {readonly status: number; readonly body: string};

/** Carries the requests that a node sends before it has peers. In production this is HTTP. */
export type JoinChannel = {
	/** Starts serving requests, whose bodies are untrusted. Rejects if the address cannot be used. */
	listen(answer: (body: string) => Promise<JoinResponse>): Promise<void>;
	/**
	 * Sends a request to `host:port`. Rejects, with a reason for the operator, if there is no response in time.
	 * A NodeError means that retrying is useless. `timeoutMs` applies to each step after the lookup.
	 */
	post(address: string, body: string, timeoutMs: number): Promise<JoinResponse>;
	/** Resolves with whether a member of a cluster dials this node, having waited as long as that may take. */
	isDialedByMember?(): Promise<boolean>;
};

const joinTimeoutMs = 5000;
/** The timeout of a query, which bounds how long an unreachable member can delay this node's start. */
const queryTimeoutMs = 1000;
/** The timeout of a call back to a joining node, which is meanwhile waiting for up to `joinTimeoutMs`. */
const callbackTimeoutMs = 3000;
const retryMs = 500;

const statuses = {
	ok: 200,
	malformed: 400,
	otherSecret: 403,
	outdated: 409,
	addressTaken: 423,
	addressSilent: 424,
	otherProtocol: 426,
	notReady: 503,
} as const;

/** Signs a request or response with HMAC-SHA256, proving knowledge of the secret. */
const signatureOf = (key: Buffer, ...content: readonly unknown[]): string =>
	createHmac('sha256', key).update(JSON.stringify(content)).digest('hex');
/** Whether `proof` signs the content. Content that is nested too deeply to be serialized has no signature. */
const isSigned = (proof: unknown, key: Buffer, ...content: readonly unknown[]): boolean =>
	attempt(() => isSameDigest(proof, () => signatureOf(key, ...content))) ?? false;

/** The part of a running node that handles join requests. */
type JoinHandler = {
	readonly description: ClusterDescription;
	/**
	 * Resolves with the new member's id; undefined if the request is stale. Rejects if the outcome is unknown.
	 */
	addMember(join: Join): Promise<ReplicaId | undefined>;
};

/**
 * Responds with the cluster description, and adds the sender as a member if it asks to join. `node` is
 * undefined until this node has started, and `client` is its own. The response signature covers the request's
 * nonce.
 */
export async function handleJoinRequest(
	body: string,
	key: Buffer,
	node: JoinHandler | undefined,
	client: Pick<JoinClient, 'storageId' | 'whoAnswersFor'>,
): Promise<JoinResponse> {
	const refuse = (status: number) => ({status, body: '{}'});
	const {nonce, cluster, join, proof, protocol} = parseObject(body);
	const member = decodeJoin(join);
	if (typeof nonce !== 'string' || (join !== undefined && !isDialable(member?.address)))
		return refuse(statuses.malformed);
	if (!isSigned(proof, key, 'request', nonce, cluster, member)) return refuse(statuses.otherSecret);
	if (protocol !== nodeProtocolVersion) return refuse(statuses.otherProtocol);
	if (!node) {
		const body = JSON.stringify({proof: signatureOf(key, 'starting', nonce, client.storageId)});
		return {status: statuses.notReady, body};
	}

	const respond = (description: ClusterDescription | JoinWelcome) => {
		const answer = {...description, protocol};
		const body = JSON.stringify({answer, proof: signatureOf(key, 'response', nonce, answer)});
		return {status: statuses.ok, body};
	};
	if (!member) return respond(node.description);
	if (cluster !== node.description.cluster) return refuse(statuses.outdated);
	if (wouldReplaceMember(member, node.description)) {
		const answering = await client.whoAnswersFor(member);
		if (answering === 'another node') return refuse(statuses.addressTaken);
		if (answering === 'nobody') return refuse(statuses.addressSilent);
	}

	return node.addMember(member).then(
		id => (id === undefined ? refuse(statuses.outdated) : respond({...node.description, id})),
		() => refuse(statuses.notReady),
	);
}

/**
 * Whether a request would remove a member that has its address. An outdated or repeated one changes nothing.
 */
const wouldReplaceMember = (join: Join, {members, nextId}: ClusterDescription): boolean =>
	join.nextId >= nextId && members.some(({address}) => address === join.address);

/** Parses untrusted JSON. Returns an empty object if it is malformed. */
const parseObject = (text: string): Readonly<Record<string, unknown>> =>
	attempt(() => JSON.parse(text)) ?? {};

/** Decodes the answer to a query, or to a request to join; undefined if it is malformed. */
function decodeAnswer(data: unknown, isWelcome: boolean): ClusterDescription | JoinWelcome | undefined {
	const {cluster, id, members: list} = (data ?? {}) as Record<string, unknown>;
	const versions = decodeVersionRequest(data);
	const members = Array.isArray(list) ? list.map(decodeMember) : undefined;
	if (!versions || !isRandomId(cluster) || !members?.every(each => each !== undefined)) return undefined;
	if (!isWelcome) return {...versions, cluster, members};
	return isCount(id) ? {...versions, cluster, members, id} : undefined;
}

/** A transient failure that is worth retrying. Any other error needs the operator's attention. */
class RetryLater extends Error {
	readonly status: number | undefined;

	constructor(reason: string, status?: number) {
		super(reason);
		this.status = status;
	}
}

const otherRelease = (address: string): NodeError =>
	refusal(
		'INCOMPATIBLE_CODE',
		`${address} runs a release of this library that does not speak protocol ${nodeProtocolVersion}: update all nodes together`,
	);

type ClustersByAddress = Map<string, string>;

/** Throws if the addresses belong to several clusters, as when the old one has come back after a recovery. */
function assertOneCluster(clusters: ClustersByAddress): void {
	const groups = Map.groupBy(clusters.keys(), address => clusters.get(address));
	if (groups.size <= 1) return;
	const list = Array.from(groups.values(), joinWithAnd).join('; ');
	throw refusal(
		'OTHER_CLUSTER',
		`the addresses in \`join\` belong to ${groups.size} clusters (${list}), as after \`recoverCluster\` or a second \`found\`: stop the nodes of the wrong cluster, or remove them from \`join\``,
	);
}

/** Sends the requests that `handleJoinRequest` answers. */
export class JoinClient {
	/** True once a request to join has been sent. The cluster may decide it even if no response arrives. */
	hasAskedToJoin = false;
	/** The storage with which this node joins; undefined unless it does. */
	storageId: string | undefined;
	readonly #environment: Host & {readonly joinChannel: JoinChannel};
	readonly #key: Buffer;
	readonly #log: Logger;

	constructor(environment: Host & {readonly joinChannel: JoinChannel}, key: Buffer, log: Logger) {
		this.#environment = environment;
		this.#key = key;
		this.#log = log;
	}

	/**
	 * Tries the addresses in turn until a node adds this member. Rejects if a node has a different secret, if
	 * the addresses belong to several clusters, if the member does not implement the cluster's version, if
	 * another node answers at its address, or if `signal` aborts.
	 */
	async join(addresses: readonly string[], member: NewMember, signal?: AbortSignal): Promise<JoinWelcome> {
		const logged = new Set<string>();
		this.storageId = member.storageId;
		for (;;) {
			const clusters = await unlessAborted(this.#clustersAt(addresses), signal);
			assertOneCluster(clusters);
			for (const address of addresses) {
				try {
					return await this.#askToJoin(address, member, clusters, signal);
				} catch (error) {
					if (!(error instanceof RetryLater)) throw error;
					// Concurrent joins invalidate each other's requests. That is expected, so retry without logging.
					if (error.status === statuses.outdated) continue;
					const line = `waiting to join the cluster at ${address}: ${error.message}`;
					if (!logged.has(line)) this.#log(line);
					logged.add(line);
				}
			}

			const pause = new Promise<void>(resolve => this.#environment.clock.schedule(resolve, retryMs));
			await unlessAborted(pause, signal);
		}
	}

	/** Fetches the cluster description from an address; undefined on a timeout or an invalid answer. */
	describe(address: string): Promise<ClusterDescription | undefined> {
		return this.#request(address, queryTimeoutMs).catch(() => undefined);
	}

	/** Calls back the address in a request to join. The applicant proves itself by signing its storage. */
	async whoAnswersFor({address, storageId}: Join): Promise<'the applicant' | 'another node' | 'nobody'> {
		const response = await this.#post(address, callbackTimeoutMs).catch(() => undefined);
		if (!response) return 'nobody';
		const {body, nonce, status} = response;
		if (isSigned(parseObject(body).proof, this.#key, 'starting', nonce, storageId)) return 'the applicant';
		return status === statuses.ok ? 'another node' : 'nobody';
	}

	/** Asks several addresses at once for their cluster. A single address cannot disagree, and is not asked. */
	async #clustersAt(addresses: readonly string[]): Promise<ClustersByAddress> {
		const asked = addresses.length > 1 ? addresses : [];
		const answers = await Promise.all(asked.map(address => this.describe(address)));
		return new Map(answers.flatMap((answer, index) => (answer ? [[asked[index]!, answer.cluster]] : [])));
	}

	async #askToJoin(
		address: string,
		member: NewMember,
		clusters: ClustersByAddress,
		signal?: AbortSignal,
	): Promise<JoinWelcome> {
		const {cluster, commandTypes, nextId, version} = await unlessAborted(
			this.#request(address, joinTimeoutMs),
			signal,
		);
		// Check again, because this node may have been too slow for `#clustersAt`.
		assertOneCluster(clusters.set(address, cluster));
		if (version > 0) assertImplemented(member, version, `the cluster at ${address}`);
		assertTableFits(member, {version, commandTypes}, `the cluster at ${address}`);
		const join = {
			address: member.address,
			storageId: member.storageId,
			nextId,
			version: versionsOf(member).latest,
		};
		this.hasAskedToJoin = true;
		return (await unlessAborted(this.#request(address, joinTimeoutMs, cluster, join), signal)) as JoinWelcome;
	}

	async #post(
		address: string,
		timeoutMs: number,
		cluster?: string,
		join?: Join,
	): Promise<JoinResponse & {readonly nonce: string}> {
		const nonce = randomId(this.#environment);
		const proof = signatureOf(this.#key, 'request', nonce, cluster, join);
		const response = await this.#environment.joinChannel
			.post(address, JSON.stringify({protocol: nodeProtocolVersion, nonce, cluster, join, proof}), timeoutMs)
			.catch((error: unknown) => {
				throw error instanceof NodeError ? error : new RetryLater(messageOf(error));
			});
		return {...response, nonce};
	}

	async #request(
		address: string,
		timeoutMs: number,
		cluster?: string,
		join?: Join,
	): Promise<ClusterDescription> {
		const {status, body, nonce} = await this.#post(address, timeoutMs, cluster, join);
		if (status === statuses.otherSecret)
			throw refusal('MISCONFIGURED', `${address} refuses this node: it has a different secret`);
		if (status === statuses.otherProtocol) throw otherRelease(address);
		if (status === statuses.addressTaken)
			throw refusal(
				'MISCONFIGURED',
				`a running member already has the address ${join?.address}: give this node an \`address\` of its own`,
			);
		if (status === statuses.addressSilent)
			throw new RetryLater(
				`${join?.address} is the address of a member, which this node replaces only once it answers there: check \`address\` and \`bind\``,
			);
		if (status === statuses.notReady) throw new RetryLater('it is starting, or has no quorum');
		if (status !== statuses.ok) throw new RetryLater('it is a different program', status);
		const {answer, proof} = parseObject(body);
		if (!isSigned(proof, this.#key, 'response', nonce, answer))
			throw refusal('MISCONFIGURED', `${address} cannot prove that it knows the secret`);
		if ((answer as {protocol?: unknown} | null)?.protocol !== nodeProtocolVersion)
			throw otherRelease(address);
		const decoded = decodeAnswer(answer, join !== undefined);
		if (!decoded) throw refusal('MISCONFIGURED', `${address} sent a malformed answer: check \`join\``);
		return decoded;
	}
}
