import {mkdtemp, rm} from 'node:fs/promises';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {Client} from '../source/chat/client/client.ts';
import {newCredentials} from '../source/chat/model/people/credentials.ts';
import type {ReplicaId} from '../source/consensus/index.ts';
import {ClusterFiles} from '../source/demo/harness/cluster-files.ts';
import {TestCluster} from '../source/demo/harness/test-cluster.ts';
import {TcpProxies} from '../test/soak/harness/tcp-proxies.ts';

/**
 * Wide-area benchmark: every replica is at a site of its own, behind proxies that delay its links to the
 * others. One client sends one message at a time to the replica at its site, without added delay. The
 * argument is the round trip between sites in milliseconds.
 */
const roundTripMs = Number(process.argv[2] ?? 80);
const warmUpMessages = 20;
const measuredMessages = 100;
const text = 'x'.repeat(100);

/** Resolves with the sorted latencies, in milliseconds, of a client at the site of replica `via`. */
async function measureClient({cluster, secret}: ClusterFiles, via: ReplicaId): Promise<readonly number[]> {
	const client = new Client({cluster, via, credentials: {...newCredentials(), secret}});
	try {
		const session = client.session(`site${via}`);
		const latencies: number[] = [];
		while (latencies.length < warmUpMessages + measuredMessages) {
			const start = performance.now();
			const result = await session.submit(text);
			latencies.push(performance.now() - start);
			if (result.status !== 'ok') throw new Error(`a message was not acknowledged: ${result.reason}`);
			if (client.store.getSnapshot().connection.replica !== via)
				throw new Error(`the client has left replica ${via}`);
		}

		return latencies.slice(warmUpMessages).sort((one, other) => one - other);
	} finally {
		client.close();
	}
}

async function measureCluster(f: number, directory: string): Promise<void> {
	const options = {f, proxies: new TcpProxies({delayMs: roundTripMs / 2})};
	const files = await ClusterFiles.create(options, directory);
	const cluster = new TestCluster(options, files, {log: () => {}});
	try {
		await cluster.start();
		const leader = await cluster.waitForLeader();
		const sites = {"the leader's site": leader, 'another site': (leader + 1) % cluster.replicaCount};
		for (const [site, via] of Object.entries(sites)) {
			const latencies = await measureClient(files, via);
			if (cluster.leader !== leader) throw new Error('the leader changed during the measurement');
			const at = (share: number) => latencies[Math.floor(latencies.length * share)]!;
			const cells = [roundTripMs, at(0.5).toFixed(1), at(0.9).toFixed(1), (at(0.5) / roundTripMs).toFixed(2)];
			printRow(`${cluster.replicaCount} replicas, client at ${site}`, ...cells);
		}
	} finally {
		await cluster.close();
	}
}

function printRow(name: string, ...cells: Array<string | number>): void {
	process.stdout.write(`${name.padEnd(40)}${cells.map(cell => String(cell).padStart(18)).join('')}\n`);
}

if (!(roundTripMs >= 2 && roundTripMs <= 400)) {
	process.stderr.write('the round trip must be a number of milliseconds from 2 to 400\n');
	process.exit(2);
}

const root = await mkdtemp(join(tmpdir(), 'paxos-chat-wide-area-'));
try {
	printRow('', 'round trip ms', 'p50 ms', 'p90 ms', 'p50 / round trip');
	for (const f of [1, 2]) await measureCluster(f, join(root, `f-${f}`));
} finally {
	await rm(root, {recursive: true});
}
