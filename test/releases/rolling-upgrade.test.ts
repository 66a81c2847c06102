import {copyFileSync, cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {beforeEach, expect, jest, test} from '@jest/globals';
import {Monitor} from '../../source/chat/admin/monitor/monitor.ts';
import {readConfig} from '../../source/chat/model/configuration/config.ts';
import {latestLogVersion} from '../../source/chat/model/state/log-version.ts';
import {checkHistories} from '../../source/load/history-checker.ts';
import {type Operation, readOperations} from '../../source/load/operation-log.ts';
import {TestDirectory, type TestProcess, waitUntil} from '../cli/test-process.ts';
import {closeAfterTest} from '../support/cleanup.ts';

jest.setTimeout(300_000);

let directory: TestDirectory;
let monitor: Monitor;
beforeEach(async () => {
	directory = new TestDirectory();
	// Frequent checkpoints make each release read the journals and snapshots of the other.
	await directory.writeConfig(1, {checkpointBytes: 65_536, segmentBytes: 16_384});
	monitor = closeAfterTest(new Monitor({cluster: readConfig(join(directory.path, 'cluster.json'))}));
});

const ids = [0, 1, 2];
const chatLog = (id: number) => readFileSync(join(directory.path, `data/replica-${id}/chat.jsonl`));
const thisRelease = resolve('cli/bin.js');
const nextVersion = latestLogVersion + 1;

/** Installs a copy of the built program that speaks this log version, and returns its executable. */
function install(version: number): string {
	const program = join(directory.path, 'program');
	for (const path of ['cli/bin.js', 'dist', 'package.json'])
		cpSync(path, join(program, path), {recursive: true});
	const modules = join(program, 'node_modules');
	if (!existsSync(modules)) symlinkSync(resolve('node_modules'), modules);
	const declaration = `latestLogVersion = ${latestLogVersion};`;
	for (const path of ['dist/cli/bundle/main.js']) {
		const file = join(program, path);
		const code = readFileSync(file, 'utf8');
		expect(code).toContain(declaration);
		writeFileSync(file, code.replace(declaration, `latestLogVersion = ${version};`));
	}

	return join(program, 'cli/bin.js');
}

/** Waits until every replica is up and voting, and one of them is the leader. */
const untilAllVote = () =>
	waitUntil(() => {
		const {replicas} = monitor.store.getSnapshot();
		const roles = replicas.map(({state, status}) => (state === 'up' ? status?.role : undefined));
		return roles.includes('leader') && roles.every(role => role === 'leader' || role === 'follower');
	}, 'the votes of all replicas');

test('a chat under load can be upgraded and downgraded until all voters run the next release', async () => {
	const nextRelease = install(nextVersion);
	const replicas = new Map<number, TestProcess>();
	const start = async (id: number, release: string) => {
		const replica = directory.start(['replica', `${id}`], release);
		replicas.set(id, replica);
		await replica.waitForLog(/\bis listening on /);
	};
	await Promise.all(ids.map(id => start(id, thisRelease)));
	await untilAllVote();

	const loads = [thisRelease, nextRelease].map((release, index) => {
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
		);
	};
	const move = async (id: number, release: string) => {
		expect(await replicas.get(id)!.stop('SIGTERM')).toMatchObject({code: 0});
		await start(id, release);
		await untilAllVote();
		await untilAnswered();
	};

	for (const release of [nextRelease, thisRelease, nextRelease])
		for (const id of [0, 1]) await move(id, release);
	const isRaised = (id: number) => chatLog(id).includes(`"logVersion":${nextVersion}`);
	expect(ids.filter(isRaised)).toEqual([]);
	await move(2, nextRelease);
	await waitUntil(() => isRaised(2), 'the new version of the log');
	// After a checkpoint only chat.jsonl and the snapshot, not the journal, tell the older version to stop.
	const snapshot = join(directory.path, 'data/replica-2/snapshot');
	const isInSnapshot = () => readFileSync(snapshot, 'utf8').includes(`"version":${nextVersion}`);
	await waitUntil(() => existsSync(snapshot) && isInSnapshot(), 'a checkpoint');
	await untilAnswered();
	for (const {process} of loads) expect(await process.stop('SIGINT')).toMatchObject({code: 130});

	for (const args of [['verify'], ['restore', 'data', '--data', 'copy']])
		expect(await directory.start(args, thisRelease).exited).toMatchObject({
			code: 2,
			stdout: '',
			stderr: expect.stringMatching(/update/),
		});
	await replicas.get(2)!.stop('SIGTERM');
	const downgraded = directory.start(['replica', '2'], thisRelease);
	expect(await downgraded.exited).toMatchObject({
		code: 2,
		stderr: expect.stringMatching(
			new RegExp(`^.*chat.jsonl needs protocol ${nextVersion}, .* update paxos-chat.*\n$`),
		),
	});
	const newStorage = join(directory.path, 'new-storage');
	mkdirSync(newStorage, {mode: 0o700});
	copyFileSync(join(directory.path, 'data/secret'), join(newStorage, 'secret'));
	const refused = directory.start(['replica', '2', '--data', newStorage], thisRelease);
	await refused.waitForLog(
		new RegExp(
			`refuses this replica: it speaks protocol ${latestLogVersion}, and the log needs ${nextVersion} since slot \\d+: update it\n`,
		),
	);
	await refused.stop('SIGTERM');
	await start(2, nextRelease);
	await untilAllVote();
	await waitUntil(() => ids.every(id => chatLog(id).equals(chatLog(0))), 'equal logs');
	await Promise.all(ids.map(id => replicas.get(id)!.stop('SIGTERM')));

	const histories: Operation[][] = [];
	for (const {history} of loads) {
		const operations: Operation[] = [];
		for (const operation of readOperations(history)) operations.push(operation);
		expect(operations.length).toBeGreaterThan(100);
		histories.push(operations);
	}

	// The checker belongs to this release, so it would stop at the line that raises the version.
	const readable = (id: number) =>
		Buffer.from(`${chatLog(id)}`.replace(`"logVersion":${nextVersion}`, `"logVersion":${latestLogVersion}`));
	const logs = ids.map(replica => ({replica, bytes: readable(replica)}));
	expect(checkHistories(histories, logs).violations).toEqual([]);
});

test('`roll` upgrades the replicas of a machine to a release that was installed over the running one', async () => {
	const program = install(latestLogVersion);
	directory.start(['cluster'], program);
	await untilAllVote();
	install(nextVersion);
	expect(await directory.start(['roll'], program).exited).toMatchObject({
		code: 0,
		stdout: expect.stringMatching(
			new RegExp(
				`^all replicas .* are voting\nthe log requires protocol ${nextVersion} as of slot \\d+: .*\n$`,
			),
		),
	});
	await untilAllVote();
	// Only the `roll` command that raised the log version mentions it.
	const {stdout} = await directory.start(['roll'], program).exited;
	expect(stdout).toMatch(/^all replicas .* are voting\n$/);
});
