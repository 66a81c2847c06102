import {chmodSync, cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {explainError} from '../../../../source/chat/model/advice.ts';
import {replaceStorage} from '../../../../source/chat/storage/directory/replica-directory.ts';
import {UserError} from '../../../../source/common/errors.ts';
import {ensureDataDirectory} from '../../../../source/replication/disk/private-files.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';
import {createSampleReplica, replaceDirectory, startStorage} from '../log/sample-replica.ts';

let home: string;
let healthy: string;
let healthyId: string;
let dataDirectory: string;
const pathOf = (name: string) => join(dataDirectory, name);

beforeAll(async () => {
	home = temporaryDirectory();
	healthy = join(home, 'healthy');
	dataDirectory = join(home, 'data');
	({storageId: healthyId} = await createSampleReplica(healthy, 0, 40, [10, 20]));
});

function restore(): void {
	replaceDirectory(healthy, dataDirectory);
	for (const directory of [dataDirectory, pathOf('replica-0'), pathOf('replica-0/journal')])
		chmodSync(directory, 0o700);
}

/** Starts the replica's storage. `refusal` is the error text, or empty on success. */
async function start(): Promise<{logged?: readonly string[]; refusal: string; storageId?: string}> {
	try {
		const {logged, paths} = await startStorage(dataDirectory, 0);
		return {logged, refusal: '', storageId: paths.storageId};
	} catch (error) {
		if (!(error instanceof UserError)) throw error;
		expect(error.message).not.toContain('\n');
		return {refusal: explainError(error)};
	}
}

const segments = () =>
	readdirSync(pathOf('replica-0/journal'))
		.filter(name => readFileSync(pathOf(`replica-0/journal/${name}`)).some(byte => byte !== 0))
		.map(name => `replica-0/journal/${name}`);

function flipBit(path: string): void {
	const content = readFileSync(path);
	const end = content.findLastIndex(byte => byte !== 0) + 1;
	content[Math.floor(end / 2)]! ^= 1;
	writeFileSync(path, content);
}

function damage(name: string, how: 'damaged' | 'gone'): void {
	const path = pathOf(name);
	if (how === 'gone') rmSync(path, {recursive: true});
	else if (statSync(path).isDirectory()) for (const segment of segments()) flipBit(pathOf(segment));
	else if (name.endsWith('chat.jsonl')) writeFileSync(path, readFileSync(path).subarray(0, 100));
	else flipBit(path);
}

const files = {
	'replica-0/meta': ['damaged', 'gone'],
	'replica-0/journal': ['damaged', 'gone'],
	'replica-0': ['gone'],
} as const;
const cases = Object.entries(files).flatMap(([name, ways]) => ways.map(how => ({name, how})));

describe('advice in storage errors', () => {
	test.each(cases)(
		'the error for $name, $how, advises replace, and replace repairs it',
		async ({name, how}) => {
			restore();
			damage(name, how);
			const {refusal} = await start();
			expect(refusal).toMatch(
				/^\/.*: .*does not vote.*, or replace its storage: with your usual --data and --config, run npx paxos-chat replace ID$/,
			);
			// A refused start changes nothing.
			expect((await start()).refusal).toBe(refusal);
			await replaceStorage({dataDirectory, id: 0});
			expect(await start()).toEqual({
				logged: [],
				refusal: '',
				storageId: expect.not.stringMatching(healthyId),
			});
		},
	);

	test('the error for a lost chat.jsonl advises copying it, and that repairs it', async () => {
		for (const how of ['damaged', 'gone'] as const) {
			restore();
			damage('replica-0/chat.jsonl', how);
			const {refusal} = await start();
			expect(refusal).toMatch(
				/^\S+chat\.jsonl is damaged .*; overwrite the file with the chat log of another replica, .* start again$/,
			);
			cpSync(join(healthy, 'replica-0/chat.jsonl'), pathOf('replica-0/chat.jsonl'));
			expect(await start()).toEqual({logged: [], refusal: '', storageId: healthyId});
		}
	});

	test('the error for a lost secret advises restoring it, and that repairs it', async () => {
		for (const how of ['damaged', 'gone'] as const) {
			restore();
			if (how === 'gone') rmSync(pathOf('secret'));
			else writeFileSync(pathOf('secret'), 'no secret\n');
			const {refusal} = await start();
			expect(refusal).toMatch(/enroll` with a ticket/);
			// `replaceStorage` needs the secret too.
			await expect(replaceStorage({dataDirectory, id: 0})).rejects.toThrow(UserError);
			expect(readdirSync(dataDirectory).filter(name => name.includes('lost'))).toEqual([]);
			cpSync(join(healthy, 'secret'), pathOf('secret'));
			expect(await start()).toEqual({logged: [], refusal: '', storageId: healthyId});
		}
	});
});

test('the error for a data directory that cannot be created advises choosing another', async () => {
	expect(await ensureDataDirectory('/dev/null/data').catch(explainError)).toMatch(
		/^\/dev\/null\/data cannot be created here \(E\w+\): run this in a directory that you own, or specify one with --data$/,
	);
});
