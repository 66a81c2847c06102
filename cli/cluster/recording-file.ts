import {appendFileSync, fsyncSync, openSync} from 'node:fs';
import {UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {codeOf, toUserError} from '../../source/common/system-errors.ts';
import {flushParentOrRemove} from '../../source/common/user-file.ts';
import {log} from '../output.ts';

/**
 * Creates a recording file, which must not exist yet, and is synced when the process exits. Returns a function that
 * appends a line to it.
 */
export function createRecording(path: string): (line: string) => void {
	try {
		const file = openSync(path, 'wx', 0o600);
		flushParentOrRemove(path);
		process.once('exit', () => sync(file, path));
		return line => appendFileSync(file, `${line}\n`);
	} catch (error) {
		if (codeOf(error) === 'EEXIST') throw new UserError(`${path} already exists: choose another name`);
		throw toUserError(path, error);
	}
}

function sync(file: number, path: string): void {
	try {
		fsyncSync(file);
	} catch (error) {
		log(toUserError(path, error).message);
		process.exitCode = exitCodes.failure;
	}
}
