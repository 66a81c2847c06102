import {codeOf} from '../../../common/system-errors.ts';
import type {Cancel, Checkpoint, Host, LogPoint, MachineContext} from '../../../replication/index.ts';
import type {RedactedSlot} from '../../model/state/redaction.ts';
import type {StateSnapshot} from '../../model/state/replicated-state.ts';
import type {ReplicaPaths} from '../directory/paths.ts';
import type {ChatLog, LogPart} from './chat-log.ts';
import type {ChatStorage} from './chat-machine.ts';
import {appendRedactions} from './redactions.ts';
import {writeStateCache} from './state-cache.ts';

type ChatFilesOptions = Pick<MachineContext<never>, 'guard' | 'fail'> & {
	readonly chatLog: ChatLog;
	readonly paths: Pick<ReplicaPaths, 'redactions' | 'snapshot'>;
	readonly host: Pick<Host, 'clock' | 'disk'>;
	/** The interval at which the scrubber verifies the next part of the chat log; 0 disables it. */
	readonly scrubMs: number;
};

/** The files of a running replica: the chat log, its redaction records, and the state cache. */
export class ChatFiles implements ChatStorage {
	readonly chatLog: ChatLog;
	readonly #options: ChatFilesOptions;
	#scrub: Promise<void> | undefined;
	#cancelScrub: Cancel | undefined;

	constructor(options: ChatFilesOptions) {
		this.chatLog = options.chatLog;
		this.#options = options;
		if (options.scrubMs > 0) this.#scheduleScrub();
	}

	append(text: string, end: LogPoint, done: () => void, redacted?: readonly RedactedSlot[]): void {
		this.chatLog.append(text, end, this.#options.guard(done), redacted);
	}

	checkpoint(state: StateSnapshot): Checkpoint {
		const {chatLog, host, paths} = this.#options;
		let marks: readonly LogPoint[] = [];
		return {
			async persist() {
				await chatLog.sync();
				const records = await chatLog.redact(state.references.erased);
				if (records.length > 0) await appendRedactions(paths.redactions, records, host.disk);
				marks = chatLog.marks.filter(({bytes}) => bytes <= state.end.bytes);
				return state.end;
			},
			async release({bytes}) {
				// Erase the texts only now, because recovery would rewrite them from the old journal.
				await chatLog.overwriteTexts(bytes);
				// Write the cache last, so that the journal already has the hash that the cache is checked against.
				await writeStateCache(paths.snapshot, {state, marks}, host.disk);
			},
		};
	}

	read(fromByte: number, maxBytes: number, done: (part: LogPart) => void): void {
		const {fail, guard} = this.#options;
		this.chatLog.readPart(fromByte, maxBytes).then(guard(done), fail);
	}

	async close(): Promise<void> {
		this.#cancelScrub?.();
		await this.#scrub;
		await this.chatLog.close();
	}

	/**
	 * Schedules the next scrub. Without scrubbing, silent corruption would go unnoticed until that part is
	 * read.
	 */
	#scheduleScrub(): void {
		const {fail, guard, host, scrubMs} = this.#options;
		const scrub = () => {
			this.#scrub = this.chatLog
				.checkNext()
				.catch((error: unknown) => {
					// Running out of file descriptors does not mean that the log is damaged.
					if (!/^E[MN]FILE$/.test(codeOf(error) ?? '')) fail(error);
				})
				.then(guard(() => this.#scheduleScrub()));
		};
		this.#cancelScrub = host.clock.schedule(guard(scrub), scrubMs);
	}
}
