import {expect, test} from '@jest/globals';
import {emptyLine} from '../../../source/screen/line-editor.ts';
import {normalMode} from '../../../source/screen/modes.ts';
import type {KeyScope} from '../../../source/screen/slash-commands/command.ts';
import {exampleOf, slashNames} from '../../../source/screen/slash-commands/slash-commands.ts';
import {newConversation, startedLoad, type UiState, withCurrent} from '../../../source/screen/state.ts';
import type {UiEvent} from '../../../source/screen/ui-events.ts';
import {bindings} from '../../../source/screen/update/overlay-keys.ts';
import {viewEntered} from '../../chat/client/fixtures.ts';
import {
	allReporting,
	applyEvents,
	chatMessageOf,
	noon,
	pendingOf,
	press,
	screenInputOf,
	statusWithHole,
	uiStateOf,
} from '../fixtures.ts';

const messages = Array.from({length: 100}, (_, index) =>
	chatMessageOf(index + 1, {text: index % 30 === 10 ? 'hey @alice, find me' : `message ${index + 1}`}),
).map(each => (each.position % 49 === 0 ? {...each, text: 'long\n'.repeat(20)} : each));
// The example commands refer to message 12, which must be a reply written by the user.
messages[11] = chatMessageOf(12, {nick: 'alice', target: {reference: {kind: 'reply', position: 11}}});
const input = screenInputOf({
	client: {messages, entries: messages},
	monitor: {
		replicas: allReporting(statusWithHole),
		events: Array.from({length: 80}, (_, view) => viewEntered(view, 0, noon)),
	},
});
const draft = {
	...emptyLine,
	text: 'one two\nthree four',
	cursor: 10,
	killed: 'cut',
	undoStack: [{text: 'one', cursor: 3}],
};
const fullState = uiStateOf({
	lastPosition: 100,
	line: draft,
	inputHistory: ['one two\nthree four five', 'older'],
	firstUnread: 90,
	selectedReplica: 1,
	searchText: 'find me',
	foundPosition: 41,
	anchor: {position: 50, hiddenRows: 0},
	log: {slot: 5, isIrregularOnly: false},
	events: {filter: '', offset: 20},
	conversations: [newConversation('#main'), {...newConversation('#ops'), unreadCount: 1, firstUnread: 99}],
});
const serialize = (state: UiState) => JSON.stringify({...state, expanded: [...state.expanded]});
const stateAfter = (uiState: UiState, script: string) => press(uiState, script, input).state;

const load = startedLoad({messages: 9, clients: 2, startedAt: noon});
const searching = {type: 'history', query: 'o', index: 0} as const;

/** The UI state in which the keys of each scope are tested. */
const statesByScope: Readonly<Record<KeyScope, UiState>> = {
	anywhere: {...fullState, isMouseOn: true},
	line: fullState,
	message: {...fullState, mode: {type: 'message', position: 12}},
	reaction: {...fullState, mode: {type: 'message', position: 12, isReacting: true}},
	popup: stateAfter(uiStateOf(), "'/s'"),
	panes: {...fullState, view: 'monitor'},
	monitor: {...fullState, view: 'monitor'},
	log: {...fullState, view: 'log'},
	events: {...fullState, view: 'events'},
	batch: {...fullState, view: 'batch', load},
	dialog: stateAfter({...fullState, view: 'monitor'}, 'K'),
	ambiguous: {
		...fullState,
		mode: {type: 'ambiguous', previous: normalMode, events: [{type: 'paste', text: 'a\nb'}], choice: 'typed'},
	},
	menu: {...fullState, mode: {type: 'menu', query: 'r', index: 5}},
	search: stateAfter(fullState, "ctrl+s 'message' down"),
	history: {...fullState, mode: searching},
};
/** Overrides for keys that have an effect only in a more specific state. */
const exceptions: Readonly<Record<string, UiState>> = {
	'dialog left': stateAfter({...fullState, view: 'monitor'}, 'K right'),
	'anywhere alt+1': {
		...fullState,
		view: 'monitor',
		conversations: ['#main', ...Array.from('23456789', digit => `#room${digit}`)].map(newConversation),
	},
	'line tab': stateAfter(uiStateOf(), "'/kil' escape"),
	'history down': {...fullState, mode: {...searching, index: 1}},
	'line down': withCurrent(fullState, {line: {...draft, cursor: 2}}),
	'line home': withCurrent(fullState, {line: {...draft, cursor: 12}}),
};

test.each(bindings.map(binding => [binding.scope, binding.keys[0]!, binding.description, binding] as const))(
	'%s: %s has an effect (%s)',
	(scope, first, _description, {keys}) => {
		const uiState = exceptions[`${scope} ${first}`] ?? statesByScope[scope];
		for (const name of keys) {
			const event: UiEvent = {type: 'key', key: name.length === 1 ? {text: name} : {name}};
			const {state: after, effects} = applyEvents(uiState, [event], input);
			// A toast alone does not count as an effect, because a rejected action also shows one.
			const isChanged = serialize({...after, toast: null}) !== serialize({...uiState, toast: null});
			expect([name, isChanged || effects.length > 0]).toEqual([name, true]);
		}
	},
);

test('every slash command has an effect', () => {
	const pending = [pendingOf({sequence: 1, state: 'failed', completedAt: noon})];
	const inputWithFailedMessage = {...input, client: {...input.client, pending}};
	for (const name of slashNames) {
		const notices = [{conversation: '#main', afterPosition: 1, at: noon, text: 'notice', isError: false}];
		const before = uiStateOf({
			lastPosition: 100,
			firstUnread: 3,
			notices,
			load: name === 'load' ? load : null,
			ignored: new Map([['b'.repeat(32), 'bob']]),
			...(name === 'part' && {
				conversation: '#ops',
				conversations: [newConversation('#main'), newConversation('#ops')],
			}),
			view: name === 'chat' ? 'split' : 'chat',
		});
		const example = exampleOf(name).replace('leader', 'find').replace('alice', 'eve');
		const {state, effects} = press(before, `'${example}' enter`, inputWithFailedMessage);
		const hasNoEffect =
			serialize(withCurrent({...state, toast: null}, {inputHistory: [], line: emptyLine})) ===
				serialize(before) && effects.length === 0;
		expect([example, state.toast?.isError ?? false, hasNoEffect]).toEqual([example, false, false]);
	}
});
