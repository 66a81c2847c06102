import {randomBytes} from 'node:crypto';
import {close, constants, fdatasync, fsync, write, writeSync} from 'node:fs';
import {link, mkdir, open, readdir, rename, rm, statfs, unlink} from 'node:fs/promises';
import {dirname} from 'node:path';
import {promisify} from 'node:util';
import {openRegular, openRegularDescriptor} from '../../common/regular-file.ts';
import {codeOf, retryWhenOutOfFiles} from '../../common/system-errors.ts';
import {readPrivate} from './private-files.ts';

/**
 * Everything by which a replica reads and changes its storage. Tests replace parts of it to inject faults. Files are
 * synced by descriptor, because Yarn's Plug'n'Play replaces the file handles of Node by others that cannot do it.
 */
export type FileSystem = {
	readonly files: FileOperations;
	readonly reader: FileReader;
	readonly logs: LogFileSystem;
	readonly readPrivate: typeof readPrivate;
	/** Free space of the file system that holds this path, in bytes. */
	readonly freeBytes: (path: string) => Promise<number>;
};

/** All changes, except writes to the chat log. */
export type FileOperations = {
	write(
		fd: number,
		buffer: Buffer,
		offset: number,
		length: number,
		position: number,
		done: (error: Error | null, written: number) => void,
	): void;
	fdatasync(fd: number, done: (error: Error | null) => void): void;
	/** Creates or empties a file of mode 0600. */
	create(path: string): Promise<number>;
	close(fd: number): Promise<void>;
	fsync(fd: number): Promise<void>;
	rename(from: string, to: string): Promise<void>;
	unlink(path: string): Promise<void>;
	/** Creates a directory of mode 0700. */
	makeDirectory(path: string): Promise<void>;
	/** Removes a file or a directory with its content, if it exists. */
	removeAll(path: string): Promise<void>;
	syncDirectory(path: string): Promise<void>;
};

/** Both reject with ENOENT if the path does not exist. */
export type FileReader = {
	list(directory: string): Promise<readonly string[]>;
	/** `memory`: used for the content if it is long enough. */
	read(path: string, memory?: Buffer): Promise<Buffer>;
};

export type ReadableFile = {
	read(buffer: Buffer, offset: number, length: number, position: number): Promise<{bytesRead: number}>;
};

export type LogFile = ReadableFile & {
	size(): Promise<number>;
	/** Writes synchronously into the page cache. Returns the number of bytes; throws the system's error. */
	write(bytes: Buffer, from: number, length: number, position: number): number;
	truncate(bytes: number): Promise<void>;
	datasync(): Promise<void>;
	close(): Promise<void>;
};

export type LogFileSystem = {
	/** Opens a file of mode 0600, and creates it if it does not exist. */
	openLog(path: string): Promise<LogFile>;
	syncDirectory(path: string): Promise<void>;
};

/** A shorter write is copied into the page cache in less time than a round trip to a thread takes. */
const longWriteBytes = 65_536;

export const realFiles: FileOperations = {
	/** Synchronous, unless it is long: the zeros of a new segment would stop the replica until all are written. */
	write(fd, buffer, offset, length, position, done) {
		if (length >= longWriteBytes) return write(fd, buffer, offset, length, position, done);
		let written: number;
		try {
			written = writeSync(fd, buffer, offset, length, position);
		} catch (error) {
			process.nextTick(done, error as Error, 0);
			return;
		}

		done(null, written);
	},
	fdatasync,
	create: path => retryWhenOutOfFiles(() => openRegularDescriptor(path, 'overwrite')),
	close: promisify(close),
	fsync: promisify(fsync),
	rename,
	unlink,
	makeDirectory: path => mkdir(path, {mode: 0o700}),
	removeAll: path => rm(path, {recursive: true, force: true}),
	syncDirectory,
};

