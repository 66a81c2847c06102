import {expect, test} from '@jest/globals';
import {ReplicatedState} from '../../../source/chat/model/state/replicated-state.ts';
import type {ChatValue} from '../../../source/chat/model/state/types.ts';
import {firstViewOf} from '../../../source/consensus/index.ts';
import {accept, firstVoters, promise, request, value} from '../../consensus/core-harness.ts';
import {InvariantChecker, InvariantViolation} from './invariant-checker.ts';

const chatMessage = (position: number, text: string, at = 1) => ({
	position,
	slot: position,
	client: 'ada',
	sequence: position,
	author: '',
	nick: 'ada',
	text,
	at,
});
const acknowledged = {status: 'ok', client: 'ada', session: 1, sequence: 1, position: 1, slot: 1} as const;
const slotResult = (text: string, hash = text, position = 1) => ({text, hash, position});

/** Returns a checker for three replicas that have all durably voted for these values. */
function withVotes(...values: readonly ChatValue[]): InvariantChecker {
	const checker = new InvariantChecker(firstVoters(3));
	for (const id of [0, 1, 2]) {
		checker.onDurable(id, [{type: 'view', view: 0}]);
		for (const [index, each] of values.entries()) {
			checker.onDurable(id, [{type: 'accepted', view: 0, slot: index + 1, value: each}]);
		}
	}

	for (const {requests} of values) for (const each of requests) checker.onSubmitted(each);
	return checker;
}

const laptop = 'a'.repeat(32);

/** Returns a checker that has seen ada's laptop open a session in slot 1, and submit a message. */
function withSession(): InvariantChecker {
	const opener = {
		device: laptop,
		nameKey: 'ada',
		claimsName: true,
		standing: 'open' as const,
		invitation: null,
	};
	const opening: ChatValue = {
		at: 1,
		requests: [{type: 'openSession', client: 'ada', nonce: 'n', nick: 'ada', opener}],
	};
	const checker = withVotes(opening, value(request(1)));
	checker.onDevice(laptop, 'ada');
	checker.onDecided(0, 0, 1, opening);
	return checker;
}

