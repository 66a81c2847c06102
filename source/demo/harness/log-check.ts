import {readFileSync} from 'node:fs';
import {pathExists} from '../../common/files/regular-file.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {checkHistories, type HistoryReport, type Read} from '../../load/history-checker.ts';
import type {Operation} from '../../load/operation-log.ts';
import type {ClusterFiles} from './cluster-files.ts';
import {expect} from './expectations.ts';

type Run = {
	readonly files: ClusterFiles;
	/** All replicas that have ever belonged to the cluster. `alive` lists those still running at the end. */
	readonly ids: readonly ReplicaId[];
	readonly alive: readonly ReplicaId[];
	/** All requests of all clients. */
	readonly operations: readonly Operation[];
	readonly reads: readonly Read[];
};

/** Checks the logs of the stopped replicas against each other and against the client histories. */
export function checkLogs({files, ids, alive, operations, reads}: Run): HistoryReport {
	const logs = ids
		// A replica that was wiped and never restarted has no log.
		.filter(id => alive.includes(id) || pathExists(files.chatLogPath(id)))
		.map(replica => {
			const bytes = readFileSync(files.chatLogPath(replica));
			// A killed replica may have left an incomplete last line, which its next start would remove.
			const end = alive.includes(replica) ? bytes.length : bytes.lastIndexOf(0x0a) + 1;
			return {replica, bytes: bytes.subarray(0, end)};
		});
	const lengths = logs.filter(({replica}) => alive.includes(replica)).map(({bytes}) => bytes.length);
	expect('all running replicas have logs of the same length', new Set(lengths).size === 1, `${lengths}`);
	const report = checkHistories([operations], logs, reads);
	const {ok, violations, violationCount, acknowledged} = report;
	const seen = `${violations.map(({text}) => text).join('; ')} (violations: ${violationCount})`;
	expect('each acknowledged message is in all logs, exactly once and at its position', ok, seen);
	expect('messages are acknowledged', acknowledged > 0, 'none');
	return report;
}
