/**
 * How the prompt names those who will read a line. Nothing is sent to people whose names do not fit on the
 * screen.
 */
import {includesName} from '../chat/model/people/names.ts';
import {namesOf} from '../chat/model/state/group-names.ts';
import {mainRoom} from '../chat/model/state/rooms.ts';
import type {ScreenInput} from './cluster-view.ts';
import {spacedLabel} from './conversations.ts';
import {isTiny} from './screen-size.ts';
import {current, type UiState} from './state.ts';
import {truncateName, widthOf, wrapText} from './text/text-rows.ts';

/** The widths that the names in the prompt keep in any window. */
const minNickWidth = 10;
const minLabelWidth = 12;
/**
 * The rows that the rest of the screen needs: the header, the hints, a small chat pane, and one line with its
 * border.
 */
const reservedRows = 9;
/** The border of the input pane, and the blank before its text. */
const reservedColumns = 3;

export type Prompt = {
	/** The conversation, or the number of its people if `rows` name them. It is empty in #main. */
	readonly destination: string;
	readonly name: string;
	/** The rows above the prompt. */
	readonly rows: readonly string[];
	/** False if the window is too small to name everybody in a private conversation. */
	readonly namesAll: boolean;
};

/** Returns the prompt. Its names are shortened only if it would take more than a third of the line. */
export function promptOf(state: UiState, input: ScreenInput): Prompt {
	const {nick, conversation} = state;
	const label = conversation === mainRoom ? '' : spacedLabel(current(state).label);
	const available = Math.floor(input.columns / 3) - widthOf(label === '' ? ' > ' : '  > ');
	const nameBeside = (destination: string) =>
		input.info.isReadOnly
			? 'read-only'
			: truncateName(nick, Math.max(minNickWidth, available - widthOf(destination)));
	const name = nameBeside(label);
	const cut = truncateName(label, Math.max(minLabelWidth, available - widthOf(name)));
	if (cut === label || !conversation.startsWith('@'))
		return {destination: cut, name, rows: [], namesAll: true};
	const others = namesOf(conversation).filter(other => !includesName(state.ownNicks, other));
	const destination = others.length > 0 ? `${others.length + 1} people` : 'only you';
	const rows = wrapText(`to ${label.slice(1)}`, input.columns - reservedColumns);
	const namesAll = rows.length <= input.rows - reservedRows;
	return {
		destination,
		name: nameBeside(destination),
		rows: namesAll ? rows : ['enlarge the window to see the names'],
		namesAll,
	};
}

/**
 * Returns why no text can be sent to the current conversation, or null. A tiny window shows no prompt at all.
 */
export const refusalOfUnnamedReaders = (state: UiState, input: ScreenInput): string | null =>
	state.conversation.startsWith('@') && (isTiny(input) || !promptOf(state, input).namesAll)
		? 'not sent: the window is too small to name everybody who would read it'
		: null;
