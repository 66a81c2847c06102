import {safeLine} from '../common/text/safe-text.ts';
import type {ScreenInput} from './cluster-view.ts';
import {formatHintKey} from './key-names.ts';
import {keyScopesOf} from './layout.ts';
import {showsChat} from './screen-size.ts';
import {unreadKey} from './slash-commands/slash-commands.ts';
import {current, type UiState} from './state.ts';
import {fitWidth, type Row, rowWidth, span, truncate} from './text/text-rows.ts';
import {bindings} from './update/overlay-keys.ts';

/** Builds the bottom row: the current toast, or hints for as many active keys as fit. */
export function hintBar(state: UiState, input: ScreenInput): Row {
	const {columns, now, info} = input;
	const {toast} = state;
	if (toast !== null && toast.expiresAt > now) {
		const text = truncate(safeLine(toast.text), columns - 2);
		return fitWidth([span(' '), span(text, toast.isError ? 'bad' : 'accent')], columns);
	}

	const active = keyScopesOf(state);
	// An open popup shows only its own keys. Keys common to all panes precede pane-specific ones.
	const scopes = active.includes('popup')
		? ['popup']
		: active.includes('panes')
			? ['panes', ...active]
			: active;
	const last: Row = active.includes('line') ? [span('/help', 'bold')] : [];
	const availableWidth = columns - rowWidth(last) - 3;
	const row: Row[number][] = [span(' ')];
	const isUnread =
		state.conversations.some(({unreadCount}) => unreadCount > 0) ||
		(!showsChat(state.view) && current(state).firstUnread !== null);
	const showsUnread = active.includes('anywhere') && state.mode.type !== 'message' && isUnread;
	const shown = new Set<string>();
	const acting = scopes.flatMap(here => bindings.filter(({scope}) => scope === here));
	for (const {keys, hint: label} of showsUnread ? [{keys: [unreadKey], hint: 'unread'}, ...acting] : acting) {
		const hint = typeof label === 'function' ? label(state, input) : label;
		if (hint === undefined || shown.has(hint)) continue;
		shown.add(hint);
		const key = formatHintKey(keys[0]!, info);
		if (key === undefined) continue;
		// A command that is typed into a draft would be sent as part of the message.
		if (key.startsWith('/') && current(state).line.text !== '') continue;
		const piece = [span(key, 'bold'), span(key === `/${hint}` ? '  ' : ` ${hint}  `)];
		if (rowWidth([...row, ...piece]) <= availableWidth) row.push(...piece);
	}

	return fitWidth([...row, ...last], columns);
}
