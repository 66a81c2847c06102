import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {text} from 'node:stream/consumers';
import {cpuMsOf, peakMemoryOf} from '../process-usage.ts';

/** The CPU time of some processes, and the highest resident memory of any of them since its start. */
export type Usage = {readonly cpuMs: number; readonly peakMb: number};

/** Runs a command under GNU time, and discards its output. Rejects unless it exits with 0. */
export async function usageOfCommand(command: readonly string[], cwd: string, input = ''): Promise<Usage> {
	const child = spawn('time', ['--format=\n%U %S %M', ...command], {cwd});
	// A command that fails does not read its input.
	child.stdin.on('error', () => {}).end(input);
	// Not /dev/null, at which grep stops after the first match.
	child.stdout.resume();
	const [errors, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
	if (code !== 0) throw new Error(`${command.join(' ')} has failed: ${errors}`);
	const [user, system, kilobytes] = errors.trimEnd().split('\n').at(-1)!.split(' ').map(Number);
	return {cpuMs: 1000 * (user! + system!), peakMb: Math.round(kilobytes! / 1000)};
}

/** Returns what running processes have used since their start. */
export const usageOf = (pids: readonly number[]): Usage => ({
	cpuMs: pids.reduce((sum, pid) => sum + cpuMsOf(pid), 0),
	peakMb: Math.max(0, ...pids.map(peakMemoryOf)),
});

/** Resolves with what running processes use during `work`. */
export async function usageDuring(pids: readonly number[], work: () => Promise<unknown>): Promise<Usage> {
	const before = usageOf(pids);
	await work();
	const after = usageOf(pids);
	return {...after, cpuMs: after.cpuMs - before.cpuMs};
}
