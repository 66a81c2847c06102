import {once} from 'node:events';
import {Worker} from 'node:worker_threads';
import type {RunConfig, RunReport} from './run.ts';

/**
 * Runs simulations on `threads` worker threads, and yields the reports in input order. `configs` is consumed
 * lazily and may be infinite.
 */
export async function* simulateAll(configs: Iterable<RunConfig>, threads: number): AsyncGenerator<RunReport> {
	const remaining = configs[Symbol.iterator]();
	/** The reports that have not been yielded yet, in input order. */
	const pending: Promise<RunReport[]>[] = [];
	const runNext = (worker: Worker) => {
		const {done, value} = remaining.next();
		if (done) return;
		worker.postMessage(value);
		const report = once(worker, 'message');
		pending.push(report);
		report.then(
			() => runNext(worker),
			() => {}, // The consumer of `pending` gets the error.
		);
	};
	// The options of this process, for example those of a test runner, are not meant for the workers.
	const start = () => new Worker(new URL('./worker.ts', import.meta.url), {execArgv: []});
	const workers = Array.from({length: threads}, start);
	try {
		for (const worker of workers) runNext(worker);
		for (let next = pending.shift(); next; next = pending.shift()) yield* await next;
	} finally {
		await Promise.all(workers.map(worker => worker.terminate()));
	}
}
