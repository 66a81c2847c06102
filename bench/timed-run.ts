import {setTimeout as sleep} from 'node:timers/promises';
import {cpuMsOf} from './process-usage.ts';
import {mean, quantile} from './statistics.ts';

/** The length of every message. */
export const messageBytes = 100;
/** The time between the last client's first acknowledgement and the start of the measurement. */
const leadInMs = 1000;

/** A closed-loop load, in which each client has one message in flight. */
export type Load = {readonly clients: number; readonly sessionsPerConnection: number};

/** Asks a load process for one run. `pids` are the replicas' processes, in the order of their ids. */
export type RunRequest<Job = Load> = {
	readonly load: Job;
	readonly seconds: number;
	readonly pids: readonly number[];
};

export type RunResult = {
	/** Acknowledged messages per second. */
	readonly throughput: number;
	/** The throughput in each half of the run. */
	readonly halves: readonly [number, number];
	readonly latencyMs: {readonly p50: number; readonly p99: number};
	/** CPU time per message. `follower` is the mean over the followers. */
	readonly cpuMicroseconds: {readonly client: number; readonly leader: number; readonly follower: number};
	readonly viewChanges: number;
};

/** Starts a load, and returns a function that stops it and resolves with the final view. */
type StartLoad = (
	load: Load,
	onAcknowledged: (client: string | number, latencyMs: number) => void,
) => () => Promise<{readonly view: number; readonly viewChanges: number}>;

/**
 * Answers each `RunRequest` of the parent process with a `RunResult`. One process serves all runs, so that
 * its code stays optimized.
 */
export function serveRuns(startLoad: StartLoad): void {
	process.on('message', async (request: RunRequest) => process.send!(await measure(startLoad, request)));
	process.once('disconnect', () => process.exit(0));
	process.send!('ready');
}

async function measure(startLoad: StartLoad, {load, seconds, pids}: RunRequest): Promise<RunResult> {
	const latencies: number[] = [];
	const active = new Set<string | number>();
	const stop = startLoad(load, (client, latencyMs) => {
		if (active.size < load.clients) active.add(client);
		latencies.push(latencyMs);
	});
	while (active.size < load.clients) await sleep(20);

	const sampleAfter = async (ms: number) => {
		await sleep(ms);
		return {ms: performance.now(), count: latencies.length, cpuMs: [process.pid, ...pids].map(cpuMsOf)};
	};
	const start = await sampleAfter(leadInMs);
	const middle = await sampleAfter((1000 * seconds) / 2);
	const end = await sampleAfter((1000 * seconds) / 2);
	const {view, viewChanges} = await stop();

	const rate = (from: typeof start, to: typeof start) => (1000 * (to.count - from.count)) / (to.ms - from.ms);
	const measured = latencies.slice(start.count, end.count);
	const [client, ...replicas] = end.cpuMs.map((ms, at) => (1000 * (ms - start.cpuMs[at]!)) / measured.length);
	const leader = view % replicas.length;
	return {
		throughput: rate(start, end),
		halves: [rate(start, middle), rate(middle, end)],
		latencyMs: {p50: quantile(measured, 0.5), p99: quantile(measured, 0.99)},
		cpuMicroseconds: {
			client: client!,
			leader: replicas[leader]!,
			follower: mean(replicas.toSpliced(leader, 1)),
		},
		viewChanges,
	};
}
