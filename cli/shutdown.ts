import {getEventListeners} from 'node:events';
import {constants} from 'node:os';
import type {Logger} from '../source/common/logger.ts';
import {logWithoutWaiting} from './output.ts';

const controller = new AbortController();

/**
 * Aborted when a signal asks the process to exit; `reason` is the exit code. Code that must clean up (the
 * terminal, replicas, an open file) listens for the abort. No other module handles signals.
 */
export const shutdownSignal: AbortSignal = controller.signal;

/** Undefined unless the process is a service. */
let logSignal: Logger | undefined;

/**
 * Reports signals to `log`, and makes SIGTERM exit with code 0, because service managers such as systemd
 * treat any other code as a failure. A service never waits for the reader of its log.
 */
export function runAsService(log: Logger): void {
	logSignal = log;
	logWithoutWaiting();
}

/**
 * All catchable signals that terminate a process. We handle them ourselves, because Ink restores the terminal
 * only if a signal has no other listener, and only undoes its own changes.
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

let isTerminalLent = false;

/** Leaves Ctrl+C and Ctrl+\ to a program that runs in this terminal, as system(3) does. */
export function ignoreInterruptsDuring<Result>(runProgram: () => Promise<Result>): Promise<Result> {
	isTerminalLent = true;
	return runProgram().finally(() => {
		isTerminalLent = false;
	});
}

/** Time from the signal to a forced exit. The process must exit within two seconds. */
const shutdownTimeoutMs = 1900;
/** The share of `shutdownTimeoutMs` that the replicas get to bring their logs in sync. */
export const quiesceTimeoutMs = 1300;

/**
 * Aborts `shutdownSignal` on the first signal. Calls `exit` on a second signal, after `shutdownTimeoutMs`, or
 * immediately if `shutdownSignal` has no listeners. SIGUSR1 is ignored, and so is SIGHUP unless standard
 * output or standard error is a terminal.
 */
export function listenForSignals(exit: (code: number) => void): void {
	// Without a listener, Node opens a debugger that gives every local user control of the process.
	process.on('SIGUSR1', () => logSignal?.('received SIGUSR1: ignored'));
	// Node resets the signals that it inherits as ignored, so `nohup` shows only in the redirected output.
	const hasTerminal = process.stdout.isTTY || process.stderr.isTTY;
	for (const signal of terminationSignals) {
		if (constants.signals[signal] === undefined) continue;
		process.on(signal, () => {
			if (isTerminalLent && (signal === 'SIGINT' || signal === 'SIGQUIT')) return;
			if (signal === 'SIGHUP' && !hasTerminal) {
				logSignal?.('received SIGHUP: ignored, because the output is not a terminal');
				return;
			}

			logSignal?.(`received ${signal}: stopping${shutdownSignal.aborted ? ' at once' : ''}`);
			const code = 128 + constants.signals[signal];
			const cleanCode = logSignal && signal === 'SIGTERM' ? 0 : code;
			const hasListeners = getEventListeners(shutdownSignal, 'abort').length > 0;
			if (shutdownSignal.aborted || !hasListeners) {
				exit(shutdownSignal.aborted ? code : cleanCode);
				return;
			}

			setTimeout(() => {
				logSignal?.(`the shutdown did not finish within ${shutdownTimeoutMs} ms: exiting`, 'warn');
				exit(code);
			}, shutdownTimeoutMs);
			controller.abort(cleanCode);
		});
	}
}

/** Adds a listener for a signal that does not terminate the process. */
export const onSignal = (signal: NodeJS.Signals, listener: () => void) => process.on(signal, listener);

/** Resolves with the exit code on shutdown. The caller has to finish within `shutdownTimeoutMs`. */
export const untilShutdown = (): Promise<number> =>
	new Promise(resolve => {
		const onAbort = () => resolve(shutdownSignal.reason as number);
		if (shutdownSignal.aborted) onAbort();
		else shutdownSignal.addEventListener('abort', onAbort, {once: true});
	});
