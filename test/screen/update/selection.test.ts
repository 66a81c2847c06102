import {setImmediate} from 'node:timers/promises';
import {describe, expect, test} from '@jest/globals';
import type {PendingMessage} from '../../../source/chat/client/store/pending-messages.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {normalMode} from '../../../source/screen/modes.ts';
import {current, joinedRooms, newConversation, type UpdateResult} from '../../../source/screen/state.ts';
import {outcome} from '../../../source/screen/ui-events.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {personOf} from '../../support/person-of.ts';
import {
	applyEvents,
	chatMessageOf,
	paneText,
	parseKeyScript,
	pendingOf,
	pictureOf,
	press,
	screenInputOf,
	shownIn,
	uiStateOf,
} from '../fixtures.ts';
import {ScreenInChat} from '../screen-in-chat.ts';

const messages = [
	chatMessageOf(1, {text: 'lunch?'}),
	chatMessageOf(2, {nick: 'alice', text: 'at nono'}),
	chatMessageOf(3, {text: 'ok', target: {reference: {kind: 'reply', position: 1, nick: 'bob'}}}),
];
const inputWith = (list: readonly ChatMessage[] = messages, info = {}) =>
	screenInputOf({client: {messages: list}, info, columns: 80, rows: 24});
const input = inputWith();
/** Returns the screen of a member whose device acts as `person`. */
function inputOf(person: string, message: ChatMessage) {
	const names = {person, nick: 'alice', formerNicks: []};
	const profile = {...names, device: personOf('alice'), devices: [], isChatOpen: true, slot: 1};
	return screenInputOf({
		client: {messages: [message], profile},
		info: {isMember: true},
		columns: 80,
		rows: 24,
	});
}

const start = uiStateOf({view: 'chat'});
const sent = ({effects}: UpdateResult) => effects.filter(({type}) => type === 'say' || type === 'redact');
const hintsAfter = (script: string, screen = input) =>
	pictureOf(press(start, script, screen).state, screen)
		.split('\n')
		.at(-1)!
		.trim();
const sayOf = (text: string, reference: object) => [{type: 'say', text, target: {reference}}];

