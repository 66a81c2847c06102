import {cpSync, mkdirSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, expect, jest} from '@jest/globals';
import {exitCodes} from '../../../source/common/exit-codes.ts';
import {stopReplicas} from '../../../source/supervisor/stop-replicas.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {createNamespaces} from '../../support/namespaces.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {testWithTools} from '../../support/tools.ts';
import {followRestore} from '../restore/advice.ts';
import {TestProcess, waitUntil} from '../test-process.ts';

jest.setTimeout(180_000);

const names = ['ant', 'bee', 'cat', 'dog', 'eel', 'bob', 'eve'] as const;
type Machine = (typeof names)[number];
const founders = ['ant', 'bee', 'cat'] as const;
const network = createNamespaces(names);
const test = testWithTools(['ip'], network ? undefined : 'this user must not create network namespaces');

let root: string;
const pathOn = (machine: Machine, path = '') => join(root, machine, path);

function publishNames(addresses: readonly string[]): void {
	const hosts = Object.fromEntries(names.map((name, machine) => [name, addresses[machine]!]));
	for (const machine of names.keys()) network!.setHosts(machine, hosts);
}

beforeEach(() => {
	if (!network) return;
	root = temporaryDirectory();
	for (const machine of names) mkdirSync(pathOn(machine));
	onCleanup(() => Promise.all(names.map(machine => stopReplicas(pathOn(machine, 'data'), 0))));
	publishNames(network.addresses);
});

function placeOf(machine: Machine) {
	const HOME = pathOn(machine);
	return {
		cwd: HOME,
		prefix: network!.commandPrefix(names.indexOf(machine)),
		environment: {USER: machine, HOME, XDG_CONFIG_HOME: HOME, XDG_DATA_HOME: HOME, XDG_STATE_HOME: HOME},
	};
}

function start(machine: Machine, line: string): TestProcess {
	const program = new TestProcess(line.split(' ').filter(Boolean), placeOf(machine));
	onCleanup(() => program.stop('SIGKILL'));
	return program;
}

function run(machine: Machine, line: string, input = '') {
	const program = start(machine, line);
	program.process.stdin!.on('error', () => {}).end(input);
	return program.exited;
}

async function succeed(machine: Machine, line: string, input = ''): Promise<string> {
	const result = await run(machine, line, input);
	expect({line, ...result}).toMatchObject({line, code: 0, stderr: result.code === 0 ? result.stderr : ''});
	return result.stdout;
}

const failure = (code: number, text: string) => ({
	code,
	stdout: '',
	stderr: expect.stringContaining(text),
});

function copyFromAnt(machine: Machine, paths = ['cluster.json', 'data/secret']): void {
	mkdirSync(pathOn(machine, 'data'), {recursive: true, mode: 0o700});
	for (const path of paths) cpSync(pathOn('ant', path), pathOn(machine, path));
}

const untilHealthy = () =>
	waitUntil(async () => (await run('ant', 'monitor --once')).code === 0, 'a healthy cluster');

async function createSecret(): Promise<void> {
	const replicas = founders.map((host, id) => ({id, host, port: 7100, bind: '0.0.0.0'}));
	writeFileSync(pathOn('ant', 'cluster.json'), JSON.stringify({f: 1, replicas}));
	await succeed('ant', 'secret');
	for (const machine of ['bee', 'cat'] as const) copyFromAnt(machine);
}

async function startCluster(): Promise<void> {
	await createSecret();
	for (const [id, machine] of founders.entries()) start(machine, `cluster ${id}`);
	await untilHealthy();
}

async function invite(machine: Machine): Promise<void> {
	await succeed(machine, 'join', await succeed('ant', `invite ${machine}`));
	await succeed(machine, '', `hello from ${machine}\n`);
}

/** Replaces a replica with one on a new machine, where `cluster` is already waiting to be added. */
async function move(id: number, machine: Machine, newId: number): Promise<void> {
	copyFromAnt(machine);
	await start(machine, `cluster ${newId}`).waitForLog(/waiting to be added/);
	await succeed('ant', `replace ${id}=${machine}:7100`);
}

