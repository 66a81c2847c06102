/**
 * Signs that a text is not what its writer means to send, or not meant for the conversation that it is in.
 */

import {foldCase} from '../../chat/model/text/searchable.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {maxDraftLength} from '../line-editor.ts';
import {current, type UiState, type UnsureDestination} from '../state.ts';
import {knownNicks} from './people.ts';

/** Input methods for Chinese and Japanese type `、` or `・` with the slash key. */
const privateCommand = /(?:[/、・]|^\\)(msg|query|dm)\s+\S/i;

/**
 * Returns the name of a command for private messages that a text has outside code, also in full-width
 * characters.
 */
export const findPrivateCommand = (text: string): string | undefined =>
	privateCommand.exec(text.normalize('NFKC').replace(/`[^`]*`/g, ''))?.[1];

/** A word that ends like a private command, and the word after it. */
const commandAtWordEnd = /(?<!\S)(\S+)\/(?:msg|query|dm)(?=\s+(\S+))/gi;

/**
 * Removes the URLs and paths that merely end like a private command, as in `/api/query is down` or
 * `src/msg | wc`. If a known name follows, the command may have been typed behind a forgotten draft.
 */
function withoutPaths(text: string, state: UiState, input: ScreenInput): string {
	return text.replace(commandAtWordEnd, (match, start: string, next: string) => {
		const name = /[\p{L}\p{N}_][\p{L}\p{M}\p{N}_-]*/u.exec(next)?.[0];
		if (name === undefined) return start;
		// Without the list of people, any word may be a name.
		const {people, renames} = input.client;
		if (people === null || !start.includes('/') || renames.isKnown(name)) return match;
		return [...knownNicks(state, input)].map(foldCase).includes(foldCase(name)) ? match : start;
	});
}

/**
 * Whether a line starts with a command that writes privately or may do so, or with an abbreviation of one.
 */
export const startsPrivately = (line: string): boolean =>
	/^\s*[/、・\\](?:msg?|que(?:ry?)?|dm|rep(?:ly?)?)(?!\S)/i.test(line.normalize('NFKC'));

const reasonByDoubt = {
	misplaced: 'You began this text where you may have meant another conversation.',
	interrupted: 'The line starts with a draft that you left by Alt and a digit.',
	joinedEscape:
		'You began with Alt and a letter, which is also how a terminal can report Esc and that letter.',
} as const;

function doubtAboutDestination(unsure: UnsureDestination | null): string | null {
	switch (unsure?.type) {
		case 'digit':
			return `You left ${unsure.label} by Alt and a digit, which a terminal can mistake for typing.`;
		case 'refused':
		case 'waiting':
			return 'An earlier line may have named a private conversation, but it has not taken you there.';
		case 'unanswered':
			return 'You typed on without answering a question.';
		default:
			return null;
	}
}

/**
 * Returns why the user must confirm that the input line is to be sent, or null. `next` is the state after
 * sending.
 */
export function doubtAboutSending(
	state: UiState,
	next: UiState,
	sentText: string,
	input: ScreenInput,
): string | null {
	const {text, doubt} = current(state).line;
	const aboutDestination = doubtAboutDestination(next.unsure);
	if (aboutDestination !== null) return aboutDestination;
	// A line that names its own destination cannot be misplaced.
	if (doubt !== undefined && !(doubt === 'misplaced' && /^\/(?:msg?|que(?:ry?)?)\s/i.test(text)))
		return reasonByDoubt[doubt];
	if (text.length === maxDraftLength)
		return `The end may be missing, because a draft holds only ${maxDraftLength} characters.`;
	// A doubled slash says that the command behind it is meant as text.
	const unescaped = text.startsWith('//') ? sentText.slice(1) : sentText;
	const name = findPrivateCommand(withoutPaths(unescaped, state, input));
	return name === undefined
		? null
		: `The text contains /${name.toLowerCase()}, which is a command only at the start, with a plain slash.`;
}
