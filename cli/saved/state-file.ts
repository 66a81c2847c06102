import * as v from 'valibot';
import {keepAside, readDeviceFile, refuseNewerFormat} from '../../source/chat/device/device-file.ts';
import {messageOf, TooNewError} from '../../source/common/errors.ts';
import {decodeText} from '../../source/common/files/decode-text.ts';
import {FileTooLongError} from '../../source/common/files/small-file.ts';
import {writeUserFile} from '../../source/common/files/user-file.ts';
import {attempt, codeOf} from '../../source/common/system-errors.ts';

type Schemas<Content> = {
	/** Accepts only a file that is understood in full. */
	readonly whole: v.GenericSchema<unknown, Content>;
	/** Takes from a damaged file whatever is still valid. */
	readonly salvaged: v.GenericSchema<unknown, Content>;
};

/**
 * A JSON file that a screen can do without. It is overwritten only if it was understood, or a copy is kept.
 * Only the constructor throws, and only the first problem is reported.
 */
export class StateFile<Content> {
	readonly #path: string;
	readonly #schemas: Schemas<Content>;
	readonly #problem = Promise.withResolvers<string>();
	/** Resolves with a notice once the file turns out to be damaged, unreadable or unwritable. */
	readonly problem = this.#problem.promise;
	/** The text that was last read or written. */
	#text = '';
	/** False if the last read has failed, so that a write would destroy unknown content. */
	#mayWrite = true;
	/** Whether the last read has found the file damaged. */
	isDamaged = false;

	/** Throws a TooNewError if a newer release has written the file. */
	constructor(path: string, schemas: Schemas<Content>) {
		this.#path = path;
		this.#schemas = schemas;
		refuseNewerFormat(path, attempt(() => decodeText(readDeviceFile(path))) ?? '');
	}

	/** Returns as much of the content as is valid, or undefined if there is none. */
	read(): Content | undefined {
		this.isDamaged = false;
		try {
			const bytes = readDeviceFile(this.#path);
			this.#text = decodeText(bytes);
			refuseNewerFormat(this.#path, this.#text);
			this.#mayWrite = true;
			return this.#decode(this.#schemas.whole) ?? this.#salvage(bytes);
		} catch (error) {
			this.#text = '';
			this.#mayWrite = codeOf(error) === 'ENOENT';
			if (!this.#mayWrite) this.#report('read', error);
			return undefined;
		}
	}

	/** Returns whether the file has this content now. */
	write(content: object): boolean {
		const text = `${JSON.stringify(content)}\n`;
		if (!this.#mayWrite) return false;
		try {
			if (text !== this.#text) writeUserFile(this.#path, text, {flush: false});
			this.#text = text;
			return true;
		} catch (error) {
			this.#report('write', error);
			return false;
		}
	}

	#decode(schema: v.GenericSchema<unknown, Content>): Content | undefined {
		return attempt(() => v.parse(schema, JSON.parse(this.#text)));
	}

	#salvage(bytes: Buffer): Content | undefined {
		this.isDamaged = true;
		try {
			this.#problem.resolve(
				`a file is damaged: what could not be read is in ${keepAside(this.#path, bytes)}`,
			);
		} catch (error) {
			this.#mayWrite = false;
			this.#report('keep a copy of the damaged', error);
		}

		return this.#decode(this.#schemas.salvaged);
	}

	#report(verb: string, error: unknown): void {
		const problem =
			error instanceof TooNewError || error instanceof FileTooLongError
				? error.problem
				: `cannot ${verb} ${this.#path} (${codeOf(error) ?? messageOf(error)})`;
		this.#problem.resolve(`changes may be lost when you quit: ${problem}`);
	}
}
