import {mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {expect} from '@jest/globals';
import {stopReplicas} from '../../../source/supervisor/stop-replicas.ts';
import {textOf} from '../../source-files.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {createNamespaces} from '../../support/namespaces.ts';
import {linkCheckout} from '../../support/project-folder.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {testWithTools} from '../../support/tools.ts';
import {TestProcess, waitUntil} from '../test-process.ts';
import {followRestore} from './advice.ts';

const servers = ['ant', 'bee', 'cat'];
const machines = [...servers, 'bob'];
const network = createNamespaces(machines.map(name => `${name}.example.org`));
const test = testWithTools(['ip'], network ? undefined : 'this user must not create network namespaces');
const root = temporaryDirectory();

/** Returns the groups of a pattern's first match in a page of the documentation. */
const documented = (page: string, pattern: RegExp) => pattern.exec(textOf(`docs/${page}.md`))!.slice(1);

const placeOf = (machine: string) => ({
	cwd: join(root, machine),
	prefix: network!.commandPrefix(machines.indexOf(machine)),
	environment: {USER: machine, HOME: join(root, machine)},
});

/** Starts a command line, or with `script` a program, in a machine's home directory. */
function start(machine: string, line: string, script = 'cli/bin.js'): TestProcess {
	const program = new TestProcess(line.replace(/^(?:npx )?paxos-chat/, '').match(/\S+/g) ?? [], {
		...placeOf(machine),
		script: resolve(script),
	});
	onCleanup(() => program.stop('SIGKILL'));
	return program;
}

async function run(machine: string, line: string, input = ''): Promise<string> {
	const program = start(machine, line);
	program.process.stdin!.end(input);
	const {code, stdout, stderr} = await program.exited;
	if (code !== 0) throw new Error(`${machine}$ ${line} exited with ${code}: ${stderr}`);
	return stdout;
}

const untilHealthy = () =>
	waitUntil(async () => (await start('ant', 'monitor --once').exited).code === 0, 'a healthy cluster');

async function foundChat(): Promise<readonly TestProcess[]> {
	writeFileSync(join(root, 'ant/cluster.json'), documented('operating', /```json\n([^`]+)/)[0]!);
	await run('ant', documented('operating', /^ant\$ (.* secret)$/m)[0]!);
	for (const machine of servers.slice(1)) {
		const [ticket, enroll] = documented(
			'operating',
			new RegExp(`ant\\$ (.*) \\| ssh ${machine} (.* --id \\d)`),
		);
		await run(machine, enroll!, await run('ant', ticket!));
	}

	const replicas = servers.map(name =>
		start(name, documented('operating', new RegExp(`${name}\\$ (paxos-chat cluster)\n`))[0]!),
	);
	await untilHealthy();
	return replicas;
}

async function admitBobAndHisBot(): Promise<void> {
	for (const [invite, accept] of [
		documented('operating', /ant\$ (paxos-chat invite bob)$.*?bob\$ (paxos-chat join)$/ms),
		documented('client', /^(paxos-chat invite .*) \| (.*)$/m),
	])
		await run('bob', accept!, await run('ant', invite!));
	writeFileSync(join(root, 'bob/clock.mts'), documented('client', /```ts\n(.*?)```/s)[0]!);
	linkCheckout(join(root, 'bob'));
}

/** Starts the bot, and lets bob write `text` and ask for the time until it answers. Resolves with the bot. */
async function chatWithBot(text: string): Promise<TestProcess> {
	const bot = start('bob', '', join(root, 'bob/clock.mts'));
	const bob = start('bob', 'paxos-chat');
	bob.process.stdin!.write(`${text}\n`);
	const asking = setInterval(() => bob.process.stdin!.write('!time\n'), 200);
	await waitUntil(
		() => bob.stdout.includes('clock'),
		() => `the bot's answer: ${bob.stderr}${bot.stderr}`,
	).finally(() => clearInterval(asking));
	await bob.stop('SIGTERM');
	return bot;
}

async function backUp(): Promise<void> {
	for (const line of documented('storage', /^(paxos-chat backup .*) &&\n(.*)/m)) await run('ant', line);
}

test('a backup alone brings back a closed chat that has lost all its machines', async () => {
	for (const machine of machines) mkdirSync(join(root, machine));
	onCleanup(() => Promise.all(servers.map(name => stopReplicas(join(root, name, 'data'), 0))));
	const replicas = await foundChat();
	await admitBobAndHisBot();
	const oldBot = await chatWithBot('before the fire');
	await backUp();
	const monday = join(root, 'ant/monday');
	renameSync(monday, join(root, 'safe'));

	await Promise.all(replicas.map(each => each.stop('SIGTERM')));
	for (const home of servers.map(name => join(root, name)))
		for (const name of readdirSync(home)) rmSync(join(home, name), {recursive: true});

	renameSync(join(root, 'safe'), monday);
	const advice = await run('ant', documented('storage', /^ant\$ (paxos-chat restore monday.*)/m)[0]!);
	await followRestore(advice, (host, line) => start(host.split('.')[0]!, line));
	await untilHealthy();
	expect(await oldBot.exited).toMatchObject({
		code: 1,
		stderr: expect.stringContaining('restored from a backup'),
	});
	await chatWithBot('after the fire');

	rmSync(monday, {recursive: true});
	await backUp();
	expect(readFileSync(join(monday, 'replica-0/chat.jsonl'), 'utf8')).toMatch(
		/"bob","text":"before the fire".*"clock","isNotice".*"bob","text":"after the fire".*"clock","isNotice"/s,
	);
}, 300_000);
