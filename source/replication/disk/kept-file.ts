import {dirname} from 'node:path';
import {codeOf} from '../../common/system-errors.ts';
import type {Disk, LogFile} from './disk.ts';
import {writeAt} from './write-at.ts';

/** The suffix of a file that is being written back. */
export const copySuffix = '.copy';
const chunkBytes = 65_536;

/** An open file that can be written back to its path while it is in use; see `FileKeeper`. */
export class KeptFile implements LogFile {
	readonly path: string;
	/** True once the file has lost its name. Other descriptors for it are useless from then on. */
	wasDisplaced = false;
	/** Pending while the file is being written back. Syncs wait for it: a nameless file is not durable. */
	repair: Promise<void> | undefined;
	#file: LogFile;
	/** The writes made since the copy in progress began. */
	#laterWrites: {readonly bytes: Buffer; readonly position: number}[] | undefined;
	readonly #syncs = new Set<Promise<void>>();

	constructor(path: string, file: LogFile) {
		this.path = path;
		this.#file = file;
	}

	read: LogFile['read'] = (...range) => this.#file.read(...range);
	size: LogFile['size'] = () => this.#file.size();
	isAt: LogFile['isAt'] = path => this.#file.isAt(path);

	write(bytes: Buffer, from: number, length: number, position: number): number {
		const count = this.#file.write(bytes, from, length, position);
		this.#laterWrites?.push({bytes: Buffer.from(bytes.subarray(from, from + count)), position});
		return count;
	}

	async truncate(bytes: number): Promise<void> {
		while (this.repair) await this.repair;
		await this.#file.truncate(bytes);
	}

	async datasync(): Promise<void> {
		while (this.repair) await this.repair;
		const sync = this.#file.datasync();
		this.#syncs.add(sync);
		await sync.finally(() => this.#syncs.delete(sync));
	}

	/** Does nothing, because the file stays open until its keeper calls `release`. */
	async close(): Promise<void> {}

	async release(): Promise<void> {
		await this.repair?.catch(() => {});
		await this.#file.close();
	}

	/** Copies the file to its path atomically, and continues with the copy. May be repeated after an error. */
	async writeBack(disk: Disk): Promise<void> {
		const original = this.#file;
		const directory = dirname(this.path);
		const temporary = this.path + copySuffix;
		await Promise.allSettled(this.#syncs);
		if (!(await disk.exists(directory)))
			await disk.makeDirectory(directory).catch((error: unknown) => {
				// The other files of a deleted directory are being written back at the same time.
				if (codeOf(error) !== 'EEXIST') throw error;
			});
		await disk.removeAll(temporary);
		const copy = await disk.openLog(temporary);
		try {
			this.#laterWrites = [];
			const size = await original.size();
			// Filling the disk would stop the replica, which would discard the original.
			if ((await disk.freeBytes(directory)) < size) throw new Error(`it needs ${size} bytes of free space`);
			await copyBytes(original, copy, size);
			await copy.datasync();
			await disk.rename(temporary, this.path);
			await disk.syncDirectory(directory);
			await disk.syncDirectory(dirname(directory));
			for (const {bytes, position} of this.#laterWrites) writeAt(copy, bytes, position);
			this.#file = copy;
		} catch (error) {
			await copy.close();
			await disk.removeAll(temporary);
			throw error;
		} finally {
			this.#laterWrites = undefined;
		}

		await original.close();
	}
}

async function copyBytes(from: LogFile, to: LogFile, size: number): Promise<void> {
	const chunk = Buffer.allocUnsafe(chunkBytes);
	for (let position = 0; position < size; ) {
		const {bytesRead} = await from.read(chunk, 0, Math.min(chunkBytes, size - position), position);
		if (bytesRead === 0) throw new Error('it was truncated while being copied');
		writeAt(to, chunk.subarray(0, bytesRead), position);
		position += bytesRead;
	}
}
