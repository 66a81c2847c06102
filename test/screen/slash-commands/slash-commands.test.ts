import {describe, expect, test} from '@jest/globals';
import {availableVoters} from '../../../source/screen/cluster-view.ts';
import {normalMode} from '../../../source/screen/modes.ts';
import {parseInput} from '../../../source/screen/slash-commands/slash-commands.ts';
import {current} from '../../../source/screen/state.ts';
import type {UiEvent} from '../../../source/screen/ui-events.ts';
import {update} from '../../../source/screen/update/update.ts';
import {healthyState} from '../../chat/client/fake-replica.ts';
import {
	allReporting,
	applyEvents,
	chatMessageOf,
	downReplica,
	enterLine,
	news,
	pendingOf,
	pictureOf,
	press,
	pressAt,
	replicasOf,
	reporting,
	screenInputOf,
	shownIn,
	statusWithHole,
	uiStateOf,
} from '../fixtures.ts';

/** Types a line and presses Enter with the completion popup closed. */
const enterAsTyped = (line: string, input = screenInputOf()) =>
	press({...press(uiStateOf(), `'${line}'`, input).state, mode: normalMode}, 'enter', input);

const pending = [
	pendingOf({key: 3, state: 'failed', text: 'three'}),
	pendingOf({key: 4, state: 'queued', text: 'four'}),
	pendingOf({key: 5, state: 'sent', replicas: [1], text: 'five'}),
	pendingOf({key: 6, state: 'failed', text: 'six'}),
];

