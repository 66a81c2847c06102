import {
	indexOfPosition,
	isOmission,
	isUnloaded,
	type Omission,
} from '../../chat/client/store/message-history.ts';
import type {ChatMessage} from '../../chat/model/state/types.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {bestMatch, isFoldRow} from '../message-text/render-text.ts';
import type {Anchor, UiState} from '../state.ts';
import type {Row} from '../text/text-rows.ts';
import {MessageRows} from './messages.ts';

/** A virtualized list, laid out upwards from the scroll position and only as far as it is visible. */
export class MessageList {
	readonly #rows: MessageRows;
	readonly #expanded: UiState['expanded'];

	constructor(state: UiState, input: ScreenInput, width: number) {
		this.#rows = new MessageRows(state, input, width);
		this.#expanded = state.expanded;
	}

	/** Returns the viewport's rows, the position of its first entry, and the number of entries below it. */
	visibleRows(
		anchor: Anchor | null,
		height: number,
	): {readonly rows: readonly Row[]; readonly from: number; readonly below: number} {
		let {index, cut} = this.#locate(anchor);
		const below = this.#rows.entries.length - 1 - index;
		const rows: Row[][] = [];
		let count = 0;
		for (; index >= 0 && count < height; index--) {
			const own = this.#rows.rowsAt(index);
			const shown = cut === 0 ? own : own.slice(0, own.length - cut);
			cut = 0;
			rows.unshift(shown as Row[]);
			count += shown.length;
		}

		const all = rows.flat();
		const from = this.#rows.entries[index + 1]?.position ?? Number.POSITIVE_INFINITY;
		return {rows: all.slice(Math.max(0, all.length - height)), from, below: Math.max(0, below)};
	}

	/** Returns the anchor after scrolling by `by` rows (up if negative); null means the end of the chat. */
	scroll(anchor: Anchor | null, by: number, height: number): Anchor | null {
		let {index, cut: hiddenRows} = this.#locate(anchor);
		hiddenRows -= by;
		while (hiddenRows < 0) {
			index++;
			if (index > this.#rows.entries.length) return null;
			hiddenRows += this.#rows.rowsAt(index).length;
		}

		while (hiddenRows >= this.#rows.rowsAt(index).length) {
			if (index === 0) break;
			hiddenRows -= this.#rows.rowsAt(index).length;
			index--;
		}

		// Stop when the first row is at the top of the window.
		let above = -hiddenRows;
		for (let at = index; at >= 0 && above < height; at--) above += this.#rows.rowsAt(at).length;
		if (above < height) {
			let missing = height - above;
			while (missing > hiddenRows) {
				missing -= hiddenRows;
				index++;
				if (index > this.#rows.entries.length) return null;
				hiddenRows = this.#rows.rowsAt(index).length;
			}

			hiddenRows -= missing;
		}

		const isLast = index === this.#rows.entries.length - 1 && this.#rows.tailRows.length === 0;
		if ((isLast || index >= this.#rows.entries.length) && hiddenRows === 0) return null;
		return {position: this.#rows.entries[index]?.position ?? Number.POSITIVE_INFINITY, hiddenRows};
	}

	/** Returns the anchor that roughly centres a message in the viewport. */
	anchorAt(position: number, height: number): Anchor | null {
		const rows = this.#rows.rowsAt(indexOfPosition(this.#rows.entries, position));
		// In a tall message, scroll to the row that contains the search match.
		const match = bestMatch(rows);
		const hiddenRows = match === -1 ? 0 : rows.length - 1 - match;
		return this.scroll({position, hiddenRows}, Math.floor(height / 2), height);
	}

	/** Returns the positions of the visible messages that are long enough to fold, oldest first. */
	longMessages(anchor: Anchor | null, height: number): readonly number[] {
		const {from, below} = this.visibleRows(anchor, height);
		return this.#rows.entries
			.slice(indexOfPosition(this.#rows.entries, from), this.#rows.entries.length - below)
			.filter(entry => !isOmission(entry) && this.#rows.messageRows(entry)?.some(isFoldRow))
			.map(({position}) => position);
	}

	/** Whether part of a message's text is folded away. */
	isFolded(message: ChatMessage): boolean {
		return !this.#expanded.has(message.position) && this.#rows.messageRows(message)?.some(isFoldRow) === true;
	}

	/** Whether a viewport of `height` rows shows all rows of a message. */
	isInView(message: ChatMessage, anchor: Anchor | null, height: number): boolean {
		const {rows} = this.visibleRows(anchor, height);
		return this.#rows.messageRows(message)?.every(row => rows.includes(row)) === true;
	}

	/**
	 * Returns `anchor` if the first row of the message at `position` is visible, and otherwise an anchor that
	 * puts that row at the top of the viewport.
	 */
	anchorShowingStart(position: number, anchor: Anchor | null, height: number): Anchor | null {
		const hiddenRows = this.#rows.rowsAt(indexOfPosition(this.#rows.entries, position)).length - 1;
		const top = this.scroll({position, hiddenRows}, height - 1, height);
		if (top === null || anchor === null) return top;
		const distance = anchor.position - top.position || top.hiddenRows - anchor.hiddenRows;
		return distance < 0 && anchor.position > position ? anchor : top;
	}

	/** Returns the nearest unloaded range within `height` rows above (-1) or below (1) the anchor, if any. */
	unloadedNear(anchor: Anchor | null, by: -1 | 1, height: number): Omission | undefined {
		let {index, cut} = this.#locate(anchor);
		// Every entry has a row, so most calls need not lay out any.
		const near = this.#rows.entries.slice(Math.max(0, index - height), index + height + 1);
		if (!near.some(isUnloaded)) return undefined;
		for (let count = -cut; count <= height; index += by) {
			const entry = this.#rows.entries[index];
			if (isUnloaded(entry)) return entry;
			if (entry === undefined && (by > 0 || index < 0)) return undefined;
			count += this.#rows.rowsAt(index).length;
		}

		return undefined;
	}

	/** Finds the entry at the bottom of the viewport. An index past the last one means `tailRows`. */
	#locate(anchor: Anchor | null): {index: number; cut: number} {
		const end = {index: this.#rows.entries.length, cut: 0};
		if (anchor === null || this.#rows.entries.length === 0) return end;
		const index = indexOfPosition(this.#rows.entries, anchor.position);
		return index >= this.#rows.entries.length
			? {...end, cut: Math.min(anchor.hiddenRows, this.#rows.tailRows.length)}
			: {index, cut: Math.min(anchor.hiddenRows, this.#rows.rowsAt(index).length - 1)};
	}
}
