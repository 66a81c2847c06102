import {readdirSync, readFileSync} from 'node:fs';

/** Returns the CPU time that a process has used so far, over all its threads, in milliseconds. */
export function cpuMsOf(pid: number): number {
	let nanoseconds = 0;
	for (const task of readdirSync(`/proc/${pid}/task`))
		nanoseconds += Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'), 10);
	return nanoseconds / 1e6;
}

/** Returns the bytes that a process has read so far, from files, whether cached or not, and from sockets. */
export const bytesReadBy = (pid: number): number =>
	Number(/^rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);

/** Returns the peak resident memory of a process, in MB. */
export function peakMemoryOf(pid: number): number {
	const status = readFileSync(`/proc/${pid}/status`, 'utf8');
	return Math.round(Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1000);
}
