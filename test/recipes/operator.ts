import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {existsSync, mkdirSync, mkdtempSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {text} from 'node:stream/consumers';
import {expect} from '@jest/globals';
import {quickBinScript} from '../cli/test-process.ts';
import {textOf} from '../source-files.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

function blockOf(document: string, words: string): string {
	const blocks = textOf(document).matchAll(/^ *```(?:sh|console)\n(.*?)^ *```$/gms);
	const block = [...blocks].find(([, commands]) => commands!.includes(words));
	if (!block) throw new Error(`${document} has no recipe with "${words}"`);
	return block[1]!;
}

/** Returns the first block of commands in a document that contains `words`, without its prompts. */
export const recipeOf = (document: string, words: string): string =>
	blockOf(document, words).replace(/^ *\w+\$ /gm, '');

/** A command line, and the machine that its prompt names. */
export type Step = {readonly host: string; readonly line: string};

/** Like `recipeOf`, for a block whose prompts name machines. The prompt `all` stands for each of `hosts`. */
export const stepsOf = (document: string, words: string, hosts: readonly string[]): readonly Step[] =>
	[...blockOf(document, words).matchAll(/^(\w+)\$ (.*)$/gm)].flatMap(([, prompt, line]) =>
		(prompt === 'all' ? hosts : [prompt!]).map(host => ({host, line: line!})),
	);

type Outcome = {readonly isOk: boolean; readonly stdout: string; readonly stderr: string};

/**
 * Numbers the commands of a recipe, and fails one. It leaves the PATH, so that nested commands are not
 * counted.
 */
const wrapper = `#!/bin/sh
PATH=\${PATH#*:} number=1
until mkdir "$CALLS/$number" 2> /dev/null; do number=$((number + 1)); done
test $number != $FAILING && exec "\${0##*/}" "$@"
`;

/** A person who pastes recipes, into bash and zsh in turn. */
export class Operator {
	readonly #tools = temporaryDirectory();
	/** The working directory. */
	readonly home = temporaryDirectory();
	#pasteCount = 0;

	/** `programs` maps the names of stand-ins to their shell scripts. */
	constructor(programs: Readonly<Record<string, string>> = {}) {
		const scripts = {'paxos-chat': quickBinScript, ...programs};
		for (const folder of ['wrappers', 'bin']) mkdirSync(join(this.#tools, folder));
		for (const [name, script] of Object.entries(scripts))
			writeFileSync(join(this.#tools, 'bin', name), `#!/bin/sh\n${script}\n`, {mode: 0o755});
		for (const name of [...Object.keys(scripts), 'cp', 'mv'])
			writeFileSync(join(this.#tools, 'wrappers', name), wrapper, {mode: 0o755});
	}

	/** Runs a command that must succeed, and resolves with its output. */
	async run(command: string): Promise<string> {
		const {isOk, stdout, stderr} = await this.#execute('bash', command, 0);
		if (!isOk) throw new Error(`${command} failed: ${stdout}${stderr}`);
		return stdout;
	}

	/** Pastes a recipe, and requires that it ends as expected. Resolves with its standard error. */
	async paste(recipe: string, expected: 'succeeds' | 'fails' = 'succeeds'): Promise<string> {
		const {isOk, stdout, stderr} = await this.#execute(this.#nextShell(), recipe, 0);
		if (isOk !== (expected === 'succeeds'))
			throw new Error(`expected that this ${expected}:\n${recipe}\n${stdout}${stderr}`);
		return stderr;
	}

	/**
	 * Pastes a recipe with its first command failing, then with its second, and so on, and finally with none,
	 * when it must succeed. Calls `check` after each attempt.
	 */
	async pasteWithFailures(recipe: string, check: (outcome: Outcome) => unknown): Promise<void> {
		for (let failing = 1; ; failing++) {
			const outcome = await this.#execute(this.#nextShell(), recipe, failing);
			await check(outcome);
			if (outcome.wasInjected) continue;
			expect(failing).toBeGreaterThan(1);
			if (outcome.isOk) return;
			throw new Error(`${recipe} no longer works: ${outcome.stdout}${outcome.stderr}`);
		}
	}

	#nextShell(): string {
		return this.#pasteCount++ % 2 === 0 ? 'bash' : 'zsh';
	}

	async #execute(shell: string, commands: string, failing: number) {
		const calls = mkdtempSync(join(this.#tools, 'calls-'));
		const {NODE_OPTIONS: _, ...inherited} = process.env;
		const PATH = `${this.#tools}/wrappers:${this.#tools}/bin:${process.env.PATH}`;
		const env = {...inherited, PATH, CALLS: calls, FAILING: String(failing)};
		const child = spawn(shell, ['-c', commands], {cwd: this.home, env, stdio: ['ignore', 'pipe', 'pipe']});
		const [stdout, stderr] = await Promise.all([
			text(child.stdout),
			text(child.stderr),
			once(child, 'close'),
		]);
		return {isOk: child.exitCode === 0, stdout, stderr, wasInjected: existsSync(join(calls, env.FAILING))};
	}
}
