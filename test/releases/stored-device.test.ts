/** Opens the files in `stored/linked-device`, which are older than any set with their formats. */
import {chmodSync, cpSync, existsSync, globSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {readOrigin} from '../../source/chat/admin/backup/origin.ts';
import {SecondPeople} from '../../source/chat/device/second-people.ts';
import {personDirectory} from '../../source/chat/device/typed-texts.ts';
import {createIdentity, deviceIdOf} from '../../source/chat/model/protocol/identity.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {storedDirectory} from './stored-files.ts';

const stored = join(storedDirectory, 'linked-device');

test("a linked device finds its second person's key, and its own person's unsent message", async () => {
	const path = temporaryDirectory();
	cpSync(join(stored, 'share/paxos-chat/chats/local'), path, {recursive: true});
	for (const key of globSync('**/identity', {cwd: path})) chmodSync(join(path, key), 0o600);
	const own = createIdentity(readFileSync(join(path, 'identity'), 'utf8').trim());
	const {identity} = await new SecondPeople(own, path).find('Clock');
	expect(deviceIdOf(identity.publicKey)).toBe('b3fccf17219722c11d7043cd0c2e63d6');
	expect(existsSync(join(personDirectory({folder: {path}} as never, own), 'outbox/1.json'))).toBe(true);
});

test('the record of a restore has its options and its last message', async () => {
	expect(await readOrigin(stored)).toMatchObject({
		last: {position: 3, at: 1_799_403_600_340},
		options: '--last 2',
	});
});
