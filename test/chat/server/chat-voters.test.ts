import {beforeEach, describe, expect, test} from '@jest/globals';
import {defaults} from '../../../source/chat/model/configuration/cluster.ts';
import {ReplicatedState} from '../../../source/chat/model/state/replicated-state.ts';
import type {Request} from '../../../source/chat/model/state/types.ts';
import {ChatVoters} from '../../../source/chat/server/chat-voters.ts';
import {replicaSetOf} from '../../../source/chat/storage/log/replica-set.ts';
import type {Configuration, Replica, ReplicaId} from '../../../source/consensus/index.ts';
import type {LivePeers} from '../../../source/replication/replica/voter-policy.ts';
import {nextVoters, VoterPolicy} from '../../../source/replication/replica/voter-policy.ts';

const storageOf = (id: ReplicaId, storage = 'a') => `${id}${storage}`;
const voter = (name: string) => ({id: Number(name[0]), storageId: name});
const votersOf = (names: string) => names.split(' ').filter(Boolean).map(voter);

/** The parts of the consensus core that the code under test reads. */
type Core = {
	options: {id: ReplicaId; storageId: string; windowSlots: number};
	learner: {deliveredSlot: number};
	proposer: {phase: string};
	leader: ReplicaId | null;
	voters: {
		configuration: Configuration;
		ids: readonly ReplicaId[];
		isVoting: boolean;
		majority: number;
		has: (id: ReplicaId) => boolean;
	};
};

function coreOf(names: string, own = '0a'): Core {
	const configuration = {epoch: 3, voters: votersOf(names)};
	const ids = configuration.voters.map(({id}) => id);
	const {id, storageId} = voter(own);
	return {
		options: {id, storageId, windowSlots: 64},
		learner: {deliveredSlot: 1000},
		proposer: {phase: 'leading'},
		leader: id,
		voters: {
			configuration,
			ids,
			isVoting: names.includes(own),
			majority: ids.length === 0 ? Number.POSITIVE_INFINITY : Math.floor(ids.length / 2) + 1,
			has: other => ids.includes(other),
		},
	};
}

/**
 * Calls `nextVoters`. `heard` lists the live peers' storage ids, with `:SLOT` appended if a peer is lagging.
 */
function nextOf(
	voters: string,
	wanted: readonly ReplicaId[],
	heard: string,
	leaving: readonly ReplicaId[] = [],
) {
	const present: LivePeers = new Map(
		heard.split(' ').map(text => {
			const [name = '', slot = 1000] = text.split(':');
			return [Number(name[0]), {storageId: name, deliveredSlot: Number(slot)}];
		}),
	);
	const next = nextVoters(coreOf(voters) as unknown as Replica<never>, present, wanted, leaving);
	return typeof next === 'object'
		? `${next.epoch}: ${next.voters.map(each => each.storageId).join(' ')}`
		: next;
}

describe('nextVoters', () => {
	test.each([
		['the new storage of one replica', '0a 1a 2a', [2], '1a 2b', '4: 0a 1a 2b'],
		['two of five at once', '0a 1a 2a 3a 4a', [3, 4], '1a 2a 3b 4b', '4: 0a 1a 2a 3b 4b'],
		['one that has no vote yet', '0a', [1], '1a', '4: 0a 1a'],
		['the leader first, so that it stays the leader', '1a 0a 2a', [2], '1a 2b', '4: 0a 1a 2b'],
		['no one if all already have a vote', '0a 1a 2a', [1, 2], '1a 2a', undefined],
		['one that is nearly up to date', '0a 1a 2a', [2], '1a 2b:936', '4: 0a 1a 2b'],
	] as const)('names %s', (_, voters, wanted, heard, expected) => {
		expect(nextOf(voters, wanted, heard)).toBe(expected);
	});

	test('adds one replica and removes another in one change', () => {
		expect(nextOf('0a 1a 2a', [3], '1a 3a', [2])).toBe('4: 0a 1a 3a');
	});

	test('puts a reachable replica first if the leader is leaving', () => {
		expect(nextOf('0a 1a 2a 3a 4a', [], '2a 3a 4a', [0, 4])).toBe('4: 2a 3a 1a');
	});

	test.each([
		['one that is silent', '0a 1a 2a', [2], '1a', 'r2 does not answer'],
		['one that is far behind', '0a 1a 2a', [2], '1a 2b:935', 'r2 is still catching up'],
		[
			'a majority if other voters are silent',
			'0a 1a 2a 3a 4a',
			[4],
			'4b',
			'only r0 r4 of r0 r1 r2 r3 r4 would answer',
		],
		[
			'a majority if other voters have lost their storage',
			'0a 1a 2a 3a 4a',
			[4],
			'1b 2b 4b',
			'only r0 r4 of r0 r1 r2 r3 r4 would answer',
		],
	] as const)('waits for %s', (_, voters, wanted, heard, expected) => {
		expect(nextOf(voters, wanted, heard)).toBe(expected);
	});
});

