import {describe, expect, test} from '@jest/globals';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import type {Effect} from '../../../source/screen/effects.ts';
import {current, type UpdateResult} from '../../../source/screen/state.ts';
import {update} from '../../../source/screen/update/update.ts';
import {cpuTimeOf} from '../../support/cpu-time.ts';
import {chatMessageOf, noon, paneText, pictureOf, press, screenInputOf, uiStateOf} from '../fixtures.ts';

const [bob, carol, alice] = ['b'.repeat(32), 'c'.repeat(32), 'a'.repeat(32)];
const dayMs = 86_400_000;
const messages = [
	chatMessageOf(11, {author: bob, nick: 'bob', text: 'the PR is up, please review', at: noon - 400 * dayMs}),
	chatMessageOf(12, {author: carol, nick: 'carol', text: 'review my PR', target: {room: '#ops'}, at: noon}),
	chatMessageOf(13, {author: bob, nick: 'robert', text: 'no review today', target: {room: '#ops'}}),
	chatMessageOf(14, {
		author: carol,
		nick: 'carol',
		text: 'a quiet review',
		target: {room: '@alice', readers: [carol, alice]},
	}),
	chatMessageOf(15, {author: bob, nick: 'robert', text: '', isDeleted: true}),
];
const inputOf = (loaded: readonly ChatMessage[] = messages, columns = 80) =>
	screenInputOf({client: {messages: loaded}, columns, rows: 24});
const input = inputOf();
const start = uiStateOf({view: 'chat', nick: 'alice', ownNicks: ['alice']});
const search = (query: string, screen = input) => press(start, `'/search ${query}' enter`, screen);
const readsOf = ({effects}: UpdateResult) => effects.filter(effect => effect.type === 'readMatches');
const answer = (
	{state}: UpdateResult,
	read: Effect & {type: 'readMatches'},
	found: readonly ChatMessage[] | null,
) => update(state, {...read, type: 'matches', range: found && {after: 0, end: 15, messages: found}}, input);

/** Returns the positions of all results, by going to each of them. */
function positionsOf({state}: UpdateResult): readonly number[] {
	const scripts = messages.map((_, index) => `${'down '.repeat(index)}enter`);
	return [
		...new Set(scripts.flatMap(script => current(press(state, script, input).state).foundPosition ?? [])),
	];
}

