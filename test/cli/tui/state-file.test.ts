import {lstatSync, readFileSync, statSync, symlinkSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {StateFile} from '../../../cli/tui/state-file.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

describe('StateFile', () => {
	const directory = temporaryDirectory();

	test('writes a private file through a symbolic link, even a dangling one', () => {
		const link = join(directory, 'link');
		symlinkSync('dotfiles/target', link);
		for (const count of [1, 2]) {
			new StateFile(link).write({count});
			expect(JSON.parse(readFileSync(join(directory, 'dotfiles/target'), 'utf8'))).toEqual({count});
		}

		expect(lstatSync(link).isSymbolicLink()).toBe(true);
		expect([link, join(directory, 'dotfiles')].map(path => statSync(path).mode & 0o777)).toEqual([
			0o600, 0o700,
		]);
	});

	test('reports a damaged or unwritable file, but not a missing one', async () => {
		const path = join(directory, 'state');
		const file = new StateFile(path);
		expect(file.read(value => value)).toBeUndefined();
		writeFileSync(path, '{');
		expect(file.read(value => value)).toBeUndefined();
		expect(await file.problem).toContain('damaged');
		const blocked = new StateFile(join(path, 'state'));
		blocked.write({});
		expect(await blocked.problem).toMatch(/cannot write .*ENOTDIR/);
	});
});
