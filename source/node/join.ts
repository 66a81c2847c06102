import {createHmac, timingSafeEqual} from 'node:crypto';
import {type IncomingMessage, request as requestPlain, type ServerResponse} from 'node:http';
import {request as requestEncrypted} from 'node:https';
import {setTimeout as sleep} from 'node:timers/promises';
import {newNonce} from '../chat/protocol/nonce.ts';
import {isCount, isStorageId} from '../common/checks.ts';
import {certificateProblem} from '../common/sockets/dial.ts';
import {codeOf} from '../common/system-errors.ts';
import type {ReplicaId} from '../consensus/index.ts';
import type {Member} from './requests.ts';

/** What a new node learns from one that is a member. */
export type Welcome = {
	readonly cluster: string;
	readonly id: ReplicaId;
	readonly members: readonly Member[];
};

export type NewMember = Pick<Member, 'address' | 'storageId'>;

const path = '/join';
const maxBodyBytes = 65_536;
const timeoutMs = 5000;
/** A machine that is down holds up the start of another for no longer. */
const questionMs = 1000;
const retryMs = 500;

/** Only who knows the secret can join, and only who knows it can answer. */
const proofOf = (key: Buffer, ...content: readonly unknown[]): string =>
	createHmac('sha256', key).update(JSON.stringify(content)).digest('hex');
const isProof = (proof: unknown, expected: string): boolean =>
	typeof proof === 'string' &&
	proof.length === expected.length &&
	timingSafeEqual(Buffer.from(proof), Buffer.from(expected));

/** A node that runs. */
type Host = {
	readonly cluster: string;
	/** Resolves when the cluster has decided that this is a member. */
	addMember(member: NewMember): Promise<Welcome>;
};

/**
 * Answers plain requests, which nodes send at their start. To be given to the HTTP server when it is created: then socket.io leaves it only what
 * is not for socket.io. `host`: undefined until the node runs.
 */
export const answerJoin =
	(key: Buffer, host: () => Host | undefined) =>
	async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
		const answer = (status: number, body: unknown) =>
			response.writeHead(status, {connection: 'close'}).end(JSON.stringify(body));
		if (request.url !== path || request.method !== 'POST') return void answer(404, {});
		try {
			const {address, storageId, proof, nonce} = JSON.parse(await textOf(request)) as Record<string, unknown>;
			const node = host();
			if (node && typeof nonce === 'string' && isProof(proof, proofOf(key, 'which', nonce)))
				return void answer(200, {cluster: node.cluster, proof: proofOf(key, 'cluster', nonce, node.cluster)});
			if (typeof address !== 'string' || !isStorageId(storageId)) return void answer(400, {});
			if (!isProof(proof, proofOf(key, 'join', address, storageId))) return void answer(403, {});
			if (!node) return void answer(503, {});
			const welcome = await node.addMember({address, storageId});
			answer(200, {...welcome, proof: proofOf(key, 'welcome', storageId, welcome)});
		} catch {
			answer(503, {});
		}
	};

/**
 * Asks one address after the other until a cluster has taken this node as a member. It waits for as long as that takes. Rejects if a
 * node refuses it.
 */
export async function join(
	addresses: readonly string[],
	member: NewMember,
	key: Buffer,
	certificate: string | undefined,
	log: (line: string) => void,
): Promise<Welcome> {
	const body = JSON.stringify({...member, proof: proofOf(key, 'join', member.address, member.storageId)});
	const logged = new Set<string>();
	for (;;) {
		for (const address of addresses) {
			const answer = await post(address, body, certificate).catch(error => ({
				status: undefined,
				text: problemOf(error),
			}));
			if (answer.status === 403) throw new Error(`${address} refuses this node: it has another secret`);
			if (answer.status !== 200) {
				const refusal = answer.status === 503 ? 'it is not ready' : 'it is another program';
				const problem = answer.status === undefined ? answer.text : refusal;
				const line = `waits for ${address}, to join its cluster: ${problem}`;
				if (!logged.has(line)) log(line);
				logged.add(line);
				continue;
			}

			const {proof, ...welcome} = JSON.parse(answer.text) as Welcome & {readonly proof: unknown};
			if (!isProof(proof, proofOf(key, 'welcome', member.storageId, welcome)) || !isCount(welcome.id))
				throw new Error(`${address} cannot prove that it knows the secret`);
			return welcome;
		}

		await sleep(retryMs);
	}
}

/** Why a request had no answer. */
function problemOf(error: Error): string {
	if (error.name === 'AbortError') return 'no answer, perhaps because it has no quorum';
	const isAboutTls = codeOf(error) === 'ECONNRESET' || certificateProblem(codeOf(error)) !== undefined;
	return `${error.message.trim()}${isAboutTls ? '; do all nodes have `tls`, and the same authority?' : ''}`;
}

/** Rejects if other nodes would refuse the certificate of this one, which listens at `address`. It would become a member that nobody hears. */
export async function checkOwnCertificate(address: string, authority: string): Promise<void> {
	await post(address, '{}', authority, questionMs).catch((error: Error) => {
		if (certificateProblem(codeOf(error)))
			throw new Error(
				`other nodes would refuse \`tls.cert\`: ${error.message}; it must be valid, and signed by \`tls.ca\``,
			);
	});
}

/** The cluster of the node at this address. Undefined if none answers soon, and proves that it knows the secret. */
export async function clusterAt(
	address: string,
	key: Buffer,
	certificate: string | undefined,
): Promise<string | undefined> {
	const nonce = newNonce();
	const body = JSON.stringify({nonce, proof: proofOf(key, 'which', nonce)});
	try {
		const {cluster, proof} = JSON.parse((await post(address, body, certificate, questionMs)).text);
		return isProof(proof, proofOf(key, 'cluster', nonce, cluster)) ? cluster : undefined;
	} catch {
		return undefined;
	}
}

function post(address: string, body: string, certificate: string | undefined, withinMs = timeoutMs) {
	const url = new URL(path, `${certificate === undefined ? 'http' : 'https'}://${address}`);
	const common = {method: 'POST', signal: AbortSignal.timeout(withinMs)};
	return new Promise<{readonly status: number | undefined; readonly text: string}>((resolve, reject) => {
		const onResponse = (response: IncomingMessage) =>
			textOf(response).then(text => resolve({status: response.statusCode, text}), reject);
		const sent =
			certificate === undefined
				? requestPlain(url, common, onResponse)
				: requestEncrypted(
						url,
						{...common, ca: [certificate], checkServerIdentity: () => undefined},
						onResponse,
					);
		sent.on('error', reject);
		sent.end(body);
	});
}

async function textOf(message: IncomingMessage): Promise<string> {
	let text = '';
	for await (const chunk of message.setEncoding('utf8')) {
		text += chunk;
		if (text.length > maxBodyBytes) throw new Error('too long');
	}

	return text;
}
