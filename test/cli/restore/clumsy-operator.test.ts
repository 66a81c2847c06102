/**
 * An operator restores a chat on three machines again and again, with repeats, wrong dates, lagging machines,
 * lost disks, and a machine that misses a restore. An acknowledged message may leave the chat only if a
 * command has said where it is, or no disk has it.
 */
import {cpSync, existsSync, globSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, jest} from '@jest/globals';
import {Random} from '../../../source/simulation/random.ts';
import {testSeed} from '../../support/seed.ts';
import {waitUntil} from '../test-process.ts';
import {hosts, Machines, test} from './machines.ts';

jest.setTimeout(360_000);

const future = '--since 2999-01-01';
const optionChoices = ['', '--last 2', '--since 2020-01-01', '--drop-invitations', future];
const slips = ['restore beside a live chat', 'wrong year', 'repeat', 'other options', 'lost disk'] as const;
type Slip = (typeof slips)[number] | 'machine left out';

/** All that a restore of the machine's own data says before its steps. */
const briefReport =
	/^data is a new .*\nthe former .*\nanything .* missed is undone.*\n(?:(?:members:|all unused) .*\n)*\n1\. /;

/**
 * Checks what a command says about a former chat with `later` messages that the new one lacks, and returns
 * its count.
 */
function countIn(output: string, later: number): number {
	// Only the directory of this restore may be described, not those of earlier ones.
	expect(output).not.toMatch(/former chat is in.*former chat is in/s);
	if (later > 0) expect(output).toMatch(/former chat is in .* chat lacks/);
	if (later > 0) expect(output).not.toMatch(/\brm\b|delete/);
	const count = Number(/(\d+) later message/.exec(output)?.[1] ?? 0);
	expect(count).toBeLessThanOrEqual(later);
	return count;
}

class Operator {
	readonly history: string[] = [];
	readonly #machines: Machines;
	readonly #random: Random;
	#written = 0;
	/** The texts in the sources of all restores, which the chat has, or has dropped on request. */
	readonly #restored = new Set<string>();
	/** The machine that has missed the last restore, and is stopped on a fork of the chat. */
	#forked: string | undefined;

	constructor(machines: Machines, random: Random) {
		this.#machines = machines;
		this.#random = random;
	}

