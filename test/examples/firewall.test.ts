import {execFile, execFileSync, spawn} from 'node:child_process';
import {once} from 'node:events';
import {mkdirSync, writeFileSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {promisify} from 'node:util';
import {describe, expect, jest} from '@jest/globals';
import {stopReplicas} from '../../source/supervisor/stop-replicas.ts';
import {TestProcess, waitUntil} from '../cli/test-process.ts';
import {textOf} from '../source-files.ts';
import {onCleanup} from '../support/cleanup.ts';
import {createNamespaces} from '../support/namespaces.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';

jest.setTimeout(180_000);

const names = ['server', 'office', 'stranger'] as const;
type Machine = (typeof names)[number];
const network = createNamespaces(names);
const test = testWithTools(
	['ip', 'nft', 'python3'],
	network ? undefined : 'this user must not create network namespaces',
);

const example = textOf('examples/firewall.nft');
const traffic = ['python3', resolve('test/examples/traffic.py')];
const kilobyte = 1024;
/** The example's limits per network. The kernel adds a second's worth of bytes to the burst. */
const bytes = {perSecond: 128 * kilobyte, burst: (1024 + 128) * kilobyte};
const connections = {perSecond: 10, burst: 500};

const addressOf = (machine: Machine) => network!.addresses[names.indexOf(machine)]!;
const prefixOf = (machine: Machine) => network!.commandPrefix(names.indexOf(machine));

function commandOn(machine: Machine, words: readonly string[]): [program: string, args: string[]] {
	const [program, ...args] = [...prefixOf(machine), ...words];
	return [program!, args];
}

const run = (machine: Machine, line: string) =>
	execFileSync(...commandOn(machine, line.split(' ')), {encoding: 'utf8'});

function load(machine: Machine, rules: string): void {
	const path = join(temporaryDirectory(), 'rules.nft');
	writeFileSync(path, rules);
	execFileSync(...commandOn(machine, ['nft', '-f', path]));
}

/** Starts a command of traffic.py that runs until the test ends, and waits until it is ready. */
async function startTraffic(machine: Machine, ...args: string[]): Promise<void> {
	const child = spawn(...commandOn(machine, [...traffic, ...args]));
	const closed = once(child, 'close');
	onCleanup(() => child.kill('SIGKILL') && closed);
	let output = '';
	for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (output += text));
	await waitUntil(
		() => output.includes('ready'),
		() => `${args[0]} to be ready: ${output}`,
	);
}

/** Starts a server in place of a gateway. Another table publishes its port as 6697, as Docker would. */
async function startServer(): Promise<void> {
	load(
		'server',
		`flush ruleset
		table inet other {
			chain prerouting {
				type nat hook prerouting priority dstnat;
				tcp dport 6697 redirect to 16697
			}
		}`,
	);
	await startTraffic('server', 'serve', '16697');
}

type Outcome = {readonly served: number; readonly seconds: number};

/** Sends `size` bytes on each of `count` connections to that server, and stops at the first failure. */
async function send(
	machine: Machine,
	{count = 1, size = 0, from = addressOf(machine), to = addressOf('server')},
): Promise<Outcome> {
	const args = ['send', from, to, '6697', String(count), String(size)];
	const sending = promisify(execFile)(...commandOn(machine, [...traffic, ...args]));
	onCleanup(() => sending.child.kill('SIGKILL'));
	return JSON.parse((await sending).stdout) as Outcome;
}

/** Floods the server with bytes and then with connections. A slow machine only makes these bounds easier. */
async function expectLimitedFloods(route = {}): Promise<void> {
	const upload = await send('stranger', {...route, size: bytes.burst + 4 * bytes.perSecond});
	expect(upload.served).toBe(1);
	expect(upload.seconds).toBeGreaterThan(3);
	const {served, seconds} = await send('stranger', {...route, count: 3 * connections.burst});
	expect(served).toBeLessThanOrEqual(connections.burst + connections.perSecond * seconds);
}

