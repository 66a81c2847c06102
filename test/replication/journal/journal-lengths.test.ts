import {existsSync, mkdirSync, statSync, symlinkSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {UserError} from '../../../source/common/errors.ts';
import {encodeChecksummed} from '../../../source/replication/disk/checksummed-json.ts';
import {JournalLengths} from '../../../source/replication/journal/journal-lengths.ts';
import {systemHost} from '../../../source/replication/system-environment.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

const storageA = '1'.repeat(32);
const storageB = '2'.repeat(32);
let directory: string;
let path: string;
let logged: string[];
let errors: Error[];

beforeEach(async () => {
	directory = temporaryDirectory();
	path = join(directory, 'peers');
	logged = [];
	errors = [];
});

const open = () =>
	JournalLengths.open({
		host: systemHost,
		path,
		onError: error => errors.push(error),
		log: line => logged.push(line),
	});

describe('JournalLengths', () => {
	test('detects an older copy, even after a restart, but tolerates one record that a crash may have torn', async () => {
		const lengths = await open();
		// Nothing is written until a length has grown.
		await lengths.save();
		expect(existsSync(path)).toBe(false);
		lengths.update({storageId: storageA, durableRecords: 20});
		lengths.update({storageId: storageA, durableRecords: 12});
		await lengths.save();
		expect(statSync(path).mode & 0o777).toBe(0o600);
		for (const each of [lengths, await open()]) {
			expect([each.of(storageA), each.of(storageB)]).toEqual([20, 0]);
			const isCurrent = (durableRecords: number) => each.isCurrent({storageId: storageA, durableRecords});
			expect([18, 19, 20, 21].map(isCurrent)).toEqual([false, true, true, true]);
			expect(each.isCurrent({storageId: storageB, durableRecords: 0})).toBe(true);
		}
	});

	test('reports a disk failure once', async () => {
		const lengths = await open();
		mkdirSync(`${path}.new`);
		lengths.update({storageId: storageA, durableRecords: 1});
		await lengths.save();
		expect(errors).toEqual([expect.any(UserError)]);
		expect(errors[0]!.message).toMatch(/peers\.new is a directory/);
	});

	test.each([
		'',
		'{',
		'null',
		`{"format":6,"journals":{"${storageA}":7}}`,
		encodeChecksummed({format: 5, journals: {}}),
		encodeChecksummed({format: 6}),
		encodeChecksummed({format: 6, journals: null}),
		encodeChecksummed({format: 6, journals: {short: 7}}),
		encodeChecksummed({format: 6, journals: {[storageA]: -1}}),
		encodeChecksummed({format: 6, journals: {[storageA]: '7'}}),
		encodeChecksummed({format: 6, journals: {[storageA]: 7}}).replace(storageA, storageB),
	])('resets a file that it cannot decode, and logs a warning: %s', async text => {
		writeFileSync(path, text);
		const lengths = await open();
		expect(logged).toEqual([expect.stringMatching(/^\S+peers is damaged, and was reset: /)]);
		lengths.update({storageId: storageA, durableRecords: 1});
		await lengths.save();
		expect((await open()).of(storageA)).toBe(1);
		expect(logged).toHaveLength(1);
	});

	test('refuses a symbolic link', async () => {
		symlinkSync('/etc/passwd', path);
		await expect(open()).rejects.toThrow(/is a symbolic link/);
	});
});
