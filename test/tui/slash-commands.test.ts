import {describe, expect, test} from '@jest/globals';
import {availableVoters} from '../../cli/tui/cluster-view.ts';
import {drawFrame} from '../../cli/tui/frame.ts';
import {textOf} from '../../cli/tui/text-rows.ts';
import {update} from '../../cli/tui/update/update.ts';
import {
	applyEvents,
	chatMessageOf,
	downReplica,
	monitoredReplicaOf,
	pendingOf,
	press,
	screenInputOf,
	statusOf,
	uiStateOf,
} from './fixtures.ts';

const shown = (...given: Parameters<typeof drawFrame>) =>
	drawFrame(...given)
		.rows.map(textOf)
		.join('\n');

describe('slash commands', () => {
	test('/save writes the loaded messages without control characters', () => {
		const messages = [chatMessageOf(1), chatMessageOf(2, {text: 'two\n\u001b[2J\tlines', nick: 'e\u0007ve'})];
		const {effects} = press(uiStateOf(), "'/save a file.txt' enter", screenInputOf({client: {messages}}));
		const save = effects.find(({type}) => type === 'save');
		expect(save).toMatchObject({path: 'a file.txt'});
		const {text} = save as {text: string};
		expect(text.split('\n#')).toHaveLength(2);
		expect(text).toMatch(/^#1 slot 2 .* bob: message 1\n#2 slot 3 .*: two\n\t\tlines\n$/);
		expect(text).not.toMatch(/[\u0007\u001b]/);
	});

	test('/edit and Ctrl+X open the draft in the editor, and take over the result', () => {
		const draft = press(uiStateOf(), "'my draft' ctrl+x", screenInputOf());
		expect(draft.effects).toEqual([{type: 'edit', text: 'my draft'}]);
		expect(press(uiStateOf(), "'/edit some words' enter", screenInputOf()).effects).toContainEqual({
			type: 'edit',
			text: 'some words',
		});
		const {state} = applyEvents(
			draft.state,
			[{type: 'edited', text: '\uFEFFone\r\n/kill r1\r\n'}],
			screenInputOf(),
		);
		expect(state.line).toMatchObject({text: 'one\n/kill r1', cursor: 'one\n/kill r1'.length});
	});

	test('a search without a result is over: its line is cleared, and ↑ brings it back', () => {
		const input = screenInputOf();
		const {state} = press(uiStateOf(), "'/search nowhere' enter", input);
		expect([state.toast?.text, state.line.text]).toEqual(['no earlier message here has "nowhere"', '']);
		expect(press(state, 'up', input).state.line.text).toBe('/search nowhere');
	});

	test.each(['/replace r2 dog:7100 r3 eel:7100', '/replace r2=dog:7100 r3=eel:7100'])('%s asks', text => {
		expect(press(uiStateOf(), `'${text}' enter`, screenInputOf()).state.overlay).toMatchObject({
			onConfirm: {type: 'machines', change: {leaving: ['r2', 'r3'], addresses: ['dog:7100', 'eel:7100']}},
		});
	});

	test('/redact shows the message that it will remove, and asks', () => {
		const messages = [chatMessageOf(1, {text: 'hunter2', nick: 'bob'})];
		const {overlay} = press(uiStateOf(), "'/redact 1' enter", screenInputOf({client: {messages}})).state;
		expect(overlay).toMatchObject({
			title: 'Remove the text of #1?',
			lines: ['bob: hunter2', expect.stringContaining('change a password')],
			onConfirm: {type: 'redact', position: 1},
		});
		const unknown = press(uiStateOf(), "'/redact 1' enter", screenInputOf()).state.overlay;
		expect(unknown).toMatchObject({lines: [expect.stringContaining('not loaded'), expect.anything()]});
	});

	test.each([
		['/connect r7', /r0 to r4/],
		['/save', /file is missing/],
	])('refuses %s, and keeps the input', (text, why) => {
		const {state, effects} = press(uiStateOf(), `'${text}' escape`, screenInputOf());
		const entered = press({...state, popup: null}, 'enter', screenInputOf());
		expect(entered.state.toast).toMatchObject({isError: true, text: expect.stringMatching(why)});
		expect(entered.state.line.text).toBe(text);
		expect([...effects, ...entered.effects]).toEqual([]);
	});

	test('/connect and /set bell have their effects', () => {
		expect(press(uiStateOf(), "'/connect r2' enter", screenInputOf()).effects).toContainEqual({
			type: 'connect',
			id: 2,
		});
		const muted = press(uiStateOf({lastPosition: 1}), "'/set bell off' enter", screenInputOf()).state;
		const input = screenInputOf({
			client: {messages: [chatMessageOf(1), chatMessageOf(2, {text: 'hey @alice'})]},
		});
		expect(applyEvents(muted, [{type: 'news'}], input).effects).toEqual([]);
		expect(applyEvents({...muted, isMuted: false}, [{type: 'news'}], input).effects).toMatchObject([
			{type: 'bell'},
		]);
	});
});

test('scrolls the chat by three rows per wheel step', () => {
	const messages = Array.from({length: 100}, (_, index) => chatMessageOf(index + 1));
	const input = screenInputOf({client: {messages}, columns: 80, rows: 24});
	const bottom = (script: string) => {
		const {state} = press(uiStateOf({lastPosition: 100}), script, input);
		return /message (\d+)(?![\s\S]*message \d)/.exec(shown(state, input))?.[1];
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
		const text = (change: Partial<ReturnType<typeof downReplica>>) =>
			shown(
				uiStateOf({view: 'monitor'}),
				screenInputOf({
					monitor: {
						replicas: [monitoredReplicaOf(0), monitoredReplicaOf(1), {...downReplica(2), ...change}],
					},
				}),
			);
		expect(text({})).toMatch(/r2 +✗ down/);
		// The other replicas are connected to it; only this client is not.
		expect(text({reachedBy: [0]})).toMatch(/r2 +◌ unseen[\s\S]*r2 refused; connected to r0/);
		// The connection is open, but nobody receives anything: the process is frozen.
		expect(text({isConnected: true})).toMatch(/r2 +\? silent/);
	});

	test('counts only replicas that run and are connected to the others', () => {
		const connected = [0, 1].map(id =>
			monitoredReplicaOf(id, {
				status: statusOf(id, {connectedPeers: [0, 1, 2], voters: [0, 1, 2, 3, 4]}),
			}),
		);
		const frozen = {...downReplica(3), isConnected: true};
		const isolated = monitoredReplicaOf(4, {
			status: statusOf(4, {faults: {loss: 0, isIsolated: true, dropped: 0}}),
		});
		const all = screenInputOf({
			monitor: {replicas: [...connected, {...downReplica(2), reachedBy: [0, 1]}, frozen, isolated]},
		});
		expect(availableVoters(all.monitor)).toEqual([0, 1, 2]);
		const text = shown(uiStateOf({view: 'monitor'}), all);
		expect(text).toMatch(/up 3\/5 {2}quorum OK/);
		expect(text).toContain('can lose no more');
		const asked = press(uiStateOf({view: 'monitor', selectedReplica: 1}), 'K', all).state;
		expect(asked.overlay).toMatchObject({
			stopsService: true,
			lines: expect.arrayContaining(['Up now 3 of 5 (r0 r1 r2). After: 2 of 5, NO QUORUM.']),
		});
		const refusal = (selectedReplica: number) =>
			press(uiStateOf({view: 'monitor', selectedReplica}), 'K', all).state.toast?.text;
		expect(refusal(2)).toBe('r2 does not answer (refused; connected to r0 r1)');
		expect(refusal(3)).toBe('r3 is silent (refused): /restart r3 kills it, and starts it again');
		// An isolated replica does not count, so killing it changes nothing.
		const cut = press(uiStateOf({view: 'monitor', selectedReplica: 4}), 'K', all).state;
		expect(cut.overlay).toMatchObject({
			lines: expect.arrayContaining([expect.stringContaining('After: 3 of 5')]),
		});
	});
});

