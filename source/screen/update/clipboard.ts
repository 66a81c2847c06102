import {indexOfPosition} from '../../chat/client/store/message-history.ts';
import type {ChatMessage} from '../../chat/model/state/types.ts';
import {linesWithoutFences} from '../../chat/model/text/markdown.ts';
import {countOf} from '../../common/text/count-of.ts';
import {type SafeText, safeLine, safeText} from '../../common/text/safe-text.ts';
import {replicaOf, type ScreenInput} from '../cluster-view.ts';
import {messagesIn} from '../conversations.ts';
import {messageArea} from '../layout.ts';
import {MessageList} from '../panes/message-list.ts';
import {transcript} from '../panes/participants.ts';
import {showsChat} from '../screen-size.ts';
import {current, type UiState, type UpdateResult} from '../state.ts';
import {showError, withEffects} from './results.ts';

const maxPlainMessages = 500;
const nothingToCopy = 'nothing to copy';

/** Returns the messages up to the bottom of the viewport as plain text, for the terminal to wrap. */
export function plainChat(state: UiState, input: ScreenInput): string {
	const {anchor} = current(state);
	const messages = messagesIn(state, input);
	const end = anchor === null ? messages.length : indexOfPosition(messages, anchor.position) + 1;
	return transcript(messages.slice(Math.max(0, end - maxPlainMessages), end), input.info);
}

/**
 * Copies the search match or the last visible message; in a cluster view, the selected replica's state hash.
 */
export function copySelection(state: UiState, input: ScreenInput): UpdateResult {
	if (showsChat(state.view)) {
		const {anchor, foundPosition} = current(state);
		const lowest = foundPosition ?? anchor?.position ?? Number.POSITIVE_INFINITY;
		const found = messagesIn(state, input).findLast(({position}) => position <= lowest);
		return found ? copyMessage(state, found, input) : showError(state, nothingToCopy, input);
	}

	const hash = replicaOf(input.monitor, state.selectedReplica)?.status?.hash;
	if (hash === undefined) return showError(state, nothingToCopy, input);
	const description = `the hash of r${state.selectedReplica}`;
	return withEffects(state, {type: 'copy', text: safeLine(hash), description});
}

/**
 * Copies a message in a form that is safe to paste. In a shell, a control character could end a bracketed
 * paste, a final newline could run the text, and code fences would run its output.
 */
export function copyMessage(state: UiState, message: ChatMessage, input: ScreenInput): UpdateResult {
	const shown = safeText(message.text, {keepsTabs: true, keepsJoiners: true});
	const text = linesWithoutFences(shown).join('\n').trimEnd() as SafeText;
	if (text === '') return showError(state, nothingToCopy, input);
	const lines = countOf(text.split('\n').length, 'line');
	const {height, width} = messageArea(state, input)!;
	const list = new MessageList(state, input, width);
	const copy = (description: string) => withEffects(state, {type: 'copy', text, description});
	if (list.isFolded(message)) return copy(`${lines} (partly folded away)`);
	return copy(list.isInView(message, current(state).anchor, height) ? lines : `${lines} (not all on screen)`);
}
