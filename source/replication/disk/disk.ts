import {dirname} from 'node:path';
import {UsageError} from '../../common/errors.ts';
import type {LockOptions, Unlock} from '../../common/files/directory-lock.ts';
import {maxSettingsBytes} from '../../common/files/small-file.ts';
import type {Logger} from '../../common/logger.ts';

/** The file system interface through which a replica accesses its storage. Failures are system errors. */
export type Disk = FileOperations &
	FileReader &
	LogFileSystem &
	DirectoryGuards & {
		/** Resolves with whether a path exists. Rejects if that is unknown. */
		exists(path: string): Promise<boolean>;
		/** Resolves the symbolic links in a path. Rejects with ENOENT if it does not exist. */
		realPath(path: string): Promise<string>;
		/**
		 * Renames a file within its directory, unless the new name is taken, and resolves with whether it did. Of
		 * concurrent calls for one name, only one succeeds; without hard links, the others may reject with a
		 * UserError.
		 */
		renameUnlessTaken(from: string, to: string): Promise<boolean>;
		/** Reads `length` bytes of a file at `position`, or fewer at its end. */
		readRange(path: string, position: number, length: number): Promise<Buffer>;
		/**
		 * Reads a text file; undefined if it does not exist. `isPrivate`: other users cannot access it. Rejects
		 * with a UserError if it is longer than `maxBytes`.
		 */
		readPrivateFile(path: string, maxBytes?: number): Promise<{text: string; isPrivate: boolean} | undefined>;
		/** Returns the free space, in bytes, of the file system that holds this path. */
		freeBytes(path: string): Promise<number>;
		/** Returns how many more files that file system can hold; Infinity if it has no such limit. */
		freeInodes(path: string): Promise<number>;
	};

/** Keeps other users, processes and machines out of a directory. */
type DirectoryGuards = {
	/** Returns whether the directory exists, and restricts it to its owner if so. */
	isPrivateDirectory(path: string): Promise<boolean>;
	/** Creates the directory and its parents if necessary, and restricts it to its owner. */
	ensurePrivateDirectory(path: string): Promise<void>;
	/** Locks a directory for this process; undefined if another process holds the lock. */
	lock(directory: string, options?: LockOptions): Promise<Unlock | undefined>;
	/** Runs `run` with the lock of a directory, waiting briefly for another process that holds it. */
	withLock<Result>(directory: string, run: () => Promise<Result>): Promise<Result>;
	/** Reserves a directory on a shared disk for this machine; undefined if another machine holds the lease. */
	lease(directory: string, log: Logger): Promise<Lease | undefined>;
};

export type Lease = {
	/** Rejects with a UserError if another machine has taken the lease after a missed renewal. */
	readonly lost: Promise<never>;
	readonly release: () => Promise<void>;
};

/** The operations that modify the file system, except for writes to a `LogFile`. */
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
	/** Creates or truncates a file with mode 0600, and resolves with its descriptor. */
	create(path: string): Promise<number>;
	close(fd: number): Promise<void>;
	fsync(fd: number): Promise<void>;
	rename(from: string, to: string): Promise<void>;
	unlink(path: string): Promise<void>;
	/** Creates a directory with mode 0700. Rejects with EEXIST if the path exists. */
	makeDirectory(path: string): Promise<void>;
	/** Removes a file or a directory with its content, if it exists. */
	removeAll(path: string): Promise<void>;
	syncDirectory(path: string): Promise<void>;
};

/** Read access to the file system. Both methods reject with ENOENT if the path does not exist. */
export type FileReader = {
	list(directory: string): Promise<readonly string[]>;
	/** Reads a whole file, into `memory` if that is large enough. */
	read(path: string, memory?: Buffer): Promise<Buffer>;
};

export type ReadableFile = {
	/**
	 * May read fewer bytes than asked for anywhere in the file, and reads none only at its end. See `readAt`.
	 */
	read(buffer: Buffer, offset: number, length: number, position: number): Promise<{bytesRead: number}>;
};

/** An open file that a state machine appends to. */
export type LogFile = ReadableFile & {
	size(): Promise<number>;
	/** Returns whether `path` names this very file, which it does not after a deletion or replacement. */
	isAt(path: string): boolean;
	/**
	 * Writes synchronously to the page cache, and returns the number of bytes written. Throws a system error.
	 */
	write(bytes: Buffer, from: number, length: number, position: number): number;
	truncate(bytes: number): Promise<void>;
	datasync(): Promise<void>;
	close(): Promise<void>;
};

export type LogFileSystem = {
	/** Opens a file for reading and writing, and creates it with mode 0600 if it does not exist. */
	openLog(path: string): Promise<LogFile>;
	syncDirectory(path: string): Promise<void>;
};

/** Returns a reader that reuses one buffer, so each result is valid only until the next read. */
export function withReusedBuffer(reader: FileReader): FileReader {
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

/** Writes the whole buffer. Rejects with a system error, or if a write makes no progress. */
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
		if (written === 0) throw new Error('a write to the disk made no progress');
		done += written;
	}
}

/** The content of a file, either whole or as chunks that are produced while it is being written. */
type FileContent = string | Buffer | readonly Buffer[] | Generator<string>;

/** Replaces a file atomically: after a crash it has either the old or the new content. Its mode is 0600. */
export async function writeAtomically(
	path: string,
	content: FileContent,
	files: FileOperations,
): Promise<void> {
	const temporary = `${path}.new`;
	await writeDurably(temporary, content, files);
	await files.rename(temporary, path);
	await files.syncDirectory(dirname(path));
}

/** Writes and syncs a file with mode 0600. Its name is durable only after `syncDirectory`. */
export async function writeDurably(path: string, content: FileContent, files: FileOperations): Promise<void> {
	const fd = await files.create(path);
	try {
		const chunks = typeof content === 'string' || Buffer.isBuffer(content) ? [content] : content;
		let position = 0;
		for (const chunk of chunks) {
			const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
			await writeAll(files, fd, bytes, position);
			position += bytes.length;
		}

		await files.fsync(fd);
	} finally {
		await files.close(fd);
	}
}

/**
 * Reads a key file; undefined if there is none. Rejects with a UserError if it is too long, or others can
 * read it.
 */
export async function readKey(
	path: string,
	disk: Pick<Disk, 'readPrivateFile'>,
): Promise<string | undefined> {
	const file = await disk.readPrivateFile(path, maxSettingsBytes);
	if (file?.isPrivate === false)
		throw new UsageError(
			`${path} can be read by other users: chmod 600 it, or move it to another disk if that has no effect`,
		);
	return file?.text;
}
