import {explainError} from '../source/chat/advice.ts';
import {UserError} from '../source/common/errors.ts';
import type {Logger} from '../source/common/logger.ts';
import {escapeUnprintable} from '../source/common/safe-text.ts';
import {adviceFor, isSystemError} from '../source/common/system-errors.ts';

/** Writes text or JSON to standard output, with unprintable characters escaped. */
export function print(text: string): void {
	process.stdout.write(escapeUnprintable(text));
}

/** Writes a line about progress or an error to standard error. */
export function log(line: string): void {
	process.stderr.write(`${toSingleLine(line)}\n`);
}

let hasTimestamps = false;

/** The log of a long-running command: each line begins with the time in UTC and the level. */
export const serviceLog: Logger = (line, level = 'info') => {
	hasTimestamps = true;
	log(`${new Date().toISOString()} ${level.toUpperCase().padEnd(5)} ${line}`);
};

/** Logs an error in one line and returns its exit code. PAXOS_CHAT_DEBUG=1 adds the stack. */
export function logError(error: unknown): number {
	const message = explainError(error);
	const isUserError = error instanceof UserError;
	// The error that ends a service is the last line of its log.
	const write: Logger = hasTimestamps ? serviceLog : log;
	// A system error, such as a file without read permission, is not a bug, wherever it was thrown.
	if (!isUserError && isSystemError(error))
		write(`paxos-chat: ${message}; ${adviceFor(error)}, then try again`, 'error');
	else write(`paxos-chat: ${isUserError ? '' : 'internal error: '}${message || 'no reason given'}`, 'error');
	if (process.env.PAXOS_CHAT_DEBUG === '1' && error instanceof Error)
		process.stderr.write(escapeUnprintable(`${error.stack}\n`));
	return isUserError ? error.exitCode : 1;
}

/** Escapes characters that could forge or hide a line: paths, arguments and system messages may have any. */
const toSingleLine = (text: string): string => escapeUnprintable(text).replace(/[\n\t]/g, ' ');

let needsReader = false;

/** For commands that print until somebody ends them: they end when nobody reads that any more. */
export function exitWithoutReader(): void {
	needsReader = true;
}

/**
 * The reader of a pipe may close it early (`| head`). That is no error, but a full disk is one. Neither ends other work:
 * `process.exitCode` is set for its end.
 */
export function handleClosedOutput(exit: (code: number) => void): void {
	process.stdout.on('error', (error: NodeJS.ErrnoException) => {
		if (error.code !== 'EPIPE')
			process.exitCode ??= logError(new UserError(`standard output: ${error.message}`));
		if (needsReader) exit(0);
	});
	process.stderr.on('error', () => {});
}

/** Whether a screen can be drawn. Screen readers would read a redrawn frame again and again. */
export function isTerminal(): boolean {
	const {TERM, INK_SCREEN_READER} = process.env;
	const isTty = process.stdin.isTTY === true && process.stdout.isTTY === true;
	return isTty && TERM !== 'dumb' && INK_SCREEN_READER !== 'true';
}
