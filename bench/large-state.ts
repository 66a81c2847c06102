import {execFileSync} from 'node:child_process';
import {mkdtempSync, rmSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {exitWithUsageError} from '../test/tools/command-line.ts';
import type {SnapshotCost} from './large-state-process.ts';
import {shapes} from './state-shapes.ts';
import {quantile} from './statistics.ts';

/**
 * Large-state benchmark: the cost of one snapshot of `paxos-chat/node`, for a Map of each shape of value. The
 * arguments are sizes, in records. Each run has a new process, because the peak memory of one never falls.
 */
const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [300_000, 1_000_000];
const rounds = 3;

function measure(shape: string, records: number): SnapshotCost {
	const directory = mkdtempSync(join(tmpdir(), 'paxos-chat-large-state-'));
	try {
		const command = [
			'--expose-gc',
			join(import.meta.dirname, 'large-state-process.ts'),
			directory,
			shape,
			`${records}`,
		];
		return JSON.parse(execFileSync(process.execPath, command, {encoding: 'utf8'}));
	} finally {
		rmSync(directory, {recursive: true});
	}
}

const printRow = (...cells: Array<string | number>) =>
	process.stdout.write(`${cells.map(cell => String(cell).padStart(14)).join('')}\n`);

if (!sizes.every(size => Number.isInteger(size) && size >= 1 && size <= 2_000_000))
	exitWithUsageError('bench', 'a number of records must be a whole number from 1 to 2000000');

printRow('shape', 'records', 'snapshot MB', 'CPU ms', 'pause ms', 'MB before', 'peak MB');
for (const records of sizes)
	for (const shape of Object.keys(shapes)) {
		const runs = Array.from({length: rounds}, () => measure(shape, records));
		const median = (name: keyof SnapshotCost) =>
			Math.round(
				quantile(
					runs.map(run => run[name]),
					0.5,
				),
			);
		printRow(
			shape,
			records,
			median('snapshotMb'),
			median('cpuMs'),
			median('pauseMs'),
			median('beforeMb'),
			median('peakMb'),
		);
	}
