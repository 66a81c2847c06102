import {rememberLast} from '../../../common/remember-last.ts';
import {nickPattern, nickRule} from './limits.ts';

/** Returns the reason why a nick is invalid, or undefined if it is valid. */
export const validateNick = rememberLast((nick: string): string | undefined => {
	if (!nickPattern.test(nick)) return `a nick is ${nickRule(nick)}`;
	// The user interface shows its own messages as `system`. Lookalikes of that name are rejected by `Members`.
	return nick.toLowerCase() === 'system' ? `the nick ${nick} is taken` : undefined;
});
