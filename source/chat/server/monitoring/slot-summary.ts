import type {Replica, Slot, Value} from '../../../consensus/index.ts';
import type {SlotStates} from '../../model/protocol/events.ts';

const reportedSlots = 128;

export const isNoOp = (value: Value<unknown>): boolean => !value.next && value.requests.length === 0;

/**
 * Summarizes the latest slots of a replica, one letter for each: `E` applied, `N` applied no-op, `D`
 * decided and waiting for an earlier slot, `A` accepted, `-` empty, `^` in the chat log only. Kept short,
 * because it is sent five times a second.
 */
export function slotSummaryOf<Command>({
	acceptor,
	learner,
}: Pick<Replica<Command>, 'acceptor' | 'learner'>): SlotStates {
	const last = Math.max(acceptor.highestAcceptedSlot, learner.highestDecidedSlot);
	const from = Math.max(1, last - reportedSlots + 1);
	let states = '';
	const views: number[] = [];
	for (let slot: Slot = from; slot <= last; slot++) {
		const accepted = acceptor.accepted.get(slot);
		const decided = learner.decided.get(slot);
		const isDelivered = slot <= learner.deliveredSlot;
		views.push(accepted?.view ?? -1);
		// The decision was compacted. An accepted value cannot be used instead, since it may differ from the
		// decided one.
		if (isDelivered && decided === undefined) states += '^';
		else if (isDelivered) states += isNoOp(decided!) ? 'N' : 'E';
		else if (decided !== undefined) states += 'D';
		else states += accepted === undefined ? '-' : 'A';
	}

	return {from, states, views};
}
