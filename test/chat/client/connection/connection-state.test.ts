import {expect, test} from '@jest/globals';
import {
	type ConnectionFailure,
	notRunning,
} from '../../../../source/chat/client/connection/connection-failure.ts';
import {describeConnection} from '../../../../source/chat/client/connection/connection-state.ts';
import type {ServiceState} from '../../../../source/chat/model/protocol/events.ts';
import {healthyState} from '../fake-replica.ts';
import {clusterAt} from '../fixtures.ts';

type Facts = Parameters<typeof describeConnection>[0];

/**
 * Describes a connection. `answers` maps each replica tried to its failure or to its answer.
 */
const describeAfter = (answers: Record<number, ConnectionFailure | ServiceState>, change: Partial<Facts>) =>
	describeConnection(
		{
			cluster: clusterAt(1, 2, 3),
			connectedTo: null,
			isSilent: false,
			roundTripMs: null,
			serviceState: null,
			isStallPersistent: false,
			isDelayed: false,
			dialing: null,
			attempts: new Map(Object.entries(answers).map(([id, reason]) => [Number(id), reason])),
			hasTriedAll: false,
			denial: null,
			retryAt: null,
			...change,
		},
		0,
	);

test('gives advice only once if it is the same for all replicas', () => {
	const describeAll = (failure: ConnectionFailure) =>
		describeAfter({0: failure, 1: failure, 2: failure}, {hasTriedAll: true}).description;
	expect(describeAll({kind: 'otherCertificate', reason: 'has a different certificate: use the same'})).toBe(
		'offline: no replica can be reached (each has a different certificate: use the same)',
	);
	expect(describeAll(notRunning)).toBe(
		'offline: no replica can be reached (r0 is not running, r1 is not running, r2 is not running)',
	);
});

test('reports no quorum only after trying all replicas, because the others may have one', () => {
	const connected = {connectedTo: 0, serviceState: {...healthyState, hasQuorum: false, activeVoters: [0]}};
	expect(describeAfter({1: notRunning}, connected)).toMatchObject({
		state: 'waiting',
		description: 'waiting: r0 reaches too few replicas; trying others',
	});
	expect(describeAfter({1: notRunning, 2: notRunning}, connected)).toMatchObject({
		state: 'no quorum',
		cause: {code: 'tooFewRunning', replicas: [1, 2]},
	});
	// A replica that does not answer may be stopped or cut off, so no cause is named.
	expect(describeAfter({1: notRunning, 2: {kind: 'noAnswer', reason: 'no answer'}}, connected)).toMatchObject(
		{
			cause: {code: 'noQuorum'},
			description:
				'no quorum: r1 and r2 do not answer, which leaves 1 of 3 voters (2 needed); messages are queued',
		},
	);
});

test('names the replicas that are down along with one that has no vote', () => {
	const alone = {...healthyState, hasQuorum: false, voters: [0, 1, 2, 3, 4], activeVoters: [1, 2]};
	const answers = {0: notRunning, 2: alone, 3: notRunning, 4: {...alone, role: 'nonVoting'}} as const;
	const connected = {cluster: clusterAt(1, 2, 3, 4, 5), connectedTo: 1, serviceState: alone};
	expect(describeAfter(answers, connected).description).toBe(
		'no quorum: r4 has no vote, and r0 and r3 do not answer, which leaves 2 of 5 voters (3 needed); messages are queued',
	);
});

test('is offline only if the last attempt at every replica has failed', () => {
	const alone = {...healthyState, hasQuorum: false};
	for (const answers of [{}, {0: alone, 1: alone, 2: alone}, {0: notRunning, 1: alone, 2: notRunning}])
		expect(describeAfter(answers, {hasTriedAll: true}).state).toBe('connecting');
});

test('mentions a slow disk only if messages are delayed', () => {
	const serviceState = {...healthyState, slowDisks: [{replica: 1, ms: 2004, isRunning: false}]};
	expect(describeAfter({}, {connectedTo: 0, serviceState}).state).toBe('online');
	expect(describeAfter({}, {connectedTo: 0, serviceState, isDelayed: true}).description).toBe(
		'slow disk: the disk of r1 took 2.0 s to sync',
	);
});
