/** Where a device keeps a person's drafts and unsent messages, whichever key it has. */

import {readdirSync, readFileSync, statSync} from 'node:fs';
import {basename, join} from 'node:path';
import {decodeText} from '../../common/files/decode-text.ts';
import {pathExists} from '../../common/files/regular-file.ts';
import {writeUserFile} from '../../common/files/user-file.ts';
import {attempt} from '../../common/system-errors.ts';
import type {Identity} from '../model/protocol/identity.ts';
import {type ChatContext, isDerivedName, shortHash} from './chat-folder.ts';

type Folder = Pick<ChatContext, 'folder'>;

/** A person has the id of their first device, which begins with the name of that key's directory. */
const keyDirectory = ({folder}: Folder, {publicKey}: Identity): string =>
	join(folder.path, shortHash(publicKey));

/** Records whose device a linked key is, since the chat cannot always be asked. */
export const recordPerson = (context: Folder, identity: Identity, person: string): void =>
	writeUserFile(join(keyDirectory(context, identity), 'person'), `${person}\n`);

/** Returns the name of the directory of the person who has, or had, the key of a directory. */
function ownerOf(directory: string): string {
	const read = (name: string) => decodeText(readFileSync(join(directory, name)));
	const recorded = [
		attempt(() => read('person').trim()),
		attempt(() => String(JSON.parse(read('state.json')).correspondents.user)),
	];
	return recorded.map(id => id?.slice(0, 16) ?? '').find(isDerivedName) ?? basename(directory);
}

const hasTexts = (directory: string): boolean =>
	['state.json', 'outbox', 'held-lines', 'ignored.json'].some(name =>
		attempt(() => pathExists(join(directory, name))),
	);

/**
 * Returns the directory for everything that the person with this key has typed in a chat. It may not exist
 * yet. It is named after the person, unless a release up to 9368517e has begun it under one of their linked
 * keys.
 */
export function personDirectory(context: Folder, identity: Identity): string {
	const {path} = context.folder;
	const own = keyDirectory(context, identity);
	if (hasTexts(own)) return own;
	const person = ownerOf(own);
	const [latest] = (attempt(() => readdirSync(path)) ?? [])
		.filter(isDerivedName)
		.map(name => join(path, name))
		.filter(each => hasTexts(each) && ownerOf(each) === person)
		.sort((one, other) => statSync(other).mtimeMs - statSync(one).mtimeMs);
	return latest ?? join(path, person);
}
