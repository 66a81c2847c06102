import {appendFileSync, fsyncSync, openSync} from 'node:fs';
import {UserError} from '../../source/common/errors.ts';
import {codeOf, toUserError} from '../../source/common/system-errors.ts';
import {flushParentOrRemove} from '../../source/common/user-file.ts';

export type RecordingFile = {
	readonly append: (line: string) => void;
	/** Makes the lines durable, or throws a UserError. */
	readonly sync: () => void;
};

/** Creates a recording file, which must not exist yet. */
export function createRecording(path: string): RecordingFile {
	try {
		const file = openSync(path, 'wx', 0o600);
		flushParentOrRemove(path);
		return {append: line => appendFileSync(file, `${line}\n`), sync: () => sync(file, path)};
	} catch (error) {
		if (codeOf(error) === 'EEXIST') throw new UserError(`${path} already exists: choose another name`);
		throw toUserError(path, error);
	}
}

function sync(file: number, path: string): void {
	try {
		fsyncSync(file);
	} catch (error) {
		throw toUserError(path, error);
	}
}
