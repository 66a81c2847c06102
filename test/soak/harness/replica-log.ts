/** Predicates on replica log lines. Keep them in sync with the log messages in `source/`. */
export const isSuspicion = (line: string): boolean => /\bsuspects the leader of view \d/.test(line);
export const isHeartbeatTimeout = (line: string): boolean => line.includes('no heartbeat any more');

/** Matches the log line of a replica that rejects requests because its queue is full. */
export const isQueueFull = (line: string): boolean =>
	/holds \d+ requests, and rejects more|lets .* wait, who has too many open requests/.test(line);
