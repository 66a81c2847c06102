import {execFileSync} from 'node:child_process';
import {globSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {afterEach, beforeEach, describe, expect, test} from '@jest/globals';
import {createSampleReplica} from '../../chat/storage/log/sample-replica.ts';
import {TestDirectory, waitUntil} from '../test-process.ts';

let directory: TestDirectory;
let target: string;
beforeEach(async () => {
	directory = await TestDirectory.create(1);
	await createSampleReplica(join(directory.path, 'data'), 0, 12, [10]);
	target = join(directory.path, 'target');
	writeFileSync(target, 'precious\n');
});

const kinds = {
	'a FIFO': (path: string) => execFileSync('mkfifo', ['-m', '600', path]),
	'a symbolic link': (path: string) => symlinkSync(target, path),
};
type Kind = keyof typeof kinds;

/**
 * Replaces the first file in DATA that matches `name` with a special file. Returns the expected error text.
 */
function plant(name: string, kind: Kind): string {
	const pattern = join(directory.path, 'data', name);
	const [path = pattern] = globSync(pattern);
	rmSync(path, {force: true});
	kinds[kind](path);
	return `${path.slice(directory.path.length + 1)} is ${kind}`;
}

/** Runs a command, and kills it if it unexpectedly starts a replica. */
async function run(...args: readonly string[]) {
	const command = directory.start(args);
	command.process.stdin!.end();
	const hasEnded = () => command.process.exitCode !== null || command.stderr.includes('is listening on');
	await waitUntil(hasEnded, `the end of ${args.join(' ')}`);
	return command.stop('SIGKILL');
}

const withEachKind = (...names: readonly string[]) =>
	names.flatMap(name => (Object.keys(kinds) as Kind[]).map(kind => [kind, name] as const));
const ofReplica = (...names: readonly string[]) => names.map(name => `replica-0/${name}`);

describe('a special file in the data directory', () => {
	// Remove the lock files first, because the cleanup would reject a special one while looking for replicas.
	afterEach(() => {
		for (const path of globSync(join(directory.path, 'data/**/lock'))) rmSync(path);
	});

	test.each(
		withEachKind(
			'secret',
			'lock',
			'replicas',
			...ofReplica('meta', 'chat.jsonl', 'journal/*', 'lock', 'process', 'lease', 'snapshot', 'read-marks'),
		),
	)('stops a replica with a one-line error: %s as %s', async (kind, name) => {
		const problem = plant(name, kind);
		const {code, stderr} = await run('replica', '0');
		expect(stderr.trimEnd().split('\n')).toEqual([expect.stringContaining(problem)]);
		expect(code).toBe(2);
		expect(readFileSync(target, 'utf8')).toBe('precious\n');
	});

	test.each(withEachKind('replicas.log'))(
		'stops the chat that starts replicas: %s as %s',
		async (kind, name) => {
			await directory.writeConfig(0);
			const problem = plant(name, kind);
			expect(await run()).toMatchObject({code: 2, stderr: expect.stringContaining(problem)});
			expect(readFileSync(target, 'utf8')).toBe('precious\n');
		},
	);

	test.each(withEachKind(...ofReplica('meta', 'chat.jsonl', 'journal/*')))(
		'is reported by verify, backup and restore: %s as %s',
		async (kind, name) => {
			const problem = plant(name, kind);
			expect(await run('verify')).toMatchObject({code: 1, stdout: expect.stringContaining(problem)});
			const refusal = {code: 2, stderr: expect.stringContaining(problem)};
			expect(await run('backup', 'copy', '--config', 'cluster.json')).toMatchObject(refusal);
			expect(await run('restore', 'data', '--data', 'copy')).toMatchObject(refusal);
		},
	);
});

test('restore follows a symbolic link given as its source', async () => {
	renameSync(join(directory.path, 'data/replica-0/chat.jsonl'), target);
	symlinkSync(target, join(directory.path, 'latest.log'));
	expect(await run('restore', 'latest.log', '--data', 'copy')).toMatchObject({code: 0});
});
