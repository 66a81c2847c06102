import type {ClientSnapshot} from '../../source/chat/client/client-store.ts';
import type {MonitorSnapshot} from '../../source/chat/client/monitor-store.ts';
import type {MessageRange, Presence, ReplicaEvent} from '../../source/chat/protocol/events.ts';
import {mainRoom} from '../../source/chat/state/rooms.ts';
import type {ChatMessage, Destination} from '../../source/chat/state/types.ts';
import {type SafeText, safeLine} from '../../source/common/safe-text.ts';
import type {ReplicaId, Slot} from '../../source/consensus/index.ts';
import {emptyMetrics, type LoadMetrics} from '../../source/load/load-metrics.ts';
import type {MachineChange} from '../commands/machines.ts';
import type {ReplicaState} from './cluster-view.ts';
import type {Confirmation, Fault} from './fault-dialogs.ts';
import {emptyLine, type Line} from './line-editor.ts';
import type {HistorySearch} from './message-search.ts';
import type {ScreenView} from './screen-size.ts';
import type {Key} from './terminal/key-names.ts';
import type {Mention} from './terminal/notification.ts';
import type {NickTones, ThemeName} from './theme.ts';

/** A line in the chat that only this screen shows. */
export type Notice = {
	/** Position of the last message that was here before it. It stands below that one, in order of time. */
	readonly afterPosition: number;
	/** The one that was shown. */
	readonly conversation: string;
	readonly at: number;
	readonly text: string;
	/** One notice for all `replicas` that have reported the same: `ending` follows their names. */
	readonly report?: {readonly ending: string; readonly replicas: readonly ReplicaId[]};
	/** Says what has changed since this list of people. */
	readonly people?: {readonly before: readonly Presence[]; readonly sinceMs: number};
	readonly isError: boolean;
	/** `event`: a replica has reported it, so that the events have it, too. `answer`: the user has asked for it. */
	readonly kind?: 'event' | 'answer';
};
/** An event that no replica reports: a fault command of the user, or an observed change of a replica. */
export type LocalEvent = {
	readonly at: number;
	/** Null for a fault command of the user. */
	readonly replica: ReplicaId | null;
	readonly kind: 'command' | 'down' | 'silent' | 'unseen' | 'back';
	readonly text: string;
};

/** A scroll position: the window ends in the message at `position`, without its last `hiddenRows` rows. */
export type Anchor = {readonly position: number; readonly hiddenRows: number};

export type DialogState = Confirmation & {
	readonly type: 'dialog';
	readonly selectedButton: 'cancel' | 'confirm' | 'alternative';
	/** Another way to confirm, with the last button. */
	readonly alternative?: {readonly label: string; readonly onConfirm: ConfirmedAction};
	readonly onConfirm: ConfirmedAction;
};

/** The fault that a dialog asks about, if it is injected into replicas: they can be changed in the dialog. */
export const faultIn = ({onConfirm}: DialogState) =>
	onConfirm.type === 'fault' && onConfirm.fault.kind !== 'skip' ? onConfirm.fault : null;

/** What can stand in the place of a word of the input line. */
export type Completion = {
	readonly text: string;
	readonly label: string;
	readonly description: string;
};
export type Completions = {
	readonly title: string;
	/** Start of the text that a choice replaces; it ends at the cursor. */
	readonly start: number;
	readonly choices: readonly Completion[];
};

export type Overlay =
	| DialogState
	| {readonly type: 'menu'; readonly query: string; readonly index: number}
	| {
			readonly type: 'search';
			readonly scope: 'history' | 'chat';
			readonly query: string;
			readonly index: number;
			/** Scroll position before the search, restored when it is closed. */
			readonly previousAnchor: Anchor | null;
	  };

export type LoadState = {
	readonly messages: number;
	readonly clients: number;
	/** Unix milliseconds. */
	readonly startedAt: number;
	readonly endedAt: number | null;
	readonly metrics: LoadMetrics;
	/** No new requests are sent; those in flight are awaited. */
	readonly isStopping: boolean;
	readonly summary: string | null;
};

