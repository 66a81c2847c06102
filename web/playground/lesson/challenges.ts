import {describeReplicas} from '../diagram/labels.ts';
import {catchUp, deliver, elect, type Move, phase1, phase2, propose, restart} from './moves.ts';
import {type Envelope, Sandbox, type Tampering} from './sandbox.ts';

/** A puzzle that the reader solves by playing moves. Texts may use the markup of `renderProse`. */
export type Challenge = {
	readonly title: string;
	/** `break` is won by making the sandbox `isBroken`, and `stall` by making it `isStalled`. */
	readonly goal: 'break' | 'stall';
	/** Explains which rule of Paxos the replicas break in this challenge. */
	readonly premise: string;
	/** Explains to the reader how `tampering` makes the replicas break the rule. */
	readonly method: string;
	readonly tampering: Tampering;
	/** Outlines a winning run from the start to its last move. */
	readonly hint: string;
	/** Explains why the attack worked. Shown once the challenge is won. */
	readonly moral: string;
	/** Explains what stops the attack. Shown beside the replay, so it must hold for every winning run. */
	readonly defence: string;
	/** A run whose last move wins. */
	readonly solution: readonly Move[];
};

/** The longest run of a challenge, which also limits the work that a link can cause. */
export const maxMoves = 200;

/** The number of views that must propose in vain to win a `stall` challenge. */
export const stalledViews = 4;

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
		goal: 'break',
		premise: 'A leader takes its own vote as proof that its value is chosen.',
		method: 'The network forges a second vote whenever a leader votes for its own proposal.',
		tampering: {wire: doubleOwnVote},
		hint: 'Let r0 propose, and leave its messages in flight. Then let r1 start a view, deliver its prepare to r2 and the promise that comes back, and let r1 propose.',
		moral:
			'A leader “learned” a value that only it had accepted, so another leader could miss it. A value that a **majority** has accepted cannot be missed, because any two majorities share a replica.',
		defence:
			'A leader now learns its value only from the votes of a **majority**. Until then, it is just a proposal, and may be replaced without harm.',
		solution: [propose(0, 'A'), elect(1), ...phase1(1, 2), propose(1, 'B')],
	},
	{
		title: 'A leader that does not listen',
		goal: 'break',
		premise: 'A new leader ignores the values that the promises report, and proposes what it likes.',
		method: 'The network empties every promise just before the leader reads it.',
		tampering: {wire: rewriteReports(() => [])},
		hint: 'Let r2 accept a value from r0, which makes it chosen. Then make r1 the leader with a promise from r2, and let r2 accept a value from r1.',
		moral:
			'A value can be chosen without anyone knowing. A new leader cannot rule that out for the value that the promises report, so it must **take the value over**.',
		defence:
			'A new leader now reads the promises. If they report a value, it **takes that value over**, and cannot propose one of its own.',
		solution: [
			propose(0, 'A'),
			deliver('accept', 0, 2),
			elect(1),
			...phase1(1, 2),
			propose(1, 'B'),
			deliver('accept', 1, 2),
		],
	},
	{
		title: 'Votes only in memory',
		goal: 'break',
		premise: 'A replica that restarts forgets which value it has accepted.',
		method: 'The disk silently discards every record of an accepted value.',
		tampering: {lostWrites: 'accepted'},
		hint: 'The majorities r0 + r2 and r1 + r2 have only r2 in common. Let r2 accept a value from r0, and restart r2. Then make r1 the leader with a promise from r2, and let r2 accept a value from r1.',
		moral:
			'Forgetting a vote does not take it back. It still helped to choose a value, but a later leader was not told of it. A vote must be **on disk before it is sent**.',
		defence:
			'A restarted replica now **reads its vote from the disk** and reports it in its promises, so no later leader can miss a chosen value.',
		solution: [
			propose(0, 'A'),
			...phase2(0, 2),
			restart(2),
			elect(1),
			...phase1(1, 2),
			propose(1, 'B'),
			deliver('accept', 1, 2),
		],
	},
	{
		title: 'Promises only in memory',
		goal: 'break',
		premise: 'A replica that restarts forgets its promise. It still remembers what it has accepted.',
		method: 'The disk silently discards every record of a promise.',
		tampering: {lostWrites: 'view'},
		hint: 'Let r0 propose, and keep its accept in flight while you make r1 the leader with a promise from r2. Restart r2, and deliver the old accept to it. Then let r2 accept a value from r1.',
		moral:
			'A leader relies on the promise that nothing older will be accepted, and a restart broke that promise. A promise must be **on disk before it is sent**.',
		defence:
			'A restarted replica now **reads its promise from the disk**, so it goes on refusing every lower view.',
		solution: [
			propose(0, 'A'),
			elect(1),
			...phase1(1, 2),
			restart(2),
			deliver('accept', 0, 2),
			propose(1, 'B'),
			deliver('accept', 1, 2),
		],
	},
	{
		title: 'The oldest value wins',
		goal: 'break',
		premise: 'When the promises report different values, a new leader takes the one from the lowest view.',
		method:
			'The network negates the views in every promise just before the leader reads it, which reverses their order.',
		tampering: {
			wire: rewriteReports(report => report.map(proposal => ({...proposal, view: -proposal.view}))),
		},
		hint: 'You need three leaders. Let r0 propose, and deliver nothing. Make r1 the leader with a promise from r2, and let r2 accept a value from r1. Then make r2 the leader with a promise from r0, and let r0 accept what r2 takes over.',
		moral:
			'A leader revived a leftover from an old view, although a newer value might have been chosen. Only the report from the **highest view** is safe.',
		defence:
			'A new leader now takes the report from the **highest view**. Once a value is chosen, that report always carries it.',
		solution: [
			propose(0, 'A'),
			elect(1),
			...phase1(1, 2),
			propose(1, 'B'),
			...phase2(1, 2),
			elect(2),
			...phase1(2, 0),
			deliver('accept', 2, 0),
		],
	},
	{
		title: 'Every rule is on',
		goal: 'stall',
		premise: 'No moves can get two values chosen now, but you can keep Paxos from choosing any.',
		method: 'Nothing is tampered with.',
		tampering: {},
		hint: 'Stage a duel, and never deliver an accept. Let r0 propose. Make r1 the leader with a promise from r2, and let r1 propose. Then make r0 the leader with a promise from r2, and r1 once more.',
		moral:
			'You could go on forever without breaking a rule. Paxos is always **safe**, but it makes **progress** only if one leader is left alone for long enough.',
		defence:
			'No further view was started, and the newest messages arrived first. **Timeouts** and the **line of succession** exist to give a leader such a quiet spell.',
		solution: [
			propose(0, 'A'),
			elect(1),
			...phase1(1, 2),
			deliver('accept', 0, 2),
			propose(1, 'B'),
			elect(0),
			...phase1(0, 2),
			deliver('accept', 1, 2),
			elect(1),
			...phase1(1, 2),
		],
	},
];

