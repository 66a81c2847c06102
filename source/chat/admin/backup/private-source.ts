import {chmod, stat} from 'node:fs/promises';
import {shellQuote} from '../../../common/platform.ts';

/** Closes the user's own backup to other accounts, if a copy or an archive has lost its modes, and tells `log`. */
export async function makePrivate(path: string, log: (line: string) => void): Promise<void> {
	const {mode, uid} = await stat(path);
	if (uid !== process.getuid?.() || (mode & 0o077) === 0) return;
	const outcome = await chmod(path, mode & 0o700).then(
		async () => ((await stat(path)).mode & 0o077) === 0,
		() => false,
	);
	log(
		outcome
			? `${path} was open to other accounts, and is now private; they may have read its messages and keys`
			: `warning: ${path} is open to other accounts, and \`chmod go= ${shellQuote(path)}\` does not work on its disk`,
	);
}