export const startedLoad = ({
	messages,
	clients,
	startedAt,
}: Pick<LoadState, 'messages' | 'clients' | 'startedAt'>): LoadState => ({
	messages,
	clients,
	startedAt,
	endedAt: null,
	metrics: emptyMetrics,
	isStopping: false,
	summary: null,
});

/** Most frames per second for changes that the user did not cause. */
export const refreshHz = 5;

/** A room or a private conversation that is open. */
export type Conversation = {
	/** `#ops`, or `@bob`. */
	readonly name: string;
	/** Messages of others from `firstUnread` on, and whether one of them is for this user. 0 while it is shown. */
	readonly unreadCount: number;
	readonly isMentioned: boolean;
} & PerConversationState;

/** What each conversation has of its own: it is part of `UiState` for the one that is shown. */
type PerConversationState = Pick<
	UiState,
	'line' | 'historyCursor' | 'anchor' | 'firstUnread' | 'foundPosition' | 'isMuted'
>;

/** State of the user interface. The state of the cluster is in the stores of client and monitor. */
export type UiState = {
	readonly nick: string;
	/** This one, and those that the user had before. */
	readonly ownNicks: readonly string[];
	/** Why the user is away, or an empty text; null: not away. */
	readonly away: string | null;
	/** The last list of people that was compared with the one before. */
	readonly people: readonly Presence[] | null;
	/** Name of the one that is shown. */
	readonly conversation: string;
	readonly conversations: readonly Conversation[];
	/** Unread messages after this position are still to be counted; null: none before `lastPosition`. */
	readonly countedPosition: number | null;
	/** The last message that was there when this screen was opened. */
	readonly missedThrough: number;
	/** Whether the user has read this chat here before: then what has come to #main since is unread. */
	readonly isReturningUser: boolean;
	/** When the user last pressed a key, and the last message at that time. Null: the screen has no messages yet. */
	readonly lastActivity: {readonly at: number; readonly position: number} | null;
	/** What other devices of this user have reported as read, as far as it is applied. */
	readonly readMarks: ClientSnapshot['readMarks'] | null;
	readonly view: ScreenView;
	/** The last view with an input line. */
	readonly chatView: 'chat' | 'split';
	readonly line: Line;
	/** The completion popup with its selected entry; null: closed. */
	readonly popup: (Completions & {readonly index: number}) | null;
	/** Earlier input, oldest first. */
	readonly inputHistory: readonly string[];
	readonly historyCursor: {readonly index: number; readonly draft: Line} | null;
	readonly overlay: Overlay | null;
	readonly selectedReplica: ReplicaId;
	/** The user has selected no replica: the leader is selected. */
	readonly followsLeader: boolean;
	/** Mouse reports are on: the wheel scrolls, and the terminal selects text only with Shift. */
	readonly isMouseOn: boolean;
	readonly isMuted: boolean;
	readonly showsDetail: boolean;
	/** Scroll position of the chat; null: the end is followed. */
	readonly anchor: Anchor | null;
	readonly firstUnread: number | null;
	/** Position of the last message that the reducer has processed. */
	readonly lastPosition: number;
	/** Length of the chat that a replica reported, and when; null: this screen has not had all messages yet. */
	readonly logEnd: {readonly position: number; readonly sinceMs: number | null};
	readonly notices: readonly Notice[];
	/** Whether notices are shown that are neither errors nor answers. */
	readonly hasNotices: boolean;
	readonly localEvents: readonly LocalEvent[];
	/** The last event of a replica that was considered for a notice. */
	readonly lastNotifiedEvent: ReplicaEvent | null;
	readonly searchText: string;
	/** A search for messages which are not here, and the last position that was searched. */
	readonly search:
		| (HistorySearch & {
				readonly reached: number | null;
				/** It begins when the chat is here. */
				readonly isWaiting?: true;
		  })
		| null;
	readonly foundPosition: number | null;
	/** Positions of the long messages that the user has unfolded. */
	readonly expanded: ReadonlySet<number>;
	readonly log: {
		readonly slot: Slot | null;
		/** Show only slots that are a hole or a no-op on some replica. */
		readonly isIrregularOnly: boolean;
	};
	/** The slot that was looked up in the chat log, and what came: see `ReadRequest`. */
	readonly lookup: {readonly slot: Slot; readonly found: MessageRange | null} | null;
	readonly events: {readonly filter: string; readonly offset: number};
	readonly paused: {readonly monitor: MonitorSnapshot; readonly at: number} | null;
	readonly load: LoadState | null;
	readonly theme: ThemeName;
	readonly nickTones: NickTones;
	readonly toast: {readonly text: string; readonly isError: boolean; readonly expiresAt: number} | null;
	/** Until this time another Ctrl+C quits. */
	readonly quitArmedUntil: number;
	readonly sawDivergence: boolean;
	/** Last known state of each replica; null until its first status. */
	readonly replicaStates: ReadonlyArray<ReplicaState | null>;
	/** Null: the terminal does not report its focus. */
	readonly hasTerminalFocus: boolean | null;
	readonly lastConnectionDescription: string;
};

