/** Keeps a person's drafts and unsent messages when their device gets a new key; see `keyDirectory`. */

import {readdirSync, readFileSync, renameSync, statSync} from 'node:fs';
import {basename, dirname, join} from 'node:path';
import {decodeText} from '../../common/decode-text.ts';
import {isPresent} from '../../common/regular-file.ts';
import {attempt} from '../../common/system-errors.ts';
import {flushParent, writeUserFile} from '../../common/user-file.ts';
import {isDerivedName} from './chat-folder.ts';

const personPath = (directory: string): string => join(directory, 'person');

/** Records whose device a linked key is, since the chat no longer tells once the key is removed. */
export const recordPerson = (directory: string, person: string): void =>
	writeUserFile(personPath(directory), `${person}\n`);

/** Whether the texts in a key's directory were typed by the person with this id. */
function belongsTo(directory: string, person: string): boolean {
	const read = (path: string) => decodeText(readFileSync(path));
	const recorded: unknown =
		attempt(() => JSON.parse(read(join(directory, 'state.json'))).correspondents.user) ??
		attempt(() => read(personPath(directory)).trim());
	// A person has the id of their first device, which begins with the name of that key's directory.
	return recorded === undefined ? person.startsWith(basename(directory)) : recorded === person;
}

/** Makes the latest directory of `person` in a chat's folder that of their new key, unless it has one already. */
export function inheritTexts(directory: string, person: string): void {
	const folder = dirname(directory);
	if (!isPresent(folder) || isPresent(directory)) return;
	const [latest] = readdirSync(folder)
		.filter(isDerivedName)
		.map(name => join(folder, name))
		.filter(each => belongsTo(each, person))
		.sort((one, other) => statSync(other).mtimeMs - statSync(one).mtimeMs);
	if (latest === undefined) return;
	renameSync(latest, directory);
	flushParent(directory);
}
