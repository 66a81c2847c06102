import {readdirSync, readFileSync, symlinkSync, writeFileSync} from 'node:fs';
import * as files from 'node:fs/promises';
import {join} from 'node:path';
import {beforeEach, describe, expect, jest, test} from '@jest/globals';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

const link = jest.fn(files.link);
jest.unstable_mockModule('node:fs/promises', () => ({...files, link}));
const {systemDisk} = await import('../../../source/replication/disk/system-disk.ts');

const refuseLink = () => Promise.reject(Object.assign(new Error('no hard links'), {code: 'EPERM'}));

function unlessLocked(error: Error): false {
	expect(error.message).toMatch(/^the name is locked by .*\.unfinished-target: remove/);
	return false;
}

describe.each([
	['with', files.link],
	['without', refuseLink],
])('renameUnlessTaken on a file system %s hard links', (_name, implementation) => {
	let directory: string;
	beforeEach(() => {
		link.mockImplementation(implementation);
		directory = temporaryDirectory();
	});

	function createAndRename(name: string): Promise<boolean> {
		writeFileSync(join(directory, name), name);
		return systemDisk.renameUnlessTaken(join(directory, name), join(directory, 'target'));
	}

	test('lets one of several calls win, and then keeps its file', async () => {
		const names = ['a', 'b', 'c', 'd'];
		const results = await Promise.all(names.map(name => createAndRename(name).catch(unlessLocked)));
		expect(await createAndRename('late')).toBe(false);
		const winners = names.filter((_, index) => results[index]);
		expect(winners).toEqual([readFileSync(join(directory, 'target'), 'utf8')]);
		const losers = names.filter(name => !winners.includes(name));
		expect(readdirSync(directory).sort()).toEqual([...losers, 'late', 'target']);
	});

	test('neither replaces nor follows a dangling symbolic link', async () => {
		symlinkSync('elsewhere', join(directory, 'target'));
		expect(await createAndRename('a')).toBe(false);
		expect(readdirSync(directory).sort()).toEqual(['a', 'target']);
	});
});
