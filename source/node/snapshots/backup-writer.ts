import {dirname, join, sep} from 'node:path';
import {messageOf, toError, UserError} from '../../common/errors.ts';
import {adviceFor, isMissingPath, isSystemError, unlessMissing} from '../../common/system-errors.ts';
import type {Slot} from '../../consensus/index.ts';
import {type Host, randomId, writeDurably} from '../../replication/index.ts';
import {unlessAborted} from '../abort.ts';
import {abortedError, backupFailed} from '../node-errors.ts';
import {encodeBackup} from './backup-file.ts';

/** An encoded state, and the last slot in it. */
export type CapturedState = {readonly slot: Slot; readonly snapshot: Buffer};

/** Writes the files of `Node.backup`. */
export class BackupWriter {
	readonly #host: Host;
	readonly #storage: string;
	/** Resolves when all disk operations that were queued so far have ended. */
	#idle: Promise<void> = Promise.resolve();

	/** `storage` is the directory in which the node deletes and replaces files as it sees fit. */
	constructor(host: Host, storage: string) {
		this.#host = host;
		this.#storage = storage;
	}

	/**
	 * Writes the result of `capture` to a new file at the absolute `path`, and resolves with its slot. A
	 * failure leaves no file, but a crash may leave the unfinished one.
	 */
	async write(path: string, capture: () => Promise<CapturedState>, signal?: AbortSignal): Promise<Slot> {
		try {
			await this.#inTurn(() => this.#check(path), signal);
			const {slot, snapshot} = await capture();
			await this.#inTurn(() => this.#create(path, snapshot, signal), signal);
			return slot;
		} catch (error) {
			throw signal?.aborted ? abortedError(signal, 'not applied') : toBackupError(path, error);
		}
	}

	/**
	 * Runs one operation at a time. The journal shares Node's four file system threads, so four backups to a
	 * hanging disk would otherwise stall the node.
	 */
	#inTurn(run: () => Promise<void>, signal: AbortSignal | undefined): Promise<void> {
		const result = unlessAborted(this.#idle, signal).then(run);
		this.#idle = Promise.allSettled([this.#idle, result]).then(() => {});
		return result;
	}

	/** Rejects if the path is unsuitable, before a snapshot blocks the process in vain. */
	async #check(path: string): Promise<void> {
		const {disk} = this.#host;
		const directory = await disk.realPath(dirname(path));
		const storage = (await unlessMissing(disk.realPath(this.#storage))) ?? this.#storage;
		if (`${directory}${sep}`.startsWith(`${storage}${sep}`))
			throw backupFailed(path, `${storage} is reserved for the node's own files: choose a path outside it`);
		// Unlike `exists`, this does not block the process if the disk hangs.
		if (await unlessMissing(disk.realPath(path))) throw pathTaken(path);
	}

	async #create(path: string, snapshot: Buffer, signal: AbortSignal | undefined): Promise<void> {
		const {disk} = this.#host;
		// A random name belongs to no other call, and other users of the directory cannot prepare a file for it.
		const unfinished = join(dirname(path), `.unfinished-${randomId(this.#host)}`);
		let created = unfinished;
		try {
			await writeDurably(unfinished, encodeBackup(snapshot), disk);
			signal?.throwIfAborted();
			if (!(await disk.renameUnlessTaken(unfinished, path))) throw pathTaken(path);
			created = path;
			await disk.syncDirectory(dirname(path));
		} catch (error) {
			await disk.unlink(created).catch(() => {});
			throw error;
		}
	}
}

const pathTaken = (path: string): Error => backupFailed(path, 'it already exists: choose a new name');

/** Converts an error of the disk to a NodeError with advice. Returns any other error unchanged. */
function toBackupError(path: string, error: unknown): Error {
	const failure = (problem: string) =>
		backupFailed(path, `${problem}, or choose another path`, {cause: error});
	if (error instanceof UserError) return failure(error.message);
	if (isMissingPath(error)) return failure(`there is no directory ${dirname(path)}: create it`);
	return isSystemError(error) ? failure(`${messageOf(error)}: ${adviceFor(error)}`) : toError(error);
}
