import {UserError} from '../../common/errors.ts';
import {exitCodes} from '../../common/exit-codes.ts';

/** Why a call of a client has failed. docs/client.md explains each code. */
export type ClientErrorCode =
	| 'closed'
	| 'denied'
	| 'invalid'
	| 'otherCluster'
	| 'refused'
	| 'sessionLost'
	| 'unanswered'
	| 'withdrawn';

/** The error with which a client's promises reject. Programs decide by `code`, and the message is for people. */
export class ClientError extends UserError {
	readonly code: ClientErrorCode;

	constructor(code: ClientErrorCode, message: string) {
		super(message, code === 'unanswered' ? exitCodes.unavailable : exitCodes.failure);
		this.code = code;
	}
}