test('counts the majority of those that vote, while others come', () => {
	const voting = [0, 1, 2].map(id => monitoredReplicaOf(id, {status: statusOf(id, {voters: [0, 1, 2]})}));
	const input = screenInputOf({monitor: {replicas: [...voting, downReplica(3), downReplica(4)]}});
	const state = uiStateOf({view: 'monitor'});
	expect(shown(state, input)).toContain('can lose 1 more');
	expect(press({...state, selectedReplica: 1}, 'K', input).state.overlay).toMatchObject({
		lines: expect.arrayContaining(['Up now 3 of 5 (r0 r1 r2). After: 2 of 5, quorum OK.']),
	});
});

test('does not count a nonVoting replica', () => {
	const replicas = [0, 1, 2].map(id =>
		monitoredReplicaOf(id, {status: statusOf(id, {voters: [0, 1, 2], ...(id === 2 && {role: 'nonVoting'})})}),
	);
	const input = screenInputOf({monitor: {replicas}});
	expect(availableVoters(input.monitor)).toEqual([0, 1]);
	const text = shown(uiStateOf({view: 'monitor'}), input);
	expect(text).toMatch(/r2 +◐ learning/);
	expect(text).toContain('r2 has no vote');
	expect(text).toContain('can lose no more');
	const asked = (selectedReplica: number) =>
		press(uiStateOf({view: 'monitor', selectedReplica}), 'K', input).state.overlay;
	expect(asked(0)).toMatchObject({title: 'Kill replica r0?  THIS STOPS THE SERVICE', stopsService: true});
	expect(asked(2)).toMatchObject({
		type: 'dialog',
		lines: expect.arrayContaining([
			'r2 is a replica without a vote. It stops at once.',
			'Up now 2 of 3 (r0 r1). After: 2 of 3, quorum OK.',
		]),
	});
});

