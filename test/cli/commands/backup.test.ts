import {cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, beforeEach, describe, expect, test} from '@jest/globals';
import {findServerKey, withCertificate} from '../../../source/chat/model/configuration/certificate.ts';
import {certificateIn, readConfig} from '../../../source/chat/model/configuration/config.ts';
import {markerPath} from '../../../source/chat/storage/directory/paths.ts';
import {stopReplicas} from '../../../source/supervisor/stop-replicas.ts';
import {createSampleReplica} from '../../chat/storage/log/sample-replica.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {MountedDisk, testOnMountedDisk} from '../../support/mounted-disk.ts';
import {failure, success} from '../results.ts';
import {runCommand, TestDirectory, waitUntil} from '../test-process.ts';

test('paxos-chat backup obeys PAXOS_CHAT_DATA on a Node whose execve passes on no environment by default', async () => {
	const {path} = await TestDirectory.create(0);
	await createSampleReplica(join(path, 'elsewhere'), 0, 12, [10]);
	const oldNode =
		'const {execve} = process; process.execve = (file, args, env = {}) => execve(file, args, env);';
	writeFileSync(join(path, 'old-node.cjs'), oldNode);
	const environment = {NODE_OPTIONS: '--require ./old-node.cjs', PAXOS_CHAT_DATA: 'elsewhere'};
	const {stdout} = await runCommand(['backup', 'copy'], {cwd: path, environment});
	expect(stdout).toMatch(/^copy contains the chat from elsewhere/);
});

describe('paxos-chat backup while the other replicas are down', () => {
	let directory: TestDirectory;
	let chatLog: string;
	beforeEach(async () => {
		directory = await TestDirectory.create(1);
		({chatLog} = await createSampleReplica(join(directory.path, 'data'), 0, 12, [10]));
		for (const id of [1, 2]) writeFileSync(markerPath(join(directory.path, 'data'), id), '');
	});

	test('keeps the copy, but exits with 4 because the newest messages may be missing', async () => {
		expect(await directory.run(['backup', 'copy'])).toMatchObject({
			code: 4,
			stderr: expect.stringMatching(/^paxos-chat: the newest messages may be missing from copy: .*\n$/),
		});
		expect(existsSync(join(directory.path, 'copy'))).toBe(true);
	});

	test.each(['copy', 'copy/replica-0/chat.jsonl'])(
		'makes a restore of %s warn, but leaves no mark in the new chat',
		async source => {
			await directory.run(['backup', 'copy']);
			expect(await directory.run(['verify', '--data', 'copy'])).toMatchObject({code: 0, stderr: ''});
			expect(await directory.run(['restore', source, '--data', 'new'])).toMatchObject({
				code: 0,
				stderr: expect.stringMatching(
					/^warning: the backup \S+ was not confirmed, .* revocations.* only if it has more than 16 messages/,
				),
			});
			await directory.run(['--data', 'new'], 'hello\n');
			expect(await directory.run(['backup', 'good', '--data', 'new'])).toMatchObject({code: 0});
			for (const sound of ['new', 'good']) {
				const {code, stderr} = await directory.run(['restore', sound, '--data', `from-${sound}`]);
				expect({code, stderr}).toEqual({code: 0, stderr: ''});
			}
		},
	);

	test('passes the doubt on to a backup of that backup', async () => {
		await directory.run(['backup', 'copy']);
		const {code} = await directory.run([
			'backup',
			'second',
			'--data',
			'copy',
			'--config',
			'copy/cluster.json',
		]);
		const {stderr} = await directory.run(['restore', 'second', '--data', 'new']);
		expect({code, stderr}).toEqual({
			code: 4,
			stderr: expect.stringMatching(/^warning: the backup second was not confirmed/),
		});
	});

	test('escapes a newline in the name of the folder, as do restore and verify', async () => {
		const name = 'copy\nok: forged';
		const backup = await directory.run(['backup', name]);
		const restore = await directory.run(['restore', name, '--data', `${name}2`]);
		writeFileSync(join(directory.path, name, 'replica-0', 'chat.jsonl'), 'damaged\n');
		const verify = await directory.run(['verify', '--data', name]);
		for (const {stdout, stderr} of [backup, restore, verify]) {
			expect(stdout + stderr).not.toMatch(/^ok: forged/m);
			expect(stdout).toContain('copy\\u000aok: forged');
		}
	});

	testOnMountedDisk('blames a full target, whichever write fails', async () => {
		const disk = await MountedDisk.mount(join(directory.path, 'disk'), 4);
		onCleanup(() => disk.unmount());
		for (const kilobytes of [4, 8, 12, 16, 20]) {
			await disk.resize(kilobytes);
			expect(await directory.run(['backup', 'disk/copy'])).toEqual(
				failure(1, /^paxos-chat: disk\/copy\S*: ENOSPC.*; free some space/),
			);
		}
	});

	test('advises another target, not another --data, if the target cannot be created', async () => {
		expect(await directory.run(['backup', 'cluster.json/copy'])).toEqual(
			failure(
				2,
				'cluster.json/copy cannot be created here (ENOTDIR); choose another directory for the backup',
			),
		);
	});

	test('advises a new name, not a restore, if the target is in use', async () => {
		await directory.run(['backup', 'copy']);
		expect(await directory.run(['backup', 'copy'])).toEqual(
			failure(2, 'copy is not empty: choose a new name for the backup'),
		);
	});

	test('fails and creates nothing if part of the log is zeroed', async () => {
		const log = readFileSync(chatLog);
		const at = log.indexOf('{"position":4,');
		writeFileSync(chatLog, log.fill(0, at, at + 200));
		expect(await directory.run(['backup', 'copy'])).toEqual(
			failure(6, /data does not contain the whole chat: /),
		);
		expect(existsSync(join(directory.path, 'copy'))).toBe(false);
	});
});

