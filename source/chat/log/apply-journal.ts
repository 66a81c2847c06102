import {setImmediate as turn} from 'node:timers/promises';
import type {Slot} from '../../consensus/index.ts';
import type {ReplicatedState} from '../state/replicated-state.ts';
import type {Value} from '../state/types.ts';
import type {ChatLog} from './chat-log.ts';
import type {ServiceOptions} from './chat-machine.ts';

/** Longest text that is appended at once, apart from single slots. */
const maxAppended = 65_536;

/**
 * Applies what the journal has decided. The service would do it in one step, for which the texts and results of all slots have
 * to be in memory, and there are no clients yet that wait for the results. Resolves with where the journal begins.
 */
export async function applyJournal(
	decided: ReadonlyMap<Slot, Value>,
	chat: ReplicatedState,
	chatLog: ChatLog,
): Promise<NonNullable<ServiceOptions['journalStart']>> {
	const journalStart = {bytes: chat.end.bytes, redactions: chat.redacted.size};
	let text = '';
	for (;;) {
		const slot = chat.appliedSlot + 1;
		const value = decided.get(slot);
		if (value) text += chat.apply(slot, value).logText;
		if (value && text.length < maxAppended) continue;
		chatLog.append(text, chat.end, () => {});
		if (!value) return journalStart;
		text = '';
		// Meanwhile it is written.
		await turn();
	}
}
