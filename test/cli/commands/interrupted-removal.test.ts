import {expect, test} from '@jest/globals';
import {readKnownReplicas} from '../../../source/chat/model/configuration/known-replicas.ts';
import {TestDirectory, waitUntil} from '../test-process.ts';

const directory = new TestDirectory();

test('the chat recovers after all replicas are killed in the middle of `remove`', async () => {
	await directory.writeConfig(1);
	const start = async (id: number) => {
		const replica = directory.start(['replica', `${id}`, '--faults']);
		await replica.untilListening();
		return replica;
	};
	// Start replica 0 last, so that it is not the leader.
	const leavers = await Promise.all([1, 2].map(start));
	expect(await directory.run(['--nick', 'ann'], 'before\n')).toMatchObject({code: 0});
	const successor = await start(0);
	expect(await directory.run(['--nick', 'ann', '--via', '0'], 'seen by all\n')).toMatchObject({code: 0});

	// Replicas 1 and 2 commit their own removal, and replica 0 misses the decision.
	expect(await directory.run(['loss', '1', '0'])).toMatchObject({code: 0});
	const removal = await directory.run(['remove', '1', '2', '--via', '1', '--timeout', '3']);
	expect(removal).toMatchObject({code: 4, stdout: ''});
	for (const replica of [...leavers, successor]) {
		expect(replica.stderr).not.toContain('has left the cluster');
		await replica.stop('SIGKILL');
	}

	const cluster = directory.start(['cluster']);
	await cluster.waitForLog(/r0 r1 r2 running/);
	expect(await directory.run(['--nick', 'ann'], 'after\n')).toMatchObject({code: 0});
	for (const id of [1, 2])
		await cluster.waitForLog(new RegExp(`replica ${id} has left the cluster: it may be switched off`));
	const known = () => readKnownReplicas(`${directory.path}/data/replicas`)?.places.map(({id}) => id);
	await waitUntil(() => known()?.join() === '0', 'the list without the leavers');
	expect((await directory.run(['export'])).stdout).toMatch(/before.*seen by all.*after/s);
}, 180_000);
