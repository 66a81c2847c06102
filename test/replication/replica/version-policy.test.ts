import {describe, expect, test} from '@jest/globals';
import type {Replica, ReplicaId} from '../../../source/consensus/index.ts';
import {type Versioning, VersionPolicy} from '../../../source/replication/replica/version-policy.ts';
import type {ReplicaSet} from '../../../source/replication/state-machine.ts';

/** The cluster as replica 0 sees it. Replicas 0 to 2 vote, replica 3 does not, and the log has version 1. */
const allUpgraded = {
	waitsFor: 'replicas' as Versioning<number>['waitsFor'],
	phase: 'leading',
	isPaused: false,
	/** The supported versions, by replica. */
	versions: [3, 3, 3, 3] as ReadonlyArray<number | undefined>,
	live: [1, 2, 3],
	active: [0, 1, 2],
};

function check(changes: Partial<typeof allUpgraded>) {
	const {waitsFor, phase, isPaused, versions, live, active} = {...allUpgraded, ...changes};
	const proposed: number[] = [];
	const logged: string[] = [];
	const policy = new VersionPolicy<number>({
		versioning: {
			supportedVersion: versions[0]!,
			waitsFor,
			isProtocolVersion: false,
			createRequest: version => version,
			describeRaise: version => `raising to ${version}`,
		},
		core: {options: {id: 0}, proposer: {phase}, voters: {ids: [0, 1, 2]}} as unknown as Replica<number>,
		machine: {
			logVersion: {version: 1, slot: 1},
			replicaSet: {peers: [0, 1, 2, 3].map(id => ({id}))} as unknown as ReplicaSet,
		},
		voters: {active, isPaused, livePeers: new Map(live.map(id => [id, {storageId: '', deliveredSlot: 1}]))},
		reportedBy: (peer: ReplicaId) => versions[peer],
		propose: request => proposed.push(request),
		log: line => logged.push(line),
	});
	policy.raiseIfSupported();
	return {proposed, logged, holdingBack: policy.holdingBack};
}

describe('VersionPolicy', () => {
	test('raises the version to the highest one that all replicas support', () => {
		expect(check({versions: [3, 3, 2, 3]})).toEqual({
			proposed: [2],
			logged: ['raising to 2'],
			holdingBack: [],
		});
	});

	test.each([
		['no replica supports a later version', {versions: [1, 1, 1, 1]}, []],
		['the leader is too old', {versions: [1, 3, 3, 3]}, [0]],
		['a voter is too old', {versions: [3, 1, 3, 3]}, [1]],
		['a replica without a vote is too old', {versions: [3, 3, 3, 1]}, [3]],
		['a replica has not reported on its current connection', {versions: [3, 3, 3, undefined]}, [3]],
		['a replica is silent', {live: [1, 2]}, [3]],
		['a voter runs with other storage', {active: [0, 1]}, []],
		['this replica does not lead', {phase: 'idle'}, []],
		['the cluster is shutting down', {isPaused: true}, []],
	])('waits while %s', (_, changes, holdingBack) => {
		expect(check(changes)).toEqual({proposed: [], logged: [], holdingBack});
	});

	test('ignores replicas without a vote if it waits only for voters', () => {
		expect(check({waitsFor: 'voters', versions: [3, 3, 3, 1]}).proposed).toEqual([3]);
		expect(check({waitsFor: 'voters', versions: [3, 1, 3, 3]}).proposed).toEqual([]);
	});
});
