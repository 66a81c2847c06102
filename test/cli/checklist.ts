import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {writeFileSync} from 'node:fs';
import {delimiter, join} from 'node:path';
import {text} from 'node:stream/consumers';
import {expect} from '@jest/globals';
import {shellQuote} from '../../source/common/platform.ts';
import {onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {binCommand} from './test-process.ts';

type Step = {readonly hosts: readonly string[]; readonly commands: readonly string[]};

/** Where and how a command runs on a machine. */
export type Place = {
	readonly cwd: string;
	readonly prefix: readonly string[];
	readonly environment: NodeJS.ProcessEnv & {readonly HOME: string};
};

function stepOf(action: string, commands: string): Step {
	const hosts = /\bon (.+?)(?:, (?:stop|move|put|copy|start) |:$)/.exec(action)?.[1]?.split(/, | and /);
	return {hosts: hosts ?? [], commands: commands.match(/\S.*/g) ?? []};
}

/** Returns the steps that `restore` has printed. If `isShared`, they have the changes of the note on a shared folder. */
export function stepsOf(output: string, isShared = false): readonly Step[] {
	const numbered = [...output.matchAll(/^(\d+)\. (.*)\n((?: +.*\n)*)/gm)];
	const changes = isShared ? [...output.matchAll(/^- (\D+ (\d+)(?: and (\d+))?.*)\n((?: +.*\n)*)/gm)] : [];
	expect(numbered.map(([, number]) => Number(number))).toEqual(numbered.map((_, index) => index + 1));
	return numbered.flatMap(([, number, action, commands]) => {
		const own = changes.filter(([, , first, second]) => first === number || second === number);
		if (own.length === 0) return stepOf(action!, commands!);
		return own.flatMap(([, change, first, , instead]) => (first === number ? stepOf(change!, instead!) : []));
	});
}

/** A shell on each machine, into which commands are pasted. Its `ssh` enters the other machine's home folder. */
export class Shells {
	readonly #tools = temporaryDirectory();
	readonly #placeOf: (host: string) => Place;
	readonly #shell: string;

	constructor(hosts: readonly string[], placeOf: (host: string) => Place, shell = 'bash') {
		this.#placeOf = placeOf;
		this.#shell = shell;
		const homes = hosts.map(host => `${host}) HOME=${shellQuote(placeOf(host).environment.HOME)};;`);
		const scripts = {
			npx: `shift; exec ${binCommand} "$@"`,
			ssh: `case $1 in ${homes.join(' ')} *) exit 255;; esac; cd && exec sh -c "$2"`,
		};
		for (const [name, script] of Object.entries(scripts))
			writeFileSync(join(this.#tools, name), `#!/bin/sh\n${script}\n`, {mode: 0o755});
	}

	/** Executes the steps in order, and requires that each succeeds. The replicas run until the test ends. */
	async follow(steps: readonly Step[]): Promise<void> {
		for (const {hosts, commands} of steps)
			for (const host of hosts)
				for (const command of commands) {
					if (/paxos-chat cluster /.test(command)) void this.paste(host, `exec ${command}`);
					else expect(await this.paste(host, command)).toMatchObject({command, code: 0});
				}
	}

	async paste(host: string, command: string) {
		const {cwd, prefix, environment} = this.#placeOf(host);
		const {NODE_OPTIONS: _, PATH, ...inherited} = process.env;
		const env = {...inherited, ...environment, PATH: `${this.#tools}${delimiter}${PATH}`};
		const [path = '', ...args] = [...prefix, this.#shell, '-c', command];
		const child = spawn(path, args, {cwd, env, stdio: ['ignore', 'ignore', 'pipe']});
		const ended = Promise.all([text(child.stderr), once(child, 'close')]);
		onCleanup(async () => {
			child.kill('SIGTERM');
			await ended;
		});
		const [stderr] = await ended;
		return {command, code: child.exitCode, stderr};
	}
}
