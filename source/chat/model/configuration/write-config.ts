import {messageOf, UsageError, UserError} from '../../../common/errors.ts';
import {pathExists} from '../../../common/files/regular-file.ts';
import {rewriteJsonFile} from '../../../common/files/rewrite-file.ts';
import {createFile, flushParentOrRemove, followLinks} from '../../../common/files/user-file.ts';
import {attempt, codeOf} from '../../../common/system-errors.ts';
import {certificateIn} from './config.ts';

/**
 * Writes cluster.json whole. A missing file is never created through a symbolic link, because the text may be
 * a backup's. Rejects with a UserError that quotes its certificate if the file is read-only.
 */
export async function writeConfig(path: string, text: string): Promise<void> {
	const exists = attempt(() => pathExists(path));
	try {
		if (exists) rewriteJsonFile(followLinks(path), text);
		else createFile(path, text, {mode: 0o666});
	} catch (error) {
		if (codeOf(error) === 'EEXIST')
			throw new UsageError(
				`${path} is a link to a missing file: remove it, or choose another path with --config`,
			);
		const advice = exists
			? `add this to it: "certificate": "${certificateIn(text)}"`
			: 'choose another path with --config';
		throw new UserError(`${path} cannot be written (${messageOf(error)}); ${advice}`);
	}

	if (!exists) flushParentOrRemove(path);
}
