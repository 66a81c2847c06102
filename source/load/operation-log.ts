import {closeSync, createWriteStream, fstatSync, open, openSync, readSync, type WriteStream} from 'node:fs';
import {finished} from 'node:stream/promises';
import {promisify} from 'node:util';
import * as v from 'valibot';
import {keepSynced} from '../common/files/keep-synced.ts';
import {pathExists} from '../common/files/regular-file.ts';
import {flushParent} from '../common/files/user-file.ts';
import {attempt} from '../common/system-errors.ts';

const operationSchema = v.strictObject({
	client: v.string(),
	/**
	 * The client's sequence number, counting from 1; null if the request failed before it was assigned one. The
	 * number of a failed request may be reused.
	 */
	sequence: v.nullable(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
	text: v.string(),
	/** Submission time in milliseconds on the machine's monotonic clock, which all its processes share. */
	start: v.pipe(v.number(), v.finite()),
	/**
	 * Acknowledgement time. Null unless the status is `ok`: an unacknowledged operation may take effect at any
	 * time.
	 */
	end: v.nullable(v.pipe(v.number(), v.finite())),
	position: v.nullable(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
	slot: v.nullable(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
	/** `unknown`: the message may be in the log, now or later. `failed`: it is not, and never will be. */
	status: v.picklist(['ok', 'unknown', 'failed']),
});

/** A request and its outcome, as its client saw them: a line of a `--history` file. */
export type Operation = Readonly<v.InferOutput<typeof operationSchema>>;

/**
 * Tails a `--history` file, which need not exist yet. Each call of the returned function yields the
 * operations appended since the previous call. A partial last line is left for the next call, unless
 * `isFinished` is set.
 * @throws Error with the path and line number if a line is malformed, because an incomplete history proves
 * nothing.
 */
export function tailOperations(path: string): (isFinished?: boolean) => Operation[] {
	// Larger than the longest possible line: a maximum-size message with every character escaped.
	const buffer = Buffer.alloc(1 << 16);
	let offset = 0;
	let number = 0;
	return (isFinished = false) => {
		const operations: Operation[] = [];
		if (!isFinished && !pathExists(path)) return operations;
		const file = openSync(path, 'r');
		try {
			for (;;) {
				let length = 0;
				for (let read = -1; read !== 0; length += read)
					read = readSync(file, buffer, length, buffer.length - length, offset + length);
				const end = buffer.subarray(0, length).lastIndexOf('\n') + 1 || (isFinished ? length : 0);
				if (end === 0) return operations;
				offset += end;
				for (const line of buffer.toString('utf8', 0, end).replace(/\n$/, '').split('\n')) {
					number++;
					const operation = attempt(() => v.parse(operationSchema, JSON.parse(line)));
					if (operation === undefined) throw new Error(`${path}, line ${number}: not an operation`);
					operations.push(operation);
				}
			}
		} finally {
			closeSync(file);
		}
	};
}

/** Reads all operations from a complete `--history` file. */
export const readOperations = (path: string): Operation[] => tailOperations(path)(true);

/** Writes a `--history` file with one operation per line, in order of completion. */
export class OperationLog {
	readonly #fd: number;
	readonly #stream: WriteStream;
	readonly #ending = new AbortController();
	readonly #synced: Promise<void>;

	private constructor(path: string, fd: number, isFile: boolean) {
		// Ignore errors here, because `close` reports them.
		this.#stream = createWriteStream(path, {fd, autoClose: false}).on('error', () => {});
		this.#synced = isFile ? keepSynced(fd, this.#ending.signal) : Promise.resolve();
		this.#synced.catch(() => {});
		this.#fd = fd;
	}

	/** Creates or overwrites the file. Rejects with the system's error. */
	static async create(path: string): Promise<OperationLog> {
		const fd = await promisify(open)(path, 'w', 0o600);
		// A pipe or a terminal cannot be synced.
		const isFile = fstatSync(fd).isFile();
		if (isFile) flushParent(path);
		return new OperationLog(path, fd, isFile);
	}

	append({client, sequence, text, start, end, position, slot, status}: Operation): void {
		this.#stream.write(`${JSON.stringify({client, sequence, text, start, end, position, slot, status})}\n`);
	}

	/** Syncs and closes the file. Rejects with the first error, even of an earlier write or sync. */
	async close(): Promise<void> {
		try {
			if (this.#stream.errored !== null) throw this.#stream.errored;
			await finished(this.#stream.end());
		} finally {
			this.#ending.abort();
			await this.#synced.finally(() => closeSync(this.#fd));
		}
	}
}
