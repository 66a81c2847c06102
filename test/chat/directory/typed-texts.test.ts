import {existsSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {shortHash} from '../../../source/chat/directory/chat-folder.ts';
import {inheritTexts, recordPerson} from '../../../source/chat/directory/typed-texts.ts';
import {createIdentity, deviceIdOf} from '../../../source/chat/protocol/identity.ts';
import {writeUserFile} from '../../../source/common/user-file.ts';
import {personOf} from '../../support/person-of.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

describe('inheritTexts', () => {
	const {publicKey} = createIdentity();
	const ids = {first: deviceIdOf(publicKey), linked: personOf('linked'), seen: personOf('seen')};

	test.each([
		['first', []],
		['linked', ['linked']],
		['seen', ['seen']],
		['seen', ['linked', 'seen']],
	] as const)('hands the texts only to the person %s, given the records %j', (owner, records) => {
		for (const [name, person] of Object.entries(ids)) {
			const folder = temporaryDirectory();
			const [old, next] = [join(folder, shortHash(publicKey)), join(folder, shortHash('next'))];
			writeUserFile(join(old, 'outbox/1.json'), '[]');
			for (const record of records)
				if (record === 'linked') recordPerson(old, ids.linked);
				else writeUserFile(join(old, 'state.json'), JSON.stringify({correspondents: {user: ids.seen}}));
			inheritTexts(next, person);
			const places = [old, next].map(each => existsSync(join(each, 'outbox/1.json')));
			expect(places).toEqual([name !== owner, name === owner]);
		}
	});
});