describe('a selected message', () => {
	test('shows only the actions that apply to it', () => {
		const member = inputWith(messages, {isMember: true, isAscii: true});
		expect(hintsAfter('shift+up up', member)).toMatch(
			/^Enter reply {2}Ctrl\+E edit {2}Del delete {2}. react /,
		);
		expect(hintsAfter('shift+up', member)).toMatch(/^Enter reply {2}. react /);
		expect(hintsAfter('shift+up right', member)).toMatch(/^1 \+1 {2}2 -1 .* Esc back/);
		expect(hintsAfter('shift+up')).toMatch(/^Enter reply {2}Del redact {2}→ react {2}Esc back/);
	});

	test('with the maximum number of reactions offers only those that the user can take back', () => {
		const reactions = Array.from({length: 100}, (_, index) =>
			index === 0
				? ({position: 2, nick: 'alice', emoji: 'joy'} as const)
				: ({position: 2 + index, nick: `p${index}`, emoji: '+1'} as const),
		);
		const screen = inputWith([chatMessageOf(1, {reactions})], {isMember: true, isAscii: true});
		expect(hintsAfter('shift+up right', screen)).toMatch(/^4 joy {2}Esc back/);
	});

	test('with the maximum number of edits can still be deleted, but not edited', () => {
		const editedTimes = (editCount: number) =>
			inputWith([chatMessageOf(1, {nick: 'alice', lastEdit: 1 + editCount, editCount})], {isMember: true});
		expect(hintsAfter('shift+up', editedTimes(49))).toMatch(/^Enter reply {2}Ctrl\+E edit {2}Del delete /);
		expect(hintsAfter('shift+up', editedTimes(50))).toMatch(/^Enter reply {2}Del delete /);
		for (const script of ['shift+up ctrl+e', "'/edit' enter", "'/edit 1 again' enter"]) {
			const result = press(start, script, editedTimes(50));
			expect([sent(result), current(result.state).line.reference]).toEqual([[], null]);
			expect(result.state.toast?.text).toMatch(/edited 50 times/);
		}
	});

	test('takes no character for a shortcut', () => {
		const {state} = press(start, 'shift+up up', input);
		for (const text of ['everyone ok', 'done', 'really?', '10 is fine', 'yes', 'ok', ' indented']) {
			const typed = press(state, `'${text}'`, input);
			expect([typed.effects, current(typed.state).line]).toMatchObject([[], {text, reference: null}]);
		}
	});

	test('is not edited by Esc and a letter, which a terminal may report as one key', () => {
		const {state} = press(start, "shift+up up alt+e 'veryone'", input);
		expect(current(state).line).toMatchObject({text: 'everyone', reference: null});
	});

	test('gets a reply that starts with the draft', () => {
		const result = press(start, "'sure' shift+up enter '!' enter", input);
		expect(sent(result)).toEqual(sayOf('sure!', {kind: 'reply', position: 3}));
	});

	test('is edited in the input line, and the draft is kept in the history', () => {
		const {state} = press(start, "'draft' shift+up up ctrl+e", input);
		expect(shownIn(state)).toMatchObject({line: {text: 'at nono'}, inputHistory: ['draft']});
		const result = press(state, "backspace backspace 'on' enter", input);
		expect(sent(result)).toEqual(sayOf('at noon', {kind: 'edit', position: 2}));
		expect(current(press(start, "'/edit' enter", input).state).line.text).toBe('at nono');
	});

	test('is named above the input line, and Esc cancels the edit or the reply', () => {
		const editing = press(start, 'shift+up up ctrl+e', input).state;
		expect(pictureOf(editing, input)).toMatch(/editing alice: at nono[\s\S]*Esc cancel/);
		expect(current(press(editing, 'escape', input).state).line.text).toBe('');
		const replying = press(start, "shift+up enter 'fine'", input).state;
		expect(pictureOf(replying, input)).toContain('replying to bob: ok');
		expect(current(press(replying, 'escape', input).state).line.text).toBe('fine');
	});

	test('is not needed to correct the last own message', () => {
		expect(sent(press(start, "'/edit' enter ctrl+w 'noon' enter", input))).toEqual(
			sayOf('at noon', {kind: 'edit', position: 2}),
		);
	});

	test('is deleted only after a confirmation', () => {
		expect(sent(press(start, 'shift+up up delete enter', input))).toEqual([]);
		expect(sent(press(start, 'shift+up up delete right enter', input))).toEqual(
			sayOf('', {kind: 'delete', position: 2}),
		);
	});

	test('of another person can be redacted with the secret, and is otherwise left alone', () => {
		expect(sent(press(start, 'shift+up delete right enter', input))).toEqual([{type: 'redact', position: 3}]);
		for (const key of ['delete', 'ctrl+e']) {
			const {state} = press(start, `shift+up ${key}`, inputWith(messages, {isMember: true}));
			expect(state).toMatchObject({
				mode: normalMode,
				toast: {text: expect.stringContaining('only the author')},
			});
		}
	});

	test.each(['/edit 1', '/edit 1 dinner?', '/delete 1', '/delete 1 !'])(
		'of another person is refused to %s, even if it was written under the same nick',
		command => {
			const screen = inputOf(personOf('alice'), chatMessageOf(1, {nick: 'alice', author: personOf('eve')}));
			const result = press(start, `'${command}' enter`, screen);
			expect(sent(result)).toEqual([]);
			expect(shownIn(result.state)).toMatchObject({
				mode: normalMode,
				line: {reference: null},
				toast: {text: 'only the author can edit or delete a message'},
			});
		},
	);

	test('under a name that the user no longer has can be edited and deleted', () => {
		const screen = inputOf(personOf('alice'), chatMessageOf(1, {nick: 'bot', author: personOf('alice')}));
		expect(hintsAfter('shift+up', screen)).toMatch(/^Enter reply {2}Ctrl\+E edit {2}Del delete /);
		expect(sent(press(start, 'shift+up delete right enter', screen))).toEqual(
			sayOf('', {kind: 'delete', position: 1}),
		);
	});

	test('offers a removed device nothing that writes', () => {
		const screen = inputOf('', chatMessageOf(1, {nick: 'alice'}));
		expect(hintsAfter('shift+up', screen)).toMatch(/^Esc back/);
		expect(press(start, 'shift+up enter', screen).state.toast?.text).toContain('this device was removed');
	});

	test('gets a reaction with → and a digit, and leads to the original of a reply', () => {
		expect(sent(press(start, 'shift+up left right 5', input))).toEqual(
			sayOf('', {kind: 'react', position: 1, emoji: 'tada'}),
		);
	});

	test.each(['escape', 'down', "'hi'"])('is deselected by %s', key => {
		expect(press(start, `shift+up ${key}`, input).state.mode).toEqual(normalMode);
	});

	test('stays in the window while the selection moves through a long chat', () => {
		const long = inputWith(Array.from({length: 60}, (_, index) => chatMessageOf(index + 1)));
		let {state} = press(start, 'shift+up', long);
		for (const key of [...Array(59).fill('up'), ...Array(59).fill('down')]) {
			({state} = press(state, key, long));
			const position = state.mode.type === 'message' && state.mode.position;
			expect(paneText('chat', state, long)).toContain(`▸ message ${position}\n`);
		}
	});
});

