import {chmodSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {readIdentity, readStoredIdentity} from '../../../source/chat/directory/identity-file.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

let home: string;
beforeEach(() => {
	home = temporaryDirectory();
});

describe('the identity of the user', () => {
	test('is created once, and can be read by the user only', async () => {
		const directory = join(home, '.local', 'share', 'paxos-chat');
		const identities = await Promise.all(Array.from({length: 20}, () => readIdentity(undefined, directory)));
		expect(new Set(identities.map(({word}) => word)).size).toBe(1);
		expect((await readIdentity(undefined, directory)).publicKey).toBe(identities[0]!.publicKey);
		expect(readdirSync(directory)).toEqual(['identity']);
		expect(statSync(join(directory, 'identity')).mode & 0o777).toBe(0o600);
	});

	test('is new in every run if it cannot be stored, or that of the cluster secret', async () => {
		writeFileSync(join(home, 'file'), '');
		// Below /proc nothing can be created, also by root.
		for (const directory of [join(home, 'file', 'paxos-chat'), '/proc/home/paxos-chat']) {
			const read = () => readIdentity(undefined, directory);
			expect((await read()).word).not.toBe((await read()).word);
			const ofSecret = (byte: number) => readIdentity(Buffer.alloc(32, byte), directory);
			expect((await ofSecret(1)).publicKey).toBe((await ofSecret(1)).publicKey);
			expect((await ofSecret(1)).publicKey).not.toBe((await ofSecret(2)).publicKey);
			await expect(readStoredIdentity(directory)).rejects.toThrow(/ENOTDIR|ENOENT|EACCES|EROFS/);
		}
	});

	test('is refused if the file is damaged, not a file, or open to others', async () => {
		const path = join(home, 'identity');
		for (const text of ['', 'a'.repeat(31), 'A'.repeat(32)]) {
			writeFileSync(path, text, {mode: 0o600});
			await expect(readIdentity(undefined, home)).rejects.toThrow(
				`${path} is damaged: put a copy of it back`,
			);
		}

		chmodSync(path, 0o644);
		await expect(readIdentity(undefined, home)).rejects.toThrow(`${path} can be read by other users`);
		rmSync(path);
		mkdirSync(path);
		await expect(readIdentity(undefined, home)).rejects.toThrow('is a directory');
	});
});