export type UiEvent =
	| {readonly type: 'key'; readonly key: Key}
	| {readonly type: 'paste'; readonly text: string}
	/** The stores changed, or time passed. */
	| {readonly type: 'storeUpdate'}
	| {readonly type: 'outcome'; readonly isOk: boolean; readonly text: SafeText}
	/** A note for a few seconds, in the last line. */
	| {readonly type: 'toast'; readonly text: string}
	/** `takenNick`: the name that was wanted, if it belongs to somebody else. */
	| {readonly type: 'renamed'; readonly nick: string; readonly takenNick: string | null}
	/** Messages that came while this screen was closed, up to a position; `isLast`: there are no others. */
	| {
			readonly type: 'missed';
			readonly messages: readonly ChatMessage[];
			readonly position: number;
			readonly isLast: boolean;
	  }
	/** A notice for the chat. */
	| {readonly type: 'notice'; readonly text: SafeText}
	| {readonly type: 'batch'; readonly load: Partial<LoadState>}
	| {readonly type: 'slotFound'; readonly found: MessageRange}
	/** The chat was searched up to this position. */
	| {readonly type: 'searched'; readonly reached: number}
	| {readonly type: 'found'; readonly position: number | null}
	/** The terminal got or lost the focus. */
	| {readonly type: 'focusChange'; readonly hasFocus: boolean}
	/** The draft as saved by the external editor. */
	| {readonly type: 'edited'; readonly text: string};

/** How something has ended that the user has asked for. */
export const outcome = (isOk: boolean, text: string): UiEvent => ({
	type: 'outcome',
	isOk,
	text: safeLine(text),
});

export type ConfirmedAction =
	| {readonly type: 'fault'; readonly fault: Fault}
	| {readonly type: 'insert'; readonly text: string}
	| {readonly type: 'machines'; readonly change: MachineChange}
	/** Removes the text of a message. */
	| {readonly type: 'redact'; readonly position: number}
	/** `leavesReplicas`: those that were started here run on. */
	| {readonly type: 'quit'; readonly leavesReplicas?: true};

