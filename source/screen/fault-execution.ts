import type {MonitorStore} from '../chat/admin/monitor/monitor-store.ts';
import type {CommandResult, FaultCommand} from '../chat/model/protocol/events.ts';
import type {ReplicaId, Slot} from '../consensus/index.ts';
import {currentLeader, replicaNames} from './cluster-view.ts';
import type {Fault} from './slash-commands/fault-dialogs.ts';

/** The operations needed to inject faults into a real or simulated cluster. */
export type FaultAccess = {
	readonly monitor: MonitorStore;
	/** Starts replicas that are down. */
	readonly restartAll: (ids: readonly ReplicaId[], onStarted: (id: ReplicaId) => void) => Promise<unknown>;
	readonly send: (id: ReplicaId, command: FaultCommand) => Promise<CommandResult>;
};

const results = {kill: 'killed', isolate: 'isolated', heal: 'healed'} as const;

/**
 * Injects a confirmed fault. Resolves with a description of the result; rejects with the reason on failure.
 */
export async function executeFault(
	fault: Fault,
	access: FaultAccess,
): Promise<{readonly text: string; readonly skippedSlot?: Slot}> {
	if (fault.kind === 'skip') {
		const {id} = currentLeader(access.monitor.getSnapshot());
		if (id === null) throw new Error('there is no leader now: try again');
		const slot = requireOk(await access.send(id, fault)).slot!;
		const text = `r${id} skips slot ${slot}: messages in later slots will wait for it`;
		return {text, skippedSlot: slot};
	}

	const {kind, ids} = fault;
	if (kind === 'restart') {
		await restart(ids, access);
		return {text: `restarted: ${replicaNames(ids)}`};
	}

	const command: FaultCommand = kind === 'loss' ? {kind, probability: fault.probability} : {kind};
	for (const result of await Promise.all(ids.map(id => access.send(id, command)))) requireOk(result);
	const done =
		kind === 'loss' ? `${Math.round(fault.probability * 100)}% of received messages are lost` : results[kind];
	return {text: `${replicaNames(ids)}: ${done}`};
}

async function restart(ids: readonly ReplicaId[], {monitor, restartAll}: FaultAccess): Promise<void> {
	for (const id of ids) monitor.setStarting(id, true);
	const left = new Set(ids);
	try {
		await restartAll(ids, id => left.delete(id));
	} finally {
		for (const id of left) monitor.setStarting(id, false);
	}
}

function requireOk(result: CommandResult): CommandResult {
	if (result.ok) return result;
	const next = result.slot === undefined ? '' : `; the next free slot is ${result.slot}`;
	throw new Error(`${result.reason}${next}`);
}
