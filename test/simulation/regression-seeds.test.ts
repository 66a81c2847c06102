import {expect, test} from '@jest/globals';
import {type ProfileName, simulate, type Variant} from './run.ts';

/**
 * Every seed that has ever failed, with the cause. Any change to the simulator changes the run that a seed
 * produces, so cases that must stay reproducible are kept as scripts.
 */
const regressions: [seed: number, profile: ProfileName, variant: Variant, replicas: number][] = [
	// A replica that lagged reopened an expired session, and a number was used twice.
	[627, 'cuts', 'fewSessions', 5],
	// A replica that received nothing retried the requests of an expired session forever.
	[1031, 'all', 'fewSessions', 7],
	// Endless retries of an expired session, with one of three replicas partly disconnected.
	[1078, 'stalls', 'fewSessions', 3],
	// Endless retries of an expired session, with one of three replicas receiving nothing.
	[1299, 'cuts', 'fewSessions', 3],
	// A replica that received no messages kept trying to open a session forever.
	[76, 'stalls', 'pages', 7],
	// A bare majority, four of seven, never suspected the leader at the same time, because suspicions expired
	// too early.
	[890, 'crashes', 'quick', 7],
	// Suspicions expired too early, this time with broken links.
	[220, 'stalls', 'fewSessions', 5],
	// Simulator: replaced storage counted as current, so too many replicas lost their storage.
	[9917, 'all', 'tight', 3],
	// A crash lost the decision to replace one storage, after the simulator had relied on that decision to
	// destroy another.
	[27485, 'all', 'default', 3],
	// An old request for a replacement arrived late and undid a newer replacement.
	[36509, 'all', 'narrow', 3],
	// A candidate with enough promises waited for a snapshot of a third replica, whose links lost most
	// messages.
	[38709, 'cuts', 'slowTimeouts', 3],
	// A leader that could send only heartbeats never decided a replacement, and with no other requests pending,
	// nobody suspected it.
	[47681, 'all', 'narrow', 5],
	// A non-voter that received nothing was alone in a newer view, which non-voters do not announce.
	[49583, 'all', 'tight', 5],
	// Simulator: the run waited for a replica that did not know that it had been replaced.
	[58547, 'all', 'quick', 3],
	// A replica never learned that its storage had been replaced, and a second replacement displaced the
	// storage that the others relied on.
	[272676, 'storage', 'narrow', 3],
	// Simulator: two storage directories had one id, so two of three replicas lost their storage.
	[2427, 'storage', 'tight', 3],
	// Simulator: another case of two storage directories with one id.
	[3622, 'storage', 'fewSessions', 3],
	// A fetched snapshot without new slots did not count as a checkpoint, so the replica stopped accepting.
	[339557, 'lossy', 'tight', 3],
	// Simulator: an isolated older copy wrote as many records as it was missing, which makes it undetectable.
	[1011313, 'crashes', 'pages', 3],
	// Simulator: the run ended before a write on a slow disk had completed.
	[1205670, 'stalls', 'fewSessions', 7],
	// Simulator: a replica lost the checkpoint that recorded its own replacement, and another replica lost its
	// storage too.
	[1570862, 'all', 'quick', 3],
	// Simulator: a journal was closed after a record whose sync had failed, and that record was then lost.
	[13142, 'crashes', 'narrow', 5],
	// A replica kept requesting a snapshot from a lossy peer instead of the peer that had begun to send it.
	[1029197, 'lossy', 'pages', 3],
	// A lossy peer had begun to send a snapshot and was asked for the rest forever.
	[1003537, 'cuts', 'narrow', 3],
	// The log transfer stalled for a second whenever the replica learned slots by other means.
	[477, 'lossy', 'quick', 3],
	// Simulator: a slow peer sent its log in so many parts that the run ended first.
	[218, 'lossy', 'pages', 3],
	// Simulator: a full disk reported a second error after its replica had stopped.
	[807, 'crashes', 'tight', 5],
	// A node crashed before the directory entry of its new storage was durable, restarted with that storage,
	// and lost it in a power cut.
	[15, 'nodeMoves', 'slowTimeouts', 3],
	// Simulator: an older copy connected to the new storage of a non-voter, which could not detect it.
	[284_850_095, 'storage', 'pages', 5],
];

test.each(regressions)('simulate passes seed %i', async (seed, profile, variant, replicas) => {
	expect((await simulate({seed, profile, variant, replicas})).failure).toBeNull();
});
