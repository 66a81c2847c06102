import {dirname, join} from 'node:path';
import {isPresent, pathExists} from '../../common/files/regular-file.ts';
import {writeUserFile} from '../../common/files/user-file.ts';
import {attempt} from '../../common/system-errors.ts';
import {identityOfNick} from '../model/people/invitation.ts';
import type {Renames} from '../model/people/names.ts';
import {deviceIdOf, type Identity} from '../model/protocol/identity.ts';
import {foldName} from '../model/state/rooms.ts';
import {shortHash} from './chat-folder.ts';
import {identityPath, readIdentityIn} from './identity-file.ts';

/**
 * A key is stored under its first nick only. Otherwise two nicks would share it once a new chat has forgotten
 * a rename.
 */
export type SecondPerson = {readonly firstNick: string; readonly identity: Identity};

/**
 * The keys of the further people that an account has made in one chat, by --nick or through its own IRC
 * gateway. A person's key is derived from the default identity at their first use, so that a copy of
 * `identity` alone still finds it. It is stored then, because their nick and the default identity can both
 * change.
 */
export class SecondPeople {
	readonly #owner: Identity;
	readonly #folder: string | undefined;

	/** `folder` is the chat's. Without one, nothing is stored. */
	constructor(owner: Identity, folder?: string) {
		this.#owner = owner;
		this.#folder = folder;
	}

	/**
	 * Resolves with the person who owns `nick` since a rename, or else with the one who was first used under
	 * it.
	 */
	async find(nick: string, renames?: Renames): Promise<SecondPerson> {
		const person = renames?.ownerOf(nick);
		for (const name of person === undefined ? [] : renames!.nicksOf(nick)) {
			const found = await this.find(name);
			if (deviceIdOf(found.identity.publicKey) === person) return found;
		}

		const identity = await this.#stored(nick);
		return identity ? {firstNick: nick, identity} : this.derive(nick);
	}

	/** Returns the person for a nick that has not been used here. */
	derive(nick: string): SecondPerson {
		return {firstNick: nick, identity: identityOfNick(this.#owner.word, nick)};
	}

	/** Stores a person's key, if the folder can be written to. */
	async keep({firstNick, identity: {word}}: SecondPerson): Promise<void> {
		const directory = this.#directoryOf(firstNick);
		if (directory !== undefined && (await this.#stored(firstNick))?.word !== word)
			attempt(() => writeUserFile(identityPath(directory), `${word}\n`));
	}

	async #stored(nick: string): Promise<Identity | undefined> {
		const directory = this.#directoryOf(nick);
		// A folder of people that cannot be read may hold the key, so that is an error.
		const exists = directory && isPresent(dirname(directory)) && pathExists(identityPath(directory));
		return exists ? readIdentityIn(directory) : undefined;
	}

	/** A nick can be a name that a file system reserves, or folds in its own way. */
	#directoryOf(nick: string): string | undefined {
		return this.#folder && join(this.#folder, 'people', shortHash(foldName(nick)));
	}
}
