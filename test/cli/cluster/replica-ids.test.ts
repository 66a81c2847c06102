import {readdirSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {failure, success} from '../results.ts';
import {TestDirectory} from '../test-process.ts';

describe('a cluster.json whose ids are not 0 to 2f', () => {
	function renumber({path, ports}: TestDirectory): void {
		const replicas = [300, 1, 4].map((id, index) => ({id, host: '127.0.0.1', port: ports[index]}));
		writeFileSync(join(path, 'cluster.json'), JSON.stringify({f: 1, replicas}));
	}

	const refusal = failure(2, /cluster\.json: replicas\[0\]\.id: must be from 0 to 2, got 300\n$/);

	test.each(['secret', 'secret --secret-file key', '--nick ann', '--replicas 3', 'cluster', 'replica 1'])(
		'founds no cluster, and writes nothing: %s',
		async command => {
			const directory = await TestDirectory.create(1);
			renumber(directory);
			expect(await directory.run(command.split(' '))).toEqual(refusal);
			expect(readdirSync(directory.path)).toEqual(['cluster.json']);
		},
	);

	test('is refused by `found`', async () => {
		const directory = await TestDirectory.create(1);
		await directory.run(['secret', '--secret-file', 'key']);
		renumber(directory);
		expect(await directory.run(['found', '--secret-file', 'key'])).toEqual(refusal);
	});

	test.each([
		['secret', /secret is missing, but replicas here were started with it/],
		['secret --secret-file key', /this cluster already had a secret/],
	])('is not blamed for a lost secret: %s', async (command, reason) => {
		const directory = await TestDirectory.create(1);
		await directory.run(['secret']);
		renumber(directory);
		rmSync(join(directory.path, 'data', 'secret'));
		expect(await directory.run(command.split(' '))).toEqual(failure(2, reason));
	});

	test('can be used to restore a chat and run it', async () => {
		const directory = await TestDirectory.create(1);
		await directory.run([], 'before\n');
		renumber(directory);
		await directory.run(['restore', 'data', '--data', 'new']);
		expect(await directory.run(['--data', 'new', '--nick', 'ann'], 'after\n')).toEqual(
			success(/#2 ann: after/),
		);
	});
});
