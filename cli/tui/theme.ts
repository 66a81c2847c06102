/**
 * The meaning of a text; themes map it to a style. No meaning is shown by colour alone, and the colours of `good`,
 * `warn` and `bad` have no other meaning.
 */
export type Tone =
	| 'plain'
	| 'bold'
	| 'dim'
	| 'accent'
	| 'good'
	| 'warn'
	| 'bad'
	| 'alarm'
	| 'inverse'
	| `nick${0 | 1 | 2 | 3 | 4 | 5}`;

type TextStyle = {
	readonly color?: string;
	readonly bold?: boolean;
	readonly dimColor?: boolean;
	readonly inverse?: boolean;
	readonly underline?: boolean;
};
export type Theme = Readonly<Record<Tone, TextStyle>>;
export const themeNames = ['dark', 'light', 'contrast', 'mono'] as const;
export type ThemeName = (typeof themeNames)[number];

/** Uses only the sixteen colours of the terminal, because users adjust these to be readable. */
const dark: Theme = {
	plain: {},
	bold: {bold: true},
	dim: {dimColor: true},
	accent: {color: 'cyan', bold: true},
	good: {color: 'green'},
	warn: {color: 'yellow', bold: true},
	bad: {color: 'red', bold: true},
	alarm: {color: 'red', bold: true, inverse: true},
	inverse: {inverse: true},
	nick0: {color: 'cyan'},
	nick1: {color: 'magenta'},
	nick2: {color: 'blueBright'},
	nick3: {color: 'cyanBright'},
	nick4: {color: 'magentaBright'},
	nick5: {color: 'blueBright', bold: true},
};

/** Avoids yellow and bright colours, which are hard to read on white. */
const light: Theme = {
	...dark,
	accent: {color: 'blue', bold: true},
	warn: {color: 'magenta', bold: true},
	nick0: {color: 'blue'},
	nick1: {color: 'cyan'},
	nick2: {color: 'blue', underline: true},
	nick3: {color: 'cyan', bold: true},
	nick4: {color: 'cyan', underline: true},
	nick5: {color: 'blue', bold: true},
};

const contrast: Theme = {
	...dark,
	dim: {},
	accent: {color: 'cyanBright', bold: true},
	good: {color: 'greenBright', bold: true},
	warn: {color: 'yellowBright', bold: true},
	bad: {color: 'redBright', bold: true, underline: true},
	alarm: {color: 'redBright', bold: true, inverse: true},
};

const mono = Object.fromEntries(
	Object.entries(dark).map(([tone, {color, ...look}]) => [
		tone,
		tone === 'alarm' ? {inverse: true, bold: true} : look,
	]),
) as Theme;

export const themes: Readonly<Record<ThemeName, Theme>> = {dark, light, contrast, mono};

/** Colour of a nick, the same on every screen. */
export function nickTone(nick: string): Tone {
	let hash = 0;
	for (const character of nick) hash = (hash * 31 + character.codePointAt(0)!) >>> 0;
	return `nick${(hash % 6) as 0}`;
}
