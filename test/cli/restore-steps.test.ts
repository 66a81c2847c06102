import {cpSync, mkdirSync, readdirSync, renameSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect} from '@jest/globals';
import {onCleanup} from '../support/cleanup.ts';
import {createNamespaces} from '../support/namespaces.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';
import {TestProcess, waitUntil} from './test-process.ts';

const hosts = ['ant', 'bee', 'cat'];
const network = createNamespaces(hosts);
const test = testWithTools(['ip'], network ? undefined : 'this user must not create network namespaces');

/** Three machines with one replica each, and an operator who does what the screen says. */
class Machines {
	readonly #root = temporaryDirectory();
	readonly #isShared: boolean;
	#replicas: TestProcess[] = [];

	constructor({isShared}: {readonly isShared: boolean}) {
		this.#isShared = isShared;
	}

	async found(): Promise<this> {
		for (const host of hosts) mkdirSync(this.#pathOn(host), {recursive: true});
		const replicas = hosts.map((host, id) => ({id, host, port: 7100}));
		writeFileSync(this.#pathOn('ant', 'cluster.json'), JSON.stringify({f: 1, replicas}));
		await this.run('ant', 'secret');
		for (const host of hosts.slice(1)) this.#copy('ant', host, ['cluster.json', 'data/secret']);
		this.#replicas = hosts.map((host, id) => this.#start(host, `cluster ${id}`));
		await this.run('ant', '--plain', 'before\n');
		await this.#untilHealthy();
		return this;
	}

	async run(host: string, line: string, input = ''): Promise<string> {
		const program = this.#start(host, line);
		program.process.stdin!.end(input);
		const result = await program.exited;
		expect([line, result]).toMatchObject([line, {code: 0}]);
		return result.stdout;
	}

	async stop(): Promise<void> {
		await Promise.all(this.#replicas.splice(0).map(each => each.stop('SIGTERM')));
	}

	moveAside(host: string, path = this.#dataOf(host)): void {
		renameSync(this.#pathOn(host, path), this.#pathOn(host, `${path}.old`));
	}

	/** Follows the steps that `restore` has printed on the machine `from`, and checks that the chat is back. */
	async follow(from: string, steps: string): Promise<void> {
		const secret = /replace (\S+) with (\S+), for every machine/.exec(steps);
		if (secret) cpSync(this.#pathOn(from, secret[2]!), this.#pathOn(from, secret[1]!));
		for (const [, host = '', step = '', line = ''] of steps.matchAll(/^on (\w+): (.*): (.*)$/gm)) {
			if (step.includes('move its own data directory aside')) this.moveAside(host);
			if (step.includes('move everything but the secret out')) this.#moveStorageOut(host);
			this.#copy(from, host, /copy (.*) to the same paths/.exec(step)?.[1]?.split(' and ') ?? []);
			this.#replicas.push(this.#start(host, line));
		}

		const [, host, line] = /^to start r\d, run this on (\w+): (.*)$/m.exec(steps)!;
		expect(host).toBe(from);
		this.#replicas.push(this.#start(host!, line!));
		await this.#untilHealthy();
		await this.run(from, '--plain', 'after\n');
		expect(await this.run(from, 'export')).toMatch(/before.*after/s);
	}

	#moveStorageOut(host: string): void {
		const [data, aside] = [this.#pathOn(host, this.#dataOf(host)), temporaryDirectory()];
		for (const name of readdirSync(data))
			if (name !== 'secret') renameSync(join(data, name), join(aside, name));
	}

	#copy(from: string, to: string, paths: readonly string[]): void {
		if (!this.#isShared) for (const path of paths) cpSync(this.#pathOn(from, path), this.#pathOn(to, path));
	}

	#untilHealthy(): Promise<void> {
		const isHealthy = async () => (await this.#start('ant', 'monitor --once').exited).code === 0;
		return waitUntil(isHealthy, 'a healthy cluster');
	}

	#start(host: string, line: string): TestProcess {
		const PAXOS_CHAT_DATA = this.#dataOf(host);
		const ownData = PAXOS_CHAT_DATA !== 'data' && {PAXOS_CHAT_DATA, PAXOS_CHAT_SECRET_FILE: 'data/secret'};
		const program = new TestProcess(line.replace(/^.*paxos-chat /, '').split(' '), {
			cwd: this.#pathOn(host),
			prefix: network!.commandPrefix(hosts.indexOf(host)),
			environment: {HOME: this.#pathOn(host), USER: host, ...ownData},
		});
		onCleanup(() => program.stop('SIGTERM'));
		return program;
	}

	#dataOf(host: string): string {
		return this.#isShared && host !== 'ant' ? `data-${hosts.indexOf(host)}` : 'data';
	}

	#pathOn(host: string, path = ''): string {
		return join(this.#root, this.#isShared ? 'shared' : host, path);
	}
}

describe('the steps that `backup` and `restore` print', () => {
	for (const [host, isShared] of [
		['bee', false],
		['ant', true],
		['bee', true],
	] as const)
		test(`bring the chat back from ${host}, with ${isShared ? 'a shared home' : 'separate homes'}`, async () => {
			const machines = await new Machines({isShared}).found();
			const advice = await machines.run(host, 'backup monday');
			const [, named, data, line] = /on (\w+), move (\S+) aside, and run: (.*)/.exec(advice)!;
			expect(named).toBe(host);
			await machines.stop();
			machines.moveAside(host, data);
			await machines.follow(host, await machines.run(host, line!));
		});

	test("start from a data directory's own replica, and name the machine of a backup's first", async () => {
		const machines = await new Machines({isShared: false}).found();
		await machines.run('cat', 'backup monday');
		await machines.stop();
		const elsewhere = await machines.run('cat', 'restore monday --data trial');
		expect(elsewhere).toMatch(/storage of r0, which must run on ant; .* --id 1 on bee, --id 2 on cat\n/);
		expect(elsewhere).not.toMatch(/\bhere\b/);
		machines.moveAside('cat');
		await machines.follow('cat', await machines.run('cat', 'restore data.old'));
	});
});
