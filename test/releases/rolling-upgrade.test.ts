import {execFileSync} from 'node:child_process';
import {copyFileSync, cpSync, globSync, mkdirSync, readFileSync, rmSync, symlinkSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {beforeEach, expect, jest, test} from '@jest/globals';
import {Monitor} from '../../source/chat/client/monitor.ts';
import {readConfig} from '../../source/chat/config.ts';
import {protocolVersion} from '../../source/chat/protocol/events.ts';
import {latestLogVersion} from '../../source/chat/state/log-version.ts';
import {checkHistories} from '../../source/load/history-checker.ts';
import {type Operation, readOperations} from '../../source/load/operation-log.ts';
import {TestDirectory, type TestProcess, waitUntil} from '../cli/test-process.ts';
import {closeAfterTest} from '../support/cleanup.ts';

jest.setTimeout(300_000);
/** Nothing of the last release is compiled yet, and the load takes the time of the processor. */
const patienceMs = 60_000;

let directory: TestDirectory;
let monitor: Monitor;
beforeEach(async () => {
	directory = new TestDirectory();
	// Both releases begin new journals, and read the caches of each other.
	await directory.writeConfig(1, {checkpointBytes: 65_536, segmentBytes: 16_384});
	monitor = closeAfterTest(new Monitor({cluster: readConfig(join(directory.path, 'cluster.json'))}));
});

const ids = [0, 1, 2];
const chatLog = (id: number) => readFileSync(join(directory.path, `data/replica-${id}/chat.log`));
const thisRelease = resolve('cli/bin.js');

/** Installs the last release, with the dependencies of this one. */
function installLastRelease(): string {
	const program = join(directory.path, 'last-release');
	mkdirSync(program);
	const [file = ''] = globSync('test/releases/*.tgz');
	execFileSync('tar', ['-xzf', file, '-C', program, '--strip-components=1']);
	symlinkSync(resolve('node_modules'), join(program, 'node_modules'));
	return join(program, 'cli/bin.js');
}

/** Every replica votes, and has caught up. */
const untilAllVote = () =>
	waitUntil(
		() => {
			const {replicas} = monitor.store.getSnapshot();
			const roles = replicas.map(({state, status}) => (state === 'up' ? status?.role : undefined));
			return roles.includes('leader') && roles.every(role => role === 'leader' || role === 'follower');
		},
		'the votes of all replicas',
		patienceMs,
	);

test('a chat under load moves to this release, back to the last one, and here for good', async () => {
	const lastRelease = installLastRelease();
	const versionOf = async (release: string) => (await directory.start(['--version'], release).exited).stdout;
	expect(await versionOf(thisRelease)).not.toBe(await versionOf(lastRelease));
	const replicas = new Map<number, TestProcess>();
	const start = async (id: number, release: string) => {
		const replica = directory.start(['replica', `${id}`], release);
		replicas.set(id, replica);
		await replica.waitForLog(/\blistens on /, patienceMs);
	};
	await Promise.all(ids.map(id => start(id, lastRelease)));
	await untilAllVote();

	const loads = [lastRelease, thisRelease].map((release, index) => {
		const history = `history-${index}.jsonl`;
		const args = ['--batch', '1000000', '--nick', `load${index}`, '--history', history];
		return {history: join(directory.path, history), process: directory.start(args, release)};
	});
	const untilAnswered = async () => {
		const counts = () =>
			loads.map(({process}) => Number(/(\d+) of \d+[^\n]*\n$/.exec(process.stderr)?.[1] ?? 0));
		const before = counts();
		await waitUntil(
			() => counts().every((count, index) => count > before[index]!),
			'answers to both clients',
			patienceMs,
		);
	};
	const move = async (id: number, release: string) => {
		expect(await replicas.get(id)!.stop('SIGTERM')).toMatchObject({code: 0});
		await start(id, release);
		await untilAllVote();
		await untilAnswered();
	};

	for (const release of [thisRelease, lastRelease, thisRelease])
		for (const id of [0, 1]) await move(id, release);
	const isRaised = (id: number) => chatLog(id).includes(`"logVersion":${latestLogVersion}`);
	expect(ids.filter(isRaised)).toEqual([]);
	await move(2, thisRelease);
	await waitUntil(() => isRaised(2), 'the new version of the log', patienceMs);
	await untilAnswered();
	for (const {process} of loads) expect(await process.stop('SIGINT')).toMatchObject({code: 130});

	await replicas.get(2)!.stop('SIGTERM');
	const earlier = directory.start(['replica', '2'], lastRelease);
	await earlier.waitForLog(/^[^\n]* was it written by another release of paxos-chat\?\n$/, patienceMs);
	expect(await earlier.exited).toMatchObject({code: 1});
	const newStorage = join(directory.path, 'new-storage');
	mkdirSync(newStorage, {mode: 0o700});
	copyFileSync(join(directory.path, 'data/secret'), join(newStorage, 'secret'));
	const refused = directory.start(['replica', '2', '--data', newStorage], lastRelease);
	await refused.waitForLog(
		new RegExp(
			`refuses this replica: it speaks protocol ${protocolVersion - 1}, and the log needs ${latestLogVersion} since slot \\d+: update it\n`,
		),
		patienceMs,
	);
	await refused.stop('SIGTERM');
	await start(2, thisRelease);
	await untilAllVote();
	await waitUntil(() => ids.every(id => chatLog(id).equals(chatLog(0))), 'equal logs', patienceMs);
	await Promise.all(ids.map(id => replicas.get(id)!.stop('SIGTERM')));

	const histories: Operation[][] = [];
	for (const {history} of loads) {
		const operations: Operation[] = [];
		for (const operation of readOperations(history)) operations.push(operation);
		expect(operations.length).toBeGreaterThan(100);
		histories.push(operations);
	}

	const logs = ids.map(replica => ({replica, bytes: chatLog(replica)}));
	expect(checkHistories(histories, logs).violations).toEqual([]);
});

test('`roll` moves the replicas of a machine to a release that was installed over the last one', async () => {
	const program = installLastRelease();
	directory.start(['cluster'], program);
	await untilAllVote();
	const dist = join(program, '../../dist');
	rmSync(dist, {recursive: true});
	cpSync('dist', dist, {recursive: true});
	expect(await directory.start(['roll'], program).exited).toMatchObject({
		code: 0,
		stdout: expect.stringMatching(
			new RegExp(
				`^all replicas .* vote\nthe log needs protocol ${latestLogVersion} from slot \\d+ on: .*\n$`,
			),
		),
	});
	await untilAllVote();
	// It has nothing new to say.
	const {stdout} = await directory.start(['roll'], program).exited;
	expect(stdout).toMatch(/^all replicas .* vote\n$/);
});
