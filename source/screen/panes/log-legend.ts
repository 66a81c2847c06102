import {glyphs} from '../text/glyphs.ts';
import {type Row, rowWidth, span} from '../text/text-rows.ts';

/**
 * How each state of a slot on a replica is shown, in the order of the legend, which uses the shorter
 * `legend`. Green is applied, yellow is waiting and red is missing.
 */
export const looks = {
	applied: {label: 'applied', legend: 'applied', tone: 'good'},
	decidedSlot: {label: 'decided, waits', legend: 'decided', tone: 'warn'},
	hole: {label: 'HOLE', legend: 'hole', tone: 'bad'},
	noOp: {label: 'no-op', legend: 'no-op', tone: 'accent'},
	accepted: {label: 'accepted', legend: 'accepted', tone: 'plain'},
	nothing: {label: 'nothing reported', legend: 'none', tone: 'dim'},
	unknown: {label: 'unknown', legend: 'unknown', tone: 'dim'},
	compacted: {label: 'older, on disk', legend: 'on disk', tone: 'dim'},
} as const;
export type CellState = keyof typeof looks;

/** Explains the symbols of the log. If `width` is too small for all, those that are not `shown` give way. */
export function legendRow(shown: ReadonlySet<CellState>, width: number): Row {
	const rowOf = (states: readonly CellState[]): Row =>
		states.flatMap((state, index) => [
			...(index === 0 ? [] : [span('  ')]),
			span(`${glyphs[state]} ${looks[state].legend}`, state === 'hole' && shown.has(state) ? 'bad' : 'dim'),
		]);
	let states = Object.keys(looks) as readonly CellState[];
	for (const unused of states.filter(state => !shown.has(state)).reverse())
		if (rowWidth(rowOf(states)) > width) states = states.filter(state => state !== unused);
	return rowOf(states);
}
