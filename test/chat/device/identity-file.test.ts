import * as fs from 'node:fs';
import {
	chmodSync,
	mkdirSync,
	readdirSync,
	readFileSync,
	rmSync,
	statSync,
	symlinkSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import {createIdentity} from '../../../source/chat/model/protocol/identity.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

const linkSync = jest.fn(fs.linkSync);
jest.unstable_mockModule('node:fs', () => ({...fs, linkSync}));
const {readIdentity, readStoredIdentity, replaceIdentity} = await import(
	'../../../source/chat/device/identity-file.ts'
);

const failWith = (code: string) => {
	throw Object.assign(new Error(code), {code});
};

const warn = jest.fn();
let home: string;
beforeEach(() => {
	warn.mockClear();
	home = temporaryDirectory();
});

describe('readIdentity', () => {
	test('creates the identity once, readable only by the user', async () => {
		const directory = join(home, '.local', 'share', 'paxos-chat');
		const identities = await Promise.all(
			Array.from({length: 20}, () => readIdentity(undefined, directory, warn)),
		);
		expect(new Set(identities.map(({word}) => word)).size).toBe(1);
		expect((await readIdentity(undefined, directory, warn)).publicKey).toBe(identities[0]!.publicKey);
		expect(readdirSync(directory)).toEqual(['identity']);
		expect(statSync(join(directory, 'identity')).mode & 0o777).toBe(0o600);
	});

	test('creates a private identity on a file system without hard links', async () => {
		linkSync.mockImplementationOnce(() => failWith('EPERM'));
		const {word} = await readIdentity(undefined, home, warn);
		expect(await readStoredIdentity(home)).toMatchObject({word});
		expect(readdirSync(home)).toEqual(['identity']);
		expect(warn).not.toHaveBeenCalled();
	});

	test('keeps the identity that another process has just created there', async () => {
		const {word} = createIdentity();
		linkSync.mockImplementationOnce((_, path) => {
			writeFileSync(path, word, {mode: 0o600});
			failWith('EPERM');
		});
		expect(await readStoredIdentity(home)).toMatchObject({word});
	});

	test('takes no other failure of a link for the lack of hard links', async () => {
		linkSync.mockImplementationOnce(() => failWith('EIO'));
		await expect(readStoredIdentity(home)).rejects.toThrow('EIO');
		expect(readdirSync(home)).toEqual([]);
	});

	test('falls back to a random identity, or one derived from the cluster secret, if it cannot be stored', async () => {
		writeFileSync(join(home, 'file'), '');
		// Not even root can create files under /proc.
		for (const directory of [join(home, 'file', 'paxos-chat'), '/proc/home/paxos-chat']) {
			const read = () => readIdentity(undefined, directory, warn);
			expect((await read()).word).not.toBe((await read()).word);
			expect(warn).toHaveBeenLastCalledWith(expect.stringContaining('somebody else at the next start'));
			const ofSecret = (byte: number) => readIdentity(Buffer.alloc(32, byte), directory, warn);
			expect((await ofSecret(1)).publicKey).toBe((await ofSecret(1)).publicKey);
			expect((await ofSecret(1)).publicKey).not.toBe((await ofSecret(2)).publicKey);
			await expect(readStoredIdentity(directory)).rejects.toThrow(/ENOTDIR|ENOENT|EACCES|EROFS/);
		}
	});

	test('takes no other key if it cannot tell whether the file exists, unless any key will do', async () => {
		const directory = join(home, 'loop');
		symlinkSync(directory, directory);
		await expect(readIdentity(undefined, directory, warn)).rejects.toThrow('ELOOP');
		expect(warn).not.toHaveBeenCalled();
		await readIdentity(undefined, directory, warn, true);
		expect(warn).toHaveBeenCalledTimes(1);
	});

	test('rejects a file that is damaged, not a regular file, or readable by others', async () => {
		const path = join(home, 'identity');
		for (const text of ['', 'a'.repeat(31), 'A'.repeat(32)]) {
			writeFileSync(path, text, {mode: 0o600});
			await expect(readIdentity(undefined, home, warn)).rejects.toThrow(
				`${path} is damaged: restore it from a copy`,
			);
		}

		chmodSync(path, 0o644);
		await expect(readIdentity(undefined, home, warn)).rejects.toThrow(`${path} can be read by other users`);
		rmSync(path);
		mkdirSync(path);
		await expect(readIdentity(undefined, home, warn)).rejects.toThrow('is a directory');
	});
});

test('the latest identity is in use, and no replaced one is lost', async () => {
	let nowMs = 0;
	const clock = jest.spyOn(Date, 'now').mockImplementation(() => nowMs++);
	onCleanup(() => clock.mockRestore());
	await fc.assert(
		fc.asyncProperty(fc.array(fc.constantFrom('read', 'replace')), async actions => {
			const directory = temporaryDirectory();
			const words: string[] = [];
			for (const action of actions) {
				const identity = action === 'read' ? await readStoredIdentity(directory) : createIdentity();
				if (action === 'replace') replaceIdentity(directory, identity);
				if (action === 'replace' || words.length === 0) words.push(identity.word);
				else expect(identity.word).toBe(words.at(-1));
			}

			const stored = readdirSync(directory).map(name => readFileSync(join(directory, name), 'utf8').trim());
			expect(stored.toSorted()).toEqual(words.toSorted());
		}),
		{numRuns: 20},
	);
});
