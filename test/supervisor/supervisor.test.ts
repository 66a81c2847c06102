import {readFileSync, realpathSync, truncateSync} from 'node:fs';
import {join} from 'node:path';
import {fileURLToPath} from 'node:url';
import {beforeEach, describe, expect, jest, test} from '@jest/globals';
import {replicaPath} from '../../source/chat/storage/directory/paths.ts';
import {ownerOf, runningReplicas} from '../../source/chat/storage/directory/process-file.ts';
import {stopReplicas} from '../../source/supervisor/stop-replicas.ts';
import {Supervisor, type SupervisorOptions} from '../../source/supervisor/supervisor.ts';
import {onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

const ids = [0, 1, 2];
let directory: string;
let data: string;
let lines: string[];
let exits: string[];
beforeEach(() => {
	directory = realpathSync(temporaryDirectory());
	data = join(directory, 'data');
	lines = [];
	exits = [];
	onCleanup(() => stopReplicas(data, 0));
});

function createSupervisor(options: Partial<SupervisorOptions> = {}): Supervisor {
	// The exit of a replica that was left running may be reported during the next test.
	const ownExits = exits;
	const supervisor = new Supervisor({
		configPath: join(directory, 'cluster.json'),
		dataDirectory: data,
		script: fileURLToPath(new URL('./fake-replica.ts', import.meta.url)),
		output: (id, line) => lines.push(`r${id} ${line}`),
		onExit: (id, how) => ownExits.push(`r${id} ${how}`),
		...options,
	});
	onCleanup(() => supervisor.stop(0));
	return supervisor;
}

const runningIds = async () => (await runningReplicas(data)).map(({id}) => id);
const logOf = (id: number) => readFileSync(join(replicaPath(data, id), 'chat.jsonl'), 'utf8');

describe('Supervisor', () => {
	test('starts a process per replica, and waits until it listens', async () => {
		const supervisor = createSupervisor({extraArguments: ['--loss', '0.1']});
		const pids = await Promise.all(ids.map(id => supervisor.launch(id)));
		expect(ids.map(id => supervisor.pid(id))).toEqual(pids);
		expect((await runningReplicas(data)).map(({pid}) => pid)).toEqual(pids);
		expect(lines.toSorted()).toEqual(ids.map(id => `r${id} starts with --loss 0.1`));
		await expect(supervisor.launch(2)).rejects.toThrow('r2: is already running');
	});

	test('kills a replica with SIGKILL, and does not restart it', async () => {
		const supervisor = createSupervisor();
		await Promise.all(ids.map(id => supervisor.launch(id)));
		await supervisor.kill(1);
		expect(exits).toEqual(['r1 SIGKILL']);
		expect(supervisor.pid(1)).toBeNull();
		await supervisor.kill(1);
		expect(await runningIds()).toEqual([0, 2]);
	});

	test('reports why a replica did not start, and can start it later', async () => {
		const reason = 'r0 did not start: the disk is full; make room';
		const supervisor = createSupervisor();
		const launch = (...behavior: readonly string[]) => supervisor.launch(0, process.pid, behavior);
		await expect(launch('broken')).rejects.toMatchObject({message: reason, exitCode: 1});
		await expect(launch('broken', 'invalid')).rejects.toMatchObject({message: reason, exitCode: 2});
		await launch();
		expect(await runningIds()).toEqual([0]);
	});

	test('restarts running and stopped replicas, and coalesces concurrent calls', async () => {
		const supervisor = createSupervisor();
		const [first, second] = [await supervisor.launch(0), await supervisor.launch(1)];
		const [one, other] = await Promise.all([supervisor.restart(0), supervisor.restart(0)]);
		expect(one).toBe(other);
		expect(one).not.toBe(first);
		await supervisor.kill(1);
		expect(await supervisor.restart(1)).not.toBe(second);
		expect(exits).toEqual(['r0 SIGKILL', 'r1 SIGKILL']);
		expect(await runningIds()).toEqual([0, 1]);
	});

	test('kills nothing for a restart while Node is missing, and restarts once it is back', async () => {
		const supervisor = createSupervisor();
		const pid = await supervisor.launch(0);
		const moved = jest.replaceProperty(process, 'execPath', join(directory, 'node'));
		onCleanup(() => moved.restore());
		await expect(supervisor.restart(0)).rejects.toThrow(/^nothing was killed, .*ENOENT/);
		expect(await runningReplicas(data)).toMatchObject([{pid}]);
		moved.restore();
		await expect(supervisor.restart(0)).resolves.not.toBe(pid);
		expect(await runningIds()).toEqual([0]);
	});

	test("restarts another supervisor's replicas with their original flags and owner", async () => {
		const owner = createSupervisor();
		await Promise.all([owner.launch(0), owner.launch(1, process.pid, ['--faults'])]);
		const helper = createSupervisor({extraArguments: ['--faults']});
		lines = [];
		for (const id of ids) await helper.restart(id);
		expect(lines).toEqual(['r0 starts with ', 'r1 starts with --faults', 'r2 starts with ']);
		// The helper has restarted every replica, but they still belong to the original owner.
		expect(owner.isRunning).toBe(false);
		await owner.stop();
		expect(await runningIds()).toEqual([]);
	});

	test("records a replica's owner from the start, even if that is another process", async () => {
		await createSupervisor().launch(0);
		expect(await ownerOf(data)).toBe(process.pid);
		for (const owner of [process.ppid, null]) {
			const helper = createSupervisor();
			await helper.restart(0, owner);
			expect(await ownerOf(data)).toBe(owner);
			expect(await helper.isOwner()).toBe(false);
			await helper.stop();
			expect(await runningIds()).toEqual([0]);
		}
	});

	test('detaches replicas, even while they are starting', async () => {
		const supervisor = createSupervisor();
		const pids = Promise.all(ids.map(id => supervisor.launch(id)));
		await Promise.all([supervisor.leaveRunning(), supervisor.leaveRunning()]);
		expect((await runningReplicas(data)).map(({pid, owner}) => [pid, owner])).toEqual(
			(await pids).map(pid => [pid, null]),
		);
		await supervisor.stop();
		expect(await runningIds()).toEqual(ids);
	});

	test('detaches a replica that is being restarted', async () => {
		const supervisor = createSupervisor();
		await supervisor.launch(0);
		const [pid] = await Promise.all([supervisor.restart(0), supervisor.leaveRunning()]);
		expect(await runningReplicas(data)).toMatchObject([{pid, owner: null}]);
	});

	test('reports a replica that cannot be detached', async () => {
		const supervisor = createSupervisor();
		await supervisor.launch(0);
		// A full disk leaves the file empty.
		truncateSync(join(replicaPath(data, 0), 'process'));
		await expect(supervisor.leaveRunning()).rejects.toThrow(
			'r0 cannot be left running: it could not write to ',
		);
	});

	test('stops replicas once their logs have converged', async () => {
		const supervisor = createSupervisor();
		await Promise.all(ids.map(id => supervisor.launch(id, process.pid, id === 1 ? ['slow'] : [])));
		await supervisor.stop(10_000);
		expect(exits.toSorted()).toEqual(ids.map(id => `r${id} exit code 0`));
		expect(logOf(1)).toBe('12345');
		await expect(supervisor.launch(1)).rejects.toThrow('r1: the replicas are being stopped');
	});

	test('stops replicas that stay behind or ignore SIGTERM', async () => {
		const supervisor = createSupervisor();
		const arguments1 = ['slow', 'stuck', 'ignores-sigterm'];
		await Promise.all(ids.map(id => supervisor.launch(id, process.pid, id === 1 ? arguments1 : [])));
		expect(await stopReplicas(data, 100)).toEqual(ids);
		expect(logOf(1)).toBe('12');
		expect(await runningIds()).toEqual([]);
		expect(await stopReplicas(data, 100)).toEqual([]);
	});
});
