import type {Slot, Value} from '../../consensus/index.ts';
import type {LogPoint, ValueParser} from '../../replication/index.ts';
import {chatValues} from '../protocol/value-codec.ts';
import {decodeLogLines, type LogLine} from '../state/log-lines.ts';
import {ReplicatedState, type StateSnapshot} from '../state/replicated-state.ts';
import type {Request} from '../state/types.ts';

/** The part of `ReplicatedState` that is needed to copy a chat. */
export type SourceState<Command, Line> = Pick<ReplicatedState, 'end' | 'state'> & {
	apply(slot: Slot, value: Value<Command>): {readonly logText: string};
	replay(lines: readonly Line[], end: LogPoint): void;
};

/** How the files of one log version are read, and the rules by which their contents take effect. */
export type SourceFormat<Command = unknown, Line = unknown> = {
	/** The format of the file `meta`. Default: the current one. */
	readonly storageFormat?: number;
	readonly values: ValueParser<Command>;
	/** Decodes complete lines of a chat.log. Returns undefined if any is invalid. */
	decodeLines(text: string): readonly Line[] | undefined;
	/** Only the current format is ever given a snapshot, since `readStateCache` ignores older ones. */
	createState(sessions: number, from?: StateSnapshot): SourceState<Command, Line>;
};

export const currentFormat: SourceFormat<Request, LogLine> = {
	values: chatValues,
	decodeLines: decodeLogLines,
	createState: (sessions, from) => new ReplicatedState({sessions}, from),
};