describe('the chat pane', () => {
	test('shows replies, edits, reactions, deletions and pending amendments', () => {
		const reactions = ['ann', 'cyd'].map((nick, index) => ({
			position: 5 + index,
			nick,
			emoji: '+1' as const,
		}));
		const list = [
			chatMessageOf(1, {text: 'lunch at one?', lastEdit: 4, reactions}),
			chatMessageOf(2, {text: '', isDeleted: true}),
			messages[2]!,
		];
		const pending = [pendingOf({text: '', target: {reference: {kind: 'delete', position: 3}}})];
		const screen = screenInputOf({client: {messages: list, pending}, columns: 80, rows: 24});
		expect(paneText('chat', start, screen)).toMatch(
			/lunch at one\? +edited\n +\[👍 ann, cyd\]\n.*bob deleted a message\n +↱ bob: lunch at one\?\n.* ok\n.*\(deleted #3\) +queued/,
		);
	});
});

describe('a message that is not loaded', () => {
	const reply = chatMessageOf(9000, {target: {reference: {kind: 'reply', position: 7, nick: 'alice'}}});
	const entries = [
		{omitted: 'unloaded', first: 1, position: 8998},
		{omitted: 'unsent', first: 8999, position: 8999},
		reply,
	] as const;
	const screenWith = (...originals: Array<[number, ChatMessage | null]>) =>
		screenInputOf({
			client: {messages: [reply], entries, originals: new Map(originals)},
			columns: 80,
			rows: 24,
		});
	const original = chatMessageOf(7, {nick: 'alice', text: 'hunter2'});
	const loads = ({effects}: UpdateResult) => effects.filter(effect => effect.type === 'loadOriginal');

	test('is not requested again in response to the failure to load it', () => {
		expect(loads(applyEvents(start, [outcome(false, 'the client is closed')], screenWith()))).toEqual([]);
	});

	/** Types a command that refers to #7, and returns the result once `found` has been loaded from there. */
	function runOn(command: string, found: ChatMessage | null): UpdateResult {
		const typed = press(start, `'${command}' enter`, screenWith());
		expect([sent(typed), typed.state.mode]).toEqual([[], normalMode]);
		const waiting = loads(typed).find(each => each.command)!.command!;
		return applyEvents(typed.state, [{type: 'originalLoaded', command: waiting}], screenWith([7, found]));
	}

	test('is loaded to be quoted above a reply', () => {
		const update = (screen = screenWith()) => loads(applyEvents(start, [{type: 'storeUpdate'}], screen));
		expect(update()).toEqual([{type: 'loadOriginal', position: 7}]);
		expect(update(screenWith([7, original]))).toEqual([]);
		expect(update(screenWith([7, null]))).toEqual([]);
		expect(paneText('chat', start, screenWith([7, original]))).toContain('↱ alice: hunter2');
	});

	test('is loaded before a command acts on it', () => {
		expect(current(runOn('/edit 7', original).state).line.text).toBe('hunter2');
		expect(runOn('/delete 7', original).state.mode).toMatchObject({
			lines: ['alice: hunter2', expect.any(String)],
		});
		expect(sent(runOn('/reply 7 oops', original))).toEqual(sayOf('oops', {kind: 'reply', position: 7}));
	});

	test.each([
		['there is no message', null],
		['already been removed', {...original, text: ''}],
		['another conversation', {...original, target: {room: '#ops'}}],
		['load test', {...original, target: {room: '#load'}}],
	])('is not offered for deletion if the answer is "%s"', (text, found) => {
		expect(runOn('/delete 7', found).state).toMatchObject({
			mode: normalMode,
			toast: {text: expect.stringContaining(text)},
		});
	});

	test.each([8999, 9001])('is known not to exist at position %i', position => {
		expect(press(start, `'/delete ${position}' enter`, screenWith()).state).toMatchObject({
			mode: normalMode,
			toast: {text: 'there is no message with this number'},
		});
	});
});

describe('a mention', () => {
	const inOps = (position: number, text: string) => chatMessageOf(position, {text, target: {room: '#ops'}});

	test.each([
		['@alice look', true],
		['alice: look', true],
		['alice is away', false],
	])('like "%s" opens a room that was not joined: %s', (text, opens) => {
		const screen = inputWith([messages[0]!, inOps(2, text)]);
		const {state, effects} = applyEvents({...start, lastPosition: 1}, [{type: 'storeUpdate'}], screen);
		expect(state.conversations.some(each => each.name === '#ops' && each.mentions.length > 0)).toBe(opens);
		expect(effects.some(({type}) => type === 'bell')).toBe(opens);
	});

	test('joins the room only when the user looks at it', () => {
		const screen = inputWith([messages[0]!, inOps(2, '@alice look')]);
		const {state} = applyEvents({...start, lastPosition: 1}, [{type: 'storeUpdate'}], screen);
		expect(joinedRooms(state)).toEqual(['#main']);
		const shown = press(state, 'alt+2', screen);
		expect(joinedRooms(shown.state)).toEqual(['#main', '#ops']);
		expect(shown.effects).toContainEqual({type: 'presence'});
	});

	test('from long before the first start is unread', () => {
		const screen = inputWith([chatMessageOf(900)]);
		const first = applyEvents(start, [{type: 'storeUpdate'}], screen);
		expect(first.effects).toContainEqual({
			type: 'readMissed',
			after: 400,
			through: 900,
			withOlder: true,
		});
		const missed = [inOps(7, '@alice look'), chatMessageOf(8, {text: '@alice hello'})];
		const {state} = applyEvents(
			first.state,
			[{type: 'missed', messages: missed, position: 400, isLast: false}],
			screen,
		);
		expect(shownIn(state)).toMatchObject({
			firstUnread: 8,
			conversations: [{}, {name: '#ops', mentions: [{}]}],
		});
	});
});

describe('the search', () => {
	const screen = inputWith([
		chatMessageOf(1, {text: 'release notes', target: {room: '#dev'}}),
		chatMessageOf(2, {text: 'release party', target: {room: '#fun'}}),
		chatMessageOf(3, {text: 'release load', target: {room: '#load'}}),
		chatMessageOf(4),
	]);

	test('covers all rooms, and joins only the room of the accepted match', () => {
		const {state, effects} = press(start, "ctrl+s 'release' down", screen);
		expect(effects).not.toContainEqual({type: 'presence'});
		const accepted = press(state, 'enter', screen);
		expect(shownIn(accepted.state)).toMatchObject({conversation: '#dev', foundPosition: 1});
		expect(accepted.state.conversations.map(({name}) => name)).toEqual(['#main', '#dev']);
		expect(accepted.effects).toContainEqual({type: 'presence'});
	});

	test('returns to where it began if it is cancelled', () => {
		const before = {...start, conversations: [newConversation('#main'), newConversation('#fun')]};
		const {state} = press(before, "'draft' ctrl+s 'release' down escape", screen);
		expect(shownIn(state)).toMatchObject({conversation: '#main', anchor: null, line: {text: 'draft'}});
		expect(state.conversations.map(({name}) => name)).toEqual(['#main', '#fun']);
	});
});

test.each(["' fixed' enter", 'escape', 'ctrl+c', 'shift+up enter', "shift+up up ctrl+e '!' enter"])(
	'an edit that ends with %s leaves the line empty, and ↑ brings back the draft that it displaced',
	keys => {
		const script = `'half a draft' shift+up up ctrl+e ${keys}`;
		expect(current(press(start, script, input).state).line.text).toBe('');
		expect(hintsAfter(script)).toBe('↑ brings your draft back');
		expect(current(press(start, `${script} up`, input).state).line.text).toBe('half a draft');
		expect(hintsAfter(`shift+up up ctrl+e ${keys}`)).not.toContain('draft');
	},
);

describe('/edit without a number', () => {
	type Pending = Partial<PendingMessage>;
	const enter = (line: string, ...pending: readonly Pending[]) =>
		press(start, `'${line}' enter`, screenInputOf({client: {messages, pending: pending.map(pendingOf)}}));
	const edit = sayOf('fixed', {kind: 'edit', position: 2});

	test.each<Pending>([
		{state: 'queued'},
		{state: 'sent'},
		{state: 'decided', position: 4},
		{state: 'failed'},
	])('is refused while the last message is $state, but has not arrived', pending => {
		for (const line of ['/edit', '/edit fixed']) {
			const result = enter(line, pending);
			expect([sent(result), current(result.state).line.text]).toEqual([[], line]);
			expect(result.state.toast?.text).toMatch(/on its way|failed here/);
		}

		expect(sent(enter('/edit #2 fixed', pending))).toEqual(edit);
		expect(sent(enter('/edit 2 fixed', pending))).toEqual([]);
	});

	test('is not held up by earlier failures, other conversations, topics or reactions', () => {
		const others: readonly Pending[] = [
			{state: 'failed'},
			{state: 'decided', position: 2},
			{target: {room: '#ops'}},
			{target: {isTopic: true}},
			{target: {reference: {kind: 'react', position: 1, emoji: '+1'}}},
		];
		expect(sent(enter('/edit fixed', ...others))).toEqual(edit);
	});
});

test('a command sees what earlier keys of the same read have sent', async () => {
	const said: string[] = [];
	const chat = new ScreenInChat(effect => effect.type === 'say' && said.push(effect.text));
	onCleanup(() => chat.screen.close());
	const typeAtOnce = async (script: string) => {
		await setImmediate();
		for (const key of parseKeyScript(script)) chat.screen.dispatch({type: 'key', key});
	};
	chat.post('alice', '#main', 'first');
	chat.publishMessages();
	await typeAtOnce("'secnod' enter '/edit second' enter ctrl+u");
	chat.refuseRequest('alice', 'the disk is full');
	await typeAtOnce("'/resend' enter '/resend' enter");
	expect(said).toEqual(['secnod', 'secnod']);
});
