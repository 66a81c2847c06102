import {spawn} from 'node:child_process';
import {mkdtemp, readFile, rm} from 'node:fs/promises';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {text} from 'node:stream/consumers';
import {setTimeout as sleep} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';
import {TestTerminal} from '../test/support/terminal.ts';
import {BenchCluster} from './cluster.ts';
import {quantile} from './statistics.ts';

/**
 * Benchmark of the TUI in a 120x36 pseudo terminal with three real replicas. Measures the time to the first
 * frame, key latency under load, CPU and memory use, and output volume. The argument is the duration of the
 * load in seconds.
 */
const loadSeconds = Number(process.argv[2] ?? 60);
const monitorSeconds = 10;
const messagesPerSecond = 1000;
const keyCount = 100;
const pageCount = 50;

const bench = await BenchCluster.launch();
const home = await mkdtemp(join(tmpdir(), 'paxos-chat-screen-'));
const screenArguments = ['--config', bench.configPath, '--nick', 'bench'];
const heapFile = join(home, 'heap');
const heapWatchEnvironment = {
	HEAP_FILE: heapFile,
	NODE_OPTIONS: `--import ${new URL('./heap-watch.ts', import.meta.url).href}`,
};
const openScreen = (more: Record<string, string> = {}, command: readonly string[] = []) =>
	new TestTerminal([...command, ...screenArguments], {cwd: home, environment: more});
const results: Array<readonly [name: string, measured: string, budget: string]> = [];

try {
	const first = await measureFirstFrame();
	results.push(['first frame', `${first.ms} ms, ${first.cpuMs} ms of CPU time`, '< 800 ms']);
	// Measure idle CPU without heap-watch, whose garbage collections would distort it.
	const idle = openScreen();
	await idle.waitUntil(/up 3\/3/);
	// V8 collects the garbage of the start only after several seconds, and the screen changes once a minute.
	const settling = await measureCpuPercent(idle, 20);
	results.push(['idle, first 20 s', `${settling.toFixed(1)} % of a core`, '']);
	results.push([
		'idle, next minute',
		`${(await measureCpuPercent(idle, 60)).toFixed(2)} % of a core`,
		'< 1 %',
	]);
	await idle.dispose();
	const monitor = openScreen({}, ['monitor']);
	const screen = openScreen(heapWatchEnvironment);
	await screen.waitUntil(/up 3\/3/);
	await monitor.waitUntil(/up 3\/3/);
	const stop = startLoad();
	await sleep(10_000); // Let the message store fill to capacity.
	// Under load, every number on the monitor changes between two frames.
	const updates = {frames: frameCount(monitor), share: await measureCpuPercent(monitor, monitorSeconds)};
	const perSecond = (frameCount(monitor) - updates.frames) / monitorSeconds;
	results.push([
		'monitor',
		`${updates.share.toFixed(1)} % of a core, ${perSecond.toFixed(1)} frames/s`,
		'< 15 %, 5 frames/s',
	]);
	await monitor.dispose();
	const warmupSamples = (await readHeapMegabytes()).length;
	const bytes = screen.rawOutput.length;
	const [share, echoes] = await Promise.all([measureCpuPercent(screen, loadSeconds), measureEchoMs(screen)]);
	const rate = await stop();
	const written = (screen.rawOutput.length - bytes) / loadSeconds / 1000;
	results.push(['load', `${Math.round(rate)} messages/s arrived`, `${messagesPerSecond}`]);
	results.push(['key to echo, p50', `${quantile(echoes, 0.5).toFixed(0)} ms`, '']);
	results.push(['key to echo, p95', `${quantile(echoes, 0.95).toFixed(0)} ms`, '< 50 ms']);
	results.push(['under load', `${share.toFixed(1)} % of a core`, '']);
	results.push(['written', `${written.toFixed(1)} kB/s`, '< 100 kB/s']);
	const heaps = (await readHeapMegabytes()).slice(warmupSamples);
	const growth = heaps.at(-1)! - heaps[0]!;
	results.push(['heap grew by', `${growth.toFixed(1)} MB in ${loadSeconds} s`, '< 10 MB']);
	const pageUps = await measurePageUpMs(screen);
	results.push(['page up, p50', `${quantile(pageUps, 0.5).toFixed(0)} ms`, '']);
	results.push(['page up, p95', `${quantile(pageUps, 0.95).toFixed(0)} ms`, '< 50 ms']);
	results.push(['overflowing rows', `${screen.overflowCount} in ${frameCount(screen)} frames`, '0']);
	await screen.dispose();
} finally {
	await bench.cleanUp();
	await rm(home, {recursive: true, force: true});
}