describe('the list of search results', () => {
	test.each([
		['review PR', [12, 11]],
		['"please  review"', [11]],
		['“review my” in:ops', [12]],
		['"review PR"', []],
		['"quiet rev', [14]],
		['révièw PR', [12, 11]],
		['review from:robert', [13, 11]],
		['from:@Bob', [13, 11]],
		['review in:#ops', [13, 12]],
		['in:ops from:carol', [12]],
		['in:@carol', [14]],
		['review from: in:', [14, 13, 12, 11]],
		['review from:nobody', []],
	])('for %j has the messages %j', (query, positions) => {
		expect(positionsOf(search(query))).toEqual(positions);
	});

	test('shows the room, author and time of each result', () => {
		const picture = pictureOf(search('review PR').state, input);
		expect(picture).toMatch(/▸ #ops +carol +12:00 +review my PR/);
		expect(picture).toMatch(/ {2}#main +bob +\d+ \w{3} \d{4} +the PR is up, please review/);
	});

	test.each([40, 80])('shows the match in a long, hostile text at %d columns', columns => {
		const text = `\u001b[2J${'漢字 and\nmore '.repeat(40)}needle ${'tail '.repeat(40)}`;
		const screen = inputOf([chatMessageOf(1, {text})], columns);
		const picture = pictureOf(search('needle', screen).state, screen);
		expect(picture).toMatch(/….*more needle tail.*…/);
		expect(picture).not.toContain('\u001b');
	});

	test('sends the words, the nick and the room to the replica', () => {
		expect(readsOf(search('Review from:bob PR in:@carol'))).toMatchObject([
			{request: {text: 'review pr', from: 'bob', room: '@'}},
		]);
		const invalid = search('in:no!room');
		expect(readsOf(invalid)).toEqual([]);
		expect(pictureOf(invalid.state, input)).toContain('no message matches');
	});

	test('selects by local date, also if the clock was set back and the replica ignores dates', () => {
		const days = [1, 3, 1, 2].map((day, index) =>
			chatMessageOf(index + 1, {text: `entry${index + 1}`, at: new Date(2026, 11, day).getTime()}),
		);
		const asked = search('after:2026-12-02 before:2026-12-03');
		const [read] = readsOf(asked);
		expect(read!.request).toMatchObject({text: '', since: days[3]!.at, until: days[1]!.at});
		expect(pictureOf(answer(asked, read!, days).state, input).match(/entry\d/g)).toEqual(['entry4']);
	});

	test.each(['after:yesterday', 'review before:12/01/2026', 'after:2026-02-30'])(
		'shows the form of a date for %j',
		query => {
			const asked = search(query);
			expect(readsOf(asked)).toEqual([]);
			expect(pictureOf(asked.state, input)).toContain('after:2026-03-31');
		},
	);

	test('has one request at a time, and drops the answer to an earlier query', () => {
		const typed = press(start, "ctrl+s 'r' 'e' 'v' ' ' 'from:bob'", input);
		expect(readsOf(typed)).toMatchObject([{query: 'r'}]);
		const stale = answer(typed, readsOf(typed)[0]!, [chatMessageOf(1, {nick: 'eve', text: 'revolt'})]);
		expect(readsOf(stale)).toMatchObject([{query: 'rev from:bob'}]);
		const current = answer(stale, readsOf(stale)[0]!, [chatMessageOf(2, {nick: 'bobby', text: 'revert'})]);
		expect(readsOf(current)).toEqual([]);
		expect(pictureOf(current.state, input)).toMatch(/1 of 3 .*revert/s);
	});

	test('drops a result that has been deleted since the replica sent it', () => {
		const asked = search('password');
		const {state} = answer(asked, readsOf(asked)[0]!, [chatMessageOf(15, {text: 'password hunter2'})]);
		expect(pictureOf(state, input)).toContain('no message matches');
	});

	test('says so if only the loaded messages could be searched', () => {
		const asked = search('review');
		const failed = answer(asked, readsOf(asked)[0]!, null);
		expect(readsOf(failed)).toEqual([]);
		expect(pictureOf(failed.state, input)).toMatch(/1 of 4\+.*older messages could not be searched/s);
	});
});

describe('a long result', () => {
	const resultsFor = (query: string, texts: readonly string[]) => {
		const screen = inputOf(texts.map((text, index) => chatMessageOf(index + 1, {text})));
		const {state} = search(query, screen);
		return () => paneText('dialog', state, screen);
	};

	test('shows its match with the words around it, wherever that is', () => {
		for (let count = 0; count < 150; count++) {
			const text = `${'é '.repeat(count)}one Needle two${' é'.repeat(150 - count)}`;
			expect(resultsFor('needle', [text])()).toMatch(/one Needle(?: two| ?t?w?…)/);
		}
	});

	test('costs a frame little more than a short one', () => {
		const costOf = (length: number) => cpuTimeOf(resultsFor('a', Array(15).fill('a'.repeat(length))));
		expect(costOf(4000)).toBeLessThan(20 * costOf(200));
	});
});

describe('a message that is listed without being loaded', () => {
	const old = chatMessageOf(3, {text: 'an old review'});
	const amendment = (position: number, kind: 'edit' | 'delete', text = '', of = 3) =>
		chatMessageOf(position, {text, target: {reference: {kind, position: of}}});
	const amendedBy = (amendments: readonly ChatMessage[]) => ({
		...input,
		client: {...input.client, amendments},
	});

	describe.each(['review', 'thread:3'])('by /search %s', query => {
		const asked = search(query);
		const [read] = readsOf(asked);

		test.each([
			[amendment(16, 'edit', 'a new review'), true],
			[amendment(16, 'delete'), false],
		])('follows %j, which may also overtake the answer', (change, isListed) => {
			const listed = answer(asked, read!, [old]).state;
			expect(pictureOf(listed, input)).toContain('an old review');
			const range = {after: 0, end: 15, messages: [old]};
			for (const {state} of [
				update(listed, {type: 'storeUpdate'}, amendedBy([change])),
				update(asked.state, {...read!, type: 'matches', range}, amendedBy([change])),
			]) {
				expect(pictureOf(state, input)).not.toContain('an old review');
				expect(pictureOf(state, input).includes('a new review')).toBe(isListed);
			}
		});

		test('is read again after more amendments than the client keeps', () => {
			const many = Array.from({length: 1000}, (_, index) => amendment(100 + index, 'delete', '', 50));
			const result = update(answer(asked, read!, [old]).state, {type: 'storeUpdate'}, amendedBy(many));
			expect(pictureOf(result.state, input)).not.toContain('an old review');
			expect(readsOf(result)).toEqual([read]);
		});
	});

	test('in the log view loses its text when it is deleted', () => {
		const lookup = {slot: 4, found: {after: 2, end: 3, messages: [old]}};
		const {state} = update({...start, lookup}, {type: 'storeUpdate'}, amendedBy([amendment(16, 'delete')]));
		expect(state.lookup!.found!.messages).toMatchObject([{text: '', isDeleted: true}]);
	});
});

test('a thread is read upward, page by page, until the end of the chat', () => {
	const asked = search('thread:3');
	const page = (result: UpdateResult, after: number, end: number) =>
		update(result.state, {...readsOf(result)[0]!, type: 'matches', range: {after, end, messages: []}}, input);
	const second = page(asked, 0, 8);
	expect(readsOf(second)).toMatchObject([{request: {thread: 3, after: 8, before: 16, by: 1}}]);
	expect(pictureOf(second.state, input)).toContain('searching: 50%');
	expect(readsOf(page(second, 8, 15))).toEqual([]);
});
