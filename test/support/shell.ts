import {readFileSync} from 'node:fs';
import {stripVTControlCharacters} from 'node:util';
import {type IPty, spawn} from '@lydell/node-pty';
import {attempt} from '../../source/common/system-errors.ts';
import {waitUntil} from '../cli/test-process.ts';
import {onCleanup} from './cleanup.ts';

/**
 * The arguments that turn off each shell's startup files and line editor, and a prompt that shows the exit
 * code.
 */
const shells = {
	bash: {flags: ['--norc', '--noprofile', '--noediting'], PS1: '[exit $?]\\n'},
	zsh: {flags: ['--no-rcs', '--no-zle', '--no-prompt-sp'], PS1: '[exit %?]\n'},
};

type ShellOptions = {
	readonly name: keyof typeof shells;
	readonly cwd: string;
	/** A command that runs the shell, such as `ip netns exec NAME`. */
	readonly prefix: readonly string[];
	readonly environment: Readonly<Record<string, string>>;
};

const promptPattern = /\[exit (\d+)\]/;

/** An interactive shell in a pseudo terminal. The cleanup kills it together with its jobs. */
export class Shell {
	readonly #pty: IPty;
	/** Everything printed since the last command was typed. */
	#output = '';
	/** The index of the first line in `#output` that `waitForLine` may still match. */
	#matchedLines = 0;

	constructor({name, cwd, prefix, environment}: ShellOptions) {
		const {flags, PS1} = shells[name];
		const [path = '', ...args] = [...prefix, name, ...flags, '-i'];
		const env = {PS1, LANG: 'C.UTF-8', TERM: 'xterm', HISTFILE: '', ...environment};
		this.#pty = spawn(path, args, {cwd, cols: 250, rows: 50, env});
		this.#pty.onData(data => {
			this.#output += data;
		});
		const exited = new Promise(resolve => this.#pty.onExit(resolve));
		onCleanup(async () => {
			const {pid} = this.#pty;
			const jobs = () => readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
			// A job may end by itself in the meantime.
			for (const job of jobs()) attempt(() => process.kill(Number(job), 'SIGKILL'));
			await waitUntil(() => jobs().length === 0, 'the jobs of the shell to end');
			this.#pty.kill('SIGKILL');
			await exited;
		});
	}

	/** Waits for the prompt, then types a command. */
	async type(command: string): Promise<void> {
		await this.waitForPrompt();
		this.#output = '';
		this.#matchedLines = 0;
		this.#pty.write(`${command}\n`);
	}

	/** Presses Ctrl+C. */
	interrupt(): void {
		this.#pty.write('\u0003');
	}

	/** Resolves with the exit code of the last command. */
	async waitForPrompt(): Promise<number> {
		await this.#waitUntil(() => promptPattern.test(this.#output), 'the prompt');
		return Number(promptPattern.exec(this.#output)![1]);
	}

	/**
	 * Resolves with the next matching line after the one that matched last. A line that is redrawn counts as a
	 * new line. The wait goes on for as long as the command prints progress.
	 */
	async waitForLine(pattern: RegExp): Promise<string> {
		const find = () =>
			this.#lines.findIndex((line, index) => index >= this.#matchedLines && pattern.test(line));
		const progress = () => new Set(this.#lines).size;
		while (find() === -1) {
			const before = progress();
			await this.#waitUntil(() => find() !== -1 || progress() > before, `${pattern}`);
		}

		this.#matchedLines = find() + 1;
		return this.#lines[this.#matchedLines - 1]!;
	}

	get #lines(): readonly string[] {
		return stripVTControlCharacters(this.#output).split(/[\r\n]+/);
	}

	async #waitUntil(isTrue: () => boolean, what: string): Promise<void> {
		await waitUntil(isTrue, () => `${what} in:\n${this.#lines.slice(-40).join('\n')}`);
	}
}
