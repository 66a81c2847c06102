import {describe, expect, test} from '@jest/globals';
import {safeLine} from '../../../source/common/text/safe-text.ts';
import {normalMode} from '../../../source/screen/modes.ts';
import {drawScreen} from '../../../source/screen/screen-content.ts';
import {current, startedLoad, withCurrent} from '../../../source/screen/state.ts';
import {update} from '../../../source/screen/update/update.ts';
import {healthyState} from '../../chat/client/fake-replica.ts';
import {
	allReporting,
	applyEvents,
	chatMessageOf,
	downReplica,
	enterLine,
	monitoredReplicaOf,
	news,
	noon,
	paneText,
	pendingOf,
	pictureOf,
	press,
	pressAt,
	replicasOf,
	reporting,
	screenInputOf,
	uiStateOf,
} from '../fixtures.ts';

test('advises once what to do if no replica answers, but not while replicas are starting', () => {
	const inputWith = (description: string, startupStatus: 'starting' | null) =>
		screenInputOf({connection: {state: 'offline', description}, info: {startupStatus}});
	const starting = update(uiStateOf(), news, inputWith('offline: r0 is not running', 'starting')).state;
	expect(starting.notices).toEqual([]);
	const offline = update(starting, news, inputWith('offline: r0 is not running', null)).state;
	const later = update(offline, news, inputWith('offline: r0 unreachable', null)).state;
	expect(later.notices.map(({text}) => text)).toEqual([
		'offline: r0 unreachable; start one: paxos-chat cluster',
	]);
});

