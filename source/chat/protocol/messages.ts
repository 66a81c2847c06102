import type {Slot} from '../../consensus/index.ts';
import type {PeerMessage} from '../../replication/index.ts';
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
	/** See `ReplicaListState.restoredAt`; 0 if the sender's cluster was not restored. */
	readonly restoredAt: Slot;
	/** The slots among them, or begun there, that have lost texts. */
	readonly redacted?: readonly RedactedSlot[];
};

/** The state-transfer messages of the chat. */
export type LogTransfer = LogBytesRequest | LogBytes;

/** Everything that replicas of the chat send each other. */
export type ChatPeerMessage = PeerMessage<Request, LogTransfer>;
