import {isPrivate} from '../../../source/chat/state/rooms.ts';
import type {Target} from '../../../source/chat/state/types.ts';
import {safeLine, safeNick} from '../../../source/common/safe-text.ts';

/** What a notification is about. */
export type Mention = {readonly nick: string; readonly text: string; readonly target?: Target};

const maxCharacters = 200;

/** Each names some terminals. tmux replaces the first two. */
const nameVariables = [
	'TERM',
	'TERM_PROGRAM',
	'LC_TERMINAL',
	'COLORTERM',
	'GHOSTTY_RESOURCES_DIR',
	'WEZTERM_EXECUTABLE',
];

/**
 * The escape sequence by which this terminal shows a notification of the desktop; '' if it is not known to do that.
 * There are three: kitty's OSC 99, iTerm2's OSC 9, and OSC 777 of rxvt, which others have taken over. tmux passes them on
 * if its option `allow-passthrough` is set.
 */
export function notificationOf(mention: Mention, environment: NodeJS.ProcessEnv): string {
	const {nick, text, target} = mention;
	const {KITTY_WINDOW_ID, TMUX, VTE_VERSION} = environment;
	// A semicolon would end the title.
	const room = target?.room;
	const place = room === undefined ? '' : isPrivate(mention) ? ' to you' : ` in ${safeLine(room)}`;
	const title = `${safeNick(nick)}${place}`;
	const body = Array.from(safeLine(text)).slice(0, maxCharacters).join('');
	const names = nameVariables.map(name => environment[name]).join(' ');
	let command = '';
	if (KITTY_WINDOW_ID !== undefined || /kitty/i.test(names)) command = `99;;${title}: ${body}`;
	else if (/iTerm/.test(names)) command = `9;${title}: ${body}`;
	else if (VTE_VERSION !== undefined || /ghostty|wezterm|foot|rxvt/i.test(names))
		command = `777;notify;${title};${body}`;
	if (command === '') return '';
	const sequence = `\u001b]${command}\u001b\\`;
	return TMUX === undefined
		? sequence
		: `\u001bPtmux;${sequence.replaceAll('\u001b', '\u001b\u001b')}\u001b\\`;
}
