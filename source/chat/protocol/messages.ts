import type * as core from '../../consensus/index.ts';
import type {Slot} from '../../consensus/index.ts';
import type {RedactedSlot} from '../state/redaction.ts';
import type {Request} from '../state/types.ts';

/** From a replica that is too far behind: the chat log from this byte on. It is the same on all replicas. */
export type LogBytesRequest = {readonly type: 'logBytesRequest'; readonly fromByte: number};

/** The answer. */
export type LogBytes = {
	readonly type: 'logBytes';
	readonly fromByte: number;
	/** A character for each byte. */
	readonly data: string;
	/** The hash chain after them; null if more of them must come before they can be checked. */
	readonly hash: string | null;
	/** The length of the sender's log. */
	readonly logBytes: number;
	/** The slots among them, or begun there, that have lost texts. */
	readonly redacted?: readonly RedactedSlot[];
};

/** The hash chain after this slot, as 64 hex digits, for comparison. */
export type LogHash = {readonly type: 'logHash'; readonly slot: Slot; readonly hash: string};

/** These messages are for the service, not for the core. */
export type LogMessage = LogBytesRequest | LogBytes | LogHash;

/** Everything that replicas of the chat send each other. */
export type Message = core.Message<Request> | LogMessage;

/** What a replica tells its peers about its storage. */
export type StorageClaim = {
	readonly storageId: string;
	/** The length of its journal, by which an older copy is recognised. */
	readonly durableRecords: number;
	/** Random, of this process. */
	readonly run: string;
};
