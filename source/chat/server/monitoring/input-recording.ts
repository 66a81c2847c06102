import {createHash} from 'node:crypto';
import {appendFileSync, closeSync, createReadStream, fstatSync, openSync, readSync, writeSync} from 'node:fs';
import {createInterface} from 'node:readline';
import {UserError} from '../../../common/errors.ts';
import type {Logger} from '../../../common/logger.ts';
import type {Configuration, ReplicaOptions, ReplicaStatus, Slot} from '../../../consensus/index.ts';
import {Replica} from '../../../consensus/index.ts';
import type {StepObserver} from '../../../replication/index.ts';
import {requestFunctions} from '../../state/requests.ts';
import type {ChatInput, ChatJournalEntry, ChatOutput, Request} from '../../state/types.ts';

/**
 * A recording is a file of JSON lines (`replica --trace`). It has the initial state of each run of a replica,
 * then every input of the core with a digest of all outputs until then. The core is deterministic, so the
 * same inputs give the same outputs.
 *
 *   {"trace":3,"options":…,"snapshot":…,"entries":[…]}   start of a run
 *   {"input":…,"digest":"16 hex digits"}
 *   {"input":…,"broken":"…"}                             an invariant was violated: end of the run
 */
type RunStart = {
	readonly trace: 3;
	readonly options: ReplicaOptions;
	readonly snapshot: SnapshotStart;
	readonly entries: readonly ChatJournalEntry[];
};
type SnapshotStart = {readonly slot: Slot; readonly configuration: Configuration};
type RecordedStep = {readonly input: ChatInput; readonly digest?: string; readonly broken?: string};

/** JSON has no Infinity, so this string represents it in the timeouts that can be turned off. */
const infinity = 'never';
const encode = (line: RunStart | RecordedStep): string =>
	`${JSON.stringify(line, (_key, value: unknown) => (value === Number.POSITIVE_INFINITY ? infinity : value))}\n`;
const decodeTicks = (ticks: number | typeof infinity): number =>
	ticks === infinity ? Number.POSITIVE_INFINITY : ticks;
const decodeOptions = (options: ReplicaOptions): ReplicaOptions => ({
	...options,
	holeTimeoutTicks: decodeTicks(options.holeTimeoutTicks),
	skipHoldTicks: decodeTicks(options.skipHoldTicks),
});

const initialDigest = '';
/** Returns the chained digest of an output and all outputs before it. */
const outputDigest = (previous: string, output: ChatOutput): string =>
	createHash('sha256').update(previous).update(JSON.stringify(output)).digest('hex').slice(0, 16);

/**
 * Records the consensus core's inputs, appending to the file if it exists. Lines are written synchronously,
 * so that `kill -9` loses none.
 */
export class InputRecorder {
	readonly #path: string;
	readonly #log: Logger;
	/** The file descriptor; undefined after `close` or a failed write. */
	#file: number | undefined;
	#digest = initialDigest;

	/** Throws a UserError if the file cannot be opened. A later error is logged and ends the recording. */
	constructor(path: string, log: Logger) {
		this.#path = path;
		this.#log = log;
		try {
			this.#file = openSync(path, 'a+', 0o600);
			this.#terminateLastLine(this.#file);
		} catch (error) {
			throw new UserError(`cannot record to ${path}: ${(error as Error).message}; choose another file`);
		}
	}

	/** Records a new core's constructor arguments, and returns the observer that records its steps. */
	startRun(
		options: ReplicaOptions,
		entries: readonly ChatJournalEntry[],
		snapshot: SnapshotStart,
	): StepObserver<Request> {
		this.#digest = initialDigest;
		this.#write({trace: 3, options, snapshot, entries});
		return (input, step) => this.#record(input, step);
	}

	close() {
		if (this.#file !== undefined) closeSync(this.#file);
		this.#file = undefined;
	}

	#record(input: ChatInput, step: () => ChatOutput): ChatOutput {
		try {
			const output = step();
			this.#digest = outputDigest(this.#digest, output);
			this.#write({input, digest: this.#digest});
			return output;
		} catch (error) {
			this.#write({input, broken: (error as Error).message});
			throw error;
		}
	}

