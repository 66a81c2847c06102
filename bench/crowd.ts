import {fork} from 'node:child_process';
import {once} from 'node:events';
import {setTimeout as pause} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';
import {Client} from '../source/chat/client/client.ts';
import {newCredentials} from '../source/chat/model/people/credentials.ts';
import {BenchCluster} from './cluster.ts';

/**
 * Fan-out benchmark: one author sends five messages per second to thousands of readers on the same replica.
 * Measures the acknowledgement latency, the delivery latency and that replica's memory. The argument is the
 * number of readers.
 */
const readers = Number(process.argv[2] ?? 10_000);
/** Messages sent before the measurement, so that the rate limiter treats the author as a regular. */
const earlierLines = 8;
const lines = 300;
const lineMs = 200;

const bench = await BenchCluster.launch({open: true, connections: readers + 500});
const client = new Client({cluster: bench.cluster, credentials: newCredentials()});
const session = client.session('speaker');
for (let count = 0; count < earlierLines; count++) await session.submit('hello');
const [memoryBefore] = await bench.peakMemory();
const start = performance.now();
const script = fileURLToPath(new URL('reader-process.ts', import.meta.url));
const crowd = fork(script, [bench.configPath, String(readers), String(earlierLines + lines)]);
await once(crowd, 'message');
const joined = performance.now() - start;

const delivered: number[] = [];
const isComplete = new Promise(resolve => {
	crowd.on('message', ms => (ms === 'complete' ? resolve(true) : delivered.push(Number(ms))));
});
const acknowledged: number[] = [];
for (let count = 0; count < lines; count++) {
	const sent = performance.now();
	void session.submit('hello').then(() => acknowledged.push(performance.now() - sent));
	await pause(lineMs);
}

const haveAll = await Promise.race([isComplete, pause(30_000, false)]);
const print = (text: string) => process.stdout.write(`${text}\n`);
const printTimes = (name: string, times: number[]) => {
	times.sort((one, other) => one - other);
	const at = (share: number) => Math.round(times[Math.floor(times.length * share)]!);
	print(`${name}: p50 ${at(0.5)} ms, p99 ${at(0.99)} ms`);
};
print(`${readers} readers joined in ${Math.round(joined / 1000)} s`);
printTimes('acknowledged', acknowledged);
printTimes('delivered', delivered);
print(haveAll ? 'each reader has all lines, in order' : 'LINES ARE MISSING');
const [memory] = await bench.peakMemory();
print(`memory: ${memory} MB, ${((1000 * (memory! - memoryBefore!)) / readers).toFixed(1)} kB per reader`);
crowd.kill();
client.close();
await bench.cleanUp();
process.exit(haveAll ? 0 : 1);