describe('slash commands', () => {
	test('/save writes the loaded messages without control characters', () => {
		const messages = [chatMessageOf(1), chatMessageOf(2, {text: 'two\n\u001b[2J\tlines', nick: 'e\u0007ve'})];
		const {effects} = enterLine('/save a file.txt', screenInputOf({client: {messages}}));
		const save = effects.find(({type}) => type === 'save');
		expect(save).toMatchObject({path: 'a file.txt'});
		const {text} = save as {text: string};
		expect(text.split('\n#')).toHaveLength(2);
		expect(text).toMatch(/^#1 slot 2 .* bob: message 1\n#2 slot 3 .*: two\n\t\tlines\n$/);
		expect(text).not.toMatch(/[\u0007\u001b]/);
	});

	test('/editor and Ctrl+X open the draft in the editor, and adopt the result', () => {
		const draft = press(uiStateOf(), "'my draft' ctrl+x");
		expect(draft.effects).toEqual([{type: 'edit', conversation: '#main', text: 'my draft'}]);
		expect(enterLine('/editor some words').effects).toContainEqual({
			type: 'edit',
			conversation: '#main',
			text: 'some words',
		});
		const {state} = applyEvents(
			draft.state,
			[{type: 'edited', conversation: '#main', text: '\uFEFFone\r\n/kill r1\r\n'}],
			screenInputOf(),
		);
		expect(current(state).line).toMatchObject({text: 'one\n/kill r1', cursor: 'one\n/kill r1'.length});
	});

	test('a search without a match clears the input line, and ↑ recalls it', () => {
		const {state} = enterLine('/mention');
		expect([state.toast?.text, current(state).line.text]).toEqual(['no earlier mention', '']);
		expect(current(press(state, 'up').state).line.text).toBe('/mention');
	});

	test('/redact quotes the message and asks for confirmation', () => {
		const messages = [chatMessageOf(1, {text: 'hunter2', nick: 'bob'})];
		const {mode} = enterLine('/redact 1', screenInputOf({client: {messages}})).state;
		expect(mode).toMatchObject({
			title: 'Remove the text of #1?',
			lines: ['bob: hunter2', expect.stringContaining('change any exposed password')],
			onConfirm: {type: 'redact', position: 1},
		});
		const unknown = enterLine('/redact 1').state.mode;
		expect(unknown).toMatchObject({lines: [expect.stringContaining('not loaded'), expect.anything()]});
	});

	test.each([
		['/kll r1 ', expect.stringContaining('did you mean /kill')],
		['/connect r7', expect.stringContaining('r0 to r4')],
		['/save', expect.stringContaining('file is missing')],
		['/set themes dark', 'unknown setting themes; did you mean theme?; /set lists them'],
		['/set theme pink', 'theme is auto, dark, light, contrast or mono'],
		['/set __proto__ 1', 'unknown setting __proto__; /set lists them'],
		['/cancel 5', '5 was sent to r1: it can no longer be cancelled'],
		['/cancel 9', 'no pending or failed message has the id 9'],
		['/resend 4', 'no failed message has the id 4'],
	])('refuses %s with the reason, and keeps the input', (line, text) => {
		const {state, effects} = enterAsTyped(line, screenInputOf({client: {pending}}));
		expect([state.toast, current(state).line.text, effects]).toMatchObject([{isError: true, text}, line, []]);
	});

	test('/connect switches replicas, and /set notify never mutes the bell', () => {
		expect(enterLine('/connect r2').effects).toContainEqual({
			type: 'connect',
			id: 2,
		});
		const muted = press(uiStateOf({lastPosition: 1}), "'/set notify never' enter").state;
		const input = screenInputOf({
			client: {messages: [chatMessageOf(1), chatMessageOf(2, {text: 'hey @alice'})]},
		});
		expect(applyEvents(muted, [news], input).effects).toEqual([]);
		expect(applyEvents({...muted, notifyLevels: new Map()}, [news], input).effects).toMatchObject([
			{type: 'bell'},
		]);
	});
});

test('scrolls the chat by three rows per wheel step', () => {
	const messages = Array.from({length: 100}, (_, index) => chatMessageOf(index + 1));
	const input = screenInputOf({client: {messages}, columns: 80, rows: 24});
	const bottom = (script: string) => {
		const {state} = press(uiStateOf({lastPosition: 100, isMouseOn: true}), script, input);
		return /message (\d+)(?![\s\S]*message \d)/.exec(pictureOf(state, input))?.[1];
	};
	expect([bottom(''), bottom('wheelup'), bottom('wheelup wheelup'), bottom('wheelup wheeldown')]).toEqual([
		'100',
		'97',
		'94',
		'100',
	]);
});

describe('replica table', () => {
	test('distinguishes down, silent and unseen replicas', () => {
		const text = (change: Partial<ReturnType<typeof downReplica>>) => {
			const replicas = replicasOf(3, {...downReplica(2), ...change});
			return pictureOf(uiStateOf({view: 'monitor'}), screenInputOf({monitor: {replicas}}));
		};
		expect(text({})).toMatch(/r2 +✗ down/);
		// The other replicas can reach r2; only this client cannot.
		expect(text({reachedBy: [0]})).toMatch(/r2 +◌ unseen[\s\S]*r2 refused; connected to r0/);
		// The connection is open but no status arrives, as with a frozen process.
		expect(text({isConnected: true})).toMatch(/r2 +\? silent/);
	});

	test('counts only replicas that are running and connected to their peers', () => {
		const connected = [0, 1].map(id => reporting(id, {connectedPeers: [0, 1, 2], voters: [0, 1, 2, 3, 4]}));
		const frozen = {...downReplica(3), isConnected: true};
		const isolated = reporting(4, {faults: {loss: 0, isIsolated: true, dropped: 0}});
		const all = screenInputOf({
			monitor: {replicas: [...connected, {...downReplica(2), reachedBy: [0, 1]}, frozen, isolated]},
		});
		expect(availableVoters(all.monitor)).toEqual([0, 1, 2]);
		const text = pictureOf(uiStateOf({view: 'monitor'}), all);
		expect(text).toMatch(/up 3\/5 {2}alice/);
		expect(text).toContain('one more failure stops the chat');
		const asked = pressAt(1, 'K', all).state;
		expect(asked.mode).toMatchObject({
			stopsService: true,
			lines: expect.arrayContaining(['Up now: 3 of 5 (r0 r1 r2). After: 2 of 5, NO QUORUM.']),
		});
		const refusal = (selectedReplica: number) => pressAt(selectedReplica, 'K', all).state.toast?.text;
		expect(refusal(2)).toBe('r2 does not answer (refused; connected to r0 r1)');
		expect(refusal(3)).toBe('r3 is silent (is not running): /restart r3 kills and restarts it');
		// An isolated replica does not count towards the quorum, so killing it changes nothing.
		const cut = pressAt(4, 'K', all).state;
		expect(cut.mode).toMatchObject({
			lines: expect.arrayContaining([expect.stringContaining('After: 3 of 5')]),
		});
	});
});

test('computes the quorum from the voters while other replicas are joining', () => {
	const input = screenInputOf({monitor: {replicas: replicasOf(5, downReplica(3), downReplica(4))}});
	const state = uiStateOf({view: 'monitor'});
	expect(pictureOf(state, input)).toContain('1 more may fail');
	expect(press({...state, selectedReplica: 1}, 'K', input).state.mode).toMatchObject({
		lines: expect.arrayContaining(['Up now: 3 of 5 (r0 r1 r2). After: 2 of 5, quorum OK.']),
	});
});

test('does not count a nonVoting replica', () => {
	const input = screenInputOf({monitor: {replicas: replicasOf(3, reporting(2, {role: 'nonVoting'}))}});
	expect(availableVoters(input.monitor)).toEqual([0, 1]);
	const text = pictureOf(uiStateOf({view: 'monitor'}), input);
	expect(text).toMatch(/r2 +◐ learning/);
	expect(text).toContain('r2 has no vote');
	expect(text).toContain('one more failure stops the chat');
	const asked = (selectedReplica: number) => pressAt(selectedReplica, 'K', input).state.mode;
	expect(asked(0)).toMatchObject({title: 'Kill replica r0?  THIS STOPS THE SERVICE', stopsService: true});
	expect(asked(2)).toMatchObject({
		type: 'dialog',
		lines: expect.arrayContaining([
			'r2 is a replica without a vote. It stops immediately.',
			'Up now: 2 of 3 (r0 r1). After: 2 of 3, quorum OK.',
		]),
	});
});

describe('loss dialog', () => {
	const input = screenInputOf();
	const ask = (script: string) => pressAt(2, script, input);

	test('opens with L, shows the effect, and cancels with Enter', () => {
		const asked = ask('L').state;
		expect(asked.mode).toMatchObject({type: 'dialog', title: 'Lose 20% at replica r2?'});
		const text = pictureOf(asked, input);
		expect(text).toContain('1 in 5 messages does not arrive');
		expect(text).toContain('After: 5 of 5, quorum OK.');
		expect(ask('L enter').effects).toEqual([]);
		expect(ask('L right enter').effects).toEqual([
			{type: 'fault', fault: {kind: 'loss', probability: 0.2, ids: [2]}},
		]);
		const typed = (line: string) => enterLine(line, input).state;
		expect(pictureOf(typed('/loss 30%'), input)).toContain('3 in 10 messages do');
		expect(typed('/loss 0% r2').mode).toMatchObject({title: 'Lose 0% at replica r2?'});
	});

	test('does not count a replica that receives nothing', () => {
		const deaf = enterLine('/loss 100% r2', input).state;
		expect(pictureOf(deaf, input)).toContain('Up now: 5 of 5 (r0 r1 r2 r3 r4). After: 4 of 5, quorum OK.');
		const everywhere = enterLine('/loss 100%', input).state;
		expect(everywhere.mode).toMatchObject({stopsService: true});
		expect(pictureOf(everywhere, input)).toContain('After: 0 of 5, NO QUORUM.');
	});
});

test('runs a typed /heal immediately, but asks for confirmation from the menu', () => {
	const healed = {type: 'fault', fault: {kind: 'heal', ids: [0, 1, 2, 3, 4]}};
	expect(enterLine('/heal ').effects).toContainEqual(healed);
	const {state, effects} = press(uiStateOf(), "ctrl+g 'heal' enter");
	expect([state.mode, effects]).toMatchObject([{title: 'Heal replicas r0 r1 r2 r3 r4?'}, []]);
});

describe('/resend and /cancel by id', () => {
	const input = screenInputOf({client: {pending}});
	const effects = (line: string) => enterAsTyped(line, input).effects;

	test('apply to one message, or to all that failed', () => {
		expect(effects('/resend 6')).toEqual([
			{type: 'forget', key: 6},
			{type: 'say', text: 'six'},
		]);
		expect(effects('/resend')).toHaveLength(4);
		expect(effects('/cancel 3')).toEqual([{type: 'forget', key: 3}]);
		expect(effects('/cancel 4')).toEqual([{type: 'withdraw', key: 4}]);
	});

	test.each(['/join #ops', '/query bob'])('resend a message for #main there, also after %s', line => {
		const {state} = enterAsTyped(line, input);
		expect(state.conversation).not.toBe('#main');
		const typed = press(state, "'/resend 3'", input).state;
		expect(press({...typed, mode: normalMode}, 'enter', input).effects).toContainEqual({
			type: 'say',
			text: 'three',
		});
	});

	test('complete ids with Tab, and show the texts', () => {
		const resend = pictureOf(press(uiStateOf(), "'/resend '", input).state, input);
		expect(resend).toMatch(/3 +failed: three[\s\S]*6 +failed: six/);
		expect(resend).not.toContain('queued: four');
		expect(pictureOf(press(uiStateOf(), "'/cancel '", input).state, input)).toMatch(/4 +queued: four/);
		expect(current(press(uiStateOf(), "'/resend ' down tab", input).state).line.text).toBe('/resend 6');
	});
});

describe('/set', () => {
	test('shows all settings or one, and changes one', () => {
		expect(enterAsTyped('/set').state.notices.at(-1)?.text).toMatch(
			/^theme dark, notices on, sidebar on, notify mentions, notifier off, mouse off;/,
		);
		expect(enterAsTyped('/set theme').state.notices.at(-1)?.text).toBe(
			'theme dark (auto, dark, light, contrast, mono): colours; auto follows the background of the terminal',
		);
		expect(enterAsTyped('/set theme contrast').state.theme).toBe('contrast');
		expect(enterAsTyped('/set notify never').state.notifyLevels.get('#main')).toBe('never');
		expect(enterAsTyped('/set mouse on')).toMatchObject({
			state: {isMouseOn: true},
			effects: expect.arrayContaining([{type: 'mouse', isOn: true}]),
		});
	});

	test('completes settings and values with Tab', () => {
		expect(current(press(uiStateOf(), "'/set th' tab").state).line.text).toBe('/set theme ');
		expect(current(press(uiStateOf(), "'/set theme co' tab").state).line.text).toBe('/set theme contrast');
	});
});

describe('filtered log view', () => {
	const input = screenInputOf({monitor: {replicas: allReporting(statusWithHole)}});
	const log = uiStateOf({view: 'log'});

	test('shows only holes and no-ops after o, and moves between them', () => {
		const {state} = press(log, 'o', input);
		const text = pictureOf(state, input);
		expect(text).toMatch(/^│ slot +3 +6 +9 *│$/m);
		expect(text).toMatch(/^│ r0 +∅ +∅ +○ +view/m);
		expect(state.log).toEqual({slot: 9, isIrregularOnly: true});
		expect(press(state, 'left', input).state.log.slot).toBe(6);
		expect(press(state, 'left left left left', input).state.log.slot).toBe(3);
		const all = press(state, 'left o', input).state;
		expect(all.log).toEqual({slot: 6, isIrregularOnly: false});
		expect(pictureOf(all, input).replaceAll(' ', '')).toContain('r0■■∅■■∅■■○▓▓▒');
	});

	test.each(['escape', 'shift+tab shift+tab', "'/split' enter", 'alt+1', 'enter'])(
		'ends when %s returns to the chat, whose panes follow the newest slot and event',
		script => {
			const withMessage = screenInputOf({
				monitor: input.monitor,
				client: {messages: [chatMessageOf(7, {slot: 6})]},
			});
			const scrolled = {...log, events: {filter: '', offset: 2}};
			expect(press(scrolled, `o left ${script}`, withMessage).state).toMatchObject({
				view: 'split',
				log: {slot: null, isIrregularOnly: false},
				events: {offset: 0},
			});
		},
	);

	test('lasts in the chat from one /holes to the next', () => {
		const {state} = press(uiStateOf({view: 'split'}), "'/holes' enter '/split' enter", input);
		expect(state.log).toEqual({slot: 9, isIrregularOnly: true});
		expect(press(state, "'/holes' enter", input).state.log).toEqual({slot: null, isIrregularOnly: false});
	});

	test('reports when there are no holes or no-ops', () => {
		const {state} = press(log, 'o');
		expect([state.log.isIrregularOnly, state.toast?.isError]).toEqual([false, true]);
	});

	test('describes the amendment in a slot, which has no text of its own', () => {
		const input = screenInputOf({
			monitor: {replicas: allReporting({appliedSlot: 60, decided: 60, accepted: 60})},
			client: {serviceState: {...healthyState, position: 41, appliedSlot: 60}},
		});
		const asked = update({...log, log: {slot: 50, isIrregularOnly: false}}, news, input);
		const messages = [chatMessageOf(41, {text: '', target: {reference: {kind: 'delete', position: 7}}})];
		const slot = {slot: 50, kinds: ['message'], from: 1, through: 60, noOps: []} as const;
		const {state} = update(
			asked.state,
			{type: 'slotFound', found: {after: 40, end: 41, messages, slot}},
			input,
		);
		expect(pictureOf(state, input)).toContain('#41 bob deleted #7');
	});

	test('lists the messages of a slot with their clients and sequence numbers, as far as they fit', () => {
		const pictureWith = (end: number) => {
			const messages = [
				chatMessageOf(41, {text: 'long '.repeat(50), client: 'a'.repeat(32), sequence: 7}),
				chatMessageOf(43, {text: 'short', client: 'b'.repeat(32), sequence: 1}),
			];
			const slot = {slot: 8, kinds: ['message'], from: 1, through: 8, noOps: []} as const;
			const lookup = {slot: 8, found: {after: 40, end, messages, slot}};
			return pictureOf({...log, log: {slot: 8, isIrregularOnly: false}, lookup}, input);
		};
		expect(pictureWith(43)).toMatch(
			/3 messages.*\n.*#41 \w+ "long .*…" +from client aaaaaaaa, sequence 7.*\n.*#42 is private.*\n.*#43 \w+ "short" +from client bbbbbbbb, sequence 1.*\n.*votes/,
		);
		const [, last, more] = /#(\d+) is private.*\n.*and (\d+) more, up to #540.*\n.*votes/.exec(
			pictureWith(540),
		)!;
		expect(Number(last) + Number(more)).toBe(540);
	});

	test('looks up an old slot in the chat log, and notes that its votes are not kept', () => {
		const slotStates = {from: 900, states: 'E'.repeat(101), views: Array.from({length: 101}, () => 6)};
		const replicas = allReporting({slotStates, appliedSlot: 1000, decided: 1000, accepted: 1000});
		const serviceState = {...healthyState, view: 6, leader: 1, position: 40, appliedSlot: 1000};
		const longLog = screenInputOf({monitor: {replicas}, client: {serviceState}});
		const asked = update({...log, log: {slot: 50, isIrregularOnly: false}}, news, longLog);
		expect(asked.effects).toContainEqual({type: 'lookUp', slot: 50});
		expect(pictureOf(asked.state, longLog)).toContain('reading the chat log');
		const slot = {slot: 50, kinds: ['noOp'], from: 1, through: 300, noOps: [47, 50]} as const;
		const found = {after: 40, end: 40, messages: [], slot};
		const answered = update(asked.state, {type: 'slotFound', found}, longLog);
		expect(answered.effects).toEqual([]);
		const text = pictureOf(answered.state, longLog);
		expect(text).toMatch(/^│ r0 +(■ +)+∅ +■ +■ +∅ +■/m);
		expect(text).toMatch(
			/slot 50 +no-op everywhere[\s│]+value +a no-op, which carries no message[\s│]+votes +unavailable/,
		);
		const future = {...answered.state, log: {slot: 2000, isIrregularOnly: false}};
		expect(update(future, news, longLog).effects).toEqual([]);
		expect(pictureOf(future, longLog)).toContain('slot 2000 is not used yet: the last one is 1000');
	});

	test('shows the message of the slot on Enter', () => {
		const messages = [chatMessageOf(7, {slot: 8, text: 'said in eight'})];
		const inputWithMessage = screenInputOf({monitor: input.monitor, client: {messages}});
		const large = uiStateOf({view: 'log', log: {slot: 8, isIrregularOnly: false}});
		expect(shownIn(press(large, 'enter', inputWithMessage).state)).toMatchObject({
			view: 'split',
			foundPosition: 7,
		});
		expect(
			press({...large, log: {slot: 2, isIrregularOnly: false}}, 'enter', inputWithMessage).state.toast?.text,
		).toContain('slot 2');
	});
});

