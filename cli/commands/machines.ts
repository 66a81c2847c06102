import type {Flags} from '../arguments/flags.ts';
import {cancelMachineChange, changeMachines} from '../cluster/change-machines.ts';

/** `paxos-chat add HOST:PORT…` */
export const add = (addresses: readonly string[], flags: Flags): Promise<void> =>
	changeMachines({leaving: [], addresses}, flags);

/** `paxos-chat remove ID…` */
export const remove = (leaving: readonly string[], flags: Flags): Promise<void> =>
	changeMachines({leaving, addresses: []}, flags);

/** `paxos-chat replace ID=HOST:PORT…`: replaces the given replicas with new ones on other machines. */
export function move(changes: readonly string[], flags: Flags): Promise<void> {
	const pairs = changes.map(change => change.split(/=(.*)/s));
	return changeMachines(
		{leaving: pairs.map(([id = '']) => id), addresses: pairs.map(([, to = '']) => to)},
		flags,
	);
}

/** `paxos-chat cancel`: undoes a change that has not taken effect yet. */
export const cancel = cancelMachineChange;
