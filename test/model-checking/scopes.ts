/** How often each event may happen. Within these bounds everything is tried in every order. */
type Bounds = {
	/** Views from 0 to `views` - 1 of each epoch. */
	readonly views: number;
	/** How often each of the two clients may submit its one message, to any replica. */
	readonly submissions: readonly [number, number];
	/** A crashed replica may restart at any time. */
	readonly crashes: number;
	/** A replica is told that the connection to its leader is closed. */
	readonly suspicions: number;
	/** A replica starts an election, whatever it thinks of the leader. */
	readonly campaigns: number;
	readonly heartbeats: number;
	/**
	 * A packet is delivered and stays in transit. Loss needs no bound, because no packet has to be delivered.
	 */
	readonly duplicates: number;
	/** A replica that is behind asks another one for the log, without waiting for heartbeats. */
	readonly logRequests: number;
	/** A new journal begins at the end of the chat log. */
	readonly checkpoints: number;
	/** The leader is told to skip its next slot, or to fill the slots that it skipped. */
	readonly faultCommands: number;
};

/** An initial state, and bounds for what follows. */
export type Scope = Bounds & {
	/** Replicas with their storages: `2b` is replica 2 with storage b. All of them act, also two of one replica. */
	readonly nodes: string;
	/** How many of them decide first. */
	readonly firstVoters: number;
	/** Next voters, each proposed once, by any leader, in any order. */
	readonly changes: readonly string[];
	/**
	 * - nothing: no replica has ever run.
	 * - leader: replica 0 leads view 0. The messages of clients are the openings of their sessions.
	 * - sessions: also, both clients have sessions.
	 * - vote: after `sessions`, replica 0 crashed during its write, and only replica 2 has its proposal.
	 * Replica 1 leads view 1 with replica 0 and does not know of it.
	 */
	readonly initialState: 'nothing' | 'leader' | 'sessions' | 'vote';
	/**
	 * 'first': a write ends, or a crash interrupts it, before the replica does anything else. 'concurrent':
	 * other steps may happen during a write.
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
/** For changes of voters. The elections limit the views. */
const epochScope: Scope = {...baseScope, initialState: 'leader', views: 10};
const two: Scope = {...epochScope, nodes: '0a 1a', firstVoters: 2};
const one: Scope = {...two, firstVoters: 1};

/** Small enough to be searched completely within seconds, or nearly so. */
const quick = {
	/** The first election. */
	firstElection: {...baseScope, initialState: 'nothing', views: 2, crashes: 1, heartbeats: 1},
	/** One message, and one crash at any time. */
	message: {...baseScope, submissions: [1, 0], crashes: 1},
	/** A message is submitted twice, and a packet is duplicated. */
	again: {...baseScope, submissions: [2, 0], duplicates: 1},
	/** Other steps happen during writes, and waiting entries share the next one. */
	writes: {...baseScope, writes: 'concurrent', submissions: [1, 0], crashes: 1},
	/** The leader changes while a message is in transit. */
	succession: {...baseScope, submissions: [1, 0], views: 2, suspicions: 2},
	/** Two leader changes. */
	views: {...baseScope, views: 3, suspicions: 4},
	/** The leader skips a slot, and fills it later or leaves it to the next leader. */
	skip: {...baseScope, submissions: [1, 0], views: 2, suspicions: 2, faultCommands: 2},
	/** A vote that only one replica holds meets the decisions of a later view. */
	vote: {...baseScope, initialState: 'vote', submissions: [0, 1], views: 3, suspicions: 2},
	/** One replica compacts decided slots that another one does not know. */
	checkpoint: {...baseScope, checkpoints: 1, crashes: 1, heartbeats: 2},
	/** One replica becomes two. */
	grow: {...one, changes: ['0a 1a'], submissions: [1, 0], logRequests: 1, crashes: 1, campaigns: 1},
	/** Two replicas become one; the leader stays, or leaves. */
	shrink: {...two, changes: ['0a'], submissions: [1, 0], campaigns: 1},
	leaderLeaves: {...two, changes: ['1a'], submissions: [1, 0], campaigns: 1},
	/** Another replica takes over. */
	move: {...one, changes: ['1a'], submissions: [1, 0], logRequests: 1, crashes: 1, campaigns: 1},
	/** Replica 1 gets a vote for new storage, while the lost one still acts. */
	loss: {
		...two,
		nodes: '0a 1a 1b',
		changes: ['0a 1b'],
		submissions: [1, 0],
		logRequests: 1,
		campaigns: 1,
	},
	/** Two changes at once, by different leaders. */
	rivals: {...two, changes: ['0a', '1a'], campaigns: 2},
	/** Two changes, one after the other. */
	twice: {...one, changes: ['0a 1a', '1a'], logRequests: 2, crashes: 1, campaigns: 1},
	/** Skipped slots before and behind the end of an epoch. */
	holes: {...two, changes: ['0a'], submissions: [1, 0], faultCommands: 1, campaigns: 1},
	/** Checkpoints before and behind the end of an epoch. */
	endAndCheckpoints: {...two, changes: ['0a'], submissions: [1, 0], checkpoints: 2, crashes: 1},
} as const satisfies Record<string, Scope>;

/** For long runs. */
const long = {
	/** Two messages race, and one of them is submitted twice. */
	race: {...baseScope, submissions: [2, 1]},
	/** A leader change, with a crash at any time. */
	fall: {...baseScope, submissions: [1, 0], views: 2, suspicions: 2, crashes: 1},
	/** Two leader changes, with a crash at any time. */
	falls: {...baseScope, views: 3, suspicions: 4, crashes: 1},
	/** A checkpoint, and a new leader that may not know the slots that it covers. */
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
	/** One replica becomes three at once. */
	growToThree: {...epochScope, firstVoters: 1, changes: ['0a 1a 2a'], submissions: [1, 0], logRequests: 2},
	growAndCrash: {
		...epochScope,
		firstVoters: 1,
		changes: ['0a 1a 2a'],
		logRequests: 2,
		crashes: 1,
		campaigns: 1,
	},
	/** The leader hands over, and crashes. */
	leaderCrashes: {...two, changes: ['1a'], crashes: 1, campaigns: 1, logRequests: 1},
	/** One of three is another one. */
	swap: {
		...epochScope,
		nodes: '0a 1a 2a 3a',
		changes: ['0a 1a 3a'],
		submissions: [1, 0],
		logRequests: 1,
		campaigns: 1,
		crashes: 1,
	},
	/** One of three has new storage, and the lost one still acts. */
	lossOfThree: {
		...epochScope,
		nodes: '0a 1a 2a 2b',
		changes: ['0a 1a 2b'],
		submissions: [1, 0],
		logRequests: 1,
		campaigns: 2,
	},
	/** Lost storage gets its vote back, after its successor had one. */
	oldDirectory: {...two, nodes: '0a 1a 1b', changes: ['0a 1b', '0a 1a'], logRequests: 2, campaigns: 1},
	/** Two changes and a message. */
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
	/** Everything at once. */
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
