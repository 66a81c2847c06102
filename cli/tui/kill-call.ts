/**
 * Kills all processes of one call of a notifier. They cannot be killed as a group, because Node gives a child
 * its own group only together with its own session, which has no terminal.
 */
import {execFileSync} from 'node:child_process';
import {type ListedProcess, processesSince} from '../../source/common/platform.ts';
import {attempt} from '../../source/common/system-errors.ts';

/** The environment variable whose value identifies a call, also in a process that has lost its parent. */
export const callVariable = 'PAXOS_CHAT_CALL';

/** Kills the process `root`, its descendants, and on Linux all processes whose `callVariable` is `id`. */
export function killCall(root: number, id: string): void {
	const signal = (pid: number, name: NodeJS.Signals) => attempt(() => process.kill(pid, name));
	// A stopped process can neither start another nor leave an orphan, so the search ends with all of them.
	const stopped = new Set([root]);
	signal(root, 'SIGSTOP');
	for (let count = 0; count < stopped.size; ) {
		count = stopped.size;
		const processes = processesSince(root, `${callVariable}=${id}`) ?? attempt(listFromPs) ?? [];
		for (const {pid, parent, isMarked} of processes)
			if ((isMarked || stopped.has(parent)) && signal(pid, 'SIGSTOP')) stopped.add(pid);
	}

	for (const pid of stopped) signal(pid, 'SIGKILL');
}

function listFromPs(): readonly ListedProcess[] {
	const table = execFileSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid='], {encoding: 'utf8', stdio: 'pipe'});
	return Array.from(table.matchAll(/(\d+) +(\d+)/g), ([, pid, parent]) => ({
		pid: Number(pid),
		parent: Number(parent),
		isMarked: false,
	}));
}
