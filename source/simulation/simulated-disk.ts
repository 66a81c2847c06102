import {basename, join} from 'node:path';
import type {Disk, FileOperations, FileReader, LogFile, LogFileSystem} from '../replication/index.ts';
import type {Random} from './random.ts';

const sectorBytes = 512;

/** A disk image: the content of each file, by path. */
export type Image = ReadonlyMap<string, Buffer>;

type SimulatedFile = {
	diskContent: Buffer;
	/** The file's content in the page cache, which is what reads return. */
	cachedContent: Buffer;
	/** The unsynced sectors, each with the byte ranges written to it. */
	readonly dirtySectors: Map<number, ReadonlyArray<readonly [from: number, to: number]>>;
	/** The length of the file after an unsynced truncation; infinite if there is none. */
	truncatedAt: number;
};

type SimulatedDirectory = {
	/** The directory's current entries, including unsynced changes. */
	readonly entries: Map<string, Inode>;
	durableEntries: Map<string, Inode>;
	/** The unsynced changes, in the order in which they reach the disk. */
	changes: DirectoryChange[];
};
type OpenFile = {readonly path: string; readonly file: SimulatedFile};
type Inode = SimulatedFile | SimulatedDirectory;
type DirectoryChange = ReadonlyArray<readonly [name: string, node: Inode | undefined]>;

const isDirectory = (node: Inode): node is SimulatedDirectory => 'entries' in node;
const newDirectory = (): SimulatedDirectory => ({entries: new Map(), durableEntries: new Map(), changes: []});
const newFile = (content: Buffer): SimulatedFile => ({
	diskContent: Buffer.from(content),
	cachedContent: Buffer.from(content),
	dirtySectors: new Map(),
	truncatedAt: Number.POSITIVE_INFINITY,
});

function applyChange(entries: Map<string, Inode>, change: DirectoryChange): void {
	for (const [name, node] of change) {
		if (node) entries.set(name, node);
		else entries.delete(name);
	}
}

function flushDirectory(directory: SimulatedDirectory): void {
	directory.durableEntries = new Map(directory.entries);
	directory.changes = [];
}

/** Disk faults to inject. Bytes and syncs are counted from the call of `planFaults`. */
export type DiskFaultPlan = {
	/** Bytes until the disk is full. The write that reaches the limit is cut short; the next one fails. */
	readonly freeBytes?: number;
	/** The number of syncs that succeed before one fails and loses its data. */
	readonly syncsUntilError?: number;
	readonly logSyncsUntilError?: number;
	readonly maxWriteBytes?: number;
	/** The most that one read of an open file returns. */
	readonly maxReadBytes?: number;
};

const errorWithCode = (code: string, reason: string) =>
	Object.assign(new Error(`${code}: ${reason}`), {code});

/**
 * An in-memory file system that loses as much in a power cut as a real disk may. Any subset of the unsynced
 * sectors survives, and the last of them may hold garbage where it was modified. Unmodified bytes of a sector
 * survive, as SQLite assumes (powersafe overwrite). A directory entry may be lost until its directory is
 * synced.
 */
export class SimulatedDisk implements Disk {
	faultPlan: DiskFaultPlan = {};
	/** The number of steps that the disk has executed. A crash can occur between any two. */
	steps = 0;
	onStep: () => void = () => {};
	/** Schedules the next step. Only a sync takes time, and has the `syncedPath` of its file or directory. */
	schedule: (run: () => void, syncedPath?: string) => void = run => queueMicrotask(run);
	/** Called after a file was synced, with the path under which it was opened and its durable content. */
	onSynced: (path: string, content: Buffer) => void = () => {};
	/** Counters of the damage that power cuts have done to unsynced writes. */
	readonly damage = {lostSectors: 0, garbledSectors: 0};
	#isProcessKilled = false;
	readonly #random: Random;
	#root = newDirectory();
	readonly #handles = new Map<number, OpenFile>();
	#writtenBytes = 0;
	#syncCount = 0;
	#logSyncCount = 0;
	#nextHandle = 3;

	/** Creates a disk from an image, in which a path with a trailing slash is an empty directory. */
	constructor(random: Random, contents: Image) {
		this.#random = random;
		for (const [path, content] of contents) {
			const directory = this.#parentDirectory(path);
			if (path.endsWith('/')) continue;
			const file = newFile(content);
			directory.entries.set(basename(path), file);
			directory.durableEntries.set(basename(path), file);
		}
	}

	planFaults(plan: DiskFaultPlan): void {
		this.faultPlan = plan;
		this.#writtenBytes = 0;
		this.#syncCount = 0;
		this.#logSyncCount = 0;
	}

