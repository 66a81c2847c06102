import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {setTimeout as pause} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';
import {Client} from '../source/chat/client/client.ts';
import {newCredentials} from '../source/chat/model/people/credentials.ts';
import {BenchCluster} from './cluster.ts';

/**
 * Denial-of-service benchmark: an unauthenticated attacker hits an open TLS cluster from 16 source addresses.
 * For each attack, measures the latency seen by a regular user with eight earlier messages, and each
 * replica's memory.
 */
const attacks = ['pings', 'fragments', 'unfinished', 'sessions', 'presence', 'connections', 'texts'];
const secondsOfAttack = 15;

const strangerPath = fileURLToPath(new URL('stranger-process.ts', import.meta.url));
const bench = await BenchCluster.launch({open: true, tls: true});
const client = new Client({cluster: bench.cluster, credentials: newCredentials(), subscribeFrom: {after: 0}});
const session = client.session('regular');
for (let count = 0; count < 8; count++) await session.submit('hello');

async function measure(): Promise<readonly number[]> {
	const latencies: number[] = [];
	const end = performance.now() + 1000 * secondsOfAttack;
	while (performance.now() < end) {
		const start = performance.now();
		const {status} = await session.submit('hello');
		if (status !== 'ok') throw new Error(`a message was not acknowledged: ${status}`);
		latencies.push(performance.now() - start);
		await pause(20);
	}

	return latencies.sort((one, other) => one - other);
}

const printRow = (...cells: ReadonlyArray<string | number>) =>
	process.stdout.write(`${cells.map(cell => String(cell).padEnd(14)).join('')}\n`);
printRow('attack', 'messages', 'p50 ms', 'p99 ms', 'MB');
for (const name of ['none', ...attacks]) {
	const stranger = spawn(process.execPath, [strangerPath, bench.configPath, name], {stdio: 'ignore'});
	const latencies = await measure();
	const at = (share: number) => Math.round(latencies[Math.floor(latencies.length * share)]!);
	printRow(name, latencies.length, at(0.5), at(0.99), (await bench.peakMemory()).join(' '));
	if (stranger.exitCode !== null) continue;
	stranger.kill('SIGTERM');
	await once(stranger, 'exit');
}

client.close();
const haveAllSurvived = (await bench.pids()).length === bench.cluster.replicas.length;
if (!haveAllSurvived) process.stderr.write(`a replica has stopped:\n${bench.log}`);
await bench.cleanUp();
process.exit(haveAllSurvived ? 0 : 1);
