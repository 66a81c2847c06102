import {indexOfPosition} from '../../chat/client/message-history.ts';
import {replicaOf, type ScreenInput} from '../cluster-view.ts';
import {messagesIn} from '../conversations.ts';
import {transcript} from '../panes/participants.ts';
import {showsChat} from '../screen-size.ts';
import {current, type UiState, type UpdateResult} from '../state.ts';
import {showError, withEffects} from './results.ts';

const maxPlainMessages = 500;

/** Returns the messages up to the bottom of the viewport as plain text, for the terminal to wrap. */
export function plainChat(state: UiState, input: ScreenInput): string {
	const {anchor} = current(state);
	const messages = messagesIn(state, input);
	const end = anchor === null ? messages.length : indexOfPosition(messages, anchor.position) + 1;
	return transcript(messages.slice(Math.max(0, end - maxPlainMessages), end), input.info);
}

/** Copies the search match or the last message; in a cluster view, the selected replica's state hash. */
export function copySelection(state: UiState, input: ScreenInput): UpdateResult {
	const isMessage = showsChat(state.view);
	const messages = messagesIn(state, input);
	const message = messages.find(({position}) => position === current(state).foundPosition) ?? messages.at(-1);
	const text = isMessage ? message?.text : replicaOf(input.monitor, state.selectedReplica)?.status?.hash;
	if (text === undefined) return showError(state, 'nothing to copy', input);
	const description = isMessage ? 'the message' : `the hash of r${state.selectedReplica}`;
	return withEffects(state, {type: 'copy', text, description});
}
