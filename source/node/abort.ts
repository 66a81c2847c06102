import type {Cancel} from '../replication/index.ts';

/**
 * The callbacks of each signal. They share one listener, because adding a listener takes linear time and
 * thousands of calls may use the same signal.
 */
const callbacksOf = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `run` when the signal aborts. Returns a function that cancels the call. */
export function onAbort(signal: AbortSignal | undefined, run: () => void): Cancel {
	if (!signal) return () => {};
	const callbacks = callbacksOf.get(signal) ?? listenTo(signal);
	callbacks.add(run);
	return () => {
		if (!callbacks.delete(run) || callbacks.size > 0) return;
		// Node keeps a signal from `AbortSignal.any` alive as long as it has a listener.
		signal.removeEventListener('abort', runCallbacks);
		callbacksOf.delete(signal);
	};
}

function listenTo(signal: AbortSignal): Set<() => void> {
	const callbacks = new Set<() => void>();
	callbacksOf.set(signal, callbacks);
	signal.addEventListener('abort', runCallbacks);
	return callbacks;
}

function runCallbacks(this: AbortSignal): void {
	for (const run of callbacksOf.get(this) ?? []) run();
}

/** Settles like `promise`, but rejects with the abort reason as soon as `signal` aborts. */
export function unlessAborted<Value>(
	promise: Promise<Value>,
	signal: AbortSignal | undefined,
): Promise<Value> {
	return new Promise((resolve, reject) => {
		if (signal?.aborted) reject(signal.reason);
		promise.then(resolve, reject).finally(onAbort(signal, () => reject(signal?.reason)));
	});
}
