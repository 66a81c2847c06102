import {UserError} from '../../common/errors.ts';
import {exitCodes} from '../../common/exit-codes.ts';

/**
 * Why a call of a client has failed:
 * - `closed`: the client or the session was closed.
 * - `denied`: the replicas turn the client away, because the user has no access or the versions are
 *   incompatible.
 * - `invalid`: an argument is malformed, exceeds a limit or would publish a credential, and nothing was sent.
 * - `otherCluster`: the client is denied because the chat was restored, founded again, or replaced under the
 *   same certificate. Discard stored positions, and connect anew.
 * - `refused`: the chat refused this request. `denial`, if set, names the rule, such as `nameTaken`.
 * - `sessionLost`: the session lost track of the message, for example because it expired. The next message
 *   starts afresh.
 * - `unanswered`: three attempts to read have each lost their connection, or gone unanswered for
 *   `readTimeoutMs`, by default 10 seconds.
 * - `withdrawn`: the user canceled the message in the TUI before it was sent.
 */
export type ClientErrorCode =
	| 'closed'
	| 'denied'
	| 'invalid'
	| 'otherCluster'
	| 'refused'
	| 'sessionLost'
	| 'unanswered'
	| 'withdrawn';

/**
 * The error with which a client's promises reject. Programs decide by `code`, and the message is for people.
 */
export class ClientError extends UserError {
	readonly code: ClientErrorCode;

	constructor(code: ClientErrorCode, message: string) {
		super(message, code === 'unanswered' ? exitCodes.unavailable : exitCodes.failure);
		this.code = code;
	}
}
