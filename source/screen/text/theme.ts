/**
 * The semantic role of a piece of text, which a theme maps to a style. Colour is never the only cue, and the
 * colours of `good`, `warn` and `bad` are reserved for those roles.
 */
export type Tone = keyof typeof dark;

const nickTones = ['nick0', 'nick1', 'nick2', 'nick3', 'nick4', 'nick5', 'nick6'] as const;

export type TextStyle = {
	readonly color?: string;
	readonly backgroundColor?: 'blue';
	readonly bold?: boolean;
	readonly italic?: boolean;
	readonly dimColor?: boolean;
	readonly inverse?: boolean;
	readonly underline?: boolean;
};
export type Theme = Readonly<Record<Tone, TextStyle>>;
/** The values of the theme setting. `auto` follows the terminal's background. */
export const themeChoices = ['auto', 'dark', 'light', 'contrast', 'mono'] as const;
export type ThemeChoice = (typeof themeChoices)[number];
export type ThemeName = Exclude<ThemeChoice, 'auto'>;
export type Background = Extract<ThemeName, 'dark' | 'light'>;

/**
 * The theme for dark backgrounds. It uses the terminal's own 16-colour palette, except for nicks, which need
 * more hues.
 */
const dark = {
	plain: {},
	bold: {bold: true},
	italic: {italic: true},
	boldItalic: {bold: true, italic: true},
	code: {color: 'cyan'},
	link: {color: 'cyan', underline: true},
	dim: {dimColor: true},
	accent: {color: 'cyan', bold: true},
	good: {color: 'green'},
	warn: {color: 'yellow', bold: true},
	bad: {color: 'red', bold: true},
	alarm: {color: 'red', bold: true, inverse: true},
	inverse: {inverse: true},
	selected: {color: 'whiteBright', backgroundColor: 'blue', bold: true},
	nick0: {color: '#5fafff'},
	nick1: {color: '#ff87d7'},
	nick2: {color: '#5fd7af'},
	nick3: {color: '#ffaf5f'},
	nick4: {color: '#af87ff'},
	nick5: {color: '#d7d787'},
	nick6: {color: '#d7afaf'},
} satisfies Readonly<Record<string, TextStyle>>;

/**
 * The theme for light backgrounds. It avoids yellow and bright colours, which are hard to read on white.
 *
 * A terminal with 256 colours gets approximations of the nicks' colours, some of which are pale.
 */
const light: Theme = {
	...dark,
	code: {color: 'blue'},
	link: {color: 'blue', underline: true},
	accent: {color: 'blue', bold: true},
	warn: {color: 'magenta', bold: true},
	// Many light palettes turn their bright white into a grey.
	selected: {color: '#ffffff', backgroundColor: 'blue', bold: true},
	nick0: {color: '#005fd7'},
	nick1: {color: '#d70087'},
	nick2: {color: '#008787'},
	nick3: {color: '#af5f00'},
	nick4: {color: '#8700d7'},
	nick5: {color: '#5f8700'},
	nick6: {color: '#875f5f'},
};

const contrast: Theme = {
	...dark,
	code: {color: 'cyanBright'},
	link: {color: 'cyanBright', underline: true},
	dim: {},
	accent: {color: 'cyanBright', bold: true},
	good: {color: 'greenBright', bold: true},
	warn: {color: 'yellowBright', bold: true},
	bad: {color: 'redBright', bold: true, underline: true},
	alarm: {color: 'redBright', bold: true, inverse: true},
};

const mono = Object.fromEntries(
	Object.entries<TextStyle>(dark).map(([tone, {color, ...look}]) => [
		tone,
		tone === 'alarm' || tone === 'selected' ? {inverse: true, bold: tone === 'alarm'} : look,
	]),
) as Theme;

export const themes: Readonly<Record<ThemeName, Theme>> = {
	dark,
	light,
	contrast,
	mono: {...mono, code: {bold: true}},
};

/** The colours assigned to the nicks currently on screen. */
export type NickTones = ReadonlyMap<string, Tone>;

/** Returns a nick's assigned colour, or else one derived from its hash, which is the same on every client. */
export function nickTone(nick: string, assigned?: NickTones): Tone {
	let hash = 0;
	for (const character of nick) hash = (hash * 31 + character.codePointAt(0)!) >>> 0;
	return assigned?.get(nick) ?? nickTones[hash % nickTones.length]!;
}

/** Assigns distinct colours to `nicks` until the palette runs out. Existing assignments are kept. */
export function assignNickTones(before: NickTones, nicks: readonly string[]): NickTones {
	if (nicks.every(nick => before.has(nick))) return before;
	const present = new Set(nicks);
	const assigned = new Map([...before].filter(([nick]) => present.has(nick)));
	const used = new Set(assigned.values());
	for (const nick of present) {
		if (assigned.has(nick)) continue;
		const tone = [nickTone(nick), ...nickTones].find(each => !used.has(each)) ?? nickTone(nick);
		assigned.set(nick, tone);
		used.add(tone);
	}

	return assigned;
}
