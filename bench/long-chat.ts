import {appendFileSync} from 'node:fs';
import {Client} from '../source/chat/client/client.ts';
import {defaults} from '../source/chat/cluster.ts';
import {ReplicatedState} from '../source/chat/state/replicated-state.ts';
import {runLoad} from '../source/load/load-generator.ts';
import {BenchCluster} from './cluster.ts';
import {readCredentials} from './credentials.ts';

/**
 * Benchmark of a long chat, three million messages by default. Measures the time from startup to the first
 * acknowledgement, the time to load the latest page, the time to search back to the first message, and the
 * replicas' memory, also under load.
 */
const messages = Number(process.argv[2] ?? 3_000_000);
const people = 500;
const words = 'the release is ready and somebody has to look at that test again before it leaves'.split(' ');
const firstText = 'needle';

/** Writes a chat log with one message per slot and about 230 bytes per line. */
function writeLog(path: string): void {
	const chat = new ReplicatedState(defaults);
	const sessions = Array.from({length: people}, (_, index) => ({
		client: index.toString(16).padStart(32, '0'),
		nick: `person${index}`,
	}));
	let lines = '';
	for (let slot = 1; slot <= people + messages; slot++) {
		const index = (slot - 1) % people;
		const round = Math.floor((slot - 1) / people);
		const text = Array.from({length: 20}, (_, at) => words[(slot * (at + 3)) % words.length]).join(' ');
		const request =
			round === 0
				? {type: 'openSession' as const, nonce: `nonce${slot}`}
				: {
						type: 'message' as const,
						session: index + 1,
						sequence: round,
						text: slot === people + 1 ? firstText : text,
					};
		lines += chat.apply(slot, {at: slot, requests: [{...sessions[index]!, ...request}]}).logText;
		if (lines.length < 1_000_000 && slot < people + messages) continue;
		appendFileSync(path, lines);
		lines = '';
	}
}

const bench = await BenchCluster.launch({}, {writeLog});
const print = async (what: string, start: number) => {
	const memory = (await bench.peakMemory()).join(' ');
	process.stdout.write(`${what}: ${Math.round(performance.now() - start)} ms, memory ${memory} MB\n`);
};
await bench.run(['stop']);
let start = performance.now();
bench.start(['cluster']);
const credentials = await readCredentials(bench.configPath);
const client = new Client({cluster: bench.cluster, credentials});
await client.session('newcomer').submit('hello');
await print('start to the first acknowledgement', start);

start = performance.now();
const reader = new Client({cluster: bench.cluster, credentials, via: 1});
await reader.read({limit: 200});
await print('first page of a new client', start);

start = performance.now();
const [found] = await reader.read({text: firstText, limit: 1});
if (found?.position !== 1) throw new Error('the first message was not found');
await print('search to the first message', start);

start = performance.now();
const load = {messages: 150_000, clients: 64, messageBytes: 100, nick: 'bench', timeoutMs: 30_000};
await runLoad({cluster: bench.cluster, credentials, ...load});
await print(`${load.messages} more messages`, start);
client.close();
reader.close();
await bench.cleanUp();
process.exit(0);
