import {setImmediate as turn} from 'node:timers/promises';
import {describe, expect, jest, test} from '@jest/globals';
import {replicaPaths} from '../../../source/chat/directory/replica-directory.ts';
import {FileStorage} from '../../../source/chat/log/file-storage.ts';
import {openStorage} from '../../../source/chat/log/open-storage.ts';
import {chatValues} from '../../../source/chat/protocol/value-codec.ts';
import {logStart} from '../../../source/chat/state/log-walk.ts';
import type {JournalEntry} from '../../../source/chat/state/types.ts';
import {createJournal} from '../../../source/replication/journal/journal.ts';
import {recoverJournal} from '../../../source/replication/journal/recovery.ts';
import {Random} from '../../../source/simulation/random.ts';
import {SimulatedFileSystem} from '../../simulation/simulated-file-system.ts';

const paths = replicaPaths('/');
const view = (number: number): JournalEntry => ({type: 'view', view: number});
const onError = (error: unknown) => {
	throw error;
};

/** Opens the files of a new replica. `close` resolves with the journal that they have then. */
async function openFiles(isStopped = () => false) {
	const files = new SimulatedFileSystem(new Random(1), new Map());
	await createJournal(chatValues, paths.journal, undefined, files);
	const options = {paths, fileSystem: files.fileSystem, onError};
	const opened = await openStorage({...options, segmentBytes: 4096, sessions: 10, log: () => {}});
	const storage = new FileStorage({...opened, ...options, isStopped});
	const close = async () => {
		await storage.close();
		await opened.journal.close();
		return recoverJournal(chatValues, paths.journal, undefined, files);
	};
	return {...opened, files, storage, close};
}

describe('FileStorage', () => {
	test('asks for the entries of a new journal only when that can begin, and no vote waits for it', async () => {
		const {files, storage, journal, chat, close} = await openFiles();
		await journal.readyToRotate();
		/** Further segments are created once this is called. */
		const {promise: isAllowed, resolve: allow} = Promise.withResolvers<void>();
		const {create} = files;
		files.create = path => (path.includes('.segment') ? isAllowed.then(() => create(path)) : create(path));
		let entries = [view(1)];
		const getEntries = jest.fn(() => entries);
		const compact = () => new Promise<void>(done => storage.compact(chat.state(), getEntries, done));
		await compact();
		expect(getEntries).toHaveBeenCalledTimes(1);

		// The second one has no segment yet. Meanwhile a vote is appended to the current segment.
		storage.append(chat.apply(1, {at: 0, requests: []}).logText, chat.end, () => {});
		const compacted = compact();
		await turn();
		entries = [view(2)];
		await new Promise<void>(written => journal.append(entries, written));
		expect(getEntries).toHaveBeenCalledTimes(1);
		allow();
		await compacted;
		expect(await close()).toMatchObject({start: chat.end, entries: [view(2)]});
	});

	test('does not call back or begin a new journal after the replica has stopped', async () => {
		let isStopped = false;
		const {storage, chat, close} = await openFiles(() => isStopped);
		const done = jest.fn();
		storage.append(chat.apply(1, {at: 0, requests: []}).logText, chat.end, done);
		storage.compact(chat.state(), () => [view(1)], done);
		isStopped = true;
		expect((await close()).start).toEqual(logStart);
		expect(done).not.toHaveBeenCalled();
	});
});
