import type {Key as InkKey} from 'ink';

/** A named key (`enter`, `ctrl+g`, `alt+1`), or a run of printable text. */
export type Key = {readonly name: string} | {readonly text: string};

const keyNames: ReadonlyArray<readonly [flag: keyof InkKey, name: string]> = [
	['upArrow', 'up'],
	['downArrow', 'down'],
	['leftArrow', 'left'],
	['rightArrow', 'right'],
	['pageUp', 'pageup'],
	['pageDown', 'pagedown'],
	['home', 'home'],
	['end', 'end'],
	['return', 'enter'],
	['escape', 'escape'],
	['tab', 'tab'],
	['backspace', 'backspace'],
	['delete', 'delete'],
];

/**
 * Converts Ink's input to keys. Ink delivers one terminal read at a time: either a single key with flags or,
 * over a slow link or from a script, several characters at once, with Enter as a plain character.
 */
export function parseKeys(input: string, key: InkKey): readonly Key[] {
	if (key.eventType === 'release') return [];
	const special = keyNames.find(([flag]) => key[flag] === true);
	if (special !== undefined) return [{name: withModifiers(special[1], key, true)}];
	if (input === '') return [];
	if (key.ctrl || key.meta) {
		const character = input === ' ' ? 'space' : input;
		return [{name: withModifiers(character, key, false)}];
	}

	return parseCharacters(input);
}

function withModifiers(name: string, {ctrl, meta, shift}: InkKey, withShift: boolean): string {
	return `${ctrl ? 'ctrl+' : ''}${meta ? 'alt+' : ''}${withShift && shift ? 'shift+' : ''}${name}`;
}

function parseCharacters(input: string): readonly Key[] {
	const keys: Key[] = [];
	for (const part of input.match(/\r\n|[\u0000-\u001f\u007f]|[^\u0000-\u001f\u007f]+/g) ?? []) {
		const code = part.charCodeAt(0);
		if (part === '\r' || part === '\r\n') keys.push({name: 'enter'});
		else if (part === '\t') keys.push({name: 'tab'});
		else if (part === '\u007f' || part === '\b') keys.push({name: 'backspace'});
		else if (part === '\u001b') keys.push({name: 'escape'});
		else if (part === '\u001f') keys.push({name: 'ctrl+_'});
		else if (code < 0x1b) keys.push({name: `ctrl+${String.fromCharCode(code + 0x60)}`});
		else if (code >= 0x20) keys.push({text: part});
	}

	return keys;
}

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

/** Formats the keys of one binding. Nine digits with the same modifier become a range: `Alt+1…9`. */
export const formatKeys = (keys: readonly string[]): readonly string[] =>
	keys.length === 9 && keys.every((key, index) => key.endsWith(`+${index + 1}`))
		? [`${formatKey(keys[0]!)}…9`]
		: keys.map(formatKey);

const capitalize = (word: string): string => word.charAt(0).toUpperCase() + word.slice(1);
