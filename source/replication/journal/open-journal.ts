import {join} from 'node:path';
import type {Logger} from '../../common/logger.ts';
import {Journal, type JournalOptions, type OpenJournal} from './journal.ts';
import {JournalLengths} from './journal-lengths.ts';

type OpenJournalOptions<Command> = Omit<JournalOptions<Command>, 'directory' | 'lengths' | 'onError'> & {
	/** The storage directory, created by `createStorage`. */
	readonly directory: string;
	/** Called with the first disk error. Nothing is written after it. */
	readonly onError: (error: Error) => void;
	readonly log: Logger;
};

/** The paths of the library's files within a storage directory. */
export const journalPaths = (directory: string) => ({
	journal: join(directory, 'journal'),
	journalLengths: join(directory, 'peers'),
});

/** Runs `Journal.open` on a storage directory, with the length that its journal is known to have. */
export async function openJournal<Command>(
	options: OpenJournalOptions<Command>,
): Promise<OpenJournal<Command> & {readonly lengths: JournalLengths}> {
	const {host, directory, onError, log} = options;
	const paths = journalPaths(directory);
	const lengths = await JournalLengths.open({host, path: paths.journalLengths, onError, log});
	const opened = await Journal.open({...options, directory: paths.journal, lengths});
	if (opened.tornAt) log(`discarded a torn write in ${opened.tornAt.path}`, 'warn');
	return {...opened, lengths};
}
