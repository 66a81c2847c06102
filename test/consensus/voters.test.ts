import {describe, expect, test} from '@jest/globals';
import type {ChatValue} from '../../source/chat/model/state/types.ts';
import {type Configuration, firstViewOf, noOp, type Slot} from '../../source/consensus/index.ts';
import {noVoters, Voters} from '../../source/consensus/voters.ts';
import {
	accept,
	accepted,
	CoreHarness,
	firstVoters,
	heartbeat,
	options,
	prepare,
	promise,
	request,
	value,
} from './core-harness.ts';

const newStorage = 'a'.repeat(32);
const [r0, r1, r2] = firstVoters(3).voters as [Voter, Voter, Voter];
type Voter = Configuration['voters'][number];
const ending = (epoch: number, ...voters: readonly Voter[]): ChatValue => ({
	at: 1000,
	requests: [],
	next: {epoch, voters},
});
const replaced = {id: 2, storageId: newStorage};
/** A change of voters that gives replica 2's new storage the vote. */
const replacement = ending(1, r0, r1, replaced);
const log = (from: Slot, ...values: readonly ChatValue[]) =>
	({type: 'logEntries', fromSlot: from, values, deliveredSlot: from + values.length - 1}) as const;
const first = firstViewOf(1);
const one = value(request(1));
const two = value(request(2));

describe('Voters', () => {
	const votersOf = (...voters: readonly Voter[]) => new Voters(options, {epoch: 0, voters});

	test('gives a replica no vote if its storage is listed under the id of another', () => {
		expect(votersOf(r0, r1).isVoting).toBe(true);
		expect(votersOf({id: 1, storageId: options.storageId}, r2).isVoting).toBe(false);
	});

	test('has only the replicas that the configuration lists', () => {
		expect([0, 1, 2, 3].filter(id => votersOf(r0, r2).has(id))).toEqual([0, 2]);
	});

	test.each([0, 2])('stops the replica if epoch 0 decides the voters of epoch %i', epoch => {
		const voters = votersOf(r0, r1, r2);
		expect(() => voters.onDelivered(ending(epoch, r0))).toThrow('R12');
		expect(voters.ids).toEqual([0, 1, 2]);
	});

	test('has no voters and no possible majority before the first configuration', () => {
		const voters = new Voters(options, noVoters);
		expect([voters.ids, voters.majority]).toEqual([[], Number.POSITIVE_INFINITY]);
	});
});

test('a replica that catches up through many epochs suspects a silent leader as quickly as the others', () => {
	const epochs = [1, 2, 3, 4, 5].map(epoch => ending(epoch, r0, r1, r2));
	const core = new CoreHarness(2).receive(0, heartbeat(0, {isLeading: true}), log(1, ...epochs));
	expect(core.replica.status()).toMatchObject({view: firstViewOf(5), isSuspecting: false});
	expect(core.tick(2 * options.suspicionTimeoutTicks).replica.status()).toMatchObject({isSuspecting: true});
});

