import {relative} from 'node:path';

/** Files that take less are only counted, so that the table stays short. */
const minListedMs = 5000;

const sumOf = times => times.reduce((sum, {ms}) => sum + ms, 0);
const rowOf = (ms, label) => `${(ms / 1000).toFixed(0).padStart(5)} s  ${label}\n`;

/** A Jest reporter that lists the time of each file at the end of a run, longest first. */
export default class FileTimesReporter {
	onRunComplete(_contexts, {testResults: files}) {
		if (files.length < 2) return;
		const times = files
			.map(({testFilePath, perfStats}) => ({path: relative('.', testFilePath), ms: perfStats.runtime}))
			.toSorted((one, other) => other.ms - one.ms);
		const rows = times.filter(({ms}) => ms >= minListedMs).map(({path, ms}) => rowOf(ms, path));
		const short = times.slice(rows.length);
		if (short.length > 0)
			rows.push(rowOf(sumOf(short), `${short.length} under ${minListedMs / 1000} s each`));
		process.stderr.write(`\nTime of each file:\n${rows.join('')}${rowOf(sumOf(times), 'in total')}`);
	}
}
