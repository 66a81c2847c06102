import {once} from 'node:events';
import {closeSync, createWriteStream, existsSync, openSync, readSync, type WriteStream} from 'node:fs';
import {finished} from 'node:stream/promises';
import * as v from 'valibot';

const operationSchema = v.strictObject({
	client: v.string(),
	/**
	 * 1, 2, 3… for each client; null if the request failed before it had a number. After a failure the number
	 * can be used again.
	 */
	sequence: v.nullable(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
	text: v.string(),
	/** Milliseconds of the monotonic clock of the machine: comparable between its processes. */
	start: v.pipe(v.number(), v.finite()),
	/** Null unless ok: an operation without an answer may take effect at any time. */
	end: v.nullable(v.pipe(v.number(), v.finite())),
	position: v.nullable(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
	slot: v.nullable(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
	/** `unknown`: it may be in the log, now or later. `failed`: it is not and never will be. */
	status: v.picklist(['ok', 'unknown', 'failed']),
});

/** A request and its outcome, as its client saw them: a line of a `--history` file. */
export type Operation = Readonly<v.InferOutput<typeof operationSchema>>;

/**
 * Follows a `--history` file, which need not exist yet. Each call returns the operations added since the last one. An incomplete last
 * line is read later, unless the file `isFinished`.
 * @throws Error with file and line if a line is not an operation, because an incomplete history proves nothing.
 */
export function tailOperations(path: string): (isFinished?: boolean) => Operation[] {
	// Longer than the longest line: a message of full size with all characters escaped.
	const buffer = Buffer.alloc(1 << 16);
	let offset = 0;
	let number = 0;
	return (isFinished = false) => {
		const operations: Operation[] = [];
		if (!isFinished && !existsSync(path)) return operations;
		const file = openSync(path, 'r');
		try {
			for (;;) {
				const length = readSync(file, buffer, 0, buffer.length, offset);
				const end = buffer.subarray(0, length).lastIndexOf('\n') + 1 || (isFinished ? length : 0);
				if (end === 0) return operations;
				offset += end;
				for (const line of buffer.toString('utf8', 0, end).replace(/\n$/, '').split('\n')) {
					number++;
					const operation = parseOperation(line);
					if (operation === undefined) throw new Error(`${path}, line ${number}: not an operation`);
					operations.push(operation);
				}
			}
		} finally {
			closeSync(file);
		}
	};
}

/** All operations of a finished file. */
export const readOperations = (path: string): Operation[] => tailOperations(path)(true);

function parseOperation(line: string): Operation | undefined {
	try {
		const result = v.safeParse(operationSchema, JSON.parse(line));
		return result.success ? result.output : undefined;
	} catch {
		return undefined;
	}
}

/** Writes a `--history` file with one operation per line, in order of completion. */
export class OperationLog {
	readonly #stream: WriteStream;

	private constructor(stream: WriteStream) {
		// `close` throws this error.
		this.#stream = stream.on('error', () => {});
	}

	/** Replaces an existing file. @throws the error of the file system. */
	static async create(path: string): Promise<OperationLog> {
		const stream = createWriteStream(path, {mode: 0o600});
		await once(stream, 'open');
		return new OperationLog(stream);
	}

	append({client, sequence, text, start, end, position, slot, status}: Operation): void {
		this.#stream.write(`${JSON.stringify({client, sequence, text, start, end, position, slot, status})}\n`);
	}

	/** @throws the first error of the file system. */
	async close(): Promise<void> {
		if (this.#stream.errored !== null) throw this.#stream.errored;
		this.#stream.end();
		await finished(this.#stream);
	}
}