test('neither backup nor restore takes new, empty storage for the whole chat', async () => {
	const directory = await TestDirectory.create(1);
	await createSampleReplica(join(directory.path, 'data'), 2, 0);
	expect(await directory.run(['backup', 'copy', '--config', 'cluster.json'])).toMatchObject({code: 4});
	expect(await directory.run(['restore', 'data', '--data', 'new'])).toMatchObject({
		code: 0,
		stderr: expect.stringContaining('the last messages may be missing or different'),
	});
});

test('a backup of one stopped replica exits with 0 only if that has what the others have decided', async () => {
	const directory = await TestDirectory.create(1);
	await directory.run(['--leave-running'], 'the password is tulip\n');
	await waitUntil(async () => (await directory.run(['monitor', '--once'])).code === 0, 'a healthy cluster');
	await stopReplicas(join(directory.path, 'data'), 0, ({id}) => id === 2);
	const local = join(directory.path, 'local');
	for (const name of ['secret', 'replica-2'])
		cpSync(join(directory.path, 'data', name), join(local, name), {recursive: true});
	const backUp = (name: string) => directory.run(['backup', name, '--data', local]);
	// Without the journal's decision, only the other replicas can confirm the last slot.
	rmSync(join(local, 'replica-2/journal'), {recursive: true});
	expect(await backUp('current')).toMatchObject({code: 0});

	const chatLog = join(local, 'replica-2/chat.jsonl');
	const text = readFileSync(chatLog, 'utf8');
	const behind = {code: 4, stderr: expect.stringContaining('revocations or redactions may be missing')};
	writeFileSync(chatLog, text.replace('tulip', 'lilac'));
	expect(await backUp('different')).toMatchObject(behind);
	writeFileSync(chatLog, text);
	expect(await directory.run(['redact', '1'])).toMatchObject({code: 0});
	expect(await backUp('outdated')).toMatchObject(behind);
	expect(existsSync(join(directory.path, 'outdated/secret'))).toBe(true);
});

test('a backup is confirmed by a majority despite a lagging replica, but not by that replica alone', async () => {
	const directory = await TestDirectory.create(1);
	await directory.run(['--leave-running'], 'january\n');
	await waitUntil(async () => (await directory.run(['monitor', '--once'])).code === 0, 'a healthy cluster');
	await directory.run(['isolate', '2']);
	await directory.run(['--via', '0'], 'june\n');
	/** Backs up a directory with only this replica's storage, as on a machine of its own. */
	const backUp = (id: number) => {
		const local = join(directory.path, `machine-${id}`);
		mkdirSync(local, {mode: 0o700});
		symlinkSync(join(directory.path, `data/replica-${id}`), join(local, `replica-${id}`));
		return directory.run(['backup', `copy-${id}`, '--data', local, '--secret-file', 'data/secret']);
	};
	expect(await backUp(0)).toEqual(success(/up to message 2\n/));
	await stopReplicas(join(directory.path, 'data'), 0, ({id}) => id !== 2);
	expect(await backUp(2)).toMatchObject({code: 4, stderr: expect.stringContaining('no majority confirmed')});
});

test('a backup exits with 0 if a checkpoint has overtaken the reported end of the log', async () => {
	const directory = await TestDirectory.create(0);
	await directory.run([], 'january\n');
	cpSync(join(directory.path, 'data'), join(directory.path, 'earlier'), {recursive: true});
	await directory.run(['--leave-running'], 'june\n');
	await directory.run(['redact', '2']);
	await waitUntil(() => existsSync(join(directory.path, 'data/replica-0/snapshot')), 'a checkpoint');
	await directory.run(['stop']);
	// A replica with the earlier storage reports what a backup would have learned before the chat moved on.
	await directory.start(['replica', '--data', 'earlier']).untilListening();
	expect(await directory.run(['backup', 'copy'])).toEqual(success(/up to message 2\n/));
});

