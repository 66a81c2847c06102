import {hasTrueColorConsole} from '../../../source/common/platform.ts';

/** The colours that a terminal can show, numbered as by chalk: 1 for 16, 2 for 256, and 3 for 24 bits. */
export type ColorLevel = 1 | 2 | 3;

/** Terminals that have 24-bit colour, by their TERM, which unlike COLORTERM survives ssh and sudo. */
const trueColorTerminals = /^(?:alacritty|contour|foot|rio|wezterm)\b|-(?:direct|ghostty|kitty|truecolor)\b/;

/**
 * Returns the level of a terminal, which is at least 1: at level 0, chalk would drop bold and inverse too.
 * Whether colour is used at all is up to the theme.
 */
export function colorLevelOf(environment: Readonly<NodeJS.ProcessEnv>): ColorLevel {
	const {COLORTERM = '', FORCE_COLOR = '', TERM = '', TERM_PROGRAM} = environment;
	if (/^[1-3]$/.test(FORCE_COLOR)) return Number(FORCE_COLOR) as ColorLevel;
	if (/^(?:truecolor|24bit)$/.test(COLORTERM) || trueColorTerminals.test(TERM)) return 3;
	if (TERM_PROGRAM === 'iTerm.app' || hasTrueColorConsole) return 3;
	return TERM.includes('-256') || TERM_PROGRAM === 'Apple_Terminal' ? 2 : 1;
}

/**
 * Runs `load`, which must be the first to import Ink and chalk, and gives them the terminal's level. chalk
 * reads FORCE_COLOR once, when it is loaded, and prefers it to the command line and to its own list of
 * terminals.
 */
export async function withColorLevel<Loaded>(load: () => Promise<Loaded>): Promise<Loaded> {
	const {FORCE_COLOR} = process.env;
	process.env.FORCE_COLOR = String(colorLevelOf(process.env));
	try {
		return await load();
	} finally {
		if (FORCE_COLOR === undefined) delete process.env.FORCE_COLOR;
		else process.env.FORCE_COLOR = FORCE_COLOR;
	}
}
