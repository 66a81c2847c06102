/** The maximum number of times that each event may occur. Within these bounds, every ordering is explored. */
type Bounds = {
	/** The number of views per epoch, from 0 to `views` - 1. */
	readonly views: number;
	/** How many times each of the two clients may submit its one message, to any replica. */
	readonly submissions: readonly [number, number];
	/** The number of crashes. A crashed replica may restart at any time. */
	readonly crashes: number;
	/** How many times a replica may be told that its connection to the leader has closed. */
	readonly suspicions: number;
	/** How many times a replica may start an election without suspecting the leader. */
	readonly campaigns: number;
	readonly heartbeats: number;
	/** How many times a packet may be duplicated. Loss needs no bound, because delivery is always optional. */
	readonly duplicates: number;
	/** How many times a lagging replica may request the log from a peer without waiting for heartbeats. */
	readonly logRequests: number;
	/** How many times a replica may start a new journal at the end of its chat log. */
	readonly checkpoints: number;
	/** How many times the leader may be told to skip its next slot, or to fill the slots that it skipped. */
	readonly faultCommands: number;
};

/** An initial state, and the bounds of the search from it. */
export type Scope = Bounds & {
	/** The nodes: `2b` is replica 2 with storage b. All of them run, even two with the same replica id. */
	readonly nodes: string;
	/** How many of the nodes, counted from the first, are the initial voters. */
	readonly firstVoters: number;
	/** The changes of voters. Each is proposed once, by any leader, in any order. */
	readonly changes: readonly string[];
	/**
	 * The state from which the search starts:
	 *
	 * - nothing: no replica has ever run.
	 * - leader: replica 0 leads view 0, and a client's submission opens its session.
	 * - sessions: like `leader`, but both clients already have sessions.
	 * - vote: after `sessions`, replica 0 crashed during a write, and only replica 2 has its proposal. Replica
	 *   1 leads view 1 with replica 0's promise, unaware of that proposal.
	 */
	readonly initialState: 'nothing' | 'leader' | 'sessions' | 'vote';
	/**
	 * How writes interleave. 'first': a write completes, or a crash interrupts it, before the replica does
	 * anything else. 'concurrent': other steps may happen during a write.
	 */
	readonly writes: 'first' | 'concurrent';
};

const baseScope: Scope = {
	nodes: '0a 1a 2a',
	firstVoters: 3,
	changes: [],
	initialState: 'sessions',
	writes: 'first',
	views: 1,
	submissions: [0, 0],
	crashes: 0,
	suspicions: 0,
	campaigns: 0,
	heartbeats: 0,
	duplicates: 0,
	logRequests: 0,
	checkpoints: 0,
	faultCommands: 0,
};
/**
 * The base scope for changes of voters. The number of views is effectively bounded by the number of
 * elections.
 */
const epochScope: Scope = {...baseScope, initialState: 'leader', views: 10};
const two: Scope = {...epochScope, nodes: '0a 1a', firstVoters: 2};
const one: Scope = {...two, firstVoters: 1};

/** Scopes small enough to be searched exhaustively, or nearly so, within seconds. */
const quick = {
	/** The first election. */
	firstElection: {...baseScope, initialState: 'nothing', views: 2, crashes: 1, heartbeats: 1},
	/** One message, and one crash at any time. */
	message: {...baseScope, submissions: [1, 0], crashes: 1},
	/** A message is submitted twice, and a packet is duplicated. */
	again: {...baseScope, submissions: [2, 0], duplicates: 1},
	/** Other steps happen during a write, and the entries that queue up share the next write. */
	writes: {...baseScope, writes: 'concurrent', submissions: [1, 0], crashes: 1},
	/** The leader changes while a message is in transit. */
	succession: {...baseScope, submissions: [1, 0], views: 2, suspicions: 2},
	/** Two leader changes. */
	views: {...baseScope, views: 3, suspicions: 4},
	/** The leader skips a slot, and fills it later or leaves it to the next leader. */
	skip: {...baseScope, submissions: [1, 0], views: 2, suspicions: 2, faultCommands: 2},
	/** A vote that only one replica holds conflicts with the decisions of a later view. */
	vote: {...baseScope, initialState: 'vote', submissions: [0, 1], views: 3, suspicions: 2},
	/** One replica compacts decided slots that another has not learned. */
	checkpoint: {...baseScope, checkpoints: 1, crashes: 1, heartbeats: 2},
	/** The cluster grows from one voter to two. */
	grow: {...one, changes: ['0a 1a'], submissions: [1, 0], logRequests: 1, crashes: 1, campaigns: 1},
	/** The cluster shrinks from two voters to one; the leader either stays or is removed. */
	shrink: {...two, changes: ['0a'], submissions: [1, 0], campaigns: 1},
	leaderLeaves: {...two, changes: ['1a'], submissions: [1, 0], campaigns: 1},
	/** The only voter hands over to another replica. */
	move: {...one, changes: ['1a'], submissions: [1, 0], logRequests: 1, crashes: 1, campaigns: 1},
	/** Replica 1's new storage gets the vote while its old storage is still running. */
	loss: {
		...two,
		nodes: '0a 1a 1b',
		changes: ['0a 1b'],
		submissions: [1, 0],
		logRequests: 1,
		campaigns: 1,
	},
	/** Two concurrent changes of voters, proposed by different leaders. */
	rivals: {...two, changes: ['0a', '1a'], campaigns: 2},
	/** Two consecutive changes of voters. */
	twice: {...one, changes: ['0a 1a', '1a'], logRequests: 2, crashes: 1, campaigns: 1},
	/** Skipped slots before and after the end of an epoch. */
	holes: {...two, changes: ['0a'], submissions: [1, 0], faultCommands: 1, campaigns: 1},
	/** Checkpoints before and after the end of an epoch. */
	endAndCheckpoints: {...two, changes: ['0a'], submissions: [1, 0], checkpoints: 2, crashes: 1},
} as const satisfies Record<string, Scope>;

