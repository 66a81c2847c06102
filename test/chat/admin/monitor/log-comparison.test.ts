import {describe, expect, test} from '@jest/globals';
import {type ComparableReplica, compareLogs} from '../../../../source/chat/admin/monitor/log-comparison.ts';
import type {HashResponse} from '../../../../source/chat/model/protocol/events.ts';

/** A fake replica log with hashes for the slots `from` to `appliedSlot`, each starting with `letter`. */
type FakeLog = {
	readonly appliedSlot: number;
	readonly from?: number;
	readonly letter?: string;
	readonly isSilent?: boolean;
};
const farAhead: FakeLog = {appliedSlot: 20_000, from: 10_001};
const hashOf = (letter: string, slot: number): string => letter + slot.toString(16).padStart(63, '0');

function requestHashOf(logs: readonly FakeLog[], requests: string[] = []) {
	return (id: number, slot: number): Promise<HashResponse | null> => {
		requests.push(`r${id}@${slot}`);
		const {appliedSlot, from = 1, letter = 'a', isSilent = false} = logs[id]!;
		if (isSilent) return Promise.resolve(null);
		const hash = slot >= from && slot <= appliedSlot ? hashOf(letter, slot) : null;
		return Promise.resolve({slot, hash, appliedSlot, position: 0});
	};
}

const at = (...slots: number[]): ComparableReplica[] => slots.map((appliedSlot, id) => ({id, appliedSlot}));

/** Compares fake logs whose reported applied slots are accurate. */
const compare = (...logs: readonly FakeLog[]) =>
	compareLogs(at(...logs.map(({appliedSlot}) => appliedSlot)), requestHashOf(logs));

describe('compareLogs', () => {
	test('compares the highest slot that all replicas have applied', async () => {
		const logs = [{appliedSlot: 130}, {appliedSlot: 125}, {appliedSlot: 118}];
		expect(await compareLogs(at(120, 117, 118), requestHashOf(logs))).toEqual({
			state: 'identical',
			comparedAt: 117,
			hashes: [0, 1, 2].map(id => ({id, hash: hashOf('a', 117)})),
			leftOut: [],
			description: 'identical up to slot 117 on r0 r1 r2',
		});
	});

	test('identifies a replica whose log has diverged', async () => {
		const agreement = await compare({appliedSlot: 50}, {appliedSlot: 50}, {appliedSlot: 50, letter: 'b'});
		expect(agreement).toMatchObject({
			state: 'diverged',
			comparedAt: 50,
			description: 'DIVERGENCE r0 != r2 at slot <= 50',
		});
	});

	test('excludes a replica that is too far behind', async () => {
		expect(await compare(farAhead, {appliedSlot: 400}, {appliedSlot: 19_990, from: 9_991})).toMatchObject({
			state: 'identical',
			comparedAt: 19_990,
			leftOut: [1],
			description: 'identical up to slot 19990 on r0 r2; left out, too far behind: r1',
		});
	});

	test('compares a lower slot after a replica restarts', async () => {
		const logs = [{appliedSlot: 50}, {appliedSlot: 30}, {appliedSlot: 50}];
		expect(await compareLogs(at(50, 50, 50), requestHashOf(logs))).toMatchObject({
			state: 'identical',
			comparedAt: 30,
		});
	});

	test('ignores a replica that does not answer', async () => {
		const agreement = await compare({appliedSlot: 50}, {appliedSlot: 40, isSilent: true}, {appliedSlot: 50});
		expect(agreement).toMatchObject({state: 'identical', leftOut: []});
		expect(agreement.hashes.map(({id}) => id)).toEqual([0, 2]);
	});

	test('returns unknown with fewer than two comparable replicas', async () => {
		expect(await compare()).toMatchObject({state: 'unknown', comparedAt: null});
		expect(await compare({appliedSlot: 50})).toMatchObject({state: 'unknown', comparedAt: null});
		expect(await compare(farAhead, {appliedSlot: 5})).toMatchObject({state: 'unknown', leftOut: [1]});
	});

	test('requests no hashes for empty logs', async () => {
		const requests: string[] = [];
		expect(await compareLogs(at(0, 3, 0), requestHashOf([], requests))).toMatchObject({
			state: 'identical',
			comparedAt: 0,
		});
		expect(requests).toEqual([]);
	});

	test('terminates even if a replica keeps reporting a lower slot', async () => {
		let appliedSlot = 1000;
		const agreement = await compareLogs(at(1000, 1000), (id, slot) =>
			Promise.resolve(
				id === 0
					? {slot, hash: hashOf('a', slot), appliedSlot: 1000, position: 0}
					: {slot, hash: null, appliedSlot: --appliedSlot, position: 0},
			),
		);
		expect(agreement.state).toBe('unknown');
	});
});
