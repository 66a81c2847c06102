import {unwatchFile, watchFile} from 'node:fs';
import {join} from 'node:path';
import * as v from 'valibot';
import {validItems} from '../../source/chat/model/protocol/schema-parts.ts';
import type {IgnoredPeople} from '../../source/screen/state.ts';
import type {UiEvent} from '../../source/screen/ui-events.ts';
import {StateFile} from './state-file.ts';

const entry = v.object({person: v.string(), nick: v.string()});
const schemas = {whole: v.object({people: v.array(entry)}), salvaged: v.object({people: validItems(entry)})};
type Content = v.InferOutput<typeof schemas.salvaged>;
const pollMs = 2000;

/** Persists the people whom a device ignores in one chat, for all of its windows. */
export class IgnoredFile {
	readonly problem: Promise<string>;
	readonly #path: string;
	readonly #file: StateFile<Content>;
	/** The people as this window last loaded or saved them. */
	#own: IgnoredPeople = new Map();
	#load = (): void => {};

	constructor(directory: string) {
		this.#path = join(directory, 'ignored.json');
		this.#file = new StateFile<Content>(this.#path, schemas);
		this.problem = this.#file.problem;
	}

	/** Passes the stored people to a screen, now and whenever the file changes. */
	follow(dispatch: (event: UiEvent) => void): void {
		this.#load = () => {
			this.#own = this.read();
			dispatch({type: 'ignoredLoaded', ignored: this.#own});
		};
		// Unlike `watch`, this works before the folder exists, and on every file system.
		watchFile(this.#path, {persistent: false, interval: pollMs}, this.#load);
		this.#load();
	}

	/** Stores this window's changes, and keeps those that another one has made meanwhile. */
	save(ignored: IgnoredPeople): void {
		const before = this.#own;
		if (ignored === before) return;
		this.#own = ignored;
		const kept = [...this.read()].filter(([person]) => ignored.has(person) || !before.has(person));
		const added = [...ignored].filter(([person]) => !before.has(person));
		this.#write(new Map([...kept, ...added]));
	}

	close(): void {
		unwatchFile(this.#path, this.#load);
	}

	/** Replaces a damaged file with its valid entries, or it would be reported at every start. */
	read(): IgnoredPeople {
		const people = new Map(this.#file.read()?.people.map(({person, nick}) => [person, nick]));
		if (this.#file.isDamaged) this.#write(people);
		return people;
	}

	#write(people: IgnoredPeople): void {
		this.#file.write({people: Array.from(people, ([person, nick]) => ({person, nick}))});
	}
}