describe('loss dialog', () => {
	const input = screenInputOf();
	const ask = (script: string) => press(uiStateOf({view: 'monitor', selectedReplica: 2}), script, input);

	test('opens with L, shows the effect, and cancels with Enter', () => {
		const asked = ask('L').state;
		expect(asked.overlay).toMatchObject({type: 'dialog', title: 'Lose 20% at replica r2?'});
		const text = shown(asked, input);
		expect(text).toContain('1 in 5 messages does not arrive');
		expect(text).toContain('After: 5 of 5, quorum OK.');
		expect(ask('L enter').effects).toEqual([]);
		expect(ask('L right enter').effects).toEqual([
			{type: 'fault', fault: {kind: 'loss', probability: 0.2, ids: [2]}},
		]);
		const typed = (line: string) => press(uiStateOf(), `'${line}' enter`, input).state;
		expect(shown(typed('/loss 30%'), input)).toContain('3 in 10 messages do');
		expect(typed('/loss 0% r2').overlay).toMatchObject({title: 'Lose 0% at replica r2?'});
	});

	test('does not count a replica that receives nothing', () => {
		const deaf = press(uiStateOf(), "'/loss 100% r2' enter", input).state;
		expect(shown(deaf, input)).toContain('Up now 5 of 5 (r0 r1 r2 r3 r4). After: 4 of 5, quorum OK.');
		const everywhere = press(uiStateOf(), "'/loss 100%' enter", input).state;
		expect(everywhere.overlay).toMatchObject({stopsService: true});
		expect(shown(everywhere, input)).toContain('After: 0 of 5, NO QUORUM.');
	});
});

test('runs a typed /heal at once, and asks if it is chosen in a menu', () => {
	const healed = {type: 'fault', fault: {kind: 'heal', ids: [0, 1, 2, 3, 4]}};
	expect(press(uiStateOf(), "'/heal ' enter", screenInputOf()).effects).toContainEqual(healed);
	const {state, effects} = press(uiStateOf(), "ctrl+g 'heal' enter", screenInputOf());
	expect([state.overlay, effects]).toMatchObject([{title: 'Heal replicas r0 r1 r2 r3 r4?'}, []]);
});