export type Effect =
	| {readonly type: 'say'; readonly text: string; readonly target: Destination | undefined}
	/** Tell the others the nick, the rooms, and whether the user is away. */
	| {readonly type: 'presence'}
	/** Results in a `renamed` or an `outcome` event. */
	| {readonly type: 'rename'; readonly nick: string}
	| Exclude<ConfirmedAction, {type: 'insert'}>
	/** Load messages next to a position: earlier (-1) or later ones. */
	| {readonly type: 'loadHistory'; readonly position: number; readonly by: -1 | 1}
	/** Read the messages after one position, up to another; results in `missed` events. */
	| {readonly type: 'readMissed'; readonly after: number; readonly through: number}
	/** Look up a slot in the chat log; results in a `slotFound` event. */
	| {readonly type: 'lookUp'; readonly slot: Slot}
	/** Search the whole chat, instead of the search before; results in `searched` and `found` events. */
	| {readonly type: 'search'; readonly search: HistorySearch}
	| {readonly type: 'stopSearch'}
	/** The end of the chat is shown again: no search, and no old messages are needed. */
	| {readonly type: 'atEnd'}
	| {readonly type: 'forget'; readonly key: number}
	/** Withdraw a message that was not sent yet. */
	| {readonly type: 'withdraw'; readonly key: number}
	| {readonly type: 'saveInput'; readonly text: string}
	| {readonly type: 'batch'; readonly messages: number; readonly clients: number; readonly nick: string}
	| {readonly type: 'stopBatch'}
	/** Results in a `toast` event. The description ends a sentence: `copied the message`. */
	| {readonly type: 'copy'; readonly text: string; readonly description: string}
	/** Print a text below the output of the shell, until a key is pressed. */
	| {readonly type: 'plainView'; readonly text: string}
	/** Open the external editor; it results in an `edited` event. */
	| {readonly type: 'edit'; readonly text: string}
	/** Present a scenario in this terminal, or all cases; it results in an `outcome` event. */
	| {readonly type: 'demo'; readonly scenario: string | null}
	/** Write a new file; it results in an `outcome` event. */
	| {readonly type: 'save'; readonly path: string; readonly text: string}
	| {readonly type: 'connect'; readonly id: ReplicaId}
	| {readonly type: 'mouse'; readonly isOn: boolean}
	/** `mention`: the message that is the reason; terminals that can show it as a notification. */
	| {readonly type: 'bell'; readonly mention?: Mention}
	| {readonly type: 'redraw'}
	| {readonly type: 'suspend'};

export type UpdateResult = {readonly state: UiState; readonly effects: readonly Effect[]};

export const newConversation = (name: string): Conversation => ({
	name,
	unreadCount: 0,
	isMentioned: false,
	line: emptyLine,
	historyCursor: null,
	anchor: null,
	firstUnread: null,
	foundPosition: null,
	isMuted: false,
});

/** What a conversation has of its own. */
export const perConversationStateOf = (from: PerConversationState): PerConversationState => ({
	line: from.line,
	historyCursor: from.historyCursor,
	anchor: from.anchor,
	firstUnread: from.firstUnread,
	foundPosition: from.foundPosition,
	isMuted: from.isMuted,
});

export const initialUiState = ({
	conversations: [shown = newConversation(mainRoom), ...others] = [],
	...given
}: Pick<UiState, 'nick' | 'view' | 'theme' | 'inputHistory'> &
	Partial<Pick<UiState, 'conversations' | 'countedPosition'>>): UiState => ({
	countedPosition: null,
	...given,
	...perConversationStateOf(shown),
	conversation: shown.name,
	conversations: [{...shown, unreadCount: 0, isMentioned: false}, ...others],
	missedThrough: 0,
	isReturningUser: false,
	lastActivity: null,
	readMarks: null,
	ownNicks: [given.nick],
	nickTones: new Map(),
	away: null,
	people: null,
	chatView: given.view === 'chat' ? 'chat' : 'split',
	popup: null,
	overlay: null,
	selectedReplica: 0,
	followsLeader: true,
	isMouseOn: false,
	showsDetail: false,
	lastPosition: 0,
	logEnd: {position: 0, sinceMs: null},
	notices: [],
	hasNotices: true,
	localEvents: [],
	lastNotifiedEvent: null,
	searchText: '',
	search: null,
	expanded: new Set(),
	log: {slot: null, isIrregularOnly: false},
	lookup: null,
	events: {filter: '', offset: 0},
	paused: null,
	load: null,
	toast: null,
	quitArmedUntil: 0,
	sawDivergence: false,
	replicaStates: [],
	hasTerminalFocus: null,
	lastConnectionDescription: '',
});
