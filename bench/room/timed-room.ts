import {setTimeout as sleep} from 'node:timers/promises';
import {cpuMsOf} from '../process-usage.ts';
import {quantile} from '../statistics.ts';
import {messageBytes, type RunRequest} from '../timed-run.ts';

/** The time between the first write and the start of the measurement. */
const leadInMs = 3000;
/** One in this many deliveries is timed, so that the measurement costs the readers little. */
const sampleInterval = 7;
/** How many people arrive at once. */
const arrivals = 16;

/**
 * A room in which everybody writes and reads. At 0 `linesPerSecond` each, people write as fast as they can.
 */
export type Room = {readonly people: number; readonly linesPerSecond: number};

export type RoomResult = {
	/** Acknowledged messages per second. */
	readonly written: number;
	/** The messages per second that the slowest reader has received. */
	readonly delivered: number;
	/** The time from a write to its arrival at a reader. */
	readonly delayMs: {readonly p50: number; readonly p99: number};
	/** CPU time per written message, of all servers together and of the process of all clients. */
	readonly cpuMicroseconds: {readonly servers: number; readonly clients: number};
};

/** One person's connection. `write` resolves with the acknowledgement. */
type Person = {write(text: string): Promise<unknown>; leave(): unknown};

/** Connects the person with this number, who from then on gets every new text. */
type Arrive = (index: number, onText: (text: string) => void) => Promise<Person>;

/** Answers each request of the parent process with a `RoomResult`. Everybody leaves between two runs. */
export function serveRooms(arrive: Arrive): void {
	process.on('message', async (request: RunRequest<Room>) => process.send!(await measure(arrive, request)));
	process.once('disconnect', () => process.exit(0));
	process.send!('ready');
}

async function measure(arrive: Arrive, {load, seconds, pids}: RunRequest<Room>): Promise<RoomResult> {
	const received = new Array<number>(load.people).fill(0);
	const delays: number[] = [];
	const people: Person[] = [];
	const arriveAs = (index: number) =>
		arrive(index, text => {
			if (++received[index]! % sampleInterval === 0) delays.push(performance.now() - Number.parseFloat(text));
		});
	while (people.length < load.people) {
		const length = Math.min(arrivals, load.people - people.length);
		people.push(...(await Promise.all(Array.from({length}, (_, index) => arriveAs(people.length + index)))));
	}

	let written = 0;
	const stop = new AbortController();
	const writing = people.map((person, index) =>
		keepWriting(person, load.linesPerSecond, index / load.people, stop.signal, () => written++),
	);
	const sampleAfter = async (ms: number) => {
		await sleep(ms);
		return {
			ms: performance.now(),
			written,
			delivered: Math.min(...received),
			delays: delays.length,
			servers: pids.reduce((sum, pid) => sum + cpuMsOf(pid), 0),
			clients: cpuMsOf(process.pid),
		};
	};
	const start = await sampleAfter(leadInMs);
	const end = await sampleAfter(1000 * seconds);
	stop.abort();
	await Promise.all(writing);
	await Promise.all(people.map(person => person.leave()));

	const ratio = (of: keyof typeof start, to: keyof typeof start) =>
		(1000 * (end[of] - start[of])) / (end[to] - start[to]);
	const measured = delays.slice(start.delays, end.delays);
	return {
		written: ratio('written', 'ms'),
		delivered: ratio('delivered', 'ms'),
		delayMs: {p50: quantile(measured, 0.5), p99: quantile(measured, 0.99)},
		cpuMicroseconds: {servers: ratio('servers', 'written'), clients: ratio('clients', 'written')},
	};
}

/** Writes one line at a time, each with its time. `phase`, from 0 to 1, spreads the people's lines evenly. */
async function keepWriting(
	person: Person,
	linesPerSecond: number,
	phase: number,
	signal: AbortSignal,
	onWritten: () => void,
): Promise<void> {
	const start = performance.now();
	const stopped = new Promise(resolve => signal.addEventListener('abort', resolve));
	for (let line = 0; ; line++) {
		if (linesPerSecond > 0) {
			const dueAt = start + (1000 * (line + phase)) / linesPerSecond;
			await Promise.race([sleep(Math.max(0, dueAt - performance.now())), stopped]);
		}

		if (signal.aborted) return;
		await person.write(`${performance.now().toFixed(1)} `.padEnd(messageBytes, 'x'));
		onWritten();
	}
}
