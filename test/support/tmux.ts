import {execFileSync} from 'node:child_process';
import {join} from 'node:path';
import {waitUntil} from '../cli/test-process.ts';
import {closeAfterTest} from './cleanup.ts';
import {testWithTools} from './tools.ts';

export const testInTmux = testWithTools(['tmux']);

let serverCount = 0;

/** A tmux server with one window, which ignores the developer's tmux configuration. */
export class Tmux {
	readonly #directory: string;
	readonly #socket = `tmux-${++serverCount}`;
	#isClosed = false;

	/**
	 * Runs a shell command in the window. The socket is in `directory`, which is also the working directory.
	 */
	constructor(directory: string, command: string, {columns = 120, rows = 36} = {}) {
		this.#directory = directory;
		this.run('new-session', '-d', '-s', 'main', '-x', `${columns}`, '-y', `${rows}`, command);
		closeAfterTest(this);
	}

	/** Runs a tmux command and returns its output. */
	run(...words: readonly string[]): string {
		const {PATH = '', HOME = '', USER = ''} = process.env;
		return execFileSync('tmux', ['-S', join(this.#directory, this.#socket), '-f', '/dev/null', ...words], {
			encoding: 'utf8',
			cwd: this.#directory,
			env: {
				PATH,
				HOME,
				USER,
				PAXOS_CHAT_TEST_SETTINGS: '1',
				// Otherwise tmux runs commands in the user's login shell, which may be fish or nologin.
				SHELL: '/bin/sh',
				LANG: 'C.UTF-8',
				XDG_STATE_HOME: this.#directory,
			},
		});
	}

	sendKeys(...keys: readonly string[]): void {
		this.run('send-keys', '-t', 'main', ...keys);
	}

	/** Waits until the screen matches. A timeout fails with the text of the screen. */
	async waitUntil(condition: RegExp | ((text: string) => boolean)): Promise<string> {
		let text = '';
		await waitUntil(() => {
			text = this.run('capture-pane', '-p', '-t', 'main');
			return typeof condition === 'function' ? condition(text) : condition.test(text);
		}, `${condition} under tmux`).catch((error: Error) => {
			throw new Error(`${error.message}:\n${text}`);
		});
		return text;
	}

	close(): void {
		if (!this.#isClosed) this.run('kill-server');
		this.#isClosed = true;
	}
}
