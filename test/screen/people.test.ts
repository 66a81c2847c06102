import {describe, expect, test} from '@jest/globals';
import type {Presence} from '../../source/chat/protocol/events.ts';
import type {UiState} from '../../source/screen/state.ts';
import {
	applyEvents,
	chatMessageOf,
	news,
	noon,
	pictureOf,
	press,
	screenInputOf,
	uiStateOf,
} from './fixtures.ts';

const here = (nick: string, away: string | null = null): Presence => ({nick, rooms: ['#main'], away});

/** Returns the state after receiving these presence lists one second apart. */
function follow(state: UiState, ...lists: ReadonlyArray<readonly Presence[]>): UiState {
	const inputs = lists.map((people, index) => screenInputOf({client: {people}, now: noon + 1000 * index}));
	return inputs.reduce((before, input) => applyEvents(before, [news], input).state, state);
}

const lastNotice = ({notices}: UiState) => notices.at(-1)?.text;
const alice = uiStateOf({nick: 'alice', ownNicks: ['alice']});

describe('presence', () => {
	test('/who lists everyone who is present, even if they have not posted', () => {
		const who = (people: readonly Presence[] | null, description = 'online via r1') => {
			const connection = {description, state: people === null ? 'offline' : 'online'} as const;
			return lastNotice(press(alice, "'/who' enter", screenInputOf({client: {people}, connection})).state);
		};
		expect(who([here('alice'), here('bob', 'lunch\u001b[2J'), here('carol', '')])).toBe(
			'3 people are here: alice, bob (away: lunch), carol (away)',
		);
		expect(who([here('alice')])).toBe('1 person is here: alice');
		expect(who(Array.from({length: 100}, (_, index) => here(`p${index}`)))).toMatch(/ p39 and 60 more$/);
		expect(who(null, 'offline: refused')).toBe('presence is not known: offline: refused');
		const joining = press(alice, "'/who' enter", screenInputOf({client: {people: null}}));
		expect(lastNotice(joining.state)).toBe('presence is not known yet');
	});

	test('/who shows whether the other party of a private conversation is present', () => {
		const who = (people: readonly Presence[]) => {
			const input = screenInputOf({client: {people}});
			const {state} = press(alice, "'/msg bob' enter '/who' enter", input);
			const answer = lastNotice(state);
			expect(pictureOf(state, input)).toContain(`[@bob]  ${answer}`);
			return answer;
		};
		expect(who([here('alice')])).toBe('bob is not here');
		expect(who([here('alice'), here('bob')])).toBe('bob is here');
		expect(who([here('alice'), here('bob', 'lunch')])).toBe('bob is away: lunch');
		expect(who([here('alice'), here('bob', '')])).toBe('bob is away');
	});

	test('merges joins and leaves into one notice, and ignores the initial list', () => {
		const first = follow(alice, [here('alice'), here('bob')]);
		expect(first.notices).toEqual([]);
		const joined = follow(first, [here('alice'), here('bob'), here('carol'), here('dave')]);
		expect(joined.notices.map(({text}) => text)).toEqual(['carol and dave joined']);
		const changed = follow(joined, [here('alice'), here('carol', 'lunch'), here('dave', '')]);
		expect(changed.notices.map(({text}) => text)).toEqual([
			'carol and dave joined; bob left; carol and dave are away',
		]);
		// A join followed by a leave cancels out and produces no notice.
		expect(follow(changed, [here('alice'), here('bob')]).notices).toEqual([]);
		const crowd = Array.from({length: 12}, (_, index) => here(`p${index}`));
		expect(lastNotice(follow(first, [here('alice'), here('bob'), ...crowd]))).toBe('12 people joined');
	});

	test('reports who is away and who is back', () => {
		const first = follow(alice, [here('alice'), here('bob'), here('carol', '')]);
		const away = follow(first, [here('alice'), here('bob', 'lunch'), here('carol')]);
		expect(lastNotice(away)).toBe('bob is away: lunch; carol is back');
		expect(lastNotice(follow(first, [here('alice', 'x'), here('bob', ''), here('carol', 'tea')]))).toBe(
			'bob and carol are away',
		);
	});

	test('starts a new notice after a message, or after a minute', () => {
		const joined = follow(alice, [], [here('bob')]);
		const client = {people: [here('bob'), here('carol')], messages: [chatMessageOf(1)]};
		const talked = applyEvents(joined, [news], screenInputOf({client, now: noon + 2000})).state;
		expect(talked.notices.map(({text}) => text)).toEqual(['bob joined', 'carol joined']);
		const later = screenInputOf({client: {people: []}, now: noon + 61_000});
		expect(lastNotice(applyEvents(joined, [news], later).state)).toBe('bob left');
	});

	test('reports nothing while clients may still be reconnecting to a restarted replica', () => {
		const input = screenInputOf({client: {people: [here('alice')], hasAllPeople: false}});
		const starting = applyEvents(alice, [news], input).state;
		expect(follow(starting, [here('alice'), here('bob')]).notices).toEqual([]);
	});

	test('never reports the user, even after a nick change', () => {
		const first = follow(alice, [here('bob')], [here('alice'), here('bob')]);
		const renamed = applyEvents(first, [{type: 'renamed', nick: 'alice2', takenNick: null}], screenInputOf());
		expect(renamed.effects).toEqual([{type: 'presence'}]);
		expect(renamed.state.notices).toEqual([]);
		expect(follow(renamed.state, [here('alice2'), here('bob')]).notices).toEqual([]);
		// Here the old nick belonged to someone else, so a notice appears when that user disconnects.
		const other = applyEvents(
			first,
			[{type: 'renamed', nick: 'alice2', takenNick: 'alice'}],
			screenInputOf(),
		);
		expect(lastNotice(follow(other.state, [here('alice2'), here('bob')]))).toBe('alice left');
	});

	test('/away lasts until the user sends a message or repeats the command', () => {
		const input = screenInputOf({client: {messages: [chatMessageOf(1)]}});
		const away = press(alice, "'/away lunch' enter", input);
		expect(away.state.away).toBe('lunch');
		expect(away.effects).toContainEqual({type: 'presence'});
		expect(pictureOf(away.state, input).split('\n')[0]).toContain('alice (away)');
		expect(press(away.state, "'/away' enter", input).state.away).toBeNull();
		expect(press(away.state, "'/away tea' enter", input).state.away).toBe('tea');
		expect(press(away.state, "'/who' enter", input).state.away).toBe('lunch');
		for (const text of ['hello', '/me waves'])
			expect(press(away.state, `'${text}' enter`, input).state.away).toBeNull();
		const long = press(alice, `'/away ${'x'.repeat(201)}' enter`, input).state;
		expect([long.away, long.toast?.text]).toEqual([null, 'the reason is limited to 200 characters']);
	});
});
