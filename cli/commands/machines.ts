import {exitCodes} from '../../source/common/exit-codes.ts';
import type {Flags} from '../arguments/flags.ts';
import {cancelMachineChange, changeMachines, type MachineChange} from '../cluster/change-machines.ts';
import {printLine} from '../output.ts';

/** `paxos-chat add HOST:PORT…` */
export const add = (addresses: readonly string[], flags: Flags): Promise<number> =>
	run({leaving: [], addresses}, flags);

/** `paxos-chat remove ID…` */
export const remove = (leaving: readonly string[], flags: Flags): Promise<number> =>
	run({leaving, addresses: []}, flags);

/** `paxos-chat replace ID=HOST:PORT…`: replaces the given replicas with new ones on other machines. */
export function move(changes: readonly string[], flags: Flags): Promise<number> {
	const pairs = changes.map(change => change.split(/=(.*)/s));
	return run({leaving: pairs.map(([id = '']) => id), addresses: pairs.map(([, to = '']) => to)}, flags);
}

/** `paxos-chat cancel`: undoes a change that has not taken effect yet. */
export async function cancel(flags: Flags): Promise<number> {
	printLine(await cancelMachineChange(flags));
	return exitCodes.success;
}

async function run(change: MachineChange, flags: Flags): Promise<number> {
	printLine(await changeMachines(change, flags));
	return exitCodes.success;
}