	/**
	 * Simulates a process crash: abandons pending operations, and returns the disk as the next process sees it.
	 */
	killProcess(): SimulatedDisk {
		this.#isProcessKilled = true;
		const next = new SimulatedDisk(this.#random, new Map());
		next.#root = this.#root;
		return next;
	}

	/**
	 * Deletes a file, or replaces it with an equal copy, as another program might. The change is durable at
	 * once, and open descriptors keep the original.
	 */
	displace(path: string, how: 'deleted' | 'replaced'): void {
		this.#changeDirectory(path, how === 'replaced' ? newFile(this.contentOf(path)) : undefined);
		flushDirectory(this.#parentDirectory(path));
	}

	/** Returns a disk image chosen at random from those that a power cut could leave behind now. */
	crashImage(): Map<string, Buffer> {
		const image = new Map<string, Buffer>();
		this.#addToImage(this.#root, '/', image);
		return image;
	}

	#addToImage({durableEntries, changes}: SimulatedDirectory, path: string, image: Map<string, Buffer>): void {
		const entries = new Map(durableEntries);
		for (const change of changes.slice(0, this.#random.between(0, changes.length)))
			applyChange(entries, change);
		if (entries.size === 0) image.set(join(path, '/'), Buffer.alloc(0));
		for (const [name, node] of entries) {
			if (isDirectory(node)) this.#addToImage(node, join(path, name), image);
			else image.set(join(path, name), this.#survivingContent(node));
		}
	}

	/** Keeps all, some or none of the unsynced sectors. The last one kept may be garbled. */
	#survivingContent(file: SimulatedFile): Buffer {
		const {cachedContent, dirtySectors} = file;
		const disk = this.#random.chance(0.5) ? file.diskContent.subarray(0, file.truncatedAt) : file.diskContent;
		const chance = this.#random.pick([0, 0.2, 0.5, 0.9, 1]);
		const kept = [...dirtySectors].filter(() => this.#random.chance(chance));
		this.damage.lostSectors += dirtySectors.size - kept.length;
		const end = Math.max(
			disk.length,
			...kept.map(([sector]) => Math.min((sector + 1) * sectorBytes, cachedContent.length)),
		);
		const content = Buffer.alloc(end);
		disk.copy(content);
		for (const [sector] of kept) {
			const from = sector * sectorBytes;
			cachedContent.copy(content, from, from, from + sectorBytes);
		}

		const garbled = this.#random.chance(0.3) ? kept.at(-1) : undefined;
		if (garbled) {
			this.damage.garbledSectors++;
			for (const [from, to] of garbled[1])
				for (let at = from; at < Math.min(to, end); at++) content[at] = this.#random.below(256);
		}

		return content;
	}

	list: FileReader['list'] = async directory => {
		const node = this.#findInode(directory);
		if (!node || !isDirectory(node)) throw errorWithCode('ENOENT', `no such directory, ${directory}`);
		return [...node.entries.keys()];
	};

	read: FileReader['read'] = async path => this.contentOf(path);

	readRange: Disk['readRange'] = async (path, position, length) =>
		this.contentOf(path).subarray(position, position + length);

	readPrivateFile: Disk['readPrivateFile'] = async path =>
		this.#findInode(path) && {text: this.contentOf(path).toString(), isPrivate: true};

	exists: Disk['exists'] = async path => this.#findInode(path) !== undefined;

	realPath: Disk['realPath'] = async path => {
		if (!this.#findInode(path)) throw errorWithCode('ENOENT', `no such file or directory, ${path}`);
		return path;
	};

	freeBytes: Disk['freeBytes'] = async () => 2 ** 40;
	freeInodes: Disk['freeInodes'] = async () => Number.POSITIVE_INFINITY;

	isPrivateDirectory: Disk['isPrivateDirectory'] = this.exists;

	ensurePrivateDirectory: Disk['ensurePrivateDirectory'] = async path =>
		void this.#parentDirectory(join(path, '/'));

	// Only one process uses a simulated disk at a time, so locks and leases always succeed.
	lock: Disk['lock'] = async () => async () => {};

	withLock: Disk['withLock'] = (_directory, run) => run();

	lease: Disk['lease'] = async () => ({lost: new Promise(() => {}), release: async () => {}});

	/** Returns the content that is certain to survive a power cut; undefined if the file may be missing. */
	durableContentOf(path: string): Buffer | undefined {
		const node = this.#findInode(path, 'durableEntries');
		return node && !isDirectory(node) ? node.diskContent : undefined;
	}

	/** Returns a copy of a file's current content. Throws ENOENT if there is no such file. */
	contentOf(path: string): Buffer {
		const file = this.#findInode(path);
		if (!file || isDirectory(file)) throw errorWithCode('ENOENT', `no such file, ${path}`);
		return Buffer.from(file.cachedContent);
	}

	/** Returns a copy of all files, including unsynced changes. */
	contents(directory = this.#root, path = '/'): Map<string, Buffer> {
		const contents = new Map<string, Buffer>();
		for (const [name, node] of directory.entries) {
			if (!isDirectory(node)) contents.set(join(path, name), Buffer.from(node.cachedContent));
			else for (const [file, content] of this.contents(node, join(path, name))) contents.set(file, content);
		}

		return contents;
	}

	write: FileOperations['write'] = (fd, buffer, offset, length, position, done) => {
		this.#step(() => {
			const taken = this.#takeSpace(length);
			if (taken === 0) return done(errorWithCode('ENOSPC', 'no space left on device, write'), 0);
			writeToCache(this.#handleOf(fd).file, buffer.subarray(offset, offset + taken), position);
			this.#step(() => done(null, taken));
		});
	};

	fdatasync: FileOperations['fdatasync'] = (fd, done) => {
		this.fsync(fd).then(
			() => done(null),
			(error: Error) => done(error),
		);
	};

	fsync: FileOperations['fsync'] = fd =>
		this.#promise(() => {
			const {file} = this.#handleOf(fd);
			const {syncsUntilError = Number.POSITIVE_INFINITY} = this.faultPlan;
			if (this.#syncCount++ >= syncsUntilError) this.#failSync(file);
			flushToDisk(file);
			this.onSynced(this.#handleOf(fd).path, file.diskContent);
		}, this.#handles.get(fd)?.path);

	#failSync(file: SimulatedFile): never {
		this.faultPlan = {};
		// The kernel marks the pages clean after a failed fsync: reads return them, but they are never written.
		file.dirtySectors.clear();
		throw errorWithCode('EIO', 'i/o error, fsync');
	}

	create: FileOperations['create'] = path => this.#promise(() => this.#create(path));

	close: FileOperations['close'] = fd => this.#promise(() => void this.#handles.delete(fd));

	rename: FileOperations['rename'] = (from, to) => this.#promise(() => this.#move(from, to));

	renameUnlessTaken: Disk['renameUnlessTaken'] = (from, to) =>
		this.#promise(() => {
			if (this.#findInode(to)) return false;
			this.#move(from, to);
			return true;
		});

	#move(from: string, to: string): void {
		const node = this.#findInode(from);
		if (!node) throw errorWithCode('ENOENT', `no such file, ${from}`);
		const added = [basename(to), node] as const;
		const removed = [basename(from), undefined] as const;
		// A crash may leave a file under both names, but not a directory.
		const moves: DirectoryChange[] = isDirectory(node) ? [[added, removed]] : [[added], [removed]];
		const directory = this.#parentDirectory(to);
		for (const move of moves) applyChange(directory.entries, move);
		directory.changes.push(...moves);
	}

	unlink: FileOperations['unlink'] = path => this.#promise(() => this.#changeDirectory(path, undefined));

	makeDirectory: FileOperations['makeDirectory'] = path =>
		this.#promise(() => {
			if (this.#findInode(path)) throw errorWithCode('EEXIST', `file already exists, ${path}`);
			this.#changeDirectory(path, newDirectory());
		});

	removeAll: FileOperations['removeAll'] = path =>
		this.#promise(() => {
			if (this.#findInode(path)) this.#changeDirectory(path, undefined);
		});

