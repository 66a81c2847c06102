/** Opens the data directory and the backup of each release. `stored/README.md` lists their content. */
import {chmodSync, cpSync, existsSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, jest, test} from '@jest/globals';
import {restoreBackup} from '../../source/chat/admin/backup/restore.ts';
import {verifyStorage} from '../../source/chat/admin/backup/verify.ts';
import {defaults} from '../../source/chat/model/configuration/cluster.ts';
import {readSecret, readSecretFile} from '../../source/chat/model/configuration/cluster-secret.ts';
import {clusterIdOf} from '../../source/chat/model/protocol/authentication.ts';
import {decodeLogLines} from '../../source/chat/model/state/log-lines.ts';
import {latestLogVersion} from '../../source/chat/model/state/log-version.ts';
import {ReplicatedState} from '../../source/chat/model/state/replicated-state.ts';
import {privately} from '../../source/chat/model/state/rooms.ts';
import {decodeState} from '../../source/chat/model/state/state-codec.ts';
import {listMembers} from '../../source/chat/server/list-members.ts';
import {openReplicaDirectory} from '../../source/chat/storage/directory/replica-directory.ts';
import {violationsIn} from '../chat/model/state/members-invariants.ts';
import {replicas} from '../chat/storage/log/sample-replica.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {pollUntil} from '../support/wait.ts';
import {StoredChat} from './stored-chat.ts';
import {copySet, filesBelow, findFile, storedDirectory, storedSets} from './stored-files.ts';

const chatLogIn = (data: string) => readFileSync(findFile(data, /^replica-0.chat\./), 'utf8');

const conversation = [
	'alice: for your eyes only',
	'bob: nobody else will see it',
	'robert: still between us',
];
const mainRoom = [
	'carol: (deleted)',
	'carol: (removed)',
	'alice: hello from alice',
	'bob: hello from bob',
	'carol: grüße, 你好 🎉',
	'robert: bob is now robert',
	'carol: goodbye from carol',
];

/** Checks that a running chat has all messages and people, and that these keep their rights. */
async function expectWholeChat(chat: StoredChat): Promise<void> {
	const [alice, bob, phone, carol] = await Promise.all([
		chat.connect('alice'),
		chat.connect('bob', 'robert'),
		chat.connect('phone', 'bob'),
		chat.connect('carol'),
	]);
	await pollUntil(() => Boolean(phone.client.store.profile), 'the profile');
	expect(phone.client.store.profile).toMatchObject({nick: 'robert', formerNicks: ['bob']});
	for (const {read} of [alice, bob, phone]) expect(await read(privately)).toEqual(conversation);
	expect(await carol.read(privately)).toEqual([]);
	expect(await carol.read('#main')).toEqual(mainRoom);
	expect(await carol.client.read({room: '#ops', limit: 50})).toMatchObject([
		{nick: 'alice', text: 'release day', target: {isTopic: true}},
		{nick: 'alice', text: 'the release is at noon'},
		{nick: 'bob', text: 'I will be there', target: {reference: {kind: 'reply', position: 6}}},
	]);
	expect(await carol.client.read({text: 'release noon', limit: 50})).toMatchObject([
		{position: 6, lastEdit: 10, editCount: 1, reactions: [{nick: 'carol', emoji: '+1'}]},
	]);

	expect(await carol.session.edit(7, 'forged')).toMatchObject({denial: 'notAuthor'});
	expect(await carol.session.edit(1, 'again')).toMatchObject({denial: 'messageRedacted'});
	expect(await phone.session.edit(7, 'hello from robert')).toMatchObject({status: 'ok', position: 17});
	expect(await alice.session.delete(9)).toMatchObject({status: 'ok'});
	await pollUntil(async () => (await phone.read(privately))[0] === 'alice: (deleted)', 'the deletion');
	expect(await phone.read(privately)).toEqual(conversation.with(0, 'alice: (deleted)'));
	expect(await phone.read('#main')).toEqual(mainRoom.with(3, 'bob: hello from robert (edited)'));
}

/** Returns each member's nick and number of devices. */
const peopleIn = (members: Parameters<typeof listMembers>[0]) =>
	listMembers(members, 0)
		.members.map(({devices, nick}) => `${nick} ${devices.length}`)
		.sort();
const people = ['alice 1', 'carol 1', 'robert 2'];

describe.each(storedSets())('the crashed data directory of %s', set => {
	test('passes `verify`', async () => {
		const replica = {ok: true, log: {messages: 16}};
		expect(await verifyStorage(join(copySet(set), 'data'))).toMatchObject({
			ok: true,
			replicas: [replica, replica, replica],
		});
	});

	test('starts, rewrites the same log from its journal, and has the whole chat', async () => {
		const chat = await StoredChat.copy(set);
		const stored = chatLogIn(chat.path('data'));
		await chat.start();
		await pollUntil(() => chatLogIn(chat.path('data')).length >= stored.length, 'the replay');
		expect(chatLogIn(chat.path('data')).slice(0, stored.length)).toBe(stored);
		await expectWholeChat(chat);
		await chat.stop();
		expect(await verifyStorage(chat.path('data'))).toMatchObject({ok: true});
	});

	test('keeps its `clusterId` and its msgids, even if the log version is raised', async () => {
		const chat = await StoredChat.copy(set);
		await chat.start();
		const isRaised = () => chatLogIn(chat.path('data')).includes(`"logVersion":${latestLogVersion}`);
		await pollUntil(isRaised, 'the new log version');
		const {client} = await chat.connect('alice');
		await client.untilProfile();
		const secret = await readSecret({data: chat.path('data')});
		const [, id] = /"founding":"(\w+)"/.exec(chatLogIn(join(storedDirectory, set, 'data'))) ?? [];
		expect([client.clusterId, client.foundings]).toEqual(
			id === undefined ? [clusterIdOf(secret!), []] : [`${clusterIdOf(secret!)}.${id}`, [{id, after: 0}]],
		);
	});

	test('can be restored with all members and devices', async () => {
		const restored = await restoreBackup({
			source: join(copySet(set), 'data'),
			dataDirectory: join(temporaryDirectory(), 'new'),
			cluster: {...defaults, open: false, replicas},
			log() {},
		});
		expect([restored.messages, peopleIn(restored.members)]).toEqual([16, people]);
	});
});