describe('/resend and /cancel by id', () => {
	const pending = [
		pendingOf({key: 3, state: 'failed', text: 'three'}),
		pendingOf({key: 4, state: 'queued', text: 'four'}),
		pendingOf({key: 5, state: 'sent', replicas: [1], text: 'five'}),
		pendingOf({key: 6, state: 'failed', text: 'six'}),
	];
	const input = screenInputOf({client: {pending}});
	const effects = (line: string) =>
		press(uiStateOf(), `'${line}' escape`, input).state.line.text === line
			? press({...press(uiStateOf(), `'${line}'`, input).state, popup: null}, 'enter', input).effects.filter(
					({type}) => type !== 'saveInput',
				)
			: [];

	test('apply to one message, or to all that failed', () => {
		expect(effects('/resend 6')).toEqual([
			{type: 'forget', key: 6},
			{type: 'say', text: 'six'},
		]);
		expect(effects('/resend')).toHaveLength(4);
		expect(effects('/cancel 3')).toEqual([{type: 'forget', key: 3}]);
		expect(effects('/cancel 4')).toEqual([{type: 'unsay', key: 4}]);
	});

	test('refuse a wrong id with the reason, and keep the input', () => {
		for (const [line, why] of [
			['/cancel 5', '5 was sent to r1: it cannot be taken back'],
			['/cancel 9', 'no message that waits or failed has the id 9'],
			['/resend 4', 'no failed message has the id 4'],
		] as const) {
			const typed = {...press(uiStateOf(), `'${line}'`, input).state, popup: null};
			const {state} = press(typed, 'enter', input);
			expect([line, state.toast?.text, state.line.text]).toEqual([line, why, line]);
		}
	});

	test('complete ids with Tab, and show the texts', () => {
		const resend = shown(press(uiStateOf(), "'/resend '", input).state, input);
		expect(resend).toMatch(/3 +failed: three[\s\S]*6 +failed: six/);
		expect(resend).not.toContain('queued: four');
		expect(shown(press(uiStateOf(), "'/cancel '", input).state, input)).toMatch(/4 +queued: four/);
		expect(press(uiStateOf(), "'/resend ' down tab", input).state.line.text).toBe('/resend 6');
	});
});

describe('/set', () => {
	const set = (line: string, uiState = uiStateOf()) =>
		press({...press(uiState, `'${line}'`, screenInputOf()).state, popup: null}, 'enter', screenInputOf());

	test('shows all settings or one, and changes one', () => {
		expect(set('/set').state.notices.at(-1)?.text).toMatch(/^theme dark, notices on, bell on, mouse off;/);
		expect(set('/set theme').state.notices.at(-1)?.text).toBe(
			'theme dark (dark, light, contrast, mono): colours',
		);
		expect(set('/set theme contrast').state.theme).toBe('contrast');
		expect(set('/set bell off').state.isMuted).toBe(true);
		expect(set('/set mouse on')).toMatchObject({
			state: {isMouseOn: true},
			effects: expect.arrayContaining([{type: 'mouse', isOn: true}]),
		});
	});

	test.each([
		['/set themes dark', 'themes is no setting; did you mean theme?; /set lists them'],
		['/set theme pink', 'theme is dark, light, contrast or mono'],
		['/set __proto__ 1', '__proto__ is no setting; /set lists them'],
	])('refuses %s, and keeps the input', (line, why) => {
		const {state} = set(line);
		expect([state.toast?.text, state.line.text]).toEqual([why, line]);
	});

	test('completes settings and values with Tab', () => {
		expect(press(uiStateOf(), "'/set th' tab", screenInputOf()).state.line.text).toBe('/set theme ');
		expect(press(uiStateOf(), "'/set theme co' tab", screenInputOf()).state.line.text).toBe(
			'/set theme contrast',
		);
	});
});

