/** Restores the backups in this folder, which have the formats of releases. Their READMEs list the contents. */
import {chmodSync, cpSync, readdirSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, jest, test} from '@jest/globals';
import {type RestoreOptions, restoreBackup} from '../../../source/chat/backup/restore.ts';
import {verifyStorage} from '../../../source/chat/backup/verify.ts';
import {newCredentials} from '../../../source/chat/client/credentials.ts';
import {defaults} from '../../../source/chat/cluster.ts';
import {newSecret, writeSecretFile} from '../../../source/chat/directory/cluster-secret.ts';
import {openReplicaDirectory} from '../../../source/chat/directory/replica-directory.ts';
import {createIdentity} from '../../../source/chat/protocol/identity.ts';
import {annotatedText} from '../../../source/chat/state/amendments.ts';
import {privately} from '../../../source/chat/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/state/types.ts';
import {systemDisk, systemHost} from '../../../source/replication/index.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {replicas, startStorage} from '../log/sample-replica.ts';
import {InProcessCluster, until} from '../server/test-cluster.ts';

/** Copies a backup, and restores the permissions, which git does not keep. */
function copyBackup(name: string): string {
	const path = join(temporaryDirectory(), name);
	cpSync(join('test/chat/backup', name), path, {recursive: true});
	for (const each of ['', ...readdirSync(path, {recursive: true, encoding: 'utf8'})])
		chmodSync(join(path, each), 0o700);
	return path;
}

/** Starts a closed chat from a backup. Returns a function that connects one of the backup's identities. */
async function startFrom(name: string) {
	const source = copyBackup(name);
	const cluster = await InProcessCluster.create(0, {open: false});
	const dataDirectory = join(cluster.path, 'restored');
	const log = jest.fn();
	const restored = await restoreBackup({source, dataDirectory, cluster: cluster.config, log});
	expect(restored).toMatchObject({gaps: [], absentReplicas: []});
	expect(log).not.toHaveBeenCalled();
	expect(await verifyStorage(dataDirectory)).toMatchObject({ok: true});
	await cluster.start(0, {dataDirectory});
	const connect = async (device: string, nick = device) => {
		const word = readFileSync(join(source, 'identities', device, 'identity'), 'utf8').trim();
		const client = cluster.connect({credentials: {...newCredentials(), identity: createIdentity(word)}});
		const session = client.userSession(nick);
		await session.open();
		const read = async (room: string) => linesOf(await client.read({room, limit: 50}));
		return {client, session, read};
	};
	return {restored, connect};
}

const linesOf = (messages: readonly ChatMessage[]) =>
	messages.map(each => `${each.nick}: ${annotatedText(each)}`);

describe.each([
	{version: 17, members: ['alice', 'carol', 'robert'], bobsDevice: 'bob'},
	{version: 18, members: ['alice', 'carol', 'robert (2 devices)'], bobsDevice: 'phone'},
])('a backup of log version $version', ({version, members, bobsDevice}) => {
	const conversation = [
		'alice: for your eyes only',
		'bob: nobody else will see it',
		'robert: still between us',
	];

	test('keeps its people, their private conversation and their rights to their messages', async () => {
		const {restored, connect} = await startFrom(`backup-${version}`);
		expect(restored).toMatchObject({messages: 14, members});
		const [alice, bob, carol] = [
			await connect('alice'),
			await connect(bobsDevice, 'bob'),
			await connect('carol'),
		];
		await until(() => Boolean(bob.client.store.profile), 'the profile');
		expect(bob.client.store.profile).toMatchObject({nick: 'robert', formerNicks: ['bob']});
		for (const {read} of [alice, bob]) expect(await read(privately)).toEqual(conversation);
		expect(await carol.read(privately)).toEqual([]);
		expect(await carol.client.read({text: 'release noon', limit: 50})).toMatchObject([
			{position: 3, lastEdit: 7, editCount: 1, reactions: [{nick: 'carol', emoji: '+1'}]},
		]);

		expect(await carol.session.edit(4, 'forged')).toMatchObject({denial: 'notAuthor'});
		expect(await carol.session.edit(10, 'again')).toMatchObject({denial: 'messageRedacted'});
		expect(await bob.session.edit(4, 'hello from robert')).toMatchObject({status: 'ok'});
		expect(await alice.session.delete(6)).toMatchObject({status: 'ok'});
		expect(await carol.read('#main')).toEqual([
			'alice: hello from alice',
			'bob: hello from robert (edited)',
			'carol: (deleted)',
			'robert: bob is now robert',
			'carol: goodbye from carol',
		]);
		expect(await bob.read(privately)).toEqual(conversation.with(0, 'alice: (deleted)'));
	});
});

describe('a chat of log version 17', () => {
	const chatLog = readFileSync('test/chat/backup/backup-17/replica-0/chat.log', 'utf8');
	const bobsId = '7d2ba5366e02eb53fe995ca97a8f7689';
	const withoutLastLine = chatLog.replace(/.*\n$/, '');

	async function restoreFrom(source: string, options: Partial<RestoreOptions> = {}) {
		const dataDirectory = join(temporaryDirectory(), 'new');
		const logged: string[] = [];
		const log = (line: string) => logged.push(line);
		const cluster = {...defaults, replicas};
		const restored = await restoreBackup({source, dataDirectory, cluster, log, ...options});
		return {...restored, logged, chat: (await startStorage(dataDirectory, 0)).chat};
	}

	function restoreLog(text: string) {
		const path = join(temporaryDirectory(), 'chat.log');
		writeFileSync(path, text);
		return restoreFrom(path);
	}

	test('gives the same people without its last line, as in a data directory, and warns of the journals', async () => {
		const [whole, running] = [await restoreLog(chatLog), await restoreLog(withoutLastLine)];
		expect(running.chat.members.state()).toEqual(whole.chat.members.state());
		expect(running).toMatchObject({
			messages: 14,
			gaps: [],
			logged: [expect.stringContaining('were not read')],
		});
	});

	test.each([chatLog, withoutLastLine])('takes a name of another session for an alias (%#)', async text => {
		const {chat} = await restoreLog(text.replace(/"e80d7b9f\w+"/, `"${'0'.repeat(32)}"`));
		expect(chat.members.namesOf(bobsId)).toMatchObject({nick: 'bob', formerNicks: [], aliases: ['robert']});
	});

	test('is reported as damaged if a letter has changed, or a line is unreadable', async () => {
		const source = copyBackup('backup-17');
		writeFileSync(join(source, 'replica-0/chat.log'), chatLog.replace('goodbye', 'goodbya'));
		const gaps = [expect.stringContaining('hash mismatch')];
		expect(await restoreFrom(source)).toMatchObject({messages: 14, isDamaged: true, gaps});
		expect(await restoreLog(chatLog.replace('"hello from bob"', 'hello'))).toMatchObject({
			messages: 3,
			isDamaged: true,
			gaps: ['slot 13 has a line that this version cannot read'],
		});
	});

	test('is refused by a replica, by `backup` and by `verify`', async () => {
		const data = copyBackup('backup-17');
		await writeSecretFile({data}, {secret: newSecret(systemHost)}, systemDisk);
		const refusal = {kind: 'otherVersion'};
		await expect(openReplicaDirectory({dataDirectory: data, id: 0})).rejects.toMatchObject(refusal);
		await expect(restoreFrom(data, {isBackup: true})).rejects.toMatchObject(refusal);
		await expect(verifyStorage(data)).rejects.toMatchObject(refusal);
	});
});
