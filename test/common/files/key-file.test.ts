import {execFileSync} from 'node:child_process';
import {chmodSync, readFileSync, statSync, symlinkSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {ensureKeyFile, readKeyFile} from '../../../source/common/files/key-file.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

describe('account key', () => {
	test('is created once, in a private file', () => {
		const path = join(temporaryDirectory(), 'account-key');
		expect(() => readKeyFile(path)).toThrow('ENOENT');
		const key = ensureKeyFile(path);
		expect([ensureKeyFile(path), readKeyFile(path)]).toEqual([key, key]);
		expect(statSync(path).mode & 0o777).toBe(0o600);
	});

	test.each([
		['others can read', (path: string) => chmodSync(path, 0o640), 'is not a private file'],
		['has other content', (path: string) => writeFileSync(path, `${'0'.repeat(64)}\n`), 'is damaged'],
	])('is refused, and then replaced, in a file that %s', (_, spoil, problem) => {
		const path = join(temporaryDirectory(), 'account-key');
		const key = ensureKeyFile(path);
		spoil(path);
		expect(() => readKeyFile(path)).toThrow(problem);
		expect(ensureKeyFile(path)).not.toEqual(key);
	});

	test('is never read or written through a link, or read from a pipe', () => {
		const directory = temporaryDirectory();
		const [target = '', link = '', pipe = ''] = ['target', 'link', 'pipe'].map(name => join(directory, name));
		ensureKeyFile(target);
		const text = readFileSync(target, 'utf8');
		symlinkSync(target, link);
		expect(() => readKeyFile(link)).toThrow('ELOOP');
		ensureKeyFile(link);
		expect(readFileSync(target, 'utf8')).toBe(text);
		execFileSync('mkfifo', ['-m', '600', pipe]);
		expect(() => readKeyFile(pipe)).toThrow('is not a private file');
	});
});