test('behind NAT, an id or existing storage determines which replica a machine runs', async () => {
	publishNames(names.map((_, machine) => network!.addPublicAddress(machine)));
	await createSecret();
	expect(await run('bee', 'cluster')).toMatchObject({
		code: 2,
		stderr: expect.stringMatching(/paxos-chat cluster ID.* 1 for bee:7100/),
	});
	start('ant', 'cluster');
	start('bee', 'cluster 1');
	start('cat', 'cluster --id 2');
	await untilHealthy();
	await succeed('bee', 'stop');
	expect(await run('bee', 'replica 2')).toMatchObject(
		failure(
			exitCodes.usage,
			'if 2 is the wrong id, start replica 1 here; if replica 1 ran here by mistake, move ',
		),
	);
	start('bee', 'cluster');
	await untilHealthy();
	await succeed('cat', 'restart 2');
	await succeed('ant', 'roll');
	await succeed('bee', 'backup monday');
});

test('a new machine that reaches no replica says how to find a cluster that has moved', async () => {
	await createSecret();
	await start('bee', 'cluster 3').waitForLog(/no replica answers; .* enroll --id 3$/m);
});

test('a wrong address is refused, and a forced one can be cancelled', async () => {
	await startCluster();
	const {addresses} = network!;
	expect(await run('ant', 'replace 2=dgo:7100 --timeout 2')).toMatchObject(
		failure(exitCodes.failure, 'does not resolve; nothing was changed'),
	);
	expect(await run('ant', `replace 2=${addresses[1]}:7100`)).toMatchObject(
		failure(exitCodes.failure, 'is in use by r1'),
	);
	expect(await run('ant', 'replace 2=localhost:7105')).toMatchObject(
		failure(exitCodes.usage, 'cannot reach a loopback address'),
	);
	expect(await run('ant', 'cancel')).toMatchObject(failure(exitCodes.failure, 'nothing to cancel'));

	expect(await run('ant', 'replace 2=dgo:7100 --force --timeout 2')).toMatchObject(
		failure(exitCodes.unavailable, 'paxos-chat cancel'),
	);
	await succeed('ant', 'roll');
	const waiting = start('bee', 'replace 2=dgo:7100 --force');
	await waiting.waitForLog(/not responding/);
	expect(await succeed('ant', 'cancel')).toMatch(/^the replicas are r0 r1 r2; r3: no longer in the cluster/);
	expect(await waiting.exited).toMatchObject(failure(exitCodes.failure, 'another command has cancelled'));
	await untilHealthy();
	copyFromAnt('dog');
	expect(await run('dog', 'cluster 3')).toMatchObject(failure(exitCodes.usage, 'the next new replica is r4'));
	await move(2, 'dog', 4);
	await untilHealthy();
});

test('replace starts the replica when run on the new machine, and can be rerun', async () => {
	await startCluster();
	expect(await run('ant', 'replace 2=dog:7100 --timeout 2')).toMatchObject(
		failure(exitCodes.unavailable, 'paxos-chat cluster 3'),
	);
	copyFromAnt('dog');
	expect(await succeed('dog', 'replace 2=dog:7100')).toMatch(/^r3: now voting; r2: no longer in the cluster/);
	copyFromAnt('eel');
	expect(await succeed('eel', 'replace 1=eel:7100')).toMatch(/^r4: now voting/);
	await succeed('ant', '', 'the password is tiger\n');
	expect((await run('bee', 'redact 1')).stderr).toContain(
		'delete them: data/replica-1, replica-2 where r2 ran',
	);
});

test('a non-member is told that access is denied, and a member keeps custom addresses after a reconfiguration', async () => {
	await startCluster();
	await invite('bob');
	cpSync(pathOn('ant', 'cluster.json'), pathOn('eve', 'cluster.json'));
	expect(await run('eve', 'monitor --once')).toMatchObject(
		failure(exitCodes.failure, 'the replicas are running, but refused the connection'),
	);
	mkdirSync(pathOn('eve', 'data'), {mode: 0o700});
	writeFileSync(pathOn('eve', 'data/secret'), '0'.repeat(64), {mode: 0o600});
	expect(await run('eve', 'monitor --once')).toMatchObject(
		failure(
			exitCodes.failure,
			'enroll` with a ticket from one of their machines; to finish a restore instead, stop them on every machine, which discards all their messages since the backup',
		),
	);
	const path = pathOn('bob', 'paxos-chat/chats/ant/cluster.json');
	writeFileSync(path, readFileSync(path, 'utf8').replace(/"(ant|bee|cat)"/g, '"tunnel-$1"'));
	const tunnels = founders.map((name, machine) => [`tunnel-${name}`, network!.addresses[machine]!]);
	network!.setHosts(names.indexOf('bob'), Object.fromEntries(tunnels));
	await move(2, 'dog', 3);
	// The client learns the new replica list on its first run, and starts from that list on its second.
	for (const text of ['two\n', 'three\n']) await succeed('bob', '--timeout 10', text);
});

