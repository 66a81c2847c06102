/** Keeps the messages up to date that a search or the log view has read without loading them. */
import {keptAmendments} from '../../chat/client/store/message-history.ts';
import {allWithRedactions, amend} from '../../chat/model/state/amendments.ts';
import type {ChatMessage} from '../../chat/model/state/types.ts';
import type {ScreenInput} from '../cluster-view.ts';
import type {UiState} from '../state.ts';

/**
 * Applies the recent amendments. If some behind position `seen` are no longer known, the messages are read
 * again.
 */
export function withReadMessagesAmended(state: UiState, seen: number, {client}: ScreenInput): UiState {
	const {mode, lookup} = state;
	if (mode.type !== 'search' && !lookup?.found) return state;
	const {amendments, redacted} = client;
	if (amendments.length === 0 && redacted.size === 0) return state;
	if (amendments.length === keptAmendments && amendments[0]!.position > seen)
		return {
			...state,
			...(mode.type === 'search' && {mode: {...mode, found: [], after: 0, before: null}}),
			...(lookup?.found && {lookup: null}),
		};
	const byOriginal = Map.groupBy(amendments, ({target}) => target!.reference!.position);
	const amended = (messages: readonly ChatMessage[]) =>
		allWithRedactions(
			messages.map(message => byOriginal.get(message.position)?.reduce(amend, message) ?? message),
			redacted,
		);
	return {
		...state,
		...(mode.type === 'search' && {mode: {...mode, found: amended(mode.found)}}),
		...(lookup?.found && {
			lookup: {...lookup, found: {...lookup.found, messages: amended(lookup.found.messages)}},
		}),
	};
}
