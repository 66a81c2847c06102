import {mkdirSync, readFileSync, symlinkSync, writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {expect} from '@jest/globals';
import {TestProcess, waitUntil} from '../cli/test-process.ts';
import {root, textOf} from '../source-files.ts';
import {onCleanup} from '../support/cleanup.ts';
import {createNamespaces} from '../support/namespaces.ts';
import {Shell} from '../support/shell.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';

/** The tests run the commands of these pages verbatim, in six interactive shells. */
const mainPage = 'docs/assignment.md';
const machinesPage = 'docs/assignment-machines.md';
const ids = [0, 1, 2, 3, 4];
const shellNames = [...ids.map(id => `r${id}`), 'client'];
const hostNames = [...ids.map(id => `host${id}`), 'laptop'];
const machines = createNamespaces(hostNames);
export const test = testWithTools(
	['ip', 'bash', 'zsh'],
	machines ? undefined : 'this user is not allowed to create network namespaces',
);
export const timeoutMs = 360_000;

type Block = {readonly language: string; readonly text: string};

/** Returns the code blocks under a heading of a page. */
function blocksOf(page: string, heading: string): readonly Block[] {
	const sections = textOf(page).split(/^#{2,3} /m);
	const section = sections.find(text => text.startsWith(`${heading}\n`)) ?? '';
	const blocks = [...section.matchAll(/^```(\w+)\n(.*?)\n```$/gms)];
	if (blocks.length === 0) throw new Error(`${page} has no commands under "${heading}"`);
	return blocks.map(([, language = '', text = '']) => ({language, text}));
}

/**
 * The page of each setup, the heading of its cluster.json, and the headings of the steps that create its
 * cluster.
 */
const setups = {
	'one machine': {page: mainPage, config: 'Set up one machine', creation: []},
	'five machines': {
		page: machinesPage,
		config: 'Set up five machines',
		creation: ['With separate home folders'],
	},
	'a shared home folder': {
		page: machinesPage,
		config: 'Set up five machines',
		creation: ['With a shared home folder'],
	},
};
type Setup = keyof typeof setups;

/** Acts as a reader who follows the pages of the assignment in six new shells. */
export class Reader {
	/** The lines that have matched the expected output so far. */
	readonly seenLines: string[] = [];
	readonly #homes: string;
	readonly #setup: Setup;
	readonly #shells: ReadonlyMap<string, Shell>;

	/**
	 * `homes` holds the machines' home folders. Even a single machine gets a network namespace, because the
	 * documented commands use fixed ports.
	 */
	constructor(setup: Setup, homes = temporaryDirectory()) {
		this.#setup = setup;
		this.#homes = homes;
		const tools = temporaryDirectory();
		// The machines share a file system, so `ssh HOST COMMAND` only has to change to the home directory of
		// HOST.
		const bin = join(tools, 'bin');
		mkdirSync(bin);
		writeFileSync(join(bin, 'ssh'), `#!/bin/sh\ncd "${homes}/$1" && shift && exec sh -c "$*"\n`, {
			mode: 0o755,
		});
		const checkout = join(tools, "Sam's checkout");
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

	/**
	 * Makes the account of the `client` shell a member of a team's chat, which keeps running and is its default
	 * chat. Resolves with a function that returns the team's log.
	 */
	async joinTeam(): Promise<() => string> {
		const team = temporaryDirectory();
		const client = shellNames.indexOf('client');
		const start = (home: string, ...args: readonly string[]) => {
			const prefix = machines!.commandPrefix(this.#setup === 'one machine' ? 0 : client);
			const program = new TestProcess(args, {cwd: home, prefix, environment: {HOME: home}});
			onCleanup(() => program.stop('SIGTERM'));
			return program;
		};
		const run = async (home: string, input: string, ...args: readonly string[]) => {
			const program = start(home, ...args);
			program.process.stdin!.end(input);
			expect(await program.exited).toMatchObject({code: 0});
			return program.stdout;
		};
		const replicas = [{id: 0, host: '127.0.0.1', port: 7200}];
		writeFileSync(join(team, 'cluster.json'), JSON.stringify({f: 0, tls: true, open: false, replicas}));
		await run(team, '', 'secret');
		await start(team, 'cluster').waitForLog(/leads from slot/);
		const home = this.#homeOf(client);
		mkdirSync(home, {recursive: true});
		await run(home, await run(team, '', 'invite', 'sam'), 'join');
		await run(home, 'for the team', 'send', 'main');
		return () => readFileSync(join(team, 'data/replica-0/chat.jsonl'), 'utf8');
	}

	/** Follows the setup's page up to the start of the replicas. */
	async setUp({hasRunBefore = false} = {}): Promise<void> {
		const {page, config, creation} = setups[this.#setup];
		await this.#followOn(page, ['Open the shells']);
		writeFileSync(this.#configOf(0), blocksOf(page, config)[0]!.text);
		if (hasRunBefore) await this.startOver();
		else await this.#followOn(page, creation);
	}

	/** Replaces the stopped cluster with a new one. */
	startOver(): Promise<void> {
		const {page, creation} = setups[this.#setup];
		return this.#followOn(page, ['Start over', ...creation]);
	}

	/** Follows sections of the main page, which all setups share. */
	follow(...headings: readonly string[]): Promise<void> {
		return this.#followOn(mainPage, headings);
	}

	async #followOn(page: string, headings: readonly string[]): Promise<void> {
		for (const {language, text} of headings.flatMap(heading => blocksOf(page, heading)))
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
			readFileSync(join(dirname(this.#configOf(id)), dataOf(id), `replica-${id}/chat.jsonl`), 'utf8');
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
			for (const line of output) this.seenLines.push(await shell.waitForLine(patternOf(line)));
			if (output.length === 0)
				expect({command, exitCode: await shell.waitForPrompt()}).toEqual({command, exitCode: 0});
		}
	}

	/** Returns the path at which the page has the reader save cluster.json, on the machine of a shell. */
	#configOf(shell: number): string {
		const [, path] = /Save this as `~\/(.+?)`/.exec(textOf(setups[this.#setup].page))!;
		return join(this.#homeOf(shell), path!);
	}

	#homeOf(shell: number): string {
		return join(this.#homes, hostNames[this.#setup === 'five machines' ? shell : 0]!);
	}
}

const patternOf = (line: string): RegExp =>
	new RegExp(`^${line.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('…', '.*')}$`);

/** Succeeds only if every replica accepts fault commands, which the monitor's keys send. */
const acceptFaults = 'client$ paxos-chat heal';

type Log = Awaited<ReturnType<Reader['commonLog']>>;
const twentyTexts = Array.from({length: 20}, (_, index) => `${index + 1}`);
const textsOf = (log: Log) => log.flatMap(({text}) => text ?? []);

function expectNoOp(log: Log, slot: number): void {
	expect(log.filter(line => line.slot === slot)).toEqual([{position: expect.any(Number), slot, noOp: true}]);
}

/**
 * Follows case 4 with `--skip` on a new cluster, and resolves with the log. The hole lasts at least
 * `pauseMs`.
 */
export async function skipOnNewCluster(reader: Reader, pauseMs = 0): Promise<Log> {
	const [start] = blocksOf(mainPage, 'Start the replicas');
	const [startWithSkip, skipping] = blocksOf(mainPage, 'The skip parameter');
	const [untilHole, fromKill] = skipping!.text.split(/\n(?=r0\$ kill )/);
	await reader.type([2, 3, 4].map(id => `r${id}$ kill $! && wait`).join('\n'));
	await reader.startOver();
	await reader.type(start!.text.replace(/^r0\$ .*/, startWithSkip!.text));
	await reader.type(untilHole!);
	// Only a client with an explicit timeout gives up while the hole lasts.
	const impatient = reader.type(`r2$ echo late | paxos-chat --nick bob --timeout 2
paxos-chat: nothing was acknowledged for 2 s (waiting: slot 12 is a hole)…`);
	await Promise.all([impatient, sleep(pauseMs)]);
	await reader.type(fromKill!);
	await reader.type('client$ paxos-chat monitor --once\nagreement identical at slot …');
	const log = await reader.commonLog(ids);
	expectNoOp(log, 12);
	expect(textsOf(log)).toEqual(twentyTexts);
	return log;
}

/** Follows case 4 on the cluster of case 3, and resolves with the log. */
export async function skipOnRunningCluster(reader: Reader): Promise<Log> {
	const before = await reader.commonLog([2, 3, 4]);
	await reader.follow('Case 4: the primary skips a slot');
	const seen = reader.seenLines.join('\n');
	const slot = Number(/^r2 skips slot (\d+)/m.exec(seen)![1]);
	for (const line of [`slot ${slot} is a hole`, `slot ${slot}: proposes a no-op`, `"slot":${slot},"noOp"`])
		expect(seen).toContain(line);
	const log = await reader.commonLog(ids);
	expectNoOp(log, slot);
	expect(textsOf(log)).toEqual([...textsOf(before), ...twentyTexts]);
	return log;
}

/** Follows the whole page with one of the paths through case 4, and checks the logs after each case. */
export async function followPage(
	reader: Reader,
	followCase4: (reader: Reader) => Promise<Log>,
): Promise<void> {
	await reader.setUp();
	await reader.follow('Start the replicas', 'Case 1: normal operation');
	expect((await reader.commonLog(ids)).filter(line => 'text' in line)).toHaveLength(5600);
	await reader.type(acceptFaults);
	await reader.follow('Case 2: the primary dies', 'Case 3: the next primary dies too');
	expect((await reader.commonLog([2, 3, 4])).at(-1)!.position).toBeGreaterThan(5600);
	const log = await followCase4(reader);

	await reader.follow('Bonus: recovery');
	await reader.type(acceptFaults);
	await reader.follow('Stop the replicas');
	const recovered = await reader.commonLog(ids);
	expect(recovered.slice(0, log.length)).toEqual(log);
	const texts = textsOf(recovered);
	expect(new Set(texts).size).toBe(texts.length);
}
