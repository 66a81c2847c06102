import {appendFileSync, openSync} from 'node:fs';
import {UserError} from '../../source/common/errors.ts';
import {codeOf, toUserError} from '../../source/common/system-errors.ts';

/** Creates a recording file, which must not exist yet. Returns a function that appends a line to it. */
export function createRecording(path: string): (line: string) => void {
	try {
		const file = openSync(path, 'wx', 0o600);
		return line => appendFileSync(file, `${line}\n`);
	} catch (error) {
		if (codeOf(error) === 'EEXIST') throw new UserError(`${path} already exists: choose another name`);
		throw toUserError(path, error);
	}
}