test('a backup with read marks gives them back to their device', async () => {
	const chat = await StoredChat.copy('fa553be6');
	const [source, dataDirectory] = [chat.path('with-marks'), chat.path('restored')];
	cpSync(join(storedDirectory, 'backup-with-read-marks'), source, {recursive: true});
	chmodSync(join(source, 'secret'), 0o600);
	const {privateKey} = (await readSecretFile({data: source}))!;
	const log = jest.fn();
	await restoreBackup({source, dataDirectory, cluster: chat.config, privateKey, log});
	expect(log).not.toHaveBeenCalled();
	await chat.start({data: 'restored'});
	await expectWholeChat(chat);
	const {client} = await chat.connect('phone', 'robert');
	expect(client.store.getSnapshot().readMarks).toEqual([
		['#main', 13],
		['@alice', 11],
	]);
});

test.each(filesBelow(storedDirectory).filter(path => /replica-0.chat\.(?:jsonl|log)$/.test(path)))(
	'the invariants of Members hold after every slot of %s',
	path => {
		const lines = decodeLogLines(readFileSync(join(storedDirectory, path), 'utf8').replace(/[^\n]*$/, ''))!;
		const state = new ReplicatedState(defaults);
		for (const [slot, ofSlot] of Map.groupBy(lines, line => line.slot)) {
			state.replay(ofSlot, {...state.end, slot, position: ofSlot.at(-1)!.position});
			expect([slot, violationsIn(state.members.state())]).toEqual([slot, []]);
		}
	},
);

describe.each(storedSets())('the backup of %s', set => {
	test('passes `verify`, which misses only the secret once that is gone', async () => {
		const backup = join(copySet(set), 'backup');
		expect(await verifyStorage(backup)).toMatchObject({ok: true, replicas: [{log: {messages: 16}}]});
		rmSync(join(backup, 'secret'));
		expect(await verifyStorage(backup)).toMatchObject({
			replicas: [{ok: true}],
			problems: [expect.stringContaining('secret is missing')],
		});
	});

	test('has requests whose replay gives the members in its snapshot', () => {
		const backup = join(storedDirectory, set, 'backup');
		const {end, state} = JSON.parse(readFileSync(join(backup, 'replica-0/snapshot'), 'utf8'));
		const withoutState = decodeLogLines(chatLogIn(backup))!.filter(line => !('state' in line));
		const replayed = new ReplicatedState(defaults);
		replayed.replay(withoutState, end);
		const {members} = decodeState(state)!;
		// Before log version 21, a state does not record which names were given up, or by whom.
		const actual = replayed.members.state();
		const {formerOwners} = actual.names;
		expect(actual).toEqual({...members, names: {givenUp: [], formerOwners, ...members.names}});
	});

	test('restores the whole chat, with its TLS key', async () => {
		const chat = await StoredChat.copy(set);
		const [source, dataDirectory] = [chat.path('backup'), chat.path('restored')];
		const {privateKey} = (await readSecretFile({data: source}))!;
		const log = jest.fn();
		const restored = await restoreBackup({source, dataDirectory, cluster: chat.config, privateKey, log});
		expect(restored).toMatchObject({gaps: [], absentReplicas: [], messages: 16});
		expect(log).not.toHaveBeenCalled();
		expect(peopleIn(restored.members)).toEqual(people);
		expect(await verifyStorage(dataDirectory)).toMatchObject({ok: true});
		await chat.start({data: 'restored'});
		await expectWholeChat(chat);
	});
});

describe.each([
	['its log', '{"position":0,"slot":1,"logVersion":18}\n'],
	['a log that a crash has left empty', ''],
])('a data directory of log version 18 with %s', (_, chatLog) => {
	const refusal = {kind: 'otherVersion'};
	const contentOf = (data: string) => filesBelow(data).map(name => [name, readFileSync(join(data, name))]);

	function createOldData(): string {
		const data = join(copySet('1c264ca5'), 'backup');
		writeFileSync(join(data, 'replica-0/meta'), '{"format":6}');
		writeFileSync(join(data, 'replica-0/chat.log'), chatLog);
		return data;
	}

	test.each(['.', 'replica-0', 'replica-0/chat.log'])(
		'is refused by `restore %s`, and stays unchanged',
		async path => {
			const data = createOldData();
			const files = contentOf(data);
			const dataDirectory = join(temporaryDirectory(), 'new');
			const log = jest.fn();
			const options = {
				source: join(data, path),
				dataDirectory,
				cluster: {...defaults, open: true, replicas},
				log,
			};
			await expect(restoreBackup(options)).rejects.toMatchObject(refusal);
			await expect(restoreBackup({...options, isBackup: true})).rejects.toMatchObject(refusal);
			expect(log).not.toHaveBeenCalled();
			expect(contentOf(data)).toEqual(files);
			expect(existsSync(dataDirectory)).toBe(false);
		},
	);

	test('is refused by a replica and by `verify`', async () => {
		const data = createOldData();
		await expect(openReplicaDirectory({dataDirectory: data, id: 0})).rejects.toMatchObject(refusal);
		await expect(verifyStorage(data)).rejects.toMatchObject(refusal);
	});
});
