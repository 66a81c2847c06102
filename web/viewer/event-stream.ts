import {viewerProof} from '../../source/chat/admin/monitor/viewer-proof.ts';
import {isWord} from '../../source/chat/model/protocol/nonce.ts';
import {withoutTrailingPunctuation} from '../trailing-punctuation.ts';

/** The server sends a heartbeat every 5 s, so a stream that is silent for this long has missed two. */
const silenceMs = 12_000;
const retryMs = 3000;

// The bare `setTimeout` runs on the simulation's clock, which stands still on this page.
const waitToRetry = () => new Promise(resolve => window.setTimeout(resolve, retryMs));

type StreamListener = {
	/**
	 * Called before the first event of each connection, with the id of the cluster, or with '' if that is
	 * unknown.
	 */
	onOpen(cluster: string): void;
	/** Receives the data of an event. If it returns false, the stream is closed for good. */
	onData(data: string): boolean;
	onLost(): void;
	/** Called when the server refuses the link, which closes the stream for good. */
	onRefused(): void;
};

/**
 * Follows the server-sent events of `paxos-chat web`, and reconnects after an error or silence. `EventSource`
 * would reveal neither the status of an answer nor that a long event is still arriving. `port` is where the
 * server listens, which a proxy may hide.
 */
export async function followStream(port: number, listener: StreamListener): Promise<void> {
	while (await readStream(port, listener)) {
		listener.onLost();
		await waitToRetry();
	}
}

/** Reads one connection to its end, and resolves with whether to open another. */
async function readStream(port: number, {onData, onOpen, onRefused}: StreamListener): Promise<boolean> {
	const connection = new AbortController();
	let timer: number | undefined;
	const unlessSilent = <Result>(step: Promise<Result>): Promise<Result | undefined> => {
		window.clearTimeout(timer);
		timer = window.setTimeout(() => connection.abort(), silenceMs);
		return step.catch(() => undefined);
	};
	try {
		const response = await unlessSilent(request('events', port, connection.signal));
		if (response?.status === 403) {
			onRefused();
			return false;
		}

		if (!response?.ok || !response.body) return true;
		onOpen(response.headers.get('x-cluster') ?? '');
		const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
		for (let rest = ''; ; ) {
			const text = (await unlessSilent(reader.read()))?.value;
			if (text === undefined) return true;
			const lines = (rest + text).split('\n');
			rest = lines.pop()!;
			for (const line of lines) if (line.startsWith('data: ') && !onData(line.slice(6))) return false;
		}
	} finally {
		window.clearTimeout(timer);
		connection.abort();
	}
}

/**
 * Resolves with the server's answer to a question about earlier messages, with null if the server finds the
 * question invalid, or with undefined if the request has failed.
 */
export const askHistory = (
	port: number,
	query: Record<string, string>,
	signal: AbortSignal | null = null,
): Promise<unknown> =>
	request('history', port, signal, `&${new URLSearchParams(query)}`)
		.then(response => {
			if (response.ok) return response.json();
			return response.status === 400 ? null : undefined;
		})
		.catch(() => undefined);

/** Repeats `askHistory` while it fails, until `signal` aborts. */
export async function keepAskingHistory(
	port: number,
	query: Record<string, string>,
	signal: AbortSignal,
): Promise<unknown> {
	for (;;) {
		const answer = await askHistory(port, query, signal);
		if (answer !== undefined || signal.aborted) return answer;
		await waitToRetry();
	}
}

/** Makes a request without revealing the link's key. Resolves with the first answer if that is an error. */
async function request(
	path: string,
	port: number,
	signal: AbortSignal | null,
	query = '',
): Promise<Response> {
	const options = {signal, cache: 'no-store'} as const;
	const response = await fetch('challenge', options);
	if (!response.ok) return response;
	const challenge = (await response.text()).trim();
	// Mail programs and messengers add their own parameters to links, some with a second question mark.
	const names = [...new URLSearchParams(location.search.replaceAll('?', '&')).keys()];
	const key = names.map(withoutTrailingPunctuation).find(isWord);
	return fetch(`${path}?${key === undefined ? '' : viewerProof(key, port, challenge)}${query}`, options);
}