/** For each invariant, a function that violates it. */
const violations: Record<string, () => void> = {
	agreement() {
		const checker = withVotes(value(request(1)));
		checker.onDecided(0, 0, 1, value(request(1)));
		checker.onDecided(1, 0, 1, value(request(2)));
	},
	validity() {
		const checker = new InvariantChecker(firstVoters(1));
		checker.onDurable(0, [{type: 'accepted', view: 0, slot: 1, value: value(request(1))}]);
		checker.onDecided(0, 0, 1, value(request(1)));
	},
	'decided by a majority of one view'() {
		const checker = new InvariantChecker(firstVoters(3));
		for (const id of [0, 1, 2])
			checker.onDurable(id, [{type: 'accepted', view: id, slot: 1, value: value(request(1))}]);
		checker.onSubmitted(request(1));
		checker.onDecided(0, 0, 1, value(request(1)));
	},
	'a promise reports the latest votes'() {
		const checker = withVotes(value(request(1)));
		checker.onDurable(1, [{type: 'view', view: 2}]);
		checker.onSent(1, 1, promise(2, 1));
	},
	'a proposal follows from its promises'() {
		const votes = [1, 2].map(view => ({view, slot: 1, value: value(request(view))}));
		withVotes().proposalFollowsFromPromises(0, accept(3, 1, value(request(1))), new Map(votes.entries()));
	},
	'no slot is applied past a hole'() {
		withVotes(value(request(1)), value(request(2))).onDecided(0, 0, 2, value(request(2)));
	},
	'exactly once'() {
		const checker = withVotes(value(request(1)), value(request(1)));
		checker.onApplied(0, 1, [chatMessage(1, 'ada 1')], slotResult('a'));
		checker.onApplied(0, 2, [chatMessage(2, 'ada 1')], slotResult('b', 'b', 2));
	},
	'per-session order'() {
		withVotes(value(request(2))).onApplied(0, 1, [chatMessage(1, 'ada 2')], slotResult('a'));
	},
	'real-time order'() {
		const checker = withVotes(value(request(1)));
		checker.onDecided(0, 0, 1, value(request(1)));
		checker.onApplied(0, 1, [chatMessage(1, 'ada 1')], slotResult('a'));
		checker.onAnswered(request(1), acknowledged);
		checker.onSubmitted(request(2));
		checker.realTimeOrder(1, 'ada 2', 1);
	},
	'a request reported as not applied is never applied'() {
		const checker = withVotes(value(request(1)));
		const expired = {status: 'expired', client: 'ada', session: 1, sequence: 1, unknownThrough: 0} as const;
		checker.onAnswered(request(1), expired);
		checker.onApplied(0, 1, [chatMessage(1, 'ada 1')], slotResult('ada 1'));
	},
	'acknowledged messages are in the log'() {
		withVotes(value(request(1))).onAnswered(request(1), acknowledged);
	},
	'authors are true'() {
		withSession().onApplied(0, 2, [{...chatMessage(1, 'ada 1'), author: 'of eve'}], slotResult('a'));
	},
	'a removed device never writes'() {
		const checker = withSession();
		checker.onDeviceRemoved(laptop, 1);
		checker.onApplied(0, 2, [{...chatMessage(1, 'ada 1'), slot: 2, author: laptop}], slotResult('a'));
	},
	'identical logs'() {
		const checker = withVotes();
		checker.onApplied(0, 1, [], slotResult('a'));
		checker.onApplied(1, 1, [], slotResult('b'));
	},
	'equal hashes at equal slots'() {
		const checker = withVotes();
		checker.onApplied(0, 1, [], slotResult('a', 'x'));
		checker.onApplied(1, 1, [], slotResult('a', 'y'));
	},
	'equal states at equal slots'() {
		const checker = withVotes();
		const state = new ReplicatedState({sessions: 1}).state();
		checker.statesAreEqual(0, state);
		checker.statesAreEqual(1, {...state, evictedThrough: 1});
	},
	'the promised view never decreases'() {
		const checker = new InvariantChecker(firstVoters(3));
		checker.onDurable(0, [{type: 'view', view: 3}]);
		checker.onWritten(0, [{type: 'view', view: 2}]);
	},
	'accepted view never decreases'() {
		const checker = withVotes(value(request(1)));
		checker.onWritten(0, [{type: 'accepted', view: 0, slot: 1, value: value(request(2))}]);
	},
	'no vote is forgotten'() {
		withVotes(value(request(1))).onStarted(0, 0, 0, new Map());
	},
	'a view is durable before it is sent'() {
		new InvariantChecker(firstVoters(3)).onSent(1, 1, {type: 'prepare', view: 1, fromSlot: 1});
	},
	'a vote is durable before it is sent'() {
		withVotes().onSent(1, 1, {type: 'accepted', view: 0, slot: 1});
	},
	'only the leader proposes'() {
		withVotes().onSent(1, 1, {type: 'prepare', view: 0, fromSlot: 1});
	},
	'a leader proposes only in views prepared since its start'() {
		const checker = withVotes();
		checker.onSent(0, 1, {type: 'prepare', view: 0, fromSlot: 1});
		checker.onSent(0, 2, {type: 'accept', view: 0, slot: 1, value: value(request(1))});
	},
	'only voters participate'() {
		const checker = withVotes();
		checker.onStorageChanged(2, 'new');
		checker.onSent(2, 1, {type: 'accepted', view: 0, slot: 1});
	},
	'an epoch begins only after its configuration is delivered'() {
		withVotes().onSent(1, 1, {type: 'prepare', view: firstViewOf(1), fromSlot: 1});
	},
	'one proposal per view and slot'() {
		const checker = withVotes();
		checker.onSent(0, 1, {type: 'prepare', view: 0, fromSlot: 1});
		for (const sequence of [1, 2]) {
			checker.onSent(0, 1, {type: 'accept', view: 0, slot: 1, value: value(request(sequence))});
		}
	},
};

test.each(Object.keys(violations))('InvariantChecker finds a violation of "%s"', invariant => {
	expect(violations[invariant]).toThrow(InvariantViolation);
	expect(violations[invariant]).toThrow(new RegExp(`^${invariant}: `));
});

test('InvariantChecker accepts a promise that reports a vote which became durable after a later one', () => {
	const checker = new InvariantChecker(firstVoters(3));
	const voteIn = (view: number) => ({view, slot: 1, value: value(request(view))});
	for (const view of [3, 2]) checker.onDurable(1, [{type: 'accepted', ...voteIn(view)}]);
	expect(() => checker.onSent(1, 1, promise(3, 1, {accepted: [voteIn(2)]}))).not.toThrow();
});

test('InvariantChecker lets a topic differ only while its decided redaction is not applied yet', () => {
	const compare = (erased: number, redacted: ReadonlyArray<readonly [number, string]>) => () => {
		const checker = withVotes();
		checker.onErased(erased);
		for (const [id, topic] of ['secret', ''].entries()) {
			const rooms = [{name: '#ops', topic, topicBy: 'ada', topicAt: 1, position: 1}];
			checker.statesAreEqual(id, {...new ReplicatedState({sessions: 1}).state(), rooms, redacted});
		}
	};
	expect(compare(1, [])).not.toThrow();
	expect(compare(2, [])).toThrow(InvariantViolation);
	expect(compare(1, [[1, 'root']])).toThrow(InvariantViolation);
});