for (const [name, measured, budget] of results)
	process.stdout.write(`${name.padEnd(20)}${measured.padEnd(38)}${budget}\n`);
process.exit(0);

/** Measures the time from exec to the prompt, as the median of seven starts. */
async function measureFirstFrame(): Promise<{readonly ms: number; readonly cpuMs: number}> {
	const times: number[] = [];
	const cpuTimes: number[] = [];
	for (let round = 0; round < 7; round++) {
		const start = performance.now();
		const screen = openScreen();
		await screen.waitUntil(/bench>/);
		times.push(performance.now() - start);
		cpuTimes.push(screen.cpuMs);
		// Not SIGKILL, because the compile cache is written at exit.
		screen.kill('SIGTERM');
		await screen.waitForExit();
		await screen.dispose();
	}

	return {ms: Math.round(quantile(times, 0.5)), cpuMs: quantile(cpuTimes, 0.5)};
}

/** Counts frames by their synchronized updates. */
function frameCount({rawOutput}: TestTerminal): number {
	return rawOutput.split('\u001b[?2026h').length - 1;
}

/** Time until a typed letter is on the screen, measured throughout the load. */
async function measureEchoMs(screen: TestTerminal): Promise<readonly number[]> {
	const times: number[] = [];
	for (let count = 0; count < keyCount; count++) {
		await sleep((loadSeconds * 1000) / keyCount - 60);
		const letter = String.fromCharCode(97 + (count % 26));
		const start = performance.now();
		screen.write(letter);
		await screen.waitUntil(new RegExp(`bench> ${letter}`));
		times.push(performance.now() - start);
		screen.write('\u007f');
		await sleep(50);
	}

	return times;
}

/** Time until the previous page is on the screen, in a chat of thousands of messages without load. */
async function measurePageUpMs(screen: TestTerminal): Promise<readonly number[]> {
	const times: number[] = [];
	const below = (text: string) => Number(/↓ (\d+)\+? more/.exec(text)?.[1] ?? 0);
	for (let count = 0; count < pageCount; count++) {
		const before = below(screen.text);
		const start = performance.now();
		screen.write('\u001b[5~');
		await screen.waitUntil(text => below(text) > before);
		times.push(performance.now() - start);
		await sleep(50);
	}

	return times;
}

/**
 * Starts a constant load. The returned function stops it and resolves with the acknowledged messages per
 * second.
 */
function startLoad(): () => Promise<number> {
	const script = fileURLToPath(new URL('steady-load-process.ts', import.meta.url));
	const load = spawn(process.execPath, [script, bench.configPath, String(messagesPerSecond)], {
		stdio: ['ignore', 'pipe', 'inherit'],
	});
	return async () => {
		load.kill('SIGTERM');
		return Number(await text(load.stdout));
	};
}

/** CPU use of a process with all threads, in percent of one core. */
async function measureCpuPercent(screen: TestTerminal, seconds: number): Promise<number> {
	const before = screen.cpuMs;
	await sleep(seconds * 1000);
	return (screen.cpuMs - before) / seconds / 10;
}

async function readHeapMegabytes(): Promise<readonly number[]> {
	return (await readFile(heapFile, 'utf8')).trim().split('\n').map(Number);
}