test('roll on all machines at once restarts one replica at a time', async () => {
	await startCluster();
	const outages = await Promise.all(
		founders.map(async machine => {
			const roll = start(machine, 'roll');
			await roll.waitForLog(/restarting r\d/);
			const from = Date.now();
			expect(await roll.exited).toMatchObject({code: 0});
			const [time = ''] =
				/\S+(?= INFO +r\d is listening on)/.exec(
					readFileSync(pathOn(machine, 'data/replicas.log'), 'utf8'),
				) ?? [];
			return {from, until: Date.parse(time)};
		}),
	);
	const [first, second, third] = outages.toSorted((one, other) => one.from - other.from);
	expect(second!.from).toBeGreaterThanOrEqual(first!.until);
	expect(third!.from).toBeGreaterThanOrEqual(second!.until);
});

test('a cluster with no reconfigurations can be restored from its log alone, and then accept a new machine', async () => {
	await startCluster();
	await succeed('ant', '', 'one\n');
	for (const machine of founders) await succeed(machine, 'stop');
	cpSync(pathOn('ant', 'data/replica-0/chat.jsonl'), pathOn('ant', 'chat.jsonl'));
	for (const machine of founders) rmSync(pathOn(machine, 'data'), {recursive: true});
	expect((await run('ant', 'restore chat.jsonl')).stderr).toContain('delete "certificate" from cluster.json');
	const {certificate: _, ...config} = JSON.parse(readFileSync(pathOn('ant', 'cluster.json'), 'utf8'));
	writeFileSync(pathOn('ant', 'cluster.json'), JSON.stringify(config));
	await succeed('ant', 'secret');

	// The third machine is gone for good, so only two replicas vote.
	copyFromAnt('bee');
	start('ant', 'cluster');
	start('bee', 'cluster 1');
	await succeed('ant', '', 'two\n');
	expect(await run('ant', 'roll --timeout 1')).toMatchObject(
		failure(exitCodes.unavailable, 'both are needed'),
	);
	expect(await run('ant', 'replace 2 --id 2')).toMatchObject(
		failure(exitCodes.usage, 'was used by replica 0'),
	);
	expect(await run('ant', 'replace 2=dog:7010 --timeout 1')).toMatchObject({code: 4});
	expect(await run('ant', 'cancel')).toMatchObject(
		failure(exitCodes.failure, 'cancelling would shrink the cluster'),
	);
	await move(3, 'dog', 4);
	await untilHealthy();
});

test('a restored cluster has the replicas and members of the backup, and accepts new machines', async () => {
	await startCluster();
	await invite('bob');
	await invite('eve');
	await move(2, 'dog', 3);
	await succeed('ant', 'backup monday');
	await succeed('ant', 'revoke eve');
	const listeners = [start('bob', '--json'), start('bob', 'irc')];
	await waitUntil(() => listeners[0]!.stdout !== '', 'the first event');
	await listeners[1]!.waitForLog(/online/);
	for (const machine of ['ant', 'bee', 'dog'] as const) await succeed(machine, 'stop');
	for (const machine of names) rmSync(pathOn(machine, 'data'), {recursive: true, force: true});

	const advice = await succeed('ant', 'restore monday');
	expect(advice).toMatch(
		/revoked, unlinked or redacted after monday was written is back.*\nmembers: bob, eve\n/,
	);
	expect(advice).toContain('r1 at bee:7100 (as in cluster.json), r3 at dog:7100 (as in the backup)');
	expect(await followRestore(advice, (host, line) => start(host as Machine, line))).toEqual([
		'ant',
		'bee',
		'dog',
	]);
	await untilHealthy();
	for (const listener of listeners)
		expect(await listener.exited).toMatchObject({
			code: 1,
			stderr: expect.stringContaining('restored from a backup'),
		});
	await succeed('bob', '', 'back again\n');
	await succeed('bob', 'monitor --once');
	await move(1, 'eel', 4);
	await untilHealthy();
	expect(await succeed('bob', 'export')).toMatch(/hello from bob.*hello from eve.*back again/s);
});
