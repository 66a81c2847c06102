import {monotonicMs} from '../../common/monotonic.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {type Operation, tailOperations} from '../../load/operation-log.ts';
import type {Program, Programs} from './programs.ts';

export type LoadClientsOptions = {
	/** 2 by default. */
	readonly processes?: number;
	/** Sessions in each process; 4 by default. */
	readonly clients?: number;
	/** The replica that all clients connect to first. By default they are spread over all. */
	readonly via?: ReplicaId;
	/** Bytes of each message; 100 by default. */
	readonly size?: number;
};
type LoadContext = {
	readonly programs: Programs;
	readonly replicaCount: number;
	/** The clients exit if nothing was acknowledged for this time. */
	readonly timeoutSeconds: number;
	historyPath(index: number): string;
};

/** An acknowledged request. All times are milliseconds of the monotonic clock of the machine. */
export type Answer = {readonly client: string; readonly start: number; readonly end: number};

/** The longest time from a request to its acknowledgement. */
export const longestWaitMs = (answers: readonly Answer[]): number =>
	Math.round(answers.reduce((most, {start, end}) => Math.max(most, end - start), 0));

/** More than a client can send: it runs until it is stopped. */
const unlimitedMessages = 1_000_000_000;

/** Client processes: `paxos-chat --batch … --history FILE`. */
export class LoadClients {
	readonly #processes: ReadonlyArray<
		Program & {readonly readNewOperations: ReturnType<typeof tailOperations>}
	>;
	/** In order of time. */
	readonly #batches: Array<{readonly readAt: number; readonly operations: readonly Operation[]}> = [];

	constructor({processes = 2, clients = 4, via, size = 100}: LoadClientsOptions, context: LoadContext) {
		this.#processes = Array.from({length: processes}, (_, index) => {
			const history = context.historyPath(index);
			const flags = {
				batch: unlimitedMessages,
				clients,
				size,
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

	/** Answers that have come after this moment, whenever their requests were sent. */
	answersSince(moment: number): readonly Answer[] {
		this.#readHistories(false);
		const first = this.#batches.findLastIndex(({readAt}) => readAt <= moment) + 1;
		return this.#batches
			.slice(first)
			.flatMap(({operations}) =>
				operations.filter((each): each is Operation & Answer => each.end !== null && each.end > moment),
			);
	}

	/** How many clients have had an answer since this moment. */
	answeredClients(since = 0): number {
		return new Set(this.answersSince(since).map(({client}) => client)).size;
	}

	/** Sends no more requests, and waits for answers to those in flight, as after Ctrl+C. Returns all requests. */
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
