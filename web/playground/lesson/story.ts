import {catchUp, crash, deliver, drop, elect, type Move, phase1, phase2, propose, restart} from './moves.ts';
import type {SandboxOptions} from './sandbox.ts';

/** A word that the diagram leaves out until a step has explained it. */
export type Term = 'learned' | 'view';

export const paperLink = '[Paxos Made Simple](https://lamport.azurewebsites.net/pubs/paxos-simple.pdf)';

/** One screen of the story. Its text describes the diagram after `moves`, in the markup of `renderProse`. */
type Step = {
	readonly moves: readonly Move[];
	readonly text: string;
	readonly introduces?: Term;
	/** The textbook term for the concept that this step introduces. */
	readonly textbook?: string;
	/** The 1-based number of the challenge in which the reader can try out this step. */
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
				text: 'Everyone in a chat should see the same messages in the same order. With one server that is easy: message {A} arrives first, so r0 puts it first. In the diagram, time runs down the line.',
			},
			{
				moves: [crash(0)],
				text: 'Then the server crashes, and the chat is gone. We need copies on several servers, and they must never disagree. For now, they have only one thing to agree on: which chat message is first. That message is the **value**.',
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
				text: 'Now there are three servers, called **replicas**: a **leader** and two **followers**. The leader **proposes** {A} and **accepts** it itself, which makes 1 of 3 **votes**. It asks the others to accept {A} too. Dashed arrows are still on their way.',
				textbook: 'In papers, the leader is a **proposer**, and every replica is an **acceptor**.',
			},
			{
				moves: [drop('accept', 0, 1), deliver('accept', 0, 2)],
				text: 'The request to r1 is lost, but r2 accepts {A}. Two of three is a **majority**, and at this very moment {A} is **chosen**, for good. You can see that, but no replica knows it yet. A request is not a vote, so each has counted only its own.',
			},
			{
				moves: [deliver('accepted', 2, 0)],
				text: 'r2’s vote arrives, and r0 counts a majority. Only now has r0 **learned** that {A} is chosen, and only now may it show {A} in the chat. Chosen is a fact about all the votes. Learned is what one replica knows.',
				introduces: 'learned',
				textbook: 'A replica in this role is a **learner**.',
			},
			{
				moves: [catchUp(0, 1), catchUp(0, 2)],
				text: 'The others can learn {A} from r0 at any time. But why a majority? If we waited for everyone, one crash would stop the chat. And **any two majorities share a replica**, so whoever asks a majority later will meet one that accepted {A}.',
				textbook: 'Sets of replicas of which any two overlap are called **quorums**.',
				challenge: 1,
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
				text: 'So each term of leadership has a number, its **view**. The replicas own the views in turn: r0 has view 0, r1 has view 1. r1 is only a **candidate** so far. It sends **prepare**, which asks for a **promise** to refuse all lower views. (r0 did the same before the diagram begins.)',
				introduces: 'view',
				textbook: 'A view is a **ballot**, or proposal number.',
			},
			{
				moves: phase1(1, 2),
				text: 'r2 promises, and **reports** its votes: “I will accept nothing from a view below 1, and so far I have accepted nothing.” With its own promise r1 has a majority, so it leads.',
				textbook: 'Prepare and promise are **phase 1**. Accept and accepted are **phase 2**.',
			},
			{
				moves: [deliver('accept', 0, 2)],
				text: 'The slow message from view 0 finally arrives, and r2 **refuses** it. To be chosen, a value needs a majority of votes **in the same view**. r0 still believes that it leads, but two of three have promised to refuse view 0, so {A} can never be chosen in that view.',
			},
			{
				moves: [propose(1, 'B'), drop('accept', 1, 0), ...phase2(1, 2)],
				text: 'That leaves r1 free to propose {B}, which is chosen when r2 accepts it. Two replicas acted as leader at the same time, and it did no harm.',
			},
		],
	},
	{
		name: 'taking-over',
		title: 'Taking over a value',
		steps: [
			{
				moves: [
					propose(0, 'A'),
					drop('accept', 0, 1),
					deliver('accept', 0, 2),
					drop('accepted', 2, 0),
					crash(0),
				],
				text: 'This time r2’s vote is lost, and r0 crashes. {A} is **chosen, but nobody has learned it**. Can the others just forget it? No: for all they know, the vote arrived, and r0 showed {A} in the chat. No other value may ever be chosen.',
			},
			{
				moves: [elect(1), deliver('prepare', 1, 2)],
				text: 'r1 has never heard of {A}, and starts view 1. This is why a promise **reports what the replica has accepted**: any majority that r1 can ask includes a replica that accepted {A}.',
			},
			{
				moves: [deliver('promise', 2, 1)],
				text: 'You can see that {A} is chosen. r1 cannot: it hears of one vote, and r0 does not answer. Since {A} **might** be chosen, r1 must **take it over**, and propose it instead of a value of its own.',
				textbook: `This is how a proposer maintains condition **P2c** of ${paperLink}.`,
				challenge: 2,
			},
			{
				moves: phase2(1, 2),
				text: '{A} is chosen again, in view 1, and at last a replica learns it. Being chosen in several views is harmless, because the value is the same.',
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
				text: '{B} is chosen. r1 learns that, and crashes. Look at the survivors: r0 holds {A} from view 0, and r2 holds {B} from view 1. Neither has learned anything.',
			},
			{
				moves: [elect(2), ...phase1(2, 0)],
				text: 'r2 starts view 2. It hears of {A} from view 0, and itself holds {B} from view 1. The **highest view** wins. Why? r1 could propose {B} only because a majority without {A} promised to refuse view 0. So {A} can never be chosen in view 0, but {B} may have been chosen in view 1.',
			},
			{
				moves: phase2(2, 0),
				text: 'r0 replaces {A} with {B}. This always works. Once a value is chosen, the next leader hears of it from some replica and of nothing newer, so it proposes that value again. From then on, the highest view that a majority reports always carries that value.',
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
				textbook:
					'Papers call the disk **stable storage**. In code, it means waiting until the system reports that the data is on the disk (fsync).',
			},
			{
				moves: [deliver('accept', 0, 2)],
				text: 'The old message arrives and is refused. Had r2 forgotten its promise, it would accept {A}, and {A} would be chosen. But r1 already has its promises and does not ask again, so it would go on to get {B} chosen too.',
				challenge: 4,
			},
			{
				moves: [propose(1, 'B'), drop('accept', 1, 0), ...phase2(1, 2), crash(2), restart(2)],
				text: 'Votes go to disk first, too. After another restart r2 still holds {B}. If it forgot, a later leader could ask r0 and r2, hear only of {A}, and get it chosen as well.',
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
				text: 'The leader does not wait, and gets {B} chosen for slot 2. Slot 1 is now a **hole**. The chat must show slots in order, so {B} has to wait behind it. Then r0 crashes.',
			},
			{
				moves: [elect(1), ...phase1(1, 2)],
				text: 'r1 takes over {B} for slot 2. A majority reports nothing for slot 1 and now refuses view 0, so {A} can never be chosen in view 0, and any value is safe. r1 has never seen {A}, and {B} should not wait for a new message, so r1 proposes a {no-op}, a value that does nothing.',
			},
			{
				moves: [...phase2(1, 2), ...phase2(1, 2)],
				text: 'Why not just skip slot 1? Because r0 still holds {A} there, and a later leader could take it over: some would see {A} before {B}, and others not. Only a **chosen** value closes the slot for everyone. Now the chat can show {B}.',
			},
			{
				moves: [restart(0), catchUp(1, 0)],
				text: 'r0 returns and learns the same log; its old vote for {A} no longer matters. {A} was never confirmed, so its sender will retry and get a later slot.',
			},
		],
	},
	{
		name: 'progress',
		title: 'Progress',
		steps: [
			{
				moves: [propose(0, 'A'), crash(1), crash(2), deliver('accept', 0, 1), deliver('accept', 0, 2)],
				text: 'The rules so far keep Paxos **safe**: two values are never chosen for one slot. They do not guarantee **progress**, that any value is chosen at all. Here the majority is lost, and r0 must wait. For all it knows, the others are only cut off, and are choosing another value.',
				textbook: 'Papers call these properties **safety** and **liveness**.',
			},
			{
				moves: [
					restart(1),
					restart(2),
					elect(1),
					drop('prepare', 1, 0),
					...phase1(1, 2),
					propose(1, 'B'),
					drop('accept', 1, 0),
				],
				text: 'Paxos can stall even with every replica running. The two come back, but r0 and r1 cannot reach each other. r1 gathers promises for view 1 and proposes {B}. One more vote, and {B} would be chosen.',
			},
			{
				moves: [
					elect(0),
					drop('prepare', 0, 1),
					...phase1(0, 2),
					drop('accept', 0, 1),
					deliver('accept', 1, 2),
				],
				text: 'But suppose that r0 is impatient, and starts the next view that it owns, view 3. Its prepare overtakes {B}, so r2 promises view 3 and has to refuse {B}. r0 takes over its own {A}, which needs just one more vote.',
			},
			{
				moves: [
					elect(1),
					drop('prepare', 1, 0),
					...phase1(1, 2),
					drop('accept', 1, 0),
					deliver('accept', 0, 2),
				],
				text: 'r1 strikes back with view 4, and r2 refuses {A}. Such **duelling leaders** can go on forever: every rule is kept, and nothing is chosen.',
				textbook:
					'If messages can take any time to arrive and one replica may crash, no algorithm without random choices is both safe and sure to finish. This is the **FLP** result, named after Fischer, Lynch and Paterson.',
				challenge: 6,
			},
			{
				moves: [deliver('accept', 1, 2)],
				text: 'The remedy is patience. In the real chat, a new view starts only when a majority has given up on the leader, normally after a **timeout**: a set time without a message from it. If one new view follows another, the timeout grows, to give the next leader more time. Here r0 waits, and {B} is chosen.',
			},
			{
				moves: [crash(1), drop('accepted', 2, 1), elect(2), ...phase1(2, 0), ...phase2(2, 0)],
				text: 'When a leader really crashes, the others time out together, and could start a new duel. So there is a **line of succession**: the owner of the next view goes first, and each replica after it waits longer. r2 finishes view 5 undisturbed.',
			},
			{
				moves: [catchUp(2, 0)],
				text: 'A timeout is only a guess, but a wrong guess costs time, never safety. Paxos is **always safe**, and it makes progress when a majority is running and one leader can talk to it undisturbed for long enough.',
				textbook: `Section 2.4 of ${paperLink} describes the duel.`,
				challenge: 1,
			},
		],
	},
];
