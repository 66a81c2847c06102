import {catchUp, crash, deliver, drop, elect, type Move, phase1, phase2, propose, restart} from './moves.ts';
import type {SandboxOptions} from './sandbox.ts';

/**
 * One screen of the story. Its text describes the diagram after `moves`, and may use the markup of
 * `renderProse`.
 */
type Step = {
	readonly moves: readonly Move[];
	readonly text: string;
	/** The textbook term for the concept that this step introduces. */
	readonly textbook?: string;
	/** The 1-based number of the challenge that disables this step's rule. */
	readonly challenge?: number;
};

/** Each chapter starts with a new cluster. */
export type Chapter = {
	/** Used in URL fragments: `#name` is the chapter's first step, and `#name/2` its second. */
	readonly name: string;
	readonly title: string;
	readonly cluster?: SandboxOptions;
	readonly steps: readonly Step[];
};

export const chapters: readonly Chapter[] = [
	{
		name: 'one-machine',
		title: 'One machine',
		cluster: {replicas: 1},
		steps: [
			{
				moves: [propose(0, 'A')],
				text: 'Everyone in a chat should see the same messages in the same order. With one server, r0, that is easy: message {A} arrives first, so r0 **decides** that {A} is first. Time runs down the line.',
			},
			{
				moves: [crash(0)],
				text: 'Then the server crashes, and the chat is gone. We need copies on several machines, and they must never disagree, even when machines crash and messages are late or lost. **Paxos** solves this problem.',
				textbook: 'Agreeing on one value despite failures is called **consensus**.',
			},
		],
	},
	{
		name: 'majorities',
		title: 'Majorities',
		steps: [
			{
				moves: [propose(0, 'A')],
				text: 'Now there are three **replicas**, and r0 is their **leader**. It proposes {A} and **accepts** it itself: 1 of 3 votes, not yet a decision. It asks the others to accept it too. Dashed arrows are still in flight. (Views and promises come in the next chapter.)',
				textbook:
					'This exchange is **phase 2**. The leader is the **proposer**, and every replica is an **acceptor**.',
			},
			{
				moves: [drop('accept', 0, 1), deliver('accept', 0, 2)],
				text: 'The message to r1 is lost, but r2 accepts {A} and sends its vote back. The leader cannot wait for everyone: one dead replica would stop the chat.',
			},
			{
				moves: [deliver('accepted', 2, 0)],
				text: 'Two of three is a **majority**, so {A} is decided. Why a majority? Because **any two majorities share a replica**. Whoever asks a majority later will meet someone who accepted {A}.',
				textbook:
					'A value that a majority has accepted in one view is **chosen**. A majority is a **quorum**.',
				challenge: 1,
			},
			{
				moves: [catchUp(0, 1), catchUp(0, 2)],
				text: 'The others can learn the result at any time, because a decision never changes. The hard part is keeping it that way when the leader fails.',
			},
		],
	},
	{
		name: 'promises',
		title: 'Views and promises',
		steps: [
			{
				moves: [propose(0, 'A'), drop('accept', 0, 1)],
				text: 'The leader proposes {A}, but one message is lost and the other is slow. Has r0 crashed? The others cannot tell. They have to replace it, knowing that it may still be running.',
			},
			{
				moves: [elect(1), drop('prepare', 1, 0)],
				text: 'So leaderships are numbered. Each is a **view**, and the replicas own the views in turn: r0 has view 0, r1 has view 1. Before a leader may propose anything, it sends **prepare**. (r0 did that before the diagram begins.)',
				textbook: 'A view is a **ballot**, or proposal number. Prepare and promise are **phase 1**.',
			},
			{
				moves: phase1(1, 2),
				text: 'r2 answers with a **promise**: “I will accept nothing from a view below 1, and so far I have accepted nothing.” With its own promise r1 has a majority, so it leads.',
			},
			{
				moves: [deliver('accept', 0, 2)],
				text: 'The slow message from view 0 finally arrives, and r2 **refuses** it. r0 still believes that it leads, but two of three have promised to ignore it, so {A} can never get a majority in view 0.',
			},
			{
				moves: [propose(1, 'B'), drop('accept', 1, 0), ...phase2(1, 2)],
				text: 'That leaves r1 free to propose {B}, which is decided. Two replicas acted as leader at the same time, and it did no harm.',
			},
		],
	},
	{
		name: 'taking-over',
		title: 'Taking over a value',
		steps: [
			{
				moves: [propose(0, 'A'), drop('accept', 0, 1), ...phase2(0, 2), crash(0)],
				text: 'This time {A} is decided, and r0 crashes before it can tell the others. Its user may already have seen {A}, so no other value may ever be decided. Yet r1 has never heard of {A}.',
			},
			{
				moves: [elect(1), deliver('prepare', 1, 2)],
				text: 'r1 starts view 1. This is the second job of a promise: it **reports what the replica has accepted**. Any majority that r1 can ask includes a replica that accepted {A}.',
			},
			{
				moves: [deliver('promise', 2, 1)],
				text: 'You can see that {A} was decided, but r1 sees only this report and cannot ask r0. {A} **might** have been decided, so r1 must propose it instead of a value of its own.',
				textbook: 'This is condition **P2c** in Lamport’s “Paxos Made Simple”.',
				challenge: 2,
			},
			{
				moves: phase2(1, 2),
				text: '{A} is decided again, in view 1. Deciding twice is harmless as long as the value is the same.',
			},
		],
	},
	{
		name: 'highest-view',
		title: 'The highest view wins',
		steps: [
			{
				moves: [propose(0, 'A'), drop('accept', 0, 1), drop('accept', 0, 2)],
				text: 'What if the promises report different values? Here is how that happens. In view 0, r0 accepts {A}, but both of its messages are lost.',
			},
			{
				moves: [elect(1), drop('prepare', 1, 0), ...phase1(1, 2)],
				text: 'r1 starts view 1 and gets a promise from r2. Neither has seen {A}, so r1 may propose anything.',
			},
			{
				moves: [propose(1, 'B'), drop('accept', 1, 0), ...phase2(1, 2), crash(1)],
				text: 'r1 gets {B} decided, and crashes. Look at the survivors: r0 holds {A} from view 0, and r2 holds {B} from view 1. Neither knows of any decision.',
			},
			{
				moves: [elect(2), ...phase1(2, 0)],
				text: 'r2 starts view 2. It hears of {A} from view 0, and itself holds {B} from view 1. The **highest view** wins. Why? r1 could propose {B} only because a majority without {A} promised to refuse view 0. So view 0 can never decide {A}, but view 1 may have decided {B}.',
			},
			{
				moves: phase2(2, 0),
				text: 'r0 replaces {A} with {B}, and all decisions agree. Once a value is decided, every majority includes a replica that voted for it. The next leader finds no higher view, so it proposes that value again, and so does each leader after it.',
				challenge: 5,
			},
		],
	},
	{
		name: 'disk',
		title: 'The disk',
		steps: [
			{
				moves: [propose(0, 'A'), drop('accept', 0, 1), elect(1), drop('prepare', 1, 0), ...phase1(1, 2)],
				text: 'Once again {A} is slow, and r2 promises view 1. r1 relies on that promise: it may propose another value only because {A} can no longer get a majority in view 0.',
			},
			{
				moves: [crash(2), restart(2)],
				text: 'r2 crashes and restarts. Its memory is gone, but it wrote the promise **to disk before sending it**, so it still knows that it promised view 1.',
				textbook: 'Papers call the disk **stable storage**. In code, it means waiting for fsync.',
			},
			{
				moves: [deliver('accept', 0, 2)],
				text: 'The old message arrives and is refused. Had r2 forgotten its promise, it would accept {A}, and r0 would decide {A}. But r1 already has its promises and does not ask again, so it would go on to decide {B}.',
				challenge: 4,
			},
			{
				moves: [propose(1, 'B'), drop('accept', 1, 0), ...phase2(1, 2), crash(2), restart(2)],
				text: 'Votes go to disk first, too. After another restart r2 still holds {B}. If it forgot, a later leader could ask r0 and r2, hear only of {A}, and overturn the decision.',
				challenge: 3,
			},
		],
	},
	{
		name: 'holes',
		title: 'A log with holes',
		cluster: {slots: 2},
		steps: [
			{
				moves: [propose(0, 'A'), drop('accept', 0, 1), drop('accept', 0, 2)],
				text: 'A chat has many messages, so the replicas keep a **log** of numbered **slots** and run Paxos for each. The leader proposes {A} for slot 1, and both messages are lost. The boxes at the top now show slot 1, then slot 2.',
				textbook: 'This is **Multi-Paxos**: one phase 1 covers all slots, so each value needs only phase 2.',
			},
			{
				moves: [propose(0, 'B'), drop('accept', 0, 1), ...phase2(0, 2), crash(0)],
				text: 'The leader does not wait, and gets {B} decided in slot 2. Slot 1 is now a **hole**. The chat must show slots in order, so {B} has to wait behind it. Then r0 crashes.',
			},
			{
				moves: [elect(1), ...phase1(1, 2)],
				text: 'r1 takes over {B} for slot 2. A majority reports nothing for slot 1 and now refuses view 0, so {A} was not decided and any value is safe. r1 has never seen {A}, and {B} should not wait for a new message, so r1 proposes a {no-op}, a value that does nothing.',
			},
			{
				moves: [...phase2(1, 2), ...phase2(1, 2)],
				text: 'Why not just skip slot 1? Because r0 still holds {A} there, and a later leader could take it over: some would see {A} before {B}, and others not. Only a **decided** {no-op} closes the slot for everyone. Now the chat can show {B}.',
			},
			{
				moves: [restart(0), catchUp(1, 0)],
				text: 'r0 returns and learns the same log; its old vote for {A} no longer matters. {A} was never confirmed, so its sender will retry and get a later slot. That is all of Paxos. Next, watch it run a real chat, or try to break it.',
				challenge: 1,
			},
		],
	},
];