describe("ChatVoters with the library's VoterPolicy", () => {
	let core: Core;
	let storages: Record<ReplicaId, string>;
	let now: number;
	let proposed: Configuration[];
	let logged: string[];
	let sessions: object[];
	let create: (f: number) => ChatVoters;
	let policy: VoterPolicy<Request>;
	let changes: ChatVoters;
	beforeEach(() => {
		core = coreOf('0a');
		storages = {1: storageOf(1), 2: storageOf(2)};
		now = 0;
		proposed = [];
		logged = [];
		sessions = [];
		// A proxy, so that tests can replace `core` after the policy has been created.
		const current = new Proxy({}, {get: (_, key) => core[key as keyof Core]}) as Replica<Request>;
		create = f => {
			const replicas = Array.from({length: 2 * f + 1}, (_, id) => ({id, host: 'h', port: 1, bind: 'h'}));
			const replicaSet = replicaSetOf(
				{...defaults, f, open: true, replicas},
				new ReplicatedState({sessions: 1}).replicas.state,
			);
			policy = new VoterPolicy({
				core: current,
				clock: {now: () => now},
				electionTimeoutMs: 1000,
				replicaSet: () => replicaSet,
				storageIdOf: peer => storages[peer],
				changeVoters: next => proposed.push(next),
			});
			return new ChatVoters(
				{core: current, voters: policy, machine: {replicaSet, state: {state: () => ({sessions})}}},
				line => logged.push(line),
				() => now,
			);
		};
		changes = create(1);
	});

	test('adds new replicas as voters once they have caught up', () => {
		expect(changes.refusalReason).toMatch(/: start one more replica$/);
		policy.onHeartbeat(1, 500);
		expect(changes.refusalReason).toBe('too few replicas have a vote: waiting for r1 r2');
		expect(proposed).toEqual([]);
		// The first catch-up round took too long, and in the second the replica is still a few slots behind.
		now = 5000;
		core.learner.deliveredSlot = 1010;
		policy.onHeartbeat(1, 1000);
		policy.onHeartbeat(1, 1005);
		expect(proposed).toEqual([]);
		core.learner.deliveredSlot = 1020;
		policy.onHeartbeat(1, 1010);
		expect(proposed).toEqual([{epoch: 4, voters: votersOf('0a 1a')}]);
		core = coreOf('0a 1a');
		expect([changes.refusalReason, changes.hasQuorum, policy.active]).toEqual([undefined, true, [0, 1]]);
		changes.check();
		changes.check();
		expect(logged).toEqual([
			'waiting for r2: a replica gets its vote once it is reachable and has caught up',
		]);
	});

	test.each([
		[2, '0a 1a 2a 3a 4a', 1, 2],
		[2, '0a 1a 2a 3a 4a', 1000, 2],
		[2, '', 0, 5],
		[2, '0a', 1, 5],
		[2, '0a 1a 2a', 2, 5],
		[1, '0a', 1, 4],
	])('with f = %d and the voters "%s" at slot %d, founding ends before slot %d', (f, voters, slot, first) => {
		core = coreOf(voters);
		core.learner.deliveredSlot = slot;
		expect(create(f).firstSlotAfterFounding).toBe(first);
	});

	test('refuses messages that would be on fewer than f+1 disks', () => {
		const reasons = ['', '0a', '0a 1a 2a', '0a 1a 2a 3a'].map(voters => {
			core = coreOf(voters);
			return create(2).refusalReason;
		});
		expect(reasons).toEqual([
			'too few replicas have a vote: waiting for r0 r1 r2 r3 r4',
			'a new cluster needs 4 of its 5 replicas for the first start: start 3 more replicas',
			'a new cluster needs 4 of its 5 replicas for the first start: start one more replica',
			undefined,
		]);
	});

	test("does not replace a voter's lost storage until an operator asks", () => {
		core = coreOf('0a 1a 2a');
		storages[2] = storageOf(2, 'b');
		policy.onHeartbeat(1, 1000);
		policy.onHeartbeat(2, 1000);
		expect([proposed, policy.active]).toEqual([[], [0, 1]]);
		expect(policy.replace([2])).toEqual({ok: false, reason: 'r2 is becoming a voter'});
		expect(proposed).toEqual([{epoch: 4, voters: votersOf('0a 1a 2b')}]);
		core = coreOf('0a 1a 2b');
		expect(policy.replace([2])).toEqual({ok: true});
	});

	test('counts a replica only for a while after its last heartbeat', () => {
		core = coreOf('0a 1a 2a');
		policy.onHeartbeat(1, 1000);
		expect(changes.hasQuorum).toBe(true);
		// Replica 1 has restarted with different storage.
		storages[1] = storageOf(1, 'b');
		expect(policy.active).toEqual([0]);
		storages[1] = storageOf(1);
		now = 1001;
		expect(changes.hasQuorum).toBe(false);
		expect(policy.replace([2])).toEqual({ok: false, reason: 'no quorum: only r0 of r0 r1 r2 can vote'});
		core.proposer.phase = 'idle';
		expect(policy.replace([2])).toEqual({ok: false, reason: 'r0 is no longer the leader'});
	});

	test('reports absent replicas as replaceable only when it has a majority', () => {
		core = coreOf('0a 1a 2a');
		expect(policy.replace([2])).not.toHaveProperty('absent');
		policy.onHeartbeat(1, 1000);
		expect(policy.replace([1, 2])).toEqual({ok: false, reason: 'r2 does not answer', absent: [2]});
	});

	test.each([
		[1, '', false, false],
		[2, '0a', false, false],
		[2, '0a 1a 2a', false, false],
		[2, '0a 1a 2a 3a', true, false],
		[2, '0a 1a 2a 3a 4a', true, false],
		[1, '0a', true, true],
		[2, '0a 1a', true, true],
		[2, '0a 1a 2a', true, true],
		[1, '0a 1a 2a 3a 4a', false, true],
		[1, '0a 1a 4a', false, true],
	])(
		'with f = %d, the voters "%s" and messages: %s, refuses cluster.json: %s',
		(f, voters, hasMessages, isRefused) => {
			core = coreOf(voters);
			sessions = hasMessages ? [{slot: 7}] : [{slot: 0}];
			expect(create(f).configError?.exitCode).toBe(isRefused ? 2 : undefined);
		},
	);

	test('removes no voter that only cluster.json omits', () => {
		core = coreOf('0a 1a 2a 3a 4a');
		for (const id of [1, 2]) policy.onHeartbeat(id, 1000);
		expect(proposed).toEqual([]);
	});

	test('says how to recognize a missed move after hearing no peer for a while', () => {
		core = coreOf('0a 1a 2a');
		changes.check();
		now = 10_000;
		policy.onHeartbeat(1, 1000);
		for (now of [10_000, 20_000, 29_000]) changes.check();
		expect(logged).toEqual([]);
		for (now of [30_000, 40_000]) changes.check();
		expect(logged).toEqual([expect.stringMatching(/`paxos-chat monitor --once` .* does not list r0/)]);
	});

	test('advises founding only once every replica has reported an empty log', () => {
		core = {...coreOf('', '1a'), leader: null, proposer: {phase: 'idle'}};
		storages[0] = storageOf(0);
		policy.onHeartbeat(2, 0);
		changes.check();
		policy.onHeartbeat(0, 1);
		changes.check();
		expect(logged).toEqual([]);
		policy.onHeartbeat(0, 0);
		changes.check();
		expect(logged).toEqual([expect.stringContaining('run `paxos-chat found` with the same --secret-file')]);
	});

	test('logs how to give a vote to a replica whose storage has changed', () => {
		core = {...coreOf('0a 1a 2a', '2b'), leader: 0, proposer: {phase: 'idle'}};
		storages[0] = storageOf(0);
		core.learner.deliveredSlot = 900;
		policy.onHeartbeat(0, 1000);
		changes.check();
		expect(logged).toEqual([]);
		core.learner.deliveredSlot = 1000;
		changes.check();
		expect(logged).toEqual([expect.stringMatching(/^has no vote because .* run: paxos-chat replace 2$/)]);
	});
});
