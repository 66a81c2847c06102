import {getEventListeners} from 'node:events';
import {constants} from 'node:os';

const controller = new AbortController();

/**
 * Aborted when a signal asks the process to exit; `reason` is the exit code. Code that has something to clean
 * up (the terminal, replicas, an open file) listens to it. No other module handles signals.
 */
export const shutdownSignal: AbortSignal = controller.signal;

let isService = false;

/** For commands that systemd and its like run: they end them with SIGTERM, and take only exit code 0 for a success. */
export function runAsService(): void {
	isService = true;
}

/**
 * All signals that end a process and can be handled. Ink restores the terminal by itself only if nothing else
 * listens to the signal, and only the state that Ink has changed.
 */
const terminationSignals = [
	'SIGINT',
	'SIGTERM',
	'SIGHUP',
	'SIGQUIT',
	'SIGABRT',
	'SIGALRM',
	'SIGVTALRM',
	'SIGUSR2',
	'SIGXCPU',
	'SIGXFSZ',
	'SIGTRAP',
	'SIGSYS',
	'SIGIO',
	'SIGPWR',
	'SIGSTKFLT',
] as const satisfies readonly NodeJS.Signals[];

/** Time from the signal to a forced exit. The process must exit within two seconds. */
const shutdownTimeoutMs = 1900;
/** Time for replicas to reach equal logs after a signal, as a part of `shutdownTimeoutMs`. */
export const quiesceTimeoutMs = 1300;

/**
 * Aborts `shutdownSignal` on the first signal. Calls `exit` on the second one, after `shutdownTimeoutMs`, or at
 * once if nothing listens to `shutdownSignal`.
 */
export function listenForSignals(exit: (code: number) => void): void {
	for (const signal of terminationSignals) {
		if (constants.signals[signal] === undefined) continue;
		process.on(signal, () => {
			const code = 128 + constants.signals[signal];
			const cleanCode = isService && signal === 'SIGTERM' ? 0 : code;
			const hasListeners = getEventListeners(shutdownSignal, 'abort').length > 0;
			if (shutdownSignal.aborted || !hasListeners) {
				exit(shutdownSignal.aborted ? code : cleanCode);
				return;
			}

			setTimeout(exit, shutdownTimeoutMs, code);
			controller.abort(cleanCode);
		});
	}
}

/** For signals that end no process. */
export const onSignal = (signal: NodeJS.Signals, listener: () => void) => process.on(signal, listener);

/** Resolves with the exit code on shutdown. The caller has to finish within `shutdownTimeoutMs`. */
export const untilShutdown = (): Promise<number> =>
	new Promise(resolve => {
		const onAbort = () => resolve(shutdownSignal.reason as number);
		if (shutdownSignal.aborted) onAbort();
		else shutdownSignal.addEventListener('abort', onAbort, {once: true});
	});
