/**
 * Compares what `--batch` and `monitor --once` say, and their exit codes, with the replicas' logs after a
 * fault.
 */

import {cpSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import type {ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {InProcessCluster} from '../chat/server/test-cluster.ts';
import {root} from '../source-files.ts';
import {pollUntil} from '../support/wait.ts';
import {TestDirectory} from './test-process.ts';

/** Runs a command from the sources, so that it includes a mutant. */
function run(cluster: ClusterConfig, ...args: readonly string[]) {
	const directory = new TestDirectory();
	writeFileSync(join(directory.path, 'cluster.json'), JSON.stringify(cluster));
	return directory.start(args, join(root, 'cli/main.ts')).exited;
}

/** Repeats `monitor --once` during an election, which a busy machine can cause at any time. */
async function monitorWithLeader(cluster: ClusterConfig) {
	let result: Awaited<ReturnType<typeof run>> | undefined;
	const hasLeader = async () => {
		result = await run(cluster, 'monitor', '--once');
		return result.code !== exitCodes.unavailable;
	};
	await pollUntil(hasLeader, () => `a leader in:\n${result?.stdout}`);
	return result;
}

test('--batch fails if its last message is missing from the log', async () => {
	const cluster = await InProcessCluster.create(0, {skipHoldMs: 0});
	// Slot 1 founds the cluster, slot 2 opens the session, and the third message waits behind the hole.
	await cluster.start(0, {skipSlots: [5]});
	const {code, stdout} = await run(cluster.config, '--batch', '3', '--json', '--timeout', '10');
	expect(cluster.messages(0)).toHaveLength(2);
	expect(JSON.parse(stdout)).toMatchObject({requested: 3, acknowledged: 2, unknown: 1});
	expect(code).toBe(exitCodes.unavailable);
});

test('--batch names a replica whose file lacks the batch, and compares the others to its end', async () => {
	const cluster = await InProcessCluster.create(1);
	await Promise.all([cluster.start(0), cluster.start(1), cluster.start(2, {loss: 1})]);
	const lastSlot = () => cluster.messages(0).at(-1)!.slot;
	const plain = await run(cluster.config, '--batch', '3', '--plain', '--via', '0');
	expect(plain.stdout).toMatch(new RegExp(` on r0 r1 up to slot ${lastSlot()}, hash \\w+; r2 is behind\n`));
	const json = await run(cluster.config, '--batch', '3', '--json', '--via', '0');
	expect(JSON.parse(json.stdout)).toMatchObject({
		agreement: 'identical',
		comparedAt: lastSlot(),
		compared: [0, 1],
		notUp: [{id: 2, state: 'electing'}],
		highestSlot: lastSlot(),
	});
	expect(cluster.messages(2)).toEqual([]);
	expect([plain.code, json.code]).toEqual([exitCodes.success, exitCodes.success]);
});

test('--batch and monitor --once report diverged logs exactly if the files differ', async () => {
	// A copy of a cluster's files, started on other ports, writes another history under the same identity.
	const [original, copy] = [await InProcessCluster.create(1), await InProcessCluster.create(1)];
	for (const id of [0, 1, 2]) cpSync(original.dataDirectory(id), copy.dataDirectory(id), {recursive: true});
	for (const [index, cluster] of [original, copy].entries()) {
		await cluster.startAll();
		await cluster.connect().session('ann').submit(`history ${index}`);
		await cluster.untilCaughtUp();
	}

	const verdictsOn = async (config: ClusterConfig) => [
		await run(config, '--batch', '3', '--plain', '--via', '0'),
		await monitorWithLeader(config),
	];
	const saying = (code: number, text: string) => ({code, stdout: expect.stringContaining(text)});
	expect(await verdictsOn(original.config)).toMatchObject([
		saying(exitCodes.success, 'logs identical'),
		saying(exitCodes.success, 'agreement identical'),
	]);
	expect(original.chatLog(2)).toEqual(original.chatLog(0));

	const mixed = {...original.config, replicas: original.config.replicas.with(2, copy.config.replicas[2]!)};
	expect(copy.messages(2)[0]).not.toEqual(original.messages(0)[0]);
	expect(await verdictsOn(mixed)).toMatchObject([
		saying(exitCodes.diverged, 'logs DIVERGED'),
		saying(exitCodes.diverged, 'agreement diverged'),
	]);
});