test("a backup refuses the storage from before a restore with the restored chat's secret", async () => {
	const directory = await TestDirectory.create(0);
	await directory.run(['--data', 'earlier'], 'january\n');
	await directory.run(['restore', 'earlier']);
	await directory.start(['replica']).untilListening();
	expect(
		await directory.run(['backup', 'copy', '--data', 'earlier', '--secret-file', 'data/secret']),
	).toEqual(failure(2, /earlier\/replica-0 belongs to another cluster than data\/secret; select /));
	expect(existsSync(join(directory.path, 'copy'))).toBe(false);
});

describe('a backup of a chat with TLS', () => {
	const chat = new TestDirectory();
	const monday = join(chat.path, 'monday');
	const configOf = ({path}: TestDirectory) => join(path, 'cluster.json');
	const certificateOf = (directory: TestDirectory) =>
		readConfig(configOf(directory)).replicas[0]!.certificate!;
	const hasKeyFor = async (certificate: string, {path}: TestDirectory) =>
		(await findServerKey(certificate, {data: join(path, 'data')})) !== undefined;
	function copyBackupTo({path}: TestDirectory): string {
		cpSync(monday, join(path, 'copy'), {recursive: true});
		return join(path, 'copy');
	}

	beforeAll(async () => {
		await chat.writeConfig(0, {tls: true});
		await chat.run(['secret']);
		await chat.run([], 'hello\n');
		expect(await chat.run(['backup', monday])).toMatchObject({code: 0});
	});

	test('is refused with a configuration that does not belong to DATA', async () => {
		const elsewhere = await TestDirectory.create(1);
		expect(await elsewhere.run(['backup', 'copy', '--data', join(chat.path, 'data')])).toEqual(
			failure(2, /--config/),
		);
	});

	test('does not exit with 0 while the restored chat runs from another directory', async () => {
		await chat.run(['restore', monday, '--data', 'new']);
		const replica = chat.start(['replica', '--data', 'new']);
		await replica.untilListening();
		expect(await chat.run(['backup', 'tuesday'])).toMatchObject({
			code: 4,
			stderr: expect.stringContaining('another cluster answers'),
		});
		await replica.stop('SIGTERM');
	});

	test('does not write its cluster.json through a link', async () => {
		const machine = new TestDirectory();
		symlinkSync('profile', configOf(machine));
		expect(await machine.run(['restore', monday])).toEqual(failure(2, /is a link to a missing file/));
		expect(existsSync(join(machine.path, 'profile'))).toBe(false);
	});

	test('says so if it restores an open chat', async () => {
		const closed = await TestDirectory.create(0, {tls: true, open: false});
		expect((await closed.run(['restore', monday])).stdout).not.toContain('open');
		expect((await new TestDirectory().run(['restore', monday])).stdout).not.toContain('open');
		const open = await TestDirectory.create(0, {tls: true, open: true});
		expect((await open.run(['restore', monday])).stdout).toMatch(
			/open to everybody .* set "open": false in cluster.json/,
		);
	});

	test('adds only its certificate to a retyped configuration', async () => {
		const retyped = await TestDirectory.create(0, {tls: true, connections: 7});
		await retyped.run(['restore', monday]);
		expect(readConfig(configOf(retyped))).toMatchObject({
			connections: 7,
			replicas: [{certificate: certificateOf(chat)}],
		});
	});

	test('gets a new certificate for its key if it has no cluster.json', async () => {
		const machine = new TestDirectory();
		rmSync(join(copyBackupTo(machine), 'cluster.json'));
		expect(await machine.run(['restore', 'copy'])).toEqual(failure(2, /list the replicas in cluster.json/));
		await machine.writeConfig(0, {tls: true});
		await machine.run(['restore', 'copy']);
		for (const each of [chat, machine]) expect(await hasKeyFor(certificateOf(each), machine)).toBe(true);
	});

	test('is restored beside another key only once the operator has chosen', async () => {
		const rotated = await TestDirectory.create(0, {tls: true});
		await rotated.run(['secret', '--secret-file', 'newer']);
		const copy = copyBackupTo(rotated);
		expect(await rotated.run(['restore', 'copy', '--secret-file', 'newer'])).toEqual(
			failure(2, /copy the newer secret to copy.secret/),
		);
		expect(await rotated.run(['backup', 'wrong', '--data', join(chat.path, 'data')])).toEqual(
			failure(2, /--config/),
		);
		cpSync(join(rotated.path, 'newer'), join(copy, 'secret'));
		await rotated.run(['restore', 'copy']);
		expect(await hasKeyFor(certificateOf(rotated), rotated)).toBe(true);
	});

	// The 60th letter is part of the private number, so the key still parses, and still has its public half.
	describe.each([60, 2])('whose key has a wrong letter in column %i', column => {
		function damage(path: string): void {
			const text = readFileSync(path, 'utf8');
			const at = text.indexOf('-----\n') + 5 + column;
			writeFileSync(path, text.slice(0, at) + (text[at] === 'A' ? 'B' : 'A') + text.slice(at + 1));
		}

		async function createMachine(): Promise<TestDirectory> {
			const machine = await TestDirectory.create(0, {tls: true});
			writeFileSync(
				configOf(machine),
				withCertificate(readFileSync(configOf(machine), 'utf8'), certificate()),
			);
			damage(join(copyBackupTo(machine), 'secret'));
			return machine;
		}

		const certificate = () => certificateIn(readFileSync(configOf(chat), 'utf8'))!;
		const damaged = (code: number, advice: RegExp) => ({code, stderr: expect.stringMatching(advice)});
		async function expectChat(machine: TestDirectory): Promise<void> {
			expect(await machine.run(['--leave-running'], 'again\n')).toMatchObject({code: 0});
			expect(await machine.run(['export'])).toEqual(success(/hello\n.*again\n$/));
		}

		async function renewCertificate(machine: TestDirectory): Promise<void> {
			const config = JSON.parse(readFileSync(configOf(machine), 'utf8'));
			writeFileSync(configOf(machine), JSON.stringify({...config, certificate: undefined}));
			expect(await machine.run(['secret'])).toMatchObject({code: 0});
		}

		test('is restored with the key of the chat that it replaces', async () => {
			const machine = await createMachine();
			await machine.run(['restore', monday]);
			expect(await machine.run(['restore', 'copy', '--replace', '--force'])).toMatchObject(
				damaged(0, /^the private key in copy.secret is damaged, so this machine's copy .*\n$/),
			);
			await expectChat(machine);
			expect(certificateOf(machine)).toBe(certificateOf(chat));
		});

		test('is restored without it, and works with a new certificate', async () => {
			const machine = await createMachine();
			expect((await machine.run(['verify', '--data', 'copy'])).stdout).toMatch(/damaged: make a new backup/);
			expect(await machine.run(['restore', 'copy'])).toMatchObject(
				damaged(6, /^members cannot connect as before: .* otherwise delete "certificate" .* secret, .*\n$/),
			);
			await renewCertificate(machine);
			await expectChat(machine);
		});

		test('is restored again with the key of another backup', async () => {
			const machine = await createMachine();
			expect(await machine.run(['restore', 'copy'])).toMatchObject(
				damaged(6, /copy it to copy.secret, and restore again with --replace --force;/),
			);
			cpSync(join(monday, 'secret'), join(machine.path, 'copy/secret'));
			expect(await machine.run(['restore', 'copy', '--replace', '--force'])).toMatchObject({code: 0});
			await expectChat(machine);
		});

		test.each(['replaced', 'deleted'])('is made, and the chat works once that key is %s', async repair => {
			const machine = await createMachine();
			await machine.run(['restore', monday]);
			const path = join(machine.path, 'data/secret');
			const [secret] = readFileSync(path, 'utf8').split('\n');
			damage(path);
			const advice =
				/^paxos-chat: the private key in data.secret is damaged: .*, or replace all lines after .*\n$/;
			expect(await machine.run(['backup', 'friday'])).toMatchObject(damaged(6, advice));
			expect(readFileSync(join(machine.path, 'friday/replica-0/chat.jsonl'), 'utf8')).toContain('hello');
			expect(await machine.run(['replica'])).toMatchObject(damaged(2, advice));
			const intact = readFileSync(join(monday, 'secret'), 'utf8');
			writeFileSync(path, repair === 'replaced' ? intact.replace(/.*/, secret!) : secret!);
			if (repair === 'deleted') await renewCertificate(machine);
			await expectChat(machine);
		});
	});
});

test('a replica that has lost its storage advises `replace` with its own id', async () => {
	const directory = await TestDirectory.create(1);
	await createSampleReplica(join(directory.path, 'data'), 2, 4);
	rmSync(join(directory.path, 'data/replica-2/journal'), {recursive: true});
	expect(await directory.run(['replica', '2'])).toMatchObject({
		code: 6,
		stderr: expect.stringMatching(/ replace 2\n$/),
	});
});
