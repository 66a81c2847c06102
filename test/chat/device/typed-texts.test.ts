import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {shortHash} from '../../../source/chat/device/chat-folder.ts';
import {personDirectory, recordPerson} from '../../../source/chat/device/typed-texts.ts';
import {createIdentity, deviceIdOf} from '../../../source/chat/model/protocol/identity.ts';
import {writeUserFile} from '../../../source/common/files/user-file.ts';
import {personOf} from '../../support/person-of.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

describe('personDirectory', () => {
	const [old, next] = [createIdentity(), createIdentity()];
	const ids = {first: deviceIdOf(old.publicKey), other: personOf('other')};
	const newFolder = () => ({folder: {path: temporaryDirectory()}});

	test.each(Object.entries(ids))(
		'is the same for two keys of the %s person, before either has typed',
		(_, id) => {
			const context = newFolder();
			if (id !== ids.first) recordPerson(context, old, id);
			recordPerson(context, next, id);
			expect(personDirectory(context, next)).toBe(personDirectory(context, old));
		},
	);

	test.each([
		['first', 'outbox/1.json', '[]'],
		['other', 'person', ids.other],
		['other', 'state.json', JSON.stringify({correspondents: {user: ids.other}})],
	])("finds an earlier key's texts only for the %s person, by its %s", (owner, file, content) => {
		for (const person of [ids[owner], personOf('stranger')]) {
			const context = newFolder();
			const earlier = join(context.folder.path, shortHash(old.publicKey));
			writeUserFile(join(earlier, 'outbox/1.json'), '[]');
			writeUserFile(join(earlier, file), content);
			recordPerson(context, next, person);
			expect(personDirectory(context, old)).toBe(earlier);
			if (person === ids[owner]) expect(personDirectory(context, next)).toBe(earlier);
			else expect(personDirectory(context, next)).not.toBe(earlier);
		}
	});
});
