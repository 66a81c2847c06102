/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import type {MessageFilter} from '../../../source/chat/model/state/message-filter.ts';
import {targetOf} from '../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import type {SearchGoal} from '../../../source/screen/message-search.ts';
import {startCluster, until} from './test-cluster.ts';

const textsOf = (messages: readonly ChatMessage[]) => messages.map(({text}) => text);

describe('reading from real replicas', () => {
	test('finds old messages by room and text, and private ones only for their readers', async () => {
		const cluster = await startCluster(1);
		const [ann, bob] = [cluster.connect({via: 0}), cluster.connect({via: 1})];
		const [annSession, bobSession] = [ann.session('ann'), bob.session('bob')];
		for (const session of [annSession, bobSession]) expect(await session.open()).toBeUndefined();
		await annSession.submit('The Schlüssel is here');
		await annSession.submit('for ops', targetOf('#ops'));
		const secretly = await annSession.submit('a secret Schlüssel', targetOf('@bob'));
		// Add several log sections that contain no match.
		await cluster.runLoad(400);
		await bobSession.submit('no key here');
		await cluster.untilCaughtUp();
		const eve = cluster.connect({via: 2});
		expect(textsOf(await eve.read({text: 'SCHLÜSSEL', limit: 9}))).toEqual(['The Schlüssel is here']);
		expect(textsOf(await bob.read({text: 'schlu\u0308ssel', limit: 9}))).toEqual([
			'The Schlüssel is here',
			'a secret Schlüssel',
		]);
		expect(textsOf(await eve.read({room: '@', limit: 9}))).toEqual([]);
		expect(textsOf(await ann.read({room: '@', limit: 9}))).toEqual(['a secret Schlüssel']);
		expect(textsOf(await eve.read({room: '#ops', limit: 9}))).toEqual(['for ops']);
		expect(textsOf(await eve.read({room: '#main', text: '', limit: 9}))).toEqual([
			'The Schlüssel is here',
			'no key here',
		]);
		expect(await eve.read({by: 1, limit: 200})).toHaveLength(200);
		// Anyone may see what kind of request a slot holds, but only the two participants see the text.
		const slot = 'slot' in secretly ? secretly.slot : 0;
		const wanted = {slot, after: 0, by: 1, limit: 1} as const;
		const about = {after: 2, end: 3, slot: {slot, kinds: ['message'], from: 1}};
		expect(await eve.store.read(wanted)).toMatchObject({...about, messages: []});
		expect(await bob.store.read(wanted)).toMatchObject({...about, messages: [{text: 'a secret Schlüssel'}]});
	});

	test('finds what a person wrote under an earlier nick, by its current text', async () => {
		const cluster = await startCluster(1);
		const [bob, eve] = [cluster.connect({via: 0}), cluster.connect({via: 1})];
		await bob.session('bob').submit('the PR is up');
		await eve.session('eve').submit('please review my PR');
		await cluster.runLoad(400);
		const robert = bob.session('bob');
		await robert.rename('robert');
		await robert.submit('the PR is up, please review', {reference: {kind: 'edit', position: 1}});
		await robert.submit('lunch', targetOf('#ops'));
		await cluster.untilCaughtUp();
		const find = async (filter: MessageFilter) => textsOf(await eve.read({...filter, limit: 9}));
		expect(await find({text: 'review pr'})).toEqual(['the PR is up, please review', 'please review my PR']);
		expect(await find({text: 'review pr', from: 'Robert'})).toEqual(['the PR is up, please review']);
		expect(await find({from: 'bob', room: '#ops'})).toEqual(['lunch']);
		expect(await find({from: 'nobody'})).toEqual([]);
	});

	test('a TUI search fails over to the next replica, and loads the match', async () => {
		// Import the TUI lazily, because mutation testing runs the first test without it.
		const {searchHistory} = await import('../../../cli/tui/history-search.ts');
		const cluster = await startCluster(1);
		const client = cluster.connect({subscribeFrom: {last: 5}});
		const session = cluster.connect({via: 1}).session('ann');
		await session.submit('ann, look: a needle');
		await cluster.runLoad(400);
		await session.submit('hay');
		const {store} = client;
		await until(() => store.receivedPosition === 402, 'the end of the chat');
		const search = (goal: SearchGoal) =>
			searchHistory(store, {goal, from: 402, by: -1}, new AbortController().signal, () => {}, {
				room: '#main',
				includes: () => true,
			});
		const found = search({type: 'mention', nicks: ['needle'], ownClient: ''});
		await cluster.stop(0);
		expect(await found).toBe(1);
		expect(store.getSnapshot().messages[0]).toMatchObject({position: 1, text: 'ann, look: a needle'});
		expect(await search({type: 'mention', nicks: ['ANN'], ownClient: ''})).toBe(1);
		expect(await search({type: 'mention', nicks: ['an'], ownClient: ''})).toBeNull();
		const {slot} = store.getSnapshot().messages.at(-1)!;
		expect(await search({type: 'slot', slot})).toBe(402);
	});
});
