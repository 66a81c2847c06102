/** The effects that the reducer asks its host to perform. Their results come back as a `UiEvent`. */
import type {ReadRequest} from '../chat/model/protocol/events.ts';
import type {Destination, Target} from '../chat/model/state/types.ts';
import type {SafeText} from '../common/text/safe-text.ts';
import type {ReplicaId, Slot} from '../consensus/index.ts';
import type {KeyboardEvent} from './keyboard-events.ts';
import type {HistorySearch} from './message-search.ts';
import type {Fault} from './slash-commands/fault-dialogs.ts';

export type NotifiedMessage = {readonly nick: string; readonly text: string; readonly target?: Target};

/** A slash command that runs once the message that it refers to has been loaded. */
export type WaitingCommand = {
	readonly name: 'reply' | 'edit' | 'delete' | 'react';
	readonly conversation: string;
	readonly numbers: Readonly<Record<string, number>>;
	readonly texts: Readonly<Record<string, string>>;
	readonly skipConfirmation?: true;
};

export type ConfirmedAction =
	| {readonly type: 'fault'; readonly fault: Fault}
	| {readonly type: 'redact'; readonly position: number}
	/** Sends a message, a reply or an amendment. */
	| {readonly type: 'say'; readonly text: string; readonly target?: Destination | undefined}
	/** Quit. With `leavesReplicas`, the replicas started by this process keep running. */
	| {readonly type: 'quit'; readonly leavesReplicas?: true};

export type Effect =
	/** Publish the user's nick, rooms and away status. */
	| {readonly type: 'presence'}
	/** Change the user's nick; results in a `renamed` or an `outcome` event. */
	| {readonly type: 'rename'; readonly nick: string}
	/** Find out who has a nick, in order to ignore them; results in an `ignoredFound` or an `outcome` event. */
	| {readonly type: 'ignore'; readonly nick: string}
	| ConfirmedAction
	/** Dispatch input that was deferred. The screen controller runs this effect itself. */
	| {readonly type: 'replay'; readonly events: readonly KeyboardEvent[]}
	/** Load the messages before (-1) or after (1) a position. */
	| {readonly type: 'loadHistory'; readonly position: number; readonly by: -1 | 1}
	/** Load a single message. With `command`, results in an `originalLoaded` event. */
	| {readonly type: 'loadOriginal'; readonly position: number; readonly command?: WaitingCommand}
	/** Read the messages in the range (`after`, `through`]; results in `missed` events. */
	| {
			readonly type: 'readMissed';
			readonly after: number;
			readonly through: number;
			readonly withOlder?: true;
	  }
	/** Look up a slot in the chat log; results in a `slotFound` event. */
	| {readonly type: 'lookUp'; readonly slot: Slot}
	/** Read one part of the results of the search `query`; results in a `matches` event. */
	| {readonly type: 'readMatches'; readonly query: string; readonly request: ReadRequest}
	/** Search the full history, in place of any running search; results in `searched` and `found` events. */
	| {readonly type: 'search'; readonly search: HistorySearch}
	| {readonly type: 'stopSearch'}
	/** The view is back at the newest message: cancel any search and release old history. */
	| {readonly type: 'atEnd'}
	| {readonly type: 'forget'; readonly key: number}
	/** Withdraw a message that is still queued. */
	| {readonly type: 'withdraw'; readonly key: number}
	| {readonly type: 'batch'; readonly messages: number; readonly clients: number; readonly nick: string}
	| {readonly type: 'stopBatch'}
	/** Copy text to the clipboard. `description`, such as `3 lines`, goes into the resulting toast. */
	| {readonly type: 'copy'; readonly text: SafeText; readonly description: string}
	/** Print text on the terminal's normal screen and wait for a key. */
	| {readonly type: 'plainView'; readonly text: string}
	/** Open the external editor; results in an `edited` event. */
	| {readonly type: 'edit'; readonly conversation: string; readonly text: string}
	/** Run a demo scenario (all cases if null) in this terminal; results in an `outcome` event. */
	| {readonly type: 'demo'; readonly scenario: string | null}
	/** Write a new file; results in an `outcome` event. */
	| {readonly type: 'save'; readonly path: string; readonly text: string}
	| {readonly type: 'connect'; readonly id: ReplicaId}
	| {readonly type: 'mouse'; readonly isOn: boolean}
	/** Ring the bell, and show `message` as a desktop notification if possible. */
	| {readonly type: 'bell'; readonly message?: NotifiedMessage}
	/** Draws the whole screen again. With the theme `auto`, also asks the terminal for its background. */
	| {readonly type: 'redraw'}
	| {readonly type: 'suspend'};
