import {cpSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {Operator} from '../../recipes/operator.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {createNamespaces} from '../../support/namespaces.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {testWithTools} from '../../support/tools.ts';
import {success} from '../results.ts';
import {runCommand, TestDirectory, TestProcess} from '../test-process.ts';

const hosts = ['ant', 'bee', 'cat'];
const machines = createNamespaces(hosts);
const testOnMachines = testWithTools(
	['ip', 'bash', 'zsh'],
	machines ? undefined : 'this user is not allowed to create network namespaces',
);

/** Puts the replicas of a folder's cluster.json on these hosts, and runs `secret`. */
function moveTo(cwd: string, names: readonly string[]) {
	const replicas = names.map((host, id) => ({id, host, port: 7100 + id}));
	writeFileSync(join(cwd, 'cluster.json'), JSON.stringify({f: 1, replicas}));
	return runCommand(['secret'], {cwd, environment: {PAXOS_CHAT_COMMAND: 'paxos-chat'}});
}

/** Runs a chat with one message on this machine, and copies its files to `folder`. */
async function runTrial(folder: string): Promise<void> {
	const trial = await TestDirectory.create(1);
	await trial.run([], 'trial\n');
	cpSync(trial.path, folder, {recursive: true});
}

/**
 * Starts r0 from `founder`, and the others from copies of its secret. Resolves with the result of sending a
 * message.
 */
async function chatOnMachines(founder: string) {
	const start = (machine: number, cwd: string, args: readonly string[]) => {
		const program = new TestProcess(args, {cwd, prefix: machines!.commandPrefix(machine)});
		onCleanup(() => program.stop('SIGKILL'));
		return program;
	};
	for (const id of [1, 2]) {
		const folder = temporaryDirectory();
		for (const name of ['cluster.json', 'data/secret']) cpSync(join(founder, name), join(folder, name));
		start(id, folder, ['replica', `${id}`]);
	}

	await start(0, founder, ['replica', '0']).untilListening();
	const client = start(0, founder, []);
	client.process.stdin!.end('moved\n');
	return client.exited;
}

describe('paxos-chat secret after a trial on one machine', () => {
	testOnMachines('warns, and says how to start a new chat on several', async () => {
		const [used, empty] = [temporaryDirectory(), temporaryDirectory()];
		await runTrial(used);
		expect(await moveTo(used, hosts)).toMatchObject({
			code: 0,
			stderr: expect.stringMatching(
				/^warning: .*r0, r1 and r2.* no vote\n.*copy cluster.json to an empty folder/,
			),
		});
		cpSync(join(used, 'cluster.json'), join(empty, 'cluster.json'));
		expect(await runCommand(['secret'], {cwd: empty})).toMatchObject({code: 0, stderr: ''});
		expect(await chatOnMachines(empty)).toEqual(success(/^#1 \S+ moved$/m));
	});

	testOnMachines('prints a command that keeps the chat, even if it is pasted twice', async () => {
		const operator = new Operator();
		await runTrial(operator.home);
		const {stderr} = await moveTo(operator.home, hosts);
		const [, command] = /^to keep this chat, .* run: (.*)$/m.exec(stderr)!;
		await operator.paste(command!);
		await operator.paste(command!);
		expect(await operator.paste('paxos-chat secret')).toBe('');
		expect(await chatOnMachines(operator.home)).toEqual(success(/^#2 \S+ moved$/m));
	});

	test('names the variables that would lead from an empty folder back to this chat', async () => {
		const folder = temporaryDirectory();
		await runTrial(folder);
		await moveTo(folder, hosts);
		const environment = {PAXOS_CHAT_DATA: join(folder, 'data')};
		const {stderr} = await runCommand(['secret'], {cwd: folder, environment});
		expect(stderr).toMatch(/^for a new chat, unset PAXOS_CHAT_DATA, copy cluster.json to an empty folder/m);
	});

	test('does not warn while the replicas stay on one machine', async () => {
		const folder = temporaryDirectory();
		await runTrial(folder);
		for (const names of [
			['localhost', '127.0.0.1', '::1'],
			['ant', 'ant', 'ant'],
		])
			expect(await moveTo(folder, names)).toMatchObject({code: 0, stderr: ''});
	});
});
