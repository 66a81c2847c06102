import {hash} from 'node:crypto';

/**
 * The layout of a row, which is part of the snapshot format: the start of the id's SHA-256 hash, the start of
 * the command's, and the time in milliseconds modulo 2^32, little-endian.
 */
const idBytes = 12;
const commandBytes = 8;
const timeOffset = idBytes + commandBytes;
const rowBytes = timeOffset + 4;
const minCapacity = 1024;

/**
 * A queue of the ids that are remembered without their results. There may be millions, so they are rows in
 * one buffer, which the garbage collector does not visit and a snapshot only copies.
 */
export class DisplacedIds {
	#rows = Buffer.alloc(0);
	/** The rows in use are those from `#start` up to, but excluding, `#end`. */
	#start = 0;
	#end = 0;
	/**
	 * A hash table with chaining: the newest row of each bucket, and the next older one for each row, or -1. A
	 * chain ends at the first row before `#start`, so a dropped row need not be unlinked.
	 */
	#newest = new Int32Array(0);
	#older = new Int32Array(0);

	/** Creates a queue, optionally from a copy of the `rows` of another. */
	constructor(rows: Buffer = Buffer.alloc(0)) {
		this.#rebuild(rows);
	}

	get size(): number {
		return this.#end - this.#start;
	}

	/** A view of the rows in use, oldest first. */
	get rows(): Buffer {
		return this.#rows.subarray(this.#start * rowBytes, this.#end * rowBytes);
	}

	/** Appends an id with the base64 hash of its command. `timeMs` must not decrease between calls. */
	add(id: string, commandHash: string, timeMs: number): void {
		if (this.#end === this.#older.length) this.#rebuild(this.rows);
		const offset = this.#end * rowBytes;
		this.#rows.write(keyOf(id), offset, idBytes, 'latin1');
		this.#rows.write(commandHash, offset + idBytes, commandBytes, 'base64');
		this.#rows.writeUInt32LE(timeMs >>> 0, offset + timeOffset);
		this.#link(this.#end++);
	}

	/** Returns whether the id was added with this command; undefined if the id is unknown. */
	matches(id: string, commandHash: string): boolean | undefined {
		if (this.size === 0) return undefined;
		const key = Buffer.from(keyOf(id), 'latin1');
		const prefix = key.readUInt32LE(0);
		for (let row = this.#newest[prefix % this.#newest.length]!; row >= this.#start; row = this.#older[row]!) {
			const offset = row * rowBytes;
			if (this.#rows.readUInt32LE(offset) === prefix && this.#holds(offset, key, idBytes))
				return this.#holds(offset + idBytes, Buffer.from(commandHash, 'base64'), commandBytes);
		}

		return undefined;
	}

	/** Drops the ids that are at least `ageMs` old. No id may be older than 2^32 milliseconds. */
	expire(nowMs: number, ageMs: number): void {
		const ageOf = (row: number) => (nowMs - this.#rows.readUInt32LE(row * rowBytes + timeOffset)) >>> 0;
		while (this.size > 0 && ageOf(this.#start) >= ageMs) this.#start++;
		if (this.#older.length > 4 * Math.max(this.size, minCapacity)) this.#rebuild(this.rows);
	}

	#holds(offset: number, bytes: Buffer, length: number): boolean {
		return bytes.compare(this.#rows, offset, offset + length, 0, length) === 0;
	}

	/** Moves the rows to the start of a new buffer that has room for half as many again. */
	#rebuild(rows: Buffer): void {
		this.#start = 0;
		this.#end = rows.length / rowBytes;
		const capacity = Math.max(minCapacity, Math.ceil(1.5 * this.#end));
		this.#rows = Buffer.alloc(capacity * rowBytes);
		rows.copy(this.#rows);
		this.#newest = new Int32Array(capacity).fill(-1);
		this.#older = new Int32Array(capacity);
		for (let row = 0; row < this.#end; row++) this.#link(row);
	}

	#link(row: number): void {
		const bucket = this.#rows.readUInt32LE(row * rowBytes) % this.#newest.length;
		this.#older[row] = this.#newest[bucket]!;
		this.#newest[bucket] = row;
	}
}

/** Hashes an id as JSON, because UTF-8 cannot tell lone surrogates apart. */
const keyOf = (id: string): string => hash('sha256', JSON.stringify(id), 'binary');
