import {explainError} from '../source/chat/model/advice.ts';
import {messageOf, UserError} from '../source/common/errors.ts';
import {exitCodes} from '../source/common/exit-codes.ts';
import type {Logger, LogLevel} from '../source/common/logger.ts';
import {openNonBlocking} from '../source/common/platform.ts';
import {isSystemError} from '../source/common/system-errors.ts';
import {countOf} from '../source/common/text/count-of.ts';
import {escapeLine, escapeUnprintable, toSafeJson} from '../source/common/text/safe-text.ts';
import {LogWriter} from './log-writer.ts';

/**
 * Writes lines of text to standard output. Unprintable characters and newlines within a line are
 * escaped, because paths, file contents and the answers of replicas can contain anything.
 */
export function printLines(lines: readonly string[]): void {
	process.stdout.write(lines.map(line => `${escapeLine(line)}\n`).join(''));
}

export const printLine = (line: string): void => printLines([line]);

export const printJson = (value: object): void => printLine(toSafeJson(value));

let hasProgressLine = false;
/** Undefined unless the process is a service. */
let serviceWriter: LogWriter | undefined;

/** From now on, `log` never waits for the reader of standard error, and drops lines if it has to. */
export function logWithoutWaiting(): void {
	serviceWriter ??= new LogWriter(openNonBlocking(process.stderr), count =>
		withTimeAndLevel(`dropped ${countOf(count, 'log line')}, because the output was blocked`, 'warn'),
	);
}

/**
 * Gives the reader of a service's log up to `timeoutMs` to take the last lines. Nothing else runs meanwhile.
 */
export const flushLog = (timeoutMs: number): void => serviceWriter?.flush(timeoutMs);

/** Writes a progress or error line to standard error, in place of the line that `showProgress` has drawn. */
export function log(line: string): void {
	clearProgress();
	if (serviceWriter) serviceWriter.write(toSingleLine(line));
	else process.stderr.write(`${toSingleLine(line)}\n`);
}

/** Draws a line on standard error, which must be a terminal. The next line replaces it. */
export function showProgress(line: string): void {
	process.stderr.write(`\r\u001B[K${toSingleLine(line).slice(0, (process.stderr.columns || 80) - 1)}`);
	hasProgressLine = true;
}

export function clearProgress(): void {
	if (hasProgressLine) process.stderr.write('\r\u001B[K');
	hasProgressLine = false;
}

let hasTimestamps = false;

/** The logger for long-running commands. Prefixes each line with the UTC time and the level. */
export const serviceLog: Logger = (line, level = 'info') => {
	hasTimestamps = true;
	log(withTimeAndLevel(line, level));
};

const withTimeAndLevel = (line: string, level: LogLevel): string =>
	`${new Date().toISOString()} ${level.toUpperCase().padEnd(5)} ${line}`;

/** Whether `serviceLog` wrote a line at the level `debug`. */
export const isDebugLine = (line: string): boolean => /^\S+ DEBUG /.test(line);

/** Logs an error as one line and returns its exit code. PAXOS_CHAT_DEBUG=1 adds the stack trace. */
export function logError(error: unknown): number {
	const message = explainError(error);
	const isUserError = error instanceof UserError;
	// A service's fatal error uses the same format as the rest of its log.
	const write: Logger = hasTimestamps ? serviceLog : log;
	// A system error, such as a permission failure, is never reported as an internal error.
	const prefix = isUserError || isSystemError(error) ? '' : 'internal error: ';
	write(`paxos-chat: ${prefix}${message || 'no reason given'}`, 'error');
	if (process.env.PAXOS_CHAT_DEBUG === '1' && error instanceof Error)
		for (const line of String(error.stack).split('\n')) log(`  ${line}`);
	return isUserError ? error.exitCode : exitCodes.failure;
}

/**
 * Escapes characters that could forge or hide a log line. Paths, arguments and OS messages can contain
 * anything.
 */
const toSingleLine = (text: string): string => escapeUnprintable(text).replace(/[\n\t]/g, ' ');

let needsReader = false;

/** Makes a command that prints until it is interrupted exit when standard output is closed. */
export function exitWithoutReader(): void {
	needsReader = true;
}

/**
 * Handles errors on standard output. A closed pipe (`| head`) is not a failure, but any other error, such as
 * a full disk, sets `process.exitCode`. The command keeps running unless it called `exitWithoutReader`.
 */
export function handleClosedOutput(exit: (code: number) => void): void {
	process.stdout.on('error', (error: NodeJS.ErrnoException) => {
		if (error.code !== 'EPIPE')
			process.exitCode ??= logError(new UserError(`standard output: ${messageOf(error)}`));
		if (needsReader) exit(0);
	});
	process.stderr.on('error', () => {});
}

/** Whether the TUI can be used. False with a screen reader, which would read out every redrawn frame. */
export function isTerminal(): boolean {
	const {TERM, INK_SCREEN_READER} = process.env;
	const isTty = process.stdin.isTTY === true && process.stdout.isTTY === true;
	return isTty && TERM !== 'dumb' && INK_SCREEN_READER !== 'true';
}
