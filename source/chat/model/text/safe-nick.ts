import {type SafeText, sanitize} from '../../../common/text/safe-text.ts';
import {maxNickLength, replaceInvalid} from './name-characters.ts';

/**
 * Sanitizes a nick to at most 16 of the characters that names may have. Any other character becomes `?`,
 * including invisible ones, which would allow impersonation. A nick without a letter or digit is replaced
 * entirely, because the UI uses `--` for system lines.
 */
export function safeNick(nick: string): SafeText {
	if (nick.length <= maxNickLength && /^[A-Za-z0-9][\w-]*$/.test(nick)) return nick as SafeText;
	// The label of a load session keeps its brackets.
	if (/^\[[^[\]]+\]$/.test(nick)) return `[${safeNick(nick.slice(1, -1))}]` as SafeText;
	const visible = sanitize(nick.replace(/\p{Default_Ignorable_Code_Point}/gu, '?'), {});
	const characters = Array.from(replaceInvalid(visible, '?')).slice(0, maxNickLength);
	const sanitized = characters.join('');
	return (/[\p{L}\p{N}]/u.test(sanitized) ? sanitized : '?'.repeat(characters.length || 1)) as SafeText;
}
