/**
 * Several lines in one read may have been typed while a link was stalled, or pasted by a terminal that does
 * not mark pastes. Typed lines must never be joined, and pasted ones must never be sent or run one by one, so
 * the user is asked. Until the answer, all further input is deferred too, in order.
 */
import type {ScreenInput} from '../cluster-view.ts';
import {type KeyboardEvent, maxDeferredEvents, pastedTextOf, textOfEvents} from '../keyboard-events.ts';
import type {AmbiguousInput} from '../modes.ts';
import type {InMode, UiState, UpdateResult} from '../state.ts';
import type {KeyTable} from './key-table.ts';
import {withEffects, withToast} from './results.ts';

const nameOf = (event: KeyboardEvent): string | undefined =>
	event.type === 'key' && 'name' in event.key ? event.key.name : undefined;

/**
 * Whether the events of one read could also be a paste: they are plain text, with Enter between two lines.
 */
export function isAmbiguousRead(events: readonly KeyboardEvent[]): boolean {
	if (events.some(event => event.type === 'paste' || pastedTextOf(event) === undefined)) return false;
	const hasText = events.map(event => /\S/.test(pastedTextOf(event)!));
	const between = events.slice(hasText.indexOf(true) + 1, Math.max(0, hasText.lastIndexOf(true)));
	return between.some(event => nameOf(event) === 'enter');
}

/** Adds events to the deferred input, and asks how it was entered. */
export function defer(
	state: UiState,
	added: readonly KeyboardEvent[],
	choice: AmbiguousInput['choice'] = null,
): UpdateResult {
	const {previous, events} =
		state.mode.type === 'ambiguous' ? state.mode : {previous: state.mode, events: []};
	const mode = {
		type: 'ambiguous',
		previous,
		events: [...events, ...added].slice(0, maxDeferredEvents),
		choice,
	} as const;
	return withEffects({...state, toast: null, mode});
}

/**
 * Returns to the previous mode. A search repeats its request, because an answer that came meanwhile was
 * dropped.
 */
function resume(state: InMode<'ambiguous'>): UiState {
	const {previous} = state.mode;
	return {...state, mode: previous.type === 'search' ? {...previous, isReading: false} : previous};
}

/**
 * The arrow keys are deferred as well, in case they turn out to belong to a line that is still being typed.
 */
const choose = (state: InMode<'ambiguous'>, name: 'left' | 'right'): UpdateResult =>
	defer(state, [{type: 'key', key: {name}}], name === 'right' && state.mode.choice ? 'pasted' : 'typed');

function answer(state: InMode<'ambiguous'>): UpdateResult {
	const {events, choice} = state.mode;
	if (choice === null) return defer(state, [{type: 'key', key: {name: 'enter'}}]);
	const end = events.findLastIndex(event => nameOf(event) !== 'left' && nameOf(event) !== 'right') + 1;
	return withEffects(resume(state), {
		type: 'replay',
		events: choice === 'typed' ? events.slice(0, end) : [{type: 'paste', text: textOfEvents(events)}],
	});
}

const discard = (state: InMode<'ambiguous'>, input: ScreenInput): UpdateResult =>
	withEffects(withToast(resume(state), 'the lines were discarded', input));

/** Key bindings of the question. Any other key is deferred. */
export const ambiguousInputKeys: NonNullable<KeyTable['ambiguous']> = [
	[['left'], 'select the button to the left', state => choose(state, 'left'), '→ choose'],
	[['right'], 'select the button to the right', state => choose(state, 'right')],
	[['enter'], 'press the selected button', answer, ({mode}) => (mode.choice ? 'press' : undefined)],
	[['escape', 'ctrl+c'], 'discard the lines', discard, 'discard'],
];
