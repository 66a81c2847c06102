import type {ReplicaId} from '../../consensus/index.ts';
import type {ClusterConfig} from '../cluster.ts';
import type {KnownReplicas, Redactions} from '../protocol/events.ts';
import type {ChatMessage} from '../state/types.ts';
import type {ConnectionStatus} from './client-store.ts';
import type {Credentials} from './credentials.ts';
import type {LogReadsOptions} from './log-reads.ts';
import type {SubscriptionStart} from './subscription.ts';

export type ClientOptions = LogReadsOptions & {
	readonly cluster: ClusterConfig;
	/** The identity and the rights of the user. Default: a new identity; with `connect`, the user who runs this program. */
	readonly credentials?: Credentials;
	/** The replica to try first. Default 0, which is the first leader. */
	readonly via?: ReplicaId;
	/** Where to begin to follow the chat; null or absent: it is not followed. */
	readonly subscribeFrom?: SubscriptionStart | null;
	/** New messages, each once and in order. The store has only the latest ones, a little later. */
	readonly onMessages?: (messages: readonly ChatMessage[]) => void;
	/** Also pass edits, deletions and reactions to `onMessages`; see `isAmendment` and `amend`. Default: false. */
	readonly withAmendments?: boolean;
	/** These messages have lost their texts, perhaps long ago. */
	readonly onRedacted?: (redactions: Redactions) => void;
	/** State or description changed. */
	readonly onConnectionStatus?: (connection: ConnectionStatus) => void;
	/** After this, an unanswered request is sent to another replica. Default 1,500. */
	readonly requestTimeoutMs?: number;
	/** Calls `onTimeout` if requests are pending and none is acknowledged for this long. Default: never. */
	readonly timeoutMs?: number;
	/**
	 * The log shows another message than the one of this client that was acknowledged there. So a replica is faulty, or
	 * another program poses as one. Only with a subscription.
	 */
	readonly onMismatch?: (reason: string) => void;
	/** Machines have come or gone. What is given here finds them at the next start: see `withReplicas`. */
	readonly onReplicas?: (replicas: KnownReplicas) => void;
	/** Other people whose sessions this client has may not read the chat any more. See `personIdOf`. */
	readonly onPeopleDenied?: (people: readonly string[]) => void;
	/** Called at most once. The client continues until it is closed. */
	readonly onTimeout?: (reason: 'unreachable' | 'no quorum') => void;
};