/** Larger scopes, for long runs. */
const long = {
	/** Two messages race, and one of them is submitted twice. */
	race: {...baseScope, submissions: [2, 1]},
	/** A leader change, with a crash at any time. */
	fall: {...baseScope, submissions: [1, 0], views: 2, suspicions: 2, crashes: 1},
	/** Two leader changes, with a crash at any time. */
	falls: {...baseScope, views: 3, suspicions: 4, crashes: 1},
	/** A checkpoint, and a new leader that may lack the slots that the checkpoint covers. */
	forgetting: {
		...baseScope,
		submissions: [1, 0],
		views: 2,
		suspicions: 2,
		checkpoints: 1,
		heartbeats: 2,
		crashes: 1,
	},
	/** The first election of two replicas, and a message. */
	firstMessage: {...two, initialState: 'nothing', campaigns: 1, submissions: [1, 0], crashes: 1},
	/** The cluster grows from one voter to three in a single change. */
	growToThree: {...epochScope, firstVoters: 1, changes: ['0a 1a 2a'], submissions: [1, 0], logRequests: 2},
	growAndCrash: {
		...epochScope,
		firstVoters: 1,
		changes: ['0a 1a 2a'],
		logRequests: 2,
		crashes: 1,
		campaigns: 1,
	},
	/** The leader hands over to another replica, with a crash at any time. */
	leaderCrashes: {...two, changes: ['1a'], crashes: 1, campaigns: 1, logRequests: 1},
	/** One of three voters is replaced by a new replica. */
	swap: {
		...epochScope,
		nodes: '0a 1a 2a 3a',
		changes: ['0a 1a 3a'],
		submissions: [1, 0],
		logRequests: 1,
		campaigns: 1,
		crashes: 1,
	},
	/** One of three voters gets new storage while its old storage is still running. */
	lossOfThree: {
		...epochScope,
		nodes: '0a 1a 2a 2b',
		changes: ['0a 1a 2b'],
		submissions: [1, 0],
		logRequests: 1,
		campaigns: 2,
	},
	/** A replica's old storage regains the vote after its replacement has had it. */
	oldDirectory: {...two, nodes: '0a 1a 1b', changes: ['0a 1b', '0a 1a'], logRequests: 2, campaigns: 1},
	/** Two changes of voters and a message. */
	twiceOfThree: {
		...epochScope,
		firstVoters: 2,
		changes: ['1a 2a', '2a'],
		submissions: [1, 0],
		logRequests: 3,
		campaigns: 1,
	},
	rivalsWithMessage: {
		...two,
		changes: ['0a', '1a'],
		submissions: [1, 0],
		logRequests: 1,
		campaigns: 3,
		crashes: 1,
	},
	holesOfThree: {...epochScope, changes: ['0a 1a'], submissions: [1, 0], faultCommands: 2, campaigns: 2},
	checkpoints: {
		...one,
		changes: ['0a 1a'],
		submissions: [1, 0],
		logRequests: 1,
		checkpoints: 3,
		crashes: 2,
	},
	/** All kinds of events and faults combined. */
	all: {
		...baseScope,
		nodes: '0a 1a 2a 2b',
		changes: ['0a 1a 2b', '1a'],
		writes: 'concurrent',
		submissions: [2, 2],
		views: 3,
		suspicions: 4,
		campaigns: 1,
		crashes: 2,
		heartbeats: 2,
		duplicates: 1,
		logRequests: 2,
		checkpoints: 1,
		faultCommands: 2,
	},
} as const satisfies Record<string, Scope>;

export const scopes = {...quick, ...long};
export type ScopeName = keyof typeof scopes;
export const quickScopes = Object.keys(quick) as ScopeName[];
export const longScopes = Object.keys(long) as ScopeName[];
