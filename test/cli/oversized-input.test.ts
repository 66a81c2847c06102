import {existsSync, mkdirSync, statSync, truncateSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {crc32, deflateRawSync} from 'node:zlib';
import {describe, expect, test} from '@jest/globals';
import * as v from 'valibot';
import {openOutbox} from '../../cli/saved/outbox-file.ts';
import {StateFile} from '../../cli/saved/state-file.ts';
import {ownCertificate} from '../../source/chat/device/own-certificate.ts';
import {readSecret} from '../../source/chat/model/configuration/cluster-secret.ts';
import {decodeInvitation} from '../../source/chat/model/people/invitation.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {failure} from './results.ts';
import {TestDirectory} from './test-process.ts';

const hugeBytes = 100_000_000;

/** Creates a sparse file that exceeds every limit, and returns its path. */
function createHuge(directory: string, name: string): string {
	const path = join(directory, name);
	writeFileSync(path, '', {mode: 0o600});
	truncateSync(path, hugeBytes);
	return path;
}

describe('an oversized file', () => {
	const directory = temporaryDirectory();
	const refusalOf = (path: string) => `${path} is longer than 1048576 bytes; check that it is the right file`;

	test('is refused as a secret or a certificate', async () => {
		const secretFile = createHuge(directory, 'secret');
		await expect(readSecret({data: directory})).rejects.toThrow(refusalOf(secretFile));
		await expect(readSecret({data: directory, secretFile})).rejects.toThrow(refusalOf(secretFile));
		createHuge(directory, 'irc.pem');
		await expect(ownCertificate(directory)).rejects.toThrow(refusalOf('irc.pem'));
	});

	test('is reported and kept as the state of a window', () => {
		const path = createHuge(directory, 'state.json');
		const file = new StateFile(path, {whole: v.object({}), salvaged: v.object({})});
		expect(file.read()).toBeUndefined();
		file.write({});
		expect(statSync(path).size).toBe(hugeBytes);
		return expect(file.problem).resolves.toContain(`${path} is longer than 67108864 bytes`);
	});

	test('is reported and kept as an outbox', async () => {
		const outbox = join(directory, 'outbox');
		mkdirSync(outbox);
		const path = createHuge(outbox, '1.json');
		const problems: string[] = [];
		expect(await openOutbox(outbox, line => problems.push(line))).toBeUndefined();
		expect(problems).toEqual([expect.stringContaining(`${path} is longer than 67108864 bytes`)]);
		expect(statSync(path).size).toBe(hugeBytes);
	});
});

test.each([
	['join', 'invitation', 65_536],
	['enroll', 'ticket', 2_097_152],
])('%s refuses a long file on its standard input', async (command, what, bytes) => {
	const directory = await TestDirectory.create(0);
	const problem = `the first ${bytes} bytes of the input hold no ${what}; give only the line of the ${what}`;
	expect(await directory.run([command], 'a line of some other file\n'.repeat(bytes / 25))).toEqual(
		failure(2, problem),
	);
});

test('decodeInvitation refuses deeply nested content', () => {
	const body = deflateRawSync(`${'['.repeat(30_000)}${']'.repeat(30_000)}`);
	const checksum = Buffer.alloc(4);
	checksum.writeUInt32BE(crc32(body));
	const line = `paxos-chat-1-${Buffer.concat([body, checksum]).toString('base64url')}`;
	expect(() => decodeInvitation(line)).toThrow('this invitation: must be an object, got [[[');
});

test('restore refuses a file that is no chat log, and creates nothing', async () => {
	const directory = await TestDirectory.create(0);
	createHuge(directory.path, 'video');
	writeFileSync(join(directory.path, 'note'), 'one line without an end');
	writeFileSync(join(directory.path, 'empty'), '');
	for (const name of ['video', 'note', 'empty'])
		expect(await directory.run(['restore', name])).toEqual(
			failure(
				2,
				`${name} does not begin like a chat.jsonl: specify a backup, the DATA directory of a cluster, or a chat.jsonl`,
			),
		);
	expect(existsSync(join(directory.path, 'data/secret'))).toBe(false);
});