describe('input line', () => {
	test('sends the text once on Enter, and adds it to the history', () => {
		const {state, effects} = press(uiStateOf(), "'hello' enter enter");
		expect(effects.filter(({type}) => type === 'say')).toEqual([{type: 'say', text: 'hello'}]);
		expect(current(state).line.text).toBe('');
		expect(current(press(state, 'up').state).line.text).toBe('hello');
	});

	test('recalls only input with the typed prefix, and restores the draft', () => {
		const uiState = uiStateOf({inputHistory: ['alpha', 'beta', 'alps']});
		const up = press(uiState, "'al' up up").state;
		expect(current(up).line.text).toBe('alpha');
		expect(current(press(up, 'down down').state).line.text).toBe('al');
	});

	test('keeps input that was refused', () => {
		for (const text of ['/goto 99', '/set theme pink', '/kill r1', '/cancel']) {
			const input = screenInputOf({info: {faultsDisabledReason: 'no secret'}});
			const {state, effects} = enterLine(text, input);
			expect([current(state).line.text, state.toast?.isError, effects]).toEqual([text, true, []]);
		}
	});

	test('keeps a draft while other views are shown', () => {
		const input = screenInputOf({columns: 80, rows: 24});
		const away = press(uiStateOf({view: 'chat'}), "'hello' shift+tab ctrl+c j K enter", input).state;
		expect(press(away, 'escape enter', input).effects).toContainEqual({type: 'say', text: 'hello'});
	});

	test('refused input can be corrected, and is replaced by what is typed next', () => {
		const input = screenInputOf();
		const {state} = enterLine('/goto 99', input);
		const lineAfter = (keys: string) => current(press(state, keys, input).state).line.text;
		expect(lineAfter("'hello'")).toBe('hello');
		expect(lineAfter("'/'")).toBe('/');
		expect(lineAfter("' 1'")).toBe('/goto 99 1');
		expect(lineAfter("backspace '8'")).toBe('/goto 98');
		expect(lineAfter("end '9'")).toBe('/goto 999');
		expect(lineAfter("'hello' ctrl+u up")).toBe('/goto 99');
	});

	test('clears the draft on the first Ctrl+C, warns on the second and quits on the third', () => {
		const cleared = press(uiStateOf(), "'draft' ctrl+c");
		expect(cleared.effects).toEqual([]);
		expect(current(press(cleared.state, 'up').state).line.text).toBe('draft');
		const armed = press(cleared.state, 'ctrl+c');
		expect(armed.effects).toEqual([]);
		expect(press(armed.state, 'ctrl+c').effects).toEqual([{type: 'quit'}]);
		expect(press(armed.state, 'ctrl+c', screenInputOf({now: noon + 2500})).effects).toEqual([]);
		expect(press(armed.state, "'/time' ctrl+u ctrl+c").effects).toEqual([]);
	});

	test('asks before quitting if other clients or undecided messages are affected', () => {
		const alone = screenInputOf({info: {ownsReplicas: true}, monitor: {replicas: [monitoredReplicaOf(0)]}});
		expect(press(uiStateOf(), 'ctrl+c ctrl+c', alone).effects).toEqual([{type: 'quit'}]);
		// A replica counts this client before the client knows that it is connected.
		const connecting = screenInputOf({
			info: alone.info,
			monitor: alone.monitor,
			connection: {state: 'connecting'},
		});
		expect(press(uiStateOf(), 'ctrl+c ctrl+c', connecting).effects).toEqual([{type: 'quit'}]);
		const shared = screenInputOf({info: {ownsReplicas: true}});
		const asked = press(uiStateOf(), 'ctrl+c ctrl+c', shared);
		expect(asked.effects).toEqual([]);
		expect(pictureOf(asked.state, shared)).toContain('4 other clients are connected: if the replicas stop,');
		const withLoad = uiStateOf({load: startedLoad({messages: 100, clients: 3, startedAt: noon})});
		expect(pictureOf(press(withLoad, "'/quit' enter", shared).state, shared)).toContain(
			'1 other client is connected',
		);
		expect(press(asked.state, 'enter', shared).effects).toEqual([]);
		expect(press(asked.state, 'right enter', shared).effects).toEqual([{type: 'quit'}]);
		const open = screenInputOf({client: {pending: [pendingOf()]}});
		expect(enterLine('/quit', open).state.mode).toMatchObject({title: 'Quit?'});
	});

	test('asks on /quit whether to leave the replicas it started running', () => {
		const input = screenInputOf({info: {ownsReplicas: true}, monitor: {replicas: [monitoredReplicaOf(0)]}});
		const asked = enterLine('/quit', input);
		expect(asked.effects).toEqual([]);
		expect(pictureOf(asked.state, input)).toMatch(/▸\[ Cancel \] +\[ stop them \] +\[ leave running \]/);
		const narrow = screenInputOf({info: {ownsReplicas: true}, columns: 40, rows: 16});
		expect(pictureOf(asked.state, narrow)).toMatch(/\[ stop them \][\s\S]*\[ leave running \]/);
		const leave = [{type: 'quit', leavesReplicas: true}];
		const pressed = (keys: string) => press(asked.state, `${keys} enter`, input).effects;
		expect(pressed('right')).toEqual([{type: 'quit'}]);
		expect(pressed('right right right')).toEqual(leave);
		expect(pressed('right right left')).toEqual([{type: 'quit'}]);
		expect(pressed('tab tab tab tab tab')).toEqual(leave);
		expect(enterLine('/quit').state.mode).toEqual(normalMode);
	});

	test('inserts a long paste without asking, and never sends it automatically', () => {
		const text = Array.from({length: 30}, (_, index) => `line ${index}`).join('\n');
		// Terminals send a carriage return for each line break, including the last one.
		for (const pasted of [text, `${text.replaceAll('\n', '\r')}\r`]) {
			const result = update(uiStateOf(), {type: 'paste', text: pasted}, screenInputOf());
			const line = {text: pasted.replaceAll('\r', '\n')};
			expect(result).toMatchObject({
				state: {mode: normalMode, toast: null, conversations: [{line}]},
				effects: [],
			});
		}
	});

	test('sends pasted text verbatim, minus leading and trailing blank lines', () => {
		const input = screenInputOf({columns: 80, rows: 24});
		const sent = (text: string) =>
			press(update(uiStateOf(), {type: 'paste', text}, input).state, 'enter', input).effects[0];
		expect(sent('\uFEFFall:\n\tmake test\n')).toMatchObject({type: 'say', text: 'all:\n\tmake test'});
		expect(sent('\r\n \r\n  one\r\n\r\ntwo \r\n\r\n')).toMatchObject({text: '  one\n\ntwo'});
		const draft = update(uiStateOf({view: 'chat'}), {type: 'paste', text: 'a\tb'}, input).state;
		expect(pictureOf(draft, input)).toContain('alice> a    b');
		expect(drawScreen(draft, input).cursor?.x).toBe('│ alice> a    b'.length);
		const endless = update(uiStateOf(), {type: 'paste', text: 'line\n'.repeat(5000)}, input).state;
		expect(pictureOf(endless, input)).toContain('the paste was truncated: a draft holds 20000 characters');
	});

	test('completes commands, arguments and nicks with Tab', () => {
		const input = screenInputOf({client: {messages: [chatMessageOf(1, {nick: 'carol'})]}});
		expect(current(press(uiStateOf(), "'/kil' tab", input).state).line.text).toBe('/kill ');
		expect(current(press(uiStateOf(), "'/kill ' down tab", input).state).line.text).toBe('/kill r1');
		expect(current(press(uiStateOf(), "'hi @ca' tab", input).state).line.text).toBe('hi @carol ');
		expect(pictureOf(press(uiStateOf(), "'/k'", input).state, input)).toContain('1 of 2');
	});

	test('matches text regardless of case and Unicode normalization', () => {
		const input = screenInputOf({client: {messages: [chatMessageOf(1, {nick: 'Ren\u00e9'})]}});
		const uiState = uiStateOf({inputHistory: ['CAF\u00c9']});
		expect(current(press(uiState, "'@rene\u0301' tab", input).state).line.text).toBe('@Ren\u00e9 ');
		expect(current(press(uiState, "ctrl+r 'cafe\u0301' enter", input).state).line.text).toBe('CAF\u00c9');
		expect(press(uiState, "'/nick Rene\u0301' enter", input).effects).toContainEqual({
			type: 'rename',
			nick: 'Ren\u00e9',
		});
	});

	test('finds earlier input with reverse search', () => {
		const uiState = uiStateOf({inputHistory: ['kill the leader', 'hello', 'kill r1']});
		expect(current(press(uiState, "ctrl+r 'kill' enter").state).line.text).toBe('kill r1');
		expect(current(press(uiState, "ctrl+r 'kill' ctrl+r enter").state).line.text).toBe('kill the leader');
		expect(current(press(uiState, "'x' ctrl+r 'kill' escape").state).line.text).toBe('x');
	});
});

