import {describe, expect, test} from '@jest/globals';
import {
	type ComparableReplica,
	compareLogs,
	type RequestHash,
} from '../../../../source/chat/admin/monitor/log-comparison.ts';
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
const compare = (expectedSlot: number, ...logs: readonly FakeLog[]) =>
	compareLogs(at(...logs.map(({appliedSlot}) => appliedSlot)), requestHashOf(logs), expectedSlot);

describe('compareLogs', () => {
	test('compares the highest slot that all replicas have applied, if they keep up', async () => {
		const logs = [{appliedSlot: 130}, {appliedSlot: 125}, {appliedSlot: 118}];
		expect(await compareLogs(at(120, 117, 118), requestHashOf(logs), 100)).toEqual({
			state: 'identical',
			comparedAt: 117,
			hashes: [0, 1, 2].map(id => ({id, hash: hashOf('a', 117)})),
			leftOut: [],
			description: 'identical up to slot 117 on r0 r1 r2',
		});
	});

	test('identifies a replica whose log has diverged', async () => {
		const agreement = await compare(0, {appliedSlot: 50}, {appliedSlot: 50}, {appliedSlot: 50, letter: 'b'});
		expect(agreement).toMatchObject({
			state: 'diverged',
			comparedAt: 50,
			description: 'DIVERGENCE r0 != r2 at slot <= 50',
		});
	});

	test('leaves out a replica that is behind, instead of lowering the slot', async () => {
		expect(await compare(4, {appliedSlot: 3}, {appliedSlot: 5}, {appliedSlot: 4})).toMatchObject({
			comparedAt: 4,
			leftOut: [0],
			description: 'identical up to slot 4 on r1 r2',
		});
	});

	test('lowers the slot if no two other replicas can be compared', async () => {
		expect(await compare(50, {appliedSlot: 50}, {appliedSlot: 30}, {appliedSlot: 10})).toMatchObject({
			leftOut: [2],
			description: 'identical up to slot 30 on r0 r1',
		});
	});

	test.each([0, 50])('finds a divergence within and beyond a shorter log (expected slot %d)', async slot => {
		const [long, short] = [{appliedSlot: 50}, {appliedSlot: 10}];
		expect(await compare(slot, long, long, {...short, letter: 'b'})).toMatchObject({
			state: 'diverged',
			description: 'DIVERGENCE r0 != r2 at slot <= 10',
		});
		const forked: RequestHash = (id, asked) =>
			requestHashOf([long, {...long, letter: asked > 10 ? 'b' : 'a'}, short])(id, asked);
		expect(await compareLogs(at(50, 50, 10), forked, slot)).toMatchObject({
			state: 'diverged',
			description: 'DIVERGENCE r0 != r1 at slot <= 50',
		});
	});

	test('leaves out a replica for whose slot the others keep no hash', async () => {
		expect(await compare(0, farAhead, {appliedSlot: 400}, {appliedSlot: 19_990, from: 9_991})).toMatchObject({
			leftOut: [1],
			description: 'identical up to slot 19990 on r0 r2',
		});
	});

	test('leaves out a replica that has restarted with a shorter log since its status', async () => {
		const logs = [{appliedSlot: 50}, {appliedSlot: 30}, {appliedSlot: 50}];
		expect(await compareLogs(at(50, 50, 50), requestHashOf(logs), 0)).toMatchObject({
			leftOut: [1],
			description: 'identical up to slot 50 on r0 r2',
		});
	});

	test('leaves out a replica that does not answer', async () => {
		const agreement = await compare(
			0,
			{appliedSlot: 50},
			{appliedSlot: 40, isSilent: true},
			{appliedSlot: 50},
		);
		expect(agreement).toMatchObject({leftOut: [1], description: 'identical up to slot 50 on r0 r2'});
	});

	test('returns unknown with fewer than two comparable replicas', async () => {
		expect(await compare(0)).toMatchObject({state: 'unknown', comparedAt: null});
		expect(await compare(0, {appliedSlot: 50})).toMatchObject({state: 'unknown', comparedAt: null});
		expect(await compare(19_000, farAhead, {appliedSlot: 5})).toMatchObject({state: 'unknown', leftOut: [1]});
	});

	test('requests one hash from each replica of an idle cluster, and none for empty logs', async () => {
		const requests: string[] = [];
		expect(await compareLogs(at(0, 3, 0), requestHashOf([], requests), 0)).toMatchObject({
			state: 'identical',
			comparedAt: 0,
		});
		await compareLogs(at(7, 7, 7), requestHashOf(at(7, 7, 7), requests), 7);
		expect(requests).toEqual(['r0@7', 'r1@7', 'r2@7']);
	});
});
