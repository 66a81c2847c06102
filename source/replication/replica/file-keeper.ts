import {basename, join} from 'node:path';
import {messageOf, storageLostError, toError} from '../../common/errors.ts';
import type {Logger} from '../../common/logger.ts';
import {toUserError, unlessMissing} from '../../common/system-errors.ts';
import type {Disk} from '../disk/disk.ts';
import {copySuffix, KeptFile} from '../disk/kept-file.ts';
import {readReplicaIdentity} from '../disk/replica-identity.ts';
import {writeAt} from '../disk/write-at.ts';
import {journalPaths} from '../journal/open-journal.ts';
import {isSegmentName, listSegments} from '../journal/segment.ts';
import type {Lifecycle} from './lifecycle.ts';

type FileKeeperOptions = {
	readonly disk: Disk;
	/** The storage directory. */
	readonly directory: string;
	readonly storageId: string;
	/** See `ReplicaSetup`. */
	readonly isCheckpointFile: ((path: string) => boolean) | undefined;
	readonly lifecycle: Pick<Lifecycle, 'isStopped' | 'fail'>;
	readonly log: Logger;
};

/**
 * Holds open every file that recovery needs, and writes it back if another program deletes or replaces it.
 * Writes and syncs to such a file still succeed, but its content is gone once the process exits.
 *
 * It cannot save a file that is overwritten in place, or that is deleted shortly before a crash.
 */
export class FileKeeper {
	/** The disk through which the replica must change these files, or its own changes would be undone. */
	readonly disk: Disk;
	readonly #options: FileKeeperOptions;
	readonly #journalPath: string;
	readonly #files = new Map<string, KeptFile>();
	/** The open descriptors from `create`, each with its file once that was renamed to a kept path. */
	readonly #created = new Map<number, {readonly path: string; file?: KeptFile}>();
	/** The number of the newest segment that this process has found or created. */
	#highestSegment = 0;
	#nextCheck = Promise.withResolvers<void>();
	#isDirectoryLost = false;

	constructor(options: FileKeeperOptions) {
		this.#options = options;
		this.#journalPath = journalPaths(options.directory).journal;
		this.disk = this.#wrap(options.disk);
	}

