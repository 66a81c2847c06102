import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import {defaultClientLimits} from '../../../../source/chat/client/limits.ts';
import {ClientStore} from '../../../../source/chat/client/store/client-store.ts';
import {rangeOf} from '../../../support/message-range.ts';
import {readFrom} from '../../../support/message-reader.ts';
import {healthyState} from '../fake-replica.ts';
import {messageAt, messagesFrom} from '../fixtures.ts';

const all = messagesFrom(1, 1000);
const limits = {
	...defaultClientLimits,
	keptMessages: 20,
	keptHistoryMessages: 60,
	trimSlackMessages: 5,
	keptAtEnd: 5,
};

/** Everything that can change a store's messages or its last position. `position` is a recent one. */
const actions = {
	append: store => store.append(rangeOf(messagesFrom(store.receivedPosition + 1, 9))),
	edit(store, position) {
		const target = {reference: {kind: 'edit', position}} as const;
		store.append(rangeOf([messageAt(store.receivedPosition + 1, {text: 'edited', target})]));
	},
	redact: (store, position) => store.onServerEvent({name: 'redacted', data: [[position, 'root']]}),
	revise: (store, position) => store.revise([messageAt(position, {text: 'revised'})]),
	loadHistory: (store, position) => store.loadHistory(position, -1),
	reveal: (store, position) => store.reveal(position),
	releaseHistory: store => store.releaseHistory(),
	loadOriginal: (store, position) => store.loadOriginal(position),
	failOver: (store, position) => store.setServiceState({...healthyState, position}),
} satisfies Record<string, (store: ClientStore, position: number) => unknown>;

const step = fc.record({action: fc.constantFrom(...Object.keys(actions)), back: fc.nat(40)});
const steps = fc.array(step, {minLength: 1, maxLength: 12});
const take = (store, {action, back}) => actions[action](store, store.receivedPosition - back);

function newStore() {
	const store = new ClientStore(async request => readFrom(all, request), undefined, undefined, limits);
	store.append(rangeOf(messagesFrom(101, 15)));
	return store;
}

test('a snapshot does not depend on the snapshots that were taken before it', () =>
	fc.assert(
		fc.asyncProperty(steps, async steps => {
			const [watched, unwatched] = [newStore(), newStore()];
			for (const step of steps) {
				watched.getSnapshot();
				for (const store of [watched, unwatched]) await take(store, step);
			}

			const {entries, messages} = unwatched.getSnapshot();
			expect(watched.getSnapshot().entries).toEqual(entries);
			expect(watched.getSnapshot().messages).toEqual(messages);
		}),
		{numRuns: 200},
	));

test('the last position never decreases, and snapshots share their lists until a message changes', () =>
	fc.assert(
		fc.asyncProperty(steps, async steps => {
			const store = newStore();
			for (const step of steps) {
				const before = store.getSnapshot();
				await take(store, step);
				const after = store.getSnapshot();
				expect(after.lastPosition).toBeGreaterThanOrEqual(before.lastPosition);
				if (step.action !== 'failOver' && step.action !== 'loadOriginal') continue;
				expect(after.entries).toBe(before.entries);
				expect(after.messages).toBe(before.messages);
			}
		}),
	));
