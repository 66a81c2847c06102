import type {TestTerminal} from '../../test/support/terminal.ts';

const cellWidth = 8.4;
const rowHeight = 16;
/** The 16-color ANSI palettes of a dark and a light terminal. */
const palettes = {
	dark: {
		foreground: '#d0d7de',
		background: '#161b22',
		normal: '#484f58 #ff7b72 #3fb950 #d29922 #1f5fc4 #bc8cff #39c5cf #b1bac4',
		bright: '#6e7681 #ffa198 #56d364 #e3b341 #79c0ff #d2a8ff #56d4dd #ffffff',
	},
	light: {
		foreground: '#1f2328',
		background: '#ffffff',
		normal: '#24292f #cf222e #116329 #4d2d00 #0969da #8250df #1b7c83 #6e7781',
		bright: '#57606a #a40e26 #1a7f37 #633c01 #218bff #a475f9 #3192aa #ffffff',
	},
};

function cssOf({foreground, background, normal, bright}: (typeof palettes)['dark']): string {
	const colors = `${normal} ${bright}`.split(' ').map((color, index) => `.c${index}{fill:${color}}`);
	return `
svg{fill:${foreground};font:14px ui-monospace,Menlo,Consolas,'DejaVu Sans Mono',monospace}
${colors.join('')}
.bold{font-weight:bold}.dim{opacity:.6}.underline{text-decoration:underline}text.inverse{fill:${background}}
`;
}

/** Renders terminal frames as one animated SVG: a filmstrip that a CSS animation steps through. */
export class SvgAnimation {
	/** Maps the markup of each distinct row to its id, so that frames can share rows. */
	readonly #rows = new Map<string, string>();
	readonly #frames: Array<{readonly seconds: number; readonly rowIds: readonly string[]}> = [];

	addFrame(terminal: TestTerminal, seconds: number): void {
		const rowIds = terminal.rows.map((text, y) => {
			const row = drawRow(terminal, text, y);
			const id = this.#rows.get(row) ?? `r${this.#rows.size}`;
			this.#rows.set(row, id);
			return id;
		});
		this.#frames.push({seconds, rowIds});
	}

	toSvg(columns: number, rows: number, theme: keyof typeof palettes = 'dark'): string {
		const {background} = palettes[theme];
		const width = Math.ceil((columns + 2) * cellWidth);
		const height = (rows + 1) * rowHeight;
		const totalSeconds = this.#frames.reduce((sum, {seconds}) => sum + seconds, 0);
		const steps: string[] = [];
		const frames: string[] = [];
		let start = 0;
		for (const {seconds, rowIds} of this.#frames) {
			const x = frames.length * width;
			const uses = rowIds.map((id, y) => `<use href="#${id}" y="${y * rowHeight}"/>`);
			frames.push(`<g transform="translate(${x + cellWidth} ${rowHeight / 2})">${uses.join('')}</g>\n`);
			steps.push(`${round((start / totalSeconds) * 100)}%{transform:translateX(-${x}px)}`);
			start += seconds;
		}

		return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}">
<style>${cssOf(palettes[theme])}#frames{animation:play ${round(totalSeconds)}s step-end infinite}@keyframes play{${steps.join('')}}</style>
<defs>${[...this.#rows].map(([row, id]) => `<g id="${id}">${row}</g>\n`).join('')}</defs>
<rect width="100%" height="100%" rx="8" fill="${background}"/>
<g id="frames">${frames.join('')}</g>
</svg>
`;
	}
}

/**
 * Renders one row, which must not contain wide characters. Explicit text lengths align the columns in any
 * font.
 */
function drawRow(terminal: TestTerminal, text: string, y: number): string {
	const styles = Array.from(text, (_, x) => styleOf(terminal, x, y));
	const starts = styles.flatMap((style, x) => (style === styles[x - 1] ? [] : [x]));
	return starts
		.map((start, index) => {
			const run = text.slice(start, starts[index + 1]);
			const style = styles[start]!;
			const cell = terminal.cell(start, y);
			const fill = cell.isFgRGB() ? ` fill="#${cell.getFgColor().toString(16).padStart(6, '0')}"` : '';
			const draw = (name: string, from: number, {length}: string, rest: string, classes = style) =>
				`<${name} class="${classes}"${fill} x="${round(from * cellWidth)}" ${rest}="${round(length * cellWidth)}"`;
			const box = `${draw('rect', start, run, `height="${rowHeight}" width`, cell.isBgDefault() ? style : `c${cell.getBgColor()}`)}/>`;
			const pieces = Array.from(run.matchAll(/\S+(?: \S+)*/g), ({0: piece, index: offset}) => {
				const escaped = piece.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
				return `${draw('text', start + offset, piece, 'y="13" textLength')}>${escaped}</text>`;
			});
			return (cell.isInverse() || !cell.isBgDefault() ? box : '') + pieces.join('');
		})
		.join('');
}

const round = (value: number): string => String(Math.round(value * 100) / 100);

function styleOf(terminal: TestTerminal, x: number, y: number): string {
	const cell = terminal.cell(x, y);
	const styles = [
		cell.isFgDefault() ? '' : `c${cell.getFgColor()}`,
		cell.isBgDefault() ? '' : 'bar',
		cell.isBold() ? 'bold' : '',
		cell.isDim() ? 'dim' : '',
		cell.isUnderline() ? 'underline' : '',
		cell.isInverse() ? 'inverse' : '',
	];
	return styles.filter(style => style !== '').join(' ');
}
