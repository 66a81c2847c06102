/**
 * Kills all processes of one call of a notifier. They cannot be killed as a group, because Node gives a child its own
 * group only together with its own session, which has no terminal.
 */
import {execFileSync} from 'node:child_process';
import {readdirSync, readFileSync} from 'node:fs';
import {attempt} from '../../source/common/system-errors.ts';

/** The environment variable whose value identifies a call, also in a process that has lost its parent. */
export const callVariable = 'PAXOS_CHAT_CALL';

type Process = {readonly pid: number; readonly parent: number; readonly isMarked: boolean};

/** Kills the process `root`, its descendants, and on Linux all processes whose `callVariable` is `id`. */
export function killCall(root: number, id: string): void {
	const signal = (pid: number, name: NodeJS.Signals) => attempt(() => process.kill(pid, name));
	// A stopped process can neither start another nor leave an orphan, so the search ends with all of them.
	const stopped = new Set([root]);
	signal(root, 'SIGSTOP');
	for (let count = 0; count < stopped.size; ) {
		count = stopped.size;
		const processes = attempt(() => listFromProc(root, id)) ?? attempt(listFromPs) ?? [];
		for (const {pid, parent, isMarked} of processes)
			if ((isMarked || stopped.has(parent)) && signal(pid, 'SIGSTOP')) stopped.add(pid);
	}

	for (const pid of stopped) signal(pid, 'SIGKILL');
}

/** Lists the processes that are no older than `root`. Throws on a system without Linux's /proc. */
function listFromProc(root: number, id: string): readonly Process[] {
	const read = (pid: number, name: string) => readFileSync(`/proc/${pid}/${name}`, 'latin1');
	const statusOf = (pid: number) => {
		// The fields are counted from the end of the program's name, which may contain spaces; see proc_pid_stat(5).
		const fields = read(pid, 'stat').split(') ').at(-1)!.split(' ');
		return {parent: Number(fields[1]), startedAt: Number(fields[19])};
	};
	const {startedAt} = statusOf(root);
	const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
	return pids.flatMap(pid => {
		const status = attempt(() => statusOf(pid));
		if (!status || status.startedAt < startedAt) return [];
		const isMarked = attempt(() => read(pid, 'environ').includes(`${callVariable}=${id}`)) ?? false;
		return [{pid, parent: status.parent, isMarked}];
	});
}

function listFromPs(): readonly Process[] {
	const table = execFileSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid='], {encoding: 'utf8', stdio: 'pipe'});
	return Array.from(table.matchAll(/(\d+) +(\d+)/g), ([, pid, parent]) => ({
		pid: Number(pid),
		parent: Number(parent),
		isMarked: false,
	}));
}
