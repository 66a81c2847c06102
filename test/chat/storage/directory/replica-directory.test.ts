import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {
	chmodSync,
	existsSync,
	mkdirSync,
	readdirSync,
	readFileSync,
	renameSync,
	rmSync,
	statSync,
	symlinkSync,
	unlinkSync,
	utimesSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {fileURLToPath} from 'node:url';
import {beforeEach, describe, expect, jest, test} from '@jest/globals';
import {explainError} from '../../../../source/chat/model/advice.ts';
import type {ReplicaAddress} from '../../../../source/chat/model/configuration/cluster.ts';
import {clusterIdOf} from '../../../../source/chat/model/protocol/authentication.ts';
import {chatValues} from '../../../../source/chat/model/protocol/value-codec.ts';
import {ensureFounded, found} from '../../../../source/chat/storage/directory/founding.ts';
import {
	openReplicaDirectory,
	replaceStorage,
} from '../../../../source/chat/storage/directory/replica-directory.ts';
import {UserError} from '../../../../source/common/errors.ts';
import {lockName} from '../../../../source/common/files/directory-lock.ts';
import {encodeChecksummed} from '../../../../source/replication/disk/checksummed-json.ts';
import {systemDisk} from '../../../../source/replication/index.ts';
import {recoverJournal} from '../../../../source/replication/journal/recovery.ts';
import {onCleanup} from '../../../support/cleanup.ts';
import {createNamespaces} from '../../../support/namespaces.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';
import {testWithTools} from '../../../support/tools.ts';
import {ensureSecret} from '../log/sample-replica.ts';

let parent: string;
let dataDirectory: string;

beforeEach(async () => {
	parent = temporaryDirectory();
	dataDirectory = join(parent, 'data');
});

const clusterOn = (replicas: number, host = '127.0.0.1') => ({
	replicas: Array.from(
		{length: replicas},
		(_, id): ReplicaAddress => ({id, host, port: 7100 + id, bind: host}),
	),
});

const open = async (id = 0) => {
	await ensureSecret(dataDirectory);
	return openWithSecret(id);
};

const openWithSecret = async (id = 0) => {
	const directory = await openReplicaDirectory({dataDirectory, id});
	onCleanup(directory.unlock);
	return directory;
};

const openAndUnlock = async (id = 0) => {
	const directory = await open(id);
	await directory.unlock();
	return directory;
};

const refusal = async (run: () => Promise<unknown>, exitCode: number): Promise<string> => {
	const error = await run().then(
		() => undefined,
		error => error,
	);
	expect(error).toBeInstanceOf(UserError);
	expect(error.exitCode).toBe(exitCode);
	expect(error.message).not.toContain('\n');
	return explainError(error);
};

const namesIn = (path: string) =>
	readdirSync(path)
		.filter(name => name !== lockName)
		.sort();
const modeOf = (path: string) => statSync(path).mode & 0o777;

describe('openReplicaDirectory', () => {
	test('creates private storage once, and opens the same storage later', async () => {
		const first = await openAndUnlock();
		expect(first.path).toBe(join(dataDirectory, 'replica-0'));
		for (const path of [dataDirectory, first.path, first.journal]) expect(modeOf(path)).toBe(0o700);
		for (const name of ['secret', 'replica-0.used', 'replica-0/meta'])
			expect(modeOf(join(dataDirectory, name))).toBe(0o600);
		expect(readdirSync(first.journal).map(name => modeOf(join(first.journal, name)))).toEqual([0o600]);
		const again = await openAndUnlock();
		expect(again).toEqual({...first, unlock: again.unlock});
		expect(again.clusterId).toBe(clusterIdOf(again.secret));
		expect(again.clusterId).toMatch(/^[0-9a-f]{32}$/);
		expect(again.secret.toString('hex')).not.toContain(again.clusterId);
	});

	test('creates storage for all replicas that start at the same time', async () => {
		await ensureSecret(dataDirectory);
		const directories = await Promise.all([0, 1, 2, 3, 4].map(id => open(id)));
		expect(new Set(directories.map(({clusterId}) => clusterId)).size).toBe(1);
		expect(new Set(directories.map(({storageId}) => storageId)).size).toBe(5);
		expect(readdirSync(dataDirectory).filter(name => name.endsWith('.new'))).toEqual([]);
	});

	const refuseUntilHolderIsKilled = async (commandPrefix: readonly string[]) => {
		const {unlock} = await open();
		expect(await refusal(() => open(), 1)).toContain('in use by another process');
		await unlock();
		const lockHolder = fileURLToPath(new URL('lock-holder-process.ts', import.meta.url));
		const [command = '', ...args] = [...commandPrefix, process.execPath, lockHolder, dataDirectory];
		const child = spawn(command, args, {
			stdio: ['ignore', 'pipe', 'inherit'],
			env: {...process.env, NODE_OPTIONS: '--disable-warning=ExperimentalWarning'},
		});
		await once(child.stdout, 'data');
		expect(await refusal(() => open(), 1)).toContain('in use by another process');
		// The lock belongs to the directory, not to its path.
		renameSync(dataDirectory, join(parent, 'moved'));
		dataDirectory = join(parent, 'moved');
		expect(await refusal(() => open(), 1)).toContain('in use by another process');
		const exit = once(child, 'exit');
		child.kill('SIGKILL');
		await exit;
		await open();
	};

	test('refuses a directory locked by another process until that process is killed', () =>
		refuseUntilHolderIsKilled([]));

	const namespaces = createNamespaces(['elsewhere']);
	testWithTools(['ip'], namespaces ? undefined : 'this user cannot create network namespaces')(
		'refuses a directory of a process in another network namespace, such as a container',
		() => refuseUntilHolderIsKilled(namespaces!.commandPrefix(0)),
	);

	test('grants the lock to exactly one of several competing processes', async () => {
		const script = `
			import {once} from 'node:events';
			import {lockDirectory} from './source/common/files/directory-lock.ts';
			console.log('ready');
			await once(process.stdin, 'data');
			console.log((await lockDirectory(process.argv[1])) ? 'locked' : 'refused');
			await once(process.stdin, 'end');`;
		const args = ['--disable-warning=ExperimentalWarning', '--input-type=module', '-e', script, parent];
		const children = Array.from({length: 8}, () =>
			spawn(process.execPath, args, {
				stdio: ['pipe', 'pipe', 'inherit'],
				env: {...process.env, NODE_OPTIONS: ''},
			}),
		);
		const nextLines = () => Promise.all(children.map(async ({stdout}) => String(await once(stdout, 'data'))));
		await nextLines();
		const results = nextLines();
		for (const {stdin} of children) stdin.write('go');
		expect((await results).filter(line => line === 'locked\n')).toHaveLength(1);
		await Promise.all(
			children.map(child => {
				child.stdin.end();
				return once(child, 'exit');
			}),
		);
	});

	test('refuses a directory on a shared disk while another machine renews its lease', async () => {
		const {path} = await openAndUnlock();
		const lease = join(path, 'lease');
		expect(existsSync(lease)).toBe(false);
		writeFileSync(lease, 'another machine');
		let renewals = 0;
		const otherMachine = setInterval(() => utimesSync(lease, ++renewals, renewals), 100);
		expect(await refusal(() => open(), 1)).toContain('in use by another machine');
		clearInterval(otherMachine);

		// The other machine has crashed. Speed up the clock tenfold while its lease expires.
		const now = performance.now.bind(performance);
		const clock = jest.spyOn(performance, 'now').mockImplementation(() => 10 * now());
		const {lost} = await open().finally(() => clock.mockRestore());
		// Now simulate another machine taking over the lease while this one was frozen.
		writeFileSync(lease, 'another machine');
		await expect(lost).rejects.toThrow('in use by another machine, which started this replica');
	});

	test('does not create new storage for a replica whose storage is lost', async () => {
		const {path} = await openAndUnlock(1);
		await openAndUnlock(0);
		rmSync(path, {recursive: true});
		expect(await refusal(() => open(1), 6)).toContain(
			'is missing (is its disk mounted?): this replica does not',
		);
		expect(existsSync(path)).toBe(false);
		await open(0);
		await open(2);
	});

	test('refuses storage of another replica, cluster size or cluster', async () => {
		await openAndUnlock(0);
		await openAndUnlock(1);
		renameSync(join(dataDirectory, 'replica-0'), join(parent, 'zero'));
		renameSync(join(dataDirectory, 'replica-1'), join(dataDirectory, 'replica-0'));
		expect(await refusal(() => open(0), 2)).toContain('is the storage of replica 1, not of replica 0');
		expect(await refusal(() => open(1), 6)).toContain('is missing');
		renameSync(join(dataDirectory, 'replica-0'), join(dataDirectory, 'replica-1'));

		unlinkSync(join(dataDirectory, 'secret'));
		expect(await refusal(() => openWithSecret(1), 2)).toContain('enroll` with a ticket');
		// No new secret is created, because the other replicas would refuse it.
		await expect(found(dataDirectory, [0])).rejects.toThrow(
			/secret is missing, but replicas here were started with it: .* restore DATA --replace` with your usual --data and --config$/,
		);
		await ensureSecret(join(parent, 'elsewhere'));
		renameSync(join(parent, 'elsewhere', 'secret'), join(dataDirectory, 'secret'));
		expect(await refusal(() => open(1), 2)).toMatch(
			/replica-1 belongs to another cluster.*enroll` with its ticket/,
		);
	});

	test('refuses storage with a damaged or missing meta file', async () => {
		const {path} = await openAndUnlock();
		const meta = readFileSync(join(path, 'meta'), 'utf8');
		for (const text of [
			'',
			'{',
			'null',
			'[]',
			encodeChecksummed({format: 7}),
			meta.replace('"id":0', '"id":"0"'),
		]) {
			writeFileSync(join(path, 'meta'), text);
			expect(await refusal(() => open(), 6)).toContain('meta is damaged');
		}
		unlinkSync(join(path, 'meta'));
		expect(await refusal(() => open(), 6)).toContain('meta is missing');
	});

	test('explains how to keep the messages of storage from another version', async () => {
		const {path} = await openAndUnlock();
		const {cluster} = JSON.parse(readFileSync(join(path, 'meta'), 'utf8'));
		const identity = {cluster, id: 0, replicas: 3, incarnation: 'f'.repeat(32)};
		for (const text of [
			`${JSON.stringify({format: 1, ...identity})}\n`,
			encodeChecksummed({format: 2, ...identity, isNewcomer: false}),
		]) {
			writeFileSync(join(path, 'meta'), text);
			expect(await refusal(() => open(), 2)).toContain('another version of this program: use that version');
		}
	});
});

describe('replaceStorage', () => {
	const replace = (id: number) => replaceStorage({dataDirectory, id});

	test('moves old storage aside, and also works if only the marker file is left', async () => {
		const {path, storageId} = await openAndUnlock(1);
		expect(await replace(1)).toEqual({setAside: `${path}.lost-1`});
		const {storageId: second} = await openAndUnlock(1);
		expect(second).not.toBe(storageId);
		expect(readFileSync(join(`${path}.lost-1`, 'meta'), 'utf8')).toContain(storageId);
		expect(await replace(1)).toEqual({setAside: `${path}.lost-2`});
		await openAndUnlock(1);
		rmSync(path, {recursive: true});
		expect(await replace(1)).toEqual({setAside: undefined});
		expect((await open(1)).storageId).not.toBe(second);
	});

	test('keeps storage that has never been used, and storage in use', async () => {
		await openAndUnlock(1);
		await replace(1);
		const meta = () => readFileSync(join(dataDirectory, 'replica-1/meta'), 'utf8');
		const before = meta();
		// Repeating the command creates no third storage.
		expect(await replace(1)).toEqual({setAside: undefined});
		expect(meta()).toBe(before);
		await open(1);
		expect(await replace(1)).toBe('inUse');
		expect(meta()).toBe(before);
	});

	test('refuses a directory without a secret', async () => {
		const run = () => replaceStorage({dataDirectory, id: 0});
		expect(await refusal(run, 2)).toContain(
			`there is no ${join(dataDirectory, 'secret')}: specify the replicas' directory`,
		);
		expect(existsSync(dataDirectory)).toBe(false);
	});
});

describe('the data directory', () => {
	test('may be a symlink, but must not contain one', async () => {
		await openAndUnlock();
		const real = join(parent, 'real');
		renameSync(dataDirectory, real);
		symlinkSync(real, dataDirectory);
		await openAndUnlock();
		unlinkSync(dataDirectory);
		renameSync(real, dataDirectory);
		for (const name of ['secret', 'replica-0', 'replica-0/meta']) {
			const path = join(dataDirectory, name);
			renameSync(path, join(parent, 'elsewhere'));
			symlinkSync(join(parent, 'elsewhere'), path);
			expect(await refusal(() => open(), 2)).toContain(`${path} is a symbolic link`);
			unlinkSync(path);
			renameSync(join(parent, 'elsewhere'), path);
		}
		await open();
	});

	test('is made private if it belongs to replicas, and refused if it holds other files', async () => {
		mkdirSync(dataDirectory, {mode: 0o755});
		await openAndUnlock();
		expect(modeOf(dataDirectory)).toBe(0o700);
		chmodSync(dataDirectory, 0o755);
		await openAndUnlock();
		expect(modeOf(dataDirectory)).toBe(0o700);

		dataDirectory = join(parent, 'pictures');
		mkdirSync(dataDirectory, {mode: 0o755});
		writeFileSync(join(dataDirectory, 'cat.png'), '');
		expect(await refusal(() => open(), 2)).toContain('is accessible to other users');
		expect(modeOf(dataDirectory)).toBe(0o755);
	});

	test('is refused if it is a file', async () => {
		writeFileSync(dataDirectory, '');
		expect(await refusal(() => open(), 2)).toContain('is not a directory');
	});
});

describe('founding a cluster', () => {
	const journalOf = (id: number) =>
		recoverJournal(systemDisk, chatValues, join(dataDirectory, `replica-${id}/journal`));
	const votersOf = async (id: number) =>
		(await journalOf(id)).entries.map(entry => 'value' in entry && entry.value?.next);

	test('happens only once, and creates storage for each voter', async () => {
		const isNew = await Promise.all(Array.from({length: 8}, () => found(dataDirectory, [0, 2])));
		expect(isNew.filter(Boolean)).toHaveLength(1);
		expect(namesIn(dataDirectory)).toEqual(['.gitignore', 'replica-0', 'replica-2', 'secret']);
		expect(modeOf(join(dataDirectory, 'secret'))).toBe(0o600);
		const {storageId: first} = await open(0);
		const {storageId: second} = await open(2);
		const voters = [
			{id: 0, storageId: first},
			{id: 2, storageId: second},
		];
		expect([await votersOf(0), await votersOf(2)]).toEqual([[{epoch: 0, voters}], [{epoch: 0, voters}]]);
		expect((await open(1)).storageId).not.toBe(first);
		expect(await votersOf(1)).toEqual([]);
	});

	test('happens on the first start if all replicas are on this machine', async () => {
		const secret = await ensureFounded({data: dataDirectory}, clusterOn(3));
		expect(await ensureFounded({data: dataDirectory}, clusterOn(3))).toEqual(secret);
		expect(await votersOf(1)).toMatchObject([{voters: [{id: 0}, {id: 1}, {id: 2}]}]);
		const elsewhere = [...clusterOn(2).replicas, {id: 2, host: '192.0.2.7', port: 7100, bind: '192.0.2.7'}];
		expect(
			await refusal(() => ensureFounded({data: join(parent, 'other')}, {replicas: elsewhere}), 2),
		).toMatch(
			/^there is no \S+\/secret: run `.* enroll --id ID` with a ticket .*; if none has the secret, run `.* restore BACKUP` .* or `.* secret` for a new, empty chat$/,
		);
		expect(existsSync(join(parent, 'other'))).toBe(false);
	});

	test('resumes or starts over after a crash', async () => {
		await found(dataDirectory, [0, 1, 2]);
		const storage = () => readFileSync(join(dataDirectory, 'replica-0/meta'), 'utf8');
		const before = storage();
		// After a crash, the secret and possibly some storage are still in the staging directory.
		const unfinished = join(dataDirectory, 'founding');
		mkdirSync(unfinished, {mode: 0o700});
		for (const name of ['secret', 'replica-1', 'replica-0'])
			renameSync(join(dataDirectory, name), join(unfinished, name));
		expect(await found(dataDirectory, [0, 1, 2])).toBe(true);
		expect(storage()).toBe(before);
		expect(namesIn(dataDirectory)).toEqual(['.gitignore', 'replica-0', 'replica-1', 'replica-2', 'secret']);

		// A staging directory without the secret, which is written last, was never used and can be discarded.
		dataDirectory = join(parent, 'other');
		mkdirSync(join(dataDirectory, 'founding', 'replica-0.new'), {recursive: true, mode: 0o700});
		chmodSync(dataDirectory, 0o700);
		expect(await found(dataDirectory, [0])).toBe(true);
		expect(namesIn(dataDirectory)).toEqual(['replica-0', 'secret']);
	});
});

describe('the cluster secret', () => {
	test('is refused if users outside its group can access it', async () => {
		await ensureSecret(dataDirectory);
		chmodSync(join(dataDirectory, 'secret'), 0o660);
		await openAndUnlock();
		for (const mode of [0o644, 0o604, 0o602]) {
			chmodSync(join(dataDirectory, 'secret'), mode);
			expect(await refusal(() => open(), 2)).toContain('chmod 600');
		}
	});

	test('is refused if it is malformed', async () => {
		mkdirSync(dataDirectory, {mode: 0o700});
		for (const text of ['', 'abc\n', `${'g'.repeat(64)}\n`, `${'a'.repeat(65)}\n`]) {
			writeFileSync(join(dataDirectory, 'secret'), text, {mode: 0o600});
			const message = await refusal(() => open(), 2);
			expect(message).toContain('does not contain a secret');
			if (text.length > 1) expect(message).not.toContain(text.trim());
		}
	});
});