describe('a replica without a vote', () => {
	const observer = () =>
		new CoreHarness(2, {storageId: newStorage}).receive(0, heartbeat(0, {isLeading: true}));

	test('stores proposals and learns from votes, and neither votes, promises nor campaigns', () => {
		const core = observer().receive(0, accept(0, 1, one), prepare(0, 1), accepted(0, 1));
		core.receive(1, accepted(0, 1), heartbeat(0, {isSuspecting: true})).tick(200);
		const {messages, decisions} = core.takeOutput();
		expect(decisions).toEqual([{slot: 1, value: one}]);
		expect(new Set(messages.map(({message}) => message.type))).toEqual(new Set(['heartbeat', 'logRequest']));
		expect(core.replica.status()).toMatchObject({role: 'nonVoting', view: 0, voters: [0, 1, 2]});
	});

	test('does not campaign even if all voters suspect the leader', () => {
		const core = observer();
		for (let round = 0; round < 100; round++)
			for (const peer of [0, 1]) core.receive(peer, heartbeat(0, {isSuspecting: true})).tick();
		expect(core.takeMessages('prepare')).toEqual([]);
	});

	test('forwards client requests to the leader', () => {
		const core = observer();
		core.takeOutput();
		expect(core.submit(request(1)).takeOutput().messages).toEqual([
			{to: 0, message: {type: 'request', requests: [request(1)]}},
		]);
	});

	test('requests the log from any peer that is ahead, even in a later epoch, without entering its view', () => {
		const core = observer();
		core.takeOutput();
		for (let round = 0; round < 2; round++)
			core.receive(1, heartbeat(firstViewOf(4), {deliveredSlot: 5, isLeading: true}));
		expect(core.takeMessages('logRequest')).toEqual([{type: 'logRequest', fromSlot: 1}]);
		expect(core.replica.view).toBe(0);
	});

	test('votes in the epoch that names its storage, while the old storage does not', () => {
		for (const [core, votes] of [
			[observer(), 1],
			[new CoreHarness(2), 0],
		] as const) {
			core.receive(0, log(1, replacement));
			core.takeOutput();
			core.receive(0, accept(first, 2, one));
			expect(core.takeMessages('accepted')).toHaveLength(votes);
		}
	});

	test('knows no voters while its log is empty', () => {
		const core = new CoreHarness(0, {replicas: 0}).receive(1, heartbeat(-1, {isSuspecting: true})).tick(200);
		expect(core.replica.status()).toMatchObject({role: 'nonVoting', view: -1, leader: null, voters: []});
		core.receive(1, log(1, ending(0, r0, r1, r2)));
		expect(core.replica.status()).toMatchObject({role: 'candidate', view: 0, voters: [0, 1, 2]});
	});
});

describe('the end of an epoch', () => {
	const change = (next: Configuration) => ({type: 'changeVoters', now: 1000, next}) as const;
	const next = {epoch: 1, voters: [r0, r1]};

	test('is proposed once, and nothing is proposed after it', () => {
		const core = new CoreHarness(0).lead();
		core.takeOutput();
		core
			.step(change(next))
			.step(change({epoch: 1, voters: [r0]}))
			.submit(request(1));
		expect(core.takeMessages('accept')).toEqual([accept(0, 1, ending(1, r0, r1))]);
	});

	test('is proposed only by the leader of this epoch', () => {
		const core = new CoreHarness(0).lead();
		core.takeOutput();
		expect(core.step(change({...next, epoch: 2})).takeMessages('accept')).toEqual([]);
		const follower = new CoreHarness(1).receive(0, heartbeat(0, {isLeading: true}));
		expect(follower.step(change(next)).takeMessages('accept')).toEqual([]);
	});

	test('makes the first new voter prepare immediately and propose the pending requests', () => {
		const core = new CoreHarness(0).lead().step(change(next)).submit(request(1));
		core.takeOutput();
		core.receive(1, accepted(0, 1));
		const {writes, messages} = core.takeOutput();
		expect(writes.slice(-2)).toEqual([
			{type: 'decided', slot: 1},
			{type: 'view', view: first},
		]);
		expect(messages).toContainEqual({to: 'all', message: prepare(first, 2)});
		core.receive(1, promise(first, 2));
		expect(core.takeMessages('accept')).toEqual([accept(first, 2, one)]);
	});

	test('voids the decisions beyond it, even after a restart', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 2, two), accepted(0, 2));
		expect(core.replica.status()).toMatchObject({decided: 2, delivered: 0, holes: [1]});
		core.receive(0, log(1, replacement));
		const {writes, decisions} = core.takeOutput();
		expect(decisions).toEqual([{slot: 1, value: replacement}]);
		expect(core.replica.status()).toMatchObject({decided: 1, delivered: 1, holes: []});
		core.receive(0, accept(first, 2, one), accepted(first, 2));
		expect(core.takeOutput().decisions).toEqual([{slot: 2, value: one}]);
		const restarted = new CoreHarness(1, {}, writes).tick();
		expect(restarted.replica.status()).toMatchObject({delivered: 1, decided: 1, view: first});
	});

	test('voids a decision that was waiting behind a hole during a checkpoint', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 2, two), accepted(0, 2));
		const restarted = new CoreHarness(1, {}, core.replica.toEntries()).receive(0, log(1, replacement));
		expect(restarted.takeOutput().decisions).toEqual([{slot: 1, value: replacement}]);
	});

	test('keeps the decisions of the next epoch, even after a restart', () => {
		const core = new CoreHarness(1).receive(
			0,
			heartbeat(0, {isLeading: true}),
			log(1, replacement, one, two),
		);
		expect(core.replica.status()).toMatchObject({decided: 3, delivered: 3});
		const restarted = new CoreHarness(1, {}, core.takeOutput().writes).tick();
		expect(restarted.replica.status()).toMatchObject({decided: 3, delivered: 3});
	});

	test('voids later decisions on installing a snapshot from a later epoch, but not from the same one', () => {
		for (const [epoch, decided] of [
			[0, 9],
			[1, 7],
		] as const) {
			const core = new CoreHarness(1).receive(0, accept(0, 9, two), accepted(0, 9));
			core.compact(7, {epoch, voters: [r0, r1, r2]});
			expect(core.replica.status()).toMatchObject({delivered: 7, decided, view: firstViewOf(epoch)});
		}
	});

	test('takes effect in the middle of a page of the log', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 3, two), accepted(0, 3));
		core.receive(0, log(1, one, replacement, noOp));
		expect(core.takeOutput().decisions.map(({value: each}) => each)).toEqual([one, replacement, noOp]);
		// A page that leaves a gap must be ignored, because it may lie beyond the end of the epoch.
		const late = new CoreHarness(1).receive(0, accept(0, 2, two), accepted(0, 2));
		late.receive(0, log(2, one)).receive(0, log(1, replacement, one));
		expect(late.takeOutput().decisions.map(({value: each}) => each)).toEqual([replacement, one]);
	});
});

