import {type Slot, viewName} from '../../../consensus/index.ts';
import type {Clock} from '../../../replication/index.ts';
import type {CommandResult, FaultEvent, FaultRequest} from '../../model/protocol/events.ts';
import type {RunningChat} from '../chat-replica.ts';

type FaultTarget = Pick<RunningChat, 'core' | 'skip' | 'isolate' | 'heal'> & {
	readonly faults: Pick<RunningChat['faults'], 'setLoss'>;
};

/** How long `heal` waits for the no-op of a skipped slot to be decided. */
const healTimeoutMs = 2000;
const healPollMs = 10;
/** Delay before a `kill` takes effect, so that its event can reach the monitors. */
const killReportMs = 50;

type Timers = Pick<Clock, 'now' | 'schedule'>;

const sleep = (clock: Timers, ms: number): Promise<void> =>
	new Promise(resolve => clock.schedule(resolve, ms));

/**
 * Executes an administrator's fault command on this replica and reports who issued it. Resolves once it has
 * taken effect. `kill` simulates a crash: nothing is flushed and no peer is notified.
 */
export async function executeFaultCommand(
	command: FaultRequest,
	replica: FaultTarget,
	report: (event: FaultEvent) => void,
	kill: () => void,
	clock: Timers,
): Promise<CommandResult> {
	const reported = {view: Math.max(0, replica.core.view), by: command.by};
	switch (command.kind) {
		case 'kill':
			report({...reported, type: 'faultInjected', fault: command.kind});
			await sleep(clock, killReportMs);
			kill();
			return {ok: true};
		case 'isolate':
			replica.isolate();
			report({...reported, type: 'faultInjected', fault: command.kind});
			return {ok: true};
		case 'heal': {
			const hole = replica.core.proposer.skippedSlot;
			replica.heal();
			report({...reported, type: 'faultInjected', fault: command.kind});
			return waitForSlot(hole, replica, clock);
		}
		case 'loss':
			replica.faults.setLoss(command.probability);
			report({...reported, type: 'lossInjected', probability: command.probability});
			return {ok: true};
		case 'skip': {
			const result = skip(command.slot, replica);
			if (result.ok) report({...reported, type: 'skipRequested', slot: result.slot!});
			return result;
		}
	}
}

/**
 * Waits until the deliberately skipped slot `hole` has been delivered. A `hole` of 0 means none was skipped.
 */
async function waitForSlot(hole: Slot, replica: FaultTarget, clock: Timers): Promise<CommandResult> {
	const {learner} = replica.core;
	const deadline = clock.now() + healTimeoutMs;
	while (learner.deliveredSlot < hole) {
		if (clock.now() > deadline)
			return {
				ok: false,
				reason: `the faults were cleared, but slot ${hole} is still a hole: no majority filled it`,
			};
		await sleep(clock, healPollMs);
	}

	return {ok: true};
}

function skip(wanted: Slot | null, replica: FaultTarget): CommandResult {
	const {proposer, view, leader, options} = replica.core;
	if (proposer.phase !== 'leading') {
		const who = leader === null ? 'it has no leader' : `r${leader} leads it`;
		return {ok: false, reason: `r${options.id} does not lead view ${viewName(view)}: ${who}`};
	}

	const free = proposer.nextFreeSlot;
	const slot = wanted ?? free;
	if (slot < free)
		return {ok: false, reason: `slot ${slot} is already taken by a proposal or a skip`, slot: free};
	replica.skip(slot);
	return {ok: true, slot};
}
