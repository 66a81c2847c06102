import type {ClientSnapshot} from '../../../source/chat/client/client-store.ts';
import type {ReadRequest} from '../../../source/chat/protocol/events.ts';
import type {MessageKind} from '../../../source/chat/state/rooms.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import type {ArgumentType} from '../../arguments/argument-types.ts';
import type {ScreenInput} from '../cluster-view.ts';
import type {Completion, UiState, UpdateResult} from '../state.ts';

/**
 * Where a key has a meaning. `line`: views with an input line, where letters write. `panes`: all others, where letters act.
 * `dialog`, `menu` and `search` exclude the rest; otherwise the most specific place comes first.
 */
export type KeyScope =
	| 'anywhere'
	| 'line'
	| 'popup'
	| 'panes'
	| 'monitor'
	| 'log'
	| 'events'
	| 'batch'
	| 'dialog'
	| 'menu'
	| 'search';

export type SlashArgument = {
	readonly name: string;
	readonly isOptional?: true;
	/** It is the rest of the line, and not one word. `replicas`: several ids, or `all`. */
	readonly rest?: 'text' | 'replicas';
	/** Makes it a number. Ids of replicas are below `idLimit`. */
	readonly number?: (idLimit: number) => ArgumentType<number>;
	/** What Tab offers. `earlier`: the arguments before this one. */
	readonly choices?: (
		state: UiState,
		input: ScreenInput,
		earlier: readonly string[],
	) => readonly Completion[];
};

export type ParsedValues = {
	/** Checked values by argument name: ids and slots as numbers, shares from 0 to 1. */
	readonly numbers: Readonly<Record<string, number>>;
	readonly texts: Readonly<Record<string, string>>;
	readonly ids?: readonly ReplicaId[] | 'all';
	/** `/kill r1!`: no question, unless the service would stop. */
	readonly skipConfirmation?: true;
	/** The whole command was typed into the input line, and not chosen by a key or in the list of commands. */
	readonly isTyped?: true;
};
export type CommandContext = ParsedValues & {readonly state: UiState; readonly input: ScreenInput};

/**
 * Everything about a command: the input line, its completion, keys, the list of commands, line mode and docs/keys.md are
 * made from it.
 */
export type SlashCommand = {
	readonly description: string;
	/** None by default. */
	readonly arguments?: readonly SlashArgument[];
	/** Needed if there are arguments. */
	readonly example?: string;
	readonly aliases?: readonly string[];
	readonly keys?: Readonly<Partial<Record<KeyScope, readonly string[]>>>;
	/** What the last line of the screen says beside its key. */
	readonly hint?: string;
	/** Asks before it acts. */
	readonly needsConfirmation?: true;
	/** Sends a message or injects a fault: refused with --read-only. */
	readonly isWrite?: true;
	/** Only those who run the replicas can use it, so members do not see it. */
	readonly needsSecret?: true;
	/** Why it cannot be done now; null if it can. */
	readonly refusal?: (context: CommandContext) => string | null;
	readonly run: (context: CommandContext) => UpdateResult;
	/** Without it, the command needs the full screen. */
	readonly runInLineMode?: (context: LineContext) => LineResult;
};

/** What somebody in line mode has chosen. */
export type LineState = {
	readonly nick: string;
	/** Where this person writes: a room, or `@bob`. */
	readonly room: string;
	/** Those that are printed, beside private messages. */
	readonly rooms: readonly string[];
	/** See `Presence`. */
	readonly away: string | null;
};
export type LineContext = {
	readonly state: LineState;
	readonly client: ClientSnapshot;
	readonly texts: Readonly<Record<string, string>>;
	/** How to see the state of all replicas. */
	readonly monitorAdvice: string;
};
type LineMessage = {
	readonly text: string;
	readonly room?: string;
	readonly kind?: MessageKind | undefined;
};
export type LineResult = {
	readonly state?: Partial<LineState>;
	/** To read; undefined if the line is wrong. */
	readonly wanted?: ReadRequest | undefined;
	/** To say in the chat. */
	readonly message?: LineMessage;
	/** To print. */
	readonly lines?: readonly string[];
	readonly quits?: true;
};
