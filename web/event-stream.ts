/** The server sends a heartbeat every 5 s, so a stream that is silent for this long has missed two. */
const silenceMs = 12_000;
const retryMs = 3000;

type StreamListener = {
	/** Receives the data of an event. If it returns false, the stream is closed for good. */
	onData(data: string): boolean;
	onLost(): void;
	/** Called when the server refuses the link, which closes the stream for good. */
	onRefused(): void;
};

/**
 * Follows the server-sent events of `paxos-chat web`, and reconnects after an error or silence. `EventSource` would
 * reveal neither the status of an answer nor that a long event is still arriving.
 */
export async function followStream(url: string, listener: StreamListener): Promise<void> {
	while (await readStream(url, listener)) {
		listener.onLost();
		// The bare `setTimeout` runs on the simulation's clock, which stands still on this page.
		await new Promise(resolve => window.setTimeout(resolve, retryMs));
	}
}

/** Reads one connection to its end, and resolves with whether to open another. */
async function readStream(url: string, {onData, onRefused}: StreamListener): Promise<boolean> {
	const connection = new AbortController();
	let timer: number | undefined;
	const unlessSilent = <Result>(step: Promise<Result>): Promise<Result | undefined> => {
		window.clearTimeout(timer);
		timer = window.setTimeout(() => connection.abort(), silenceMs);
		return step.catch(() => undefined);
	};
	try {
		const response = await unlessSilent(fetch(url, {signal: connection.signal, cache: 'no-store'}));
		if (response?.status === 403) {
			onRefused();
			return false;
		}

		if (!response?.ok || !response.body) return true;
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
