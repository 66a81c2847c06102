import {expect, test} from '@jest/globals';
import {describeConnection} from '../../../source/chat/client/connection-state.ts';
import {healthyState} from './fake-replica.ts';
import {clusterAt} from './fixtures.ts';

type Facts = Parameters<typeof describeConnection>[0];

/**
 * Describes a connection. `answers` maps each replica tried to its failure reason, or to null if it
 * responded.
 */
const describeAfter = (answers: Record<number, string | null>, change: Partial<Facts>) =>
	describeConnection(
		{
			cluster: clusterAt(1, 2, 3),
			connectedTo: null,
			isSilent: false,
			roundTripMs: null,
			serviceState: null,
			isHolePersistent: false,
			isLeaderless: false,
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
	const describeAll = (reason: string) =>
		describeAfter({0: reason, 1: reason, 2: reason}, {hasTriedAll: true}).description;
	expect(describeAll('has a different certificate: use the same')).toBe(
		'offline: no replica can be reached (each has a different certificate: use the same)',
	);
	expect(describeAll('refused')).toBe(
		'offline: no replica can be reached (r0 refused, r1 refused, r2 refused)',
	);
});

test('reports no quorum only after trying all replicas, because the others may have one', () => {
	const connected = {connectedTo: 0, serviceState: {...healthyState, view: 1, hasQuorum: false}};
	expect(describeAfter({1: 'refused'}, connected)).toMatchObject({
		state: 'waiting',
		description: 'waiting: r0 reaches too few replicas; trying others',
	});
	expect(describeAfter({1: 'refused', 2: 'refused'}, connected)).toMatchObject({
		state: 'no quorum',
		description: 'no quorum: 1 of 3 replicas up; 2 must reach each other; messages are queued',
	});
	// All replicas respond but there is no quorum, for example because two have lost their storage.
	expect(describeAfter({1: null, 2: null}, connected)).toMatchObject({
		description:
			'no quorum: 3 of 3 replicas up, but too few voters can reach each other; messages are queued',
	});
});