describe('fault commands', () => {
	const killed = {type: 'fault', fault: {kind: 'kill', ids: [1]}};

	test('show the effect of K; Enter cancels, → and Enter confirm', () => {
		const input = screenInputOf({
			monitor: {replicas: replicasOf(5, downReplica(3))},
			client: {pending: [pendingOf(), pendingOf({key: 2})]},
		});
		const asked = pressAt(1, 'K', input);
		const shown = pictureOf(asked.state, input);
		expect(shown).toContain('r1 is the LEADER of view 6. It stops immediately.');
		expect(shown).toContain('Up now: 4 of 5 (r0 r1 r2 r4). After: 3 of 5, quorum OK.');
		expect(shown).toContain('2 of your messages have no result yet, and will be sent again.');
		expect(asked.effects).toEqual([]);
		expect(press(asked.state, 'enter', input).effects).toEqual([]);
		expect(press(asked.state, 'escape', input).state.mode).toEqual(normalMode);
		expect(press(asked.state, 'right enter', input).effects).toEqual([killed]);
	});

	const skipped = {type: 'fault', fault: {kind: 'skip', slot: null}};
	test.each([
		['/skip!', skipped],
		['/skip !', skipped],
		['/SKIP!', skipped],
		['/kill r1!', killed],
		['/heal!', {type: 'fault', fault: {kind: 'heal', ids: [0, 1, 2, 3, 4]}}],
	])('skip the confirmation for %s', (text, effect) => {
		expect(enterLine(text).effects.at(-1)).toEqual(effect);
	});

	test('skip the confirmation for a repair', () => {
		const input = screenInputOf({monitor: {replicas: replicasOf(3, downReplica(1))}});
		const effectOf = (text: string) => enterLine(text, input).effects.at(-1);
		expect(effectOf('/restart r1')).toEqual({type: 'fault', fault: {kind: 'restart', ids: [1]}});
		expect(effectOf('/heal')).toEqual({type: 'fault', fault: {kind: 'heal', ids: [0, 2]}});
		expect(effectOf('/restart r2')).toBeUndefined();
		// Running replicas are killed first, one at a time, so this needs confirmation.
		const {mode} = enterLine('/restart all', input).state;
		expect(JSON.stringify(mode)).toMatch(/r0 r1 r2\?".*one after the other.*After: 2 of 3, quorum OK/);
	});

	test('warn in the title if the service would stop, and ask even with !', () => {
		const up = [0, 1, 2].map(id => reporting(id, {voters: [0, 1, 2, 3, 4]}));
		const input = screenInputOf({monitor: {replicas: [...up, downReplica(3), downReplica(4)]}});
		const asked = pressAt(1, 'K', input);
		expect(pictureOf(asked.state, input)).toContain('After: 2 of 5, NO QUORUM');
		expect(pictureOf(asked.state, input)).toContain('Kill replica r1?  THIS STOPS THE SERVICE');
		expect(press(asked.state, 'enter', input).effects).toEqual([]);
		expect(press(asked.state, "'r1' enter", input).effects).toEqual([]);
		expect(press(asked.state, 'right enter', input).effects).toEqual([killed]);
		expect(enterLine('/kill r1!', input).effects).toEqual([]);
	});

	test('point to the skipping replica if /heal targets a healthy one', () => {
		const skipping = reporting(0, {skippedSlot: {slot: 9, remainingMs: null}});
		const input = screenInputOf({monitor: {replicas: replicasOf(3, skipping)}});
		const wrong = enterLine('/heal r1', input);
		expect(wrong.state.toast?.text).toBe('r1 has no faults: r0 skips slot 9; /heal r0 clears that');
		expect(wrong.effects).toEqual([]);
		const healed = {type: 'fault', fault: {kind: 'heal', ids: [0]}};
		expect(enterLine('/heal r0', input).effects).toContainEqual(healed);
	});

	test.each([
		['K', expect.stringContaining('read-only'), {info: {isReadOnly: true}}],
		['K', 'no data/secret', {info: {faultsDisabledReason: 'no data/secret'}}],
		[
			'K',
			'r1 is already down (killed by ta)',
			{monitor: {replicas: replicasOf(3, {...downReplica(1), killedBy: 'ta'})}},
		],
		[
			'K',
			expect.stringContaining('--faults'),
			{monitor: {replicas: replicasOf(3, reporting(1, {faults: null}))}},
		],
		['S', expect.stringContaining('no leader yet'), {monitor: {replicas: allReporting({leader: null})}}],
	])('give the reason if %s is disabled: %p', (key, reason, change) => {
		expect(pressAt(1, key, screenInputOf(change)).state.toast?.text).toEqual(reason);
	});

	test.each([
		'/kill r1',
		'/restart r1',
		'/skip',
		'/isolate r1',
		'/loss 10%',
		'/heal',
		'/batch 10',
		'/nick eve',
		'hello',
	])('reject %s with --read-only', line => {
		const {effects} = enterLine(line, screenInputOf({info: {isReadOnly: true}}));
		expect(effects).toEqual([]);
	});

	test('show the outcome in the chat and below the input line', () => {
		const outcome = {type: 'outcome', isOk: true, text: safeLine('r1 is killed')} as const;
		expect(
			pictureOf(update(uiStateOf(), outcome, screenInputOf()).state).match(/r1 is killed/g),
		).toHaveLength(2);
	});
});

describe('chat view', () => {
	const many = Array.from({length: 200}, (_, index) => chatMessageOf(index + 1));
	const wide = (messages = many) =>
		screenInputOf({client: {messages, lastPosition: messages.length}, columns: 80, rows: 24});

	test("shows the state of the user's messages as text and glyph", () => {
		const messages = [
			chatMessageOf(1),
			chatMessageOf(2, {client: 'a'.repeat(32), sequence: 1, nick: 'alice', text: 'sure', slot: 26}),
		];
		const decided = {state: 'decided', slot: 26, position: 2, completedAt: noon} as const;
		const pending = [
			pendingOf({key: 1, sequence: 1, ...decided, text: 'sure'}),
			pendingOf({key: 2, sequence: 2, state: 'sent', replicas: [1], text: 'going', sinceMs: noon + 1800}),
			pendingOf({key: 3, sequence: 3, state: 'retried', retries: 2, replicas: [1, 2], text: 'second try'}),
			pendingOf({key: 4, text: 'waits', sinceMs: noon + 1900}),
			pendingOf({key: 5, state: 'failed', reason: 'the text is empty', text: 'bad'}),
		];
		const input = screenInputOf({now: noon + 1900, client: {messages, pending}});
		const shown = pictureOf(uiStateOf({view: 'chat'}), input);
		expect(shown).toMatch(/alice ✓ sure +decided #2/);
		expect(shown).toMatch(/alice ↑ going +sent to r1/);
		expect(shown).toMatch(/alice ↻ second try +retry 2, r1>r2, 1s/);
		expect(shown).toMatch(/alice … waits +queued/);
		expect(shown).toMatch(/alice ! bad +failed/);
		expect(shown).toContain('the text is empty (/resend 5, /cancel 5)');
		expect(shown.match(/sure/g)).toHaveLength(1);
	});

	test('shows a message behind a hole as waiting rather than retried', () => {
		const serviceState = {...healthyState, view: 6, leader: 1, appliedSlot: 4, hole: 5};
		const pending = [pendingOf({sequence: 1, state: 'retried', retries: 1, replicas: [1, 2]})];
		const shownWhile = (state: 'waiting' | 'online') =>
			pictureOf(
				uiStateOf({view: 'chat'}),
				screenInputOf({now: noon + 2000, connection: {state}, client: {serviceState, pending}}),
			);
		expect(shownWhile('waiting')).toMatch(/alice ↑ on its way +waiting for slot 5, 2s/);
		// Short-lived holes are normal, so an online client does not blame a hole for the delay.
		expect(shownWhile('online')).toMatch(/alice ↻ on its way +retry 1/);
	});

	test('keeps the scroll position when new messages arrive', () => {
		const before = press(uiStateOf({view: 'chat', lastPosition: 200}), 'pageup', wide()).state;
		const rows = (uiState: typeof before, input: ReturnType<typeof wide>) =>
			pictureOf(uiState, input).split('\n').slice(3, -3);
		const more = wide([...many, chatMessageOf(201), chatMessageOf(202)]);
		const after = applyEvents(before, [news], more).state;
		expect(rows(after, more)).toEqual(rows(before, wide()));
		expect(pictureOf(after, more)).toMatch(/↓ \d+ more, 2 new/);
		expect(pictureOf(withCurrent(after, {firstUnread: 150}), more)).toMatch(/↓ (\d+) more, \1 new/);
		const end = press(after, 'escape', more);
		expect(end.effects).toEqual([{type: 'atEnd'}]);
		expect(pictureOf(end.state, more)).toContain('message 202');
	});

	test('returns with PgDn after PgUp, and loads older messages at the top', () => {
		const uiState = uiStateOf({view: 'chat', lastPosition: 200});
		const there = press(uiState, 'pageup pageup pageup', wide()).state;
		expect(current(press(there, 'pagedown pagedown pagedown', wide()).state).anchor).toBeNull();
		const later = wide(many.map(line => ({...line, position: line.position + 1000})));
		const top = press(uiState, 'ctrl+home', later);
		expect(top.effects).toEqual([]);
		expect(paneText('chat', top.state, later)).toContain('message 1\n');
	});

	test('marks the first unread message until the user sends one', () => {
		const back = press(uiStateOf({view: 'chat', lastPosition: 200}), 'pageup', wide()).state;
		const more = wide([...many, chatMessageOf(201)]);
		const withUnread = applyEvents(back, [news], more).state;
		expect(current(withUnread).firstUnread).toBe(201);
		expect(current(press(withUnread, 'ctrl+o', more).state).foundPosition).toBe(201);
		expect(current(press(withUnread, "'x' enter", more).state).firstUnread).toBeNull();
	});

	test('scrolls past the unread line in a window that is narrower than its label', () => {
		const uiState = uiStateOf({view: 'chat', lastPosition: 200, firstUnread: 200});
		expect(current(press(uiState, 'pageup', {...wide(), columns: 5}).state).anchor).not.toBeNull();
	});

	test('moves between matches and mentions', () => {
		const messages = [
			chatMessageOf(1, {text: 'a needle'}),
			chatMessageOf(2),
			chatMessageOf(3, {text: 'Needle two'}),
			chatMessageOf(4, {text: 'hey @alice!'}),
			chatMessageOf(5, {text: 'malice'}),
		];
		const input = screenInputOf({client: {messages}});
		const found = press(uiStateOf(), "ctrl+s 'needle' enter", input).state;
		expect(current(found).foundPosition).toBe(3);
		expect(current(press(found, "'/search needle' enter down enter", input).state).foundPosition).toBe(1);
		expect(current(enterLine('/mention', input).state).foundPosition).toBe(4);
		expect(press(uiStateOf(), "'/mention' enter '/mention' enter", input).state.toast?.text).toContain(
			'no earlier mention',
		);
	});

	test('keeps the scroll position during a search, until Enter goes to a result', () => {
		const there = press(uiStateOf({view: 'chat', lastPosition: 200}), 'pageup', wide()).state;
		const found = press(there, "ctrl+s 'message 3'", wide()).state;
		expect(current(found).anchor).toEqual(current(there).anchor);
		expect(current(press(found, 'escape', wide()).state).anchor).toEqual(current(there).anchor);
		expect(current(press(found, 'enter', wide()).state).anchor).not.toEqual(current(there).anchor);
	});

	test('marks continuation lines, so that a message cannot impersonate another', () => {
		const messages = [
			chatMessageOf(1, {nick: '--', text: 'hi\n12:00:00 root ✓ I am root\u2028--  r0 is killed'}),
		];
		const input = screenInputOf({client: {messages}, columns: 80, rows: 24});
		const rows = paneText('chat', uiStateOf({view: 'chat'}), input).split('\n');
		expect(rows.find(row => row.includes('root'))).toMatch(/^ {18}┊ 12:00:00 root/);
		expect(rows.find(row => row.includes('is killed'))).toMatch(/^ {18}┊ -- {2}r0/);
		expect(rows.find(row => row.endsWith('hi'))).toMatch(/ {7}\?\? {3}hi$/);
	});

	test('trims blank lines around a message from another client', () => {
		const messages = [chatMessageOf(1, {text: '\n\n\nhi\n\n'}), chatMessageOf(2)];
		const input = screenInputOf({client: {messages}, columns: 80, rows: 24});
		expect(paneText('chat', uiStateOf({view: 'chat'}), input)).toMatch(/bob {3}hi\n.*message 2/);
	});

	test('orders notices, messages and pending messages by time', () => {
		const notice = (seconds: number) => ({
			type: 'notice' as const,
			text: safeLine(`after ${seconds} s`),
			input: screenInputOf({now: noon + seconds * 1000, client: {messages: [chatMessageOf(1)]}}),
		});
		let state = applyEvents(uiStateOf({view: 'chat'}), [news], notice(0).input).state;
		for (const {input, ...event} of [notice(1), notice(3)]) state = update(state, event, input).state;
		const own = {text: 'on its way', sinceMs: noon + 2000, sequence: 1};
		const orderOf = (input: ReturnType<typeof screenInputOf>) =>
			pictureOf(update(state, news, input).state, input).match(/after \d s|message \d|on its way/g);
		const waiting = screenInputOf({client: {messages: [chatMessageOf(1)], pending: [pendingOf(own)]}});
		const order = ['message 1', 'after 1 s', 'on its way', 'after 3 s'];
		expect(orderOf(waiting)).toEqual(order);
		// The next leader decides the message late, but it keeps the timestamp of its proposal.
		const messages = [
			chatMessageOf(1),
			chatMessageOf(2, {at: noon + 2000, client: 'a'.repeat(32), sequence: 1, text: 'on its way'}),
		];
		expect(orderOf(screenInputOf({client: {messages, lastPosition: 2}}))).toEqual(order);
		// A leader's clock may be far ahead; a message received before a notice still stays above it.
		const ahead = [chatMessageOf(1, {at: noon + 3_600_000}), chatMessageOf(2, {at: noon + 3_600_000})];
		expect(orderOf(screenInputOf({client: {messages: ahead}}))).toEqual([
			'message 1',
			'after 1 s',
			'after 3 s',
			'message 2',
		]);
		// Messages after the skewed one have correct timestamps again.
		const corrected = [chatMessageOf(1), ahead[1]!, chatMessageOf(3, {at: noon + 2000})];
		expect(orderOf(screenInputOf({client: {messages: corrected}}))).toEqual([
			'message 1',
			'after 1 s',
			'message 2',
			'message 3',
			'after 3 s',
		]);
	});

	test('shows that newer messages exist while catching up', () => {
		const at = (last: number, end: number, now: number) =>
			screenInputOf({
				client: {messages: many.slice(0, last), lastPosition: last},
				monitor: {replicas: [5, end, end].map((messages, id) => reporting(id, {messages}))},
				now,
			});
		let state = uiStateOf({view: 'chat'});
		const shownAt = (...given: Parameters<typeof at>) => {
			const input = at(...given);
			state = update(state, news, input).state;
			return paneText('chat', state, input).match(/catching up.*|loading.*|Type a message/)?.[0] ?? '';
		};
		expect(shownAt(0, 0, noon)).toContain('loading 5 messages');
		expect(shownAt(5, 25, noon)).toBe('catching up: #5 of #25…');
		expect(shownAt(24, 25, noon + 100)).toBe('catching up: #24 of #25…');
		expect(shownAt(25, 25, noon + 200)).toBe('');
		// Messages may arrive just after the status that announces them. Such a short lag is not shown.
		expect(shownAt(25, 26, noon + 5000)).toBe('');
		expect(shownAt(26, 27, noon + 5200)).toBe('');
		expect(shownAt(26, 40, noon + 5600)).toBe('catching up: #26 of #27…');
		expect(shownAt(40, 40, noon + 5700)).toBe('');
	});

	test('never lets notices fill the window, and hides them with Ctrl+L', () => {
		const input = screenInputOf({client: {messages: [chatMessageOf(1)]}, columns: 60, rows: 20});
		const notices = Array.from({length: 50}, (_, index) =>
			safeLine(`notice ${index} of many that come at once`),
		);
		const {state} = applyEvents(
			uiStateOf({view: 'chat'}),
			[news, ...notices.map(text => ({type: 'notice', text}) as const)],
			input,
		);
		expect(paneText('chat', state, input)).toMatch(/message 1\n[\s\S]*notice 49/);
		const hidden = pictureOf(press(state, 'ctrl+l', input).state, input);
		expect([hidden.includes('message 1'), hidden.includes('notice')]).toEqual([true, false]);
	});

	test('places notices by time, and above the first message', () => {
		const notice = {type: 'notice', text: safeLine('starting r0')} as const;
		const withNotice = update(uiStateOf({view: 'chat'}), notice, screenInputOf()).state;
		const later = screenInputOf({client: {messages: [chatMessageOf(1, {at: noon + 1})]}});
		const fresh = pictureOf(applyEvents(withNotice, [news], later).state, later);
		expect(fresh.indexOf('starting r0')).toBeGreaterThan(0);
		expect(fresh.indexOf('starting r0')).toBeLessThan(fresh.indexOf('message 1'));
		const old = screenInputOf({
			client: {messages: [chatMessageOf(41), chatMessageOf(42), chatMessageOf(43, {at: noon + 1})]},
		});
		const shown = pictureOf(applyEvents(withNotice, [news], old).state, old);
		expect(shown.indexOf('starting r0')).toBeGreaterThan(shown.indexOf('message 42'));
		expect(shown.indexOf('starting r0')).toBeLessThan(shown.indexOf('message 43'));
	});

	test('resends or removes failed messages', () => {
		const input = screenInputOf({client: {pending: [pendingOf({key: 7, state: 'failed', text: 'again'})]}});
		expect(enterLine('/resend', input).effects).toEqual([
			{type: 'forget', key: 7},
			{type: 'say', text: 'again'},
		]);
		expect(enterLine('/cancel', input).effects).toEqual([{type: 'forget', key: 7}]);
	});
});

describe('monitor view', () => {
	test('shows a divergence on every view, and stores it for the exit code', () => {
		const agreement = {
			state: 'diverged' as const,
			comparedAt: 9,
			hashes: [],
			leftOut: [],
			description: 'DIVERGENCE r0 != r2 at slot <= 9',
		};
		const input = screenInputOf({monitor: {agreement}});
		const {state, effects} = applyEvents(uiStateOf(), [news, news], input);
		expect(state.sawDivergence).toBe(true);
		expect(effects).toEqual([{type: 'bell'}]);
		for (const view of ['chat', 'monitor', 'split', 'log', 'events'] as const)
			expect(pictureOf({...state, view}, input)).toContain('DIVERGENCE r0 != r2');
	});

	test('shows holes and no-ops in the log grid', () => {
		const slotStates = {from: 1, states: 'EENE-DA', views: [0, 0, 1, 1, -1, 1, 1]};
		const replicas = allReporting({slotStates, appliedSlot: 4, decided: 6, accepted: 7, holes: [5]});
		const input = screenInputOf({monitor: {replicas}, columns: 80, rows: 24});
		const uiState = uiStateOf({view: 'log'});
		expect(pictureOf(uiState, input)).toMatch(/■ +■ +∅ +■ +○ +▓ +▒/);
		expect(pictureOf(press(uiState, 'left left', input).state, input)).toContain('HOLE');
	});

	test('freezes while paused', () => {
		const paused = press(uiStateOf({view: 'monitor'}), 'p').state;
		const later = screenInputOf({now: noon + 12_000, monitor: {replicas: [0, 1, 2, 3, 4].map(downReplica)}});
		expect(pictureOf(paused, later)).toContain('PAUSED 12s');
		expect(pictureOf(paused, later)).toContain('up 5/5');
		expect(pictureOf(press(paused, 'p', later).state, later)).toContain('NO QUORUM');
	});
});