	async restoreChat(source: 'data' | 'monday', slipped: readonly Slip[]): Promise<void> {
		const random = this.#random;
		const forked = this.#forked;
		const running = hosts.filter(name => name !== forked);
		const host = random.pick(running);
		const others = hosts.filter(other => other !== host);
		const peers = running.filter(other => other !== host);
		// Once the chat has outgrown a fork, positions no longer tell the two apart.
		await this.#write(host, running, forked ? this.#laterOn(forked) : 0);
		if (source === 'monday') await this.#backUp(host);
		await this.#write(host, running);
		await this.#do(host, 'stop');
		if (peers.length > 1) await this.#write(peers[0]!, peers);
		const acknowledged = this.#texts(peers[0]!);
		if (slipped.includes('restore beside a live chat')) await this.#restoreAlone(host);
		for (const other of peers) await this.#do(other, 'stop');
		const lost = slipped.includes('lost disk') ? random.pick(source === 'data' ? others : hosts) : undefined;
		if (lost) rmSync(this.#path(lost, 'data'), {recursive: true});

		const restored = this.#texts(host, source);
		for (const text of restored) this.#restored.add(text);
		const options = random.pick(optionChoices.slice(0, -1));
		const restore = (more: string) =>
			`restore ${source} --replace --id ${hosts.indexOf(host)} ${more}`.trim();
		if (slipped.includes('wrong year'))
			await this.#expectNoChange(host, restore(future), 2, /would drop all/);
		const kept = options === '--last 2' ? restored.slice(-2) : restored;
		const later = this.#laterOn(host);
		const said = await this.#run(host, restore(options));
		expect(said).toMatchObject({
			code: 0,
			stdout: expect.stringContaining(`${kept.length} of the ${restored.length}`),
		});
		expect(countIn(said.stdout, later)).toBe(later);
		if (source === 'data')
			expect(said).toMatchObject({stdout: expect.stringMatching(briefReport), stderr: ''});
		if (slipped.includes('repeat')) await this.#expectNoChange(host, restore(options), 0, /already restored/);
		if (slipped.includes('other options')) {
			const different = random.pick(optionChoices.filter(each => each !== options));
			await this.#expectNoChange(host, restore(different), 2, /--force/);
		}

		await this.#do(host, 'cluster');
		const ticket = await this.#machines.succeed(host, 'ticket');
		this.#forked = slipped.includes('machine left out') ? others.find(other => other !== lost) : undefined;
		for (const other of others.filter(other => other !== this.#forked)) {
			const [enroll, later] = [`enroll --id ${hosts.indexOf(other)}`, this.#laterOn(other)];
			// Only a backup is meant to lose what came after it.
			const isGuarded = source === 'data' && later > 0 && other !== forked;
			if (isGuarded) await this.#expectNoChange(other, enroll, 1, /has messages up to/, ticket);
			const result = await this.#run(other, isGuarded ? `${enroll} --force` : enroll, ticket);
			expect(result).toMatchObject({code: 0, stdout: expect.not.stringContaining('\\u000a')});
			const count = countIn(result.stdout, later);
			if (other !== forked) expect(count).toBe(later);
			if (random.chance(0.3)) await this.#expectNoChange(other, enroll, 0, /already/, ticket);
			await this.#do(other, 'cluster');
		}

		expect(acknowledged).toEqual(expect.arrayContaining(restored));
		if (this.#forked) expect(await this.#machines.textsOn(host)).toEqual(kept);
		else await this.#machines.expectChat(kept);
	}

	/** Counts the messages on a machine that no restore has had. */
	#laterOn(host: string): number {
		return this.#texts(host).filter(text => !this.#restored.has(text)).length;
	}

	/**
	 * Restores on a machine that has lost its data, and whose cluster.json is from before the others were
	 * added.
	 */
	async #restoreAlone(host: string): Promise<void> {
		const config = JSON.parse(readFileSync(this.#path(host, 'cluster.json'), 'utf8'));
		const replicas = config.replicas.filter((each: {host: string}) => each.host === host);
		writeFileSync(this.#path(host, 'first.json'), JSON.stringify({...config, f: 0, replicas}));
		const line = 'restore monday --replace --as-configured --config first.json --data new-disk';
		await this.#expectNoChange(host, line, 1, /is still running/);
	}

	async #expectNoChange(host: string, line: string, code: number, words: RegExp, input = ''): Promise<void> {
		const files = () =>
			globSync('**/{secret,meta,restored-from}', {cwd: this.#path(host)})
				.sort()
				.map(path => [path, readFileSync(this.#path(host, path), 'latin1')]);
		const before = files();
		const {code: actual, stdout, stderr} = await this.#run(host, line, input);
		expect([actual, stdout + stderr]).toEqual([code, expect.stringMatching(words)]);
		expect(files()).toEqual(before);
	}

	async #backUp(host: string): Promise<void> {
		for (const name of hosts) rmSync(this.#path(name, 'monday'), {recursive: true});
		await this.#machines.succeed(host, 'backup monday');
		for (const name of hosts.filter(other => other !== host))
			cpSync(this.#path(host, 'monday'), this.#path(name, 'monday'), {recursive: true});
	}

	async #write(host: string, running: readonly string[], extra = 0): Promise<void> {
		const texts = Array.from({length: extra + this.#random.between(1, 3)}, () => `text${++this.#written}`);
		await this.#machines.succeed(host, '--plain', `${texts.join('\n')}\n`);
		await waitUntil(() => running.every(name => this.#texts(name).includes(texts.at(-1)!)), 'equal logs');
	}

	#texts(host: string, directory = 'data'): string[] {
		const path = this.#path(host, directory);
		const [log] = existsSync(path) ? globSync(join(path, 'replica-*/chat.jsonl')) : [];
		return (log && readFileSync(log, 'utf8').match(/(?<="text":")\w+/g)) || [];
	}

	#run(host: string, line: string, input = '') {
		this.history.push(`${host}$ ${line}`);
		return this.#machines.run(host, line, input);
	}

	async #do(host: string, line: string): Promise<void> {
		this.history.push(`${host}$ ${line}`);
		expect(await this.#machines.follow([{host, line}])).toEqual([]);
	}

	#path(host: string, name = ''): string {
		return join(this.#machines.homeOf(host), name);
	}
}

for (const seed of [2 * testSeed, 2 * testSeed + 1])
	test(`a clumsy operator loses no message without being told (seed ${seed})`, async () => {
		const random = new Random(seed);
		const operator = new Operator(await new Machines().found(), random);
		// Each run restores from both kinds of source, and makes every slip with at least one of them.
		const sources = seed % 2 === 0 ? (['data', 'monday'] as const) : (['monday', 'data'] as const);
		const first = slips.filter(() => random.chance(0.6));
		const second = slips.filter(slip => !first.includes(slip) || random.chance(0.6));
		try {
			await operator.restoreChat(sources[0], first);
			await operator.restoreChat(sources[1], [...second, 'machine left out']);
			await operator.restoreChat(sources[0], []);
		} catch (error) {
			throw new Error(`after\n${operator.history.join('\n')}`, {cause: error});
		}
	});
