import {createHmac} from 'node:crypto';
import {isCount, isRandomId} from '../common/checks.ts';
import {messageOf} from '../common/errors.ts';
import type {Logger} from '../common/logger.ts';
import type {ReplicaId} from '../consensus/index.ts';
import type {Host} from '../replication/index.ts';
import {isSameDigest, randomId} from '../replication/index.ts';
import type {Member} from './requests.ts';

/** What a joining node learns from a member. */
export type JoinWelcome = {
	readonly cluster: string;
	readonly id: ReplicaId;
	readonly members: readonly Member[];
};

export type NewMember = Pick<Member, 'address' | 'storageId'>;

/** An HTTP status and a JSON body. */
export type JoinResponse = {readonly status: number; readonly body: string};

/** Carries the requests that a node sends before it has peers. In production this is HTTP. */
export type JoinChannel = {
	/** Starts to answer requests, whose bodies are untrusted. Rejects if the address cannot be used. */
	listen(answer: (body: string) => Promise<JoinResponse>): Promise<void>;
	/**
	 * Sends a request to `host:port`. Rejects, with a reason for the operator, if there is no response in time.
	 */
	post(address: string, body: string, timeoutMs: number): Promise<JoinResponse>;
};

const joinTimeoutMs = 5000;
/** A machine that is down delays the start of another node by at most this time. */
const queryTimeoutMs = 1000;
const retryMs = 500;

/** Both requests and responses prove knowledge of the secret. */
const signatureOf = (key: Buffer, ...content: readonly unknown[]): string =>
	createHmac('sha256', key).update(JSON.stringify(content)).digest('hex');
const isSigned = (proof: unknown, key: Buffer, ...content: readonly unknown[]): boolean =>
	isSameDigest(proof, () => signatureOf(key, ...content));

/** The part of a running node that handles join requests. */
type JoinHandler = {
	readonly cluster: string;
	addMember(member: NewMember): Promise<JoinWelcome>;
};

/** Answers a request to join, or a query for the cluster's id. `node` is undefined until it has started. */
export async function handleJoinRequest(
	body: string,
	key: Buffer,
	node: JoinHandler | undefined,
): Promise<JoinResponse> {
	const respond = (status: number, content = {}) => ({status, body: JSON.stringify(content)});
	try {
		const {address, storageId, proof, nonce} = JSON.parse(body) as Record<string, unknown>;
		if (node && typeof nonce === 'string' && isSigned(proof, key, 'which', nonce))
			return respond(200, {cluster: node.cluster, proof: signatureOf(key, 'cluster', nonce, node.cluster)});
		if (typeof address !== 'string' || !isRandomId(storageId)) return respond(400);
		if (!isSigned(proof, key, 'join', address, storageId)) return respond(403);
		if (!node) return respond(503);
		const welcome = await node.addMember({address, storageId});
		return respond(200, {...welcome, proof: signatureOf(key, 'welcome', storageId, welcome)});
	} catch {
		return respond(503);
	}
}

/** Sends the requests that `handleJoinRequest` answers. */
export class JoinClient {
	readonly #environment: Host & {readonly joinChannel: JoinChannel};
	readonly #key: Buffer;
	readonly #log: Logger;

	constructor(environment: Host & {readonly joinChannel: JoinChannel}, key: Buffer, log: Logger) {
		this.#environment = environment;
		this.#key = key;
		this.#log = log;
	}

	/**
	 * Asks the addresses in turn, without a time limit, until one has added this member. Rejects if one
	 * refuses.
	 */
	async join(addresses: readonly string[], member: NewMember, signal?: AbortSignal): Promise<JoinWelcome> {
		const logged = new Set<string>();
		for (;;) {
			for (const address of addresses) {
				signal?.throwIfAborted();
				const result = await this.#askToJoin(address, member);
				if (typeof result !== 'string') return result;
				const line = `waiting to join the cluster at ${address}: ${result}`;
				if (!logged.has(line)) this.#log(line);
				logged.add(line);
			}

			await new Promise<void>(resolve => this.#environment.clock.schedule(resolve, retryMs));
		}
	}

	/**
	 * Resolves with the cluster of the node at an address; undefined unless it answers soon and proves the
	 * secret.
	 */
	async clusterAt(address: string): Promise<string | undefined> {
		const nonce = randomId(this.#environment);
		const query = JSON.stringify({nonce, proof: signatureOf(this.#key, 'which', nonce)});
		try {
			const {body} = await this.#environment.joinChannel.post(address, query, queryTimeoutMs);
			const {cluster, proof} = JSON.parse(body);
			return isSigned(proof, this.#key, 'cluster', nonce, cluster) ? cluster : undefined;
		} catch {
			return undefined;
		}
	}

	/** Resolves with the welcome, or with the reason to ask again later. */
	async #askToJoin(address: string, member: NewMember): Promise<JoinWelcome | string> {
		const key = this.#key;
		const request = JSON.stringify({
			...member,
			proof: signatureOf(key, 'join', member.address, member.storageId),
		});
		const response = await this.#environment.joinChannel
			.post(address, request, joinTimeoutMs)
			.catch(messageOf);
		if (typeof response === 'string') return response;
		if (response.status === 403) throw new Error(`${address} refuses this node: it has a different secret`);
		if (response.status !== 200) return response.status === 503 ? 'it is not ready' : 'it is another program';
		const {proof, ...welcome} = JSON.parse(response.body) as JoinWelcome & {readonly proof: unknown};
		if (!isSigned(proof, key, 'welcome', member.storageId, welcome) || !isCount(welcome.id))
			throw new Error(`${address} cannot prove that it knows the secret`);
		return welcome;
	}
}
