import {cpSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect} from '@jest/globals';
import {type Step, stepsOf} from '../../recipes/operator.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {createNamespaces} from '../../support/namespaces.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {testWithTools} from '../../support/tools.ts';
import {type ExitResult, TestProcess, waitUntil} from '../test-process.ts';

export const hosts = ['ant', 'bee', 'cat'];
const network = createNamespaces(hosts);
export const test = testWithTools(
	['ip'],
	network ? undefined : 'this user must not create network namespaces',
);

/** The restore as the manual has it. */
export const documentedSteps = stepsOf('docs/storage.md', 'restore monday', hosts);

/**
 * Three machines with one replica each. Their chat has "january" and "june", and the backup `monday` only the
 * first.
 */
export class Machines {
	readonly #root = temporaryDirectory();
	readonly #isShared: boolean;
	readonly #replicas = new Map<string, TestProcess>();
	#ticket = '';

	/**
	 * If `isShared`, the machines have one home, and variables give bee and cat data directories of their own.
	 */
	constructor({isShared = false} = {}) {
		this.#isShared = isShared;
	}

	async found(): Promise<this> {
		for (const host of hosts) mkdirSync(this.homeOf(host), {recursive: true});
		const replicas = hosts.map((host, id) => ({id, host, port: 7100}));
		writeFileSync(join(this.homeOf('ant'), 'cluster.json'), JSON.stringify({f: 1, replicas}));
		await this.succeed('ant', 'secret');
		const ticket = await this.succeed('ant', 'ticket');
		for (const id of [1, 2]) await this.succeed(hosts[id]!, `enroll --id ${id}`, ticket);
		await Promise.all(hosts.map(host => this.#startReplica(host, 'cluster')));
		await this.succeed('ant', '--plain', 'january\n');
		await this.succeed('ant', 'backup monday');
		for (const host of this.#isShared ? [] : hosts.slice(1))
			cpSync(join(this.homeOf('ant'), 'monday'), join(this.homeOf(host), 'monday'), {recursive: true});
		await this.succeed('ant', '--plain', 'june\n');
		await this.untilHealthy();
		return this;
	}

	/** Does the steps, and goes on after a refusal, which must be one line. Resolves with the refusals. */
	async follow(steps: readonly Step[]): Promise<readonly string[]> {
		const refusals: string[] = [];
		for (const {host, line} of steps) {
			const words = line.replace('paxos-chat ', '');
			const result = await (words === 'cluster'
				? this.#startReplica(host, words)
				: this.run(host, words, this.#isShared ? '\n' : this.#ticket));
			if (words === 'ticket') this.#ticket = result!.stdout;
			if (words.startsWith('stop')) await this.#replicas.get(host)?.stop('SIGTERM');
			if (!result || result.code === 0) continue;
			expect([host, line, result.stderr]).toEqual([host, line, expect.stringMatching(/^.+\n$/)]);
			refusals.push(`${host}: ${result.stderr}`);
		}

		return refusals;
	}

	/** Requires that all three replicas vote, and that the chat has exactly these texts. */
	async expectChat(texts: readonly string[]): Promise<void> {
		await this.untilHealthy();
		expect(await this.textsOn('ant')).toEqual(texts);
	}

	/** Resolves with the last word of each message that `export` prints on a machine. */
	async textsOn(host: string): Promise<readonly string[]> {
		return (await this.succeed(host, 'export')).match(/\w+$/gm) ?? [];
	}

	/** Whether a machine has set its old chat aside. */
	isRestoredOn(host: string): boolean {
		return globSync('data/former-*', {cwd: this.homeOf(host)}).length > 0;
	}

	/** Whether a chat that was set aside on some machine has this text. */
	hasFormer(text: string): boolean {
		return globSync('*/data*/former-*/replica-*/chat.jsonl', {cwd: this.#root}).some(path =>
			readFileSync(join(this.#root, path), 'utf8').includes(`"text":"${text}"`),
		);
	}

	/** Stops all replicas, and deletes everything but the backup. */
	async loseEverything(): Promise<void> {
		await Promise.all(Array.from(this.#replicas.values(), each => each.stop('SIGTERM')));
		for (const home of hosts.map(host => this.homeOf(host)))
			for (const name of readdirSync(home))
				if (name !== 'monday') rmSync(join(home, name), {recursive: true});
	}

	async succeed(host: string, line: string, input = ''): Promise<string> {
		const result = await this.run(host, line, input);
		if (result.code !== 0) throw new Error(`${host}$ ${line} exited with ${result.code}: ${result.stderr}`);
		return result.stdout;
	}

	start(host: string, line: string): TestProcess {
		const id = hosts.indexOf(host);
		const HOME = this.homeOf(host);
		const ownData = this.#isShared &&
			id > 0 && {PAXOS_CHAT_DATA: `data-${id}`, PAXOS_CHAT_SECRET_FILE: 'data/secret'};
		const environment = {HOME, USER: host, ...ownData};
		const program = new TestProcess(line.split(' '), {
			cwd: HOME,
			prefix: network!.commandPrefix(id),
			environment,
		});
		onCleanup(() => program.stop('SIGTERM'));
		return program;
	}

	run(host: string, line: string, input = ''): Promise<ExitResult> {
		const program = this.start(host, line);
		program.process.stdin!.on('error', () => {}).end(input);
		return program.exited;
	}

	/**
	 * Resolves with undefined once the replica listens, or with the result of a command that has ended instead.
	 */
	async #startReplica(host: string, line: string): Promise<ExitResult | undefined> {
		const program = this.start(host, line);
		const hasEnded = () => program.process.exitCode !== null;
		await waitUntil(
			() => hasEnded() || program.stderr.includes(' is listening on '),
			() => `the start on ${host}: ${program.stderr}`,
		);
		if (hasEnded()) return program.exited;
		this.#replicas.set(host, program);
		return undefined;
	}

	untilHealthy(): Promise<void> {
		return waitUntil(async () => (await this.run('ant', 'monitor --once')).code === 0, 'a healthy cluster');
	}

	homeOf(host: string): string {
		return join(this.#root, this.#isShared ? 'shared' : host);
	}
}

/**
 * Does steps with a slip, and then all steps again, as somebody does who has noticed it. Nothing may be lost
 * but what the backup lacks, and that must have been set aside.
 */
export async function expectRecovery(slipped: readonly Step[]): Promise<void> {
	const machines = await new Machines().found();
	await machines.follow(slipped);
	const texts = ['january'];
	const isStartedOn = (host: string) =>
		slipped.findLast(step => step.host === host)?.line.endsWith('cluster');
	const isWhole = hosts.every(host => isStartedOn(host) && machines.isRestoredOn(host));
	if (isWhole) {
		await machines.succeed('ant', '--plain', 'july\n');
		texts.push('july');
	}

	expect(await machines.follow(documentedSteps)).toEqual([]);
	await machines.expectChat(texts);
	expect(machines.hasFormer('june')).toBe(true);
}
