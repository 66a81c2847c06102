import {describe, expect, test} from '@jest/globals';
import {
	cancelChange,
	isChangePending,
	noChange,
	ReplicaList,
} from '../../../../source/chat/model/state/replica-list.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import type {ReplicaPlace} from '../../../../source/chat/model/state/types.ts';

/**
 * In `0 1 2-`, replica 2 is leaving. Each replica has a port of its own, unless it is written as in `3@0`.
 */
const placesOf = (text: string): readonly ReplicaPlace[] =>
	text.split(' ').map(word => {
		const [id = 0, port = id] = word.match(/\d+/g)!.map(Number);
		return {id, host: 'h', port: 1 + port, ...(word.endsWith('-') && {isLeaving: true})};
	});
const votersOf = (...ids: readonly number[]) => ids.map(id => ({id, storageId: `s${id}`}));
const listOf = (text: string) => ({slot: 5, places: placesOf(text), nextId: 5});

describe('ReplicaList', () => {
	test.each([
		['adds two replicas', undefined, '0 1 4 5 6', 5],
		['replaces a replica', undefined, '0 1 4- 5', 5],
		['was made from an earlier list', 'replicasChanged', '0 1 4 5 6', 4],
		['omits a listed replica', 'replicasChanged', '0 1 5', 5],
		['lists an id twice', 'replicasChanged', '0 1 4 5 5@6', 5],
		['reuses the id of a released replica', 'replicasChanged', '0 1 4 2 5', 5],
		['lists an address twice', 'addressUsed', '0 1 4- 5@4', 5],
		['leaves an even number', 'replicasEven', '0 1 4-', 5],
	])('answers a change that %s with %s', (_, denial, places, after) => {
		const list = new ReplicaList(listOf('0 1 4'));
		expect(list.change({type: 'changeReplicas', places: placesOf(places), after}, 9, votersOf(0, 1))).toBe(
			denial,
		);
		const nextId = 1 + placesOf(places).at(-1)!.id;
		expect(list.state).toEqual(denial ? listOf('0 1 4') : {slot: 9, places: placesOf(places), nextId});
	});

	test('refuses a first list that omits a voter', () => {
		const change = {type: 'changeReplicas', places: placesOf('0 1 3'), after: 0} as const;
		expect(new ReplicaList().change(change, 9, votersOf(0, 1, 2))).toBe('replicasChanged');
	});

	test('keeps a leaving replica until two consecutive epochs exclude it', () => {
		const chat = new ReplicatedState({sessions: 1});
		const places = placesOf('0 1 2- 3');
		const change = {
			type: 'changeReplicas',
			client: 'c',
			nonce: 'n',
			nick: 'root',
			device: 'd',
			after: 0,
			places,
		} as const;
		chat.apply(1, {at: 0, requests: [change]});
		const epochs = [
			[0, 1, 2],
			[0, 1],
			[0, 1, 2],
			[0, 1],
			[0, 1],
			[0, 1, 3],
		];
		const lists = epochs.map((ids, epoch) => {
			chat.apply(epoch + 2, {at: 0, requests: [], next: {epoch, voters: votersOf(...ids)}});
			const {slot, places} = chat.replicas.state;
			return `${slot}: ${places.map(({id}) => id).join(' ')}`;
		});
		expect(lists).toEqual([...Array(4).fill('1: 0 1 2 3'), '6: 0 1 3', '6: 0 1 3']);
	});
});

test.each([
	[true, listOf('0 1 2- 3'), [0, 1, 2]],
	[false, listOf('0 1 2- 3'), [0, 1, 3]],
	[false, listOf('0 1 2'), []],
	[false, {...listOf('0 1 2'), restoredAt: 5}, [0]],
	[false, noChange, [0]],
])('a change is pending only while an added replica has no vote (%s, case %#)', (isPending, list, voters) => {
	expect(isChangePending(list, voters)).toBe(isPending);
});

test.each([
	['0 1 2- 3', [0, 1, 2], [], '0 1 2 3-'],
	['0 1 2 3 4', [0, 1, 2, 3], [0, 1, 2], '0 1 2 3- 4-'],
	['0 1 2 3 4', [0, 1, 2, 3], [0, 1, 2, 3], undefined],
	['0 1 2', [0, 1], [], undefined],
	['0 1 2 3 4', [0, 1, 2], [0, 1, 2], '0 1 2 3- 4-'],
])('cancelling %s with the voters %j and the founders %j leaves %s', (places, voters, founders, expected) => {
	expect(cancelChange(listOf(places), voters, founders)).toEqual(expected && placesOf(expected));
});
