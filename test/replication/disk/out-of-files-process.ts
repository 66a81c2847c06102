import {closeSync, openSync} from 'node:fs';
import {dirname} from 'node:path';
import {writeAtomically} from '../../../source/replication/disk/disk.ts';
import {systemDisk} from '../../../source/replication/disk/system-disk.ts';

/** A test process that exhausts its file descriptors, and checks that file operations wait for free ones. */
const [path = ''] = process.argv.slice(2);
const openDescriptors: number[] = [];
/** Opens one more descriptor. Returns false once none is left. */
const openOne = (): boolean => {
	try {
		openDescriptors.push(openSync('/dev/null', 'r'));
		return true;
	} catch {
		return false;
	}
};
// Run each operation once while descriptors are available, to trigger any lazy module loading.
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
