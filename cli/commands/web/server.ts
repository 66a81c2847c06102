import {timingSafeEqual} from 'node:crypto';
import {once} from 'node:events';
import type {IncomingMessage, Server, ServerResponse} from 'node:http';
import type {AddressInfo} from 'node:net';
import {setTimeout as sleep} from 'node:timers/promises';
import {gzipSync} from 'node:zlib';
import {viewerProof} from '../../../source/chat/admin/monitor/viewer-proof.ts';
import type {ServerCertificate} from '../../../source/chat/model/configuration/certificate.ts';
import {newWord} from '../../../source/chat/model/protocol/identity.ts';
import {ConnectionQuota} from '../../../source/common/sockets/connection-quota.ts';
import {
	createGuardedHttpServer,
	replaceCertificate,
} from '../../../source/common/sockets/guarded-http-server.ts';
import {fitConnections} from '../../../source/common/sockets/open-files.ts';
import {log} from '../../output.ts';

export type WebServerOptions = {
	/** The contents of the built playground.html. */
	readonly page: string;
	/**
	 * The access key, or null to allow everyone. Viewers must send it, or its `viewerProof`, as a query
	 * parameter's name. Requests wait for it.
	 */
	readonly key: string | null | Promise<string | null>;
	/** Returns the initial state, which is sent to each new viewer before any updates. */
	readonly begin: () => string;
	/**
	 * Returns the id of the cluster, by which a page knows whether its earlier messages belong to this chat.
	 */
	readonly clusterId?: () => string | undefined;
	/** See `answerHistory`. */
	readonly history?: (query: URLSearchParams) => Promise<string | undefined>;
	/** If set, the server speaks only HTTPS. */
	readonly certificate?: ServerCertificate | undefined;
};

const maxConnections = 1000;
/**
 * A viewer with more unsent data than this is disconnected. The browser reconnects and gets the current
 * state.
 */
const maxUnreadBytes = 4_194_304;
/**
 * The interval of the comments that keep proxies from closing an idle stream, and let the page notice
 * silence.
 */
const heartbeatMs = 5000;

/**
 * Matches IP addresses and local host names. Any other Host header may come from a DNS rebinding attack,
 * which would let a third-party page read an open chat. Such a page can also forge `X-Forwarded-Host`.
 */
const localHost = /^(?:[\w-]+(?:\.local)?|[\d.]+|\[[\da-f:.]+\])(?::\d+)?$/i;
const foreignHostAdvice =
	'This chat is open to everyone, so it is not served under a domain name. Open it by IP address, or have ' +
	"your proxy send this server's address as Host. In Caddy, add to reverse_proxy: header_up Host {upstream_hostport}";

const headers = {
	'content-security-policy': "frame-ancestors 'none'",
	'referrer-policy': 'no-referrer',
	'x-content-type-options': 'nosniff',
};

/** Serves a read-only view of a cluster. All viewers get the same lines, as server-sent events. */
export class WebServer {
	readonly #options: WebServerOptions;
	readonly #server: Server;
	readonly #viewers = new Set<ServerResponse>();
	readonly #challenge = newWord();
	#port = 0;
	#pages: Readonly<Record<string, Buffer>> = {};
	readonly #heartbeat = setInterval(() => this.#broadcast(':\n\n'), heartbeatMs).unref();

	constructor(options: WebServerOptions) {
		this.#options = options;
		this.#server = createGuardedHttpServer(
			async (request, response) => this.#answer(request, response, await options.key),
			new ConnectionQuota(fitConnections(maxConnections, log)),
			options.certificate,
		);
	}

	/** Starts listening, and resolves with the bound port. */
	async listen(host: string, port: number): Promise<number> {
		this.#server.listen(port, host);
		await once(this.#server, 'listening');
		this.#port = (this.#server.address() as AddressInfo).port;
		const {page} = this.#options;
		this.#pages = {
			'/': gzipSync(page.replace('<html', `<html data-port="${this.#port}"`)),
			'/playground': gzipSync(page),
		};
		return this.#port;
	}

	/** See `replaceCertificate`. */
	setCertificate(certificate: ServerCertificate): void {
		replaceCertificate(this.#server, certificate);
	}

	send(line: string): void {
		this.#broadcast(eventOf(line));
	}

	#broadcast(event: string): void {
		for (const viewer of this.#viewers) {
			viewer.write(event);
			if (viewer.writableLength > maxUnreadBytes) viewer.destroy();
		}
	}

	/** Tells the open pages that their link has ended, and waits a moment for that to leave. */
	async endLink(): Promise<void> {
		const sent = Array.from(this.#viewers, viewer => once(viewer.end(eventOf('ended')), 'close'));
		this.#viewers.clear();
		await Promise.race([Promise.allSettled(sent), sleep(1000)]);
	}

	close(): void {
		clearInterval(this.#heartbeat);
		this.#server.close();
		this.#server.closeAllConnections();
	}

	#answer(
		{headers: {host = ''}, method, url = ''}: IncomingMessage,
		response: ServerResponse,
		key: string | null,
	): void {
		if (response.destroyed) return;
		const reply = (status: number, line: string) =>
			response
				.writeHead(status, {
					...headers,
					'content-type': 'text/plain; charset=utf-8',
					'cache-control': 'no-store',
				})
				.end(`${line}\n`);
		const [path = '', query = ''] = url.split('?');
		const page = Object.hasOwn(this.#pages, path) ? this.#pages[path] : undefined;
		if (method !== 'GET') reply(405, 'This server is read-only.');
		else if (key === null && !localHost.test(host)) reply(421, foreignHostAdvice);
		else if (page)
			response
				.writeHead(200, {
					...headers,
					'content-type': 'text/html; charset=utf-8',
					'content-encoding': 'gzip',
					'cache-control': 'no-cache',
				})
				.end(page);
		else if (path === '/challenge') reply(200, this.#challenge);
		else if (path !== '/events' && path !== '/history') reply(404, 'Not found.');
		else if (!this.#isAllowed(query, key)) reply(403, 'This chat is closed: open the full link.');
		else if (path === '/events') this.#follow(response);
		else
			this.#options.history?.(new URLSearchParams(query)).then(
				json => (json === undefined ? reply(400, 'Invalid request.') : reply(200, json)),
				() => reply(503, 'The chat cannot be read.'),
			);
	}

	/**
	 * Finds the key or its proof by its length, because mail programs and messengers add their own parameters
	 * to links.
	 */
	#isAllowed(query: string, key: string | null): boolean {
		if (key === null) return true;
		const accepted = [key, viewerProof(key, this.#port, this.#challenge)].map(text => Buffer.from(text));
		for (const name of new URLSearchParams(query).keys()) {
			const given = Buffer.from(name);
			const expected = accepted.find(({length}) => length === given.length);
			if (expected) return timingSafeEqual(expected, given);
		}

		return false;
	}

	#follow(response: ServerResponse): void {
		response.writeHead(200, {
			...headers,
			'content-type': 'text/event-stream',
			// Proxies must neither compress nor buffer the stream, as nginx would by default.
			'cache-control': 'no-store, no-transform',
			'x-accel-buffering': 'no',
			'x-cluster': this.#options.clusterId?.() ?? '',
		});
		response.write(eventOf(this.#options.begin()));
		this.#viewers.add(response);
		response.once('close', () => this.#viewers.delete(response));
	}
}

const eventOf = (line: string): string => `data: ${line}\n\n`;
