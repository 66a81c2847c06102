/** Restores the backups in this folder, whose formats must stay readable. Their READMEs list the contents. */
import {
	chmodSync,
	cpSync,
	readdirSync,
	readFileSync,
	rmSync,
	statSync,
	truncateSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {gunzipSync} from 'node:zlib';
import {describe, expect, jest, test} from '@jest/globals';
import {type RestoreOptions, restoreBackup} from '../../../source/chat/backup/restore.ts';
import {verifyStorage} from '../../../source/chat/backup/verify.ts';
import {newCredentials} from '../../../source/chat/client/credentials.ts';
import {defaults} from '../../../source/chat/cluster.ts';
import {newSecret, writeSecretFile} from '../../../source/chat/directory/cluster-secret.ts';
import {openReplicaDirectory} from '../../../source/chat/directory/replica-directory.ts';
import {createIdentity} from '../../../source/chat/protocol/identity.ts';
import {annotatedText} from '../../../source/chat/state/amendments.ts';
import {latestLogVersion} from '../../../source/chat/state/log-version.ts';
import {privately, targetOf} from '../../../source/chat/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/state/types.ts';
import {systemDisk, systemHost} from '../../../source/replication/index.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {replicas, startStorage} from '../log/sample-replica.ts';
import {InProcessCluster, until} from '../server/test-cluster.ts';

const filesIn = (directory: string) =>
	readdirSync(directory, {recursive: true, encoding: 'utf8'})
		.map(name => join(directory, name))
		.filter(path => statSync(path).isFile())
		.map(path => [path, readFileSync(path)] as const);

/** Copies a backup, unpacks its journals, and restores the permissions, which git does not keep. */
function copyBackup(name: string): string {
	const path = join(temporaryDirectory(), name);
	cpSync(join('test/chat/backup', name), path, {recursive: true});
	for (const [file, bytes] of filesIn(path)) {
		if (!file.endsWith('.gz')) continue;
		writeFileSync(file.replace(/\.gz$/, ''), gunzipSync(bytes));
		rmSync(file);
	}

	for (const each of ['', ...readdirSync(path, {recursive: true, encoding: 'utf8'})])
		chmodSync(join(path, each), 0o700);
	return path;
}

/** Starts a closed chat from a backup. Returns a function that connects one of the backup's identities. */
async function startFrom(source: string) {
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
	return {restored, connect, dataDirectory};
}

const linesOf = (messages: readonly ChatMessage[]) =>
	messages.map(each => `${each.nick}: ${annotatedText(each)}`);

test('a backup of the latest log version passes `verify`, except for its omitted secret', async () => {
	expect(await verifyStorage(copyBackup(`backup-${latestLogVersion}`))).toMatchObject({
		replicas: [{ok: true}],
		problems: [expect.stringContaining('secret is missing')],
	});
});

describe.each([18, 19])('a backup of log version %i', version => {
	const conversation = [
		'alice: for your eyes only',
		'bob: nobody else will see it',
		'robert: still between us',
	];

	test('keeps its people, their private conversation and their rights to their messages', async () => {
		const {restored, connect} = await startFrom(copyBackup(`backup-${version}`));
		expect(restored).toMatchObject({messages: 14, members: ['alice', 'carol', 'robert (2 devices)']});
		const [alice, bob, carol] = [
			await connect('alice'),
			await connect('phone', 'bob'),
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

describe('a data directory of log version 18', () => {
	const parseLines = (path: string) =>
		readFileSync(path, 'utf8')
			.trim()
			.split('\n')
			.map(line => JSON.parse(line));
	const acknowledged: Array<[number, string, string]> = parseLines(
		'test/chat/backup/data-18/acknowledged.jsonl',
	);
	const members = ['alice', 'caroline', 'robert (2 devices)'];
	const syncedBytes = 6595;

	async function restoreFrom(source: string, options: Partial<RestoreOptions> = {}) {
		const dataDirectory = join(temporaryDirectory(), 'new');
		const cluster = {...defaults, replicas};
		return {dataDirectory, ...(await restoreBackup({source, dataDirectory, cluster, log() {}, ...options}))};
	}

	test.each([
		{when: 'as it was killed', bytes: undefined, lost: []},
		{when: 'if the last ones are only in the journals', bytes: syncedBytes, lost: []},
		{when: 'if the logs are torn and the leader is lost', bytes: syncedBytes + 700, lost: [0]},
	])('keeps all acknowledged messages and no erased text $when', async ({bytes, lost}) => {
		const source = copyBackup('data-18');
		if (bytes) for (const {id} of replicas) truncateSync(join(source, `replica-${id}/chat.log`), bytes);
		for (const id of lost) rmSync(join(source, `replica-${id}`), {recursive: true});
		const {restored, connect, dataDirectory} = await startFrom(source);
		expect(restored).toMatchObject({members});
		const lines = parseLines(join(dataDirectory, 'replica-0/chat.log'));
		const messages = lines.map(({position, nick, text}) => [position, nick, text?.trim()]);
		for (const [position, nick, text] of acknowledged)
			expect(messages).toContainEqual([position, nick, text.startsWith('secret') ? '' : text]);
		expect(filesIn(dataDirectory).flatMap(([path, data]) => (data.includes('secret ') ? path : []))).toEqual(
			[],
		);
		const [alice, carol] = [await connect('alice'), await connect('carol', 'caroline')];
		expect(await alice.read(privately)).toEqual([
			'alice: for your eyes only',
			'bob: nobody else will see it',
			'robert: still between us',
		]);
		expect(await carol.read(privately)).toEqual(['robert: will it rain?']);
	});

	test('retires the aliases, and keeps an open invitation with its name', async () => {
		const {restored, connect} = await startFrom(copyBackup('data-18'));
		expect(restored.retiredAliases).toEqual(['clock', 'weather']);
		const {session} = await connect('alice');
		expect(await session.submit('hello', targetOf('@weather'))).toMatchObject({status: 'failed'});
		for (const name of ['clock', 'carol'])
			expect(await session.rename(name)).toMatchObject({denial: 'nameTaken'});
		const {chat} = await startStorage((await restoreFrom(copyBackup('data-18'))).dataDirectory, 0);
		// The invitation was valid for only a week, so it is not redeemed here.
		expect(chat.members.state().invitations.filter(({usedBy}) => usedBy === null)).toMatchObject([
			{access: 'write', name: {nick: 'emma'}},
		]);
	});

	test.each([undefined, 3])('gives a log from which the state can be rebuilt, with --last %s', async last => {
		const {dataDirectory} = await restoreFrom(copyBackup('data-18'), {last});
		rmSync(join(dataDirectory, 'replica-1/snapshot'));
		const [cached, replayed] = [await startStorage(dataDirectory, 0), await startStorage(dataDirectory, 1)];
		expect(replayed.chat.state()).toEqual(cached.chat.state());
		expect(await restoreFrom(dataDirectory)).toMatchObject({members, gaps: []});
	});

	test('is repaired from another replica if a letter has changed, or else reported as damaged', async () => {
		const source = copyBackup('data-18');
		const path = join(source, 'replica-0/chat.log');
		writeFileSync(path, readFileSync(path, 'utf8').replace('hello', 'jello'));
		expect(await restoreFrom(source)).toMatchObject({gaps: []});
		expect(await restoreFrom(path)).toMatchObject({gaps: [expect.stringContaining('hash mismatch')]});
	});

	test('is refused by a replica, by `backup` and by `verify`', async () => {
		const data = copyBackup('data-18');
		await writeSecretFile({data}, {secret: newSecret(systemHost)}, systemDisk);
		const refusal = {kind: 'otherVersion'};
		await expect(openReplicaDirectory({dataDirectory: data, id: 0})).rejects.toMatchObject(refusal);
		await expect(restoreFrom(data, {isBackup: true})).rejects.toMatchObject(refusal);
		await expect(verifyStorage(data)).rejects.toMatchObject(refusal);
	});
});
