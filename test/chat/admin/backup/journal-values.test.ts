import {describe, expect, test} from '@jest/globals';
import {JournalValues} from '../../../../source/chat/admin/backup/journal-values.ts';
import {chatValues} from '../../../../source/chat/model/protocol/value-codec.ts';
import type {ChatJournalEntry, ChatValue} from '../../../../source/chat/model/state/types.ts';
import {encodeEntry} from '../../../../source/replication/journal/entry-codec.ts';

/** Values differ in their time, which is the view that proposed them. */
const proposedIn = (at: number): ChatValue => ({at, requests: []});
const vote = (view: number): ChatJournalEntry => ({type: 'accepted', view, slot: 1, value: proposedIn(view)});
const decided: ChatJournalEntry = {type: 'decided', slot: 1};

function merge(...entries: readonly ChatJournalEntry[]): JournalValues {
	const values = new JournalValues();
	for (const entry of entries) values.add(entry, encodeEntry(chatValues, entry));
	return values;
}

describe('JournalValues', () => {
	test.each([
		[3, 4, 0],
		[4, 3, 0],
		[0, 3, 4],
	])("prefers the highest view to a deposed leader's value, in the order %i, %i, %i", (...views) => {
		const values = merge({type: 'view', view: 9}, ...views.map(vote));
		expect([values.latest(1), values.decided(1)]).toEqual([proposedIn(4), undefined]);
	});

	test('resolves a decision without a value to the highest vote, and ignores one without a vote', () => {
		expect(merge(vote(4), vote(3), decided).decided(1)).toEqual(proposedIn(4));
		expect(merge(decided, vote(3), vote(4)).latest(1)).toEqual(proposedIn(4));
	});

	test('prefers a decided value to any vote', () => {
		const decision = {...decided, value: proposedIn(1)};
		expect(merge(vote(3), decision, vote(4)).decided(1)).toEqual(proposedIn(1));
	});

	test('forgets everything when it is cleared', () => {
		const values = merge(vote(4));
		values.clear();
		expect(values.latest(1)).toBeUndefined();
	});
});
