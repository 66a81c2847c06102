import {appendFileSync} from 'node:fs';
import {setFlagsFromString} from 'node:v8';
import {runInNewContext} from 'node:vm';

/**
 * When preloaded into a program, this module forces a garbage collection every five seconds and appends the
 * used heap size in MB to the file named by HEAP_FILE.
 */
const path = process.env.HEAP_FILE;
if (path !== undefined) {
	setFlagsFromString('--expose-gc');
	const collectGarbage = runInNewContext('gc') as () => void;
	setInterval(() => {
		collectGarbage();
		appendFileSync(path, `${process.memoryUsage().heapUsed / 1_000_000}\n`);
	}, 5000).unref();
}
