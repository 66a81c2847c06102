import {once} from 'node:events';
import {Worker} from 'node:worker_threads';
import type {RunConfig, RunReport} from './run.ts';

/**
 * Simulates on `threads` worker threads. Yields the reports in the order of the configurations. These are read on demand
 * and may be endless.
 */
export async function* simulateAll(configs: Iterable<RunConfig>, threads: number): AsyncGenerator<RunReport> {
	const remaining = configs[Symbol.iterator]();
	/** In order of the configurations. */
	const underWay: Promise<RunReport[]>[] = [];
	const runNext = (worker: Worker) => {
		const {done, value} = remaining.next();
		if (done) return;
		worker.postMessage(value);
		const report = once(worker, 'message');
		underWay.push(report);
		report.then(
			() => runNext(worker),
			() => {}, // The consumer of `underWay` gets the error.
		);
	};
	// The options of this process, for example those of a test runner, are not meant for the workers.
	const start = () => new Worker(new URL('./worker.ts', import.meta.url), {execArgv: []});
	const workers = Array.from({length: threads}, start);
	try {
		for (const worker of workers) runNext(worker);
		for (let next = underWay.shift(); next; next = underWay.shift()) yield* await next;
	} finally {
		await Promise.all(workers.map(worker => worker.terminate()));
	}
}
