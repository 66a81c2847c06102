/**
 * Returns the smallest value that is at least as large as this share of the values, or NaN if there are none.
 */
export function quantile(values: readonly number[], share: number): number {
	const sorted = Float64Array.from(values).sort();
	return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? Number.NaN;
}

export const mean = (values: readonly number[]): number =>
	values.reduce((sum, value) => sum + value, 0) / values.length;

/** Formats the median and the range of the ratios of two series, each ratio taken within one round. */
export function formatRatios(own: readonly number[], other: readonly number[]): string {
	const ratios = own.map((value, round) => value / other[round]!);
	const [median, least, most] = [0.5, 0, 1].map(share => quantile(ratios, share).toFixed(2));
	return `${median} (${least} to ${most})`;
}
