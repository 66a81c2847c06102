import {codeOf} from '../../common/system-errors.ts';
import type {Cancel, Checkpoint, Host, LogPoint, MachineContext} from '../../replication/index.ts';
import type {ReplicaPaths} from '../directory/paths.ts';
import type {RedactedSlot} from '../state/redaction.ts';
import type {StateSnapshot} from '../state/replicated-state.ts';
import type {ChatLog, LogPart} from './chat-log.ts';
import type {ChatStorage} from './chat-machine.ts';
import {writeRedactions} from './redactions.ts';
import {writeStateCache} from './state-cache.ts';

type ChatFilesOptions = Pick<MachineContext<never>, 'guard' | 'fail'> & {
	readonly chatLog: ChatLog;
	readonly paths: Pick<ReplicaPaths, 'redactions' | 'snapshot'>;
	readonly host: Pick<Host, 'clock' | 'disk'>;
	/** Interval at which a part of the chat log is read again and checked; 0: never. */
	readonly scrubMs: number;
};

/** The files of a running replica: the chat log, the record of its redactions, and the cached state. */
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
		let hasRedactions = false;
		let marks: readonly LogPoint[] = [];
		return {
			async persist() {
				await chatLog.sync();
				const redacted = await chatLog.redact(state.references.erased);
				hasRedactions = redacted.size > 0;
				if (hasRedactions) await writeRedactions(paths.redactions, redacted, host.disk);
				marks = chatLog.marks.filter(({bytes}) => bytes <= state.end.bytes);
				return state.end;
			},
			async release({bytes}) {
				// Only now, because a start rewrites the chat log from the journal, texts included.
				if (hasRedactions) await chatLog.overwriteTexts(bytes);
				// Last, so that the journal has the hash to which the cache must lead.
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

	/** Disks lose data silently, and without a scrub that would show only when someone reads that part. */
	#scheduleScrub(): void {
		const {fail, guard, host, scrubMs} = this.#options;
		const scrub = () => {
			this.#scrub = this.chatLog
				.checkNext()
				.catch((error: unknown) => {
					// Running out of file descriptors is no damage.
					if (!/^E[MN]FILE$/.test(codeOf(error) ?? '')) fail(error);
				})
				.then(guard(() => this.#scheduleScrub()));
		};
		this.#cancelScrub = host.clock.schedule(guard(scrub), scrubMs);
	}
}
