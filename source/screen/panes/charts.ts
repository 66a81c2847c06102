import {glyphs} from '../text/glyphs.ts';

/** Draws the last `width` values as one bar character each, scaled to the maximum. */
export function sparkline(values: readonly number[], width: number): string {
	const bars = Array.from(glyphs.bars);
	const shown = values.slice(-width);
	const max = Math.max(1, ...shown);
	return shown
		.map(value => bars[Math.min(bars.length - 1, Math.ceil((value / max) * (bars.length - 1)))])
		.join('');
}

/** Draws a bar chart `height` rows high, top row first. Every positive value gets a visible bar. */
export function barChart(
	values: readonly number[],
	height: number,
	barWidth = 1,
	gap = 0,
): readonly string[] {
	const bars = Array.from(glyphs.bars);
	const max = Math.max(1, ...values);
	const levels = height * bars.length;
	return Array.from({length: height}, (_, index) => {
		const below = (height - 1 - index) * bars.length;
		return values
			.map(value => {
				const level = value <= 0 ? 0 : Math.max(1, Math.round((value / max) * levels));
				const bar = level <= below ? ' ' : bars[Math.min(bars.length, level - below) - 1]!;
				return bar.repeat(barWidth) + ' '.repeat(gap);
			})
			.join('');
	});
}

/** Reduces `values` to at most `width` points by averaging groups of `each` consecutive values. */
export function downsample(
	values: readonly number[],
	width: number,
): {values: readonly number[]; each: number} {
	const each = Math.max(1, Math.ceil(values.length / Math.max(1, width)));
	const means = Array.from({length: Math.ceil(values.length / each)}, (_, index) => {
		const part = values.slice(index * each, (index + 1) * each);
		return part.reduce((sum, value) => sum + value, 0) / part.length;
	});
	return {values: means, each};
}
