import {cpSync, readFileSync, rmSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {restoreBackup} from '../../../source/chat/backup/restore.ts';
import {verifyStorage} from '../../../source/chat/backup/verify.ts';
import {defaults} from '../../../source/chat/cluster.ts';
import {nameKeyOf} from '../../../source/chat/protocol/names.ts';
import {decodeLogLines} from '../../../source/chat/state/log-lines.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {replicas, startStorage} from '../log/sample-replica.ts';

describe('restore of a backup written by version 0.2.0', () => {
	test.each([
		['with its snapshot', true],
		['by replaying its log', false],
	])('keeps members, private messages, redactions and voter changes %s', async (_, hasSnapshot) => {
		const parent = temporaryDirectory();
		const [source, dataDirectory] = [join(parent, 'backup'), join(parent, 'data')];
		cpSync('test/chat/backup/backup-0.2.0', source, {recursive: true});
		if (!hasSnapshot) rmSync(join(source, 'replica-0/snapshot'));
		const logged: string[] = [];
		const cluster = {...defaults, replicas};
		const restored = await restoreBackup({source, dataDirectory, cluster, log: line => logged.push(line)});
		expect(restored).toMatchObject({
			messages: 4,
			gaps: [],
			isDamaged: false,
			absentReplicas: [],
			members: ['alice', 'bob'],
		});
		expect(logged).toEqual([]);
		expect((await verifyStorage(dataDirectory)).ok).toBe(true);

		const {chat} = await startStorage(dataDirectory, 1);
		const [alice, bob, carol] = ['alice', 'bob', 'carol'].map(nick => chat.members.ownerOf(nameKeyOf(nick)));
		expect(chat.members.state().members.map(([person]) => person)).toEqual([alice, bob]);
		expect(carol).toBeUndefined();
		expect([...chat.redacted]).toEqual([[2, 'root']]);

		const lines = decodeLogLines(readFileSync(join(dataDirectory, 'replica-1/chat.log'), 'utf8'))!;
		expect(lines.filter(line => 'text' in line)).toMatchObject([
			{nick: 'bob', text: 'hello from bob'},
			{nick: 'alice', text: expect.stringMatching(/^ +$/)},
			{nick: 'alice', text: 'for your eyes only', target: {room: '@bob', readers: [alice, bob]}},
			{nick: 'bob', text: 'after the replacement'},
		]);

		// The log keeps the original replica replacement, and ends with the backup's single voter. The restored
		// cluster takes its replicas from its configuration instead.
		const voters = lines.flatMap(line => ('voters' in line ? [line.voters.map(({id}) => id)] : []));
		expect(voters).toEqual([[0, 1, 2], [0, 1, 3], [0]]);
		expect(chat.replicas.state.places).toEqual([]);
	});
});