	/** Opens the existing files, and removes unfinished copies of them. Rejects with a UserError. */
	async open(): Promise<void> {
		const {directory, disk} = this.#options;
		try {
			for (const parent of [directory, this.#journalPath]) {
				const names = (await unlessMissing(disk.list(parent))) ?? [];
				for (const name of names) {
					const path = join(parent, name);
					if (!this.#isNeeded(path)) continue;
					this.#files.set(path, await this.#openFile(path));
					if (names.includes(name + copySuffix)) await disk.removeAll(path + copySuffix);
				}
			}
		} catch (error) {
			throw toUserError(directory, error);
		}
	}

	/**
	 * Resolves once every file is at its path. A copy that fails is retried at the next call. Once the
	 * replica has stopped, it rejects with a UserError instead. Stops the replica if the directory is lost.
	 */
	async check(): Promise<void> {
		this.#nextCheck.resolve();
		this.#nextCheck = Promise.withResolvers();
		if (this.#isDirectoryLost) return;
		const files = [...this.#files.values()];
		for (const file of files.filter(each => !each.repair && !each.isAt(each.path)))
			file.repair = this.#repair(file);
		await Promise.all(files.map(({repair}) => repair));
	}

	/** Checks the files once more and closes them. Call it after the replica has stopped. */
	async close(): Promise<void> {
		try {
			await this.check();
		} finally {
			await Promise.all([...this.#files.keys()].map(path => this.#release(path)));
		}
	}

	async #repair(file: KeptFile): Promise<void> {
		const {directory, disk, lifecycle, log} = this.#options;
		const problem = `${file.path} was deleted or replaced while in use`;
		file.wasDisplaced = true;
		for (let attempt = 1; ; attempt++) {
			try {
				if (!(await this.#ownsDirectory())) break;
				await file.writeBack(disk);
				file.repair = undefined;
				log(`${problem}, and has been written back: keep other programs out of ${directory}`, 'warn');
				return;
			} catch (error) {
				const failure = `${problem}, and cannot be written back (${messageOf(error)})`;
				if (lifecycle.isStopped) throw storageLostError(failure);
				if (attempt === 1)
					log(`${failure}: fix that without stopping this process, which holds the content`, 'warn');
				await this.#nextCheck.promise;
			}
		}

		const loss = `${directory} was removed, replaced or taken over while in use`;
		if (lifecycle.isStopped && !this.#isDirectoryLost) log(loss, 'warn');
		this.#isDirectoryLost = true;
		file.repair = undefined;
		lifecycle.fail(storageLostError(loss));
	}

	/** Returns false if the directory is gone, holds other storage, or was opened by another process. */
	async #ownsDirectory(): Promise<boolean> {
		const {directory, disk, storageId} = this.#options;
		if (!(await disk.exists(directory))) return false;
		const identity = await readReplicaIdentity(directory, disk).catch(() => undefined);
		if (identity && identity.storageId !== storageId) return false;
		// Every start creates a new segment.
		const segments = (await unlessMissing(listSegments(disk, this.#journalPath))) ?? [];
		return segments.every(({number}) => number <= this.#highestSegment);
	}

	#isNeeded(path: string): boolean {
		const name = basename(path);
		return name === 'meta' || isSegmentName(name) || (this.#options.isCheckpointFile?.(path) ?? false);
	}

	async #openFile(path: string, currentPath = path): Promise<KeptFile> {
		const name = basename(path);
		if (isSegmentName(name)) this.#highestSegment = Math.max(this.#highestSegment, Number.parseInt(name, 10));
		return new KeptFile(path, await this.#options.disk.openLog(currentPath));
	}

	async #release(path: string): Promise<void> {
		const file = this.#files.get(path);
		this.#files.delete(path);
		await file?.release();
	}

	async #rename(from: string, to: string): Promise<void> {
		const {disk} = this.#options;
		await this.#release(from);
		if (!this.#isNeeded(to) || !(await disk.exists(from))) return disk.rename(from, to);
		await this.#release(to);
		const file = await this.#openFile(to, from);
		await disk.rename(from, to).catch(async (error: unknown) => {
			await file.release();
			throw error;
		});
		this.#files.set(to, file);
		for (const created of this.#created.values()) if (created.path === from) created.file = file;
	}

	/** Removes a file, but only once the files that supersede it are in place. */
	async #remove(path: string, remove: Disk['unlink']): Promise<void> {
		await this.check();
		await this.#release(path);
		if (!this.#isDirectoryLost) await unlessMissing(remove(path));
	}

	#wrap(disk: Disk): Disk {
		const displaced = (fd: number) => {
			const file = this.#created.get(fd)?.file;
			return file?.wasDisplaced ? file : undefined;
		};
		return {
			...disk,
			// A file that is missing from a listing would escape its removal, and come back later.
			list: path => this.check().then(() => disk.list(path)),
			openLog: async path => {
				if (!this.#isNeeded(path)) return disk.openLog(path);
				const file = this.#files.get(path) ?? (await this.#openFile(path));
				this.#files.set(path, file);
				return file;
			},
			create: async path => {
				const fd = await disk.create(path);
				this.#created.set(fd, {path});
				return fd;
			},
			close: fd => {
				this.#created.delete(fd);
				return disk.close(fd);
			},
			write(fd, buffer, offset, length, position, done) {
				disk.write(fd, buffer, offset, length, position, (error, written) => {
					// Look only now, because a copy may have begun during the write.
					const file = displaced(fd);
					try {
						if (file && !error) writeAt(file, buffer.subarray(offset, offset + written), position);
					} catch (failure) {
						return done(toError(failure), 0);
					}

					done(error, written);
				});
			},
			fdatasync(fd, done) {
				const file = displaced(fd);
				if (file) file.datasync().then(() => done(null), done);
				else disk.fdatasync(fd, done);
			},
			fsync: fd => displaced(fd)?.datasync() ?? disk.fsync(fd),
			rename: (from, to) => this.#rename(from, to),
			unlink: path => this.#remove(path, disk.unlink),
			removeAll: path => this.#remove(path, disk.removeAll),
		};
	}
}
