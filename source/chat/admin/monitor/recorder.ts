import {Client} from '../../client/client.ts';
import type {ClientOptions} from '../../client/client-options.ts';
import type {ClientStore} from '../../client/store/client-store.ts';
import {isOmittedFrom} from '../../client/store/message-history.ts';
import {Monitor} from './monitor.ts';
import type {MonitorStore} from './monitor-store.ts';
import {type DemoText, earlierEntries, RecordingEncoder, recordedPart} from './recording.ts';

/** Changes within this interval are batched into one line. It matches the replicas' status interval. */
const intervalMs = 200;

type ClientSource = Pick<ClientStore, 'getSnapshot' | 'subscribe'>;

/** Records the changes to a client store and a monitor store as lines of JSON. */
export class Recorder {
	readonly #client: ClientSource;
	readonly #monitor: MonitorStore;
	readonly #encoder = new RecordingEncoder();
	readonly #onLine: (line: string) => void;
	readonly #unsubscribers: ReadonlyArray<() => void>;
	#demo: DemoText | undefined;
	#timer: NodeJS.Timeout | undefined;

	constructor(client: ClientSource, monitor: MonitorStore, onLine: (line: string) => void) {
		this.#client = client;
		this.#monitor = monitor;
		this.#onLine = onLine;
		this.#unsubscribers = [client, monitor].map(store => store.subscribe(this.#onChange));
	}

	/** Returns the full state as the first line of a new recording. Later lines go to `onLine`. */
	begin(): string {
		this.#write();
		return this.#encode(new RecordingEncoder())!;
	}

	setDemoText(text: DemoText): void {
		this.#demo = text;
		this.#onChange();
	}

	close(): void {
		for (const unsubscribe of this.#unsubscribers) unsubscribe();
		this.#write();
	}

	readonly #onChange = (): void => {
		this.#timer ??= setTimeout(() => this.#write(), intervalMs);
	};

	#write(): void {
		clearTimeout(this.#timer);
		this.#timer = undefined;
		const line = this.#encode(this.#encoder);
		if (line !== undefined) this.#onLine(line);
	}

	#encode(encoder: RecordingEncoder): string | undefined {
		return encoder.encode(this.#client.getSnapshot(), this.#monitor.getSnapshot(), this.#demo);
	}
}

/** A `Recorder` with its own client and monitor, which records a cluster without a TUI. */
export class ClusterRecorder extends Recorder {
	readonly client: Client;
	readonly #monitor: Monitor;

	constructor(options: ClientOptions, onLine: (line: string) => void) {
		const client = new Client({...options, subscribeFrom: {last: earlierEntries}});
		const monitor = new Monitor(options);
		super(withEarlierMessages(client.store), monitor.store, onLine);
		this.client = client;
		this.#monitor = monitor;
	}

	override close(): void {
		super.close();
		this.client.close();
		this.#monitor.close();
	}
}

/**
 * Hides a store's messages until the earlier ones that a recording starts with are loaded. The subscription
 * alone may have none of them, because it counts positions, which a load test fills.
 */
function withEarlierMessages(store: ClientStore): ClientSource {
	let isLoaded = false;
	const unsubscribe = store.subscribe(() => {
		if (store.receivedPosition === 0) return;
		unsubscribe();
		// If the log cannot be read, the recording starts with what there is.
		void loadEarlierMessages(store)
			.catch(() => {})
			.then(() => {
				isLoaded = true;
				store.releaseHistory();
			});
	});
	return {
		subscribe: store.subscribe,
		getSnapshot: () => (isLoaded ? store.getSnapshot() : {...store.getSnapshot(), entries: [], messages: []}),
	};
}

async function loadEarlierMessages(store: ClientStore): Promise<void> {
	for (let previous: number | undefined; ; ) {
		const {entries, messages} = store.getSnapshot();
		const gap = entries.findLast(entry => isOmittedFrom(entry, recordedPart))?.position;
		if (gap === undefined || gap === previous) return;
		if (messages.filter(recordedPart.includes).length >= earlierEntries) return;
		previous = gap;
		await store.loadHistory(gap + 1, -1, recordedPart);
	}
}
