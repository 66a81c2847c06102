/**
 * Writes a node's directory and backup to the working directory, using the build in the checkout that the
 * first argument names. The process then kills itself.
 */
import {existsSync, readdirSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {pathToFileURL} from 'node:url';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {createApplication} from '../../releases/stored-application.ts';
import {pollUntil} from '../../support/wait.ts';

const entryPoint = pathToFileURL(join(process.argv[2]!, 'dist/source/node/index.js')).href;
const {startNode}: typeof import('../../../source/node/index.ts') = await import(entryPoint);
const [port] = await freePorts(1);
const options = {directory: 'node-directory', address: `127.0.0.1:${port}`};

// Frequent snapshots put the first commands and their ids into a snapshot. The later ones stay in the
// journal.
const first = await startNode({...options, ...createApplication(), found: true, snapshotBytes: 1});
await first.submit(['a', new Date(1)], {id: 'a'});
await first.submit(['b', new Date(2)], {id: 'b'});
const isInSnapshot = () =>
	readdirSync(join(options.directory, 'node')).every(name => !/^snapshot-[123]$/.test(name));
await pollUntil(() => first.submit(['c', new Date(3)]).then(isInSnapshot), 'a snapshot', 100);
await first.stop();

const application = createApplication();
let lastSlot = 0;
const second = await startNode({
	...options,
	...application,
	version: 2,
	apply(command: readonly [string, Date], {slot}) {
		lastSlot = slot;
		return application.apply(command);
	},
});
await pollUntil(() => existsSync(join(options.directory, 'node/before-version-2')), 'the upgrade');
await second.submit(['d', new Date(4)], {id: 'd'});
// The first builds have no `backup`, and only leave the file `before-version-2`.
if (typeof second.backup === 'function') await second.backup('node-backup');
await second.submit(['e', new Date(5)], {id: 'e'});
// The next start compares its replay with the hash in this file.
const results = join(options.directory, 'node/results');
await pollUntil(
	() => JSON.parse(readFileSync(results, 'utf8')).slot >= lastSlot,
	'the hash of the last slot',
);
process.kill(process.pid, 'SIGKILL');
