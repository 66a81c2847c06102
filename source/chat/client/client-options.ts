import type {ReplicaId, Slot} from '../../consensus/index.ts';
import type {ClusterConfig} from '../model/configuration/cluster.ts';
import type {Credentials} from '../model/people/credentials.ts';
import type {KnownReplicas, Profile, Redactions} from '../model/protocol/events.ts';
import type {ChatMessage} from '../model/state/types.ts';
import type {ClientEnvironment} from './client-environment.ts';
import type {ClientError} from './client-error.ts';
import type {ClientLimits} from './limits.ts';
import type {LogReadsOptions} from './reading/log-reads.ts';
import type {SubscriptionStart} from './reading/subscription.ts';
import type {OutboxFile} from './session/outbox.ts';
import type {ConnectionStatus} from './store/client-store.ts';

export type ClientOptions = LogReadsOptions & {
	readonly cluster: ClusterConfig;
	/** The clock, randomness and network. Default: the system's. */
	readonly environment?: ClientEnvironment;
	/** How many messages the client keeps and searches. Default: `defaultClientLimits`. */
	readonly limits?: ClientLimits;
	/**
	 * The user's identity and rights. Default: a new identity or, with `connect`, the current user's identity.
	 */
	readonly credentials?: Credentials;
	/** Called when the user's names and devices are first known, and when they may have changed. */
	readonly onProfile?: (profile: Profile) => void;
	/** Keeps the store's pending messages across restarts; see `Outbox`. Default: they are not kept. */
	readonly outbox?: OutboxFile | undefined;
	/**
	 * Finds out whom a name has stood for before the first message is sent to it, so that the log declines the
	 * message if the name has changed hands since. Default: false.
	 */
	readonly readsCorrespondents?: boolean;
	/** The replica to try first. Default: 0, the initial leader. */
	readonly via?: ReplicaId;
	/**
	 * Returns a slot that a replica must have applied before the client moves to it. A gateway passes that of
	 * its latest login, because a replica that does not know a user yet silently omits their private messages.
	 * Default: none.
	 */
	readonly minSlot?: () => Slot;
	/** Where to start the subscription. If null or omitted, the client receives no messages. */
	readonly subscribeFrom?: SubscriptionStart | null;
	/**
	 * Called with new messages, exactly once and in order. Unlike the store, which keeps only recent messages
	 * and throttles its updates, it sees every message immediately. It needs `subscribeFrom`, and is not
	 * awaited.
	 */
	readonly onMessages?: (messages: readonly ChatMessage[]) => void;
	/**
	 * Also pass edits, deletions and reactions to `onMessages`; see `isAmendment` and `amend`. Default: false.
	 */
	readonly withAmendments?: boolean;
	/**
	 * Permits writing in groups, whose messages arrive in any case: private conversations of more than two
	 * people. Default: false, because a program may assume that only the author reads its answer to a private
	 * message.
	 */
	readonly withGroups?: boolean;
	/** Keeps the nicks of all guests in the store, which costs a packet for each new guest. Default: false. */
	readonly withGuests?: boolean;
	/** Called with redacted messages, including some that were redacted before this client connected. */
	readonly onRedacted?: (redactions: Redactions) => void;
	/** Called when the connection's state or description changes. */
	readonly onConnectionStatus?: (connection: ConnectionStatus) => void;
	/**
	 * Called when the replicas turn the client away, and again if their reason changes. Calls fail with the
	 * same code. The client keeps dialing until it is closed, and works again if access returns.
	 *
	 * A new certificate is not a denial, because any stranger could present one. The client then stays offline,
	 * and only `connection.description` in its store says why.
	 */
	readonly onDenied?: ((error: ClientError) => void) | undefined;
	/**
	 * Called at most once, when a replica first delays a request because the user's own write budget, or that
	 * of their network, is used up. The client stays online, and its messages are sent as the budget refills.
	 */
	readonly onThrottled?: ((share: 'person' | 'network') => void) | undefined;
	/** Milliseconds after which an unanswered request is retried on another replica. Default: 1,500. */
	readonly requestTimeoutMs?: number;
	/**
	 * Calls `onTimeout` if messages are pending and none is acknowledged for this many milliseconds. Default:
	 * never.
	 */
	readonly timeoutMs?: number;
	/** Suspends `timeoutMs` while messages wait for a slot that the leader has skipped. Default: false. */
	readonly waitsForSkips?: boolean;
	/**
	 * Called if the log holds a different message at a position that was acknowledged to this client, which
	 * means that a replica is faulty or an impostor. Requires a subscription.
	 */
	readonly onMismatch?: (reason: string) => void;
	/**
	 * Called when the replica list changes. Store it and pass it to `withReplicas` to find the replicas next
	 * time.
	 */
	readonly onReplicas?: (replicas: KnownReplicas) => void;
	/** Called with the device ids (see `deviceIdOf`) of other users whom the replica does not serve. */
	readonly onPeopleDenied?: (people: readonly string[]) => void;
	/** Called at most once, when `timeoutMs` expires. The client keeps retrying until it is closed. */
	readonly onTimeout?: (reason: 'unreachable' | 'no quorum') => void;
};