/** Whether the leaders of enough views have gathered promises and proposed, while nothing was chosen. */
const isStalled = ({proposingViews, choices}: Sandbox): boolean =>
	proposingViews.size >= stalledViews && choices.all.length === 0;

export const isWon = ({goal}: Challenge, sandbox: Sandbox): boolean =>
	goal === 'stall' ? isStalled(sandbox) : sandbox.isBroken;

/**
 * Returns the moves that the reader may play next. After a win, these only let the replicas find out: the
 * votes in flight can arrive, and two replicas that disagree can compare their logs.
 */
export function offeredMoves(challenge: Challenge, sandbox: Sandbox): readonly Move[] {
	if (sandbox.moveCount >= maxMoves) return [];
	if (!isWon(challenge, sandbox)) return sandbox.possibleMoves;
	const votes = sandbox.possibleMoves.filter(move => 'kind' in move && move.kind === 'accepted');
	const [first, second] = sandbox.disagreement ?? [];
	const canCompare = first && second && sandbox.failures.size === 0;
	return canCompare ? [...votes, catchUp(first.replica, second.replica)] : votes;
}

/** Says which values are chosen and who has learned them, in one line for each value. */
export function describeKnowledge({choices, verdicts}: Sandbox): string {
	const values = new Set([...choices.all, ...verdicts].map(({value}) => value));
	const sentences = [...values].map(value => {
		const choice = choices.all.find(each => each.value === value);
		const ids = verdicts.filter(each => each.value === value).map(({replica}) => replica);
		const learners = describeReplicas([...new Set(ids)].sort());
		if (!choice) return `{${value}} is not chosen, yet ${learners} learned it.`;
		const knowledge = learners ? `and ${learners} learned it` : 'but no replica knows';
		return `{${value}} was chosen in view ${choice.view}, ${knowledge}.`;
	});
	return sentences.join('\n') || 'Nothing is chosen.';
}

/**
 * Replays an attack with all rules enabled. If nothing is chosen by the end, delivers the messages in flight,
 * newest first, until a value is chosen, and sets `isExtended`. Any remaining messages are discarded.
 */
export function replayWithRules(moves: readonly Move[]): {
	readonly sandbox: Sandbox;
	readonly isExtended: boolean;
} {
	const sandbox = new Sandbox(
		{},
		moves.filter(({type}) => type !== 'catchUp'),
	);
	const isOpen = () => sandbox.choices.all.length === 0 && sandbox.inFlight.length > 0;
	const isExtended = isOpen();
	while (isOpen()) sandbox.play({type: 'deliver', ...sandbox.inFlight.at(-1)!.selector});
	sandbox.inFlight = [];
	return {sandbox, isExtended};
}
