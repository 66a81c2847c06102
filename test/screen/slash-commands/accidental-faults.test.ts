import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {normalMode} from '../../../source/screen/modes.ts';
import type {UiEvent} from '../../../source/screen/ui-events.ts';
import {bindings} from '../../../source/screen/update/overlay-keys.ts';
import {applyEvents, chatMessageOf, news, press, reporting, screenInputOf, uiStateOf} from '../fixtures.ts';

const input = screenInputOf();
const small = screenInputOf({columns: 80, rows: 24});
const textEvent = (text: string): UiEvent => ({type: 'key', key: {text}});
const paste = (text: string): UiEvent => ({type: 'paste', text});
const enter: UiEvent = {type: 'key', key: {name: 'enter'}};
/** Key scripts that lead to each state in which a user might start typing a sentence. */
const screens = {
	line: '',
	'a draft': "'my draft'",
	'the monitor': 'shift+tab',
	'the log': 'shift+tab shift+tab',
	'the log at a slot': 'shift+tab shift+tab left',
	'the events': 'shift+tab shift+tab shift+tab',
	details: 'shift+tab enter',
	'the dialog of K': 'shift+tab K',
	'the dialog of K, confirm selected': 'shift+tab K right',
	'the dialog of S, confirm selected': 'shift+tab S tab',
	'the dialog of H, confirm selected': 'shift+tab H right',
	'the dialog of /kill': "'/kill r1' enter",
	'the dialog of /skip, confirm selected': "'/skip' enter right",
	'the command menu': 'ctrl+g',
	'the search': 'ctrl+s',
	'the history search': 'ctrl+r',
	'a pause': 'shift+tab p',
} as const;
type ScreenName = keyof typeof screens;
const stateOf = (name: ScreenName, size = input) => press(uiStateOf(), screens[name], size).state;
const sentences = [
	'Kay fine',
	'Look, all here, yay',
	'Really? You say so',
	'What?? /heal',
	'Hi/kill r1!',
	'1 more',
];
const isFault = ({type}: {type: string}) => type === 'fault';

describe('ordinary text', () => {
	test.each(Object.keys(screens) as ScreenName[])('injects no fault in %s, whether typed or pasted', name => {
		for (const size of [input, small])
			for (const sentence of sentences)
				for (const events of [
					[textEvent(sentence), enter],
					[...Array.from(sentence, textEvent), enter],
					[...Array.from(sentence, textEvent), enter, ...Array.from(sentence, textEvent), enter],
					[paste(`${sentence}\n${sentence}\n`), enter],
				]) {
					const {effects} = applyEvents(stateOf(name, size), events, size);
					expect([sentence, effects.filter(isFault)]).toEqual([sentence, []]);
				}
	});

	test('injects no fault, for any characters in any state', () => {
		const keys = bindings.flatMap(each => each.keys.filter(key => key.length === 1));
		const words = ['kill', 'heal', 'skip', 'yes', 'r0', '??', ' /kill r1!', '/heal'];
		const unit = fc.oneof(fc.constantFrom(...keys, ...words), fc.string({unit: 'grapheme', maxLength: 1}));
		fc.assert(
			fc.property(
				fc.constantFrom(...(Object.keys(screens) as ScreenName[])),
				// Exclude text with a leading slash, which really is a command.
				fc.string({unit, minLength: 1, maxLength: 12}).filter(text => /^\s*[^\s/]/.test(text)),
				fc.constantFrom('at once', 'by letter', 'pasted'),
				(name, text, how) => {
					const typed = how === 'at once' ? [textEvent(text)] : Array.from(text, textEvent);
					const events = how === 'pasted' ? [paste(text)] : typed;
					const {effects} = applyEvents(stateOf(name), [...events, enter], input);
					expect(effects.filter(isFault)).toEqual([]);
				},
			),
			{numRuns: 2000},
		);
	});
});

