import {safeLine} from '../../common/text/safe-text.ts';
import {suggestion} from '../../common/text/suggestion.ts';
import {scenarioNames} from '../../demo/scenario-names.ts';
import {programName} from '../../program/program-name.ts';
import {irregularSlots} from '../panes/log-grid.ts';
import {type ScreenView, shownView, splitSize} from '../screen-size.ts';
import {showConversation} from '../update/conversations.ts';
import {refusalOfView, showView, togglePause} from '../update/display.ts';
import {toggleIrregularOnly} from '../update/navigation.ts';
import {showError, withEffects} from '../update/results.ts';
import {find, jumpToMention, nextUnread} from '../update/scrolling.ts';
import {openSearch} from '../update/search.ts';
import {startSelection} from '../update/select-message.ts';
import {choice, wholeNumber} from './arguments.ts';
import type {SlashCommand} from './command.ts';

const viewCommand = (view: ScreenView, description: string): SlashCommand => ({
	description,
	...(view !== 'chat' && {isAboutCluster: true}),
	refusal: ({state, input}) => refusalOfView(view, state, input),
	run: ({state}) => withEffects(showView(state, view)),
});

export const viewCommands = {
	monitor: {...viewCommand('monitor', 'the state of all replicas'), aliases: ['mon', 'replicas']},
	log: {
		description: 'the logs of all replicas, slot by slot',
		isAboutCluster: true,
		arguments: [{name: 'slot', number: wholeNumber, isOptional: true}],
		example: '/log 12',
		run: ({state, numbers}) =>
			withEffects({...showView(state, 'log'), log: {slot: numbers.slot ?? null, isIrregularOnly: false}}),
	},
	events: {
		description: 'what happened, and why',
		isAboutCluster: true,
		arguments: [{name: 'filter', rest: 'text', isOptional: true}],
		example: '/events view',
		run: ({state, texts}) =>
			withEffects({...showView(state, 'events'), events: {filter: texts.filter ?? '', offset: 0}}),
	},
	chat: viewCommand('chat', 'the chat'),
	split: {
		...viewCommand('split', 'chat, monitor, log and events side by side'),
		refusal: ({state, input}) =>
			shownView('split', input) === 'split'
				? refusalOfView('split', state, input)
				: `the window is too small: it needs ${splitSize.join('x')}`,
	},
	load: {...viewCommand('batch', 'progress and result of /batch'), isForOperators: true},
	demo: {
		description: 'present the cases of the assignment, or one scenario, on a cluster of its own',
		isAboutCluster: true,
		arguments: [{name: 'scenario', choices: () => scenarioNames.map(name => choice(name)), isOptional: true}],
		example: '/demo skip-slot',
		run: ({state, input, texts: {scenario}}) =>
			scenario === undefined || scenarioNames.some(name => name === scenario)
				? withEffects(state, {type: 'demo', scenario: scenario ?? null})
				: showError(
						state,
						`unknown scenario ${scenario}${suggestion(scenario, scenarioNames)}; ${programName} demo --help lists them`,
						input,
					),
	},
} as const satisfies Readonly<Record<string, SlashCommand>>;

/** Commands that change what a view shows. */
export const paneCommands = {
	pause: {
		description: 'pause the monitor, or resume it',
		isAboutCluster: true,
		keys: {panes: ['p', ' ']},
		run: ({state, input}) => withEffects(togglePause(state, input)),
	},
	holes: {
		description: 'only holes and no-ops in the log, or all slots',
		isAboutCluster: true,
		keys: {log: ['o']},
		refusal: ({state, input}) =>
			state.log.isIrregularOnly || irregularSlots(state, input).length > 0
				? null
				: 'no slot that the replicas report is a hole or a no-op',
		run: ({state, input}) => withEffects(toggleIrregularOnly(state, input)),
	},
} as const satisfies Readonly<Record<string, SlashCommand>>;

/** Commands that search the chat or jump to a message. */
export const searchCommands = {
	unread: {
		description: 'the first unread message, or else another conversation with unread ones',
		keys: {anywhere: ['ctrl+o']},
		refusal: ({state, input}) => (nextUnread(state, input) === undefined ? 'nothing is unread' : null),
		run: ({state, input}) => {
			const next = nextUnread(state, input)!;
			return typeof next === 'string'
				? showConversation(state, next, input)
				: find(state, input, {type: 'position', position: next});
		},
	},
	mention: {
		description: 'the last mention of your nick; repeat for earlier ones',
		run: ({state, input}) => jumpToMention(state, input),
	},
	search: {
		description: 'list the messages with all these words; from:, in:, after: and before: narrow it',
		arguments: [{name: 'words', rest: 'text', isOptional: true}],
		example: '/search release from:bob',
		keys: {line: ['ctrl+s']},
		run: ({state, texts}) => openSearch(state, safeLine(texts.words ?? '')),
	},
	thread: {
		description: 'list the whole thread of a message',
		arguments: [{name: 'number', number: wholeNumber, isSelectable: true}],
		example: '/thread 12',
		run: ({state, numbers}) => openSearch(state, `thread:${numbers.number}`, numbers.number),
	},
	goto: {
		description: 'the message with this number',
		arguments: [{name: 'number', number: wholeNumber}],
		example: '/goto 12',
		run: ({state, input, numbers}) => find(state, input, {type: 'position', position: numbers.number!}),
	},
	select: {
		description: 'select a message to reply, edit, delete or react',
		run: ({state, input}) => startSelection(state, input),
	},
} as const satisfies Readonly<Record<string, SlashCommand>>;
