/**
 * Line mode's advice on the lines that it holds back. `here` and `there` are results of
 * `describeDestination`.
 */

import type {TypedIn} from './held-lines.ts';

const adviceOnForce = (number: number, action: string): string =>
	`/send ${number}! (with the exclamation mark) ${action}`;

/** Says how to send a line that was typed in `conversation`, but may be for another. */
const adviceOnUnsure = (number: number, conversation: string, here: string): string =>
	conversation.startsWith('@')
		? `if it is not for ${conversation.slice(1)}, enter /msg NICK and /send ${number}, and confirm; if it is, enter ${openerOf(conversation)} and /send ${number}`
		: `/msg NICK and then /send ${number} sends it privately, and ${adviceOnForce(number, `sends it to ${here}`)}`;

/** Says how to go on with a group; see `Held` for the other parameters. */
export function adviceOnHeld(
	number: number,
	{conversation, isUnsure}: TypedIn,
	here: string,
	action?: string,
): string {
	const forUnsure =
		action === undefined ? adviceOnUnsure(number, conversation, here) : adviceOnForce(number, action);
	const send = isUnsure ? forUnsure : `/send ${number} ${action ?? `sends it to ${here}`}`;
	return `${send}; /drop ${number} discards it`;
}

/** Says how to go on with a group that an earlier window has left for a conversation. */
export const adviceOnKept = (number: number, conversation: string): string =>
	`to go on there, enter ${openerOf(conversation)} and then /send ${number}; /drop ${number} discards the text`;

export const adviceOnEdit = (number: number): string =>
	`its /edit could change another message than you meant; type it again, and /drop ${number}`;

export const refusalOfUnsure = (number: number, typedIn: string, here: string): string =>
	`it may be ${typedIn.startsWith('@') ? 'for somebody else' : 'private'}; ${adviceOnUnsure(number, typedIn, here)}`;

export const refusalOfMistyped = (number: number, argument: 'name' | 'message number'): string =>
	`its ${argument} may be mistyped; ${adviceOnForce(number, 'tries it again')}`;

export function refusalOfMoved(number: number, typedIn: TypedIn, there: string, here: string): string {
	const back = `${openerOf(typedIn.conversation)} goes back there`;
	const force = adviceOnForce(number, `sends it to ${here}`);
	// An unsure line may not be meant for the conversation that it was typed in, so do not suggest that one.
	return typedIn.isUnsure
		? `it was typed while you wrote to ${there}; ${force}`
		: `it was typed while you wrote to ${there}; ${back}, and ${force}`;
}

export const openerOf = (conversation: string): string =>
	conversation.startsWith('@') ? `/msg ${conversation.slice(1)}` : `/join ${conversation}`;
