/**
 * The keys behind the bytes that terminals send. Sources: "XTerm Control Sequences" by Thomas Dickey, the
 * specification of the kitty keyboard protocol, and urxvt(7).
 */
import type {Key} from '../../../source/screen/key-names.ts';

/**
 * The bits of a sequence's modifier parameter, which is sent plus one. Caps Lock and Num Lock are ignored.
 */
const shift = 1;
const alt = 2;
const ctrl = 4;
/** Super, Hyper and Meta, which no shortcut uses. */
const otherModifiers = 8 | 16 | 32;

/** Below, a key is a name such as `enter`, or the single character that it types. */
type KeysByCode = Readonly<Record<string, string>>;

const controlKeys: KeysByCode = {8: 'backspace', 9: 'tab', 13: 'enter', 27: 'escape', 127: 'backspace'};
const cursorKeys: KeysByCode = {A: 'up', B: 'down', C: 'right', D: 'left', H: 'home', F: 'end'};
const editingKeys: KeysByCode = {
	1: 'home',
	3: 'delete',
	4: 'end',
	5: 'pageup',
	6: 'pagedown',
	7: 'home',
	8: 'end',
};
/** rxvt encodes the modifiers of an editing key in the final byte. */
const rxvtModifiers: Readonly<Record<string, number>> = {'~': 0, $: shift, '^': ctrl, '@': ctrl | shift};

/** The kitty protocol numbers the keypad's keys consecutively. */
const firstKeypadCode = 57_399;
const keypadKeys = [
	...'0123456789./*-+',
	'enter',
	'=',
	',',
	'left',
	'right',
	'up',
	'down',
	'pageup',
	'pagedown',
	'home',
	'end',
	'insert',
	'delete',
];

export function controlKey(character: string): Key {
	const code = character.charCodeAt(0);
	return {name: controlKeys[code] ?? `ctrl+${String.fromCharCode(code + 0x40).toLowerCase()}`};
}

/** Adds Alt to a key, which most terminals report by sending Esc before it. */
export function withAlt(key: Key): Key {
	if ('text' in key) return {name: `alt+${key.text === ' ' ? 'space' : key.text}`};
	return {name: key.name.replace(/^(ctrl\+)?(alt\+)?/, '$1alt+')};
}

/** Returns the key for `ESC [ parameters final`, or undefined if the TUI has no use for the sequence. */
export function csiKey(parameters: string, final: string): Key | undefined {
	if (!/^[\d:;]*$/.test(parameters)) return undefined;
	const [[code = 0, shifted, base] = [], [modifierCode, eventType] = [], [third = 0] = []] = parameters
		.split(';')
		.map(field => field.split(':').map(Number));
	const isRelease = eventType === 3;
	if (isRelease) return undefined;
	const modifiers = (modifierCode || 1) - 1;
	if (final === 'u') return unicodeKey(code, modifiers, shifted, base);
	// xterm's modifyOtherKeys reports the shifted character.
	if (final === '~' && code === 27) return unicodeKey(third, modifiers, third);
	if (final in rxvtModifiers) return keyOf(editingKeys[code], modifiers | rxvtModifiers[final]!);
	if (code > 1) return undefined;
	if (final === 'Z') return keyOf('tab', shift);
	return /[a-d]/.test(final)
		? keyOf(cursorKeys[final.toUpperCase()], shift)
		: keyOf(cursorKeys[final], modifiers);
}

/** Returns the key for `ESC O parameters final`: a cursor or keypad key in application mode. */
export function ss3Key(parameters: string, final: string): Key | undefined {
	const modifiers = (Number(parameters.split(';').at(-1)) || 1) - 1;
	if (/[a-d]/.test(final)) return keyOf(cursorKeys[final.toUpperCase()], ctrl);
	if (final === 'X') return keyOf('=', modifiers);
	// The final byte of a keypad key is its usual character plus 0x40.
	if (/[IMj-y]/.test(final)) return unicodeKey(final.charCodeAt(0) - 0x40, modifiers);
	return keyOf(cursorKeys[final], modifiers);
}

/**
 * Returns the key with a Unicode code point. `shifted` is its character with Shift, and `base` the character
 * of the same physical key in the US layout, which makes Ctrl+C work on a Russian keyboard.
 */
function unicodeKey(code: number, modifiers: number, shifted = 0, base = 0): Key | undefined {
	const special = controlKeys[code] ?? keypadKeys[code - firstKeypadCode];
	// Shift is often still down when a capital letter is deleted.
	if (special !== undefined) return keyOf(special, special === 'backspace' ? modifiers & ~shift : modifiers);
	const isShortcut = (modifiers & (ctrl | alt)) !== 0;
	const typed = modifiers & shift && shifted ? shifted : code;
	const chosen = isShortcut && typed > 0x7f && base ? base : typed;
	if (chosen > 0x10_ff_ff) return undefined;
	const character = String.fromCodePoint(chosen);
	// Function keys and modifier keys have code points in a private use area.
	if (/[\p{Cc}\p{Co}\p{Cs}]/u.test(character)) return undefined;
	return keyOf(modifiers & ctrl ? character.toLowerCase() : character, modifiers);
}

function keyOf(key: string | undefined, modifiers: number): Key | undefined {
	if (key === undefined || modifiers & otherModifiers) return undefined;
	const prefix = `${modifiers & ctrl ? 'ctrl+' : ''}${modifiers & alt ? 'alt+' : ''}`;
	const isCharacter = Array.from(key).length === 1;
	if (!isCharacter) return {name: `${prefix}${modifiers & shift ? 'shift+' : ''}${key}`};
	return prefix === '' ? {text: key} : {name: prefix + (key === ' ' ? 'space' : key)};
}
