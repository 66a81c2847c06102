import {diskFaultDescriptions} from './disk-faults.ts';

/** Faults that apply continuously, at the rates given by a `FaultProfile`. */
const continuousFaults = {
	loss: 'a message is lost',
	duplicate: 'a message arrives twice',
	late: 'a message takes up to twenty times as long as usual, and others overtake it',
	drift: 'the clock of a replica runs fast or slow, and its timers fire late',
	'slow writes': 'each write is delayed by a random amount',
	'lost cache': 'a replica starts without its cached state',
} as const;

/** One-off faults, each of which is injected with a given probability per event. */
const suddenFaults = {
	crash: 'a process or its machine crashes and restarts later; a power cut loses unsynced data',
	'crash during a write': 'a process is killed between a write and its sync',
	'crash during compaction': 'a replica crashes while truncating its journal',
	blackout: 'all replicas crash at once, and restart one after the other',
	'sync error': 'a sync fails; the replica stops and is restarted later',
	'full disk': 'a write fails with ENOSPC; the replica stops, and cannot start until space is freed',
	'stalled disk': 'writes hang, or resume after a stall',
	'slow disk': 'the disk of one replica is thirty times slower for a while',
	'lost directory': 'a replica crashes and its directory is lost; it may not vote again until it is replaced',
	...diskFaultDescriptions,
	'old directory': 'a lost directory is found and restored, in place of its replacement',
	'lost promise':
		'a replica that promised a candidate loses its directory, is replaced, and receives only the older view',
	'voter change': 'the voters shrink to a subset of the reachable replicas, and later grow back to all',
	'early storage restore':
		'the old storage is restored while its replacement is being decided, and is later swapped for the new one again',
	'missed replacement':
		'a replica votes for a storage replacement, misses the decision, and then meets the old storage',
	pause: 'a replica is paused, and then receives all delayed messages at once',
	'clock jump': 'the wall clock of a replica jumps by up to a day',
	'false disconnect': 'a healthy peer is reported as disconnected',
	'election storm': 'several leaders in a row are deposed while their proposals are lost',
	reset: 'all connections of a replica are reset',
	cut: 'links of a replica are cut in both directions',
	'one-way cut': 'links of a replica are cut, each in one direction or both',
	reconnect: 'all links are restored',
	flap: 'a link goes down and comes up repeatedly',
	'slow link': 'a link is thirty times slower for a while',
	'narrow link': 'the links to a replica, those from it, or all links carry only 10 KB a second for a while',
	'inbound cut': 'a replica can send but not receive for a while',
	'outbound cut': 'a replica can receive but not send for a while',
	'quorum loss': 'all replicas are connected only to one hub (Omni-Paxos, figure 1a)',
	'constrained election':
		'the leader is unreachable, and the others reach only a formerly isolated replica (figure 1b)',
	chained: 'each replica is connected to at most two neighbours (figure 1c)',
	'interrupted transfer': 'a link is cut during a chat log transfer',
	'compaction during an election': 'a replica truncates its journal while another one collects promises',
	skip: 'the leader is told to skip a slot',
	'client disconnect': 'a client loses its connection, and with it the requests and results in transit',
	'client cut': 'a client is cut off from one replica, stops reading, or has its link narrowed',
	'client restart': 'a client restarts, keeping only its secret',
} as const;
export type SuddenFault = keyof typeof suddenFaults;

export const faultKinds = {
	...continuousFaults,
	...suddenFaults,
	'displaced file':
		'files of running replicas are deleted or replaced, and power fails once they are written back',
};

/** The fault rates and timing parameters of one simulation. */
export type FaultProfile = {
	/** The per-message probabilities of loss, duplication and late delivery. */
	readonly loss: number;
	readonly duplicate: number;
	readonly late: number;
	/** The probability of each sudden fault per event. */
	readonly suddenFaults: Readonly<Partial<Record<SuddenFault, number>>>;
	/** Range of the delay of a message that is not late, in units of simulated time. */
	readonly messageDelay: readonly [number, number];
	/** Range of the delay of reliable, ordered traffic: handshakes, reports and connection teardown. */
	readonly controlDelay: readonly [number, number];
	/** Bytes that a link carries per unit of simulated time. */
	readonly bandwidth: number;
	/** Range of the duration of a write, in units of simulated time. */
	readonly writeDelay: readonly [number, number];
	/** Highest relative deviation of a replica's tick length. */
	readonly drift: number;
	/** Probability that the state cache is missing when a replica starts. */
	readonly cacheLoss: number;
	/** The journal is truncated whenever the chat log has grown by this many bytes. */
	readonly checkpointBytes: number;
};

export const noFaults: FaultProfile = {
	loss: 0,
	duplicate: 0,
	late: 0,
	suddenFaults: {},
	messageDelay: [1, 8],
	controlDelay: [1, 4],
	bandwidth: 5000,
	writeDelay: [0, 4],
	drift: 0,
	cacheLoss: 0,
	checkpointBytes: Number.POSITIVE_INFINITY,
};
