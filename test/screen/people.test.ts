import {describe, expect, test} from '@jest/globals';
import type {ClientSnapshot} from '../../source/chat/client/store/client-store.ts';
import {Renames} from '../../source/chat/model/people/names.ts';
import type {Presence} from '../../source/chat/model/protocol/events.ts';
import {messagesIn} from '../../source/screen/conversations.ts';
import {current, joinedRooms, type UiState} from '../../source/screen/state.ts';
import {readMarksOf} from '../../source/screen/update/read-marks.ts';
import {personOf} from '../support/person-of.ts';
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

describe('a change of nick', () => {
	const [own, bob] = [personOf('alice'), personOf('bob')];
	const renames = new Renames({
		slot: 9,
		people: [{person: bob, nick: 'robert', formerNicks: ['bob']}],
	});
	const fromBob = (position: number, nick: string) =>
		chatMessageOf(position, {nick, author: bob, target: {room: '@alice', readers: [bob, own]}});
	const receive = (state: UiState, client: Partial<ClientSnapshot>) =>
		applyEvents(state, [news], screenInputOf({client})).state;

	test('is announced once, and not as a join and a leave', () => {
		let state = follow(alice, [here('alice'), here('bob')]);
		// One of bob's devices still announces the former nick at first.
		for (const list of [[here('bob')], [here('bob'), here('robert')], [here('robert')]])
			state = receive(state, {renames, people: renames.presenceOf([here('alice'), ...list])});
		expect(state.notices.map(({text}) => text)).toEqual(['bob is now robert']);
	});

	test('keeps one conversation with its draft', () => {
		const messages = [chatMessageOf(1), fromBob(2, 'bob'), fromBob(3, 'robert')];
		const typed = press(receive(alice, {messages: messages.slice(0, 1)}), "'/msg bob' enter 'a draft'").state;
		const state = receive(receive(typed, {messages}), {messages, renames});
		expect(state.conversations.map(({name}) => name)).toEqual(['#main', '@robert']);
		expect([state.conversation, current(state).line.text]).toEqual(['@robert', 'a draft']);
		const input = screenInputOf({client: {messages, renames}});
		expect(messagesIn(state, input).map(({position}) => position)).toEqual([2, 3]);
		expect(press(state, "ctrl+u '/join ops' enter '/msg bob' enter", input).state.conversation).toBe(
			'@robert',
		);
	});

	test('leaves the former nick a mention of the user', () => {
		const device = {id: bob, name: '', addedAt: 0};
		const names = {person: bob, nick: 'robert', formerNicks: ['bob']};
		const profile = {...names, slot: 9, device: bob, devices: [device], isChatOpen: false};
		const robert = uiStateOf({nick: 'robert', ownNicks: ['robert'], lastPosition: 1});
		const {state} = applyEvents(robert, [{type: 'profile', profile}], screenInputOf());
		const messages = [chatMessageOf(2, {nick: 'ann', text: '@bob look', target: {room: '#ops'}})];
		expect(receive(state, {messages, renames}).conversations.at(-1)).toMatchObject({
			name: '#ops',
			mentions: [{}],
		});
	});
});

describe('the devices of one person', () => {
	test('join and leave rooms together, even if a device returns with an outdated list', () => {
		const input = screenInputOf();
		const sync = (state: UiState, from: UiState) =>
			applyEvents(state, [news], screenInputOf({client: {readMarks: readMarksOf(from, input)}})).state;
		const laptop = press(alice, "'/join ops' enter '/join dev' enter", input).state;
		const phone = sync(alice, laptop);
		expect(joinedRooms(phone)).toEqual(['#main', '#ops', '#dev']);
		const parted = press(laptop, "'/part' enter", input).state;
		expect(joinedRooms(sync(parted, phone))).toEqual(['#main', '#ops']);
		expect(joinedRooms(sync({...phone, roomChanges: new Map()}, parted))).toEqual(['#main', '#ops']);
	});
});
