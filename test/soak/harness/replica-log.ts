/** Predicates on replica log lines. Keep them in sync with the log messages in `source/`. */
export const isSuspicion = (line: string): boolean => /\bsuspects the leader of view \d/.test(line);
export const isHeartbeatTimeout = (line: string): boolean => line.includes('its heartbeats have stopped');

/** Matches the log line of a replica that rejects requests because its queue is full. */
export const isQueueFull = (line: string): boolean =>
	/has \d+ pending requests, and rejects new ones|throttles .*, who has too many pending requests/.test(line);