	syncDirectory: FileOperations['syncDirectory'] = path =>
		this.#promise(() => {
			const directory = this.#findInode(path);
			if (!directory || !isDirectory(directory)) throw errorWithCode('ENOENT', `no such directory, ${path}`);
			flushDirectory(directory);
		}, path);

	openLog: LogFileSystem['openLog'] = async path => {
		const fd = await this.#promise(() => {
			const known = this.#findInode(path);
			return known && !isDirectory(known) ? this.#open(path, known) : this.#create(path);
		});
		return this.#logFile(fd);
	};

	#logFile(fd: number): LogFile {
		const {file} = this.#handleOf(fd);
		return {
			isAt: path => this.#findInode(path) === file,
			size: async () => file.cachedContent.length,
			read: async (buffer, offset, length, position) => ({
				bytesRead: file.cachedContent
					.subarray(position, position + Math.min(length, this.faultPlan.maxReadBytes ?? length))
					.copy(buffer, offset),
			}),
			write: (bytes, from, length, position) => {
				if (this.#isProcessKilled) return length;
				const taken = this.#takeSpace(length);
				if (taken === 0) throw errorWithCode('ENOSPC', 'no space left on device, write');
				this.#countStep();
				writeToCache(file, bytes.subarray(from, from + taken), position);
				this.#countStep();
				return taken;
			},
			truncate: bytes =>
				this.#promise(() => {
					file.cachedContent = Buffer.from(file.cachedContent.subarray(0, bytes));
					file.truncatedAt = Math.min(file.truncatedAt, bytes);
					for (const sector of file.dirtySectors.keys())
						if (sector * sectorBytes >= bytes) file.dirtySectors.delete(sector);
				}),
			datasync: () =>
				this.#promise(() => {
					const {logSyncsUntilError = Number.POSITIVE_INFINITY} = this.faultPlan;
					if (this.#logSyncCount++ >= logSyncsUntilError) this.#failSync(file);
				}).then(() => this.fsync(fd)),
			close: () => this.close(fd),
		};
	}

	#findInode(path: string, among: 'entries' | 'durableEntries' = 'entries'): Inode | undefined {
		let node: Inode | undefined = this.#root;
		for (const name of path.split('/').filter(part => part !== ''))
			node = node && isDirectory(node) ? node[among].get(name) : undefined;
		return node;
	}

	/** Returns the parent directory of a path. Missing directories are created, and are durable immediately. */
	#parentDirectory(path: string): SimulatedDirectory {
		const names = path
			.split('/')
			.slice(0, -1)
			.filter(part => part !== '');
		let directory = this.#root;
		for (const name of names) {
			let next = directory.entries.get(name);
			if (!next || !isDirectory(next)) {
				next = newDirectory();
				directory.entries.set(name, next);
				directory.durableEntries.set(name, next);
			}

			directory = next;
		}

		return directory;
	}

	#changeDirectory(path: string, node: Inode | undefined): void {
		const directory = this.#parentDirectory(path);
		const change: DirectoryChange = [[basename(path), node]];
		applyChange(directory.entries, change);
		directory.changes.push(change);
	}

	#create(path: string): number {
		const file = newFile(Buffer.alloc(0));
		this.#changeDirectory(path, file);
		return this.#open(path, file);
	}

	#open(path: string, file: SimulatedFile): number {
		const fd = this.#nextHandle++;
		this.#handles.set(fd, {path, file});
		return fd;
	}

	/** Consumes disk space for a write, and returns how many of the `length` bytes can be written. */
	#takeSpace(length: number): number {
		const {freeBytes = Number.POSITIVE_INFINITY, maxWriteBytes = Number.POSITIVE_INFINITY} = this.faultPlan;
		const taken = Math.min(length, maxWriteBytes, Math.max(0, freeBytes - this.#writtenBytes));
		this.#writtenBytes += taken;
		return taken;
	}

	#handleOf(fd: number): OpenFile {
		const handle = this.#handles.get(fd);
		if (!handle) throw new Error(`there is no open file ${fd}`);
		return handle;
	}

	#promise<Result>(run: () => Result, syncedPath?: string): Promise<Result> {
		return new Promise((resolve, reject) => {
			this.#step(() => {
				try {
					const result = run();
					this.#step(() => resolve(result));
				} catch (error) {
					reject(error);
				}
			}, syncedPath);
		});
	}

	#step(run: () => void, syncedPath?: string): void {
		this.schedule(() => {
			if (this.#isProcessKilled) return;
			this.#countStep();
			if (!this.#isProcessKilled) run();
		}, syncedPath);
	}

	#countStep(): void {
		this.steps++;
		this.onStep();
	}
}

