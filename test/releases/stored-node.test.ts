/** Opens the directory and the backups of each release's node. `stored/README.md` lists their content. */
import {readFileSync, writeFileSync} from 'node:fs';
import {Server} from 'node:net';
import {join} from 'node:path';
import {inspect} from 'node:util';
import {gunzipSync} from 'node:zlib';
import {afterEach, beforeEach, describe, expect, jest, test} from '@jest/globals';
import {groupsLogVersion} from '../../source/chat/model/state/log-version.ts';
import {recoverCluster, startNode} from '../../source/node/index.ts';
import {onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {setClockBack} from './set-clock-back.ts';
import {createApplication, createLargeApplication, recordOf, resultOf} from './stored-application.ts';
import {copySet, filesBelow, findFile, setsFrom, storedDirectory, storedSets} from './stored-files.ts';

// A node's address is part of its hashed state. A sole member never dials it, so it can listen on any port
// instead.
const {listen} = Server.prototype;
beforeEach(() => {
	jest.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server, ...args: unknown[]) {
		const onListening = args.find(each => typeof each === 'function') as (() => void) | undefined;
		return listen.call(this, {host: '127.0.0.1', port: 0}, onListening);
	});
});
afterEach(() => {
	jest.restoreAllMocks();
});

function optionsOf(root: string) {
	const [header] = readFileSync(findFile(root, /snapshot-\d+$/), 'utf8').split('\n');
	const address: string = JSON.parse(header!).members[0].address;
	return {...createApplication(), address, version: 2};
}

/** Starts a node, and checks that it has these keys, and answers a repeated command with its first result. */
async function expectState(
	options: ReturnType<typeof optionsOf> & {directory: string},
	keys: readonly string[],
) {
	const node = await startNode({...options, log() {}});
	onCleanup(() => node.stop());
	const firstResults = {a: 1, b: 2, d: 5};
	const dateOf = (key: string) => new Date(['upgraded', ...'abcde'].indexOf(key));
	for (const [id, result] of Object.entries(firstResults).filter(([id]) => keys.includes(id)))
		expect(await node.submit([id, dateOf(id)], {id})).toBe(result);
	const entries = await node.read(() => [...options.snapshot()]);
	expect(entries).toEqual(keys.map(key => [key, dateOf(key)]));
}

const allKeys = ['a', 'b', 'c', 'upgraded', 'd', 'e'];

describe.each(storedSets())('the node of %s', set => {
	test('starts on its crashed directory, with its state and the ids of its commands', async () => {
		const root = copySet(set);
		await expectState({...optionsOf(root), directory: join(root, 'node-directory')}, allKeys);
	});

	test('starts with a secret, although it was made without one', async () => {
		const root = copySet(set);
		const options = {...optionsOf(root), directory: join(root, 'node-directory'), secret: 's'.repeat(32)};
		await expectState(options, allKeys);
	});

	const sources: Array<[string, string[]]> = [
		['node-directory', allKeys],
		['node-directory/node/before-version-2', allKeys.slice(0, 3)],
	];
	if (filesBelow(join(storedDirectory, set)).includes('node-backup'))
		sources.push(['node-backup', allKeys.slice(0, 5)]);

	test.each(sources)('is recovered from %s', async (from, keys) => {
		const root = copySet(set);
		const version = keys.includes('upgraded') ? 2 : 1;
		const options = {...optionsOf(root), version, directory: join(temporaryDirectory(), 'new')};
		await recoverCluster({...options, from: join(root, from), log() {}});
		await expectState(options, keys);
	});
});

test.each(setsFrom(groupsLogVersion))(
	'the large node of %s is recovered with its binary state, and with the ids whose results were displaced',
	async set => {
		const backup = gunzipSync(readFileSync(join(storedDirectory, set, 'large-node-backup.gz')));
		const header = JSON.parse(backup.toString().split('\n')[1]!);
		expect(header.displacedBytes).toBeGreaterThan(0);
		expect(backup.includes('\xff\x0f', 0, 'latin1')).toBe(true);
		// A displaced id is remembered for two minutes.
		setClockBack(header.time);
		const from = join(temporaryDirectory(), 'backup');
		writeFileSync(from, backup, {mode: 0o600});
		const directory = join(temporaryDirectory(), 'new');
		const options = {...createLargeApplication(), address: header.members[0].address, directory, log() {}};
		await recoverCluster({...options, from});
		const node = await startNode(options);
		onCleanup(() => node.stop());

		const records = await node.read(() => [...options.snapshot()]);
		// Unlike Jest's matchers, `inspect` ignores which realm a value comes from, and still shows its type.
		const describeAll = (value: unknown) => inspect(value, {depth: null, maxArrayLength: null});
		expect(describeAll(records)).toBe(
			describeAll(Array.from({length: 20}, (_, key) => [key, recordOf(key)])),
		);
		await expect(node.submit(0, {id: 'id-0'})).rejects.toMatchObject({code: 'RESULT_LOST'});
		await expect(node.submit(99, {id: 'id-1'})).rejects.toMatchObject({code: 'ID_CONFLICT'});
		await expect(node.submit(99, {id: 'id-19'})).rejects.toMatchObject({code: 'ID_CONFLICT'});
		expect((await node.submit(19, {id: 'id-19'})) === resultOf(19)).toBe(true);
	},
);
