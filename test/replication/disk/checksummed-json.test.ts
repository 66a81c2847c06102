import {hash} from 'node:crypto';
import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {
	checksummedChunks,
	decodeChecksummed,
	systemDisk,
	writeAtomically,
} from '../../../source/replication/index.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

test('writes a long line in short chunks that add up to its JSON and checksum', async () => {
	const rows = Array.from({length: 50_001}, (_, index) => [index, {nick: 'zoë 👍'}]);
	const data = {absent: undefined, '"': null, state: {list: [], rows, object: {}}};
	for (const chunk of checksummedChunks(data)) expect(chunk.length).toBeLessThan(300_000);

	const path = join(temporaryDirectory(), 'state');
	await writeAtomically(path, checksummedChunks(data), systemDisk);
	const line = readFileSync(path, 'utf8');
	const checksum = hash('sha256', JSON.stringify(data));
	expect(hash('sha256', line)).toBe(hash('sha256', `${JSON.stringify({...data, checksum})}\n`));
	expect(hash('sha256', JSON.stringify(decodeChecksummed(line)))).toBe(checksum);
	expect(decodeChecksummed(line.replace('[7,', '[8,'))).toBeUndefined();
});
