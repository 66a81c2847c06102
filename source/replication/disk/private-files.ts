import {existsSync} from 'node:fs';
import {chmod, lstat, mkdir, readdir} from 'node:fs/promises';
import {dirname} from 'node:path';
import {UserError} from '../../common/errors.ts';
import {withRegularFile} from '../../common/regular-file.ts';
import {codeOf, unlessMissing} from '../../common/system-errors.ts';

const otherUsersMask = 0o077;

/** Reads a file; undefined if it does not exist. Rejects with a SpecialFileError if it is not regular. */
export const readPrivate = (path: string): Promise<{text: string; isPrivate: boolean} | undefined> =>
	unlessMissing(
		withRegularFile(path, 'read', async file => {
			const {mode} = await file.stat();
			return {text: await file.readFile('utf8'), isPrivate: (mode & otherUsersMask) === 0};
		}),
	);

/** Reads a key; undefined if there is none. Rejects with a UserError if other users can read it. */
export async function readKey(path: string): Promise<string | undefined> {
	const file = await readPrivate(path);
	if (file?.isPrivate === false)
		throw new UserError(
			`${path} can be read by other users: chmod 600 it, or move it to another disk if that has no effect`,
			2,
		);
	return file?.text;
}

/** Whether the directory exists. Sets its mode to 0700. Rejects with a UserError for a link or a file. */
export async function isPrivateDirectory(path: string): Promise<boolean> {
	const status = await unlessMissing(lstat(path));
	if (!status) return false;
	if (status.isSymbolicLink()) throw new UserError(`${path} is a symbolic link: name its target instead`, 2);
	if (!status.isDirectory()) throw new UserError(`${path} is not a directory`, 2);
	if ((status.mode & otherUsersMask) !== 0) await restrictAccess(path);
	return true;
}

/**
 * Creates a directory of mode 0700, and those above it. The option `recursive` of Node never ends if the system reports
 * a missing directory for a path whose parent exists, as below /proc and where directories are mounted on demand.
 */
export async function createPrivateDirectory(path: string): Promise<void> {
	const parent = dirname(path);
	if (parent !== path && !existsSync(parent)) await createPrivateDirectory(parent);
	await mkdir(path, {mode: 0o700}).catch(error => {
		if (codeOf(error) !== 'EEXIST') throw error;
	});
}

/** Creates the directory DATA if it does not exist. */
export async function ensureDataDirectory(data: string): Promise<void> {
	try {
		if (await isPrivateDirectory(data)) return;
		await createPrivateDirectory(data);
		await isPrivateDirectory(data);
	} catch (error) {
		if (!notWritableCodes.has(codeOf(error) ?? '')) throw error;
		throw new UserError(
			`${data} cannot be created here (${codeOf(error)}): start in a directory of your own, or name one with --data`,
			2,
			{cause: error},
		);
	}
}

const notWritableCodes: ReadonlySet<string> = new Set(['EACCES', 'EPERM', 'EROFS', 'ENOENT', 'ENOTDIR']);

/** Changes only an empty directory or one of this program, in case --data was mistyped. */
async function restrictAccess(path: string): Promise<void> {
	const names = await readdir(path);
	const isOurs = names.length === 0 || names.includes('secret') || names.includes('meta');
	if (!isOurs)
		throw new UserError(`${path} is open to other users: chmod 700 it, or choose another --data`, 2);
	await chmod(path, 0o700);
	if (((await lstat(path)).mode & otherUsersMask) !== 0)
		throw new UserError(
			`${path} is on a disk without permissions, as those of Windows in WSL, where other users could read the secret: name a directory on another disk, such as --data ~/paxos-chat`,
			2,
		);
}
