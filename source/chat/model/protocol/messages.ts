import type {Slot} from '../../../consensus/index.ts';
import type {PeerMessage} from '../../../replication/index.ts';
import type {RedactedSlot} from '../state/redaction.ts';
import type {Request} from '../state/types.ts';

/** A lagging replica's request for the chat log, which is identical on all replicas. */
export type LogBytesRequest = {readonly type: 'logBytesRequest'; readonly fromByte: number};

/** The response to a `LogBytesRequest`: one chunk of the chat log. */
export type LogBytes = {
	readonly type: 'logBytes';
	readonly fromByte: number;
	/** The bytes, as a Latin-1 string. */
	readonly data: string;
	/** The log hash after this chunk, or null if more data must follow before it can be verified. */
	readonly hash: string | null;
	/** The length of the sender's log in bytes. */
	readonly logBytes: number;
	/** See `ReplicaListState.restoredAt`; 0 if the sender's cluster was not restored. */
	readonly restoredAt: Slot;
	/** The slots with redacted texts that overlap this chunk. */
	readonly redacted?: readonly RedactedSlot[];
};

/** The state-transfer messages of the chat. */
export type LogTransfer = LogBytesRequest | LogBytes;

export type ChatPeerMessage = PeerMessage<Request, LogTransfer>;
