import {codeOf} from '../../common/system-errors.ts';
import {type FileSystem, realFileSystem} from '../../replication/disk/file-system.ts';
import type {Journal} from '../../replication/journal/journal.ts';
import type {ReplicaPaths} from '../directory/replica-directory.ts';
import type {MessageRange} from '../protocol/events.ts';
import {createVersionRequest, firstLogVersion} from '../state/log-version.ts';
import type {LogPoint} from '../state/log-walk.ts';
import type {RedactedSlot} from '../state/redaction.ts';
import type {ReplicatedState, StateSnapshot} from '../state/replicated-state.ts';
import type {ChatMessage, JournalEntry, Request} from '../state/types.ts';
import type {ChatLog, LogPart} from './chat-log.ts';
import type {ServiceStorage} from './chat-machine.ts';
import {writeRedactions} from './redactions.ts';
import {writeStateCache} from './state-cache.ts';

export type FileStorageOptions = {
	readonly chatLog: ChatLog;
	readonly journal: Pick<Journal<Request>, 'readyToRotate' | 'rotate'>;
	readonly paths: Pick<ReplicaPaths, 'redactions' | 'snapshot'>;
	readonly fileSystem?: FileSystem | undefined;
	/** True once the replica has stopped: nothing calls back any more. */
	readonly isStopped: () => boolean;
	/** An error ends the replica. */
	readonly onError: (error: unknown) => void;
};

/** The files of a running replica, as its service uses them. */
export class FileStorage implements ServiceStorage {
	readonly #options: FileStorageOptions;
	/** Resolves when the journal is not being replaced. Never rejects. */
	#compaction: Promise<void> = Promise.resolve();
	#check: Promise<void> | undefined;
	#checkTimer: NodeJS.Timeout | undefined;

	constructor(options: FileStorageOptions) {
		this.#options = options;
	}

	append(text: string, end: LogPoint, done: () => void, redacted?: readonly RedactedSlot[]): void {
		this.#options.chatLog.append(text, end, () => this.#callBack(done), redacted);
	}

	compact(state: StateSnapshot, entries: () => readonly JournalEntry[], done: () => void): void {
		const {chatLog, journal, paths, fileSystem = realFileSystem, isStopped, onError} = this.#options;
		const compact = async () => {
			await chatLog.sync();
			const redacted = await chatLog.redact(state.redacted.map(([position]) => position));
			if (redacted.size > 0) await writeRedactions(paths.redactions, redacted, fileSystem.files);
			const marks = chatLog.marks.filter(({bytes}) => bytes <= state.end.bytes);
			// Votes would have to wait for a rotation that waits.
			await journal.readyToRotate();
			if (isStopped()) return;
			await journal.rotate({start: state.end, entries: [...versionEntries(state), ...entries()]});
			// What is before this point is not written again from the journal.
			if (redacted.size > 0) await chatLog.overwriteTexts(state.end.bytes);
			// Last, so that the journal has the hash to which the cache must lead.
			await writeStateCache(paths.snapshot, {state, marks}, fileSystem.files);
			this.#callBack(done);
		};
		this.#compaction = compact().catch(onError);
	}

	read(fromByte: number, maxBytes: number, done: (part: LogPart) => void): void {
		const {chatLog, onError} = this.#options;
		chatLog
			.readPart(fromByte, maxBytes)
			.then(part => this.#callBack(() => done(part)))
			.catch(onError);
	}

	/** Like `ChatLog.read`. Removed texts are empty, as no other ones are, from the slot on in which they were removed. */
	async readMessages(
		{redacted}: Pick<ReplicatedState, 'redacted'>,
		...page: Parameters<ChatLog['read']>
	): Promise<MessageRange> {
		const {messages, ...range} = await this.#options.chatLog.read(...page);
		const withoutText = (message: ChatMessage) =>
			redacted.has(message.position) ? {...message, text: ''} : message;
		return {...range, messages: redacted.size === 0 ? messages : messages.map(withoutText)};
	}

	/**
	 * Checks a part of the chat log after each interval; 0: never. Disks lose data unnoticed, and the replica would notice
	 * only when somebody reads that part.
	 */
	startChecks(intervalMs: number): void {
		if (intervalMs > 0) this.#checkTimer = setInterval(() => this.#checkNext(), intervalMs);
	}

	#checkNext(): void {
		const {chatLog, isStopped, onError} = this.#options;
		if (isStopped()) return;
		this.#check ??= chatLog
			.checkNext()
			.catch((error: unknown) => {
				// Out of file descriptors: try again later.
				if (!/^E[MN]FILE$/.test(codeOf(error) ?? '')) onError(error);
			})
			.then(() => {
				this.#check = undefined;
			});
	}

	/** Waits for the operations that are running. */
	async close(): Promise<void> {
		clearInterval(this.#checkTimer);
		await this.#compaction;
		await this.#check;
	}

	#callBack(done: () => void): void {
		if (this.#options.isStopped()) return;
		try {
			done();
		} catch (error) {
			this.#options.onError(error);
		}
	}
}

/**
 * A release that cannot read the log must not start with a journal that goes on behind it: it refuses this entry. There is
 * no slot 0, so that the entry has no other effect.
 */
function versionEntries({logVersion: {version}}: StateSnapshot): readonly JournalEntry[] {
	if (version === firstLogVersion.version) return [];
	return [{type: 'decided', slot: 0, value: {at: 0, requests: [createVersionRequest(version)]}}];
}
