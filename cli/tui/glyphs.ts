/** Symbols for states and frames. The screen also shows a word for each state. */
export const glyphs = {
	up: '●',
	electing: '◐',
	behind: '!',
	down: '✗',
	silent: '?',
	unseen: '◌',
	queued: '…',
	sent: '↑',
	retried: '↻',
	decided: '✓',
	failed: '!',
	selected: '▸',
	line: '─',
	dotted: '┄',
	gutter: '┊',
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

/** Each symbol that this program draws, and what stands for it where there is only ASCII. */
const substitutes = new Map(
	(
		'●* ◐~ ✗x ◌/ …. ↑^ ↓v ←< →> ↻r ✓+ ▸> ─- ┄- ┊: ' +
		'■# █# ▓= ▒a ░? ·. ○o ∅n ⌂^ ▲^ ▁_ ▂. ▃- ▄= ▅+ ▆* ▇% ⏎/ ␦? \ufffd?'
	)
		.split(' ')
		.map(([symbol = '', ascii = '']) => [symbol, ascii]),
);

/** Replaces the program's symbols for a terminal that shows only ASCII. Other characters, such as letters, stay. */
export const toAscii = (text: string): string =>
	text
		// Control characters are shown as these pictures.
		.replace(/[\u2400-\u241f]/g, '?')
		.replace(/[^ -~]/g, character => substitutes.get(character) ?? character);
