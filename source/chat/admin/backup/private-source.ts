import {chmodSync, lstatSync, readdirSync, statSync} from 'node:fs';
import {join} from 'node:path';
import {attempt} from '../../../common/system-errors.ts';

const isOpen = (path: string): boolean => (statSync(path).mode & 0o077) !== 0;

/**
 * Closes the user's own backup to other accounts, if a copy or an archive has lost its modes, and tells
 * `log`.
 */
export function makePrivate(source: string, log: (line: string) => void): void {
	if (!isOpen(source)) return;
	const names = attempt(() => readdirSync(source));
	const parts = names
		?.filter(name => /^(?:secret|replica-\d+|chat\.jsonl|journal|snapshot|read-marks)$/.test(name))
		.map(name => join(source, name))
		.filter(path => !lstatSync(path).isSymbolicLink() && isOpen(path)) ?? [source];
	// A folder without a replica's directory may be shared for other reasons.
	const isWhole = parts.length > 0 && names?.some(name => /^replica-\d+$/.test(name));
	for (const path of isWhole ? [source] : parts) {
		const {mode, uid} = statSync(path);
		if (uid !== process.getuid?.()) continue;
		attempt(() => chmodSync(path, mode & 0o700));
		log(
			isOpen(path)
				? `warning: ${path} is open to other accounts, and its disk does not let that be changed`
				: `${path} was open to other accounts, who may have read it, and is now private`,
		);
	}
}
