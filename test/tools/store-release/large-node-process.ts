/**
 * Writes the backup of a large node to the working directory, using the build in the checkout that the
 * argument names.
 */
import {readFileSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {pathToFileURL} from 'node:url';
import {gzipSync} from 'node:zlib';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {createLargeApplication} from '../../releases/stored-application.ts';

const entryPoint = pathToFileURL(join(process.argv[2]!, 'dist/source/node/index.js')).href;
const {startNode}: typeof import('../../../source/node/index.ts') = await import(entryPoint);
const [port] = await freePorts(1);
const directory = 'large-node';
const node = await startNode({
	directory,
	address: `127.0.0.1:${port}`,
	...createLargeApplication(),
	found: true,
});

// The results exceed the 16 MiB that are kept for retries, so the last ones displace the first.
for (let number = 0; number < 20; number++) await node.submit(number, {id: `id-${number}`});
await node.backup('large-node-backup');
await node.stop();
writeFileSync('large-node-backup.gz', gzipSync(readFileSync('large-node-backup'), {level: 9}));
for (const path of [directory, 'large-node-backup']) rmSync(path, {recursive: true});