	#write(line: RunStart | RecordedStep) {
		if (this.#file === undefined) return;
		try {
			appendFileSync(this.#file, encode(line));
		} catch (error) {
			this.#log(`stopped recording to ${this.#path}: ${(error as Error).message}`, 'warn');
			this.close();
		}
	}

	/** Terminates a partial line left by a killed process, so that the next run starts on a new line. */
	#terminateLastLine(file: number) {
		const {size} = fstatSync(file);
		const last = Buffer.alloc(1);
		if (size > 0 && readSync(file, last, 0, 1, size - 1) === 1 && last[0] !== 0x0a) writeSync(file, '\n');
	}
}

/** The result of a replay. The keys are those of the JSON output. */
export type Replay = {
	/** Whether every output matched the recording. */
	readonly ok: boolean;
	/** Number of runs in the recording. */
	readonly lives: number;
	readonly steps: number;
	/** Line numbers of the partial lines left by killed processes. */
	readonly torn: readonly number[];
	/** Status of the last run's replica, at the end of the recording or at the first mismatch. */
	readonly replica: ReplicaStatus & {readonly id: number};
	/** The recorded invariant violation that the replay reproduced, if any. */
	readonly broken: {readonly line: number; readonly text: string} | null;
	/** The first output that did not match the recording, if any. */
	readonly difference: {readonly line: number; readonly text: string} | null;
};

/**
 * Replays a recording through the consensus core, stopping at the first mismatch. Rejects with a UserError if
 * the file is not a valid recording.
 */
export async function replayInputs(path: string): Promise<Replay> {
	let replica: Replica<Request> | undefined;
	let digest = initialDigest;
	let [number, lives, steps] = [0, 0, 0];
	let broken: Replay['broken'] = null;
	let difference: Replay['difference'] = null;
	const torn: number[] = [];
	for await (const text of linesOf(path)) {
		const line = parse(text);
		number++;
		if (isRunStart(line)) {
			replica = startRun(line, `${path}: line ${number}`);
			digest = initialDigest;
			lives++;
		} else if (!replica) break;
		else if (torn.at(-1) === number - 1)
			throw new UserError(
				`${path}: line ${number - 1} is damaged, so the lines after it cannot be replayed; record again`,
			);
		else if (!isRecordedStep(line)) torn.push(number);
		else {
			steps++;
			let actual: string;
			try {
				digest = outputDigest(digest, replica.step(line.input));
				actual = digest;
			} catch (error) {
				actual = (error as Error).message;
			}

			if (actual !== (line.broken ?? line.digest)) {
				const recorded = line.broken === undefined ? `the output ${line.digest}` : `"${line.broken}"`;
				difference = {
					line: number,
					text: `${line.input.type}: ${recorded} was recorded, now it is ${actual}`,
				};
				break;
			}

			if (line.broken !== undefined) broken = {line: number, text: line.broken};
		}
	}

	if (!replica)
		throw new UserError(
			`${path} is not a recording: its first line does not start a run; record one with replica --trace`,
		);
	const status = {id: replica.options.id, ...replica.status()};
	return {ok: difference === null, lives, steps, torn, replica: status, broken, difference};
}

async function* linesOf(path: string): AsyncGenerator<string> {
	try {
		yield* createInterface({input: createReadStream(path), crlfDelay: 0});
	} catch (error) {
		throw new UserError(
			`cannot read ${path}: ${(error as Error).message}; specify a file written by replica --trace`,
		);
	}
}

function startRun({options, entries, snapshot}: RunStart, place: string): Replica<Request> {
	try {
		return new Replica(decodeOptions(options), requestFunctions, entries, snapshot);
	} catch (error) {
		throw new UserError(`${place}: a replica cannot start from this state: ${(error as Error).message}`);
	}
}

function parse(text: string): unknown {
	try {
		return JSON.parse(text);
	} catch {
		return undefined;
	}
}

const isObject = (value: unknown): value is Record<string, unknown> =>
	typeof value === 'object' && value !== null && !Array.isArray(value);
const isRunStart = (line: unknown): line is RunStart =>
	isObject(line) &&
	line.trace === 3 &&
	isObject(line.options) &&
	Array.isArray(line.entries) &&
	isObject(line.snapshot) &&
	isObject(line.snapshot.configuration);
const isRecordedStep = (line: unknown): line is RecordedStep =>
	isObject(line) &&
	isObject(line.input) &&
	typeof line.input.type === 'string' &&
	(typeof line.digest === 'string' || typeof line.broken === 'string');
