import {cpSync, mkdirSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect} from '@jest/globals';
import {monotonicMs} from '../../source/common/monotonic.ts';
import {checkHistories} from '../../source/load/history-checker.ts';
import {type Operation, readOperations} from '../../source/load/operation-log.ts';
import {TestProcess, waitUntil} from '../cli/test-process.ts';
import {onCleanup} from '../support/cleanup.ts';
import {createNamespaces} from '../support/namespaces.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';

/**
 * Each replica runs on its own machine, with its own address, data directory and copy of the secret, and the
 * clients run on another. The leader's machine is then unplugged: its connections stay open but carry no
 * traffic.
 */
const machines = createNamespaces(['r0', 'r1', 'r2', 'clients', 'spare']);
const clientMachine = 3;
const spareMachine = 4;

const directory = temporaryDirectory();

/**
 * Starts `paxos-chat` on a machine. `data` selects whose data directory it uses; by default the machine's
 * own.
 */
function start(machine: number, args: readonly string[], data = machine): TestProcess {
	const program = new TestProcess([...args, '--data', `machine-${data}`], {
		cwd: directory,
		prefix: machines!.commandPrefix(machine),
	});
	onCleanup(() => program.stop('SIGKILL'));
	return program;
}

function run(machine: number, args: readonly string[], input = '') {
	const program = start(machine, args);
	program.process.stdin!.end(input);
	return program.exited;
}

/** Copies the secret to a machine, as docs/operating.md describes. */
function copySecret(machine: number): void {
	mkdirSync(join(directory, `machine-${machine}`), {mode: 0o700});
	cpSync(join(directory, 'machine-0', 'secret'), join(directory, `machine-${machine}`, 'secret'));
}

testWithTools(['ip'], machines ? undefined : 'this user is not allowed to create network namespaces')(
	'replicas on separate machines survive the failure and replacement of the machine of the leader',
	async () => {
		const ids = [0, 1, 2];
		const {addresses} = machines!;
		const replicas = ids.map(id => ({id, host: addresses[id], port: 7100}));
		writeFileSync(join(directory, 'cluster.json'), JSON.stringify({f: 1, open: true, replicas}));
		expect(await run(0, ['secret'])).toMatchObject({code: 0});
		for (const machine of [1, 2]) copySecret(machine);
		const servers = ids.map(id => start(id, ['replica', `${id}`]));
		await Promise.all(servers.map(server => server.untilListening()));
		const history = join(directory, 'history.jsonl');
		const load = start(clientMachine, ['--batch', '1000000', '--clients', '4', '--history', history]);
		await load.waitForLog(/^[1-9]\d* of /m);
		const monitor = await run(clientMachine, ['monitor', '--once', '--json']);
		expect(JSON.parse(monitor.stdout)).toMatchObject({
			replicas: ids.map(id => ({id, state: 'up', role: id === 0 ? 'leader' : 'follower'})),
		});
		// Mimic a container that was started twice: the same files as the leader, but a separate network.
		expect(await start(1, ['replica', '0'], 0).exited).toMatchObject({
			code: 1,
			stderr: expect.stringMatching(/replica-0 is in use by another process: /),
		});

		machines!.unplug(0);
		await servers[0]!.stop('SIGKILL');
		const failedAt = monotonicMs();
		const isLater = ({start, status}: Operation) => start > failedAt && status === 'ok';
		await waitUntil(() => readOperations(history).filter(isLater).length > 10, 'new answers');

		copySecret(spareMachine);
		const spare = start(spareMachine, ['cluster', '3']);
		await spare.waitForLog(/waiting to be added/);
		expect(await run(1, ['replace', `0=${addresses[spareMachine]}:7100`])).toMatchObject({
			code: 0,
			stdout: 'r3: now voting; r0: no longer in the cluster, may be switched off\n',
		});
		expect((await load.stop('SIGINT')).code).toBe(130);
		for (const server of [servers[1]!, servers[2]!, spare]) await server.stop('SIGTERM');
		const logs = [...ids, spareMachine].map(machine => {
			const replica = machine === spareMachine ? 3 : machine;
			const bytes = readFileSync(join(directory, `machine-${machine}/replica-${replica}/chat.jsonl`));
			return {replica, bytes: bytes.subarray(0, bytes.lastIndexOf('\n') + 1)};
		});
		expect(checkHistories([readOperations(history)], logs).violations).toEqual([]);
	},
);
