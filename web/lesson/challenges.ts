import {elect, type Move, phase1, phase2, propose, restart} from './moves.ts';
import {type Envelope, Sandbox, type Tampering} from './sandbox.ts';

/** A puzzle: make two replicas decide different values. Texts may use the markup of `renderProse`. */
export type Challenge = {
	readonly title: string;
	/** Explains which rule of Paxos the replicas break in this challenge. */
	readonly premise: string;
	/** Explains to the reader how `tampering` makes the replicas break the rule. */
	readonly method: string;
	readonly tampering: Tampering;
	readonly hint: string;
	/** Why the rule is needed. Shown once the challenge is solved. */
	readonly moral: string;
	/** The moves that solve the challenge; empty if it cannot be solved. */
	readonly solution: readonly Move[];
};

type Report = Extract<Envelope['message'], {type: 'promise'}>['accepted'];

/** Returns a wire that rewrites the proposals that each promise reports. */
const rewriteReports =
	(rewrite: (report: Report) => Report) =>
	(envelope: Envelope): readonly Envelope[] => {
		const {message} = envelope;
		if (message.type !== 'promise') return [envelope];
		return [{...envelope, message: {...message, accepted: rewrite(message.accepted)}}];
	};

function doubleOwnVote(envelope: Envelope): readonly Envelope[] {
	const {from, to, message} = envelope;
	return message.type === 'accepted' && from === to
		? [envelope, {...envelope, from: (from + 1) % 3}]
		: [envelope];
}

export const challenges: readonly Challenge[] = [
	{
		title: 'No majority needed',
		premise: 'A leader decides as soon as it has accepted a value itself.',
		method: 'The network forges a second vote whenever a leader votes for its own proposal.',
		tampering: {wire: doubleOwnVote},
		hint: 'Let r0 propose, and leave its messages in flight. Then let r1 start a view, and deliver its prepare to r2 and the promise that comes back.',
		moral:
			'Only r0 knew of its decision, and the next leader never asked r0. A value that a **majority** has accepted cannot be missed, because any two majorities share a replica.',
		solution: [propose(0, 'A'), elect(1), ...phase1(1, 2), propose(1, 'B')],
	},
	{
		title: 'A leader that does not listen',
		premise: 'A new leader ignores the values that the promises report, and proposes what it likes.',
		method: 'The network empties every promise just before the leader reads it.',
		tampering: {wire: rewriteReports(() => [])},
		hint: 'Get a value decided at r0 with the vote of r2. Then make r1 the leader, and see what it is allowed to propose.',
		moral:
			'A promise is the only way for a new leader to hear of an earlier decision. It cannot tell whether a reported value was decided, so it must **take the value over**.',
		solution: [propose(0, 'A'), ...phase2(0, 2), elect(1), ...phase1(1, 2), propose(1, 'B'), ...phase2(1, 2)],
	},
	{
		title: 'Votes only in memory',
		premise: 'A replica that restarts forgets which value it has accepted.',
		method: 'The disk silently discards every record of an accepted value.',
		tampering: {lostWrites: 'accepted'},
		hint: 'The majorities r0 + r2 and r1 + r2 have only r2 in common. Restart it at the right moment.',
		moral:
			'The two majorities still shared a replica, but it no longer remembered its vote, so the new leader heard nothing. A vote must be **on disk before it is sent**.',
		solution: [
			propose(0, 'A'),
			...phase2(0, 2),
			restart(2),
			elect(1),
			...phase1(1, 2),
			propose(1, 'B'),
			...phase2(1, 2),
		],
	},
	{
		title: 'Promises only in memory',
		premise: 'A replica that restarts forgets its promise. It still remembers what it has accepted.',
		method: 'The disk silently discards every record of a promise.',
		tampering: {lostWrites: 'view'},
		hint: 'Keep an accept from r0 in flight while r2 promises view 1. What would r2 do with that old message after a restart?',
		moral:
			'The new leader relied on a promise that nothing older would be accepted. The restart broke that promise, and the old leader got its majority after all. A promise must be **on disk before it is sent**.',
		solution: [
			propose(0, 'A'),
			elect(1),
			...phase1(1, 2),
			restart(2),
			...phase2(0, 2),
			propose(1, 'B'),
			...phase2(1, 2),
		],
	},
	{
		title: 'The oldest value wins',
		premise: 'When the promises report different values, a new leader takes the one from the lowest view.',
		method:
			'The network negates the views in every promise just before the leader reads it, which reverses their order.',
		tampering: {
			wire: rewriteReports(report => report.map(proposal => ({...proposal, view: -proposal.view}))),
		},
		hint: 'You need three leaders. Leave one value accepted only at r0, get another decided in view 1, and then let r2 ask r0 for a promise.',
		moral:
			'The old value was a leftover that never had a majority. Once a value is decided, every later view proposes that same value, so the report from the **highest view** is the safe one.',
		solution: [
			propose(0, 'A'),
			elect(1),
			...phase1(1, 2),
			propose(1, 'B'),
			...phase2(1, 2),
			elect(2),
			...phase1(2, 0),
			...phase2(2, 0),
		],
	},
	{
		title: 'Every rule is on',
		premise: 'This is Paxos as the chat runs it. You still control every message, election and restart.',
		method: 'Nothing is tampered with.',
		tampering: {},
		hint: 'Try the five attacks that worked before, and watch which rule stops each of them.',
		moral:
			'There is no solution. A decided value was accepted by a majority, every later leader hears from at least one member of that majority, and the highest view that it hears of carries that value. You can stop Paxos from deciding, but you cannot make it disagree.',
		solution: [],
	},
];

/**
 * Replays an attack with all rules enabled. If nothing is decided by the end, delivers the messages in
 * flight, newest first, until a value is decided, and sets `isExtended`. Any remaining messages are
 * discarded.
 */
export function replayWithRules(moves: readonly Move[]): {
	readonly sandbox: Sandbox;
	readonly isExtended: boolean;
} {
	const sandbox = new Sandbox({}, moves);
	const isExtended = sandbox.verdicts.length === 0 && sandbox.inFlight.length > 0;
	while (sandbox.verdicts.length === 0 && sandbox.inFlight.length > 0)
		sandbox.play({type: 'deliver', ...sandbox.inFlight.at(-1)!.selector});
	sandbox.inFlight = [];
	return {sandbox, isExtended};
}
