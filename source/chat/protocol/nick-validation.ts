import {rememberLast} from '../../common/remember-last.ts';
import {nickPattern, nickRule} from './events.ts';

/** Why nobody can have this nick. */
export const validateNick = rememberLast((nick: string): string | undefined => {
	if (!nickPattern.test(nick)) return `a nick is ${nickRule}`;
	// The user interface shows its own messages under this name. What looks like it belongs to the program, see Members.
	return nick.toLowerCase() === 'system' ? `the nick ${nick} is taken` : undefined;
});
