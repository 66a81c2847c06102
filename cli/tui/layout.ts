import type {ScreenInput} from './cluster-view.ts';
import {type InputBox, inputBox, popupRows} from './panes/input.ts';
import {type ScreenView, shownView, showsChat} from './screen-size.ts';
import type {Place} from './slash-commands/command.ts';
import type {UiState} from './state.ts';
import type {Row} from './text-rows.ts';

type Size = {readonly width: number; readonly height: number};

/** Sizes of the parts of the screen. The reducer uses them to scroll by pages. */
export type Geometry = {
	readonly view: ScreenView;
	readonly input: InputBox | null;
	/** Size of the chat without its border, and without the list beside it; null if it is not visible. */
	readonly chat: Size | null;
	/** Width of the list of conversations beside the chat; 0: it is above the chat, or there is none. */
	readonly listWidth: number;
	readonly popup: readonly Row[];
};

/** Width of the chat in the split view. */
const chatPercent = 55;
const listColumns = 22;
/** Columns that the chat and the list beside it need together. */
const minWidthWithList = 100;

/** Above the chat: the header, the replicas and a separator; or the header and the frame, of which one row is below. */
const headerRows = 3;

export function geometry(state: UiState, input: ScreenInput): Geometry {
	const {columns, rows} = input;
	const view = shownView(state.view, input);
	const isFramed = view === 'split';
	const isChat = showsChat(view);
	const inputArea = isChat ? inputBox(state, input, columns - (isFramed ? 2 : 0)) : null;
	const inputRows = inputArea === null ? 0 : inputArea.rows.length + (isFramed ? 2 : 1);
	const popup = state.popup === null ? [] : popupRows(state.popup, columns, rows - inputRows - 7);
	const chatWidth = isFramed ? Math.floor((columns * chatPercent) / 100) - 2 : columns;
	const listWidth = state.conversations.length > 1 && chatWidth >= minWidthWithList ? listColumns : 0;
	const height = rows - headerRows - inputRows - 1 - (isFramed ? 0 : popup.length);
	return {
		view,
		input: inputArea,
		chat: isChat ? {width: chatWidth - listWidth, height: Math.max(1, height)} : null,
		listWidth,
		popup,
	};
}

/** Where the keys are looked up now, the most specific place first. */
export function placesOf({overlay, popup, view}: UiState): readonly Place[] {
	if (overlay !== null) return [overlay.type];
	if (showsChat(view)) return popup === null ? ['line', 'anywhere'] : ['popup', 'line', 'anywhere'];
	return [view, 'panes', 'anywhere'];
}