test('Esc closes the completions, and Enter soon after it sends the text', () => {
	const typed = press(uiStateOf(), "'hi @bo'", screenInputOf({client: {messages: [chatMessageOf(1)]}})).state;
	expect(typed.mode.type).toBe('popup');
	expect(press(typed, 'alt+enter', input)).toEqual(press(typed, 'escape enter', input));
});

// Alt+B, Alt+F and Alt+D are exceptions: they edit the line as in readline.
test.each(Object.keys(screens) as ScreenName[])(
	'treats Alt plus a key as Esc followed by that key, in %s',
	name => {
		for (const size of [input, small])
			for (const key of ['0', 'K', 'k', 'a', 'o', 'x', 'space']) {
				const soon = press(stateOf(name, size), `alt+${key}`, size);
				const later = press(stateOf(name, size), `escape '${key.replace('space', ' ')}'`, size);
				expect([key, soon]).toEqual([key, later]);
			}
	},
);

describe('a confirmation dialog', () => {
	const asked = press(uiStateOf({view: 'monitor'}), 'K', input).state;
	const killed = (...ids: readonly number[]) => ({type: 'fault', fault: {kind: 'kill', ids}});

	test.each(['right enter', 'tab enter', 'shift+tab enter', 'right right enter', 'tab tab tab enter'])(
		'is confirmed with %s',
		script => {
			expect(press(asked, script, input).effects).toEqual([killed(0)]);
		},
	);

	test.each(['enter', 'left enter', 'right left enter', 'tab tab enter', 'right escape', 'right ctrl+c'])(
		'is cancelled with %s, and nothing else happens',
		script => {
			const {state, effects} = press(asked, script, input);
			expect(effects).toEqual([]);
			expect(state).toEqual({
				...asked,
				mode: normalMode,
				toast: expect.objectContaining({text: 'cancelled'}),
			});
		},
	);

	test.each(['y', 'Y', 'n', '7', "' '", "'yes'", "'r0'", 'pagedown'])(
		'ignores %s, and selects Cancel again',
		script => {
			const {state, effects} = press(asked, `right ${script}`, input);
			expect(effects).toEqual([]);
			expect(state.mode).toMatchObject({title: 'Kill replica r0?', selectedButton: 'cancel'});
		},
	);

	test('targets another replica when its id is typed, and all replicas on "a"', () => {
		expect(press(asked, 'right 2', input).state.mode).toMatchObject({
			title: 'Kill replica r2?',
			selectedButton: 'cancel',
		});
		expect(press(asked, '2 right enter', input).effects).toEqual([killed(2)]);
		expect(press(asked, 'a right enter', input).effects).toEqual([killed(0, 1, 2, 3, 4)]);
	});

	test('tracks the cluster state, and closes once the fault is no longer possible', () => {
		const voters = [0, 1, 2, 3, 4];
		const replicas = voters.map(id => reporting(id, {voters}));
		const without = (...ids: readonly number[]) =>
			screenInputOf({
				monitor: {
					replicas: replicas.map(each =>
						ids.includes(each.id) ? {...each, state: 'down', isConnected: false, killedBy: 'bob'} : each,
					),
				},
			});
		const selected = press(asked, 'right', input).state;
		const fewer = applyEvents(selected, [news], without(4)).state.mode;
		expect(fewer).toMatchObject({selectedButton: 'confirm'});
		expect(JSON.stringify(fewer)).toContain('After: 3 of 5, quorum OK');
		// If the outcome changes after the dialog said "quorum OK", Enter must not confirm, even before a redraw.
		const worse = press(selected, 'enter', without(2, 3));
		expect(worse.effects).toEqual([]);
		expect(worse.state.mode).toMatchObject({selectedButton: 'cancel', stopsService: true});
		const gone = applyEvents(selected, [news], without(0)).state;
		expect([gone.mode, gone.toast?.text]).toEqual([normalMode, 'r0 is already down (killed by bob)']);
	});
});
