import {beforeEach, expect, test} from '@jest/globals';
import {type InProcessCluster, startCluster} from '../../chat/server/test-cluster.ts';
import {TestDirectory, waitUntil} from '../test-process.ts';

let cluster: InProcessCluster;
let directory: TestDirectory;
beforeEach(async () => {
	// This write budget lasts for a session and two long messages, and the third then waits for minutes.
	cluster = await startCluster(0, {writeBytesPerSecond: 14});
	directory = new TestDirectory();
	directory.useReplicas(cluster.config);
});

const texts = Array.from({length: 6}, (_, index) => String(index).repeat(4000));
const notice = /over the write rate limit.*writeBytesPerSecond/g;

/** Imports `lines` until the budget is used up, and then terminates the program. */
async function interruptImport(args: readonly string[], lines: readonly string[]) {
	const program = directory.start([...args, '--nick', 'importer']);
	program.process.stdin!.end(lines.join('\n'));
	await waitUntil(
		() => program.stderr.match(notice) !== null,
		() => `the notice in:\n${program.stderr}`,
	);
	const result = await program.stop('SIGTERM');
	expect(result.stderr.match(notice)).toHaveLength(1);
	expect(cluster.messages(0)).toHaveLength(2);
	return result;
}

test('--json stays online over its write budget, and doubts only the line in flight when it is terminated', async () => {
	const {stdout} = await interruptImport(
		['--json'],
		texts.map(text => JSON.stringify({text})),
	);
	const events = stdout
		.trimEnd()
		.split('\n')
		.map(line => JSON.parse(line));
	expect(events.findLast(({type}) => type === 'connection')).toMatchObject({state: 'online'});
	const unsent = {status: 'failed', reason: expect.stringContaining('was not sent')};
	expect(events.filter(({type}) => type === 'result')).toMatchObject([
		{status: 'ok'},
		{status: 'ok'},
		{status: 'unknown', reason: expect.stringContaining('may or may not')},
		unsent,
		unsent,
		unsent,
	]);
});

test('a pipe reports its write budget, and the line at which it is terminated', async () => {
	const {stderr} = await interruptImport([], texts);
	expect(stderr.match(/^line .*/gm)).toEqual([
		expect.stringMatching(/^line 3: .*may or may not.*; no later line was sent$/),
	]);
});

test('send reports its write budget', async () => {
	const {stderr} = await interruptImport(['send', '#main'], texts);
	expect(stderr).toContain('stored 2 of 6 parts, and perhaps the next');
});
