import {cpSync, globSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect} from '@jest/globals';
import {findServerKey} from '../../../source/chat/model/configuration/certificate.ts';
import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import {createCluster} from '../../../source/chat/storage/directory/create-cluster.ts';
import {createDataDirectory} from '../../../source/chat/storage/directory/founding.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {systemHost} from '../../../source/replication/index.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {type ExitResult, runCommand, TestProcess, waitUntil} from '../test-process.ts';

/** A folder that stands for a machine. All replicas listen on the loopback address. */
export class Machine {
	readonly path: string;
	#replica: TestProcess | undefined;

	constructor(path = temporaryDirectory()) {
		this.path = path;
	}

	run(line: string, input = ''): Promise<ExitResult> {
		return runCommand(line.split(' '), {cwd: this.path, input});
	}

	/** Runs a command that must succeed, and resolves with its output. */
	async must(line: string, input = ''): Promise<string> {
		const result = await this.run(line, input);
		expect(result).toMatchObject({code: 0});
		return result.stdout;
	}

	/** Runs a command that must print one line that matches, exit with `code`, and change no file. */
	async leavesAlone(line: string, input: string, code: number, pattern: RegExp): Promise<void> {
		const before = this.files();
		const {code: actual, stdout, stderr} = await this.run(line, input);
		expect([actual, ...(stdout + stderr).trimEnd().split('\n')]).toEqual([
			code,
			expect.stringMatching(pattern),
		]);
		expect(this.files()).toEqual(before);
	}

	read(path: string): string {
		return readFileSync(join(this.path, path), 'latin1');
	}

	/**
	 * Returns the matching files by path. By default, these are the ones that a running replica leaves alone.
	 */
	files(pattern = '**/{meta,secret,cluster.json,enrolling}'): Record<string, string> {
		return Object.fromEntries(globSync(pattern, {cwd: this.path}).map(path => [path, this.read(path)]));
	}

	async start(...flags: readonly string[]): Promise<void> {
		const replica = new TestProcess(['replica', ...flags], {cwd: this.path});
		onCleanup(() => replica.stop('SIGKILL'));
		this.#replica = await replica.untilListening();
	}

	async stop(): Promise<void> {
		await this.#replica!.stop('SIGTERM');
	}

	untilHealthy(): Promise<void> {
		return waitUntil(async () => (await this.run('monitor --once')).code === 0, 'a healthy cluster');
	}
}

/** Creates an encrypted, closed cluster of three replicas, and resolves with its stopped founder. */
export async function createFounder(): Promise<Machine> {
	const founder = new Machine();
	const replicas = (await freePorts(3)).map((port, id) => ({id, host: '127.0.0.1', port}));
	writeFileSync(join(founder.path, 'cluster.json'), JSON.stringify({f: 1, replicas, tls: true, open: false}));
	await founder.must('secret');
	return founder;
}

/** Sets up and starts three machines, and writes the message `one`. */
export async function startChat(): Promise<{ant: Machine; bee: Machine; cat: Machine; ticket: string}> {
	const [ant, bee, cat] = [await createFounder(), new Machine(), new Machine()];
	const ticket = await ant.must('ticket');
	await Promise.all([bee.must('enroll --id 1', ticket), cat.must('enroll --id 2', ticket)]);
	await Promise.all([ant, bee, cat].map((machine, id) => machine.start(String(id))));
	await ant.untilHealthy();
	await ant.must('--nick alice', 'one\n');
	return {ant, bee, cat, ticket};
}

/**
 * Resolves with the stopped founder of a cluster with a new secret, and with the addresses and the TLS key of
 * `machine`'s. `restore` makes such a cluster for several machines, but gives all loopback replicas their
 * votes at once.
 */
export async function createSuccessor(machine: Machine): Promise<Machine> {
	const founder = new Machine();
	const [config, data] = [join(founder.path, 'cluster.json'), join(founder.path, 'data')];
	cpSync(join(machine.path, 'cluster.json'), config);
	const {certificate} = readConfig(config).replicas[0]!;
	const privateKey = await findServerKey(certificate!, {data: join(machine.path, 'data')});
	await createDataDirectory(data);
	await createCluster(systemHost, data, [0], {privateKey});
	return founder;
}
