/**
 * Several lines in one read may have been typed while a link was stalled, or pasted by a terminal that does not
 * mark pastes. Typed lines must never be joined, and pasted ones must never be sent or run one by one, so the
 * user is asked. Until the answer, all further input is held too, in order.
 */
import type {ScreenInput} from '../cluster-view.ts';
import type {HeldInput, KeyboardEvent, UiState, UpdateResult} from '../state.ts';
import type {KeyTable} from './key-table.ts';
import {withEffects, withToast} from './results.ts';

const pastedKeys: Readonly<Record<string, string>> = {enter: '\n', 'ctrl+j': '\n', tab: '\t'};

const nameOf = (event: KeyboardEvent): string | undefined =>
	event.type === 'key' && 'name' in event.key ? event.key.name : undefined;

/** Returns what an event stands for in a paste; undefined for a key that no paste contains. */
function pastedTextOf(event: KeyboardEvent): string | undefined {
	if (event.type === 'paste') return event.text;
	return 'text' in event.key ? event.key.text : pastedKeys[event.key.name];
}

/** Returns the text of the events, taken as a paste. */
export const textOfEvents = (events: readonly KeyboardEvent[]): string =>
	events.map(event => pastedTextOf(event) ?? '').join('');

/** Whether the events of one read could also be a paste: they are plain text, with Enter between two lines. */
export function isAmbiguousRead(events: readonly KeyboardEvent[]): boolean {
	if (events.some(event => event.type === 'paste' || pastedTextOf(event) === undefined)) return false;
	const hasText = events.map(event => /\S/.test(pastedTextOf(event)!));
	const between = events.slice(hasText.indexOf(true) + 1, Math.max(0, hasText.lastIndexOf(true)));
	return between.some(event => nameOf(event) === 'enter');
}

/** Adds events to the held input, and asks how it was entered. */
export const hold = (
	state: UiState,
	events: readonly KeyboardEvent[],
	choice: HeldInput['choice'] = null,
): UpdateResult =>
	withEffects({...state, toast: null, held: {events: [...(state.held?.events ?? []), ...events], choice}});

/** The arrow keys are held as well, in case they turn out to belong to a line that is still being typed. */
const choose = (state: UiState, name: 'left' | 'right'): UpdateResult =>
	hold(state, [{type: 'key', key: {name}}], name === 'right' && state.held?.choice ? 'pasted' : 'typed');

function answer(state: UiState): UpdateResult {
	const {events, choice} = state.held!;
	if (choice === null) return hold(state, [{type: 'key', key: {name: 'enter'}}]);
	const end = events.findLastIndex(event => nameOf(event) !== 'left' && nameOf(event) !== 'right') + 1;
	return withEffects(
		{...state, held: null},
		{
			type: 'replay',
			events: choice === 'typed' ? events.slice(0, end) : [{type: 'paste', text: textOfEvents(events)}],
		},
	);
}

const discard = (state: UiState, input: ScreenInput): UpdateResult =>
	withEffects(withToast({...state, held: null}, 'the lines were discarded', input));

/** Key bindings of the question. Any other key is held. */
export const heldKeys: NonNullable<KeyTable['held']> = [
	[['left'], 'select the button to the left', state => choose(state, 'left'), '→ choose'],
	[['right'], 'select the button to the right', state => choose(state, 'right')],
	[['enter'], 'press the selected button', answer, ({held}) => (held?.choice ? 'press' : undefined)],
	[['escape', 'ctrl+c'], 'discard the lines', discard, 'discard'],
];