describe('terminal without focus', () => {
	const lines = [chatMessageOf(1), chatMessageOf(2)];
	const more = screenInputOf({
		client: {messages: [...lines, chatMessageOf(3), chatMessageOf(4, {text: 'hi @alice'})]},
	});
	const focusChange = (hasFocus: boolean) => ({type: 'focusChange', hasFocus}) as const;
	const resultOf = (...events: readonly UiEvent[]) => applyEvents(uiStateOf({lastPosition: 2}), events, more);

	test('marks new messages as unread until the user sends one', () => {
		const away = resultOf(focusChange(false), news, focusChange(true)).state;
		expect(current(away).firstUnread).toBe(3);
		expect(current(press(away, "'x' enter", more).state).firstUnread).toBeNull();
		expect(current(resultOf(focusChange(true), news).state).firstUnread).toBeNull();
		const elsewhere = {...away, view: 'monitor'} as const;
		expect(current(applyEvents(elsewhere, [focusChange(false)], more).state).firstUnread).toBe(3);
		// Losing focus again marks the visible messages as read.
		expect(current(applyEvents(away, [focusChange(false)], more).state).firstUnread).toBeNull();
	});

	test('rings the bell without focus, or if the focus is unknown', () => {
		const rings = (...events: readonly UiEvent[]) => resultOf(...events, news).effects;
		expect(rings()).toMatchObject([{type: 'bell', message: {nick: 'bob'}}]);
		expect(rings(focusChange(false))).toMatchObject([{type: 'bell'}]);
		expect(rings(focusChange(true))).toEqual([]);
	});
});

test('/edit takes a text without a number', () => {
	expect(parseInput('/edit new text', 3)).toMatchObject({values: {numbers: {}, texts: {text: 'new text'}}});
	expect(parseInput('/edit 1x text', 3)).toMatchObject({type: 'wrong'});
});
