import {mkdirSync, readFileSync, symlinkSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {expect} from '@jest/globals';
import {waitUntil} from '../cli/test-process.ts';
import {root, textOf} from '../source-files.ts';
import {createNamespaces} from '../support/namespaces.ts';
import {Shell} from '../support/shell.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';

/** The tests run the commands of this page verbatim, in six interactive shells. */
const page = textOf('docs/assignment.md');
const ids = [0, 1, 2, 3, 4];
const shellNames = [...ids.map(id => `r${id}`), 'client'];
const hostNames = [...ids.map(id => `host${id}`), 'laptop'];
const machines = createNamespaces(hostNames);
export const test = testWithTools(
	['ip', 'bash', 'zsh'],
	machines ? undefined : 'this user is not allowed to create network namespaces',
);
export const timeoutMs = 360_000;

/** Returns the code blocks under a heading of docs/assignment.md. */
function blocksOf(heading: string): ReadonlyArray<{readonly language: string; readonly text: string}> {
	const section = page.split(/^#{2,3} /m).find(text => text.startsWith(`${heading}\n`)) ?? '';
	const blocks = [...section.matchAll(/^```(\w+)\n(.*?)\n```$/gms)];
	if (blocks.length === 0) throw new Error(`docs/assignment.md has no commands under "${heading}"`);
	return blocks.map(([, language = '', text = '']) => ({language, text}));
}

/** The rest of a heading that starts with "Set up". */
type Setup = 'one machine' | 'five machines' | 'a shared home folder';

/** Acts as a reader who follows docs/assignment.md in six shells. */
export class Reader {
	readonly #directory = temporaryDirectory();
	readonly #setup: Setup;
	readonly #shells: ReadonlyMap<string, Shell>;

	/** Even a single machine gets a network namespace, because the documented commands use fixed ports. */
	constructor(setup: Setup) {
		this.#setup = setup;
		// The machines share a file system, so `ssh HOST COMMAND` only has to change to the home directory of
		// HOST.
		const bin = join(this.#directory, 'bin');
		mkdirSync(bin);
		writeFileSync(join(bin, 'ssh'), `#!/bin/sh\ncd "${this.#directory}/$1" && shift && exec sh -c "$*"\n`, {
			mode: 0o755,
		});
		const checkout = join(this.#directory, "Sam's checkout");
		symlinkSync(root, checkout);
		const open = (shell: number) =>
			new Shell({
				// One of the setups also shows that the commands work in zsh.
				name: setup === 'a shared home folder' ? 'zsh' : 'bash',
				cwd: checkout,
				prefix: machines!.commandPrefix(setup === 'one machine' ? 0 : shell),
				environment: {PWD: checkout, HOME: this.#homeOf(shell), PATH: `${bin}:${process.env.PATH}`},
			});
		this.#shells = new Map(shellNames.map((name, shell) => [name, open(shell)]));
	}

	/** Follows the page up to the start of the replicas. */
	async setUp(): Promise<void> {
		await this.follow('With plain commands');
		const [config] = blocksOf(this.#setup === 'one machine' ? 'Set up one machine' : 'Set up five machines');
		writeFileSync(join(this.#homeOf(0), 'assignment/cluster.json'), config!.text);
		await this.follow(`Set up ${this.#setup}`);
	}

	async follow(...headings: readonly string[]): Promise<void> {
		for (const {language, text} of headings.flatMap(blocksOf))
			if (language === 'console') await this.type(text);
	}

	/** Replays a transcript in the notation of docs/assignment.md. */
	async type(transcript: string): Promise<void> {
		for (const step of transcript.split(/\n(?=\w+\$)/)) await this.#followStep(step);
	}

	/** Waits until the chat logs of these replicas are byte-identical, and resolves with the parsed lines. */
	async commonLog(replicas: readonly number[]): Promise<ReadonlyArray<Record<string, unknown>>> {
		const dataOf = (id: number) => (this.#setup === 'a shared home folder' && id > 0 ? `data-${id}` : 'data');
		const logOf = (id: number) =>
			readFileSync(join(this.#homeOf(id), `assignment/${dataOf(id)}/replica-${id}/chat.jsonl`), 'utf8');
		await waitUntil(() => new Set(replicas.map(logOf)).size === 1, 'identical logs');
		return logOf(replicas[0]!)
			.trimEnd()
			.split('\n')
			.map(line => JSON.parse(line));
	}

	/** Runs one step of a transcript: a prompt with an optional command, followed by the expected output. */
	async #followStep(step: string): Promise<void> {
		const [first = '', ...output] = step.split('\n');
		const [, name = '', command = ''] = /^(\w+)\$ ?(.*)$/.exec(first)!;
		for (const shell of name === 'all' ? this.#shells.values() : [this.#shells.get(name)!]) {
			if (command === '^C') shell.interrupt();
			else if (command !== '') await shell.type(command);
			for (const line of output) await shell.waitForLine(patternOf(line));
			if (output.length === 0)
				expect({command, exitCode: await shell.waitForPrompt()}).toEqual({command, exitCode: 0});
		}
	}

	#homeOf(shell: number): string {
		return join(this.#directory, hostNames[this.#setup === 'five machines' ? shell : 0]!);
	}
}

const patternOf = (line: string): RegExp =>
	new RegExp(`^${line.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('…', '.*')}$`);

/** Succeeds only if every replica accepts fault commands, which the monitor's keys send. */
const acceptFaults = 'client$ paxos-chat heal';

/** Follows the whole page, and checks the logs after each case. The hole of case 4 lasts at least `pauseMs`. */
export async function followPage(where: Setup, pauseMs = 0): Promise<void> {
	const reader = new Reader(where);
	await reader.setUp();
	await reader.follow('Start the replicas', 'Case 1: normal operation');
	expect((await reader.commonLog(ids)).filter(line => 'text' in line)).toHaveLength(5000);
	await reader.type(acceptFaults);
	await reader.follow('Case 2: the primary dies', 'Case 3: the next primary dies too');
	expect((await reader.commonLog([2, 3, 4])).at(-1)!.position).toBeGreaterThan(5000);

	await reader.follow('Start over', `Set up ${where}`);
	const [untilHole, fromKill] = blocksOf('Case 4: the primary skips a slot');
	await reader.type(untilHole!.text);
	// Only a client with an explicit timeout gives up while the hole lasts.
	const impatient = reader.type(`r2$ echo late | paxos-chat --nick bob --timeout 2
paxos-chat: nothing was acknowledged for 2 s (waiting: slot 12 is a hole)…`);
	await Promise.all([impatient, sleep(pauseMs)]);
	await reader.type(fromKill!.text);
	const log = await reader.commonLog(ids);
	expect(log.filter(({slot}) => slot === 12)).toEqual([{position: expect.any(Number), slot: 12, noOp: true}]);
	expect(log.flatMap(({text}) => text ?? [])).toEqual(Array.from({length: 20}, (_, index) => `${index + 1}`));

	await reader.follow('Bonus: recovery');
	await reader.type(acceptFaults);
	await reader.follow('Stop the replicas');
	const recovered = await reader.commonLog(ids);
	expect(recovered.slice(0, log.length)).toEqual(log);
	const texts = recovered.flatMap(({text}) => text ?? []);
	expect(new Set(texts).size).toBe(texts.length);
}