export const realReader: FileReader = {
	list: path => retryWhenOutOfFiles(() => readdir(path)),
	async read(path, memory = Buffer.alloc(0)) {
		const file = await retryWhenOutOfFiles(() => openRegular(path));
		try {
			const {size} = await file.stat();
			const buffer = size > memory.length ? Buffer.allocUnsafeSlow(size) : memory;
			const {bytesRead} = await file.read(buffer, 0, size, 0);
			return buffer.subarray(0, bytesRead);
		} finally {
			await file.close();
		}
	},
};

/** Reads all files into the same memory, so that what was read is valid until the next file is read. */
export function withSharedMemory(reader: FileReader): FileReader {
	let memory: Buffer | undefined;
	return {
		list: reader.list,
		async read(path) {
			const content = await reader.read(path, memory);
			if (content.length > (memory?.length ?? 0)) memory = content;
			return content;
		},
	};
}

export const realLogFileSystem: LogFileSystem = {
	async openLog(path) {
		const file = await openRegular(path, 'updateOrCreate');
		return {
			read: (buffer, offset, length, position) => file.read(buffer, offset, length, position),
			size: async () => (await file.stat()).size,
			write: (bytes, from, length, position) => writeSync(file.fd, bytes, from, length, position),
			async truncate(bytes) {
				await file.truncate(bytes);
				await file.chmod(0o600);
			},
			datasync: () => promisify(fdatasync)(file.fd),
			close: () => file.close(),
		};
	},
	syncDirectory,
};

export const realFileSystem: FileSystem = {
	files: realFiles,
	reader: realReader,
	logs: realLogFileSystem,
	readPrivate,
	freeBytes: async path => {
		const {bavail, bsize} = await statfs(path);
		return bavail * bsize;
	},
};

/** Makes new, renamed and removed names in a directory durable. */
export async function syncDirectory(path: string): Promise<void> {
	const handle = await retryWhenOutOfFiles(() => open(path, constants.O_RDONLY | constants.O_DIRECTORY));
	try {
		await realFiles.fsync(handle.fd);
	} finally {
		await handle.close();
	}
}

/** Writes the whole buffer. Rejects with the system's error, or if a write makes no progress. */
export async function writeAll(
	files: FileOperations,
	fd: number,
	buffer: Buffer,
	position: number,
): Promise<void> {
	for (let done = 0; done < buffer.length; ) {
		const written = await new Promise<number>((resolve, reject) => {
			files.write(fd, buffer, done, buffer.length - done, position + done, (error, count) => {
				if (error) reject(error);
				else resolve(count);
			});
		});
		if (written === 0) throw new Error('the disk took nothing of a write');
		done += written;
	}
}

/** Replaces a file atomically: after a crash it has the old content or the new one. Mode 0600. */
export async function writeAtomically(path: string, text: string | Buffer, files = realFiles): Promise<void> {
	const temporary = `${path}.new`;
	await writeDurably(temporary, text, files);
	await files.rename(temporary, path);
	await files.syncDirectory(dirname(path));
}

/** Writes and syncs a file of mode 0600. Its name is durable only after `syncDirectory`. */
export async function writeDurably(path: string, content: string | Buffer, files = realFiles): Promise<void> {
	const fd = await files.create(path);
	try {
		await writeAll(files, fd, Buffer.from(content), 0);
		await files.fsync(fd);
	} finally {
		await files.close(fd);
	}
}

/**
 * Creates a file of mode 0600 if there is none, and resolves with whether it did. Processes that start together all
 * find the content of the first one.
 */
export async function createPrivate(path: string, text: string): Promise<boolean> {
	const temporary = `${path}.${randomBytes(8).toString('hex')}.new`;
	try {
		await writeDurably(temporary, text);
		// `link` does not replace a file.
		await link(temporary, path);
		return true;
	} catch (error) {
		if (codeOf(error) === 'EEXIST') return false;
		throw error;
	} finally {
		await rm(temporary, {force: true});
		await syncDirectory(dirname(path));
	}
}
