import {expect, test} from '@jest/globals';
import {type ProfileName, simulate, type Variant} from './run.ts';

/**
 * Every seed that ever failed, with the reason. A seed gives another run when the simulator changes. Cases
 * that must be kept are scripts.
 */
const regressions: [seed: number, profile: ProfileName, variant: Variant, replicas: number][] = [
	// A replica that lagged reopened an expired session, and a number was used twice.
	[627, 'cuts', 'fewSessions', 5],
	// A replica that receives nothing repeated the requests of an expired session forever.
	[1031, 'all', 'fewSessions', 7],
	// The same, with one of three replicas partly disconnected.
	[1078, 'stalls', 'fewSessions', 3],
	// The same, with one of three replicas that receives nothing.
	[1299, 'cuts', 'fewSessions', 3],
	// A replica that receives nothing repeated the opening of a session forever.
	[76, 'stalls', 'pages', 7],
	// Four of seven, all needed, never suspected the leader at the same time: a suspicion expired too early.
	[890, 'crashes', 'quick', 7],
	// The same, with broken links.
	[220, 'stalls', 'fewSessions', 5],
	// Simulator: replaced storage counted as current, so too many replicas lost their storage.
	[9917, 'all', 'tight', 3],
	// A crash lost the decision about a replacement, after another replica had lost its storage relying on it.
	[27485, 'all', 'default', 3],
	// An old request for a replacement arrived late and undid a newer replacement.
	[36509, 'all', 'narrow', 3],
	// A candidate with enough promises waited for a snapshot of a third replica, whose links lost most messages.
	[38709, 'cuts', 'slowTimeouts', 3],
	// A leader that sent only heartbeats decided no replacement, and no other work was pending.
	[47681, 'all', 'narrow', 5],
	// A replica without a vote was alone in a newer view, which it does not announce, and received nothing.
	[49583, 'all', 'tight', 5],
	// Simulator: it waited for a replica that had been replaced without its knowledge.
	[58547, 'all', 'quick', 3],
	// Storage that never learned of its replacement was replaced again, instead of one that was counted on.
	[272676, 'storage', 'narrow', 3],
	// Simulator: two storage directories had one id, so two of three replicas lost their storage.
	[2427, 'storage', 'tight', 3],
	// The same.
	[3622, 'storage', 'fewSessions', 3],
	// A fetched snapshot without new slots did not count as a checkpoint, and the replica accepted nothing more.
	[339557, 'lossy', 'tight', 3],
	// Simulator: an older copy had written as much as it lacked while it was alone, which need not be noticed.
	[1011313, 'crashes', 'pages', 3],
	// Simulator: the run ended before a write that began on a slow disk.
	[1205670, 'stalls', 'fewSessions', 7],
	// Simulator: a replica lost the checkpoint with its own replacement, and another one lost its storage as well.
	[1570862, 'all', 'quick', 3],
	// Simulator: it closed a journal after a record whose sync had failed, and then lost that record.
	[13142, 'crashes', 'narrow', 5],
	// A lossy peer was asked for a snapshot again and again, and another one that had begun to send it never.
	[1029197, 'lossy', 'pages', 3],
	// A lossy peer had begun to send a snapshot and was asked for the rest forever.
	[1003537, 'cuts', 'narrow', 3],
	// Whenever a replica learned slots in another way, fetching the log stopped for a second.
	[477, 'lossy', 'quick', 3],
	// Simulator: a slow peer sent a log in so many parts that the run ended before.
	[218, 'lossy', 'pages', 3],
	// Simulator: a full disk reported a second error after its replica had stopped.
	[807, 'crashes', 'tight', 5],
	// A node died before the name of its new storage was durable, ran with it again, and lost it in a power cut.
	[15, 'nodeMoves', 'slowTimeouts', 3],
	// Simulator: an older copy met the new storage of a replica without a vote, which could not know it.
	[284_850_095, 'storage', 'pages', 5],
];

test.each(regressions)('simulate passes seed %i', async (seed, profile, variant, replicas) => {
	expect((await simulate({seed, profile, variant, replicas})).failure).toBeNull();
});
