import type {SessionInfo} from './cluster-view.ts';

/** A named key (`enter`, `ctrl+g`, `alt+1`), or a run of printable text. */
export type Key = {readonly name: string} | {readonly text: string};

const keyLabels: Readonly<Record<string, string>> = {
	up: '↑',
	down: '↓',
	left: '←',
	right: '→',
	enter: 'Enter',
	escape: 'Esc',
	tab: 'Tab',
	backspace: 'Backspace',
	delete: 'Del',
	pageup: 'PgUp',
	pagedown: 'PgDn',
	home: 'Home',
	end: 'End',
	wheelup: 'Wheel up',
	wheeldown: 'Wheel down',
	' ': 'Space',
};

/** Formats a key for display: `ctrl+g` becomes `Ctrl+G`. A bare capital letter implies Shift. */
export function formatKey(key: string): string {
	const parts = key.split('+');
	const last = parts.at(-1)!;
	const shown = keyLabels[last] ?? (parts.length > 1 ? last.toUpperCase() : last);
	return [...parts.slice(0, -1).map(capitalize), shown].join('+');
}

/**
 * Substitutes for the keys that Apple's Terminal does not send. As shipped, it drops Shift from ↑ and does
 * not treat Option as Alt, and a Mac's delete key sends Backspace.
 */
const appleSubstitutes: Readonly<Record<string, string>> = {
	'alt+enter': 'Ctrl+J',
	'alt+m': '/more',
	'shift+up': '/select',
	delete: 'Ctrl+D',
};

/** The keys that an on-screen keyboard has, or for which a command can be typed. */
const touchSubstitutes: Readonly<Record<string, string>> = {
	enter: 'Enter',
	'alt+m': '/more',
	'ctrl+o': '/unread',
	'shift+up': '/select',
};

export type KeyboardKind = Pick<SessionInfo, 'isAppleTerminal' | 'isTouchScreen'>;

/**
 * Formats a key for a hint. If the keyboard does not send the key, returns another key or a command instead,
 * or undefined if there is neither.
 */
export const formatHintKey = (
	key: string,
	{isAppleTerminal, isTouchScreen}: KeyboardKind = {},
): string | undefined =>
	isTouchScreen ? touchSubstitutes[key] : (isAppleTerminal && appleSubstitutes[key]) || formatKey(key);

/** Formats the keys of one binding. Nine digits with the same modifier become a range: `Alt+1…9`. */
export const formatKeys = (keys: readonly string[]): readonly string[] =>
	keys.length === 9 && keys.every((key, index) => key.endsWith(`+${index + 1}`))
		? [`${formatKey(keys[0]!)}…9`]
		: keys.map(formatKey);

const capitalize = (word: string): string => word.charAt(0).toUpperCase() + word.slice(1);
