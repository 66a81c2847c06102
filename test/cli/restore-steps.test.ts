import {
	cpSync,
	globSync,
	mkdirSync,
	readdirSync,
	readFileSync,
	renameSync,
	rmSync,
	statSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {describe, expect} from '@jest/globals';
import {onCleanup} from '../support/cleanup.ts';
import {createNamespaces} from '../support/namespaces.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';
import {type Place, Shells, stepsOf} from './checklist.ts';
import {TestProcess, waitUntil} from './test-process.ts';

const hosts = ['ant', 'bee', 'cat'];
const network = createNamespaces(hosts);
const test = testWithTools(
	['ip', 'tar', 'zsh'],
	network ? undefined : 'this user must not create network namespaces',
);

type Layout = {readonly isShared: boolean; readonly hasVariables?: boolean};

/** Three machines with one replica each, and an operator who does what the screen says. */
class Machines {
	readonly #root = temporaryDirectory();
	readonly #isShared: boolean;
	/** Whether variables give bee and cat data directories of their own, as they must in a shared home. */
	readonly #hasVariables: boolean;
	readonly #replicas = new Map<string, TestProcess>();

	constructor({isShared, hasVariables = isShared}: Layout) {
		this.#isShared = isShared;
		this.#hasVariables = hasVariables;
	}

	async found(): Promise<this> {
		for (const host of hosts) mkdirSync(this.pathOn(host), {recursive: true});
		const replicas = hosts.map((host, id) => ({id, host, port: 7100}));
		writeFileSync(this.pathOn('ant', 'cluster.json'), JSON.stringify({f: 1, replicas}));
		await this.run('ant', 'secret');
		for (const host of this.#isShared ? [] : hosts.slice(1))
			for (const path of ['cluster.json', 'data/secret'])
				cpSync(this.pathOn('ant', path), this.pathOn(host, path));
		for (const [id, host] of hosts.entries()) this.#replicas.set(host, this.#start(host, `cluster ${id}`));
		await this.run('ant', '--plain', 'before\n');
		await this.#untilHealthy('ant');
		return this;
	}

	async run(host: string, line: string, input = ''): Promise<string> {
		const program = this.#start(host, line);
		program.process.stdin!.end(input);
		const result = await program.exited;
		expect([line, result]).toMatchObject([line, {code: 0}]);
		return result.stdout;
	}

	/** Stops one machine's replica, and moves its data directory aside. */
	async clear(host: string): Promise<void> {
		await this.#replicas.get(host)!.stop('SIGTERM');
		const data = this.pathOn(host, this.#dataOf(host));
		renameSync(data, `${data}.old`);
	}

	/** Stops all replicas, and deletes everything but the backup. */
	async loseEverything(): Promise<void> {
		await Promise.all(Array.from(this.#replicas.values(), each => each.stop('SIGTERM')));
		for (const host of hosts)
			for (const name of readdirSync(this.pathOn(host)))
				if (name !== 'monday') rmSync(this.pathOn(host, name), {recursive: true});
	}

	/** Follows the steps that `restore` has printed, and checks on `host`, with `flags`, that the chat is back. */
	async follow(output: string, host: string, {shell = 'bash', flags = ''} = {}): Promise<void> {
		await this.shells(shell).follow(stepsOf(output, this.#isShared));
		await this.#untilHealthy(host, flags);
		await this.run(host, `--plain${flags}`, 'after\n');
		expect(await this.run(host, `export${flags}`)).toMatch(/before.*after/s);
	}

	shells(shell?: string): Shells {
		return new Shells(hosts, host => this.#placeOf(host), shell);
	}

	/** Returns the contents of the secrets in a machine's folder, wherever they were moved. Each must be private. */
	secretsOn(host: string): readonly string[] {
		const paths = globSync('{data,keys}*/secret*', {cwd: this.pathOn(host)}).map(each =>
			this.pathOn(host, each),
		);
		for (const path of paths) expect([path, statSync(path).mode & 0o777]).toEqual([path, 0o600]);
		return paths.map(path => readFileSync(path, 'utf8'));
	}

	pathOn(host: string, path = ''): string {
		return join(this.#homeOf(host), "team's chat", path);
	}

	#untilHealthy(host: string, flags = ''): Promise<void> {
		const isHealthy = async () => (await this.#start(host, `monitor --once${flags}`).exited).code === 0;
		return waitUntil(isHealthy, 'a healthy cluster');
	}

	#start(host: string, line: string): TestProcess {
		const program = new TestProcess(line.replace(/^.*paxos-chat /, '').split(' '), this.#placeOf(host));
		onCleanup(() => program.stop('SIGTERM'));
		return program;
	}

	#placeOf(host: string): Place {
		const data = this.#dataOf(host);
		const ownData = data !== 'data' && {
			// Completion in a shell adds the slash.
			PAXOS_CHAT_DATA: `${data}/`,
			PAXOS_CHAT_SECRET_FILE: 'data/secret',
		};
		return {
			cwd: this.pathOn(host),
			prefix: network!.commandPrefix(hosts.indexOf(host)),
			environment: {HOME: this.#homeOf(host), USER: host, ...ownData},
		};
	}

	#dataOf(host: string): string {
		return this.#hasVariables && host !== 'ant' ? `data-${hosts.indexOf(host)}` : 'data';
	}

	#homeOf(host: string): string {
		return join(this.#root, this.#isShared ? 'shared' : host);
	}
}

describe('the steps that `backup` and `restore` print', () => {
	async function backUp(host: string, layout: Layout) {
		const machines = await new Machines(layout).found();
		const advice = await machines.run(host, 'backup monday');
		const [, named, line = ''] = /on (\w+), move \S+ aside, and run: (.*)/.exec(advice)!;
		expect(named).toBe(host);
		return {machines, line};
	}

	const refusalOf = (target: string) => ({
		code: 1,
		stderr: `NOT copied to ${target}: a secret is already there, or the copy failed\n`,
	});

	for (const [host, homes, layout] of [
		['bee', 'separate homes', {isShared: false}],
		['bee', 'separate homes and different variables', {isShared: false, hasVariables: true}],
		['ant', 'a shared home', {isShared: true}],
		['bee', 'a shared home', {isShared: true}],
	] as const) {
		const where = `on ${host}, with ${homes}`;

		test(`bring the chat back after a total loss ${where}`, async () => {
			const {machines, line} = await backUp(host, layout);
			await machines.loseEverything();
			await machines.follow(await machines.run(host, line), host, {shell: 'zsh'});
			for (const each of hosts) expect(new Set(machines.secretsOn(each)).size).toBe(1);
		});

		test(`stop the old replicas and keep their files ${where}`, async () => {
			const {machines, line} = await backUp(host, layout);
			const [oldSecret] = machines.secretsOn('ant');
			await machines.clear(host);
			await machines.follow(await machines.run(host, line), host);
			for (const [id, each] of hosts.entries()) {
				expect(machines.secretsOn(each)).toContain(oldSecret);
				expect(globSync(`data*.*/replica-${id}/chat.jsonl`, {cwd: machines.pathOn(each)})).toHaveLength(1);
			}
		});
	}

	test('replace a secret that lies outside the data directory, and overwrite none if steps are left out', async () => {
		const {machines, line} = await backUp('bee', {isShared: false});
		const [oldSecret = ''] = machines.secretsOn('ant');
		for (const host of hosts)
			cpSync(machines.pathOn(host, 'data/secret'), machines.pathOn(host, 'keys/secret'));
		await machines.clear('bee');
		const flags = ' --secret-file keys/secret';
		const output = await machines.run('bee', line + flags);
		const copies = stepsOf(output).flatMap(({commands}) =>
			commands.filter(each => / cp .*secret| ssh /.test(each)),
		);
		expect(copies).toHaveLength(3);
		for (const shell of ['bash', 'zsh'])
			for (const [index, target] of ['keys/secret', 'ant', 'cat'].entries())
				expect(await machines.shells(shell).paste('bee', copies[index]!)).toMatchObject(refusalOf(target));
		const secretOn = (host: string) => readFileSync(machines.pathOn(host, 'keys/secret'), 'utf8');
		for (const host of hosts) expect(secretOn(host)).toBe(oldSecret);

		await machines.follow(output, 'bee', {flags});
		for (const host of hosts) {
			expect(secretOn(host)).not.toBe(oldSecret);
			expect(globSync('keys/secret.*', {cwd: machines.pathOn(host)})).toHaveLength(1);
		}

		expect(globSync('cluster.json.*', {cwd: machines.pathOn('cat')})).toHaveLength(1);
	});

	test('name a secret that was not copied, even if its path needs quoting', async () => {
		const {machines, line} = await backUp('bee', {isShared: false});
		const secret = `team's"$HOME";*`;
		cpSync(machines.pathOn('bee', 'data/secret'), machines.pathOn('bee', secret));
		await machines.clear('bee');
		const steps = stepsOf(await machines.run('bee', `${line} --secret-file ${secret}`));
		const copy = steps.flatMap(({commands}) => commands).find(each => each.includes('cp -p data/secret'))!;
		for (const shell of ['bash', 'zsh'])
			expect(await machines.shells(shell).paste('bee', copy)).toMatchObject(refusalOf(secret));
	});

	test('found no new chat on a machine that has missed the copy', async () => {
		const {machines, line} = await backUp('bee', {isShared: false});
		await machines.loseEverything();
		const start = stepsOf(await machines.run('bee', line)).at(-1)!;
		expect(await machines.shells().paste('cat', `exec ${start.commands[0]}`)).toMatchObject({code: 2});
		expect(readdirSync(machines.pathOn('cat'))).toEqual([]);
	});

	test("start from a data directory's own replica, and name the machine of a backup's first", async () => {
		const {machines} = await backUp('cat', {isShared: false});
		await machines.clear('cat');
		const elsewhere = await machines.run('cat', 'restore monday --data trial');
		expect(elsewhere).toMatch(/share this folder, see note A first; if this is not ant, note B\n1\. /);
		expect(elsewhere).toMatch(
			/^note B: if this is not ant, .* move trial aside, .* --id 1 on bee, --id 2 on cat$/m,
		);
		expect(elsewhere).not.toMatch(/\bhere\b/);
		await machines.follow(await machines.run('cat', 'restore data.old'), 'cat');
	});
});
