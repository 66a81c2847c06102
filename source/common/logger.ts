/**
 * `debug`: a routine step in founding a cluster. `warn`: something needs attention, but the program
 * continues. `error`: the program or a replica has stopped, or has detected a bug.
 */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/** Receives one line for the operator. The level defaults to `info`. */
export type Logger = (line: string, level?: LogLevel) => void;
