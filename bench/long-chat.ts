import {Client} from '../source/chat/client/client.ts';
import {targetOf} from '../source/chat/model/state/rooms.ts';
import type {Original, Reference, Target} from '../source/chat/model/state/types.ts';
import {runLoad} from '../source/load/load-generator.ts';
import {BenchCluster} from './cluster.ts';
import {readCredentials} from './credentials.ts';
import {LogWriter} from './log-writer.ts';

/**
 * Benchmark of a long chat, three million messages by default. Measures the time from startup to the first
 * acknowledgement, the time to load the latest page, the speed of a search in each kind of data, and the
 * replicas' memory, also under load.
 */
const messages = Number(process.argv[2] ?? 3_000_000);
const people = 500;
const rooms = ['#main', '#ops', '#dev', '#random'];
const firstText = 'needle';
const english = 'the release is ready and somebody has to look at that test again before it leaves';
const russian = 'выпуск готов и кто-то должен ещё раз посмотреть на тот тест до отправки';
const chinese = '版本 已经 准备 好了 有人 需要 在 发布 之前 再 看看 那个 测试';
const german = 'die Änderung ist fertig und jemand müsste den Test vorher noch prüfen 👍';

/**
 * The parts of the chat, which are equally long. Where `isAmended`, one message in 100 is edited and five get
 * a reaction. `absent` is a word that no message contains.
 */
const parts = [
	{name: 'English', sentences: [english], isAmended: false, absent: 'zebra'},
	{name: 'English with edits', sentences: [english], isAmended: true, absent: 'zebra'},
	{name: 'Cyrillic with edits', sentences: [russian], isAmended: true, absent: 'зебра'},
	{
		name: 'four languages with edits',
		sentences: [english, russian, chinese, german],
		isAmended: true,
		absent: 'zebra',
	},
].map(part => ({...part, vocabularies: part.sentences.map(sentence => sentence.split(' ')), bytes: 0}));
const partMessages = Math.ceil(messages / parts.length);

/** Returns the amendment at a position, if there is one. Every fifth edit is far from its message. */
function amendmentAt(position: number): Reference | undefined {
	if (position % 20 === 10) return {kind: 'react', position: position - 2, emoji: '+1'};
	if (position % 100 !== 0) return undefined;
	return {kind: 'edit', position: position - (position % 500 === 0 && position > 1903 ? 1903 : 1)};
}

/** Writes a chat log with one message of 20 words per slot. */
function writeLog(path: string): void {
	const log = new LogWriter(path, people);
	const originalAt = (position: number): Original => {
		const {client, nick} = log.authors[position % people]!;
		return {author: client, nick, room: rooms[position % rooms.length]!, readers: null};
	};
	for (let position = 1; position <= messages; position++) {
		const part = parts[Math.floor((position - 1) / partMessages)]!;
		const words = part.vocabularies[Math.floor(position / 7) % part.vocabularies.length]!;
		const text = Array.from({length: 20}, (_, at) => words[(position * (at + 3)) % words.length]).join(' ');
		const reference = part.isAmended ? amendmentAt(position) : undefined;
		const index = (reference?.kind === 'edit' ? reference.position : position) % people;
		const target: Target | undefined = reference ? {reference} : targetOf(rooms[position % rooms.length]!);
		part.bytes += log.add(log.authors[index]!, {
			text: position === 1 ? firstText : reference?.kind === 'react' ? '' : text,
			...(target && {target}),
			...(reference && {original: originalAt(reference.position)}),
		});
	}

	log.flush();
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

// Search the parts in turn, and keep the best of several rounds, so that other load affects them equally.
const speeds = parts.map(() => 0);
for (let round = 0; round < 5; round++)
	for (const [index, {absent, bytes}] of parts.entries()) {
		const range = {after: index * partMessages, before: Math.min(messages, (index + 1) * partMessages) + 1};
		start = performance.now();
		await reader.read({...range, text: absent, limit: 1});
		speeds[index] = Math.max(speeds[index]!, bytes / 1000 / (performance.now() - start));
	}

for (const [index, {name}] of parts.entries()) {
	const ratio = (speeds[index]! / speeds[0]!).toFixed(2);
	process.stdout.write(`search in ${name}: ${Math.round(speeds[index]!)} MB/s, ${ratio} of English\n`);
}

start = performance.now();
const load = {
	messages: Math.ceil(messages / 20),
	clients: 64,
	messageBytes: 100,
	nick: 'bench',
	timeoutMs: 30_000,
};
await runLoad({cluster: bench.cluster, credentials, ...load});
await print(`${load.messages} more messages`, start);
client.close();
reader.close();
await bench.cleanUp();
process.exit(0);
