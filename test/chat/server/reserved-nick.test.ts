import {describe, expect, test} from '@jest/globals';
import {newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {invitationHashOf, newWord} from '../../../source/chat/model/protocol/identity.ts';
import {nameKeyOf} from '../../../source/chat/model/protocol/names.ts';
import {personOf} from '../../support/person-of.ts';
import {ManualChat} from '../client/manual-chat.ts';
import {startCluster} from './test-cluster.ts';

describe('the nick all', () => {
	test('cannot be claimed, invited or taken in a rename, but Ali can', async () => {
		const cluster = await startCluster(0, {open: true});
		const sessionOf = (nick: string) => cluster.connect({credentials: newCredentials()}).session(nick);
		const taken = {denial: 'nameTaken'};
		for (const nick of ['all', 'ALL', 'ａｌｌ']) expect(await sessionOf(nick).open()).toMatchObject(taken);
		const operator = cluster.connect({credentials: await cluster.operator()});
		const invite = {type: 'invite', access: 'write', validForMs: 60_000} as const;
		expect(
			await operator.administer({...invite, invitation: invitationHashOf(newWord())}, 'all'),
		).toMatchObject(taken);
		const ali = sessionOf('Ali');
		expect(await ali.open()).toBeUndefined();
		expect(await ali.rename('all')).toMatchObject(taken);
	});

	test('stays with a person who has it from an older log, until they are revoked', () => {
		const chat = new ManualChat();
		const opener = {device: personOf('all'), standing: 'open', claimsName: true, invitation: null} as const;
		expect(chat.members.open({...opener, nameKey: nameKeyOf('all')}, 'all', 0)).toBeUndefined();
		chat.post('all', '#main', 'still here');
		chat.post('bob', '@all', 'psst');
		chat.replace('all', 'successor');
		chat.post('successor', '#main', 'refused');
		expect(chat.log.map(({text}) => text)).toEqual(['still here', 'psst']);
	});
});
