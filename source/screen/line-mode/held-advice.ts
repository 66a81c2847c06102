/**
 * Line mode's advice on the lines that it holds back. `here` and `there` are results of
 * `describeDestination`.
 */

const adviceOnForce = (number: number, action: string): string =>
	`/send ${number}! (with the exclamation mark) ${action}`;

const adviceOnPrivate = (number: number, here: string): string =>
	`/msg NICK and then /send ${number} sends it privately, and ${adviceOnForce(number, `sends it to ${here}`)}`;

/** Says how to go on with a group; see `Held` for the other parameters. */
export function adviceOnHeld(
	number: number,
	conversation: string | null,
	here: string,
	action?: string,
): string {
	const forUnknown = action === undefined ? adviceOnPrivate(number, here) : adviceOnForce(number, action);
	const send = conversation === null ? forUnknown : `/send ${number} ${action ?? `sends it to ${here}`}`;
	return `${send}; /drop ${number} discards it`;
}

/** Says how to go on with a group that an earlier window has left for a conversation. */
export const adviceOnKept = (number: number, conversation: string): string =>
	`to go on there, enter ${openerOf(conversation)} and then /send ${number}; /drop ${number} discards the text`;

export const refusalOfUnknown = (number: number, here: string): string =>
	`it may be private; ${adviceOnPrivate(number, here)}`;

export const refusalOfReference = (number: number): string =>
	`its message number may be mistyped; ${adviceOnForce(number, 'tries it again')}`;

export const refusalOfMoved = (number: number, typedIn: string, there: string, here: string): string =>
	`it was typed for ${there}; ${openerOf(typedIn)} goes back there, and ${adviceOnForce(number, `sends it to ${here}`)}`;

export const openerOf = (conversation: string): string =>
	conversation.startsWith('@') ? `/msg ${conversation.slice(1)}` : `/join ${conversation}`;
