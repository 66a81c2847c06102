import {appendFile, readFile, writeFile} from 'node:fs/promises';
import {dirname, join} from 'node:path';
import {userDirectory} from '../../source/common/user-directory.ts';
import {createPrivateDirectory} from '../../source/replication/index.ts';

const maxHistory = 1000;

/** Stores the input history in the user's state directory, one JSON string per line. Ignores I/O errors. */
export class InputHistory {
	readonly #path: string;
	#pendingWrite: Promise<void> = Promise.resolve();

	constructor(environment: Readonly<NodeJS.ProcessEnv> = process.env) {
		this.#path = join(userDirectory('STATE', environment), 'history');
	}

	async read(): Promise<readonly string[]> {
		try {
			const lines = (await readFile(this.#path, 'utf8')).split('\n').flatMap(parseEntry);
			const entries = [...new Set(lines.toReversed())].toReversed().slice(-maxHistory);
			if (lines.length > 2 * maxHistory)
				await writeFile(this.#path, entries.map(text => `${JSON.stringify(text)}\n`).join(''), {mode: 0o600});
			return entries;
		} catch {
			return [];
		}
	}

	add(text: string): void {
		this.#pendingWrite = this.#pendingWrite
			.then(async () => {
				await createPrivateDirectory(dirname(this.#path));
				await appendFile(this.#path, `${JSON.stringify(text)}\n`, {mode: 0o600});
			})
			.catch(() => {});
	}

	close(): Promise<void> {
		return this.#pendingWrite;
	}
}

function parseEntry(line: string): readonly string[] {
	try {
		const text: unknown = JSON.parse(line);
		return typeof text === 'string' && text.length <= 20_000 ? [text] : [];
	} catch {
		return [];
	}
}
