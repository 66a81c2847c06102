import type {JournalEntry} from '../../consensus/index.ts';

/** The append-only log that a replica writes to before sending messages. */
export type DurableLog<Command> = {
	/** Calls `done` once these entries, and all earlier ones, are durable. */
	append(entries: readonly JournalEntry<Command>[], done: () => void): void;
	/** Writes the entries with the next append, or when the disk is idle. A crash may lose them. */
	defer(entries: readonly JournalEntry<Command>[]): void;
};
