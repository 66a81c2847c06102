import {statSync} from 'node:fs';
import {join} from 'node:path';
import {monitorEventLoopDelay} from 'node:perf_hooks';
import {setTimeout as sleep} from 'node:timers/promises';
import {freePorts} from '../source/demo/harness/cluster-files.ts';
import {startNode} from '../source/node/index.ts';
import {type Shape, shapes} from './state-shapes.ts';

/** The result that this process prints for large-state.ts. `beforeMb` and `peakMb` are resident memory. */
export type SnapshotCost = Readonly<
	Record<'snapshotMb' | 'cpuMs' | 'pauseMs' | 'beforeMb' | 'peakMb', number>
>;

const [directory = '', shape, records] = process.argv.slice(2);
const [port] = await freePorts(1);
let jobs = new Map<string, unknown>();
const node = await startNode({
	directory,
	address: `127.0.0.1:${port}`,
	found: true,
	apply(count: number) {
		const {records, create} = shapes[shape as Shape];
		// A copy has flat strings, like the values that arrive in commands.
		for (let id = 0; id < count / records; id++) jobs.set(`job-${id}`, structuredClone(create(id)));
	},
	snapshot: () => jobs,
	restore(state) {
		jobs = state;
	},
	log() {},
});
await node.submit(Number(records));
gc!();

const delay = monitorEventLoopDelay({resolution: 1});
delay.enable();
while (delay.count === 0) await sleep(1);
const beforeMb = process.memoryUsage.rss() / 1e6;
// A backup takes the same snapshot as a checkpoint, but on request.
const path = join(directory, 'backup');
const cpuBefore = process.cpuUsage();
await node.backup(path);
const {user, system} = process.cpuUsage(cpuBefore);
await node.stop();
const cost: SnapshotCost = {
	snapshotMb: statSync(path).size / 1e6,
	cpuMs: (user + system) / 1000,
	pauseMs: delay.max / 1e6,
	beforeMb,
	peakMb: (process.resourceUsage().maxRSS * 1024) / 1e6,
};
process.stdout.write(JSON.stringify(cost));