/** Starts a closed chat on the server, and returns a function with which a member in the office writes to it. */
async function startChat(): Promise<(text: string) => Promise<string>> {
	const root = temporaryDirectory();
	for (const machine of names) mkdirSync(join(root, machine));
	onCleanup(() => stopReplicas(join(root, 'server', 'data'), 0));
	const start = (machine: Machine, args: readonly string[]) => {
		const cwd = join(root, machine);
		const environment = {XDG_CONFIG_HOME: cwd, XDG_DATA_HOME: cwd, XDG_STATE_HOME: cwd};
		const program = new TestProcess(args, {cwd, environment, prefix: prefixOf(machine)});
		onCleanup(() => program.stop('SIGKILL'));
		return program;
	};
	const succeed = async (machine: Machine, args: readonly string[], input = '') => {
		const program = start(machine, args);
		program.process.stdin!.on('error', () => {}).end(input);
		const result = await program.exited;
		if (result.code !== 0) throw new Error(`paxos-chat ${args.join(' ')} failed: ${result.stderr}`);
		return result.stdout;
	};
	const replicas = [{id: 0, host: addressOf('server'), port: 7100}];
	writeFileSync(join(root, 'server', 'cluster.json'), JSON.stringify({f: 0, replicas}));
	await succeed('server', ['secret']);
	await start('server', ['cluster', '0']).untilListening();
	await succeed('office', ['join'], await succeed('server', ['invite', 'ann']));
	return async text => {
		await succeed('office', [], `${text}\n`);
		return succeed('office', ['export']);
	};
}

describe('examples/firewall.nft', () => {
	test('limits a flood and serves a member, and forged packets change neither', async () => {
		await startServer();
		const write = await startChat();
		const otherTable = run('server', 'nft list table inet other');
		load('server', example);
		const rules = run('server', 'nft list ruleset');
		load('server', example);
		expect(run('server', 'nft list ruleset')).toBe(rules);
		expect(rules).toContain(otherTable);
		const [, chat] = await Promise.all([expectLimitedFloods(), write('during a flood')]);
		expect(chat).toContain('during a flood');

		// Like most NAT routers, the office ignores the answers to packets that it has not sent.
		load(
			'office',
			'table ip router { chain input { type filter hook input priority 0; tcp dport 2000-2999 drop; }; }',
		);
		load('server', example);
		for (const port of ['6697', '7100'])
			await startTraffic('stranger', 'forge', addressOf('office'), addressOf('server'), port);
		const [, crowd, laterChat] = await Promise.all([
			expectLimitedFloods(),
			send('office', {count: 200, size: 4 * kilobyte}),
			write('during forgery'),
		]);
		expect(crowd.served).toBe(200);
		expect(laterChat).toContain('during forgery');
	});

	test('gives each IPv6 /48 one allowance, and exempts trusted addresses', async () => {
		const [to, from, neighbour, trusted, elsewhere] = [
			'fd00::1',
			'fd00:0:1::1',
			'fd00:0:1:ffff::1',
			'fd00:0:1::2',
			'fd00:0:2::1',
		];
		run('server', `ip address add ${to}/32 dev eth0 nodad`);
		for (const address of [from, neighbour, trusted, elsewhere])
			run('stranger', `ip address add ${address}/32 dev eth0 nodad`);
		await startServer();
		load('server', example.replace('trusted_ipv6 = { }', `trusted_ipv6 = { ${trusted} }`));

		const start = performance.now();
		await expectLimitedFloods({from, to});
		const {served} = await send('stranger', {from: neighbour, to, count: 400});
		expect(served).toBeLessThanOrEqual((connections.perSecond * (performance.now() - start)) / 1000);
		expect(await send('stranger', {from: elsewhere, to, count: 400})).toMatchObject({served: 400});
		expect(await send('stranger', {from: trusted, to, count: 1500})).toMatchObject({served: 1500});
	});
});
