/** The modes of the screen, each with the state that it needs for as long as it has the keyboard. */
import type {ChatMessage} from '../chat/model/state/types.ts';
import type {ConfirmedAction} from './effects.ts';
import type {KeyboardEvent} from './keyboard-events.ts';
import type {Confirmation} from './slash-commands/fault-dialogs.ts';

export type Question = Confirmation & {
	/** An optional third button with an action of its own. */
	readonly alternative?: {readonly label: string; readonly onConfirm: DialogAction};
	readonly onConfirm: DialogAction;
};

export type DialogState = Question & {
	readonly type: 'dialog';
	readonly selectedButton: 'cancel' | 'confirm' | 'alternative';
	/** A `y` or `n` that was typed at a question about a message. It becomes text only if more text follows. */
	readonly letter?: string;
};

/**
 * A dialog button's action. `submit` enters the input line as a message or a command, whatever it starts
 * with.
 */
type DialogAction = ConfirmedAction | {readonly type: 'submit'; readonly as: 'message' | 'command'};

/** Input that waits until the user says how it was entered; see `update/ambiguous-input.ts`. */
export type AmbiguousInput = {
	readonly type: 'ambiguous';
	/** The mode in which the input arrived, and in which it is replayed. */
	readonly previous: Mode;
	readonly events: readonly KeyboardEvent[];
	/** The selected answer. There is no default, because the user may still be typing. */
	readonly choice: 'typed' | 'pasted' | null;
};

/** Returns the dialog's fault if it targets replicas, which the user can then change; otherwise null. */
export const faultIn = ({onConfirm}: DialogState) =>
	onConfirm.type === 'fault' && onConfirm.fault.kind !== 'skip' ? onConfirm.fault : null;

/** A candidate for completing a word in the input line. */
export type Completion = {
	readonly text: string;
	readonly label: string;
	readonly description: string;
};
export type Completions = {
	readonly title: string;
	/** Start index of the text that a choice replaces, which extends to the cursor. */
	readonly start: number;
	readonly choices: readonly Completion[];
	/** Part of a slash `command`, or a word in a message: `requested` with Tab, or `suggested` after `@`. */
	readonly kind: 'command' | 'requested' | 'suggested';
};

/** The list of search results; see `search-results.ts`. */
export type SearchState = {
	readonly type: 'search';
	readonly query: string;
	/** The position of the selected result; null selects the newest. */
	readonly selected: number | null;
	/** The matches that the replica has sent. */
	readonly found: readonly ChatMessage[];
	/**
	 * The replica has yet to search the messages between these positions. A thread is read upward from `after`.
	 */
	readonly after: number;
	/** Null stands for the end of the chat. */
	readonly before: number | null;
	/** Whether a request is unanswered. It may be for an earlier query. */
	readonly isReading: boolean;
	readonly hasFailed: boolean;
};

/** The owner of the keyboard. In `normal` mode, that is the input line or the panes of the view. */
export type Mode =
	| {readonly type: 'normal'}
	| (Completions & {readonly type: 'popup'; readonly index: number})
	/** A message is selected. While `isReacting`, a digit chooses a reaction to it. */
	| {readonly type: 'message'; readonly position: number; readonly isReacting?: true}
	/** The command menu, or a search of the input history. */
	| {readonly type: 'menu' | 'history'; readonly query: string; readonly index: number}
	| DialogState
	| SearchState
	| AmbiguousInput;
export type ModeOf<Type> = Mode & {readonly type: Type};

export const normalMode: Mode = {type: 'normal'};
