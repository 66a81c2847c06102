import {closeSync, openSync} from 'node:fs';
import {dirname} from 'node:path';
import {writeAtomically} from '../../../source/replication/disk/disk.ts';
import {systemDisk} from '../../../source/replication/disk/system-disk.ts';

/** Uses up its file descriptors, and checks that file operations wait until some are free again. */
const [path = ''] = process.argv.slice(2);
const openDescriptors: number[] = [];
/** False once no descriptor is left. */
const openOne = (): boolean => {
	try {
		openDescriptors.push(openSync('/dev/null', 'r'));
		return true;
	} catch {
		return false;
	}
};
// Run once with free descriptors, so that modules that load lazily are loaded.
const operations: ReadonlyArray<() => Promise<unknown>> = [
	() => writeAtomically(path, 'written', systemDisk),
	() => systemDisk.list(dirname(path)),
	() => systemDisk.read(path),
];
for (const run of operations) await run();
while (openOne());
let finishedCount = 0;
const results = operations.map(async run => {
	await run();
	finishedCount++;
});
await new Promise(resolve => setTimeout(resolve, 300));
process.stdout.write(finishedCount === 0 ? 'all operations wait' : `${finishedCount} did not wait`);
for (const fd of openDescriptors) closeSync(fd);
await Promise.all(results);
process.stdout.write(', then all finish');
