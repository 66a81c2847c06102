import {mkdtempSync, rmSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {onCleanup} from './cleanup.ts';

/** Creates a temporary directory that is removed during cleanup. */
export function temporaryDirectory(): string {
	const path = mkdtempSync(join(tmpdir(), 'paxos-chat-'));
	// Processes that are still starting may write while they exit, so removal is retried.
	onCleanup(() => rmSync(path, {recursive: true, force: true, maxRetries: 20, retryDelay: 100}));
	return path;
}
