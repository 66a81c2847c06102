import {readFileSync} from 'node:fs';
import {messageOf} from '../../source/common/errors.ts';
import {attempt, codeOf} from '../../source/common/system-errors.ts';
import {writeUserFile} from '../../source/common/user-file.ts';

/** A JSON file that the TUI can do without. Nothing throws, and only the first problem is reported. */
export class StateFile {
	readonly #path: string;
	readonly #problem = Promise.withResolvers<string>();
	/** Resolves with a notice once the file turns out to be damaged, unreadable or unwritable. */
	readonly problem = this.#problem.promise;
	/** The text that was last read or written. */
	#text = '';

	constructor(path: string) {
		this.#path = path;
	}

	/** Returns the content, or undefined if there is none. `decode` throws or returns undefined if it is invalid. */
	read<Content>(decode: (value: unknown) => Content | undefined): Content | undefined {
		try {
			const text = readFileSync(this.#path, 'utf8');
			this.#text = text;
			const content = attempt(() => decode(JSON.parse(text)));
			if (content === undefined) this.#problem.resolve(`starting without a damaged file: ${this.#path}`);
			return content;
		} catch (error) {
			if (codeOf(error) !== 'ENOENT') this.#report('read', error);
			return undefined;
		}
	}

	write(content: object): void {
		const text = `${JSON.stringify(content)}\n`;
		if (text === this.#text) return;
		try {
			writeUserFile(this.#path, text, {flush: false});
			this.#text = text;
		} catch (error) {
			this.#report('write', error);
		}
	}

	#report(verb: string, error: unknown): void {
		this.#problem.resolve(
			`changes may be lost when you quit: cannot ${verb} ${this.#path} (${codeOf(error) ?? messageOf(error)})`,
		);
	}
}