describe('filtered log view', () => {
	const slotStates = {from: 1, states: 'EENEENEE-DDA', views: Array.from({length: 12}, () => 6)};
	const statusWithHole = {slotStates, appliedSlot: 8, decided: 11, accepted: 12, holes: [9]};
	const input = screenInputOf({
		monitor: {replicas: [0, 1, 2].map(id => monitoredReplicaOf(id, {status: statusOf(id, statusWithHole)}))},
	});
	const log = uiStateOf({view: 'log'});

	test('shows only holes and no-ops after o, and moves between them', () => {
		const {state} = press(log, 'o', input);
		const text = shown(state, input);
		expect(text).toMatch(/^slot +3 +6 +9 *$/m);
		expect(text).toMatch(/^ r0 +∅ +∅ +○ *$/m);
		expect(state.log).toEqual({slot: 9, isIrregularOnly: true});
		expect(press(state, 'left', input).state.log.slot).toBe(6);
		expect(press(state, 'left left left left', input).state.log.slot).toBe(3);
		const all = press(state, 'left o', input).state;
		expect(all.log).toEqual({slot: 6, isIrregularOnly: false});
		expect(shown(all, input)).toMatch(/^ r0 +██∅██∅██○▓▓▒/m);
	});

	test('reports that there are none', () => {
		const {state} = press(log, 'o', screenInputOf());
		expect([state.log.isIrregularOnly, state.toast?.isError]).toEqual([false, true]);
	});

	test('looks up what the chat log has in an old slot, and says what is not kept', () => {
		const slotStates = {from: 900, states: 'E'.repeat(101), views: Array.from({length: 101}, () => 6)};
		const status = {slotStates, appliedSlot: 1000, decided: 1000, accepted: 1000};
		const replicas = [0, 1, 2].map(id => monitoredReplicaOf(id, {status: statusOf(id, status)}));
		const serviceState = {
			...{view: 6, leader: 1, position: 40, appliedSlot: 1000},
			...{hasQuorum: true, hole: null, fullDisks: []},
		};
		const longLog = screenInputOf({monitor: {replicas}, client: {serviceState}});
		const asked = update({...log, log: {slot: 50, isIrregularOnly: false}}, {type: 'news'}, longLog);
		expect(asked.effects).toContainEqual({type: 'lookUp', slot: 50});
		expect(shown(asked.state, longLog)).toContain('reading the chat log');
		const slot = {slot: 50, kinds: ['noOp'], from: 1, through: 300, noOps: [47, 50]} as const;
		const found = {after: 40, end: 40, messages: [], slot};
		const answered = update(asked.state, {type: 'slotFound', found}, longLog);
		expect(answered.effects).toEqual([]);
		const text = shown(answered.state, longLog);
		expect(text).toMatch(/^ r0 +█+∅██∅█+/m);
		expect(text).toMatch(/slot 50 +no-op everywhere\s+value +a no-op: it has no message\s+votes +not kept/);
		const future = {...answered.state, log: {slot: 2000, isIrregularOnly: false}};
		expect(update(future, {type: 'news'}, longLog).effects).toEqual([]);
		expect(shown(future, longLog)).toContain('slot 2000 is not used yet: the last one is 1000');
	});

	test('shows the message of the slot on Enter', () => {
		const messages = [chatMessageOf(7, {slot: 8, text: 'said in eight'})];
		const inputWithMessage = {
			...input,
			client: {...input.client, messages, entries: messages, lastPosition: 7},
		};
		const large = uiStateOf({view: 'log', log: {slot: 8, isIrregularOnly: false}});
		expect(press(large, 'enter', inputWithMessage).state).toMatchObject({view: 'split', foundPosition: 7});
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
	const news = {type: 'news'} as const;

	test('marks new messages as unread until the user sends one', () => {
		const away = applyEvents(
			uiStateOf({lastPosition: 2}),
			[focusChange(false), news, focusChange(true)],
			more,
		).state;
		expect(away.firstUnread).toBe(3);
		expect(press(away, "'x' enter", more).state.firstUnread).toBeNull();
		expect(
			applyEvents(uiStateOf({lastPosition: 2}), [focusChange(true), news], more).state.firstUnread,
		).toBeNull();
		const elsewhere = {...away, view: 'monitor'} as const;
		expect(applyEvents(elsewhere, [focusChange(false)], more).state.firstUnread).toBe(3);
		// Losing the focus again marks them as read.
		expect(applyEvents(away, [focusChange(false)], more).state.firstUnread).toBeNull();
	});

	test('rings the bell without focus, or if the focus is unknown', () => {
		const rings = (...events: Parameters<typeof applyEvents>[1]) =>
			applyEvents(uiStateOf({lastPosition: 2}), [...events, news], more).effects;
		expect(rings()).toMatchObject([{type: 'bell', mention: {nick: 'bob'}}]);
		expect(rings(focusChange(false))).toMatchObject([{type: 'bell'}]);
		expect(rings(focusChange(true))).toEqual([]);
	});
});