/** The buffers allocated by `grow`. Each backs only one file's content, so that content can grow in place. */
const growable = new WeakSet<ArrayBufferLike>();

/** Pads content with zeros to at least `length` bytes. Over-allocates, so that appending stays cheap. */
function grow(content: Buffer, length: number): Buffer {
	if (length <= content.length) return content;
	if (growable.has(content.buffer) && length <= content.buffer.byteLength)
		return Buffer.from(content.buffer, 0, length).fill(0, content.length);
	const grown = Buffer.from(new ArrayBuffer(2 * length), 0, length);
	growable.add(grown.buffer);
	grown.set(content);
	return grown;
}

function writeToCache(file: SimulatedFile, bytes: Buffer, position: number): void {
	const end = position + bytes.length;
	file.cachedContent = grow(file.cachedContent, end);
	bytes.copy(file.cachedContent, position);
	for (let sector = Math.floor(position / sectorBytes); sector * sectorBytes < end; sector++) {
		const written = [
			Math.max(position, sector * sectorBytes),
			Math.min(end, (sector + 1) * sectorBytes),
		] as const;
		file.dirtySectors.set(sector, [...(file.dirtySectors.get(sector) ?? []), written]);
	}
}

function flushToDisk(file: SimulatedFile): void {
	file.diskContent = grow(file.diskContent.subarray(0, file.truncatedAt), file.cachedContent.length);
	file.truncatedAt = Number.POSITIVE_INFINITY;
	for (const sector of file.dirtySectors.keys()) {
		const from = sector * sectorBytes;
		file.cachedContent.copy(file.diskContent, from, from, from + sectorBytes);
	}

	file.dirtySectors.clear();
}
