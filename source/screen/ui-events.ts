/** What the reducer reacts to: the user's input, changes in the stores, and the results of effects. */
import type {MessageRange, Profile, ReadRequest} from '../chat/model/protocol/events.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {type SafeText, safeLine} from '../common/text/safe-text.ts';
import type {WaitingCommand} from './effects.ts';
import type {KeyboardEvent} from './keyboard-events.ts';
import type {ScreenView} from './screen-size.ts';
import type {IgnoredPeople, LoadState} from './state.ts';
import type {Background} from './text/theme.ts';

export type UiEvent =
	| KeyboardEvent
	/** Precedes input that was typed before the first frame, and so without a sight of the saved draft. */
	| {readonly type: 'typedAhead'}
	/** Input that may have been either typed or pasted. */
	| {readonly type: 'ambiguousInput'; readonly events: readonly KeyboardEvent[]}
	/** The user switched screens with a button on the web page. */
	| {readonly type: 'showView'; readonly view: ScreenView}
	/** The user chose a conversation from the menu of the web page. */
	| {readonly type: 'showConversation'; readonly name: string}
	/** The user scrolled the web page's terminal by wheel or touch; negative `rows` go back. */
	| {readonly type: 'scroll'; readonly rows: number}
	/** The user tapped the last row of a folded message on the web page. They are counted from the bottom. */
	| {readonly type: 'unfold'; readonly fromEnd: number}
	/** A store changed, or the clock ticked. */
	| {readonly type: 'storeUpdate'}
	| {readonly type: 'outcome'; readonly isOk: boolean; readonly text: SafeText}
	/** A message shown in the bottom row for a few seconds. */
	| {readonly type: 'toast'; readonly text: string}
	/** The user's nick changed. `takenNick` is the requested nick if another user already owns it. */
	| {readonly type: 'renamed'; readonly nick: string; readonly takenNick: string | null}
	/** The user's names or devices may have changed. */
	| {readonly type: 'profile'; readonly profile: Profile}
	/** The person whom an `ignore` effect has asked for. */
	| {readonly type: 'ignoredFound'; readonly person: string; readonly nick: string}
	/** The ignored people as the device has stored them, possibly in another window. */
	| {readonly type: 'ignoredLoaded'; readonly ignored: IgnoredPeople}
	/** The saved positions are from another cluster. Precedes the first message. */
	| {readonly type: 'restored'}
	/** A page of messages missed while the TUI was closed, up to `position`. `isLast` marks the final page. */
	| {
			readonly type: 'missed';
			readonly messages: readonly ChatMessage[];
			readonly position: number;
			readonly isLast: boolean;
	  }
	| {readonly type: 'notice'; readonly text: SafeText; readonly isPinned?: true}
	| {readonly type: 'replicasStarting'; readonly text: SafeText}
	| {readonly type: 'batch'; readonly load: Partial<LoadState>}
	/** The message that a command refers to has been loaded. */
	| {readonly type: 'originalLoaded'; readonly command: WaitingCommand}
	| {readonly type: 'slotFound'; readonly found: MessageRange}
	/** The answer to a `readMatches` effect. `range` is null if the log could not be read. */
	| {
			readonly type: 'matches';
			readonly query: string;
			readonly request: ReadRequest;
			readonly range: MessageRange | null;
	  }
	/** Search progress: the history has been searched as far as position `reached`. */
	| {readonly type: 'searched'; readonly reached: number}
	| {readonly type: 'found'; readonly position: number | null}
	| {readonly type: 'focusChange'; readonly hasFocus: boolean}
	| {readonly type: 'background'; readonly background: Background}
	/** The draft as saved by the external editor. */
	| {readonly type: 'edited'; readonly conversation: string; readonly text: string};

export const outcome = (isOk: boolean, text: string): UiEvent => ({
	type: 'outcome',
	isOk,
	text: safeLine(text),
});
