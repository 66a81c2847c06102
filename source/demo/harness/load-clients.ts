import {monotonicMs} from '../../common/monotonic.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {type Operation, tailOperations} from '../../load/operation-log.ts';
import type {Program, Programs} from './programs.ts';

export type LoadClientsOptions = {
	/** Number of client processes. Default: 2. */
	readonly processes?: number;
	/** Number of sessions per process. Default: 4. */
	readonly clients?: number;
	/** The replica that all clients connect to first. By default they are spread across all replicas. */
	readonly via?: ReplicaId;
	/** Message size in bytes, or `readable` for the texts that `--batch` sends without a size. Default: 100. */
	readonly size?: number | 'readable';
};
type LoadContext = {
	readonly programs: Programs;
	readonly replicaCount: number;
	/** The clients exit if no request is acknowledged for this many seconds. */
	readonly timeoutSeconds: number;
	historyPath(index: number): string;
};

/** An acknowledged request. Times are in milliseconds on the machine's monotonic clock. */
export type Answer = {readonly client: string; readonly start: number; readonly end: number};

/** Returns the highest latency among the acknowledged requests, in milliseconds. */
export const longestWaitMs = (answers: readonly Answer[]): number =>
	Math.round(answers.reduce((most, {start, end}) => Math.max(most, end - start), 0));

/** A message count that is never reached, so that a client runs until it is stopped. */
const unlimitedMessages = 1_000_000_000;

/** A group of load-generating client processes, each running `paxos-chat --batch … --history FILE`. */
export class LoadClients {
	readonly #processes: ReadonlyArray<
		Program & {readonly readNewOperations: ReturnType<typeof tailOperations>}
	>;
	/** The operations read from the history files so far, oldest batch first. */
	readonly #batches: Array<{readonly readAt: number; readonly operations: readonly Operation[]}> = [];

	constructor({processes = 2, clients = 4, via, size = 100}: LoadClientsOptions, context: LoadContext) {
		this.#processes = Array.from({length: processes}, (_, index) => {
			const history = context.historyPath(index);
			const flags = {
				batch: unlimitedMessages,
				clients,
				...(size !== 'readable' && {size}),
				via: via ?? index % context.replicaCount,
				nick: `client-${index}`,
				history,
				timeout: context.timeoutSeconds,
			};
			const args = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, String(value)]);
			return {...context.programs.startCommand(args), readNewOperations: tailOperations(history)};
		});
	}

	get processCount(): number {
		return this.#processes.length;
	}

	/** Returns the requests acknowledged after `moment`, regardless of when they were sent. */
	answersSince(moment: number): readonly Answer[] {
		this.#readHistories(false);
		const first = this.#batches.findLastIndex(({readAt}) => readAt <= moment) + 1;
		return this.#batches
			.slice(first)
			.flatMap(({operations}) =>
				operations.filter((each): each is Operation & Answer => each.end !== null && each.end > moment),
			);
	}

	/** Returns the number of clients that have received an acknowledgement after `since`. */
	answeredClients(since = 0): number {
		return new Set(this.answersSince(since).map(({client}) => client)).size;
	}

	/** Sends SIGINT, which lets in-flight requests finish, and resolves with all operations. */
	async stop(): Promise<readonly Operation[]> {
		this.signal('SIGINT');
		for (const client of this.#processes) await client.expectExit(130);
		this.#readHistories(true);
		return this.#batches.flatMap(({operations}) => operations);
	}

	signal(signal: NodeJS.Signals): void {
		for (const each of this.#processes) each.process.kill(signal);
	}

	#readHistories(areFinished: boolean): void {
		const operations = this.#processes.flatMap(({readNewOperations}) => readNewOperations(areFinished));
		if (operations.length > 0) this.#batches.push({readAt: monotonicMs(), operations});
	}
}
