import type {Key} from './key-names.ts';
import {maxDraftLength} from './line-editor.ts';

/** A key or a run of typed text, or a paste that the terminal has marked as one. */
export type KeyboardEvent =
	| {readonly type: 'key'; readonly key: Key}
	| {readonly type: 'paste'; readonly text: string};

/**
 * Deferred input beyond this many keys and runs of text is dropped. As a paste, it would not fit into a
 * draft.
 */
export const maxDeferredEvents = maxDraftLength;

const pastedKeys: Readonly<Record<string, string>> = {enter: '\n', 'ctrl+j': '\n', tab: '\t'};

/** Returns what an event stands for in a paste; undefined for a key that no paste contains. */
export function pastedTextOf(event: KeyboardEvent): string | undefined {
	if (event.type === 'paste') return event.text;
	return 'text' in event.key ? event.key.text : pastedKeys[event.key.name];
}

/** Returns the text that the events would be as a paste. */
export const textOfEvents = (events: readonly KeyboardEvent[]): string =>
	events.map(event => pastedTextOf(event) ?? '').join('');
