import {appendFileSync, openSync} from 'node:fs';
import {UserError} from '../../source/common/errors.ts';
import {keepSynced} from '../../source/common/files/keep-synced.ts';
import {flushParentOrRemove} from '../../source/common/files/user-file.ts';
import {codeOf, toUserError} from '../../source/common/system-errors.ts';

export type RecordingFile = {
	readonly append: (line: string) => void;
	/** Resolves once `end` has made all lines durable. Rejects with a UserError as soon as a sync fails. */
	readonly synced: Promise<void>;
	/** Returns `synced`. Call it after the last line. */
	readonly end: () => Promise<void>;
};

/** Creates a recording file, which must not exist yet. */
export function createRecording(path: string): RecordingFile {
	try {
		const file = openSync(path, 'wx', 0o600);
		flushParentOrRemove(path);
		const ending = new AbortController();
		const synced = keepSynced(file, ending.signal).catch((error: unknown) => {
			throw toUserError(path, error);
		});
		// The caller may await it only at the end.
		synced.catch(() => {});
		const end = () => {
			ending.abort();
			return synced;
		};
		return {append: line => appendFileSync(file, `${line}\n`), synced, end};
	} catch (error) {
		if (codeOf(error) === 'EEXIST') throw new UserError(`${path} already exists: choose another name`);
		throw toUserError(path, error);
	}
}
