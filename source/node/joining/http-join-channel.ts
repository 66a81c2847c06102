import {once} from 'node:events';
import {request as httpRequest, type IncomingMessage, type Server, type ServerResponse} from 'node:http';
import {setTimeout as sleep} from 'node:timers/promises';
import {formatAddress, otherCertificate} from '../../common/sockets/address.ts';
import {connectDirectly, withStepTimeout} from '../../common/sockets/connect.ts';
import {describeStall} from '../../common/sockets/connect-steps.ts';
import {ConnectionQuota} from '../../common/sockets/connection-quota.ts';
import {certificateProblem, startPinnedTls} from '../../common/sockets/dial.ts';
import {createGuardedHttpServer} from '../../common/sockets/guarded-http-server.ts';
import {isLoopback} from '../../common/sockets/local-address.ts';
import {codeOf} from '../../common/system-errors.ts';
import {isSameDigest, peersPath} from '../../replication/index.ts';
import {describeTlsProblem, refusal} from '../node-errors.ts';
import {type NodeOptions, parseAddress} from '../options.ts';
import type {NodeCredentials} from './credentials.ts';
import type {JoinChannel, JoinResponse} from './join.ts';

const path = '/join';
const maxBodyBytes = 65_536;
/** The limit on connections that have not proved to be a peer's. */
const maxStrangers = 256;
const selfCheckTimeoutMs = 1000;
/**
 * How long members may take to dial a node that has begun to listen. They retry twice a second, but an
 * attempt at a machine that was down first waits for TCP to retransmit.
 */
const redialMs = {loopback: 1000, network: 3000} as const;

type ListenOptions = Pick<NodeOptions<never, unknown, never>, 'address' | 'bind'>;

/** The production `JoinChannel`: POST requests to the same HTTP server that the node's peers connect to. */
export class HttpJoinChannel implements JoinChannel {
	readonly httpServer: Server;
	/** The quota of `httpServer`, from which admitted peers must be freed. */
	readonly quota = new ConnectionQuota(maxStrangers);
	readonly #options: ListenOptions;
	readonly #credentials: NodeCredentials;
	readonly #dialedByMember = Promise.withResolvers<true>();
	#answer: (body: string) => Promise<JoinResponse> = async () => ({status: 503, body: '{}'});

	constructor(options: ListenOptions, credentials: NodeCredentials) {
		this.#options = options;
		this.#credentials = credentials;
		// This listener must come first, because socket.io wraps it and forwards other paths to it.
		this.httpServer = createGuardedHttpServer(
			(request, response) => void this.#respond(request, response),
			this.quota,
			credentials.tls,
		);
	}

	async listen(answer: (body: string) => Promise<JoinResponse>): Promise<void> {
		const {address, bind} = this.#options;
		const {host, port} = parseAddress(address);
		this.#answer = answer;
		this.httpServer.listen(port, bind ?? host);
		await once(this.httpServer, 'listening');
		await this.#checkOwnCertificate(formatAddress({host: bind ?? host, port}));
	}

	post(address: string, body: string, timeoutMs: number): Promise<JoinResponse> {
		return this.#post(address, body, timeoutMs).catch((error: Error) => {
			if (certificateProblem(codeOf(error)) !== otherCertificate)
				throw new Error(describeRequestError(error), {cause: error});
			throw refusal('MISCONFIGURED', `${address} ${describeTlsProblem(otherCertificate)}`, {cause: error});
		});
	}

	isDialedByMember(): Promise<boolean> {
		const {host} = parseAddress(this.#options.address);
		const ms = isLoopback(host) ? redialMs.loopback : redialMs.network;
		return Promise.race([this.#dialedByMember.promise, sleep(ms, false, {ref: false})]);
	}

	async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
		// Only browsers send an origin. Any web page could otherwise add members through its visitors.
		if (request.headers.origin !== undefined) {
			response.writeHead(403).end('{}');
			return;
		}

		// A request for `peersPath` arrives here only until the replica has started and attached socket.io.
		const otherStatus = request.url?.startsWith(peersPath) ? 503 : 404;
		const token = new URLSearchParams(request.url?.split('?')[1]).get('memberToken');
		if (isSameDigest(token, () => this.#credentials.memberToken)) this.#dialedByMember.resolve(true);
		const {status, body} =
			request.url === path && request.method === 'POST'
				? await readBody(request)
						.then(this.#answer)
						.catch(() => ({status: 400, body: '{}'}))
				: {status: otherStatus, body: '{}'};
		response.writeHead(status).end(body);
	}

	/** Rejects if other nodes would refuse this certificate, which would make an unreachable member. */
	async #checkOwnCertificate(address: string): Promise<void> {
		await this.#post(address, '{}', selfCheckTimeoutMs).catch((error: Error) => {
			if (certificateProblem(codeOf(error)))
				throw refusal(
					'MISCONFIGURED',
					`other nodes would refuse \`tls.cert\`: ${codeOf(error)}; it must be valid, and signed by \`tls.ca\``,
				);
		});
	}

	async #post(address: string, body: string, timeoutMs: number): Promise<JoinResponse> {
		const {tls} = this.#credentials;
		const {host, port} = parseAddress(address);
		const socket = await withStepTimeout(timeoutMs, async control => {
			const tcp = await connectDirectly({host, port}, control);
			return startPinnedTls(tcp, host, tls.ca, control);
		});
		const signal = AbortSignal.timeout(timeoutMs);
		return new Promise<JoinResponse>((resolve, reject) => {
			httpRequest({host, port, path, method: 'POST', signal, createConnection: () => socket})
				.on('response', response =>
					readBody(response).then(text => resolve({status: response.statusCode ?? 0, body: text}), reject),
				)
				// Without this listener, Node would drop the request with neither a response nor an error.
				.on('upgrade', ({statusCode = 0}) => resolve({status: statusCode, body: ''}))
				.on('error', reject)
				.end(body);
		}).finally(() => socket.destroy());
	}
}

function describeRequestError(error: Error): string {
	if (error.name === 'AbortError') return 'no answer, perhaps because it has no quorum';
	if (codeOf(error) === 'EAI_AGAIN') return describeStall({name: 'lookup'});
	const problem = certificateProblem(codeOf(error));
	return problem === undefined ? error.message.trim() : `it ${describeTlsProblem(problem)}`;
}

async function readBody(message: IncomingMessage): Promise<string> {
	let text = '';
	for await (const chunk of message.setEncoding('utf8')) {
		text += chunk;
		if (text.length > maxBodyBytes) throw new Error('too long');
	}

	return text;
}
