import {isGroup} from '../../../source/chat/model/state/group-names.ts';
import {isPrivate} from '../../../source/chat/model/state/rooms.ts';
import {safeNick} from '../../../source/chat/model/text/safe-nick.ts';
import {safeLine} from '../../../source/common/text/safe-text.ts';
import type {NotifiedMessage} from '../../../source/screen/effects.ts';

const maxCharacters = 200;

/** Environment variables that identify the terminal emulator. tmux overwrites the first two. */
const nameVariables = [
	'TERM',
	'TERM_PROGRAM',
	'LC_TERMINAL',
	'COLORTERM',
	'GHOSTTY_RESOURCES_DIR',
	'WEZTERM_EXECUTABLE',
];

/**
 * OSC 777 cannot escape its separator, and WezTerm ends even the last field at one. The Greek question mark
 * looks the same.
 */
const toField = (text: string): string => text.replaceAll(';', '\u037e');

/**
 * Returns the escape sequence for a desktop notification, or '' if the terminal is not known to support one:
 * OSC 99 for kitty, OSC 9 for iTerm2, and OSC 777 for rxvt and those that adopted it. tmux forwards the
 * sequence only if `allow-passthrough` is set.
 */
export function notificationOf(message: NotifiedMessage, environment: NodeJS.ProcessEnv): string {
	const {nick, text, target} = message;
	const {KITTY_WINDOW_ID, TMUX, VTE_VERSION} = environment;
	const room = target?.room;
	const readers = isGroup(message) ? ' to you and others' : ' to you';
	const suffix = room === undefined ? '' : isPrivate(message) ? readers : ` in ${safeLine(room)}`;
	const title = `${safeNick(nick)}${suffix}`;
	const body = Array.from(safeLine(text)).slice(0, maxCharacters).join('');
	const names = nameVariables.map(name => environment[name]).join(' ');
	let command = '';
	if (KITTY_WINDOW_ID !== undefined || /kitty/i.test(names)) command = `99;;${title}: ${body}`;
	else if (/iTerm/.test(names)) command = `9;${title}: ${body}`;
	else if (VTE_VERSION !== undefined || /ghostty|wezterm|foot|rxvt/i.test(names))
		command = `777;notify;${toField(title)};${toField(body)}`;
	if (command === '') return '';
	const sequence = `\u001b]${command}\u001b\\`;
	return TMUX === undefined
		? sequence
		: `\u001bPtmux;${sequence.replaceAll('\u001b', '\u001b\u001b')}\u001b\\`;
}