test('a checkpoint keeps the decisions after its snapshot, even against its own vote for another value', () => {
	const three = value(request(3));
	const core = new CoreHarness(1).receive(0, accept(0, 3, one), log(1, one, two, three));
	core.receive(0, accept(0, 4, noOp), accepted(0, 4)).compact(1);
	const restarted = new CoreHarness(1, {}, core.replica.toEntries(), 1).tick();
	expect(restarted.takeOutput().decisions.map(each => each.value)).toEqual([two, three, noOp]);
});

describe('an epoch', () => {
	test('counts votes, promises and suspicions of its own voters', () => {
		const five = firstVoters(5).voters;
		const core = new CoreHarness(0, {replicas: 5}).receive(1, log(1, ending(1, ...five.slice(0, 3))));
		core.takeOutput();
		core.receive(2, promise(first, 2));
		expect(core.replica.status().role).toBe('leader');
		core.submit(request(1)).receive(2, accepted(first, 2));
		expect(core.takeOutput().decisions).toEqual([{slot: 2, value: one}]);
	});

	test('omits votes from the previous epoch from promises', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 2, two), log(1, replacement));
		core.takeOutput();
		core.receive(0, prepare(first, 2));
		expect(core.takeMessages('promise')).toEqual([promise(first, 2)]);
	});

	test('does not prepare its first view again after a restart', () => {
		const core = new CoreHarness(0).receive(1, log(1, replacement));
		const {writes} = core.takeOutput();
		const restarted = new CoreHarness(0, {}, writes).tick(options.heartbeatTicks);
		expect(restarted.replica.status()).toMatchObject({view: first, role: 'follower'});
		expect(restarted.takeMessages('prepare')).toEqual([]);
	});

	test('has a leader to whom a replica forwards requests after a restart', () => {
		const core = new CoreHarness(1, {replicas: 0}, [
			{type: 'decided', slot: 1, value: ending(0, r0, r1, r2)},
			{type: 'view', view: 0},
		]).tick();
		core.takeOutput();
		expect(core.submit(request(1)).takeOutput().messages).toEqual([
			{to: 0, message: {type: 'request', requests: [request(1)]}},
		]);
	});

	test('can be ended by a leader that removes itself from the voters', () => {
		const core = new CoreHarness(0).lead();
		core.step({type: 'changeVoters', now: 1000, next: {epoch: 1, voters: [r1, r2]}});
		core.receive(1, accepted(0, 1));
		expect(core.replica.status()).toMatchObject({role: 'nonVoting', view: first, voters: [1, 2]});
	});
});

test('a replica whose log ends before the epoch of its promise does not vote', () => {
	const core = new CoreHarness(1, {}, [{type: 'view', view: first}]);
	core.receive(0, prepare(first, 1), accept(first, 1, one), prepare(1, 1)).tick(200);
	const types = new Set(core.takeOutput().messages.map(({message}) => message.type));
	expect(types).toEqual(new Set(['heartbeat']));
});
