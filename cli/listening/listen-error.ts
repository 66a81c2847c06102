import {UserError} from '../../source/common/errors.ts';
import {shellQuote} from '../../source/common/platform.ts';
import {type Address, formatAddress} from '../../source/common/sockets/address.ts';
import {codeOf} from '../../source/common/system-errors.ts';

/** Converts EADDRINUSE to a UserError that suggests another port. Returns any other error unchanged. */
export const toListenError = (error: unknown, {host, port}: Address): unknown =>
	codeOf(error) === 'EADDRINUSE'
		? new UserError(
				`port ${port} is in use: choose another with --listen ${shellQuote(formatAddress({host, port: port + 1}))}`,
			)
		: error;
