/** Symbols for states and borders. The TUI also spells out each state, so no meaning depends on them. */
export const glyphs = {
	up: '●',
	electing: '◐',
	behind: '!',
	down: '✗',
	silent: '?',
	unseen: '◌',
	denied: '✗',
	queued: '…',
	sent: '↑',
	retried: '↻',
	decided: '✓',
	failed: '!',
	selected: '▸',
	reply: '↱',
	line: '─',
	dotted: '┄',
	gutter: '┊',
	codeGutter: '│',
	more: '…',
	ok: '✓',
	applied: '■',
	decidedSlot: '▓',
	accepted: '▒',
	nothing: '·',
	hole: '○',
	noOp: '∅',
	unknown: '░',
	compacted: '⌂',
	cursor: '^',
	mark: '▲',
	bars: '▁▂▃▄▅▆▇█',
	full: '█',
	empty: '·',
} as const;

/** ASCII fallbacks for the symbols that the TUI draws. */
const substitutes = new Map(
	(
		'●* ◐~ ✗x ◌/ …. ↑^ ↓v ←< →> ↻r ✓+ ▸> ↱> ─- ┄- ┊: │| ' +
		'■# █# ▓= ▒a ░? ·. ○o ∅n ⌂^ ▲^ ▁_ ▂. ▃- ▄= ▅+ ▆* ▇% ⏎/ ␦? \ufffd?'
	)
		.split(' ')
		.map(([symbol = '', ascii = '']) => [symbol, ascii]),
);

/** Replaces the TUI's symbols with ASCII fallbacks. Other non-ASCII characters, such as letters, are kept. */
export const toAscii = (text: string): string =>
	text
		// Sanitized text represents control characters with Unicode Control Pictures.
		.replace(/[\u2400-\u241f]/g, '?')
		.replace(/[^ -~]/g, character => substitutes.get(character) ?? character);
