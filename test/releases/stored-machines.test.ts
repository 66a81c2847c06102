/** Opens the tickets and marks with which each release's operator sets up and recovers machines. */
import {cpSync, readFileSync, writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {decodeOrigin} from '../../source/chat/admin/backup/origin.ts';
import {restoreBackup} from '../../source/chat/admin/backup/restore.ts';
import {decodeTicket, encodeTicket} from '../../source/chat/admin/enrollment/ticket.ts';
import {personDirectory, recordPerson} from '../../source/chat/device/typed-texts.ts';
import {readSecretFile} from '../../source/chat/model/configuration/cluster-secret.ts';
import {createIdentity} from '../../source/chat/model/protocol/identity.ts';
import {groupsLogVersion} from '../../source/chat/model/state/log-version.ts';
import {runCommand} from '../cli/test-process.ts';
import {StoredChat} from './stored-chat.ts';
import {copySet, findFile, setsFrom} from './stored-files.ts';

const textOf = (...path: string[]) => readFileSync(join(...path), 'utf8');

describe.each(setsFrom(groupsLogVersion))('the closed chat of %s', set => {
	test('has a ticket with which `enroll` sets up an operator', async () => {
		const chat = await StoredChat.copy(set);
		await chat.start();
		const ticket = decodeTicket(textOf(chat.root, 'ticket'));
		const input = encodeTicket({...ticket, config: chat.withNewPorts(ticket.config)});
		const options = chat.onDevice('operator');
		expect(await runCommand(['enroll', '--client'], {...options, input})).toMatchObject({code: 0});
		for (const name of ['cluster.json', 'data/secret'])
			expect(textOf(options.cwd, name)).toBe(textOf(chat.root, name));
		expect(await runCommand(['members'], options)).toMatchObject({stdout: expect.stringContaining('robert')});
	});

	test('has a ticket from its restore, with the same TLS key, a new secret and the last position', async () => {
		const root = copySet(set);
		const ticket = decodeTicket(textOf(root, 'restored-ticket'));
		const {secret} = (await readSecretFile({data: join(root, 'data')}))!;
		const {privateKey} = (await readSecretFile({data: join(root, 'backup')}))!;
		expect(ticket).toMatchObject({config: textOf(root, 'cluster.json'), privateKey});
		expect(ticket.secret).not.toEqual(secret);
		expect(decodeOrigin(ticket.origin)).toEqual({
			hash: expect.stringMatching(/^\w{64}$/),
			lastPosition: 16,
			// The oldest of these sets does not record the last message.
			last: set === '0b334e0f' ? undefined : {position: 16, at: expect.any(Number)},
		});
	});

	test('has a backup that `restore` knows to be unconfirmed', async () => {
		const chat = await StoredChat.copy(set);
		const options = {dataDirectory: chat.path('restored'), cluster: chat.config, log() {}};
		expect(await restoreBackup({...options, source: chat.path('unconfirmed-backup')})).toMatchObject({
			isUnconfirmedBackup: true,
			gaps: [],
			messages: 16,
		});
	});

	test('refuses a cluster.json without its TLS, or with other replicas', async () => {
		const chat = await StoredChat.copy(set);
		const {certificate: _, tls: __, ...plain} = JSON.parse(textOf(chat.root, 'cluster.json'));
		const single = {
			...JSON.parse(textOf(chat.root, 'cluster.json')),
			f: 0,
			replicas: plain.replicas.slice(0, 1),
		};
		for (const [config, problem] of [
			[plain, 'has no TLS, but the chat in data is encrypted'],
			[single, 'lists r0, but the chat in data has r0 r1 r2'],
		]) {
			writeFileSync(chat.path('cluster.json'), JSON.stringify(config));
			expect(await runCommand(['ticket'], chat.onDevice('operator', chat.root))).toMatchObject({
				code: 2,
				stderr: expect.stringContaining(problem),
			});
		}
	});

	test('keeps a replica stopped that its peer has found to be outdated', async () => {
		const chat = await StoredChat.copy(set);
		cpSync(chat.path('outdated'), chat.path('data/replica-2/outdated'));
		await expect(chat.start({ids: [2]})).rejects.toThrow('is an older copy: replica 0 has seen replica 2');
	});

	test("finds a linked device's texts for the next key of the same person only", async () => {
		const chat = await StoredChat.copy(set);
		await chat.start();
		const linked = dirname(findFile(chat.path('devices/phone'), /person$/));
		writeFileSync(join(linked, 'ignored.json'), '{"people":[]}');
		const context = {folder: {path: dirname(linked)}};
		for (const [device, nick] of [
			['alice', 'alice'],
			['bob', 'robert'],
		] as const) {
			const {client} = await chat.connect(device, nick);
			const next = createIdentity();
			recordPerson(context, next, (await client.untilProfile()).person);
			expect(personDirectory(context, next) === linked).toBe(device === 'bob');
		}
	});
});
