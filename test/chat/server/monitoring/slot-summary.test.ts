import {expect, test} from '@jest/globals';
import {serverDecoders} from '../../../../source/chat/model/protocol/client-codec.ts';
import type {ChatJournalEntry} from '../../../../source/chat/model/state/types.ts';
import {slotSummaryOf} from '../../../../source/chat/server/monitoring/slot-summary.ts';
import {noOp, type Slot} from '../../../../source/consensus/index.ts';
import {value as batchOf, CoreHarness, request} from '../../../consensus/core-harness.ts';
import {statusOf} from '../../client/fake-replica.ts';

const accepted = (view: number, slot: Slot, value = batchOf(request(1))): ChatJournalEntry => ({
	type: 'accepted',
	view,
	slot,
	value,
});
const decided = (slot: Slot): ChatJournalEntry => ({type: 'decided', slot});

/** Summarizes the slots of a replica with these journal entries after a snapshot. */
const statesOf = (entries: readonly ChatJournalEntry[], snapshotSlot = 0) =>
	slotSummaryOf(new CoreHarness(1, {}, [{type: 'view', view: 3}, ...entries], snapshotSlot).tick().replica);

test('returns a letter and the accepted view for each slot', () => {
	const entries = [
		accepted(0, 1),
		decided(1),
		accepted(2, 2, noOp),
		decided(2),
		accepted(3, 4),
		decided(4),
		accepted(3, 5),
	];
	expect(statesOf(entries)).toEqual({from: 1, states: 'EN-DA', views: [0, 2, -1, 3, 3]});
});

test('marks slots that a snapshot covers, and returns at most 128 slots', () => {
	expect(statesOf([accepted(3, 7)], 6)).toEqual({
		from: 1,
		states: '^^^^^^A',
		views: [-1, -1, -1, -1, -1, -1, 3],
	});
	const many = Array.from({length: 300}, (_, index) => [accepted(0, index + 1), decided(index + 1)]).flat();
	const summary = statesOf(many);
	expect(summary).toMatchObject({from: 173, states: 'E'.repeat(128)});
	expect(summary.views).toHaveLength(128);
});

test('can be decoded from a status, and invalid summaries are refused', () => {
	const slotStates = statesOf([accepted(0, 1), decided(1), accepted(3, 3)]);
	const status = statusOf(1, {slotStates});
	expect(serverDecoders.status(JSON.parse(JSON.stringify(status)))).toEqual(status);
	for (const wrong of [
		{...slotStates, states: '\u001b'},
		{...slotStates, from: 0},
		{...slotStates, views: [-2]},
		{...slotStates, states: 'E'.repeat(1001)},
	])
		expect(serverDecoders.status({...status, slotStates: wrong})).toBeUndefined();
});
